/* Reads by id: fetch, scroll, count. */
#include "query/query_read.h"
#include "base/array.h"
#include "base/hash_map.h"
#include "query/fanout.h"
#include "query/query.h"

#include <assert.h>

/* --- fetch ---------------------------------------------------------------------------------- */

enum shoal_err query__points_room(const struct query_context *ctx, size_t len,
                                  struct query_points *out)
{
    *out = (struct query_points){ .ids = arena_array(ctx->arena, len, sizeof(*out->ids)),
                                  .shards = arena_array(ctx->arena, len, sizeof(*out->shards)),
                                  .versions = arena_array(ctx->arena, len, sizeof(*out->versions)),
                                  .rows = arena_array(ctx->arena, len, sizeof(*out->rows)) };
    return out->ids == NULL || out->shards == NULL || out->versions == NULL || out->rows == NULL
               ? SHOAL_ENOMEM
               : SHOAL_OK;
}

/* The shard of the point's n-th group; where its shard is known there is one. */
static size_t shard_at(const struct collection *c, const struct query_points *p, size_t i, size_t n)
{
    return p->shards != NULL ? p->shards[i] : collection_shard_of(c, &c->groups[n], &p->ids[i]);
}

enum shoal_err query__split(const struct collection *c, const struct query_context *ctx,
                            const struct query_points *points, struct query_split *out)
{
    const size_t shards = c->shards_len;
    const size_t groups = points->shards != NULL ? 1 : c->groups_len;
    out->ids = arena_array(ctx->arena, points->len * groups, sizeof(*out->ids));
    out->rows = arena_array(ctx->arena, points->len * groups, sizeof(*out->rows));
    out->place = arena_array(ctx->arena, points->len * groups, sizeof(*out->place));
    out->first = arena_array(ctx->arena, shards + 1, sizeof(*out->first));
    size_t *fill = arena_array(ctx->arena, shards, sizeof(*fill));
    if (out->ids == NULL || out->rows == NULL || out->place == NULL || out->first == NULL ||
        fill == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < points->len * groups; i++) {
        out->first[shard_at(c, points, i / groups, i % groups) + 1]++;
    }
    for (size_t s = 0; s < shards; s++) {
        out->first[s + 1] += out->first[s];
        fill[s] = out->first[s];
    }
    for (size_t i = 0; i < points->len * groups; i++) {
        const size_t at = fill[shard_at(c, points, i / groups, i % groups)]++;
        out->ids[at] = points->ids[i / groups];
        out->rows[at] = points->rows != NULL ? points->rows[i / groups] : 0;
        out->place[at] = i / groups;
    }
    assert(out->first[shards] == points->len * groups);
    return SHOAL_OK;
}

static enum shoal_err make_requests(struct fanout *f, const struct query_context *ctx,
                                    const struct query_split *split, const struct shard_fetch *what,
                                    uint64_t deadline_ns)
{
    struct shard_request *list = arena_array(ctx->arena, f->len, sizeof(*list));
    if (list == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t s = 0; s < f->len; s++) {
        size_t n = split->first[s + 1] - split->first[s];
        if (n == 0) {
            continue;
        }
        list[s] = (struct shard_request){
            .kind = SHARD_FETCH,
            .deadline_ns = deadline_ns,
            .trace_id = ctx->trace_id,
            .what = *what,
            .fetch = { .ids = split->ids + split->first[s],
                       .len = n,
                       .rows = split->rows + split->first[s] },
        };
        f->requests[s] = &list[s];
    }
    return SHOAL_OK;
}

/* Copies what a shard found to the places its ids had; of points of one id in several groups the
 * first counts. Both lists are in the same order. */
static enum shoal_err place_records(const struct collection *c, const struct query_context *ctx,
                                    const struct shard_answer *r, const struct query_split *split,
                                    size_t shard, struct shard_record *by_place)
{
    size_t at = split->first[shard];
    for (size_t i = 0; i < r->len; i++) {
        const struct shard_record *record = &r->records[i];
        while (at < split->first[shard + 1] &&
               point_id_compare(&split->ids[at], &record->id) != 0) {
            at++;
        }
        if (at == split->first[shard + 1]) {
            return SHOAL_EPROTO;
        }
        if (!by_place[split->place[at]].found) {
            enum shoal_err rc = query__copy_record(ctx, c, shard, record,
                                                   &by_place[split->place[at]]);
            if (rc != SHOAL_OK) {
                return rc;
            }
        }
        at++;
    }
    return SHOAL_OK;
}

