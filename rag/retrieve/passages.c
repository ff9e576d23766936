#include "rag/retrieve/passages.h"

#include "base/json/json_members.h"
#include "base/log.h"
#include "base/scan.h"
#include "base/utf8.h"
#include "limit/budget.h"
#include "models/routing/metered.h"
#include "query/own.h"
#include "query/own_id.h"
#include "rag/calibration.h"
#include "rag/parts.h"
#include "rag/retrieve/keywords.h"
#include "rag/retrieve/passage_metadata.h"
#include "rag/retrieve/query_vector.h"
#include "rag/retrieve/ranking.h"
#include "rag/retrieve/recency.h"
#include "rag/retrieve/signals.h"
#include "rag/retrieve/word_index.h"
#include "server/auth/caller.h"
#include "server/directory/problems.h"
#include "server/directory/vitals.h"
#include "server/documents/payload.h"
#include "server/gateway/gateway_config.h"
#include "text/document.h"
#include "text/heading_path.h"

#include <assert.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

/* Only a client's own point is longer, and its first parts lie within this. */
#define PARTS_TEXT_BYTES_MAX (256u << 10)
#define PARTS_SCRATCH_BYTES_MAX (128u << 20)
/* The vectors and the literals each find PASSAGES_MAX candidates, the text's words half as many,
 * and each other way a few. The request's limit has no say, so the order does not depend on it. */
#define BY_TEXT_MAX (PASSAGES_MAX / 2)
#define BY_OTHER_MAX 16
#define WAYS_MAX (3 + WORD_INDEX_FIELDS)
/* Of the candidates by words, the text gives so many times as many as each other field. */
#define TEXT_WEIGHT 4
/* That is enough for an embedder that has recovered. */
#define FAILING_EMBEDDER_WAIT_NS UINT64_C(5000000000)

enum shoal_err passage_keep_text(struct json_value payload, const char *key, struct arena *arena,
                                 struct slice *out)
{
    struct slice text = { NULL, 0 };
    (void)json_get_string(payload, key, &text);
    *out = slice_make(arena_strndup(arena, text.data, text.len), text.len);
    return out->data == NULL ? SHOAL_ENOMEM : SHOAL_OK;
}

/* Anybody may have written the payload, so what is no box is passed over. */
static enum shoal_err read_boxes(struct json_value payload, struct arena *arena,
                                 struct passage *out)
{
    struct json_value list;
    struct json_value item;
    if (!json_get(payload, "boxes", &list) || json_kind(list) != JSON_ARRAY) {
        return SHOAL_OK;
    }
    const size_t max = json_len(list) < DOCUMENT_BOXES_MAX ? json_len(list) : DOCUMENT_BOXES_MAX;
    struct passage_box *boxes = arena_array(arena, max, sizeof(*boxes));
    if (boxes == NULL) {
        return SHOAL_ENOMEM;
    }
    for (struct json_iter it = json_iter(list);
         out->boxes_len < max && json_next(&it, NULL, &item);) {
        out->boxes_len += json_decode(&passage_box_type, item, NULL, &boxes[out->boxes_len],
                                      NULL) == SHOAL_OK;
    }
    out->boxes = boxes;
    return SHOAL_OK;
}

/* An id that is no path, such as a hash, tells nothing beside a title. */
struct slice passage_own_title(struct slice title, struct slice document)
{
    const char *slash = document.len == 0 ? NULL : memrchr(document.data, '/', document.len);
    const struct slice file = line_from(document,
                                        slash == NULL ? 0 : (size_t)(slash + 1 - document.data));
    const bool is_file = slash != NULL || word_index_without_extension(file).len < file.len;
    return is_file && slice_equal(title, file) ? SLICE_LIT("") : title;
}

/* Clients make up UUIDs, whose digits models would read as a heading. */
static bool is_uuid(struct slice id)
{
    struct point_id parsed;
    return point_id_parse_uuid(id, &parsed) == SHOAL_OK;
}

