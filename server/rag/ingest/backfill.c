#include "server/rag/ingest/backfill.h"

#include "base/flows.h"
#include "base/json/json_members.h"
#include "base/log.h"
#include "server/rag/ingest/documents_embed.h"
#include "server/rag/ingest/standby.h"
#include "server/rag/retrieve/passages.h"

#include <stdio.h>

#define NS_PER_S UINT64_C(1000000000)
/* Points of one step. Searches take turns with steps at the model's worker. */
#define PAGE_LEN 32
#define STEP_NS (120 * NS_PER_S)
#define STEP_ARENA_MAX (256u << 20)
/* A round that has written nothing is followed by a pause of so many times its length. */
#define IDLE_FACTOR 20
#define IDLE_MAX_NS (60 * NS_PER_S)

struct backfill_pass {
    struct background *background;
    struct slice name;
    struct arena arena; /* of one step */
    struct query_context ctx;
    size_t group; /* of shards, in which the next step goes on */
    bool has_offset;
    struct point_id offset;
    uint64_t written, truncated;
    struct errbuf problem; /* the first one */
};

/* The points of a page that lack the vector of one embedder. Each is a document of one chunk. */
struct backfill_batch {
    struct documents_batch batch;
    struct document_in documents[PAGE_LEN];
    struct text_chunk chunks[PAGE_LEN];
    const float *vectors[PAGE_LEN];
    struct shard_guard guards[PAGE_LEN];
};

static void note_problem(struct backfill_pass *p, const struct point_id *id, const char *text)
{
    char name[POINT_ID_TEXT_MAX];
    if (p->problem.text[0] == '\0') {
        (void)point_id_print(id, name);
        (void)err_set(&p->problem, SHOAL_EINVAL, "point %s: %s", name, text);
    }
}

static enum shoal_err add_point(struct backfill_pass *p, struct backfill_batch *f,
                                const struct shard_record *r)
{
    const size_t at = f->batch.in.len;
    struct document_in *d = &f->documents[at];
    struct text_chunk *chunk = &f->chunks[at];
    struct json_doc *doc = NULL;
    const enum shoal_err rc = json_parse(r->payload, &doc, NULL);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const struct json_value payload = json_root(doc);
    *d = (struct document_in){ .chunks = chunk, .chunks_len = 1, .vectors = &f->vectors[at] };
    const bool is_kept = passage_keep_text(payload, "title", &p->arena, &d->title) == SHOAL_OK &&
                         passage_keep_text(payload, "section", &p->arena, &chunk->heading) ==
                             SHOAL_OK &&
                         passage_keep_text(payload, "text", &p->arena, &chunk->text) == SHOAL_OK;
    const uint64_t own = json_u64_or(payload, "end", 0) - json_u64_or(payload, "begin", 0);
    json_free(doc);
    if (!is_kept) {
        return SHOAL_ENOMEM;
    }
    if (chunk->text.len == 0) {
        note_problem(p, &r->id, "its \"text\" is no string");
        return SHOAL_OK;
    }
    chunk->end = own > 0 && own < chunk->text.len ? (size_t)own : chunk->text.len;
    f->guards[at] = (struct shard_guard){ .id = r->id, .version = r->version };
    f->batch.in.len++;
    return SHOAL_OK;
}

/* Returns whether the embedder takes a text that no embedder refuses. */
static bool embedder_works(const struct documents_batch *b)
{
    struct text_chunk chunk = { .text = SLICE_LIT("A test."), .end = 7 };
    const float *vector = NULL;
    struct document_in d = { .chunks = &chunk, .chunks_len = 1, .vectors = &vector };
    struct documents_batch probe = *b;
    struct errbuf unused = { 0 };
    probe.in = (struct documents_in){ .list = &d, .len = 1 };
    return documents_embed_missing(&probe, &unused) == SHOAL_OK;
}

/* A text that the embedder refuses must not hold up the others. */
static enum shoal_err embed(struct backfill_pass *p, struct backfill_batch *f, struct errbuf *why)
{
    enum shoal_err rc = documents_embed_missing(&f->batch, why);
    if (rc == SHOAL_OK || rc == SHOAL_ELIMITED || !embedder_works(&f->batch)) {
        return rc;
    }
    for (size_t i = 0; i < f->batch.in.len; i++) {
        struct documents_batch one = f->batch;
        one.in = (struct documents_in){ .list = &f->documents[i], .len = 1 };
        err_clear(why);
        rc = documents_embed_missing(&one, why);
        if (rc != SHOAL_OK) {
            note_problem(p, &f->guards[i].id, err_why(why, rc));
        }
    }
    err_clear(why);
    return SHOAL_OK;
}