static enum shoal_err begin_fetch(struct query_fetching *f, const struct collection *c,
                                  const struct query_context *ctx,
                                  const struct query_points *points, const struct shard_fetch *what,
                                  const struct query_coverage *coverage)
{
    f->points = *points;
    f->what = *what;
    TRY(fanout_init(&f->fanout, c, ctx));
    TRY(query__split(c, ctx, points, &f->split));
    return make_requests(&f->fanout, ctx, &f->split, what,
                         coverage == NULL ? ctx->deadline_ns : fanout_deadline(c, ctx));
}

static enum shoal_err take_records(const struct query_fetching *f, struct query_coverage *coverage,
                                   struct query_records *out, struct errbuf *why)
{
    const struct query_context *ctx = f->fanout.ctx;
    struct shard_record *by_place = arena_array(ctx->arena, f->points.len, sizeof(*by_place));
    *out = (struct query_records){ 0 };
    TRY_ALLOC(by_place);
    TRY(fanout_judge(&f->fanout, coverage, why));
    for (size_t s = 0; s < f->fanout.len; s++) {
        TRY(place_records(f->fanout.collection, ctx, &f->fanout.calls[s].result, &f->split, s,
                          by_place));
    }
    for (size_t i = 0; i < f->points.len; i++) {
        if (by_place[i].found) {
            by_place[out->len++] = by_place[i];
        }
    }
    out->records = by_place;
    return SHOAL_OK;
}

static void fetching_release(struct query_fetching *f)
{
    fanout_release(&f->fanout);
}
SCOPE_VALUE(struct query_fetching, fetching_release);

static enum shoal_err fetch_once(const struct collection *c, const struct query_context *ctx,
                                 const struct query_points *points, const struct shard_fetch *what,
                                 struct query_coverage *coverage, struct query_records *out,
                                 struct errbuf *why)
{
    SCOPED(fetching_release) struct query_fetching f = { .points.len = 0 };
    *out = (struct query_records){ 0 };
    TRY(begin_fetch(&f, c, ctx, points, what, coverage));
    fanout_run(&f.fanout);
    return take_records(&f, coverage, out, why);
}

static enum shoal_err copy_vectors(const struct query_context *ctx, const struct vectors *from,
                                   const struct schema *schema, const struct vectors **to)
{
    struct vectors *copy = arena_alloc(ctx->arena, sizeof(*copy));
    if (copy == NULL) {
        return SHOAL_ENOMEM;
    }
    *copy = (struct vectors){ .of = { NULL } };
    for (uint32_t i = 0; i < schema->spaces_len; i++) {
        const size_t len = schema_vector_bytes(schema, from, i);
        if (from->of[i] == NULL) {
            continue;
        }
        float *row = arena_alloc(ctx->arena, len);
        if (row == NULL) {
            return SHOAL_ENOMEM;
        }
        memcpy(row, from->of[i], len);
        copy->of[i] = row;
        copy->len[i] = from->len[i];
    }
    *to = copy;
    return SHOAL_OK;
}

enum shoal_err query__comparable(const struct query_context *ctx, const struct schema *schema,
                                 uint32_t number, const struct vectors *of, const float **out)
{
    assert(number < schema->spaces_len);
    const struct space *space = &schema->spaces[number];
    *out = of->of[number];
    if (*out == NULL || !distance_is_cosine(space->distance) || space_is_scaled(space)) {
        return SHOAL_OK;
    }
    const size_t size = schema_vector_bytes(schema, of, number);
    float *copy = arena_alloc(ctx->arena, size);
    if (copy == NULL) {
        return SHOAL_ENOMEM;
    }
    memcpy(copy, *out, size);
    space_normalize(space, copy, of->len[number]);
    *out = copy;
    return SHOAL_OK;
}

enum shoal_err query__copy_record(const struct query_context *ctx, const struct collection *c,
                                  size_t shard, const struct shard_record *from,
                                  struct shard_record *to)
{
    *to = *from;
    to->shard = (uint16_t)shard;
    if (from->payload.len > 0) {
        char *copy = arena_strndup(ctx->arena, from->payload.data, from->payload.len);
        if (copy == NULL) {
            return SHOAL_ENOMEM;
        }
        to->payload = slice_make(copy, from->payload.len);
    }
    return from->vectors != NULL ? copy_vectors(ctx, from->vectors, &c->schema, &to->vectors)
                                 : SHOAL_OK;
}

/* The records of points that changed since they were found are replaced by those that a fetch with
 * the filter brings, or left out. All lists are in the points' order. */