enum shoal_err passage_set_place(struct passage *p, struct arena *arena)
{
    char room[WORD_INDEX_PATH_MAX];
    const struct slice id = p->document;
    const struct slice title = passage_own_title(p->title, id);
    const struct slice path = word_index_path(id, room);
    const bool is_path = memchr(id.data, '/', id.len) != NULL || path.len < id.len;
    const bool is_in_title = memmem(title.data, title.len, path.data, path.len) != NULL;
    if (is_in_title || (!is_path && title.len > 0) || is_uuid(id)) {
        p->place = title;
        return SHOAL_OK;
    }
    struct buf place;
    buf_init(&place, path.len + title.len + 2);
    (void)buf_append_slice(&place, path);
    (void)buf_append_str(&place, title.len > 0 ? ": " : "");
    (void)buf_append_slice(&place, title);
    return buf_keep(&place, arena, &p->place);
}

enum shoal_err passage_keep_tenant(const struct collection *c, const struct point_id *id,
                                   struct json_value payload, struct arena *arena,
                                   struct slice *out)
{
    *out = (struct slice){ 0 };
    return collection_owner(c).len == 0 && own_id_is_owned(id)
               ? passage_keep_text(payload, TENANT_MEMBER, arena, out)
               : SHOAL_OK;
}

static float baseline_of(const struct collection *c)
{
    const struct embedder_calibration *e = calibration_of_embedder(c->embedder);
    return e->name[0] != '\0' && strcmp(c->embedder, e->name) == 0
               ? e->baseline
               : fingerprint_baseline(c->fingerprint);
}

/* Only a document's head has its version (rag/ingest/documents_head.h). */
static uint64_t version_in(struct json_value payload, const struct passage_payload *p)
{
    struct json_value ids;
    const bool is_head = p->chunk == 0 && p->document.len > 0 &&
                         json_get(payload, "chunk_ids", &ids);
    return is_head ? json_u64_or(payload, "version", 1) : 0;
}

/* Reads all but the similarity, whose baseline is the same for all hits. */
static enum shoal_err read_payload(const struct collection *c, const struct query_hit *hit,
                                   struct arena *arena, struct passage *out, bool *is_passage)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct passage_payload p;
    *is_passage = false;
    TRY(payload_parse(hit->payload, &doc));
    TRY(payload_read(json_root(doc), arena, &p));
    *out = (struct passage){ .id = hit->id,
                             .score = hit->score,
                             .is_ocr = p.is_ocr,
                             .document = p.document,
                             .title = p.title,
                             .section = p.section,
                             .text = p.text,
                             .source = p.source,
                             .begin = p.begin,
                             .end = p.end,
                             .page = p.page,
                             .line = p.line,
                             .spans = p.spans,
                             .blocks = p.blocks,
                             .logit = NAN,
                             .digest.text = passage_digest_of_chunk(&p),
                             .version = version_in(json_root(doc), &p) };
    if (p.end > p.begin && p.end - p.begin < p.text.len) {
        out->context = slice_make(p.text.data, p.text.len - (size_t)(p.end - p.begin));
    }
    TRY(read_boxes(json_root(doc), arena, out));
    TRY(passage_keep_metadata(json_root(doc), arena, out));
    TRY(passage_keep_tenant(c, &hit->id, json_root(doc), arena, &out->tenant));
    *is_passage = p.text.len > 0;
    return passage_set_place(out, arena);
}

enum shoal_err passage_read(const struct collection *c, const struct query_hit *hit,
                            struct arena *arena, struct passage *out, bool *is_passage)
{
    TRY(read_payload(c, hit, arena, out, is_passage));
    if (hit->score != 0) {
        out->similarity = fingerprint_rescale(hit->score, baseline_of(c));
    }
    return SHOAL_OK;
}

enum shoal_err passage_blocks(const struct passage *p, struct arena *arena, struct document *out)
{
    const struct fragment f = { .text = p->text,
                                .blocks = p->blocks,
                                .begin = p->begin,
                                .end = p->end,
                                .page = (uint32_t)p->page,
                                .line = (uint32_t)p->line };
    return fragment_read(&f, arena, out);
}

