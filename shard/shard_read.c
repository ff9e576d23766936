/* Reading points by id: fetch, scroll, count. Each call reads one transaction of state.mdb, and
 * vectors from a generation at the same applied index, so what it answers was all there at one
 * moment. */
#include "base/array.h"
#include "base/point/backlog_member.h"
#include "shard/filter_rows.h"
#include "shard/filter_walk.h"
#include "shard/hiding.h"
#include "shard/segment/missing_vectors.h"
#include "shard/shard_attachments.h"
#include "shard/shard_copy.h"
#include "shard/shard_view.h"
#include "shard/state/payload.h"
#include "shard/state/postings.h"
#include "shard/state/state_announce.h"

#include <assert.h>
#include <inttypes.h>
#include <sys/param.h>

/* The vectors of so many points are fetched from a store at a time. */
#define FETCHED_VECTORS_MAX 1024U

/* --- records ---------------------------------------------------------------------------------- */

static enum shoal_err no_memory(struct errbuf *why)
{
    return err_set(why, SHOAL_ENOMEM, "out of memory for an answer; ask for fewer points");
}

/* The payload, or the part of it that is asked for in its place. */
static enum shoal_err copy_payload(const struct shard_reading *r, struct slice payload,
                                   struct shard_record *out, struct errbuf *why)
{
    if (r->path != NULL) {
        struct buf values;
        buf_init(&values, r->arena->max);
        enum shoal_err rc = payload_values(payload, r->path, &values, why);
        if (rc != SHOAL_OK) {
            buf_release(&values);
            return rc;
        }
        return buf_keep(&values, r->arena, &out->payload) == SHOAL_OK ? SHOAL_OK : no_memory(why);
    }
    if (payload.len == 0) {
        return SHOAL_OK;
    }
    const char *copy = arena_strndup(r->arena, payload.data, payload.len);
    if (copy == NULL) {
        return no_memory(why);
    }
    out->payload = slice_make(copy, payload.len);
    return SHOAL_OK;
}

static enum shoal_err copy_attachment(const struct shard_reading *r, struct shard_record *out,
                                      struct errbuf *why)
{
    struct slice bytes;
    struct buf room = { 0 };
    enum shoal_err rc = state_attachment_get(r->view.state, r->view.txn, &out->id, &room, &bytes,
                                             why);
    if (rc == SHOAL_OK && bytes.len > 0) {
        const char *copy = arena_strndup(r->arena, bytes.data, bytes.len);
        rc = copy == NULL ? no_memory(why) : SHOAL_OK;
        out->payload = slice_make(copy, copy == NULL ? 0 : bytes.len);
    }
    buf_release(&room);
    return rc;
}

static enum shoal_err find_vectors(const struct shard_reading *r, const struct shard_record *of,
                                   uint64_t row, struct vectors *out, struct errbuf *why)
{
    struct row_place place;
    const struct generation *g = r->view.g;
    if (generation_find(g, row, &place) &&
        (place.segment == SIZE_MAX || segment_checked(g->segments[place.segment].segment) != 0)) {
        return generation_take_vectors(g, &place, r->what.spaces, r->arena, out) == SHOAL_OK
                   ? SHOAL_OK
                   : no_memory(why);
    }
    char id[POINT_ID_TEXT_MAX];
    (void)point_id_print(&of->id, id);
    enum shoal_err rc = shard__check_health(r->s, why);
    return rc != SHOAL_OK ? err_prefix(why, rc, "the vectors of point %s", id)
                          : err_set(why, SHOAL_ECORRUPT,
                                    "the vectors of point %s: row %" PRIu64 " is nowhere", id, row);
}

