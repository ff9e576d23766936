#include "base/json/json_type.h"

#include "base/json/json_schema.h"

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

void json_type_describe(struct json_writer *w, const struct json_type *t)
{
    json_schema_write(w, t, NULL);
}
