#include "rag/service/tools/tool_fields.h"

#include "base/json/json_body.h"
#include "base/json/json_literal.h"
#include "base/json/json_read.h"
#include "base/scope.h"

#include <assert.h>
#include <math.h>

/* From here on, a double stands for more than one integer. */
#define EXACT_INTEGERS_END 0x1p53

static const char *const own_types[] = { NULL, "string", "integer", "boolean" };

/* --- schemas ---------------------------------------------------------------------------------- */

static struct json_value member_of(struct json_value schema, const char *key)
{
    struct json_value member = schema;
    const bool is_there = json_get(schema, key, &member);
    assert(is_there && "a tool shows only what its operation has");
    (void)is_there;
    return member;
}

static bool is_required_by(struct json_value schema, const char *name)
{
    struct json_value v;
    struct slice text;
    for (struct json_iter it = json_iter(member_of(schema, "required"));
         json_next(&it, NULL, &v);) {
        if (json_string(v, &text) && slice_is(text, name)) {
            return true;
        }
    }
    return false;
}

/* The descriptions of the reference are left out at every depth, since a tool has shorter ones.
 * Some providers of models refuse a schema that has an "enum" and no "type". */
static void copy_schema(struct json_writer *w, struct json_value schema)
{
    struct slice key;
    struct json_value v;
    if (json_get(schema, "enum", &v) && !json_get(schema, "type", &v)) {
        json_member_str(w, "type", "string");
    }
    for (struct json_iter it = json_iter(schema); json_next(&it, &key, &v);) {
        if (slice_is(key, "items")) {
            json_open_object(w, "items");
            copy_schema(w, v);
            json_end_object(w);
        } else if (slice_is(key, "properties")) {
            json_open_object(w, "properties");
            for (struct json_iter each = json_iter(v); json_next(&each, &key, &v);) {
                json_key_slice(w, key);
                json_begin_object(w);
                copy_schema(w, v);
                json_end_object(w);
            }
            json_end_object(w);
        } else if (!slice_is(key, "description") && !slice_is(key, "default") &&
                   !(slice_is(key, "maximum") && json_u64_or(schema, "maximum", 0) >= UINT32_MAX)) {
            json_key_slice(w, key);
            json_put_value(w, v);
        }
    }
}

static void describe_field(struct json_writer *w, const struct tool_field *f,
                           struct json_value schema)
{
    struct json_value items;
    json_open_object(w, f->name);
    if (f->own != TOOL_OWN_NONE || (f->takes_zero && f->members == NULL)) {
        JSON_ADD(w, KV("type", f->own != TOOL_OWN_NONE ? own_types[f->own] : "integer"));
    } else if (f->members == NULL) {
        copy_schema(w, schema);
    } else if (json_get(schema, "items", &items)) {
        JSON_ADD(w, KV("type", "array"));
        json_open_object(w, "items");
        tool_fields_describe(w, f->members, items, NULL);
        json_end_object(w);
    } else {
        tool_fields_describe(w, f->members, schema, NULL);
    }
    JSON_ADD(w, KV_IF(f->description != NULL, KV("description", f->description)),
             KV_IF(f->fallback > 0, KV("default", f->fallback)));
    json_end_object(w);
}

void tool_fields_describe(struct json_writer *w, const struct tool_field *fields,
                          struct json_value schema, const struct tool_field *also)
{
    json_member_str(w, "type", "object");
    json_open_object(w, "properties");
    if (also != NULL) {
        const char *text = also->description;
        JSON_ADD(w, KV_OBJECT(also->name, KV("type", "string"),
                              KV_IF(text != NULL, KV("description", text))));
    }
    for (const struct tool_field *f = fields; f->name != NULL; f++) {
        if (f->preset == NULL) {
            describe_field(w, f,
                           f->own != TOOL_OWN_NONE
                               ? schema
                               : member_of(member_of(schema, "properties"), f->name));
        }
    }
    json_end_object(w);
    json_open_array(w, "required");
    if (also != NULL && also->is_required) {
        json_put_str(w, also->name);
    }
    for (const struct tool_field *f = fields; f->name != NULL && !f->stands_alone; f++) {
        if (f->is_required || is_required_by(schema, f->name)) {
            json_put_str(w, f->name);
        }
    }
    json_end_array(w);
    json_member_bool(w, "additionalProperties", false);
}

/* --- replies ---------------------------------------------------------------------------------- */

void tool_fields_write(struct json_writer *w, const struct tool_field *fields, struct json_value v)
{
    struct json_value member;
    if (fields != NULL && json_kind(v) == JSON_ARRAY) {
        json_begin_array(w);
        for (struct json_iter it = json_iter(v); json_next(&it, NULL, &member);) {
            tool_fields_write(w, fields, member);
        }
        json_end_array(w);
    } else if (fields != NULL && json_kind(v) == JSON_OBJECT) {
        json_begin_object(w);
        for (const struct tool_field *f = fields; f->name != NULL; f++) {
            if (json_get(v, f->name, &member)) {
                json_key(w, f->name);
                tool_fields_write(w, f->members, member);
            }
        }
        json_end_object(w);
    } else {
        json_put_value(w, v);
    }
}

/* --- arguments -------------------------------------------------------------------------------- */

