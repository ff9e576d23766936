#include "client/block.h"

#include "base/mem.h"
#include "base/point/distance.h"
#include "base/scope.h"

#include <stdlib.h>
#include <string.h>

/* One result has at most so many bytes. */
#define RESULT_BYTES_MAX (1u << 30)

static_assert(SHOAL_DENSE == 0 && SHOAL_SPARSE == 1 && SHOAL_MULTI == 2,
              "the public kinds have the numbers of enum vector_kind, which never change");

struct shoal_id id_to_public(const struct point_id *id)
{
    struct shoal_id out = { .is_uuid = id->kind == POINT_ID_UUID };
    if (out.is_uuid) {
        memcpy(out.uuid, id->value.uuid, sizeof(out.uuid));
    } else {
        out.number = id->value.num;
    }
    return out;
}

struct point_id id_from_public(const struct shoal_id *id)
{
    struct point_id out = { .kind = POINT_ID_UUID };
    if (!id->is_uuid) {
        return point_id_num(id->number);
    }
    memcpy(out.value.uuid, id->uuid, sizeof(out.value.uuid));
    return out;
}

/* --- from columns to rows --------------------------------------------------------------------- */

/* Adds the column to the spaces of a message. */
static enum shoal_err add_space(const struct shoal_vectors *column, struct vector_spaces *spaces,
                                struct errbuf *why)
{
    const struct slice name = slice_from_str(column->name);
    const bool is_sparse = column->kind == SHOAL_SPARSE;
    if ((unsigned)column->kind >= VECTOR_KINDS) {
        return err_set(why, SHOAL_EINVAL, "the kind is unknown");
    }
    if (!is_sparse && (column->dim == 0 || column->dim > VECTOR_DIM_MAX)) {
        return err_set(why, SHOAL_EINVAL, "the dimension must be from 1 to %u",
                       (unsigned)VECTOR_DIM_MAX);
    }
    if (column->kind != SHOAL_DENSE && column->offsets == NULL) {
        return err_set(why, SHOAL_EINVAL, "the offsets are missing");
    }
    for (uint32_t i = 0; i < spaces->len; i++) {
        if (slice_equal(spaces->list[i].name, name)) {
            return err_set(why, SHOAL_EINVAL, "the name is given twice");
        }
    }
    spaces->list[spaces->len++] = (struct vector_space){ name, (enum vector_kind)column->kind,
                                                         is_sparse ? 1 : column->dim };
    return SHOAL_OK;
}

/* Gives the vector of one point as base/point/vectors.h has it. Only a sparse one is copied. */
static enum shoal_err take_vector(const struct shoal_vectors *column, size_t point,
                                  struct arena *arena, const void **out, uint32_t *len,
                                  struct errbuf *why)
{
    const bool is_dense = column->kind == SHOAL_DENSE;
    const bool is_sparse = column->kind == SHOAL_SPARSE;
    const uint64_t begin = is_dense ? point * column->dim : column->offsets[point];
    const uint64_t end = is_dense ? begin + column->dim : column->offsets[point + 1];
    if (end < begin) {
        return err_set(why, SHOAL_EINVAL, "the offsets descend at point %zu", point);
    }
    const uint64_t count = end - begin;
    if (count > VECTOR_WORDS_MAX / (is_sparse ? 2 : 1)) {
        return err_set(why, SHOAL_ETOOBIG, "point %zu has too many values", point);
    }
    if (count > 0 && (column->values == NULL || (is_sparse && column->indices == NULL))) {
        return err_set(why, SHOAL_EINVAL, "the values or the indices are missing");
    }
    *len = is_dense ? 0 : (uint32_t)count * (is_sparse ? 2 : 1);
    if (!vector_len_fits((enum vector_kind)column->kind, column->dim, *len)) {
        return err_set(why, SHOAL_EINVAL, "the %u values of point %zu are not rows of %u", *len,
                       point, column->dim);
    }
    if (!is_sparse) {
        *out = column->values + begin;
        return SHOAL_OK;
    }
    uint32_t *words = arena_alloc(arena, *len * sizeof(*words));
    TRY_ALLOC(words);
    if (count > 0) {
        memcpy(words, column->indices + begin, count * sizeof(*words));
        memcpy(words + count, column->values + begin, count * sizeof(*words));
    }
    *out = words;
    return SHOAL_OK;
}

static enum shoal_err take_column(const struct shoal_vectors *column, size_t len,
                                  struct arena *arena, struct vector_spaces *spaces,
                                  struct vectors *rows, struct errbuf *why)
{
    const uint32_t space = spaces->len;
    TRY(add_space(column, spaces, why));
    for (size_t i = 0; i < len; i++) {
        if (column->present == NULL || column->present[i]) {
            TRY(take_vector(column, i, arena, &rows[i].of[space], &rows[i].len[space], why));
        }
    }
    return SHOAL_OK;
}

