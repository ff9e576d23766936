/* Whether single points match a filter.
 *
 * Searches ask this for points that changed after they were found, and writes ask it for their
 * conditions. A write's mode and filter decide which of its points count. That is decided when the
 * write is applied, before its first change, so all replicas agree, and two points with the same id
 * both count or neither does. Only the payloads of the write's own points are read. */
#include "shard/filter/filter_bind.h"
#include "shard/filter/filter_lookup.h"
#include "shard/shard_view.h"

enum shoal_err shard__is_met(struct shard_test *t, const struct point_id *id,
                             const struct state_point *p, bool *out, struct errbuf *why)
{
    *out = true;
    if (t->filter == NULL) {
        return SHOAL_OK;
    }
    if (t->bound.filter == NULL) {
        arena_init(&t->arena, FILTER_LOOKUP_BYTES_MAX);
        enum shoal_err rc = filter_bind(t->filter, t->state, t->txn, &t->arena, &t->bound, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    struct slice payload = t->payload;
    if (payload.len == 0 && filter_needs_payload(t->filter)) {
        enum shoal_err rc = state_payload_of(t->state, t->txn, id, p->row, &payload, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    const struct filter_point point = { .id = *id,
                                        .schema = t->schema,
                                        .spaces = schema_spaces_at(t->schema, p->row, p->spaces) };
    return shard__matches(&t->bound, &point, payload, out, why);
}

void shard__test_end(struct shard_test *t)
{
    arena_release(&t->arena);
    t->bound = (struct filter_bound){ .filter = NULL };
}

/* --- writes ----------------------------------------------------------------------------------- */

struct condition {
    const struct op *op;
    struct shard_test test;
};

static enum shoal_err decide(struct condition *c, const struct point_id *id, bool *kept,
                             struct errbuf *why)
{
    struct state_point p;
    enum shoal_err rc = state_point_get(c->test.state, c->test.txn, id, &p, why);
    if (rc == SHOAL_ENOTFOUND) {
        *kept = c->op->mode != OP_MODE_UPDATE;
        return SHOAL_OK;
    }
    *kept = rc == SHOAL_OK && c->op->mode != OP_MODE_INSERT;
    return *kept ? shard__is_met(&c->test, id, &p, kept, why) : rc;
}

enum shoal_err shard__conditions(const struct state *state, const struct schema *schema,
                                 struct store_txn *txn, const struct op *op, struct arena *arena,
                                 const bool **out, struct errbuf *why)
{
    struct condition c = {
        .op = op,
        .test = { .state = state, .schema = schema, .txn = txn, .filter = op->filter },
    };
    *out = NULL;
    if (op->mode == OP_MODE_UPSERT && op->filter == NULL) {
        return SHOAL_OK;
    }
    bool *kept = arena_array(arena, op->points_len, sizeof(*kept));
    if (kept == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for the conditions of an operation");
    }
    enum shoal_err rc = SHOAL_OK;
    for (uint32_t i = 0; i < op->points_len; i++) {
        rc = decide(&c, &op->points[i], &kept[i], why);
        if (rc != SHOAL_OK) {
            goto done;
        }
    }
    *out = kept;
done:
    shard__test_end(&c.test);
    return rc;
}
