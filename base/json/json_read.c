#include "base/json/json_read.h"

#include "base/json/json_type.h"

#include <assert.h>
#include <inttypes.h>
#include <math.h>

/* The code of a value of another form. */
static enum shoal_err wrong_code(const struct json_reader *r)
{
    return r->manner == JSON_OF_POINTS ? SHOAL_EPARSE : SHOAL_EINVAL;
}

/* --- refusals --------------------------------------------------------------------------------- */

enum shoal_err json_wrong(struct json_reader *r, struct json_value v, const char *wanted)
{
    return r->manner == JSON_OF_POINTS ? err_set(r->why, SHOAL_EPARSE, "must be %s, not %s", wanted,
                                                 json_kind_name(json_kind(v)))
                                       : err_set(r->why, SHOAL_EINVAL, "must be %s", wanted);
}

enum shoal_err json_unknown_key(struct json_reader *r, struct slice key)
{
    return err_set(r->why, wrong_code(r), "unknown key \"%.*s\"", json_quote_len(key), key.data);
}

static bool speaks_of_a_value(enum shoal_err rc)
{
    return rc == SHOAL_EPARSE || rc == SHOAL_EINVAL || rc == SHOAL_EVALIDATION ||
           rc == SHOAL_EUNSUPPORTED;
}

/* Whether the place so far begins with this: a part that follows the next outer one at once. */
static bool place_begins(const struct json_reader *r, char with)
{
    return r->why != NULL && r->why->at_len > 0 && r->why->text[0] == with;
}

/* "points[3]", "vectors.title", but "id: ..". */
enum shoal_err json_at(struct json_reader *r, enum shoal_err rc, struct slice name)
{
    if (!speaks_of_a_value(rc)) {
        return rc;
    }
    return place_begins(r, '[') || place_begins(r, '.')
               ? err_at_outer(r->why, rc, "%.*s", json_quote_len(name), name.data)
               : err_at(r->why, rc, "%.*s", json_quote_len(name), name.data);
}

/* "[3].content", but "[3]: [1]". */
enum shoal_err json_at_index(struct json_reader *r, enum shoal_err rc, size_t index)
{
    if (!speaks_of_a_value(rc)) {
        return rc;
    }
    return place_begins(r, '.') ? err_at_outer(r->why, rc, "[%zu]", index)
                                : err_at(r->why, rc, "[%zu]", index);
}

/* --- objects ---------------------------------------------------------------------------------- */

const struct json_key *json_find_key(const struct json_key *keys, size_t keys_len,
                                     struct slice name)
{
    for (size_t k = 0; k < keys_len; k++) {
        if (slice_is(name, keys[k].name)) {
            return &keys[k];
        }
    }
    return NULL;
}

static enum shoal_err refuse_missing(struct json_reader *r, const struct json_key *key,
                                     struct slice unknown)
{
    return unknown.data == NULL
               ? err_set(r->why, wrong_code(r), "key \"%s\" is missing", key->name)
               : err_set(r->why, wrong_code(r), "key \"%s\" is missing, and \"%.*s\" is none",
                         key->name, json_quote_len(unknown), unknown.data);
}

