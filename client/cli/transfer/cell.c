#include "client/cli/transfer/cell.h"

#include "base/base64.h"
#include "base/scan.h"

#include <math.h>
#include <stdlib.h>

/* --- paths ------------------------------------------------------------------------------------ */

bool cell_path_enters(struct slice path, struct slice step, struct slice *rest)
{
    if (path.len <= step.len || path.data[step.len] != '.' ||
        !slice_equal(slice_make(path.data, step.len), step)) {
        return false;
    }
    *rest = line_from(path, step.len + 1);
    return true;
}

struct slice cell_step(struct json_value container, struct slice key, size_t i,
                       char room[SLICE_DECIMAL_MAX])
{
    return json_kind(container) == JSON_ARRAY ? slice_decimal(i, room) : key;
}

bool cell_find(struct json_value v, struct slice path, struct json_value *out)
{
    char room[SLICE_DECIMAL_MAX];
    struct slice key;
    struct slice rest;
    struct json_value member;
    size_t i = 0;
    for (struct json_iter it = json_iter(v); json_next(&it, &key, &member); i++) {
        const struct slice step = cell_step(v, key, i, room);
        if (slice_equal(step, path)) {
            *out = member;
            return true;
        }
        if (cell_path_enters(path, step, &rest) && cell_find(member, rest, out)) {
            return true;
        }
    }
    return false;
}

bool cell_split_range(struct slice path, struct slice *first, struct slice *last)
{
    const char *dots = path.len == 0 ? NULL : memmem(path.data, path.len, CELL_RANGE, 2);
    if (dots != NULL) {
        *first = slice_make(path.data, (size_t)(dots - path.data));
        *last = line_from(path, first->len + 2);
    }
    return dots != NULL;
}

/* --- vectors in JSON -------------------------------------------------------------------------- */

static enum shoal_err refuse(struct errbuf *why, const char *what)
{
    return err_set(why, SHOAL_EVALIDATION, "%s", what);
}

static enum shoal_err make_dense(size_t len, struct arena *arena, struct cell_vector *out,
                                 float **values)
{
    TRY_ALLOC(*values = arena_alloc(arena, len * sizeof(float)));
    out->vector = (struct point_vector){
        .kind = SHOAL_DENSE, .dim = (uint32_t)len, .len = len, .values = *values
    };
    return SHOAL_OK;
}

bool cell_has_float(struct json_value list)
{
    struct json_value v;
    bool has = false;
    for (struct json_iter it = json_iter(list); !has && json_next(&it, NULL, &v);) {
        has = json_kind(v) == JSON_F64;
    }
    return has;
}

static enum shoal_err read_floats(struct json_value list, float *to, size_t len,
                                  struct cell_vector *out, struct errbuf *why)
{
    out->has_floats = out->has_floats || cell_has_float(list);
    return json_floats(list, to, len) ? SHOAL_OK
                                      : refuse(why, "it is no list of numbers of the right length");
}

static enum shoal_err read_list(struct json_value list, struct arena *arena,
                                struct cell_vector *out, struct errbuf *why)
{
    struct json_iter rows = json_iter(list);
    struct json_value row;
    float *values = NULL;
    TRY(json_next(&rows, NULL, &row) ? SHOAL_OK : SHOAL_ENOTFOUND);
    if (json_kind(row) != JSON_ARRAY) {
        TRY(make_dense(json_len(list), arena, out, &values));
        return read_floats(list, values, out->vector.len, out, why);
    }
    const size_t dim = json_len(row);
    TRY(dim > 0 ? SHOAL_OK : refuse(why, "its first row is empty"));
    TRY(make_dense(json_len(list) * dim, arena, out, &values));
    out->vector.kind = SHOAL_MULTI;
    out->vector.dim = (uint32_t)dim;
    do {
        TRY(read_floats(row, values, dim, out, why));
        values += dim;
    } while (json_next(&rows, NULL, &row));
    return SHOAL_OK;
}

bool cell_is_sparse(struct json_value v)
{
    struct json_value list;
    return json_kind(v) == JSON_OBJECT && json_len(v) == 2 && json_get(v, CELL_INDICES, &list) &&
           json_kind(list) == JSON_ARRAY && json_get(v, CELL_VALUES, &list);
}

#define WRONG_INDICES "a sparse vector needs an index of up to 32 bits for each value"

static enum shoal_err read_sparse(struct json_value sparse, struct arena *arena,
                                  struct cell_vector *out, struct errbuf *why)
{
    struct json_value list = sparse;
    struct json_value v;
    float *values = NULL;
    (void)json_get(sparse, CELL_INDICES, &list);
    uint32_t *indices = arena_array(arena, json_len(list), sizeof(*indices));
    TRY_ALLOC(indices);
    TRY(make_dense(json_len(list), arena, out, &values));
    out->vector.kind = SHOAL_SPARSE;
    out->vector.dim = 0;
    out->vector.indices = indices;
    out->has_floats = true;
    for (struct json_iter it = json_iter(list); json_next(&it, NULL, &v);) {
        uint64_t index = 0;
        TRY(json_u64(v, &index) && index <= UINT32_MAX ? SHOAL_OK : refuse(why, WRONG_INDICES));
        *indices++ = (uint32_t)index;
    }
    (void)json_get(sparse, CELL_VALUES, &list);
    return read_floats(list, values, out->vector.len, out, why);
}

