/* Vectors in bodies: an array of numbers; {"indices": [..], "values": [..]}; an array of arrays; or
 * a map of names to such. What a vector must look like its space says. */
#include "base/image_url.h"
#include "base/mem.h"
#include "base/point/distance.h"
#include "index/sparse/sparse.h"
#include "server/front/qdrant/bm25.h"
#include "server/front/qdrant/take.h"
#include "wire/frame.h"

#include <assert.h>
#include <inttypes.h>
#include <math.h>

/* --- one vector ------------------------------------------------------------------------------- */

static bool has(struct json_value v, const char *key, enum json_kind kind)
{
    struct json_value member;
    return json_get(v, key, &member) && json_kind(member) == kind;
}

/* {"text", "model"}: a vector that a model makes of a text. */
static bool is_document(struct json_value v)
{
    return has(v, "model", JSON_STRING) && has(v, "text", JSON_STRING);
}

/* Tells {"image", "model"} from a map in which a vector has the name "image". */
static bool is_image(struct json_value v)
{
    struct json_value image;
    return json_get(v, "image", &image) && !is_document(v) &&
           (json_kind(image) == JSON_STRING || has(v, "model", JSON_STRING));
}

static enum shoal_err refuse_objects(struct json_reader *r, struct json_value v)
{
    return has(v, "model", JSON_STRING)
               ? err_set(r->why, SHOAL_EUNSUPPORTED,
                         "vectors made from an object are not supported; send a text, an image or "
                         "the vector itself")
               : SHOAL_OK;
}

/* A text that is made a sparse vector here and now. */
static enum shoal_err keep_bm25(struct json_reader *r, struct json_value v, bool query,
                                const float **out, uint32_t *len)
{
    struct json_value member;
    struct json_value options;
    struct slice model;
    struct slice text;
    struct bm25 m;
    if (!json_get(v, "model", &member) || !json_string(member, &model) ||
        !json_get(v, "text", &member) || !json_string(member, &text)) {
        return json_wrong(r, v, "{\"text\": .., \"model\": ..}");
    }
    if (!bm25_is_model(model)) {
        return err_set(r->why, SHOAL_EINVAL,
                       "model \"%.*s\" makes no sparse vectors here; \"qdrant/bm25\" does",
                       (int)(model.len < 80 ? model.len : 80), model.data);
    }
    const bool given = json_get(v, "options", &options) && json_kind(options) != JSON_NULL;
    if (given && json_kind(options) != JSON_OBJECT) {
        return json_at(r, json_wrong(r, options, "an object"), SLICE_LIT("options"));
    }
    enum shoal_err rc = bm25_init(&m, given ? &options : NULL, r->arena, r->why);
    return rc == SHOAL_OK ? bm25_vector(&m, text, query, r->arena, out, len, r->why) : rc;
}

static const struct json_key document_keys[] = {
    { JSON_FIELD("text", struct text_vector, text), .required = true,
      .description = "The text to embed." },
    { JSON_FIELD("model", struct text_vector, model), .required = true,
      .description = "A model that the server runs, or `qdrant/bm25` for a sparse vector." },
    { JSON_BY("options", rest_take_ignored), .type = &json_object_type,
      .description =
          "For BM25: `k`, `b`, `avg_len`, `language`, and the parameters of a text index." },
};
const struct json_type qdrant_text_vector_type = {
    .name = "TextVector",
    .description = "A text that the server embeds.",
    JSON_KEYS(document_keys),
};

/* No path is passed on, since some providers would read a file of their own machine. */
static enum shoal_err take_image(struct json_reader *r, struct json_value v, void *url_out)
{
    struct slice *url = url_out;
    if (!json_string(v, url) || !(image_is_url(*url) || image_is_base64(*url))) {
        return err_set(r->why, SHOAL_EINVAL,
                       "this is neither a URL (data, http, https) nor a PNG, JPEG, GIF or WebP "
                       "file in base64");
    }
    if (image_is_url(*url)) {
        return SHOAL_OK;
    }
    struct buf text;
    buf_init(&text, WIRE_MESSAGE_MAX);
    image_url_from_base64(*url, &text);
    return buf_keep(&text, r->arena, url);
}