static enum shoal_err copy_vectors(const struct shard_reading *r, uint64_t row,
                                   struct shard_record *out, struct errbuf *why)
{
    struct vectors here;
    enum shoal_err rc = find_vectors(r, out, row, &here, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    struct vectors *copies = arena_alloc(r->arena, sizeof(*copies));
    if (copies == NULL) {
        return no_memory(why);
    }
    *copies = (struct vectors){ .of = { NULL } };
    for (uint32_t i = 0; i < r->view.g->schema.spaces_len; i++) {
        const size_t len = schema_vector_bytes(&r->view.g->schema, &here, i);
        if (here.of[i] == NULL || (r->what.spaces >> i & 1) == 0) {
            continue;
        }
        float *copy = arena_alloc(r->arena, len);
        if (copy == NULL) {
            return no_memory(why);
        }
        schema_unpack(&r->view.g->schema, &here, i, copy);
        copies->of[i] = copy;
        copies->len[i] = here.len[i];
    }
    out->vectors = copies;
    return SHOAL_OK;
}

static enum shoal_err let_wait(struct shard_reading *r, uint64_t row, struct shard_record *record,
                               struct errbuf *why)
{
    if (ARRAY_RESERVE(r->arena, r->waiting, r->waiting_len, &r->waiting_cap, 1) != SHOAL_OK ||
        ARRAY_RESERVE(r->arena, r->waiting_rows, r->waiting_len, &r->waiting_rows_cap, 1) !=
            SHOAL_OK) {
        return no_memory(why);
    }
    r->waiting[r->waiting_len] = record;
    r->waiting_rows[r->waiting_len++] = row;
    return SHOAL_OK;
}

enum shoal_err shard__fetch_waiting(struct shard_reading *r, struct errbuf *why)
{
    for (size_t i = 0; i < r->waiting_len; i++) {
        if (i % FETCHED_VECTORS_MAX == 0) {
            const size_t len = MIN(r->waiting_len - i, FETCHED_VECTORS_MAX);
            TRY(generation_fetch_ahead(r->view.g, r->waiting_rows + i, len, r->what.spaces, why));
        }
        TRY(copy_vectors(r, r->waiting_rows[i], r->waiting[i], why));
    }
    return SHOAL_OK;
}

/* seen->payload is filled when it is asked for. */
static enum shoal_err fill(struct shard_reading *r, const struct state_seen *seen,
                           struct shard_record *out, struct errbuf *why)
{
    *out = (struct shard_record){ .id = seen->id, .version = seen->point.version, .found = true };
    if (r->what.with_payload || r->what.attachment) {
        enum shoal_err rc = r->what.attachment ? copy_attachment(r, out, why)
                                               : copy_payload(r, seen->payload, out, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    if (r->what.spaces == 0) {
        return SHOAL_OK;
    }
    return generation_is_remote(r->view.g) ? let_wait(r, seen->point.row, out, why)
                                           : copy_vectors(r, seen->point.row, out, why);
}

/* --- fetch ------------------------------------------------------------------------------------ */

enum shoal_err shard__fetch_one(struct shard_reading *r, const struct point_id *id,
                                struct shard_record *out, struct errbuf *why)
{
    struct state_seen seen = { .id = *id };
    *out = (struct shard_record){ .id = *id };
    enum shoal_err rc = state_point_get(r->view.state, r->view.txn, id, &seen.point, why);
    if (rc != SHOAL_OK) {
        return rc == SHOAL_ENOTFOUND ? SHOAL_OK : rc;
    }
    if (r->what.with_payload) {
        rc = state_payload_of(r->view.state, r->view.txn, id, seen.point.row, &seen.payload, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return fill(r, &seen, out, why);
}

/* What is to be fetched: either points by their ids, or hits. */
struct fetch_list {
    const struct point_id *ids; /* NULL: hits */
    const uint64_t *rows;       /* of the ids, or NULL */
    struct shard_hit *hits;
    size_t len;
    size_t payload_bytes; /* so far */
};

static const struct point_id *id_at(const struct fetch_list *w, size_t i)
{
    return w->ids != NULL ? &w->ids[i] : &w->hits[i].id;
}

static uint64_t row_at(const struct fetch_list *w, size_t i)
{
    return w->ids == NULL ? w->hits[i].row : w->rows != NULL ? w->rows[i] : 0;
}

/* A point whose row has its record needs no lookup by id. Without payloads, that is the cheaper
 * one in a live state. */
static enum shoal_err find_batch(const struct shard_reading *r, const struct fetch_list *w,
                                 size_t first, struct state_batch *b, struct errbuf *why)
{
    uint64_t rows[STATE_BATCH_MAX] = { 0 };
    for (b->len = 0; first + b->len < w->len && b->len < STATE_BATCH_MAX; b->len++) {
        rows[b->len] = r->what.with_payload || state_is_sealed(r->view.state)
                           ? row_at(w, first + b->len)
                           : 0;
    }
    TRY(state_batch_records(r->view.state, r->view.txn, rows, b, why));
    for (size_t i = 0; i < b->len; i++) {
        const struct point_id *id = id_at(w, first + i);
        b->found[i] = b->found[i] && point_id_compare(&b->seen[i].id, id) == 0;
        b->seen[i].id = *id;
    }
    return state_batch_get(r->view.state, r->view.txn, b, r->what.with_payload, why);
}

/* The points from `first` on, as many as a batch takes. */
static enum shoal_err fetch_batch(struct shard_reading *r, struct fetch_list *w, size_t first,
                                  struct shard_test *test, struct shard_record *records,
                                  struct errbuf *why)
{
    struct state_batch b;
    enum shoal_err rc = find_batch(r, w, first, &b, why);
    for (size_t i = 0; i < b.len && rc == SHOAL_OK; i++) {
        const struct state_seen *seen = &b.seen[i];
        bool met = b.found[i] && !generation_hides(r->view.g, seen->point.row);
        records[i] = (struct shard_record){ .id = seen->id };
        /* A hit that did not change matches: so it was found. Another may not match any more. */
        if (met && test->filter != NULL &&
            (w->ids != NULL || w->hits[first + i].version != seen->point.version)) {
            test->payload = seen->payload;
            rc = shard__is_met(test, &seen->id, &seen->point, &met, why);
        }
        if (rc == SHOAL_OK && met) {
            w->payload_bytes += r->what.small_bytes > 0 ? seen->payload.len : 0;
            rc = w->payload_bytes > r->what.small_bytes ? SHOAL_ETOOBIG
                                                        : fill(r, seen, &records[i], why);
        }
    }
    return rc;
}

/* A search has read the records of its hits before. */
static enum shoal_err announce_unplaced(const struct shard_reading *r, const struct fetch_list *w,
                                        struct errbuf *why)
{
    return w->ids == NULL || w->len == 0 || row_at(w, 0) != 0
               ? SHOAL_OK
               : state_announce_ids(r->view.state, r->view.txn, w->ids, sizeof(*w->ids), w->len,
                                    r->what.with_payload, why);
}

static enum shoal_err fetch(struct shard *s, struct fetch_list *w, const struct shard_fetch *what,
                            struct arena *arena, struct shard_record *records, struct errbuf *why)
{
    struct json_path path;
    struct shard_reading r = { .s = s, .what = *what, .arena = arena };
    struct shard_test test = { .filter = what->filter };
    assert(w->len == 0 || w->ids != NULL || w->hits != NULL);
    if (what->path.len > 0) {
        enum shoal_err bad = json_path_parse(what->path, arena, &path, why);
        if (bad != SHOAL_OK) {
            return bad;
        }
        r.path = &path;
    }
    struct generation *inside = shard__enter(s);
    if (what->attachment) {
        shard__attachments_pin(s);
    }
    enum shoal_err rc = shard__view_begin(s, &r.view, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    test.state = r.view.state;
    test.schema = &r.view.g->schema;
    test.txn = r.view.txn;
    rc = announce_unplaced(&r, w, why);
    for (size_t first = 0; first < w->len && rc == SHOAL_OK; first += STATE_BATCH_MAX) {
        rc = fetch_batch(&r, w, first, &test, records + first, why);
    }
    rc = rc == SHOAL_OK ? shard__fetch_waiting(&r, why) : rc;
done:
    shard__test_end(&test);
    shard__view_end(&r.view);
    if (what->attachment) {
        shard__attachments_unpin(s);
    }
    shard__leave(s, inside);
    return shard__note_damage(s, rc, why);
}

enum shoal_err shard_fetch(struct shard *s, const struct point_id *ids, size_t len,
                           const struct shard_fetch *what, struct arena *arena,
                           struct shard_record *records, struct errbuf *why)
{
    return shard_fetch_at(s, ids, NULL, len, what, arena, records, why);
}

enum shoal_err shard_fetch_at(struct shard *s, const struct point_id *ids, const uint64_t *rows,
                              size_t len, const struct shard_fetch *what, struct arena *arena,
                              struct shard_record *records, struct errbuf *why)
{
    struct fetch_list w = { .ids = ids, .rows = rows, .len = len };
    return fetch(s, &w, what, arena, records, why);
}

enum shoal_err shard_fetch_hits(struct shard *s, struct shard_hit *hits, size_t *len,
                                const struct shard_fetch *what, struct arena *arena,
                                struct shard_record *records, struct errbuf *why)
{
    struct fetch_list w = { .hits = hits, .len = *len };
    *len = 0;
    const enum shoal_err rc = fetch(s, &w, what, arena, records, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    for (size_t i = 0; i < w.len; i++) {
        if (records[i].found) {
            hits[*len] = hits[i];
            records[(*len)++] = records[i];
        }
    }
    return SHOAL_OK;
}

/* --- scroll ----------------------------------------------------------------------------------- */

static enum shoal_err next_visible(struct filter_walk *walk, const struct generation *g,
                                   struct state_seen *out, struct errbuf *why)
{
    do {
        TRY(filter_walk_next(walk, out, why));
    } while (generation_hides(g, out->point.row));
    return SHOAL_OK;
}

/* The page, and the one after it. */
static enum shoal_err scroll_page(struct shard_reading *r, struct filter_walk *walk, uint32_t limit,
                                  struct shard_record *records, size_t *n_out,
                                  const struct point_id **next, struct errbuf *why)
{
    struct state_seen seen;
    for (size_t n = 0;; n++) {
        enum shoal_err rc = next_visible(walk, r->view.g, &seen, why);
        if (rc == SHOAL_ENOTFOUND) {
            *n_out = n;
            return SHOAL_OK;
        }
        if (rc != SHOAL_OK) {
            return rc;
        }
        if (n == limit) {
            struct point_id *id = arena_alloc(r->arena, sizeof(*id));
            if (id == NULL) {
                return no_memory(why);
            }
            *id = seen.id;
            *next = id;
            *n_out = n;
            return SHOAL_OK;
        }
        rc = fill(r, &seen, &records[n], why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
}

static enum shoal_err scroll(struct shard_reading *r, const struct shard_scroll *q,
                             struct shard_record *records, size_t *n_out,
                             const struct point_id **next, uint64_t *applied, struct errbuf *why)
{
    struct filter_walk walk;
    const struct point_id first = point_id_num(0); /* A walk from an id expects to end early. */
    enum shoal_err rc = shard__view_begin_filtered(r->s, q->filter, &r->view, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    *applied = r->view.g->applied;
    const struct generation *whole = shard__has_all_rows(r->s) ? r->view.g : NULL;
    rc = filter_walk_begin(&walk, r->view.state, r->view.txn, r->view.ranges, whole, q->filter,
                           q->offset != NULL ? q->offset : &first, q->what.with_payload, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    walk.all.window.next = walk.window.next = (size_t)q->limit + 1;
    rc = scroll_page(r, &walk, q->limit, records, n_out, next, why);
    rc = rc == SHOAL_OK ? shard__fetch_waiting(r, why) : rc;
done:
    filter_walk_end(&walk);
    shard__view_end(&r->view);
    return rc;
}

enum shoal_err shard_scroll(struct shard *s, const struct shard_scroll *q, struct arena *arena,
                            struct shard_record *records, size_t *n_out,
                            const struct point_id **next, struct errbuf *why)
{
    uint64_t applied = 0;
    return shard_copy_page(s, q, arena, records, n_out, next, &applied, why);
}

enum shoal_err shard_copy_page(struct shard *s, const struct shard_scroll *q, struct arena *arena,
                               struct shard_record *records, size_t *n_out,
                               const struct point_id **next, uint64_t *applied, struct errbuf *why)
{
    *n_out = 0;
    *next = NULL;
    if (q->limit == 0) {
        return err_set(why, SHOAL_EINVAL, "limit 0; it begins at 1");
    }
    struct generation *inside = shard__enter(s);
    struct shard_reading r = { .s = s, .what = q->what, .arena = arena };
    enum shoal_err rc = scroll(&r, q, records, n_out, next, applied, why);
    shard__leave(s, inside);
    return shard__note_damage(s, rc, why);
}

/* --- count ------------------------------------------------------------------------------------ */

/* The matches of a sample that gives a standard error of 5 %. */
#define ESTIMATE_MATCHES 400

/* Point by point, for a shard that lacks the rows of some. */
static enum shoal_err count_points(struct shard *s, const struct filter *filter, uint64_t *out,
                                   struct errbuf *why)
{
    struct shard_view v;
    struct filter_walk walk;
    struct state_seen seen;
    uint64_t n = 0;
    enum shoal_err rc = shard__view_begin(s, &v, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = filter_walk_begin(&walk, v.state, v.txn, NULL, NULL, filter, NULL, false, why);
    while (rc == SHOAL_OK) {
        rc = next_visible(&walk, v.g, &seen, why);
        n += rc == SHOAL_OK;
    }
    filter_walk_end(&walk);
    shard__view_end(&v);
    if (rc != SHOAL_ENOTFOUND) {
        return rc;
    }
    *out = n;
    return SHOAL_OK;
}

static enum shoal_err count(struct shard *s, const struct filter *filter, uint32_t sample_matches,
                            uint64_t *out, struct errbuf *why)
{
    struct row_set rows;
    struct filter_result result;
    const struct filter_forms forms = { .listed_max = UINT32_MAX,
                                        .sample_matches = sample_matches,
                                        .sample_max = UINT32_MAX };
    if (!shard__has_all_rows(s)) {
        return count_points(s, filter, out, why);
    }
    SCOPED(generation_unref) struct generation *g = shard__pin(s);
    TRY(hiding_narrow(s, &g, why));
    if (filter_is_empty(filter)) {
        *out = g->points;
        return SHOAL_OK;
    }
    TRY(filter_rows(s, filter, &forms, 0, &g, &rows, &result, why));
    *out = result.is_lazy ? (uint64_t)((double)result.share * (double)rows.len) : rows.len;
    row_set_release(&rows);
    return SHOAL_OK;
}

enum shoal_err shard__count(struct shard *s, const struct filter *filter, uint64_t *out,
                            struct errbuf *why)
{
    *out = 0;
    return count(s, filter, 0, out, why);
}

enum shoal_err shard_count(struct shard *s, const struct filter *filter, uint64_t *out,
                           struct errbuf *why)
{
    struct generation *g = shard__enter(s);
    enum shoal_err rc = shard__count(s, filter, out, why);
    shard__leave(s, g);
    return shard__note_damage(s, rc, why);
}

enum shoal_err shard_estimate_count(struct shard *s, const struct filter *filter, uint64_t *out,
                                    struct errbuf *why)
{
    struct generation *g = shard__enter(s);
    *out = 0;
    enum shoal_err rc = count(s, filter, ESTIMATE_MATCHES, out, why);
    shard__leave(s, g);
    return shard__note_damage(s, rc, why);
}

/* --- fields ----------------------------------------------------------------------------------- */

/* The backlog's index counts only the points that still wait. Gateways poll that number, which
 * neither opens a shard nor keeps it awake. */
static enum shoal_err describe_field(struct postings *p, const struct generation *g,
                                     const struct field *f, struct shard_field *out,
                                     struct errbuf *why)
{
    struct rows typed;
    struct rows missing;
    const enum shoal_err rc = postings_trait(p, f->number, POSTING_TYPED, &typed, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (f->type == FIELD_KEYWORD && slice_is(f->name, BACKLOG_MEMBER) &&
        (missing_vectors_rows(g, SLICE_LIT(""), p->arena, &missing) != SHOAL_OK ||
         rows_and(p->arena, &typed, &missing, &typed) != SHOAL_OK)) {
        return no_memory(why);
    }
    *out = (struct shard_field){ f->name, f->schema, field_type_name(f->type), rows_count(&typed) };
    return SHOAL_OK;
}

static enum shoal_err read_fields(struct postings *p, const struct generation *g,
                                  struct shard_field **out, size_t *len, struct errbuf *why)
{
    struct fields fields;
    enum shoal_err rc = state_fields_load(p->state, p->txn, p->arena, &fields, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    *out = arena_array(p->arena, fields.len, sizeof(**out));
    if (*out == NULL) {
        return no_memory(why);
    }
    for (size_t i = 0; i < fields.len; i++) {
        rc = describe_field(p, g, &fields.items[i], &(*out)[i], why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    *len = fields.len;
    return SHOAL_OK;
}

enum shoal_err shard_fields(struct shard *s, struct arena *arena, struct shard_field **fields,
                            size_t *len, struct errbuf *why)
{
    struct shard_view v;
    *fields = NULL;
    *len = 0;
    struct generation *inside = shard__enter(s);
    enum shoal_err rc = shard__view_begin(s, &v, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    struct postings p = { .state = v.state, .txn = v.txn, .arena = arena };
    rc = read_fields(&p, v.g, fields, len, why);
    postings_end(&p);
    shard__view_end(&v);
done:
    shard__leave(s, inside);
    return shard__note_damage(s, rc, why);
}