static size_t count_commas(const char *from, const char *to)
{
    size_t commas = 0;
    for (const char *at = from; at < to; at++) {
        commas += *at == ',';
    }
    return commas;
}

/* Reads numbers as SQL and NumPy print them: in any brackets, with either commas or blanks between.
 * A text with both, such as "[0,1 0,2]", has decimal commas. */
static enum shoal_err read_printed(struct slice text, struct arena *arena, struct cell_vector *out,
                                   struct errbuf *why)
{
    const struct slice inner = line_strip(text, "[]{}()");
    const char *at = arena_strndup(arena, inner.data, inner.len);
    float *values = NULL;
    size_t len = 0;
    size_t commas = 0;
    TRY_ALLOC(at);
    TRY(make_dense(inner.len / 2 + 1, arena, out, &values));
    for (char *end = NULL; *(at += strspn(at, ", \t\r\n")) != '\0'; at = end) {
        commas += len > 0 ? count_commas(end, at) : 0;
        values[len++] = strtof(at, &end);
        if (end == at || (*end != '\0' && *end != ',' && !char_is_space(*end))) {
            return refuse(why, slice_begins(slice_from_str(at), "...")
                                   ? "its text was shortened by \"...\" when it was written"
                                   : "its text is no list of numbers");
        }
    }
    if (commas > 0 && commas != len - 1) {
        return refuse(why, "its text has decimal commas, or lacks a number or a comma");
    }
    out->vector.len = len;
    out->vector.dim = (uint32_t)len;
    out->has_floats = slice_contains(inner, ".") || slice_contains(inner, "e");
    return len > 0 ? SHOAL_OK : SHOAL_ENOTFOUND;
}

static enum shoal_err read_text(struct slice text, struct arena *arena, struct cell_vector *out,
                                struct errbuf *why)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    TRY(text.len == 0 ? SHOAL_ENOTFOUND : SHOAL_OK);
    const enum shoal_err rc = json_parse(text, &doc, NULL);
    if (rc == SHOAL_OK && json_len(json_root(doc)) > 0) {
        return cell_read_value(json_root(doc), arena, out, why);
    }
    return rc == SHOAL_ENOMEM ? rc : read_printed(text, arena, out, why);
}

enum shoal_err cell_read_value(struct json_value v, struct arena *arena, struct cell_vector *out,
                               struct errbuf *why)
{
    struct slice text;
    *out = (struct cell_vector){ .has_floats = false };
    if (json_kind(v) == JSON_ARRAY) {
        return read_list(v, arena, out, why);
    }
    if (json_string(v, &text)) {
        return read_text(line_trim(text), arena, out, why);
    }
    if (cell_is_sparse(v)) {
        return read_sparse(v, arena, out, why);
    }
    return json_kind(v) == JSON_NULL ? SHOAL_ENOTFOUND : refuse(why, "it is no list of numbers");
}

static enum shoal_err read_range(struct json_value row, struct slice first, struct slice last,
                                 struct arena *arena, struct cell_vector *out, struct errbuf *why)
{
    struct slice key;
    struct json_value v;
    float *values = NULL;
    uint32_t len = 0;
    TRY(make_dense(json_len(row), arena, out, &values));
    for (struct json_iter it = json_iter(row); json_next(&it, &key, &v);) {
        double x = 0;
        if (len > 0 || slice_equal(key, first)) {
            TRY(json_f64(v, &x) ? SHOAL_OK : refuse(why, "one of these columns has no number"));
            values[len++] = (float)x;
        }
        if (slice_equal(key, last)) {
            out->vector.len = out->vector.dim = len;
            return len > 0 ? SHOAL_OK : refuse(why, "the first of these columns is missing");
        }
    }
    return len > 0 ? refuse(why, "the last of these columns is missing") : SHOAL_ENOTFOUND;
}

/* --- arrays ----------------------------------------------------------------------------------- */

/* Finds the array that has the path, or lies behind it under `member`, which may be NULL. */
static bool find_array(const struct row_reader *r, struct slice path, const char *member,
                       size_t *out)
{
    struct slice rest;
    for (*out = 0; *out < r->arrays_len; ++*out) {
        const struct slice name = r->arrays[*out].name;
        if (member == NULL ? slice_equal(name, path)
                           : cell_path_enters(name, path, &rest) && slice_is(rest, member)) {
            return true;
        }
    }
    return false;
}

static enum shoal_err take_numbers(enum number_type type, const void *from, size_t len,
                                   struct arena *arena, struct cell_vector *out)
{
    float *values = NULL;
    out->has_floats = number_is_float(type);
    if (type == NUMBER_F32) {
        out->vector = (struct point_vector){ .dim = (uint32_t)len, .len = len, .values = from };
        return SHOAL_OK;
    }
    TRY(make_dense(len, arena, out, &values));
    numbers_to_floats(type, from, len, values);
    return SHOAL_OK;
}

