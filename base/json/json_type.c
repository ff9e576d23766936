#include "base/json/json_type.h"

#include <assert.h>
#include <string.h>
#include <time.h>

/* --- plain values ----------------------------------------------------------------------------- */

void json_print_time(uint64_t since_1970_s, char out[JSON_TIME_MAX])
{
    const time_t t = (time_t)since_1970_s;
    struct tm utc;
    out[0] = '\0';
    if (gmtime_r(&t, &utc) != NULL) {
        (void)strftime(out, JSON_TIME_MAX, "%Y-%m-%dT%H:%M:%SZ", &utc);
    }
}

static void put_time(struct json_writer *w, uint64_t since_1970_s)
{
    char text[JSON_TIME_MAX];
    json_print_time(since_1970_s, text);
    json_put_str(w, text);
}

#define PLAIN_TYPE(name, c_type, put, text)                               \
    static void write_##name(struct json_writer *w, const void *value)    \
    {                                                                     \
        put(w, *(c_type const *)value);                                   \
    }                                                                     \
    const struct json_type json_##name##_type = { .size = sizeof(c_type), \
                                                  .schema = (text),       \
                                                  .write = write_##name }

PLAIN_TYPE(bool, bool, json_put_bool, "{\"type\":\"boolean\"}");
PLAIN_TYPE(u32, uint32_t, json_put_u64, "{\"type\":\"integer\"}");
PLAIN_TYPE(u64, uint64_t, json_put_u64, "{\"type\":\"integer\"}");
PLAIN_TYPE(f32, float, json_put_f32, "{\"type\":\"number\"}");
PLAIN_TYPE(f64, double, json_put_f64, "{\"type\":\"number\"}");
PLAIN_TYPE(slice, struct slice, json_put_string, "{\"type\":\"string\"}");
PLAIN_TYPE(str, const char *, json_put_str, "{\"type\":\"string\"}");
PLAIN_TYPE(raw, struct slice, json_put_raw, "{}");
PLAIN_TYPE(time, uint64_t, put_time, "{\"type\":\"string\",\"format\":\"date-time\"}");

static void write_chars(struct json_writer *w, const void *value)
{
    json_put_str(w, value);
}

/* Only the first byte counts as its size, so that is_empty looks no further. */
const struct json_type json_chars_type = { .size = 1,
                                           .schema = "{\"type\":\"string\"}",
                                           .write = write_chars };

/* --- reading ---------------------------------------------------------------------------------- */

enum shoal_err json_type_read(struct json_reader *r, const struct json_type *t, struct json_value v,
                              void *out)
{
    if (t->defaults != NULL) {
        memcpy(out, t->defaults, t->size);
    } else {
        memset(out, 0, t->size);
    }
    r->manner = t->manner;
    return t->take != NULL ? t->take(r, v, out) : json_read_closed(r, v, t->keys, t->keys_len, out);
}

/* --- writing ---------------------------------------------------------------------------------- */

static bool is_list(const struct json_key *key)
{
    return key->form != JSON_VALUE && key->form != JSON_POINTER;
}

static const char *pointer_at(const char *place)
{
    const char *pointer;
    memcpy(&pointer, place, sizeof(pointer));
    return pointer;
}

static size_t list_len(const struct json_key *key, const char *object)
{
    size_t len;
    memcpy(&len, object + key->len_at, sizeof(len));
    return len;
}

static unsigned enum_at(const void *place)
{
    unsigned index;
    memcpy(&index, place, sizeof(index));
    return index;
}

static bool is_empty(const struct json_key *key, const char *object)
{
    const char *member = object + key->at;
    if (key->is_there != NULL) {
        return !key->is_there(object);
    }
    if (key->form != JSON_VALUE) {
        return is_list(key) ? list_len(key, object) == 0 : pointer_at(member) == NULL;
    }
    if (key->type == &json_str_type) {
        return pointer_at(member) == NULL || pointer_at(member)[0] == '\0';
    }
    if (key->type == &json_slice_type || key->type == &json_raw_type) {
        return ((const struct slice *)(const void *)member)->len == 0;
    }
    size_t i = 0;
    while (i < key->type->size && member[i] == 0) {
        i++;
    }
    return i == key->type->size;
}

static void write_list(struct json_writer *w, const struct json_key *key, const char *object)
{
    const char *first = key->form == JSON_INLINE_LIST ? object + key->at
                                                      : pointer_at(object + key->at);
    json_begin_array(w);
    for (size_t i = 0; i < list_len(key, object); i++) {
        json_type_write(w, key->type,
                        key->form == JSON_POINTER_LIST ? pointer_at(first + i * sizeof(first))
                                                       : first + i * key->type->size);
    }
    json_end_array(w);
}

static const char *value_of(const struct json_key *key, const char *object)
{
    return key->form == JSON_POINTER ? pointer_at(object + key->at) : object + key->at;
}

static void write_value(struct json_writer *w, const struct json_key *key, const char *object)
{
    if (is_list(key)) {
        write_list(w, key, object);
    } else {
        json_type_write(w, key->type, value_of(key, object));
    }
}