static enum shoal_err read_object(struct json_reader *r, struct json_value v,
                                  const struct json_key *keys, size_t keys_len, bool closed,
                                  void *out)
{
    assert(keys_len <= JSON_KEYS_MAX);
    if (json_kind(v) != JSON_OBJECT) {
        return json_wrong(r, v, "an object");
    }
    const char *object = r->object != NULL ? r->object : r->key != NULL ? r->key->name : "body";
    r->object = NULL;
    uint64_t seen = 0; /* a bit for each key, that of an alias being its first name's */
    uint64_t given = 0;
    struct slice unknown = { NULL, 0 };
    struct slice name;
    struct json_value member;
    for (struct json_iter it = json_iter(v); json_next(&it, &name, &member);) {
        const struct json_key *key = json_find_key(keys, keys_len, name);
        if (key == NULL && closed && json_kind(member) == JSON_NULL) {
            continue;
        }
        if (key == NULL && closed && r->manner == JSON_OF_SETTINGS) {
            return json_unknown_key(r, name);
        }
        if (key == NULL) { /* a later version may know it */
            warning_set(r->warning, "%s: \"%.*s\" is not known here and has no effect", object,
                        (int)name.len, name.data);
            unknown = unknown.data == NULL ? name : unknown;
            continue;
        }
        assert(key > keys || !key->alias);
        const struct json_key *first = key - key->alias;
        const uint64_t bit = UINT64_C(1) << (first - keys);
        if ((seen & bit) != 0 && r->manner == JSON_OF_POINTS) {
            return err_set(r->why, SHOAL_EPARSE, "key \"%s\" is given twice", first->name);
        }
        seen |= bit;
        if (json_kind(member) == JSON_NULL) {
            continue;
        }
        given |= bit;
        const enum shoal_err rc = json_read_field(r, key, member, out);
        if (rc != SHOAL_OK) {
            return json_at(r, rc, slice_from_str(key->name));
        }
    }
    for (size_t k = 0; k < keys_len; k++) {
        if (keys[k].required && (given >> k & 1) == 0) {
            return refuse_missing(r, &keys[k], unknown);
        }
    }
    if (closed && unknown.data != NULL) {
        return json_unknown_key(r, unknown);
    }
    if (r->ignored != NULL && r->ignored->data == NULL) {
        *r->ignored = unknown;
    }
    return SHOAL_OK;
}

enum shoal_err json_read(struct json_reader *r, struct json_value v, const struct json_key *keys,
                         size_t keys_len, void *out)
{
    return read_object(r, v, keys, keys_len, false, out);
}

enum shoal_err json_read_closed(struct json_reader *r, struct json_value v,
                                const struct json_key *keys, size_t keys_len, void *out)
{
    return read_object(r, v, keys, keys_len, true, out);
}

enum shoal_err json_room(struct json_reader *r, struct json_value v, const char *nouns, size_t max,
                         size_t size, void **out, size_t *len)
{
    *out = NULL;
    *len = 0;
    if (json_kind(v) != JSON_ARRAY) {
        return json_wrong(r, v, "an array");
    }
    const size_t n = json_len(v);
    if (n > max) {
        return err_set(r->why, SHOAL_ETOOBIG, "%zu %s in one request; send at most %zu at a time",
                       n, nouns, max);
    }
    *out = arena_array(r->arena, n, size);
    if (*out == NULL) {
        return SHOAL_ENOMEM;
    }
    *len = n;
    return SHOAL_OK;
}

enum shoal_err json_read_list(struct json_reader *r, struct json_value v,
                              const struct json_list *list, void **out, size_t *len)
{
    enum shoal_err rc = json_room(r, v, list->nouns, list->max, list->size, out, len);
    if (rc != SHOAL_OK) {
        return rc;
    }
    char *next = *out;
    size_t i = 0;
    struct json_value item;
    for (struct json_iter it = json_iter(v); json_next(&it, NULL, &item); i++) {
        rc = list->take(r, item, next);
        if (rc != SHOAL_OK) {
            return json_at_index(r, rc, i);
        }
        next += list->size;
    }
    assert(i == *len);
    return SHOAL_OK;
}

bool json_given(struct json_value v, const char *key, struct json_value *out)
{
    return json_get(v, key, out) && json_kind(*out) != JSON_NULL;
}

enum shoal_err json_only_member(struct json_reader *r, struct json_value v, struct slice *key,
                                struct json_value *member)
{
    if (json_kind(v) != JSON_OBJECT) {
        return json_wrong(r, v, "an object");
    }
    if (json_len(v) != 1) {
        return err_set(r->why, wrong_code(r), "must have exactly one key, not %zu", json_len(v));
    }
    struct json_iter it = json_iter(v);
    const bool there = json_next(&it, key, member);
    assert(there);
    (void)there;
    return SHOAL_OK;
}