static const struct json_key image_keys[] = {
    { .name = "image",
      .take = take_image,
      .at = offsetof(struct text_vector, text),
      .type = &json_slice_type,
      .required = true,
      .description = "A file in base64, a data URL, or a URL that the provider fetches." },
    { JSON_FIELD("model", struct text_vector, model), .required = true,
      .description = "A provider's model that embeds images and texts, such as CLIP." },
    { JSON_BY("options", rest_take_ignored), .type = &json_object_type,
      .description = "Has no effect." },
};
const struct json_type qdrant_image_vector_type = {
    .name = "ImageVector",
    .description = "An image that a provider embeds as a dense vector.",
    JSON_KEYS(image_keys),
};

/* Its row is filled when the whole body is understood. The text lives as long as the body. An
 * embedder makes one vector of a text: a multivector is that one alone. */
static enum shoal_err keep_document(struct json_reader *r, struct json_value v, uint32_t space,
                                    const float **out, uint32_t *len)
{
    struct rest_documents *all = rest_scope(r)->documents;
    const struct space *of = &rest_scope(r)->schema->spaces[space];
    if (all == NULL) {
        return err_set(r->why, SHOAL_EUNSUPPORTED, "documents are not supported yet");
    }
    struct text_vector *d = arena_array(r->arena, 1, sizeof(*d));
    float *row = arena_array(r->arena, of->dim, sizeof(*row));
    if (d == NULL || row == NULL) {
        return SHOAL_ENOMEM;
    }
    d->space = space;
    d->row = row;
    d->is_image = is_image(v);
    if (all->last == NULL) {
        all->first = d;
    } else {
        all->last->next = d;
    }
    all->last = d;
    *out = row;
    *len = of->kind == VECTOR_MULTI ? of->dim : 0;
    return d->is_image ? JSON_READ(r, v, image_keys, d) : JSON_READ(r, v, document_keys, d);
}

static enum shoal_err report_no_number(struct json_reader *r, struct json_value array)
{
    struct json_value item;
    double number = 0;
    size_t i = 0;
    for (struct json_iter it = json_iter(array); json_next(&it, NULL, &item); i++) {
        if (!json_f64(item, &number)) {
            return json_at_index(r, json_wrong(r, item, "a number"), i);
        }
    }
    return json_wrong(r, array, "an array of numbers");
}

/* As clients of the API know it: 1.9 becomes 1, -3 becomes 0, and 300 becomes 255. What is no
 * number or too large for any vector is left to be refused. */
static void cut_to_bytes(float *row, uint32_t dim)
{
    for (uint32_t i = 0; i < dim; i++) {
        if (fabsf(row[i]) <= VECTOR_ABS_MAX) {
            row[i] = fminf(fmaxf(truncf(row[i]), 0), UINT8_MAX);
        }
    }
}

/* What becomes of a row: its space's elements where it is to be kept, floats where it is a query.
 */
struct row_form {
    uint32_t dim;
    enum element element;
};

/* dim numbers, whose count is compared first, so that a short text cannot ask for much memory. */
static enum shoal_err take_row(struct json_reader *r, struct json_value v, struct row_form form,
                               float *row)
{
    const uint32_t dim = form.dim;
    if (json_kind(v) != JSON_ARRAY) {
        return json_wrong(r, v, "an array of numbers");
    }
    if (json_len(v) != dim) {
        return refuse_vector_dim(r->why, dim, json_len(v));
    }
    if (!json_floats(v, row, dim)) {
        return report_no_number(r, v);
    }
    if (form.element == ELEMENT_U8) {
        cut_to_bytes(row, dim);
    }
    return SHOAL_OK;
}

