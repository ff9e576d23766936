#include "query/op_repeats.h"

#include <stdlib.h>

/* By id, and equal ids by their place in the op. */
static int compare_places(const void *a, const void *b)
{
    const struct point_id *x = *(const struct point_id *const *)a;
    const struct point_id *y = *(const struct point_id *const *)b;
    const int order = point_id_compare(x, y);
    return order != 0 ? order : (x > y) - (x < y);
}

/* first[i] is the first place of the i-th point's id. Returns how many ids there are. */
static uint32_t find_first(const struct op *op, const struct point_id **sorted, uint32_t *first)
{
    uint32_t distinct = 0;
    uint32_t place = 0;
    for (uint32_t i = 0; i < op->points_len; i++) {
        sorted[i] = &op->points[i];
    }
    qsort((void *)sorted, op->points_len, sizeof(const struct point_id *), compare_places);
    for (uint32_t i = 0; i < op->points_len; i++) {
        if (i == 0 || point_id_compare(sorted[i], sorted[i - 1]) != 0) {
            place = (uint32_t)(sorted[i] - op->points);
            distinct++;
        }
        first[sorted[i] - op->points] = place;
    }
    return distinct;
}

/* An upsert replaces all vectors, an update only those that it has. */
static void take_vectors(enum op_kind kind, const struct vectors *from, struct vectors *to)
{
    for (uint32_t space = 0; space < SPACES_MAX; space++) {
        if (kind == OP_UPSERT || from->of[space] != NULL) {
            to->of[space] = from->of[space];
            to->len[space] = from->len[space];
        }
    }
}

enum shoal_err op_repeats_merge(struct op *op, struct arena *arena)
{
    if (op->points_len < 2 || op->kind == OP_DELETE ||
        (op->kind == OP_UPSERT && op->filter == NULL)) {
        return SHOAL_OK;
    }
    const struct point_id **sorted = (const struct point_id **)arena_array(
        arena, op->points_len, sizeof(const struct point_id *));
    uint32_t *place = arena_array(arena, op->points_len, sizeof(*place));
    if (sorted == NULL || place == NULL) {
        return SHOAL_ENOMEM;
    }
    const uint32_t distinct = find_first(op, sorted, place);
    if (distinct == op->points_len) {
        return SHOAL_OK;
    }
    struct point_id *ids = arena_array(arena, distinct, sizeof(*ids));
    struct vectors *vectors = arena_array(arena, distinct, sizeof(*vectors));
    struct slice *payloads = arena_array(arena, distinct, sizeof(*payloads));
    if (ids == NULL || vectors == NULL || payloads == NULL) {
        return SHOAL_ENOMEM;
    }
    for (uint32_t i = 0, len = 0; i < op->points_len; i++) {
        place[i] = place[i] == i ? len++ : place[place[i]]; /* now among the merged points */
        ids[place[i]] = op->points[i];
        if (op_carries_vectors(op->kind)) {
            take_vectors(op->kind, &op->vectors[i], &vectors[place[i]]);
        }
        if (op->kind == OP_UPSERT) {
            payloads[place[i]] = op->payloads[i];
        }
    }
    op->points = ids;
    op->points_len = distinct;
    op->vectors = op_carries_vectors(op->kind) ? vectors : NULL;
    op->payloads = op->kind == OP_UPSERT ? payloads : op->payloads;
    return SHOAL_OK;
}