static enum shoal_err read_array(const struct row_reader *r, size_t i, struct arena *arena,
                                 struct cell_vector *out, struct errbuf *why)
{
    const struct array_cell *cell = &r->cells[i];
    TRY(cell->is_irregular ? refuse(why, "it has a null, or rows of different lengths") : SHOAL_OK);
    TRY(take_numbers(r->arrays[i].type, cell->values, cell->len, arena, out));
    out->is_bytes = r->arrays[i].is_bytes;
    if (r->arrays[i].is_nested && cell->len > 0) {
        out->vector.kind = SHOAL_MULTI;
        out->vector.dim = (uint32_t)(cell->len / cell->rows);
    }
    return SHOAL_OK;
}

static enum shoal_err read_sparse_arrays(const struct row_reader *r, size_t of_indices,
                                         size_t of_values, struct arena *arena,
                                         struct cell_vector *out, struct errbuf *why)
{
    const struct array_cell *cell = &r->cells[of_indices];
    const enum number_type type = r->arrays[of_indices].type;
    TRY(cell->is_there ? SHOAL_OK : SHOAL_ENOTFOUND);
    TRY(read_array(r, of_values, arena, out, why));
    if (cell->is_irregular || cell->len != out->vector.len || number_is_float(type)) {
        return refuse(why, WRONG_INDICES);
    }
    uint32_t *indices = arena_array(arena, cell->len, sizeof(*indices));
    TRY_ALLOC(indices);
    for (size_t i = 0; i < cell->len; i++) {
        const uint64_t index = numbers_integer_at(type, cell->values, i);
        TRY(index <= UINT32_MAX ? SHOAL_OK : refuse(why, WRONG_INDICES));
        indices[i] = (uint32_t)index;
    }
    out->vector.kind = SHOAL_SPARSE;
    out->vector.dim = 0;
    out->vector.indices = indices;
    out->has_floats = true;
    return SHOAL_OK;
}

/* --- cells ------------------------------------------------------------------------------------ */

static enum shoal_err read_plain(const struct row_reader *r, struct slice path, struct arena *arena,
                                 struct cell_vector *out, struct errbuf *why)
{
    size_t i = 0;
    size_t of_values = 0;
    struct json_value v;
    struct slice first;
    struct slice last;
    if (find_array(r, path, NULL, &i)) {
        TRY(read_array(r, i, arena, out, why));
        return out->vector.len > 0 ? SHOAL_OK : SHOAL_ENOTFOUND;
    }
    if (find_array(r, path, CELL_INDICES, &i) && find_array(r, path, CELL_VALUES, &of_values)) {
        return read_sparse_arrays(r, i, of_values, arena, out, why);
    }
    if (cell_find(r->fields, path, &v)) {
        return cell_read_value(v, arena, out, why);
    }
    return cell_split_range(path, &first, &last)
               ? read_range(r->fields, first, last, arena, out, why)
               : SHOAL_ENOTFOUND;
}

static enum shoal_err read_bytes(const struct row_reader *r, struct slice path, struct arena *arena,
                                 struct slice *out, struct errbuf *why)
{
    struct json_value v;
    struct slice text;
    struct cell_vector list = { .has_floats = false };
    if (cell_find(r->fields, path, &v) && json_string(v, &text) && !slice_begins(text, "[")) {
        const enum shoal_err rc = base64_decode(text, arena, out, why);
        return rc == SHOAL_EPARSE ? refuse(why, "its text is not base64") : rc;
    }
    TRY(read_plain(r, path, arena, &list, why));
    uint8_t *bytes = arena_alloc(arena, list.vector.len);
    TRY_ALLOC(bytes);
    for (size_t i = 0; i < list.vector.len; i++) {
        float x = 0;
        memcpy(&x, (const char *)list.vector.values + (i * sizeof(x)), sizeof(x));
        if (!(x >= INT8_MIN && x <= UINT8_MAX) || x != truncf(x)) {
            return refuse(why, "its numbers are no bytes");
        }
        bytes[i] = (uint8_t)(int)x;
    }
    *out = slice_make(bytes, list.vector.len);
    return SHOAL_OK;
}

enum shoal_err cell_read_vector(const struct row_reader *r, const struct cell_source *source,
                                struct arena *arena, struct cell_vector *out, struct errbuf *why)
{
    struct slice bytes;
    *out = (struct cell_vector){ .has_floats = false };
    if (!source->has_bytes) {
        return read_plain(r, source->path, arena, out, why);
    }
    TRY(read_bytes(r, source->path, arena, &bytes, why));
    TRY(bytes.len == 0 ? SHOAL_ENOTFOUND : SHOAL_OK);
    if (bytes.len % number_size(source->type) != 0) {
        return refuse(why, "its bytes are no whole number of components");
    }
    return take_numbers(source->type, bytes.data, bytes.len / number_size(source->type), arena,
                        out);
}