static bool is_array_of_arrays(struct json_value v)
{
    struct json_value first;
    struct json_iter it = json_iter(v);
    return json_kind(v) == JSON_ARRAY && json_next(&it, NULL, &first) &&
           json_kind(first) == JSON_ARRAY;
}

static enum shoal_err keep_dense(struct json_reader *r, struct json_value v, struct row_form form,
                                 const float **out)
{
    if (is_array_of_arrays(v)) {
        return err_set(r->why, SHOAL_EINVAL, "Conversion between multi and regular vectors failed");
    }
    if (json_kind(v) == JSON_ARRAY && json_len(v) != form.dim) {
        return take_row(r, v, form, NULL); /* says so */
    }
    float *row = arena_array(r->arena, form.dim, sizeof(*row));
    *out = row;
    return row == NULL ? SHOAL_ENOMEM : take_row(r, v, form, row);
}

static enum shoal_err keep_multi(struct json_reader *r, struct json_value v, struct row_form form,
                                 const float **out, uint32_t *len_out)
{
    const uint32_t dim = form.dim;
    struct json_value item;
    const bool single = json_kind(v) == JSON_ARRAY && !is_array_of_arrays(v);
    const size_t n = single ? 1 : json_len(v);
    if (json_kind(v) != JSON_ARRAY) {
        return json_wrong(r, v, "an array of arrays of numbers");
    }
    if (n > VECTOR_WORDS_MAX / dim) {
        return err_set(r->why, SHOAL_ETOOBIG, "a multivector of %zu vectors; up to %u are possible",
                       n, VECTOR_WORDS_MAX / dim);
    }
    float *rows = arena_array(r->arena, n * dim, sizeof(*rows));
    if (rows == NULL) {
        return SHOAL_ENOMEM;
    }
    *out = rows;
    *len_out = (uint32_t)(n * dim);
    if (single) {
        return take_row(r, v, form, rows);
    }
    size_t i = 0;
    for (struct json_iter it = json_iter(v); json_next(&it, NULL, &item); i++) {
        const enum shoal_err rc = take_row(r, item, form, rows + i * dim);
        if (rc != SHOAL_OK) {
            return json_at_index(r, rc, i);
        }
    }
    assert(i == n);
    return SHOAL_OK;
}

static enum shoal_err take_indices(struct json_reader *r, struct json_value v, uint32_t *out)
{
    struct json_value item;
    size_t i = 0;
    for (struct json_iter it = json_iter(v); json_next(&it, NULL, &item); i++) {
        uint64_t index = 0;
        if (!json_u64(item, &index) || index > UINT32_MAX) {
            return json_at_index(r, json_wrong(r, item, "a whole number up to 4294967295"), i);
        }
        out[i] = (uint32_t)index;
    }
    return SHOAL_OK;
}

static enum shoal_err find_lists(struct json_reader *r, struct json_value v,
                                 struct json_value *indices, struct json_value *values)
{
    if (json_kind(v) == JSON_ARRAY) {
        return err_set(r->why, SHOAL_EINVAL,
                       "Conversion between sparse and regular vectors failed");
    }
    if (!json_get(v, "indices", indices) || json_kind(*indices) != JSON_ARRAY ||
        !json_get(v, "values", values) || json_kind(*values) != JSON_ARRAY || json_len(v) != 2) {
        return json_wrong(r, v, "{\"indices\": [..], \"values\": [..]}");
    }
    const size_t n = json_len(*indices);
    if (n != json_len(*values)) {
        return json_at(r,
                       err_set(r->why, SHOAL_EVALIDATION,
                               "must be the same length as indices (%zu != %zu)", json_len(*values),
                               n),
                       SLICE_LIT("values"));
    }
    if (n > SPARSE_LEN_MAX) {
        return err_set(r->why, SHOAL_ETOOBIG,
                       "a sparse vector of %zu entries; up to %u are possible", n, SPARSE_LEN_MAX);
    }
    return SHOAL_OK;
}

