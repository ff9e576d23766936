/* Creates a payload index in a state that has points but no generation. */
#ifndef SHOAL_TESTS_SHARD_TEST_FIELD_SUPPORT_H
#define SHOAL_TESTS_SHARD_TEST_FIELD_SUPPORT_H

#include "base/array.h"
#include "base/mem.h"
#include "base/order.h"
#include "shard/state/field_index.h"

#include <stdlib.h>

struct row_and_id {
    uint64_t row;
    struct point_id id;
};

static inline enum shoal_err generation_of_points(const struct field_index *x,
                                                  struct generation **out, struct errbuf *why)
{
    const struct schema schema = schema_single(1, DISTANCE_DOT);
    SCOPED(mem_free) struct row_and_id *rows = NULL;
    size_t len = 0;
    size_t cap = 0;
    struct state_walk walk;
    struct state_seen seen;
    enum shoal_err rc = state_walk_begin(&walk, x->state, x->txn, NULL, false, why);
    while (rc == SHOAL_OK && (rc = state_walk_next(&walk, &seen, why)) == SHOAL_OK) {
        rc = ARRAY_PUSH(NULL, rows, len, &cap, ((struct row_and_id){ seen.point.row, seen.id }));
    }
    state_walk_end(&walk);
    TRY(rc == SHOAL_ENOTFOUND ? generation_new(&schema, 1, out) : rc);
    if (len > 0) {
        qsort(rows, len, sizeof(*rows), order_u64);
    }
    for (size_t i = 0; i < len; i++) {
        uint64_t row = 0;
        TRY(generation_skip_to(*out, rows[i].row));
        TRY(generation_append(*out, &rows[i].id, &(struct vectors){ .of = { NULL } }, &row));
    }
    return SHOAL_OK;
}

static inline enum shoal_err create_filled(struct field_index *x, struct field *f,
                                           struct errbuf *why)
{
    enum shoal_err rc = generation_of_points(x, &x->g, why);
    rc = rc == SHOAL_OK ? field_index_create(x, f, UINT32_MAX, why) : rc;
    generation_unref(TAKE(x->g));
    return rc;
}

#endif
