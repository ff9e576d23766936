#include "rag/given_vectors.h"

#include "base/base64.h"
#include "base/err_cause.h"
#include "base/json/json_members.h"
#include "base/scope.h"
#include "server/catalog/settings.h"
#include "server/documents/layout.h"

#include <math.h>

/* --- reading ---------------------------------------------------------------------------------- */

static enum shoal_err make_room(struct json_reader *r, size_t len, float **values, uint32_t *dim)
{
    if (len < 1 || len > VECTOR_DIM_MAX) {
        (void)err_refuse(r->why, "a vector must have 1 to %d numbers", VECTOR_DIM_MAX);
        return SHOAL_EINVAL;
    }
    *dim = (uint32_t)len;
    *values = arena_array(r->arena, len, sizeof(**values));
    return *values != NULL ? SHOAL_OK : SHOAL_ENOMEM;
}

static enum shoal_err read_numbers(struct json_reader *r, struct json_value list, float **values,
                                   uint32_t *dim)
{
    struct json_value v;
    size_t i = 0;
    TRY(make_room(r, json_len(list), values, dim));
    for (struct json_iter it = json_iter(list); json_next(&it, NULL, &v); i++) {
        double number = 0;
        if (!json_f64(v, &number)) {
            return json_at_index(r, json_wrong(r, v, "a number"), i);
        }
        (*values)[i] = (float)number;
    }
    return SHOAL_OK;
}

static enum shoal_err read_base64(struct json_reader *r, struct slice text, float **values,
                                  uint32_t *dim)
{
    SCOPED(arena_release) struct arena scratch = arena_make(r->arena->max);
    struct slice bytes;
    TRY(base64_decode(text, &scratch, &bytes, r->why));
    if (bytes.len % sizeof(float) != 0) {
        return err_refuse(r->why, "a vector in base64 must have 4 bytes for each number");
    }
    TRY(make_room(r, bytes.len / sizeof(float), values, dim));
    memcpy(*values, bytes.data, bytes.len);
    return SHOAL_OK;
}

static enum shoal_err read_vector(struct json_reader *r, const struct json_key *key,
                                  struct json_value v, void *out)
{
    struct slice text;
    float *values = NULL;
    uint32_t dim = 0;
    double squares = 0;
    (void)key;
    TRY(json_string(v, &text)        ? read_base64(r, text, &values, &dim)
        : json_kind(v) == JSON_ARRAY ? read_numbers(r, v, &values, &dim)
                                     : json_wrong(r, v, "an array of numbers"));
    for (uint32_t i = 0; i < dim; i++) {
        squares += (double)values[i] * (double)values[i];
    }
    if (!isfinite(squares)) {
        return err_refuse(r->why, "a vector must have finite numbers, and no NaN");
    }
    if (squares == 0) {
        return err_refuse(r->why, "a vector must not be all zeros, since it then has no direction");
    }
    const double length = sqrt(squares);
    for (uint32_t i = 0; i < dim; i++) {
        values[i] = (float)((double)values[i] / length);
    }
    *(struct given_vector *)out = (struct given_vector){ values, dim };
    return SHOAL_OK;
}

const struct json_type given_vector_type = {
    .size = sizeof(struct given_vector),
    .name = "Embedding",
    .description = "An array of numbers, or little-endian 32-bit floats in base64.",
    .schema = "{\"anyOf\":[{\"type\":\"array\",\"items\":{\"type\":\"number\"}},"
              "{\"type\":\"string\"}]}",
    .read = read_vector,
};

static const struct json_key passage_keys[] = {
    { JSON_FIELD("text", struct given_passage, text), .required = true,
      .description = "A text of `missing`, unchanged." },
    { JSON_FIELD_AS("vector", struct given_passage, vector, given_vector_type), .required = true },
};
const struct json_type given_passage_type = {
    .name = "PassageVector", JSON_OBJECT_TYPE(struct given_passage, passage_keys)
};

/* --- new collections -------------------------------------------------------------------------- */

/* Returns the dimension of the object's vector, or 0. The write itself refuses a bad one. */
static uint32_t dim_of_object(struct json_value object)
{
    struct json_value v;
    struct slice text;
    if (!json_given(object, "vector", &v)) {
        return 0;
    }
    const size_t len = json_string(v, &text)        ? text.len * 3 / 4 / sizeof(float)
                       : json_kind(v) == JSON_ARRAY ? json_len(v)
                                                    : 0;
    return len <= VECTOR_DIM_MAX ? (uint32_t)len : 0;
}