static enum shoal_err keep_sparse(struct json_reader *r, struct json_value v, const float **out,
                                  uint32_t *len_out)
{
    struct json_value indices;
    struct json_value values;
    enum shoal_err rc = find_lists(r, v, &indices, &values);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const size_t n = json_len(indices);
    uint32_t *words = arena_array(r->arena, 2 * n, sizeof(*words));
    if (words == NULL) {
        return SHOAL_ENOMEM;
    }
    float *numbers = (float *)(void *)(words + n);
    rc = take_indices(r, indices, words);
    if (rc != SHOAL_OK) {
        return json_at(r, rc, SLICE_LIT("indices"));
    }
    if (n > 0 && !json_floats(values, numbers, n)) {
        return json_at(r, report_no_number(r, values), SLICE_LIT("values"));
    }
    sparse_sort(words, numbers, n);
    *out = (const float *)(const void *)words;
    *len_out = (uint32_t)(2 * n);
    return SHOAL_OK;
}

static enum shoal_err keep_vector(struct json_reader *r, struct json_value v, uint32_t space,
                                  bool query, const float **out, uint32_t *len)
{
    const struct space *of = &rest_scope(r)->schema->spaces[space];
    *len = 0;
    if (is_image(v)) {
        return of->kind == VECTOR_SPARSE
                   ? err_set(r->why, SHOAL_EINVAL, "an image makes no sparse vector")
                   : keep_document(r, v, space, out, len);
    }
    if (is_document(v)) {
        return of->kind == VECTOR_SPARSE ? keep_bm25(r, v, query, out, len)
                                         : keep_document(r, v, space, out, len);
    }
    enum shoal_err rc = refuse_objects(r, v);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (of->kind != VECTOR_SPARSE && has(v, "indices", JSON_ARRAY)) {
        return err_set(r->why, SHOAL_EINVAL,
                       "Conversion between sparse and regular vectors failed");
    }
    const struct row_form form = { .dim = of->dim, .element = query ? ELEMENT_F32 : of->element };
    switch (of->kind) {
    case VECTOR_DENSE: rc = keep_dense(r, v, form, out); break;
    case VECTOR_SPARSE: rc = keep_sparse(r, v, out, len); break;
    case VECTOR_MULTI: rc = keep_multi(r, v, form, out, len); break;
    }
    return rc == SHOAL_OK ? space_check(of, *out, *len, r->why) : rc;
}

static enum shoal_err check_rows(struct json_reader *r, struct json_value v)
{
    struct json_value item;
    size_t dim = 0;
    for (struct json_iter it = json_iter(v); json_next(&it, NULL, &item);) {
        const size_t len = json_kind(item) == JSON_ARRAY ? json_len(item) : dim;
        if (json_kind(item) == JSON_ARRAY && len == 0) {
            return err_set(r->why, SHOAL_EVALIDATION, "all vectors must be non-empty");
        }
        dim = dim == 0 ? len : dim;
        if (len != dim) {
            return err_set(r->why, SHOAL_EVALIDATION,
                           "all vectors must have the same dimension, found vector with dimension "
                           "%zu",
                           len);
        }
    }
    return SHOAL_OK;
}

/* What is wrong whatever the vector is for: clients know it by another status than what does not
 * fit its space, so it is looked for first. An empty array may ask, but not be kept. */
static enum shoal_err check_form(struct json_reader *r, struct json_value v, bool query)
{
    struct json_value indices;
    struct json_value values;
    if (json_kind(v) == JSON_OBJECT && json_get(v, "indices", &indices) &&
        json_get(v, "values", &values)) {
        return find_lists(r, v, &indices, &values);
    }
    if (json_kind(v) != JSON_ARRAY) {
        return SHOAL_OK;
    }
    if (json_len(v) == 0 && !query) {
        return err_set(r->why, SHOAL_EVALIDATION, "dense vector must not be empty");
    }
    return is_array_of_arrays(v) ? check_rows(r, v) : SHOAL_OK;
}

