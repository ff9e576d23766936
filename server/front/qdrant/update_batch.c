/* points/batch: several operations in one request, in their order.
 *
 * Each waits until the disk has its entry of the log, and most of that time nothing else is done.
 * Those that wait together share one sync. So operations that follow each other and name other
 * points are written side by side: their order makes no difference to what is stored. It would make
 * one where an operation fails, since nothing behind it may be written. What fails by itself is a
 * change of a point that is not there, so the points are looked for first. */
#include "base/hash_map.h"
#include "base/pool_each.h"
#include "base/scope.h"
#include "server/front/http/routes.h"
#include "server/front/qdrant/points.h"

#include <assert.h>
#include <string.h>

/* Operations under way at the same time. */
#define WRITERS_MAX 16u
/* One of more points is worth a sync of its own. */
#define FEW_POINTS 64u
/* Their points are looked for by one request. */
#define APART_MAX (OP_POINTS_MAX / FEW_POINTS)

/* What came of an operation. */
struct done {
    struct query_written written;
    enum shoal_err rc;
    struct errbuf why;
};

struct update_batch {
    struct rest_call *call;
    const struct rest_updates *updates;
    /* The points of the operations that are written side by side. A position is the operation's
     * distance from `first` times FEW_POINTS, plus the point's index. */
    struct hash_map named;
    struct arena scratch[WRITERS_MAX];
    size_t first; /* of those that are being written */
    struct done *done;
};

static bool names_few(const struct op *op)
{
    return op->points_len > 0 && op->points_len <= FEW_POINTS && op->filter == NULL;
}

static enum shoal_err begin(struct update_batch *b)
{
    const struct rest_updates *u = b->updates;
    size_t points = 0;
    for (size_t i = 0; i < u->len; i++) {
        points += names_few(&u->ops[i]) ? u->ops[i].points_len : 0;
    }
    b->done = arena_array(b->call->base.arena, u->len, sizeof(*b->done));
    return b->done == NULL ? SHOAL_ENOMEM : hash_map_init(&b->named, b->call->base.arena, points);
}

/* False when an operation before this one names the same point. */
static bool name(struct update_batch *b, size_t by)
{
    const struct op *op = &b->updates->ops[by];
    for (uint32_t i = 0; i < op->points_len; i++) {
        const uint64_t hash = point_id_hash(&op->points[i]);
        for (struct hash_cursor c = hash_map_find(&b->named, hash); hash_map_next(&c);) {
            const struct op *other = &b->updates->ops[b->first + c.position / FEW_POINTS];
            if (other != op &&
                point_id_compare(&other->points[c.position % FEW_POINTS], &op->points[i]) == 0) {
                return false;
            }
        }
        hash_map_add(&b->named, hash, (by - b->first) * FEW_POINTS + i);
    }
    return true;
}

/* How many operations from b->first on name points that none of the others does: 1..APART_MAX. */
static size_t count_apart(struct update_batch *b)
{
    const struct rest_updates *u = b->updates;
    size_t n = b->first;
    assert(n < u->len);
    hash_map_clear(&b->named);
    while (n < u->len && n < b->first + APART_MAX && names_few(&u->ops[n]) &&
           u->among[n] == u->among[b->first] && name(b, n)) {
        n++;
    }
    return n > b->first ? n - b->first : 1;
}

/* Whether all points are there that the next `len` operations change; an upsert makes its own, and
 * a delete misses none. Under several shard keys a point may be there for some. */
static enum shoal_err find_points(struct update_batch *b, size_t len, bool *out)
{
    static const struct shard_fetch nothing;
    struct rest_call *call = b->call;
    const struct op *ops = &b->updates->ops[b->first];
    size_t ids_max = 0;
    for (size_t i = 0; i < len; i++) {
        ids_max += ops[i].points_len;
    }
    struct point_id *ids = arena_array(call->base.arena, ids_max, sizeof(*ids));
    size_t ids_len = 0;
    TRY_ALLOC(ids);
    for (size_t i = 0; i < len; i++) {
        if (ops[i].kind != OP_UPSERT && ops[i].kind != OP_DELETE) {
            memcpy(&ids[ids_len], ops[i].points, ops[i].points_len * sizeof(*ids));
            ids_len += ops[i].points_len;
        }
    }
    struct query_records found = { 0 };
    enum shoal_err rc = ids_len == 0 ? SHOAL_OK
                                     : query_fetch(b->updates->among[b->first], &call->base.ctx,
                                                   ids, ids_len, &nothing, &found, &call->base.why);
    *out = found.len == ids_len && b->updates->among[b->first]->groups_len == 1;
    return rc;
}

/* On a call of its own, so that threads share nothing but what they read. */
static bool write_part(void *arg, size_t i, unsigned worker)
{
    struct update_batch *b = arg;
    const size_t at = b->first + i;
    struct done *d = &b->done[at];
    struct rest_call own = *b->call;
    own.base.ctx.arena = &b->scratch[worker];
    own.base.why = (struct errbuf){ 0 };
    d->rc = points_write(&own.base, b->updates->among[at], &b->updates->ops[at], at, &d->written);
    d->why = own.base.why;
    arena_reset(&b->scratch[worker]);
    return d->rc == SHOAL_OK;
}

/* The first that failed is the batch's failure. */
static enum shoal_err put_done(struct update_batch *b, size_t len)
{
    struct rest_call *call = b->call;
    for (size_t i = b->first; i < b->first + len; i++) {
        const struct done *d = &b->done[i];
        if (d->rc != SHOAL_OK) {
            call->base.why = d->why;
            return i == 0 ? err_at(&call->base.why, d->rc, "operations[0]")
                          : err_prefix(&call->base.why, d->rc,
                                       "operations[%zu], after those before it were applied", i);
        }
        rest_put_written(call, &d->written);
    }
    return SHOAL_OK;
}

static enum shoal_err write_all(struct update_batch *b)
{
    TRY(begin(b));
    while (b->first < b->updates->len) {
        const size_t len = count_apart(b);
        bool there = false;
        if (len > 1) {
            TRY(find_points(b, len, &there));
        }
        pool_each(b->call->req->pool, there ? WRITERS_MAX - 1 : 0, len, write_part, b);
        call_lap(&b->call->base, STAGE_SHARDS);
        TRY(put_done(b, len));
        b->first += len;
    }
    return SHOAL_OK;
}

/* All operations are checked before the first is written. */
enum shoal_err rest_update_batch(struct rest_call *call)
{
    struct rest_points points;
    struct rest_updates updates = { 0 };
    TRY(rest_points_begin(call, &points));
    enum shoal_err rc = rest_parse_update_batch(&points.reader, points.body, &updates);
    call_lap(&call->base, STAGE_PLAN);
    TRY(rc);
    TRY(points_admit_ops(&call->base, updates.ops, updates.len, points.documents.first));
    struct update_batch b = { .call = call, .updates = &updates };
    for (unsigned i = 0; i < WRITERS_MAX; i++) {
        arena_init(&b.scratch[i], call->base.arena->max);
    }
    json_begin_array(&call->w);
    rc = write_all(&b);
    json_end_array(&call->w);
    for (unsigned i = 0; i < WRITERS_MAX; i++) {
        arena_release(&b.scratch[i]);
    }
    return rc;
}