/* Writes the vectors of the points from `first` to `end`. SHOAL_EEXISTS: one has changed. */
static enum shoal_err write_range(struct backfill_pass *p, const struct backfill_batch *f,
                                  size_t first, size_t end, struct errbuf *why)
{
    struct point_id ids[PAGE_LEN];
    struct shard_guard guards[PAGE_LEN];
    struct vectors vectors[PAGE_LEN];
    struct query_written written;
    struct op op = { .kind = OP_UPDATE_VECTORS, .points = ids, .vectors = vectors };
    const struct rand_source *r = gateway_rand(f->batch.gateway);
    r->fill(r->arg, op.id, sizeof(op.id));
    op.of[f->batch.space].dim = f->batch.dim;
    for (size_t i = first; i < end; i++) {
        if (f->vectors[i] != NULL) {
            ids[op.points_len] = f->guards[i].id;
            guards[op.points_len] = f->guards[i];
            vectors[op.points_len] = (struct vectors){ .of = { NULL } };
            vectors[op.points_len++].of[f->batch.space] = f->vectors[i];
        }
    }
    return op.points_len == 0 ? SHOAL_OK
                              : query_write_guarded(f->batch.collection, &p->ctx, &op, guards,
                                                    op.points_len, &written, why);
}

static enum shoal_err write_batch(struct backfill_pass *p, const struct backfill_batch *f,
                                  struct errbuf *why)
{
    const size_t len = f->batch.in.len;
    enum shoal_err rc = write_range(p, f, 0, len, why);
    const bool one_by_one = rc == SHOAL_EEXISTS;
    for (size_t i = 0; one_by_one && i < len && (rc == SHOAL_OK || rc == SHOAL_EEXISTS); i++) {
        err_clear(why);
        rc = write_range(p, f, i, i + 1, why);
    }
    if (rc != SHOAL_OK && rc != SHOAL_EEXISTS) {
        return rc;
    }
    err_clear(why);
    for (size_t i = 0; i < len; i++) {
        p->written += f->vectors[i] != NULL;
        p->truncated += f->documents[i].chunks_truncated;
    }
    return SHOAL_OK;
}

/* Gives the points of the page the vector of this view's embedder, if they lack it. */
static enum shoal_err fill(struct backfill_pass *p, const struct collection *view,
                           const struct query_records *page, struct errbuf *why)
{
    struct backfill_batch *f = arena_array(&p->arena, 1, sizeof(*f));
    if (f == NULL) {
        return SHOAL_ENOMEM;
    }
    f->batch = (struct documents_batch){ .gateway = p->background->gateway,
                                         .ctx = &p->ctx,
                                         .collection = view,
                                         .in.list = f->documents };
    enum shoal_err rc = passages_space(view, &f->batch.space, why);
    for (size_t i = 0; i < page->len && rc == SHOAL_OK; i++) {
        const struct shard_record *r = &page->records[i];
        rc = r->vectors == NULL || r->vectors->of[f->batch.space] == NULL ? add_point(p, f, r)
                                                                          : SHOAL_OK;
    }
    if (rc != SHOAL_OK || f->batch.in.len == 0) {
        return rc;
    }
    f->batch.dim = view->schema.spaces[f->batch.space].dim;
    rc = embed(p, f, why);
    return rc == SHOAL_OK ? write_batch(p, f, why) : rc;
}