enum shoal_err rest_check_vector(struct json_reader *r, struct json_value v)
{
    return check_form(r, v, false);
}

enum shoal_err rest_keep_vector(struct json_reader *r, struct json_value v, uint32_t space,
                                const float **out, uint32_t *len)
{
    const enum shoal_err rc = rest_check_vector(r, v);
    return rc == SHOAL_OK ? keep_vector(r, v, space, false, out, len) : rc;
}

/* --- maps of names ---------------------------------------------------------------------------- */

static enum shoal_err keep_named(struct json_reader *r, struct slice name, struct json_value v,
                                 bool query, struct vectors *out)
{
    uint32_t space = 0;
    const float *vector = NULL;
    enum shoal_err rc = check_form(r, v, query);
    if (rc != SHOAL_OK) {
        return name.len == 0 ? rc : json_at(r, rc, name);
    }
    rc = rest_find_space(r, name, &space);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (out->of[space] != NULL) {
        return err_set(r->why, SHOAL_EPARSE, "key \"%.*s\" is given twice", (int)name.len,
                       name.data);
    }
    rc = keep_vector(r, v, space, query, &vector, &out->len[space]);
    out->of[space] = vector;
    return rc == SHOAL_OK || name.len == 0 ? rc : json_at(r, rc, name);
}

/* A vector by itself, which is the one without a name. */
static bool is_vector(struct json_value v)
{
    return json_kind(v) == JSON_ARRAY || has(v, "indices", JSON_ARRAY) || is_document(v) ||
           is_image(v);
}

static enum shoal_err keep_vectors(struct json_reader *r, struct json_value v, bool query,
                                   struct vectors *out)
{
    struct slice name;
    struct json_value member;
    *out = (struct vectors){ .of = { NULL } };
    if (is_vector(v)) {
        return keep_named(r, SLICE_LIT(""), v, query, out);
    }
    if (json_kind(v) != JSON_OBJECT) {
        return json_wrong(r, v, "an array of numbers, or a map of names to such");
    }
    enum shoal_err rc = refuse_objects(r, v);
    if (rc != SHOAL_OK) {
        return rc;
    }
    for (struct json_iter it = json_iter(v); json_next(&it, &name, &member);) {
        if (json_kind(member) == JSON_NULL) {
            continue;
        }
        rc = keep_named(r, name, member, query, out);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return SHOAL_OK;
}

enum shoal_err rest_take_vectors(struct json_reader *r, struct json_value v, void *vectors_out)
{
    return keep_vectors(r, v, false, vectors_out);
}

enum shoal_err rest_keep_query(struct json_reader *r, struct json_value v, uint32_t space,
                               const float **out, uint32_t *len)
{
    struct vectors named;
    *out = NULL;
    *len = 0;
    enum shoal_err rc = check_form(r, v, true);
    if (rc != SHOAL_OK || json_kind(v) != JSON_OBJECT || is_vector(v)) {
        return rc == SHOAL_OK ? keep_vector(r, v, space, true, out, len) : rc;
    }
    rc = keep_vectors(r, v, true, &named);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (vectors_spaces(&named) != 1u << space) {
        return err_set(r->why, SHOAL_EINVAL,
                       "the vector \"%s\" is asked for, and another one given",
                       rest_scope(r)->schema->spaces[space].name);
    }
    *out = named.of[space];
    *len = named.len[space];
    return SHOAL_OK;
}

void rest_fill_dims(const struct json_reader *r, struct op *op)
{
    for (uint32_t i = 0; i < rest_scope(r)->schema->spaces_len; i++) {
        op->of[i] = (struct op_space){ .kind = rest_scope(r)->schema->spaces[i].kind,
                                       .dim = rest_scope(r)->schema->spaces[i].dim };
    }
}