enum shoal_err passage_set_parts(struct passage *p, struct arena *arena)
{
    if (p->parts.list != NULL) {
        return SHOAL_OK;
    }
    struct passage head = *p;
    struct document d;
    head.text.len = utf8_cut(p->text, PARTS_TEXT_BYTES_MAX);
    SCOPED(arena_release) struct arena scratch = arena_make(PARTS_SCRATCH_BYTES_MAX);
    TRY(passage_blocks(&head, &scratch, &d));
    TRY(parts_of(&d, PASSAGE_PARTS_MAX, arena, &p->parts));
    /* A guessed block may reach from the context into the passage's own text. */
    for (size_t i = 0; i < p->parts.len && p->parts.list[i].begin < p->context.len; i++) {
        p->parts.list[i].is_repeated = true;
    }
    return SHOAL_OK;
}

/* A reply tells of an unconfirmed table by the parts, so a passage with one always needs them. */
static enum shoal_err set_parts_if_unconfirmed(struct passage *p, struct arena *arena)
{
    SCOPED(arena_release) struct arena scratch = arena_make(PARTS_SCRATCH_BYTES_MAX);
    struct passage head = *p;
    struct document d;
    head.text.len = utf8_cut(p->text, PARTS_TEXT_BYTES_MAX);
    TRY(passage_blocks(&head, &scratch, &d));
    for (const struct block *b = d.blocks; b < d.blocks + d.blocks_len; b++) {
        if (block_is_unconfirmed(&d, b)) {
            return passage_set_parts(p, arena);
        }
    }
    return SHOAL_OK;
}

static enum shoal_err embed(struct gateway *g, const struct collection *c,
                            const struct query_context *ctx, struct slice text, uint32_t want_dim,
                            const float **vector, bool *truncated, struct errbuf *why)
{
    const struct metered_texts texts = {
        .collection = c, .use = TEXT_QUERY, .list = &text, .len = 1
    };
    struct embed_result got;
    const enum shoal_err rc = metered_embed(gateway_model_router(g), ctx, &texts, &got, why);
    *vector = got.vectors;
    *truncated = embed_result_is_truncated(&got, 0);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (got.dim != want_dim) {
        return err_set(why, SHOAL_EINVAL,
                       "the collection's vectors have %u components, the embedder's %u", want_dim,
                       got.dim);
    }
    return SHOAL_OK;
}

struct hybrid_search {
    const struct collection *collection;
    const struct query_context *ctx;
    const struct passages_query *query;
    struct query_input vector;
    uint32_t space;
    float baseline; /* the cosine of unrelated texts */
};

static enum shoal_err add_word_ways(const struct hybrid_search *s, size_t fields,
                                    struct query_node *ways, size_t *len)
{
    struct slice keywords;
    if (keywords_text(s->query->text, s->ctx->arena, &keywords) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < fields; i++) {
        ways[(*len)++] = word_index_query(word_index_fields[i], keywords,
                                          i == 0 ? BY_TEXT_MAX : BY_OTHER_MAX);
    }
    if (s->query->words.len > 0) {
        ways[(*len)++] = word_index_query(word_index_fields[0], s->query->words, BY_OTHER_MAX);
    }
    ways[*len] = word_index_query(word_index_fields[0], s->query->text, PASSAGES_MAX);
    const enum shoal_err rc = keywords_literal_filter(s->query->text, s->ctx->arena,
                                                      &ways[*len].filter);
    *len += ways[*len].filter != NULL;
    return rc;
}

/* By vectors and by the words of the first `fields` at the same time; what any of them finds is
 * compared by its vector. */