/* Returns NULL without memory. `texts` may be NULL. */
static const struct slice *slices_of(const char *const *texts, size_t len, struct arena *arena)
{
    struct slice *slices = arena_array(arena, len, sizeof(*slices));
    for (size_t i = 0; slices != NULL && texts != NULL && i < len; i++) {
        slices[i] = slice_from_str(texts[i]);
    }
    return slices;
}

enum shoal_err block_to_upsert(const struct shoal_block *block, struct arena *arena,
                               struct wire_upsert *msg, struct errbuf *why)
{
    if (block->len > WIRE_POINTS_MAX) {
        return err_set(why, SHOAL_ETOOBIG, "%zu points in one call; at most %d", block->len,
                       WIRE_POINTS_MAX);
    }
    if (block->vectors_len > SPACES_MAX) {
        return err_set(why, SHOAL_EINVAL, "a point has at most %d vectors", SPACES_MAX);
    }
    if (block->ids == NULL || (block->vectors_len > 0 && block->vectors == NULL)) {
        return err_set(why, SHOAL_EINVAL, "the ids or the vectors of the block are missing");
    }
    struct point_id *ids = arena_array(arena, block->len, sizeof(*ids));
    struct vectors *rows = arena_array(arena, block->len, sizeof(*rows));
    msg->payloads = slices_of(block->payloads, block->len, arena);
    if (ids == NULL || rows == NULL || msg->payloads == NULL) {
        return SHOAL_ENOMEM;
    }
    bool has_keys = false;
    for (size_t i = 0; i < block->len; i++) {
        ids[i] = id_from_public(&block->ids[i]);
        has_keys = has_keys || (block->shard_keys != NULL && block->shard_keys[i] != NULL);
    }
    for (size_t i = 0; i < block->vectors_len; i++) {
        const struct shoal_vectors *column = &block->vectors[i];
        TRY_PREFIX(take_column(column, block->len, arena, &msg->spaces, rows, why), why,
                   "vector \"%s\"", column->name == NULL ? "" : column->name);
    }
    if (has_keys) {
        msg->shard_keys = slices_of(block->shard_keys, block->len, arena);
        TRY_ALLOC(msg->shard_keys);
    }
    msg->points_len = (uint32_t)block->len;
    msg->ids = ids;
    msg->vectors = rows;
    return SHOAL_OK;
}

/* --- from rows to columns --------------------------------------------------------------------- */

/* The public struct comes first, so that one pointer serves for both. */
struct result {
    struct shoal_result pub;
    struct arena arena; /* has all that the result points to */
};

void shoal_result_free(struct shoal_result *result)
{
    if (result != NULL) {
        arena_release(&((struct result *)result)->arena);
        mem_free(result);
    }
}
SCOPE_POINTER(struct shoal_result, shoal_result_free);

static const void *vector_of(const struct shard_record *record, uint32_t space)
{
    return record->vectors != NULL ? record->vectors->of[space] : NULL;
}

static enum shoal_err copy_dense(const struct wire_points *from, uint32_t space,
                                 struct arena *arena, struct shoal_vectors *to)
{
    const size_t row_bytes = to->dim * sizeof(float);
    char *rows = arena_alloc(arena, from->len * row_bytes);
    TRY_ALLOC(rows);
    for (size_t i = 0; i < from->len; i++) {
        const void *vector = vector_of(&from->records[i], space);
        if (vector != NULL) {
            memcpy(rows + i * row_bytes, vector, row_bytes);
        } else {
            memset(rows + i * row_bytes, 0, row_bytes);
        }
    }
    to->values = (const void *)rows;
    return SHOAL_OK;
}

/* Copies sparse vectors and multivectors, which differ in length. */
static enum shoal_err copy_ragged(const struct wire_points *from, uint32_t space,
                                  struct arena *arena, struct shoal_vectors *to)
{
    const bool is_sparse = to->kind == SHOAL_SPARSE;
    uint64_t *offsets = arena_array(arena, from->len + 1, sizeof(*offsets));
    TRY_ALLOC(offsets);
    for (size_t i = 0; i < from->len; i++) {
        const struct shard_record *record = &from->records[i];
        const uint32_t words = vector_of(record, space) != NULL ? record->vectors->len[space] : 0;
        offsets[i + 1] = offsets[i] + (is_sparse ? words / 2 : words);
    }
    float *values = arena_alloc(arena, offsets[from->len] * sizeof(*values));
    uint32_t *indices = arena_alloc(arena, is_sparse ? offsets[from->len] * sizeof(*indices) : 0);
    if (values == NULL || indices == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < from->len; i++) {
        const char *words = vector_of(&from->records[i], space);
        const size_t bytes = (offsets[i + 1] - offsets[i]) * sizeof(*values);
        if (words == NULL) {
            continue;
        }
        if (is_sparse) {
            memcpy(indices + offsets[i], words, bytes);
            words += bytes;
        }
        memcpy(values + offsets[i], words, bytes);
    }
    to->values = values;
    to->indices = is_sparse ? indices : NULL;
    to->offsets = offsets;
    return SHOAL_OK;
}

