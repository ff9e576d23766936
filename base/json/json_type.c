#include "base/json/json_type.h"

#include "base/bytes.h"
#include "base/json/json_schema.h"
#include "base/json/json_view.h"

#include <assert.h>
#include <string.h>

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
        return !key->is_there(key->is_there == json_by_flag ? object + key->len_at : object);
    }
    if (json_key_is_view(key)) {
        return key->size > 0 && bytes_are_all(member, key->size, 0);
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
    if (key->type->write == json_write_chars) {
        return member[0] == '\0';
    }
    return bytes_are_all(member, key->type->size, 0);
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
    if (json_key_is_view(key)) {
        key->put(w, key, object + key->at);
    } else if (is_list(key)) {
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