static enum shoal_err search_fields(const struct hybrid_search *s, size_t fields,
                                    struct query_answer *out, struct errbuf *why)
{
    struct query_node ways[WAYS_MAX] = { { .kind = QUERY_NEAREST,
                                           .space = s->space,
                                           .inputs = &s->vector,
                                           .inputs_len = 1,
                                           .limit = PASSAGES_MAX } };
    size_t len = 1;
    if (add_word_ways(s, fields, ways, &len) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    struct query_plan plan = { .root = ways[0], .what = { .with_payload = true } };
    plan.root.filter = s->query->filter;
    plan.root.limit = PASSAGES_CANDIDATES_MAX - PASSAGES_MAX;
    plan.root.prefetch = ways;
    plan.root.prefetch_len = len;
    return query_run(s->collection, s->ctx, &plan, out, why);
}

/* Finds the best passages by words alone. The hits have their vectors, if they have any. */
static enum shoal_err search_words(const struct hybrid_search *s, struct query_answer *out,
                                   struct errbuf *why)
{
    struct query_node ways[WAYS_MAX];
    float weights[WAYS_MAX];
    size_t len = 0;
    if (add_word_ways(s, WORD_INDEX_FIELDS, ways, &len) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < len; i++) {
        weights[i] = slice_equal(ways[i].text.key, word_index_fields[0]) ? TEXT_WEIGHT : 1;
        ways[i].limit = PASSAGES_MAX;
    }
    const struct query_plan plan = { .root = { .kind = QUERY_RRF,
                                               .rrf_k = QUERY_RRF_K_DEFAULT,
                                               .weights = weights,
                                               .weights_len = len,
                                               .filter = s->query->filter,
                                               .limit = PASSAGES_MAX,
                                               .prefetch = ways,
                                               .prefetch_len = len },
                                     .what = { .with_payload = true, .spaces = 1U << s->space } };
    return query_run(s->collection, s->ctx, &plan, out, why);
}

static bool lacks_vector(const struct hybrid_search *s, const struct query_hit *hit)
{
    return hit->vectors == NULL || hit->vectors->of[s->space] == NULL;
}

/* Has the backlog embed what the words find, and gives those hits as they are afterwards. A
 * collection without word indexes has none, and search() adds the indexes. */
static enum shoal_err embed_candidates(struct gateway *g, const struct hybrid_search *s,
                                       struct query_answer *out, struct errbuf *why)
{
    struct point_id ids[BACKLOG_CANDIDATES_MAX];
    size_t len = 0;
    const enum shoal_err rc = search_words(s, out, why);
    if (rc == SHOAL_EINVAL) {
        err_clear(why);
        *out = (struct query_answer){ .len = 0 };
        return SHOAL_OK;
    }
    for (size_t i = 0; rc == SHOAL_OK && i < out->len && i < BACKLOG_CANDIDATES_MAX; i++) {
        ids[len] = out->hits[i].id;
        len += lacks_vector(s, &out->hits[i]);
    }
    if (len == 0) {
        return rc;
    }
    backlog_hurry(g, s->collection, s->ctx, ids, len);
    return search_words(s, out, why);
}

static enum shoal_err search_vectors(const struct hybrid_search *s, struct query_answer *out,
                                     struct errbuf *why)
{
    const struct query_search search = { .space = s->space,
                                         .vector = s->vector.vector,
                                         .k = PASSAGES_MAX,
                                         .filter = s->query->filter,
                                         .what = { .with_payload = true } };
    return query_search(s->collection, s->ctx, &search, out, why);
}

/* A collection that lacks word indexes gets them. Until then it is searched without that of the
 * path, or else by vectors alone. SHOAL_EINVAL means a missing index, or a request that is wrong
 * for any search. */
static enum shoal_err search(struct gateway *g, const struct hybrid_search *s,
                             struct query_answer *out, struct errbuf *why)
{
    enum shoal_err rc = search_fields(s, WORD_INDEX_FIELDS, out, why);
    const bool lacks_index = rc == SHOAL_EINVAL;
    if (lacks_index) {
        err_clear(why);
        rc = search_fields(s, WORD_INDEX_FIELDS - 1, out, why);
    }
    if (rc == SHOAL_EINVAL) {
        err_clear(why);
        rc = search_vectors(s, out, why);
    }
    if (rc != SHOAL_OK || out->len == 0 || !(lacks_index || word_index_is_due(g, s->collection)) ||
        gateway_is_sealed(g, slice_from_str(s->collection->name))) {
        return rc;
    }
    struct errbuf trouble = { 0 };
    const char *name = s->collection->name;
    const enum shoal_err added = word_index_add(g, slice_from_str(name), s->ctx, &trouble);
    if (added != SHOAL_OK) {
        log_debug("no word index", LOG_STR("collection", name), LOG_ERR(added, &trouble));
    }
    return SHOAL_OK;
}

/* Returns whether the vectors that a search has asked for were dropped meanwhile, at the end of a
 * change of the embedder. Their number may even be another embedder's by now. */
static bool is_dropped(struct gateway *g, const struct collection *c, uint32_t space)
{
    struct collection *now = NULL;
    if (gateway_collection(g, slice_from_str(c->name), &now, NULL) != SHOAL_OK) {
        return false;
    }
    const struct space *s = &now->schema.spaces[space];
    const bool dropped = schema_knew_standby(&now->schema) &&
                         (space_is_gone(s) || s->since != c->schema.spaces[space].since);
    collection_unref(now);
    return dropped;
}

/* Lists the passages that have a score, and then those that only their words have found. */
static enum shoal_err read_hits(const struct hybrid_search *s, const struct query_answer *scored,
                                const struct query_answer *worded, struct passage *list,
                                size_t *len)
{
    *len = 0;
    for (size_t i = 0; i < scored->len + worded->len; i++) {
        const bool has_score = i < scored->len;
        const struct query_hit *hit = has_score ? &scored->hits[i] : &worded->hits[i - scored->len];
        bool is_new = has_score || s->vector.vector == NULL || lacks_vector(s, hit);
        for (size_t k = 0; !has_score && is_new && k < scored->len; k++) {
            is_new = point_id_compare(&scored->hits[k].id, &hit->id) != 0;
        }
        struct passage *p = &list[*len];
        if (is_new) {
            TRY(read_payload(s->collection, hit, s->ctx->arena, p, &is_new));
        }
        p->is_by_words = !has_score;
        p->score = has_score ? hit->score : 0;
        p->similarity = p->score != 0 ? fingerprint_rescale(p->score, s->baseline) : 0;
        *len += is_new;
    }
    return SHOAL_OK;
}

/* Drops the hits of an earlier search whose points are gone. So no version of a document stands
 * beside the one that has replaced it before the later search. */
static enum shoal_err drop_gone(const struct hybrid_search *s, struct query_answer *earlier,
                                struct errbuf *why)
{
    static const struct shard_fetch nothing;
    struct query_records found;
    struct point_id *ids = arena_array(s->ctx->arena, earlier->len, sizeof(*ids));
    size_t kept = 0;
    TRY_ALLOC(ids);
    for (size_t i = 0; i < earlier->len; i++) {
        ids[i] = earlier->hits[i].id;
    }
    TRY(query_fetch(s->collection, s->ctx, ids, earlier->len, &nothing, &found, why));
    for (size_t i = 0; i < earlier->len && kept < found.len; i++) {
        const struct shard_record *r = &found.records[kept];
        earlier->hits[kept] = earlier->hits[i];
        kept += point_id_compare(&ids[i], &r->id) == 0;
    }
    earlier->len = kept;
    return SHOAL_OK;
}

/* An embedder that hangs leaves time for the words. One that is known to fail gets little. */
static uint64_t embedder_deadline(struct gateway *g, const struct hybrid_search *s, uint64_t now_ns)
{
    const uint64_t left_ns = s->ctx->deadline_ns > now_ns ? s->ctx->deadline_ns - now_ns : 0;
    const uint64_t wait_ns = left_ns - (left_ns / 4);
    struct problem_list all;
    const bool is_failing =
        wait_ns > FAILING_EMBEDDER_WAIT_NS &&
        problems_list(gateway_parts(g)->directory, s->ctx->arena, &all) == SHOAL_OK &&
        problems_have(all, PROBLEM_EMBEDDER, s->collection->name, s->collection->embedder);
    return now_ns + (is_failing ? FAILING_EMBEDDER_WAIT_NS : wait_ns);
}

/* An embedder that is down must not hide what the words find, nor must a budget that pending
 * passages have used up. The question then has no vector. If the words find nothing, the error
 * stands, since an empty result would claim that nothing fits. */
static enum shoal_err embed_question(struct gateway *g, struct hybrid_search *s,
                                     struct query_answer *worded, struct passages *out,
                                     struct errbuf *why)
{
    s->vector.vector = s->query->tuning.vector.values; /* An earlier round has made it. */
    if (s->vector.vector != NULL) {
        return SHOAL_OK;
    }
    const uint64_t start_ns = clock_mono_ns(s->ctx->clock);
    struct query_context sooner = *s->ctx;
    sooner.deadline_ns = embedder_deadline(g, s, start_ns);
    const enum shoal_err rc = embed(g, s->collection, &sooner, s->query->text,
                                    s->collection->schema.spaces[s->space].dim, &s->vector.vector,
                                    &out->truncated, why);
    out->timings.embed_ns = clock_mono_ns(s->ctx->clock) - start_ns;
    if (query_lacks_model(s->ctx, rc, why)) {
        return rc;
    }
    const bool is_down = rc == SHOAL_EUNAVAILABLE || rc == SHOAL_ETIMEOUT;
    struct errbuf second = { 0 };
    if (is_down && worded->len == 0 && search_words(s, worded, &second) != SHOAL_OK) {
        return rc;
    }
    if (worded->len == 0 || !(is_down || rc == SHOAL_ELIMITED || rc == SHOAL_EBUSY)) {
        return rc;
    }
    budget_forget_refusal(s->ctx->budget);
    s->vector.vector = NULL;
    (void)err_prefix(why, rc, "this search went by words alone");
    out->backlog.problem.data = arena_strndup(s->ctx->arena, why->text, strlen(why->text));
    out->backlog.problem.len = strlen(why->text);
    out->backlog.cause = why->detail.cause;
    err_clear(why);
    return out->backlog.problem.data == NULL ? SHOAL_ENOMEM : SHOAL_OK;
}

/* A collection that Qdrant's route has made lacks the word indexes. */
static enum shoal_err index_and_search_words(struct gateway *g, struct hybrid_search s,
                                             struct query_answer *out, struct errbuf *why)
{
    const enum shoal_err rc = search_words(&s, out, why);
    if (rc != SHOAL_EINVAL) {
        return rc;
    }
    struct query_context after = *s.ctx;
    after.latest = true;
    s.ctx = &after;
    err_clear(why);
    TRY(word_index_add(g, slice_from_str(s.collection->name), s.ctx, why));
    return search_words(&s, out, why);
}

/* Searches a collection for which the server has no model. It has no backlog either. */
static enum shoal_err search_given(struct gateway *g, struct hybrid_search *s,
                                   struct query_answer *scored, struct query_answer *worded,
                                   struct passages *out, struct errbuf *why)
{
    out->backlog = (struct backlog_status){ .pending = 0 };
    out->truncated = false;
    s->vector.vector = s->query->tuning.vector.values;
    if (s->vector.vector == NULL) {
        return index_and_search_words(g, *s, worded, why);
    }
    TRY(search(g, s, scored, why));
    return query_vector_baseline(s->collection, s->ctx, s->space, s->vector.vector, &s->baseline,
                                 why);
}

/* `scored` is filled if the question has a vector; `worded` if not, or if passages are pending. */
static enum shoal_err search_all(struct gateway *g, struct hybrid_search *s,
                                 struct query_answer *scored, struct query_answer *worded,
                                 struct passages *out, struct errbuf *why)
{
    enum shoal_err rc = backlog_status(g, s->collection, s->ctx, &out->backlog);
    const bool has_backlog = out->backlog.pending > 0 || out->backlog.problem.len > 0;
    if (rc == SHOAL_OK && s->query->tuning.by_words) {
        return search_words(s, worded, why);
    }
    if (rc == SHOAL_OK && has_backlog) {
        rc = embed_candidates(g, s, worded, why);
        rc = rc == SHOAL_OK ? backlog_status(g, s->collection, s->ctx, &out->backlog) : rc;
    }
    rc = rc == SHOAL_OK ? embed_question(g, s, worded, out, why) : rc;
    if (rc != SHOAL_OK || s->vector.vector == NULL) {
        return rc;
    }
    rc = search(g, s, scored, why);
    if (s->ctx->stats != NULL && is_dropped(g, s->collection, s->space)) {
        atomic_store(&s->ctx->stats->met_change, true); /* The request is run again. */
        err_clear(why);
        return err_set(why, SHOAL_EUNAVAILABLE, "%s", SHARD_SCHEMA_TEXT);
    }
    return rc;
}

static enum shoal_err find(struct gateway *g, const struct collection *c,
                           const struct query_context *ctx, const struct passages_query *q,
                           struct passages *out, struct errbuf *why)
{
    struct hybrid_search s = { .collection = c,
                               .ctx = ctx,
                               .query = q,
                               .vector = { .kind = QUERY_INPUT_VECTOR },
                               .baseline = baseline_of(c) };
    const bool lacks_model = collection_lacks_model(c);
    struct query_answer scored = { .len = 0 };
    struct query_answer worded = { .len = 0 };
    TRY(passages_space(c, &s.space, why));
    TRY((lacks_model ? search_given : search_all)(g, &s, &scored, &worded, out, why));
    TRY(scored.len > 0 && worded.len > 0 ? drop_gone(&s, &worded, why) : SHOAL_OK);
    const struct query_answer *answer = s.vector.vector != NULL ? &scored : &worded;
    out->vector = (struct given_vector){ s.vector.vector, c->schema.spaces[s.space].dim };
    out->coverage = answer->coverage;
    out->timings.shards = answer->shards;
    out->timings.shards_len = answer->coverage.asked;
    out->timings.search_ns = answer->search_ns;
    out->timings.merge_ns = answer->merge_ns;
    out->timings.fetch_ns = answer->fetch_ns;
    struct passage *list = arena_array(ctx->arena, scored.len + worded.len, sizeof(*list));
    size_t len = 0;
    TRY_ALLOC(list);
    TRY(read_hits(&s, &scored, &worded, list, &len));
    const uint64_t found_ns = clock_mono_ns(ctx->clock);
    struct signals_list found = { .list = list, .len = len };
    TRY(signals_measure(c, ctx, q, &found, why));
    if (lacks_model && s.vector.vector == NULL) {
        query_vector_estimate(found.list, found.len);
    }
    if (q->tuning.recency.half_life_s > 0) {
        const uint64_t now_s = directory_time_s(gateway_parts(g)->directory, TIME_TO_STAMP);
        TRY(recency_measure(c, ctx, &q->tuning.recency, now_s, &found, why));
    }
    const enum shoal_err rc = ranking_sort(model_router_for(gateway_model_router(g), ctx, c), ctx,
                                           q, &found, out, why);
    out->timings.rank_ns = clock_mono_ns(ctx->clock) - found_ns;
    return rc;
}

enum shoal_err passages_find(struct gateway *g, const struct collection *c,
                             const struct query_context *ctx, const struct passages_query *q,
                             struct passages *out, struct errbuf *why)
{
    out->len = 0;
    if (q->limit == 0 || q->limit > PASSAGES_MAX) {
        return err_set(why, SHOAL_EVALIDATION, "limit: value %u invalid, must be from 1 to %d",
                       q->limit, PASSAGES_MAX);
    }
    if (q->text.len == 0) {
        return err_set(why, SHOAL_EVALIDATION, "the text to look for is empty");
    }
    /* The order must not depend on which models happen to be on the machine. */
    struct passages_query own = *q;
    if (collection_lacks_model(c) && q->rerank == PASSAGES_RERANK_DEFAULT &&
        q->tuning.rerank_depth == 0) {
        own.rerank = PASSAGES_RERANK_NOT;
    }
    enum shoal_err rc = find(g, c, ctx, &own, out, why);
    /* A context makes the parts of its own passages. */
    for (size_t i = 0; rc == SHOAL_OK && q->budget.tokens == 0 && i < out->len; i++) {
        rc = q->skips_parts ? set_parts_if_unconfirmed(&out->list[i], ctx->arena)
                            : passage_set_parts(&out->list[i], ctx->arena);
    }
    return rc != SHOAL_OK || q->defers_metadata
               ? rc
               : passages_complete_metadata(c, ctx, NULL, out->list, out->len, why);
}

size_t passages_bring_forward(struct passages *found, size_t to, const struct passage *passage)
{
    const struct passage brought = *passage; /* It may lie in the list. */
    size_t at = 0;
    while (at < found->len && point_id_compare(&found->list[at].id, &brought.id) != 0) {
        at++;
    }
    if (at < to) {
        return at;
    }
    if (at == PASSAGES_MAX) {
        at--; /* The last one gives way. */
    }
    assert(to <= at);
    found->len += at == found->len;
    memmove(&found->list[to + 1], &found->list[to], (at - to) * sizeof(brought));
    found->list[to] = brought;
    return to;
}

struct slice passage_heading(const struct passage *p, struct slice *above)
{
    struct slice path = p->section.len > 0 ? p->section : passage_own_title(p->title, p->document);
    struct slice last = path;
    struct slice before = { NULL, 0 };
    while (heading_path_next(&path, &last) && path.len > 0) {
        before = last;
    }
    if (above != NULL) {
        *above = before;
    }
    return last;
}