enum shoal_err json_keep(struct json_reader *r, struct json_value v, struct slice *out)
{
    struct buf text;
    buf_init(&text, r->arena->max);
    (void)json_print(v, &text);
    /* A text that is too long for the arena is out of memory as well. */
    return buf_keep(&text, r->arena, out) == SHOAL_OK ? SHOAL_OK : SHOAL_ENOMEM;
}

/* --- values ----------------------------------------------------------------------------------- */

enum shoal_err json_u64_within(struct json_reader *r, struct json_value v, uint64_t min,
                               uint64_t max, uint64_t *out)
{
    assert(min <= max);
    int64_t below = 0;
    uint64_t n = 0;
    if (r->manner == JSON_OF_POINTS && json_kind(v) == JSON_I64 && json_i64(v, &below)) {
        return err_set(r->why, SHOAL_EVALIDATION,
                       "value %" PRId64 " invalid, must be %" PRIu64 " or larger", below, min);
    }
    if (!json_u64(v, &n)) {
        return json_wrong(r, v, "a whole number");
    }
    if (n >= min && n <= max) {
        *out = n;
        return SHOAL_OK;
    }
    if (r->manner == JSON_OF_SETTINGS) {
        return err_set(r->why, SHOAL_EVALIDATION,
                       "value %" PRIu64 " invalid, must be from %" PRIu64 " to %" PRIu64, n, min,
                       max);
    }
    return n < min ? err_set(r->why, SHOAL_EVALIDATION,
                             "value %" PRIu64 " invalid, must be %" PRIu64 " or larger", n, min)
                   : err_set(r->why, SHOAL_EVALIDATION,
                             "value %" PRIu64 " invalid, must be %" PRIu64 " or smaller", n, max);
}

enum shoal_err json_u32_within(struct json_reader *r, struct json_value v, uint32_t min,
                               uint32_t max, uint32_t *out)
{
    uint64_t n = 0;
    const enum shoal_err rc = json_u64_within(r, v, min, max, &n);
    if (rc != SHOAL_OK) {
        return rc;
    }
    *out = (uint32_t)n;
    return SHOAL_OK;
}

/* --- takers ----------------------------------------------------------------------------------- */

enum shoal_err json_take_bool(struct json_reader *r, struct json_value v, void *bool_out)
{
    bool *out = bool_out;
    return json_bool(v, out) ? SHOAL_OK : json_wrong(r, v, "true or false");
}

enum shoal_err json_take_u64(struct json_reader *r, struct json_value v, void *u64_out)
{
    assert(r->key->max > 0 && "the key has bounds");
    return json_u64_within(r, v, r->key->min, r->key->max, u64_out);
}

enum shoal_err json_take_u32(struct json_reader *r, struct json_value v, void *u32_out)
{
    assert(r->key->max > 0 && r->key->max <= UINT32_MAX);
    return json_u32_within(r, v, (uint32_t)r->key->min, (uint32_t)r->key->max, u32_out);
}

enum shoal_err json_take_f32(struct json_reader *r, struct json_value v, void *f32_out)
{
    float *out = f32_out;
    double number = 0;
    if (!json_f64(v, &number)) {
        return json_wrong(r, v, "a number");
    }
    *out = (float)number;
    return isfinite(*out) ? SHOAL_OK
                          : err_set(r->why, SHOAL_EVALIDATION,
                                    "value %g invalid, must fit a 32-bit float", number);
}

enum shoal_err json_take_text(struct json_reader *r, struct json_value v, void *slice_out)
{
    struct slice *out = slice_out;
    return json_string(v, out) ? SHOAL_OK : json_wrong(r, v, "a string");
}

enum shoal_err json_take_seen(struct json_reader *r, struct json_value v, void *unused)
{
    (void)r;
    (void)v;
    (void)unused;
    return SHOAL_OK;
}

enum shoal_err json_take_object_hint(struct json_reader *r, struct json_value v, void *unused)
{
    (void)unused;
    return json_kind(v) == JSON_OBJECT ? SHOAL_OK : json_wrong(r, v, "an object");
}
