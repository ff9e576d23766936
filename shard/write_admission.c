#include "shard/write_admission.h"

#include "base/json/json.h"
#include "base/point/readers_member.h"
#include "shard/state/marks.h"
#include "shard/store/store_reserve.h"

/* An operation in state.mdb: values take part of a page, pages are copied when they change. */
#define COST_FACTOR 3
#define COST_LEAST (64 << 10)
#define COST_POINT 64u
/* Of a vector whose length the schema does not say. */
#define COST_OPEN 4096u

bool write_takes_away(enum op_kind kind)
{
    switch (kind) {
    case OP_DELETE:
    case OP_DELETE_PAYLOAD:
    case OP_CLEAR_PAYLOAD:
    case OP_DELETE_INDEX:
    case OP_SET_CLOSED:
    case OP_KNOW:
    case OP_SET_SCHEMA: return true;
    case OP_UPDATE_VECTORS:
    case OP_DELETE_VECTORS: /* what is left of the point is written anew */
    case OP_UPSERT:
    case OP_SET_PAYLOAD:
    case OP_MERGE_PAYLOAD:
    case OP_OVERWRITE_PAYLOAD:
    case OP_ATTACH:
    case OP_CREATE_INDEX: break;
    }
    return false;
}

static enum shoal_err admit(struct shard *s, int64_t cost, struct errbuf *why)
{
    struct store_stats stats;
    if (admission_take(&s->admission, cost)) {
        return SHOAL_OK;
    }
    shard__count_disk(s);
    store_stats(state_store(s->state), &stats);
    return stats.map_bytes == 0 ? err_set(why, SHOAL_ENOMEM, "out of memory to measure a shard")
                                : admission_measure(&s->admission, &stats, cost, why);
}

/* What an operation writes anew of each point, beside what it carries. */
static uint64_t cost_of_point(const struct shard_write *w)
{
    const struct schema *schema = &w->inside->schema;
    uint64_t row = 0;
    switch (w->op.kind) {
    case OP_SET_PAYLOAD:
    case OP_MERGE_PAYLOAD:
    case OP_OVERWRITE_PAYLOAD: return w->op.payloads[0].len + COST_POINT;
    case OP_UPDATE_VECTORS:
    case OP_DELETE_VECTORS:
        for (uint32_t i = 0; i < schema->spaces_len; i++) {
            row += schema->spaces[i].kind == VECTOR_DENSE ? schema->spaces[i].dim * sizeof(float)
                                                          : COST_OPEN;
        }
        return row + COST_POINT;
    case OP_SET_SCHEMA:
    case OP_SET_CLOSED:
    case OP_KNOW:
    case OP_CREATE_INDEX:
    case OP_DELETE_INDEX:
    case OP_DELETE:
    case OP_DELETE_PAYLOAD:
    case OP_CLEAR_PAYLOAD: return COST_POINT;
    case OP_ATTACH:
    case OP_UPSERT: break;
    }
    return 0;
}

static int64_t cost_of(const struct shard_write *w, uint64_t points)
{
    uint64_t bytes = w->bytes.len;
    uint64_t written = 0;
    if (__builtin_mul_overflow(points, cost_of_point(w), &written)) {
        written = INT64_MAX;
    }
    bytes = written > INT64_MAX / 2 / COST_FACTOR ? INT64_MAX / 2 / COST_FACTOR : bytes + written;
    return (int64_t)bytes * COST_FACTOR + COST_LEAST;
}

/* A filter may choose any number of points: they are counted only when there is no room for all. */
static enum shoal_err admit_op(const struct shard_write *w, int64_t *cost, struct errbuf *why)
{
    struct shard *s = w->s;
    const bool by_filter = w->op.filter != NULL && w->op.points_len == 0;
    const bool all = by_filter || w->op.kind == OP_CREATE_INDEX;
    uint64_t points = all ? w->inside->points : w->op.points_len;
    *cost = cost_of(w, points);
    enum shoal_err rc = admit(s, *cost, why);
    if (rc != SHOAL_EFULL || !by_filter) {
        return rc;
    }
    points = w->survey.matches;
    rc = w->survey.is_counted ? SHOAL_OK : shard__count(s, w->op.filter, &points, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    *cost = cost_of(w, points);
    return admit(s, *cost, why);
}

bool write_only_hides(const struct shard_write *w)
{
    bool hides = w->op.kind == OP_UPSERT && w->guards_len > 0;
    for (uint32_t i = 0; hides && i < w->op.points_len; i++) {
        struct marks m;
        hides = vectors_spaces(&w->op.vectors[i]) == 0 &&
                marks_read(w->op.payloads[i], &m, NULL) == SHOAL_OK &&
                (m.is_draft || m.expires_us <= 0);
    }
    return hides;
}

/* Some writes that add a little have to work on a full disk: a change of readers alone, the index
 * that the first one needs, and the guarded change that begins the deletion of a large document. */
static bool may_use_reserve(const struct shard_write *w)
{
    struct json_doc *doc = NULL;
    struct json_value readers;
    struct slice field;
    if ((w->op.kind != OP_SET_PAYLOAD && w->op.kind != OP_CREATE_INDEX) ||
        json_parse(w->op.payloads[0], &doc, NULL) != SHOAL_OK) {
        return write_only_hides(w);
    }
    const struct json_value v = json_root(doc);
    const bool may = w->op.kind == OP_CREATE_INDEX
                         ? json_get_string(v, "field_name", &field) &&
                               slice_is(field, READERS_MEMBER)
                         : w->guards_len > 0 ||
                               (json_len(v) == 1 && json_get(v, READERS_MEMBER, &readers));
    json_free(doc);
    return may;
}

static bool admit_from_reserve(struct shard *s, int64_t cost)
{
    struct store_stats stats;
    store_stats(state_store(s->state), &stats);
    return admission_take_reserve(&s->admission, &stats, store_reserve_bytes(s->config.reserve),
                                  cost);
}

enum shoal_err write_admit(const struct shard_write *w, int64_t *cost, struct errbuf *why)
{
    const enum shoal_err rc = admit_op(w, cost, why);
    if (rc == SHOAL_EFULL && may_use_reserve(w) && admit_from_reserve(w->s, *cost)) {
        err_clear(why);
        return SHOAL_OK;
    }
    return rc;
}