static bool has_own_type(const struct tool_field *f, struct json_value v)
{
    double n = 0;
    switch (json_kind(v) == JSON_NULL ? TOOL_OWN_NONE : f->own) {
    case TOOL_OWN_STRING: return json_kind(v) == JSON_STRING;
    case TOOL_OWN_INTEGER: return json_f64(v, &n) && n >= 1 && n <= UINT32_MAX && n == trunc(n);
    case TOOL_OWN_BOOLEAN: return json_kind(v) == JSON_BOOL;
    default: return true;
    }
}

static enum shoal_err check_names(const struct tool_field *fields, struct json_value arguments,
                                  const struct tool_field *also, struct errbuf *why)
{
    struct slice key;
    struct json_value v;
    for (struct json_iter it = json_iter(arguments); json_next(&it, &key, &v);) {
        const struct tool_field *f = fields;
        while (f->name != NULL && (f->preset != NULL || !slice_is(key, f->name))) {
            f++;
        }
        if (f->name == NULL && (also == NULL || !slice_is(key, also->name))) {
            return err_set(why, SHOAL_EINVAL, "unknown argument \"%.*s\"",
                           (int)(key.len < JSON_QUOTE_MAX ? key.len : JSON_QUOTE_MAX), key.data);
        }
        if (!has_own_type(f, v)) {
            return err_set(why, SHOAL_EINVAL, "%s: must be a %s%s", f->name,
                           f->own == TOOL_OWN_INTEGER ? "positive " : "", own_types[f->own]);
        }
    }
    return SHOAL_OK;
}

bool tool_is_whole_float(struct json_value v)
{
    double number = 0;
    return json_kind(v) == JSON_F64 && json_f64(v, &number) && fabs(number) < EXACT_INTEGERS_END &&
           number == trunc(number);
}

/* Metadata are written so too, or a filter for 5.0 would miss the document that was given 5.0. */
static void put_with_integers(struct json_writer *w, struct json_value v)
{
    struct slice key;
    struct json_value member;
    double number = 0;
    if (json_kind(v) == JSON_OBJECT) {
        json_begin_object(w);
        for (struct json_iter it = json_iter(v); json_next(&it, &key, &member);) {
            json_key_slice(w, key);
            put_with_integers(w, member);
        }
        json_end_object(w);
    } else if (json_kind(v) == JSON_ARRAY) {
        json_begin_array(w);
        for (struct json_iter it = json_iter(v); json_next(&it, NULL, &member);) {
            put_with_integers(w, member);
        }
        json_end_array(w);
    } else if (tool_is_whole_float(v) && json_f64(v, &number)) {
        json_put_i64(w, (int64_t)number);
    } else {
        json_put_value(w, v);
    }
}

/* A value of the wrong kind is passed on, since the operation says best what is wrong with it. */
static enum shoal_err take_value(struct json_writer *w, const struct tool_field *fields,
                                 struct json_value v, struct errbuf *why)
{
    struct json_value item;
    if (fields != NULL && json_kind(v) == JSON_OBJECT) {
        return tool_fields_take(w, fields, v, NULL, true, why);
    }
    if (fields == NULL || json_kind(v) != JSON_ARRAY) {
        put_with_integers(w, v);
        return SHOAL_OK;
    }
    json_begin_array(w);
    for (struct json_iter it = json_iter(v); json_next(&it, NULL, &item);) {
        TRY(take_value(w, fields, item, why));
    }
    json_end_array(w);
    return SHOAL_OK;
}

/* Under OpenAI's strict mode a model cannot omit an argument, and gives an empty value instead. An
 * object that takes zero is empty if it has at most its first member, and that is. */
static bool is_given(struct json_value arguments, const struct tool_field *f, struct json_value *v)
{
    struct slice text;
    double number = 0;
    if (!json_given(arguments, f->name, v)) {
        return false;
    }
    if (f->takes_zero && f->members != NULL && json_kind(*v) == JSON_OBJECT) {
        struct json_value member;
        return json_len(*v) > json_get(*v, f->members->name, &member) ||
               is_given(*v, f->members, &member);
    }
    return f->is_required || !((json_string(*v, &text) && text.len == 0) ||
                               (f->takes_zero && json_f64(*v, &number) && number == 0));
}

enum shoal_err tool_fields_take(struct json_writer *w, const struct tool_field *fields,
                                struct json_value arguments, const struct tool_field *also,
                                bool fills, struct errbuf *why)
{
    struct json_value v;
    TRY(check_names(fields, arguments, also, why));
    json_begin_object(w);
    for (const struct tool_field *f = fields; f->name != NULL; f++) {
        if (f->own == TOOL_OWN_NONE && is_given(arguments, f, &v)) {
            json_key(w, f->name);
            const enum shoal_err rc = take_value(w, f->members, v, why);
            if (rc != SHOAL_OK) {
                return err_at(why, rc, "%s", f->name);
            }
        } else if (f->is_required) {
            return err_set(why, SHOAL_EINVAL, "the argument \"%s\" is missing", f->name);
        } else if (fills && f->preset != NULL) {
            json_member_raw(w, f->name, slice_from_str(f->preset));
        } else if (fills && f->fallback > 0 && f->own == TOOL_OWN_NONE) {
            json_member_u64(w, f->name, f->fallback);
        }
    }
    json_end_object(w);
    return SHOAL_OK;
}
