#include "rag/ingest/backfill_pass.h"

#include "base/err_cause.h"
#include "base/flows.h"
#include "base/json/json_members.h"
#include "base/log.h"
#include "limit/budget.h"
#include "models/routing/model_bill.h"
#include "query/own.h"
#include "rag/backlog.h"
#include "rag/ingest/documents_embed.h"
#include "rag/ingest/documents_reuse.h"
#include "rag/ingest/standby.h"
#include "rag/parts.h"
#include "rag/retrieve/passages.h"
#include "server/auth/ticket.h"
#include "server/documents/payload.h"
#include "shard/filter/filter_term.h"

#define PAGE_LEN BACKFILL_PAGE_MAX
#define COPIES_MAX 32 /* of a text, among which its vector looks for a place */
#define STEP_NS UINT64_C(120000000000)
#define STEP_ARENA_MAX (256U << 20)

/* The points of a page that lack the vector of one embedder. Each is a document of one chunk. */
struct backfill_batch {
    struct documents_batch batch;
    struct document_in documents[PAGE_LEN];
    struct text_chunk chunks[PAGE_LEN];
    const float *vectors[PAGE_LEN];
    uint64_t digests[PAGE_LEN];
    struct shard_guard guards[PAGE_LEN];
    struct point_id op_ids[PAGE_LEN]; /* These three are for write_range. */
    struct shard_guard op_guards[PAGE_LEN];
    struct vectors op_vectors[PAGE_LEN];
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
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct passage_payload stored;
    TRY(json_parse(r->payload, &doc, NULL));
    TRY(payload_read(json_root(doc), p->ctx.arena, &stored));
    f->digests[at] = documents_read_digest(json_root(doc));
    *d = (struct document_in){ .id = stored.document,
                               .tenant = stored.tenant,
                               .title = stored.title,
                               .chunks = chunk,
                               .chunks_len = 1,
                               .vectors = &f->vectors[at],
                               .digests = f->digests[at] != 0 ? &f->digests[at] : NULL };
    chunk->heading = stored.section;
    chunk->text = stored.text;
    chunk->is_tail = json_is_true(json_root(doc), "table_tail");
    chunk->blocks = chunk->is_tail ? stored.blocks : SLICE_LIT("");
    chunk->begin = stored.begin <= UINT32_MAX ? stored.begin : 0;
    const uint64_t own = stored.end - chunk->begin;
    if (chunk->text.len == 0) {
        note_problem(p, &r->id, "its \"text\" is no string");
        return SHOAL_OK;
    }
    chunk->end = chunk->begin + (own > 0 && own < chunk->text.len ? (size_t)own : chunk->text.len);
    f->guards[at] = (struct shard_guard){ .id = r->id, .version = r->version };
    f->batch.in.chunks_len = ++f->batch.in.len;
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

/* A text that the embedder refuses must not hold up the others, so a range that fails is halved. */
static enum shoal_err embed(struct backfill_pass *p, struct backfill_batch *f, size_t first,
                            size_t len, struct errbuf *why)
{
    struct documents_batch some = f->batch;
    some.in = (struct documents_in){ .list = &f->documents[first], .len = len, .chunks_len = len };
    enum shoal_err rc = documents_embed_missing(&some, why);
    p->has_called_provider |= some.is_at_provider && some.tokens > 0;
    if (rc == SHOAL_OK || rc == SHOAL_ELIMITED || !embedder_works(&some)) {
        return rc;
    }
    if (len == 1) {
        note_problem(p, &f->guards[first].id, err_why(why, rc));
    }
    err_clear(why);
    rc = len > 1 ? embed(p, f, first, len / 2, why) : SHOAL_OK;
    return rc == SHOAL_OK && len > 1 ? embed(p, f, first + len / 2, len - len / 2, why) : rc;
}

/* Writes the vectors of the points from `first` to `end`. SHOAL_EEXISTS: one has changed. */
static enum shoal_err write_range(struct backfill_pass *p, struct backfill_batch *f, size_t first,
                                  size_t end, struct errbuf *why)
{
    struct query_written written;
    struct op op = { .kind = OP_UPDATE_VECTORS, .points = f->op_ids, .vectors = f->op_vectors };
    const struct rand_source *r = gateway_rand(f->batch.gateway);
    r->fill(r->arg, op.id, sizeof(op.id));
    op.of[f->batch.space].dim = f->batch.dim;
    for (size_t i = first; i < end; i++) {
        if (f->vectors[i] != NULL) {
            f->op_ids[op.points_len] = f->guards[i].id;
            f->op_guards[op.points_len] = f->guards[i];
            f->op_vectors[op.points_len++].of[f->batch.space] = f->vectors[i];
        }
    }
    return op.points_len == 0 ? SHOAL_OK
                              : query_write_guarded(f->batch.collection, &p->ctx, &op, f->op_guards,
                                                    op.points_len, &written, why);
}

/* A point that has changed may still have its text, or the text has moved to another document. Its
 * vector then goes there, so that it is not made again. */
static enum shoal_err write_elsewhere(struct backfill_pass *p, struct backfill_batch *f, size_t at,
                                      struct errbuf *why)
{
    const struct collection *c = f->batch.sources[0];
    const struct shard_scroll scroll = { .limit = COPIES_MAX, .what.spaces = 1U << f->batch.space };
    struct query_records found = { .len = 0 };
    err_clear(why);
    TRY(c == NULL ? SHOAL_OK
                  : documents_find_digests(c, &p->ctx, &f->digests[at], 1, scroll, &found, why));
    for (size_t i = 0; i < found.len; i++) {
        const struct shard_record *r = &found.records[i];
        if ((r->vectors == NULL || r->vectors->of[f->batch.space] == NULL) &&
            documents_has_chunk(c, r->payload, &f->documents[at], 0)) {
            f->guards[at] = (struct shard_guard){ .id = r->id, .version = r->version };
            return write_range(p, f, at, at + 1, why);
        }
    }
    return SHOAL_OK;
}

/* Halves a range in which a point has changed. */
static enum shoal_err write_halves(struct backfill_pass *p, struct backfill_batch *f, size_t first,
                                   size_t end, struct errbuf *why)
{
    enum shoal_err rc = write_range(p, f, first, end, why);
    if (rc == SHOAL_EEXISTS && end - first > 1) {
        err_clear(why);
        rc = write_halves(p, f, first, (first + end) / 2, why);
        return rc == SHOAL_OK ? write_halves(p, f, (first + end) / 2, end, why) : rc;
    }
    rc = rc == SHOAL_EEXISTS ? write_elsewhere(p, f, first, why) : rc;
    if (rc != SHOAL_OK && rc != SHOAL_EEXISTS) {
        return rc;
    }
    err_clear(why);
    for (size_t i = first; i < end; i++) {
        p->written += f->vectors[i] != NULL;
        p->truncated += f->documents[i].chunks_truncated;
    }
    return SHOAL_OK;
}

/* Gives the points of the page the vector of this view's embedder, if they lack it. That gives them
 * new versions, so the page has to be read again for another view. */
static enum shoal_err fill(struct backfill_pass *p, const struct collection *c,
                           const struct collection *view, const struct query_context *ctx,
                           const struct query_records *page, struct errbuf *why)
{
    struct backfill_batch *f = arena_array(ctx->arena, 1, sizeof(*f));
    if (f == NULL) {
        return SHOAL_ENOMEM;
    }
    f->batch = (struct documents_batch){
        .gateway = p->gateway, .ctx = ctx, .collection = view, .in.list = f->documents
    };
    enum shoal_err rc = passages_space(view, &f->batch.space, why);
    bool has_digests = false;
    for (size_t i = 0; i < page->len && rc == SHOAL_OK; i++) {
        const struct shard_record *r = &page->records[i];
        rc = r->vectors == NULL || r->vectors->of[f->batch.space] == NULL ? add_point(p, f, r)
                                                                          : SHOAL_OK;
    }
    if (rc != SHOAL_OK || f->batch.in.len == 0) {
        return rc;
    }
    for (size_t i = 0; i < f->batch.in.len; i++) {
        has_digests = has_digests || f->digests[i] != 0;
    }
    f->batch.dim = view->schema.spaces[f->batch.space].dim;
    f->batch.sources[0] = has_digests ? documents_reuse_source(p->gateway, c, ctx) : NULL;
    struct query_context embedding = *ctx;
    embedding.flow = p->is_urgent ? ctx->flow : EMBED_FLOW_BACKGROUND;
    f->batch.ctx = &embedding;
    rc = embed(p, f, 0, f->batch.in.len, why);
    f->batch.ctx = ctx;
    /* What was embedded before a failure has been paid for. */
    const enum shoal_err stored = write_halves(p, f, 0, f->batch.in.len,
                                               rc == SHOAL_OK ? why : NULL);
    return rc == SHOAL_OK ? stored : rc;
}

/* The operator has asked for the standby's vectors, so no tenant pays for them. */
static enum shoal_err fill_page(struct backfill_pass *p, const struct collection *c,
                                const struct shard_fetch *what, struct query_records page,
                                struct errbuf *why)
{
    struct collection standby;
    struct point_id ids[PAGE_LEN];
    const size_t len = page.len;
    for (size_t i = 0; i < len; i++) {
        ids[i] = page.records[i].id;
    }
    if (collection_view_standby(c, &standby)) {
        struct query_context unpaid = p->ctx;
        unpaid.budget = NULL;
        unpaid.used = NULL;
        TRY(fill(p, c, &standby, &unpaid, &page, why));
        TRY(query_fetch(c, &p->ctx, ids, len, what, &page, why));
    }
    return fill(p, c, c, &p->ctx, &page, why);
}

/* A standby leaves the points of the backlog to their tickets. */
static enum shoal_err make_filter(const struct backfill_pass *p, const struct filter **out)
{
    struct arena *arena = p->ctx.arena;
    const struct filter *waiting = NULL;
    const struct filter *missing = NULL;
    if (p->ticket.len > 0) {
        return filter_build(WHERE_ALL(WHERE_IS(BACKLOG_MEMBER, p->ticket), WHERE(p->only)), arena,
                            out);
    }
    TRY(backlog_filter(arena, &waiting));
    TRY(standby_filter_missing(arena, &missing));
    return filter_build(WHERE_ALL(WHERE(missing), WHERE_NONE(WHERE(waiting))), arena, out);
}

/* Fills one page. Under each shard key the points have ids of their own. */
static enum shoal_err step(struct backfill_pass *p, const struct collection *c, uint32_t len,
                           struct errbuf *why)
{
    struct query_records page;
    struct shard_scroll scroll = { .offset = p->has_offset ? &p->offset : NULL,
                                   .limit = len,
                                   .what.with_payload = true };
    uint32_t spaces[2] = { 0, 0 };
    const size_t groups = c->groups_len;
    const bool has_standby = schema_find_standby(&c->schema, &spaces[0], &spaces[1]);
    p->is_done = p->group >= groups || (p->ticket.len == 0 && !has_standby);
    if (p->is_done) {
        return SHOAL_OK;
    }
    TRY(passages_space(c, &spaces[0], why));
    scroll.what.spaces = 1U << spaces[0] | (has_standby ? 1U << spaces[1] : 0);
    TRY(make_filter(p, &scroll.filter));
    if (c->wants_key) {
        const struct slice key = collection_group_key(c, p->group);
        const struct collection_keys keys = { .list = &key, .len = 1 };
        TRY(collection_choose(c, &keys, p->ctx.arena, &c, why));
    }
    TRY(query_scroll(c, &p->ctx, &scroll, &page, why));
    p->has_offset = page.has_next;
    p->offset = page.next;
    p->group += !page.has_next;
    p->is_done = p->group >= groups;
    return page.len == 0 ? SHOAL_OK : fill_page(p, c, &scroll.what, page, why);
}

/* Gives the step the limits, the zones and the points of the ticket's payer. */
static enum shoal_err redeem_ticket(struct backfill_pass *p, struct collection **c,
                                    struct caller *payer, struct budget *budget, struct errbuf *why)
{
    struct slice key = { NULL, 0 };
    struct slice owner = { NULL, 0 };
    struct collection *part = NULL;
    struct limiter *limiter = gateway_limiter(p->gateway);
    TRY(backlog_key(p->gateway, p->collection, p->ctx.arena, &key, why));
    SCOPED(catalog_map_unref) struct catalog_map *m = gateway_map(p->gateway);
    TRY(key.len == 0 ? SHOAL_ENOTFOUND
                     : ticket_read(key, p->ticket, m, p->ctx.arena, payer, &owner, why));
    if (owner.len > 0) {
        TRY(collection_confine(*c, owner, &part, why));
        *c = part;
    }
    if (limiter != NULL && limiter_has_rules(limiter, &payer->who)) {
        budget_init(budget, limiter, &payer->who, p->ctx.clock);
        p->ctx.budget = budget;
    }
    p->ctx.zones = payer->zones;
    return gateway_check_zones(p->gateway, payer->zones, why);
}

struct query_context backfill_context(struct gateway *g, struct arena *arena)
{
    return (struct query_context){ .clock = gateway_clock(g),
                                   .deadline_ns = clock_mono_ns(gateway_clock(g)) + STEP_NS,
                                   .flow = flow_make(UINT64_MAX, 1),
                                   .arena = arena,
                                   .latest = true };
}

static void count_written(struct gateway *g, uint64_t points)
{
    const struct metric_desc desc = {
        .name = "shoal_backfilled_points_total",
        .help = "Points that got a vector in the background, for a backlog or another embedder."
    };
    struct metric_counter *counter = NULL;
    if (points > 0 && gateway_metrics(g) != NULL) {
        (void)metrics_counter(gateway_metrics(g), &desc, &counter);
        metric_add(counter, points);
    }
}

void backfill_pass_step(struct backfill_pass *p, uint32_t len, size_t passes)
{
    struct arena arena;
    struct collection *c = NULL;
    struct caller payer = { .kind = CALLER_OPERATOR };
    struct budget budget;
    struct limit_cost used = { .money = 0 };
    struct errbuf why = { 0 };
    const uint64_t written = p->written;
    const uint64_t start_ns = clock_mono_ns(gateway_clock(p->gateway));
    arena_init(&arena, STEP_ARENA_MAX);
    p->ctx = backfill_context(p->gateway, &arena);
    p->ctx.used = &used;
    p->has_begun = true;
    p->has_called_provider = false;
    enum shoal_err rc = gateway_collection_if_awake(p->gateway, slice_from_str(p->collection), &c,
                                                    &why);
    if (rc == SHOAL_OK && p->ticket.len > 0) {
        rc = redeem_ticket(p, &c, &payer, &budget, &why);
    }
    rc = rc == SHOAL_OK ? step(p, c, len, &why) : rc;
    if (rc != SHOAL_OK) {
        (void)err_repeat(&p->problem, rc, &why);
        p->is_done = true;
    }
    p->busy_ns += clock_mono_ns(p->ctx.clock) - start_ns;
    model_bill_charge(gateway_model_router(p->gateway),
                      payer.kind == CALLER_TENANT ? payer.tenant : SLICE_LIT(""), used.money);
    count_written(p->gateway, p->written - written);
    if (c != NULL && p->ticket.len > 0 && !p->is_urgent &&
        (p->written > 0 || p->problem.code != SHOAL_OK)) {
        const uint64_t each_ns = p->written == 0 ? 0 : p->busy_ns * passes / p->written;
        backlog_report(p->gateway, p->collection, collection_owner(c), each_ns, &p->problem);
        backlog_report(p->gateway, p->collection, SLICE_LIT(""), each_ns, &p->problem);
    }
    collection_unref(c);
    arena_release(&arena);
}

void backfill_pass_end(struct backfill_pass *p)
{
    struct arena arena;
    struct errbuf why = { 0 };
    if (p->ticket.len > 0 || !p->has_begun) {
        return;
    }
    arena_init(&arena, STEP_ARENA_MAX);
    const struct query_context ctx = backfill_context(p->gateway, &arena);
    const enum shoal_err rc = standby_report(p->gateway, slice_from_str(p->collection), &ctx,
                                             p->truncated, p->problem.text, &why);
    if (rc != SHOAL_OK && rc != SHOAL_ENOTFOUND && rc != SHOAL_ECANCELED) {
        log_warn("the progress of a change of the embedder was not recorded",
                 LOG_STR("collection", p->collection), LOG_STR("problem", p->problem.text),
                 LOG_ERR(rc, &why));
    }
    arena_release(&arena);
}