static enum shoal_err copy_column(const struct wire_points *from, uint32_t space, bool is_full,
                                  struct arena *arena, struct shoal_vectors *to)
{
    const struct vector_space *of = &from->spaces.list[space];
    *to = (struct shoal_vectors){ .name = arena_strndup(arena, of->name.data, of->name.len),
                                  .kind = (enum shoal_vector_kind)of->kind,
                                  .dim = of->kind == VECTOR_SPARSE ? 0 : of->dim };
    TRY_ALLOC(to->name);
    if (!is_full) {
        bool *present = arena_alloc(arena, from->len * sizeof(*present));
        TRY_ALLOC(present);
        for (size_t i = 0; i < from->len; i++) {
            present[i] = vector_of(&from->records[i], space) != NULL;
        }
        to->present = present;
    }
    return of->kind == VECTOR_DENSE ? copy_dense(from, space, arena, to)
                                    : copy_ragged(from, space, arena, to);
}

static int compare_names(const void *a, const void *b)
{
    return strcmp(((const struct shoal_vectors *)a)->name, ((const struct shoal_vectors *)b)->name);
}

static enum shoal_err copy_vectors(const struct wire_points *from, struct arena *arena,
                                   struct shoal_block *to)
{
    struct shoal_vectors *columns = arena_array(arena, from->spaces.len, sizeof(*columns));
    TRY_ALLOC(columns);
    for (uint32_t space = 0; space < from->spaces.len; space++) {
        size_t count = 0;
        for (size_t i = 0; i < from->len; i++) {
            count += vector_of(&from->records[i], space) != NULL;
        }
        if (count > 0) {
            TRY(copy_column(from, space, count == from->len, arena, &columns[to->vectors_len++]));
        }
    }
    if (to->vectors_len > 1) {
        qsort(columns, to->vectors_len, sizeof(*columns), compare_names);
    }
    to->vectors = columns;
    return SHOAL_OK;
}

/* The array is made for the first text that is not empty. */
static enum shoal_err copy_text(struct slice text, size_t at, size_t len, struct arena *arena,
                                const char ***texts)
{
    if (text.len == 0) {
        return SHOAL_OK;
    }
    if (*texts == NULL) {
        *texts = arena_array(arena, len, sizeof(**texts));
        TRY_ALLOC(*texts);
    }
    (*texts)[at] = arena_strndup(arena, text.data, text.len);
    return (*texts)[at] != NULL ? SHOAL_OK : SHOAL_ENOMEM;
}

static enum shoal_err copy_points(const struct wire_points *from, struct arena *arena,
                                  struct shoal_block *to)
{
    struct shoal_id *ids = arena_array(arena, from->len, sizeof(*ids));
    const char **payloads = NULL;
    const char **shard_keys = NULL;
    TRY_ALLOC(ids);
    for (size_t i = 0; i < from->len; i++) {
        ids[i] = id_to_public(&from->records[i].id);
        TRY(copy_text(from->records[i].payload, i, from->len, arena, &payloads));
        if (from->shard_keys != NULL) {
            TRY(copy_text(from->shard_keys[i], i, from->len, arena, &shard_keys));
        }
    }
    *to = (struct shoal_block){
        .len = from->len, .ids = ids, .payloads = payloads, .shard_keys = shard_keys
    };
    return copy_vectors(from, arena, to);
}

static enum shoal_err copy_scores(const struct wire_points *from, struct arena *arena,
                                  struct shoal_result *to)
{
    size_t *starts = arena_array(arena, from->searches_len + 1, sizeof(*starts));
    float *scores = arena_array(arena, from->len, sizeof(*scores));
    uint64_t *versions = arena_array(arena, from->len, sizeof(*versions));
    if (starts == NULL || scores == NULL || versions == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < from->searches_len; i++) {
        starts[i + 1] = starts[i] + from->counts[i];
    }
    for (size_t i = 0; i < from->len; i++) {
        scores[i] = from->records[i].score;
        versions[i] = from->records[i].version;
    }
    to->starts = starts;
    to->scores = scores;
    to->versions = versions;
    to->shards_asked = from->shards_asked;
    to->shards_answered = from->shards_answered;
    return SHOAL_OK;
}

enum shoal_err block_to_result(const struct wire_read *read, const struct wire_points *points,
                               struct shoal_result **out, struct errbuf *why)
{
    *out = NULL;
    if (points->searches_len != read->searches_len) {
        return err_set(why, SHOAL_EPROTO, "the reply is to %zu searches instead of %zu",
                       points->searches_len, read->searches_len);
    }
    struct result *result = mem_alloc(sizeof(*result));
    TRY_ALLOC(result);
    *result = (struct result){ .arena = arena_make(RESULT_BYTES_MAX) };
    SCOPED(shoal_result_free) struct shoal_result *to = &result->pub;
    TRY(copy_points(points, &result->arena, &to->points));
    if (read->kind == WIRE_READ_NEAREST) {
        TRY(copy_scores(points, &result->arena, to));
    }
    if (points->next != NULL) {
        to->more = true;
        to->next = id_to_public(points->next);
    }
    *out = TAKE(to);
    return SHOAL_OK;
}