/* Fills one page. Under each shard key the points have ids of their own. */
static enum shoal_err step(struct backfill_pass *p, const struct collection *c, bool *is_done,
                           struct errbuf *why)
{
    struct collection standby;
    struct query_records page;
    struct shard_scroll scroll = { .offset = p->has_offset ? &p->offset : NULL,
                                   .limit = PAGE_LEN,
                                   .what.with_payload = true };
    uint32_t spaces[2];
    *is_done = p->group >= c->groups_len || !collection_view_standby(c, &standby) ||
               !schema_find_standby(&c->schema, &spaces[0], &spaces[1]);
    if (*is_done) {
        return SHOAL_OK;
    }
    scroll.what.spaces = 1u << spaces[0] | 1u << spaces[1];
    enum shoal_err rc = standby_filter_missing(&p->arena, &scroll.filter);
    if (rc == SHOAL_OK && c->wants_key) {
        const struct slice key = slice_from_str(c->shards[c->groups[p->group].first].key);
        const struct collection_keys keys = { .list = &key, .len = 1 };
        rc = collection_choose(c, &keys, &p->arena, &c, why);
    }
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = query_scroll(c, &p->ctx, &scroll, &page, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    p->has_offset = page.has_next;
    p->offset = page.next;
    p->group += !page.has_next;
    (void)collection_view_standby(c, &standby);
    rc = fill(p, &standby, &page, why);
    return rc == SHOAL_OK ? fill(p, c, &page, why) : rc;
}

static void begin_step(struct backfill_pass *p)
{
    const struct clock *clock = gateway_clock(p->background->gateway);
    arena_reset(&p->arena);
    p->ctx = (struct query_context){ .clock = clock,
                                     .deadline_ns = clock_mono_ns(clock) + STEP_NS,
                                     .flow = flow_make(UINT64_MAX, 1),
                                     .arena = &p->arena,
                                     .latest = true };
}

static void count_written(struct gateway *g, uint64_t points)
{
    const struct metric_desc desc = {
        .name = "shoal_backfilled_points_total",
        .help = "Points that were embedded in the background, for a change of the embedder."
    };
    struct metric_counter *counter = NULL;
    if (points > 0 && gateway_metrics(g) != NULL) {
        (void)metrics_counter(gateway_metrics(g), &desc, &counter);
        metric_add(counter, points);
    }
}

/* Returns how many points it has written. */
static uint64_t run_pass(struct background *b, const char *name)
{
    struct backfill_pass p = { .background = b, .name = slice_from_str(name) };
    struct errbuf why = { 0 };
    enum shoal_err rc = SHOAL_OK;
    bool is_done = false;
    arena_init(&p.arena, STEP_ARENA_MAX);
    while (rc == SHOAL_OK && !is_done && background_has_turn(b)) {
        struct collection *c = NULL;
        const uint64_t before = p.written;
        begin_step(&p);
        rc = gateway_collection(b->gateway, p.name, &c, &why);
        rc = rc == SHOAL_OK ? step(&p, c, &is_done, &why) : rc;
        collection_unref(c);
        count_written(b->gateway, p.written - before);
    }
    struct errbuf trouble = { 0 };
    const char *problem = rc != SHOAL_OK ? err_why(&why, rc) : p.problem.text;
    begin_step(&p);
    rc = standby_report(b->gateway, p.name, &p.ctx, p.truncated, problem, &trouble);
    if (rc != SHOAL_OK && rc != SHOAL_ENOTFOUND && rc != SHOAL_ECANCELED) {
        log_warn("the progress of a change of the embedder was not recorded",
                 LOG_STR("collection", name), LOG_STR("problem", problem), LOG_ERR(rc, &trouble));
    }
    arena_release(&p.arena);
    return p.written;
}

uint64_t backfill_round(struct background *b)
{
    const struct clock *clock = gateway_clock(b->gateway);
    const uint64_t start_ns = clock_mono_ns(clock);
    struct catalog_map *m = gateway_map(b->gateway);
    bool has_standby = false;
    uint64_t written = 0;
    for (size_t i = 0; i < m->collections_len; i++) {
        const struct catalog_collection *c = m->collections[i];
        uint32_t spaces[2];
        if (catalog_is_pending(c) || catalog_is_asleep(c) ||
            !schema_find_standby(&c->schema, &spaces[0], &spaces[1])) {
            continue;
        }
        has_standby = true;
        if (!background_has_turn(b)) {
            break;
        }
        written += run_pass(b, c->name);
    }
    catalog_map_unref(m);
    background_end_turn(b); /* Another gateway may reach an embedder that this one does not. */
    const uint64_t now_ns = clock_mono_ns(clock);
    const uint64_t idle_ns = NS_PER_S + (now_ns - start_ns) * IDLE_FACTOR;
    if (!has_standby) {
        return UINT64_MAX;
    }
    return written > 0 ? now_ns : now_ns + (idle_ns < IDLE_MAX_NS ? idle_ns : IDLE_MAX_NS);
}