static uint32_t dim_of_list(struct json_value body, const char *key)
{
    struct json_value v;
    uint32_t dim = 0;
    if (json_get(body, key, &v) && json_kind(v) == JSON_ARRAY) {
        for (struct json_iter it = json_iter(v); dim == 0 && json_next(&it, NULL, &v);) {
            dim = dim_of_object(v);
        }
    }
    return dim;
}

void given_embedder_of_write(struct json_value body, struct slice *name, uint32_t *dim)
{
    *dim = json_u32_or(body, "dimensions", 0);
    *dim = *dim > 0 ? *dim : dim_of_object(body);
    *dim = *dim > 0 ? *dim : dim_of_list(body, "documents");
    *dim = *dim > 0 ? *dim : dim_of_list(body, "vectors");
    const bool is_of_caller = *dim > 0 || json_is_true(body, "list_missing");
    *name = json_string_or(body, "embedder", is_of_caller ? EMBEDDER_UNNAMED : "");
}

enum shoal_err given_embedder_of_creation(struct json_value body, struct slice name, uint32_t *dim,
                                          struct errbuf *why)
{
    const enum embedder_kind kind = embedder_kind_of(name);
    const size_t prefix_len = strlen(EMBEDDER_CALLER_PREFIX);
    struct json_value v;
    *dim = kind == EMBEDDER_NONE ? 1 : json_u32_or(body, "dimensions", 0);
    if (kind != EMBEDDER_OF_SERVER && json_given(body, "embedder_config", &v)) {
        return err_refuse(why, "embedder_config: only a model of the server has one");
    }
    if (kind != EMBEDDER_OF_CALLER) {
        return json_given(body, "dimensions", &v)
                   ? err_refuse(why, "dimensions: they go with the embedder `caller:NAME`")
                   : SHOAL_OK;
    }
    if (name.len == prefix_len || name.len > SETTINGS_EMBEDDER_MAX ||
        memchr(name.data, '\0', name.len) != NULL) {
        return err_refuse(why, "embedder: the name after `caller:` must have 1 to %zu bytes",
                          SETTINGS_EMBEDDER_MAX - prefix_len);
    }
    return *dim >= 1 && *dim <= VECTOR_DIM_MAX
               ? SHOAL_OK
               : err_refuse(why, "dimensions: the caller's embedder needs a number from 1 to %d",
                            VECTOR_DIM_MAX);
}

/* --- checks ----------------------------------------------------------------------------------- */

static const char *name_of(const struct collection *c)
{
    return c->embedder[0] != '\0' ? c->embedder : "the server's default";
}

enum shoal_err given_check_name(const struct collection *c, struct slice name, struct errbuf *why)
{
    if (name.len == 0 || slice_is(name, c->embedder)) {
        return SHOAL_OK;
    }
    (void)err_set(why, SHOAL_EINVAL,
                  "embedder: the request names %.*s, but the collection's embedder is %s; use "
                  "that one, or another collection",
                  (int)name.len, name.data, name_of(c));
    return err_because(why, ERR_CAUSE_EMBEDDER, SHOAL_EINVAL);
}

static enum shoal_err check_dim(const struct collection *c, uint32_t dim, struct errbuf *why)
{
    uint32_t space = 0;
    TRY(passages_space(c, &space, why));
    if (dim == c->schema.spaces[space].dim) {
        return SHOAL_OK;
    }
    (void)err_set(why, SHOAL_EINVAL, "the collection's vectors have %u dimensions, not %u",
                  c->schema.spaces[space].dim, dim);
    return err_because(why, ERR_CAUSE_VECTOR_DIM, SHOAL_EINVAL);
}

enum shoal_err given_check_vector(const struct collection *c, struct given_vector v,
                                  struct errbuf *why)
{
    if (v.values == NULL) {
        return SHOAL_OK;
    }
    if (collection_embedder_kind(c) == EMBEDDER_OF_CALLER) {
        return check_dim(c, v.dim, why);
    }
    (void)err_set(why, SHOAL_EINVAL,
                  "the collection's embedder is %s, so it takes no vectors of the caller; leave "
                  "them out, or make a collection with the embedder " EMBEDDER_CALLER_PREFIX "NAME",
                  name_of(c));
    return err_because(why, ERR_CAUSE_EMBEDDER, SHOAL_EINVAL);
}

enum shoal_err given_check_write(const struct collection *c, const struct given_vectors *given,
                                 struct errbuf *why)
{
    TRY(given_check_name(c, given->embedder, why));
    TRY(given->dim > 0 ? check_dim(c, given->dim, why) : SHOAL_OK);
    for (size_t i = 0; i < given->len; i++) {
        const enum shoal_err rc = given_check_vector(c, given->list[i].vector, why);
        TRY(rc == SHOAL_OK ? rc : err_at(why, rc, "vectors[%zu]", i));
    }
    return SHOAL_OK;
}