static enum shoal_err fetch_changed(const struct collection *c, const struct query_context *ctx,
                                    const struct query_points *points,
                                    const struct shard_fetch *what, struct query_coverage *coverage,
                                    struct query_records *all, struct errbuf *why)
{
    struct query_points changed;
    struct query_records news;
    if (query__points_room(ctx, all->len, &changed) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    size_t at = 0;
    for (size_t i = 0; i < points->len && at < all->len; i++) {
        const struct shard_record *record = &all->records[at];
        if (point_id_compare(&points->ids[i], &record->id) == 0) {
            if (points->versions[i] != record->version) {
                query__points_add(&changed, &record->id, record->version, record->shard);
            }
            at++;
        }
    }
    if (changed.len == 0) {
        return SHOAL_OK;
    }
    enum shoal_err rc = fetch_once(c, ctx, &changed, what, coverage, &news, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    size_t kept = 0;
    size_t next = 0; /* of the changed */
    size_t came = 0; /* of the news */
    for (size_t i = 0; i < all->len; i++) {
        if (next == changed.len || point_id_compare(&all->records[i].id, &changed.ids[next]) != 0) {
            all->records[kept++] = all->records[i];
            continue;
        }
        next++;
        if (came < news.len && point_id_compare(&all->records[i].id, &news.records[came].id) == 0) {
            all->records[kept++] = news.records[came++];
        }
    }
    assert(next == changed.len);
    all->len = kept;
    return SHOAL_OK;
}

enum shoal_err query__fetch_begin(struct query_fetching *f, const struct collection *c,
                                  const struct query_context *ctx,
                                  const struct query_points *points, const struct shard_fetch *what,
                                  const struct query_coverage *coverage)
{
    assert(what->filter == NULL || points->versions != NULL);
    struct shard_fetch first = *what;
    first.filter = NULL;
    TRY(begin_fetch(f, c, ctx, points, &first, coverage));
    f->what.filter = what->filter;
    return SHOAL_OK;
}

enum shoal_err query__fetch_take(const struct query_fetching *f, struct query_coverage *coverage,
                                 struct query_records *out, struct errbuf *why)
{
    TRY(take_records(f, coverage, out, why));
    return f->what.filter == NULL ? SHOAL_OK
                                  : fetch_changed(f->fanout.collection, f->fanout.ctx, &f->points,
                                                  &f->what, coverage, out, why);
}

enum shoal_err query__fetch_partial(const struct collection *c, const struct query_context *ctx,
                                    const struct query_points *points,
                                    const struct shard_fetch *what, struct query_coverage *coverage,
                                    struct query_records *out, struct errbuf *why)
{
    SCOPED(fetching_release) struct query_fetching f = { .points.len = 0 };
    *out = (struct query_records){ 0 };
    TRY(query__fetch_begin(&f, c, ctx, points, what, coverage));
    fanout_run(&f.fanout);
    return query__fetch_take(&f, coverage, out, why);
}

enum shoal_err query__drop_repeats(const struct query_context *ctx, struct point_id *ids,
                                   size_t *len, size_t *places)
{
    struct hash_map kept;
    TRY(hash_map_init(&kept, ctx->arena, *len));
    for (size_t i = 0; i < *len; i++) {
        const uint64_t hash = point_id_hash(&ids[i]);
        bool is_repeat = false;
        for (struct hash_cursor c = hash_map_find(&kept, hash); hash_map_next(&c);) {
            is_repeat |= point_id_compare(&ids[c.position], &ids[i]) == 0;
        }
        if (!is_repeat) {
            if (places != NULL) {
                places[kept.len] = i;
            }
            ids[kept.len] = ids[i];
            hash_map_add(&kept, hash, kept.len);
        }
    }
    *len = kept.len;
    return SHOAL_OK;
}

enum shoal_err query_fetch(const struct collection *c, const struct query_context *ctx,
                           const struct point_id *ids, size_t len, const struct shard_fetch *what,
                           struct query_records *out, struct errbuf *why)
{
    *out = (struct query_records){ 0 };
    if (len > OP_POINTS_MAX) {
        return err_set(why, SHOAL_ETOOBIG, "%zu ids in one request; at most %d", len,
                       OP_POINTS_MAX);
    }
    struct point_id *once = arena_array(ctx->arena, len, sizeof(*once));
    if (once == NULL) {
        return SHOAL_ENOMEM;
    }
    if (len > 0) {
        memcpy(once, ids, len * sizeof(*once));
    }
    enum shoal_err rc = query__drop_repeats(ctx, once, &len, NULL);
    if (rc != SHOAL_OK || len == 0) {
        return rc;
    }
    const struct query_points points = { .ids = once, .len = len };
    return query__fetch_partial(c, ctx, &points, what, NULL, out, why);
}

/* --- scroll --------------------------------------------------------------------------------- */

/* The shard whose next record has the smallest id; len when every page is used up. */
static size_t shard_with_smallest_id(const struct fanout *f, const size_t *place)
{
    size_t best = f->len;
    for (size_t s = 0; s < f->len; s++) {
        const struct shard_answer *r = &f->calls[s].result;
        if (place[s] < r->len &&
            (best == f->len ||
             point_id_compare(&r->records[place[s]].id,
                              &f->calls[best].result.records[place[best]].id) < 0)) {
            best = s;
        }
    }
    return best;
}

/* After the page: the smallest id that was not taken, be it in a page or after one. */
static void find_next(const struct fanout *f, const size_t *place, struct query_records *out)
{
    for (size_t s = 0; s < f->len; s++) {
        const struct shard_answer *r = &f->calls[s].result;
        const struct point_id *next = place[s] < r->len ? &r->records[place[s]].id : r->next;
        if (next != NULL && (!out->has_next || point_id_compare(next, &out->next) < 0)) {
            out->has_next = true;
            out->next = *next;
        }
    }
}

/* At most OP_POINTS_MAX records: what one message carries. */
static enum shoal_err scroll_page(const struct collection *c, const struct query_context *ctx,
                                  const struct shard_scroll *q, struct query_records *out,
                                  struct errbuf *why)
{
    *out = (struct query_records){ 0 };
    const struct shard_request request = {
        .kind = SHARD_SCROLL,
        .deadline_ns = ctx->deadline_ns,
        .trace_id = ctx->trace_id,
        .scroll = *q,
    };
    SCOPED(fanout_release) struct fanout f = { 0 };
    TRY(fanout_ask_all(&f, c, ctx, &request));
    TRY(fanout_first_error(&f, why));
    size_t came = 0;
    for (size_t s = 0; s < f.len; s++) {
        came += f.calls[s].result.len;
    }
    size_t *place = arena_array(ctx->arena, f.len, sizeof(*place));
    out->records = arena_array(ctx->arena, came < q->limit ? came : q->limit,
                               sizeof(*out->records));
    if (place == NULL || out->records == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t s = shard_with_smallest_id(&f, place); s < f.len;
         s = shard_with_smallest_id(&f, place)) {
        const struct shard_record *record = &f.calls[s].result.records[place[s]];
        const bool again = out->len > 0 &&
                           point_id_compare(&record->id, &out->records[out->len - 1].id) == 0;
        if (!again && out->len == q->limit) {
            break;
        }
        place[s]++;
        if (again) {
            continue; /* of one id in several groups the first counts */
        }
        TRY(query__copy_record(ctx, c, s, record, &out->records[out->len++]));
    }
    find_next(&f, place, out);
    assert(out->len <= q->limit);
    return SHOAL_OK;
}

enum shoal_err query_scroll(const struct collection *c, const struct query_context *ctx,
                            const struct shard_scroll *q, struct query_records *out,
                            struct errbuf *why)
{
    struct shard_scroll part = *q;
    *out = (struct query_records){ 0 };
    if (q->limit == 0) {
        return err_set(why, SHOAL_EVALIDATION, "limit: value 0 invalid, must be 1 or larger");
    }
    part.limit = q->limit < OP_POINTS_MAX ? q->limit : OP_POINTS_MAX;
    enum shoal_err rc = scroll_page(c, ctx, &part, out, why);
    size_t room = out->len;
    while (rc == SHOAL_OK && out->has_next && out->len < q->limit) {
        struct query_records page;
        const struct point_id next = out->next;
        const size_t missing = q->limit - out->len;
        part.offset = &next;
        part.limit = missing < OP_POINTS_MAX ? (uint32_t)missing : OP_POINTS_MAX;
        rc = scroll_page(c, ctx, &part, &page, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
        rc = ARRAY_SPLICE(ctx->arena, out->records, out->len, &room, out->len, page.records,
                          page.len);
        out->has_next = page.has_next;
        out->next = page.next;
    }
    return rc;
}

/* --- count ---------------------------------------------------------------------------------- */

enum shoal_err query_count(const struct collection *c, const struct query_context *ctx,
                           const struct filter *filter, uint64_t *out, struct errbuf *why)
{
    return query_count_or_estimate(c, ctx, filter, true, out, why);
}

enum shoal_err query_count_or_estimate(const struct collection *c, const struct query_context *ctx,
                                       const struct filter *filter, bool exact, uint64_t *out,
                                       struct errbuf *why)
{
    *out = 0;
    const struct shard_request request = {
        .kind = SHARD_COUNT,
        .deadline_ns = ctx->deadline_ns,
        .trace_id = ctx->trace_id,
        .count = { .filter = filter, .may_estimate = !exact && c->own == NULL },
    };
    SCOPED(fanout_release) struct fanout f = { 0 };
    TRY(fanout_ask_all(&f, c, ctx, &request));
    TRY(fanout_first_error(&f, why));
    for (size_t s = 0; s < f.len; s++) {
        *out += f.calls[s].result.count;
    }
    return SHOAL_OK;
}