void json_type_write_members(struct json_writer *w, const struct json_type *t, const void *value)
{
    for (const struct json_key *key = t->keys; key < t->keys + t->keys_len; key++) {
        const bool is_absent = key->if_empty != JSON_AS_IT_IS && is_empty(key, value);
        if (is_absent && key->if_empty == JSON_LEFT_OUT) {
            continue;
        }
        if (key->name == NULL) {
            json_type_write_members(w, key->type, value_of(key, value));
            continue;
        }
        json_key(w, key->name);
        if (is_absent) {
            json_put_null(w);
        } else {
            write_value(w, key, value);
        }
    }
}

void json_type_write(struct json_writer *w, const struct json_type *t, const void *value)
{
    if (t->write != NULL) {
        t->write(w, value);
        return;
    }
    if (t->bare != NULL) {
        write_value(w, t->bare, value);
        return;
    }
    if (t->words != NULL) {
        json_put_str(w, t->words[enum_at(value)]);
        return;
    }
    json_begin_object(w);
    if (t->variants != NULL) {
        assert(enum_at(value) < t->variants_len);
        const struct json_key *variant = &t->variants[enum_at(value)];
        json_member_str(w, "type", variant->name);
        json_type_write_members(w, variant->type, value_of(variant, value));
    } else {
        json_type_write_members(w, t, value);
    }
    json_end_object(w);
}

/* --- describing ------------------------------------------------------------------------------- */

static const struct json_type *type_of(const struct json_key *key)
{
    static const struct {
        json_take_fn *take;
        const struct json_type *type;
    } standard[] = { { json_take_bool, &json_bool_type },
                     { json_take_u32, &json_u32_type },
                     { json_take_u64, &json_u64_type },
                     { json_take_f32, &json_f32_type },
                     { json_take_text, &json_slice_type } };
    for (size_t i = 0; key->type == NULL && i < sizeof(standard) / sizeof(standard[0]); i++) {
        if (standard[i].take == key->take) {
            return standard[i].type;
        }
    }
    assert(key->type != NULL && "a key with a taker of its own names its type");
    return key->type;
}

static void describe_value(struct json_writer *w, const struct json_key *key)
{
    if (is_list(key)) {
        json_begin_object(w);
        json_member_str(w, "type", "array");
        json_key(w, "items");
        json_type_describe(w, type_of(key));
        json_end_object(w);
    } else if (key->max > 0) {
        json_begin_object(w);
        json_member_str(w, "type", "integer");
        json_member_u64(w, "minimum", key->min);
        json_member_u64(w, "maximum", key->max);
        json_end_object(w);
    } else {
        json_type_describe(w, type_of(key));
    }
}

/* A key that has neither taker nor type is one that requests are refused for. */
static void describe_properties(struct json_writer *w, const struct json_type *t)
{
    for (const struct json_key *key = t->keys; key < t->keys + t->keys_len; key++) {
        if (key->name == NULL) {
            describe_properties(w, key->type);
        } else if (key->if_empty == JSON_AS_NULL) {
            json_key(w, key->name);
            json_begin_object(w);
            json_key(w, "anyOf");
            json_begin_array(w);
            describe_value(w, key);
            json_put_raw(w, SLICE_LIT("{\"type\":\"null\"}"));
            json_end_array(w);
            json_end_object(w);
        } else if (key->take != NULL || key->type != NULL) {
            json_key(w, key->name);
            describe_value(w, key);
        }
    }
}

/* A key without a taker belongs to a reply, and is there unless it may be left out. */
static void describe_required(struct json_writer *w, const struct json_type *t)
{
    for (const struct json_key *key = t->keys; key < t->keys + t->keys_len; key++) {
        const bool is_written = key->take == NULL && key->type != NULL &&
                                key->if_empty != JSON_LEFT_OUT;
        if (key->name == NULL && is_written) {
            describe_required(w, key->type);
        } else if (key->required || is_written) {
            json_put_str(w, key->name);
        }
    }
}

/* `variant` is the value of the member "type", or NULL if the object has none. */
static void describe_object(struct json_writer *w, const struct json_type *t, const char *variant)
{
    json_begin_object(w);
    json_member_str(w, "type", "object");
    json_key(w, "properties");
    json_begin_object(w);
    if (variant != NULL) {
        json_key(w, "type");
        json_begin_object(w);
        json_member_str(w, "const", variant);
        json_end_object(w);
    }
    describe_properties(w, t);
    json_end_object(w);
    json_key(w, "required");
    json_begin_array(w);
    if (variant != NULL) {
        json_put_str(w, "type");
    }
    describe_required(w, t);
    json_end_array(w);
    json_end_object(w);
}

void json_type_describe(struct json_writer *w, const struct json_type *t)
{
    if (t->schema != NULL) {
        json_put_raw(w, slice_from_str(t->schema));
        return;
    }
    if (t->bare != NULL) {
        describe_value(w, t->bare);
        return;
    }
    if (t->words == NULL && t->variants == NULL) {
        describe_object(w, t, NULL);
        return;
    }
    json_begin_object(w);
    json_key(w, t->words != NULL ? "enum" : "oneOf");
    json_begin_array(w);
    for (const char *const *word = t->words; word != NULL && *word != NULL; word++) {
        json_put_str(w, *word);
    }
    for (size_t i = 0; t->variants != NULL && i < t->variants_len; i++) {
        describe_object(w, t->variants[i].type, t->variants[i].name);
    }
    json_end_array(w);
    json_end_object(w);
}
