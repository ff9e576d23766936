#include "shard/field/field.h"

#include <stdio.h>

static const char *const type_names[] = {
    [FIELD_KEYWORD] = "keyword", [FIELD_INTEGER] = "integer",   [FIELD_FLOAT] = "float",
    [FIELD_BOOL] = "bool",       [FIELD_DATETIME] = "datetime", [FIELD_GEO] = "geo",
    [FIELD_UUID] = "uuid",       [FIELD_TEXT] = "text",
};

#define TYPES_LEN (sizeof(type_names) / sizeof(type_names[0]))

const char *field_type_name(enum field_type type)
{
    return (size_t)type < TYPES_LEN ? type_names[type] : NULL;
}

/* --- names ------------------------------------------------------------------------------------ */

static void put_key(struct buf *out, struct slice key)
{
    size_t plain = 0;
    while (plain < key.len && json_path_is_plain(key.data[plain])) {
        plain++;
    }
    if (key.len > 0 && plain == key.len) {
        (void)buf_append_slice(out, key);
        return;
    }
    (void)buf_append_char(out, '"');
    for (size_t i = 0; i < key.len; i++) {
        if (key.data[i] == '"' || key.data[i] == '\\') {
            (void)buf_append_char(out, '\\');
        }
        (void)buf_append_char(out, key.data[i]);
    }
    (void)buf_append_char(out, '"');
}

enum shoal_err field_name(const struct json_path *path, struct arena *arena, struct slice *out)
{
    struct buf text;
    /* Every byte may get a backslash, every key quotes, every index its leading zeros cut. */
    buf_init(&text, (size_t)4 * JSON_PATH_BYTES_MAX);
    for (size_t i = 0; i < path->len; i++) {
        const struct json_step *step = &path->steps[i];
        switch (step->kind) {
        case JSON_STEP_KEY:
            if (i > 0) {
                (void)buf_append_char(&text, '.');
            }
            put_key(&text, step->key);
            break;
        case JSON_STEP_INDEX: (void)buf_printf(&text, "[%u]", (unsigned)step->index); break;
        case JSON_STEP_EACH: (void)buf_append_str(&text, "[]"); break;
        }
    }
    return buf_keep(&text, arena, out) == SHOAL_OK ? SHOAL_OK : SHOAL_ENOMEM;
}

/* --- definitions ------------------------------------------------------------------------------ */

static enum shoal_err set_type(struct slice name, struct field *out, struct errbuf *why)
{
    for (size_t i = 1; i < TYPES_LEN; i++) {
        if (slice_is(name, type_names[i])) {
            out->type = (enum field_type)i;
            out->lookup = out->type == FIELD_INTEGER;
            out->range = out->type == FIELD_INTEGER;
            return SHOAL_OK;
        }
    }
    const int shown = name.len > 40 ? 40 : (int)name.len;
    return err_set(why, SHOAL_EPARSE,
                   "\"%.*s\" is no type of a field: keyword, integer, float, bool, datetime, geo, "
                   "uuid or text is expected",
                   shown, name.len > 0 ? name.data : "");
}

#define BIT(type) (1u << (type))
#define EVERY_TYPE (~0u)

/* Which types know a parameter, and whether it is a truth value. */
static const struct {
    const char *name;
    unsigned types;
    bool truth;
} parameters[] = {
    { "type", EVERY_TYPE, false },
    { "on_disk", EVERY_TYPE, true },
    { "memory", EVERY_TYPE, false },
    { "enable_hnsw", EVERY_TYPE, true },
    { "is_tenant", BIT(FIELD_KEYWORD) | BIT(FIELD_UUID), true },
    { "prefix", BIT(FIELD_KEYWORD), true },
    { "is_principal", BIT(FIELD_INTEGER) | BIT(FIELD_FLOAT) | BIT(FIELD_DATETIME), true },
    { "lookup", BIT(FIELD_INTEGER), true },
    { "range", BIT(FIELD_INTEGER), true },
};

#define PARAMETERS_LEN (sizeof(parameters) / sizeof(parameters[0]))

/* true, or {"type": "bm25"}. */
static enum shoal_err take_scoring(struct json_value v, struct field *out, struct errbuf *why)
{
    struct json_value type;
    struct slice name;
    if (json_kind(v) == JSON_NULL || json_bool(v, &out->scores)) {
        return SHOAL_OK;
    }
    out->scores = json_len(v) == 0 || (json_get(v, "type", &type) && json_string(type, &name) &&
                                       slice_is(name, "bm25"));
    return json_kind(v) == JSON_OBJECT && out->scores
               ? SHOAL_OK
               : err_set(why, SHOAL_EPARSE,
                         "scoring: true, false or {\"type\": \"bm25\"} is expected");
}

/* Earlier versions stored any value here, so one that names no array on the path is no error. */
static enum shoal_err take_nested(struct json_value v, struct arena *arena, struct field *out,
                                  struct errbuf *why)
{
    struct slice name;
    struct json_path array;
    out->nested_steps = 0;
    enum shoal_err rc = json_string(v, &name) ? json_path_parse(name, arena, &array, NULL)
                                              : SHOAL_EPARSE;
    rc = rc == SHOAL_OK ? json_path_each_element(&array, arena, &array) : rc;
    rc = rc == SHOAL_OK ? field_name(&array, arena, &name) : rc;
    if (rc == SHOAL_ENOMEM) {
        return err_set(why, rc, "out of memory for the definition of a field");
    }
    if (rc == SHOAL_OK && name.len < out->name.len && out->name.data[name.len] == '.' &&
        slice_equal(name, slice_make(out->name.data, name.len))) {
        out->nested_steps = (uint8_t)(out->path.len - array.len);
    }
    return SHOAL_OK;
}

static enum shoal_err take_parameter(struct slice key, struct json_value v, struct arena *arena,
                                     struct field *out, struct errbuf *why)
{
    enum shoal_err rc;
    if (out->type == FIELD_TEXT && text_rules_take(&out->text, key, v, arena, &rc, why)) {
        if (slice_is(key, "phrase_matching")) {
            (void)json_bool(v, &out->phrases);
        }
        return rc;
    }
    if (out->type == FIELD_TEXT && slice_is(key, "scoring")) {
        return take_scoring(v, out, why);
    }
    if (slice_is(key, "nested")) {
        return take_nested(v, arena, out, why);
    }
    for (size_t i = 0; i < PARAMETERS_LEN; i++) {
        if (!slice_is(key, parameters[i].name) || (parameters[i].types & BIT(out->type)) == 0) {
            continue;
        }
        bool yes = true;
        if (json_kind(v) != JSON_NULL && parameters[i].truth && !json_bool(v, &yes)) {
            return err_set(why, SHOAL_EPARSE, "%s: true or false is expected", parameters[i].name);
        }
        if (slice_is(key, "lookup")) {
            out->lookup = yes;
        } else if (slice_is(key, "range")) {
            out->range = yes;
        } else if (slice_is(key, "prefix")) {
            out->prefixes = yes && json_kind(v) != JSON_NULL;
        } else if (slice_is(key, "is_tenant")) {
            out->tenant = yes && json_kind(v) != JSON_NULL;
        }
        return SHOAL_OK;
    }
    const int shown = key.len > 40 ? 40 : (int)key.len;
    return err_set(why, SHOAL_EPARSE, "a field of type %s has no parameter \"%.*s\"",
                   field_type_name(out->type), shown, key.len > 0 ? key.data : "");
}

static enum shoal_err take_object(struct json_value v, struct arena *arena, struct field *out,
                                  struct errbuf *why)
{
    struct json_value type;
    struct slice text;
    if (!json_get(v, "type", &type) || !json_string(type, &text)) {
        return err_set(why, SHOAL_EPARSE, "a type's name, or an object with \"type\", is expected");
    }
    enum shoal_err rc = set_type(text, out, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    struct json_iter it = json_iter(v);
    struct slice key;
    struct json_value member;
    while (json_next(&it, &key, &member)) {
        rc = take_parameter(key, member, arena, out, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    if (out->type == FIELD_INTEGER && !out->lookup && !out->range) {
        return err_set(why, SHOAL_EVALIDATION,
                       "Validation error: the 'lookup' and 'range' capabilities can't be both "
                       "disabled");
    }
    return SHOAL_OK;
}

static enum shoal_err take_schema(struct slice schema, struct arena *arena, struct field *out,
                                  struct errbuf *why)
{
    struct json_doc *doc = NULL;
    struct slice text;
    if (schema.len > FIELD_SCHEMA_MAX) {
        return err_set(why, SHOAL_ETOOBIG, "a definition of %zu bytes: at most %u", schema.len,
                       FIELD_SCHEMA_MAX);
    }
    /* Most are the name of a type, and each filter reads those of its fields. */
    if (schema.len > 2 && schema.data[0] == '"' && schema.data[schema.len - 1] == '"' &&
        set_type(slice_make(schema.data + 1, schema.len - 2), out, NULL) == SHOAL_OK) {
        return SHOAL_OK;
    }
    enum shoal_err rc = json_parse(schema, &doc, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const struct json_value root = json_root(doc);
    rc = json_string(root, &text) ? set_type(text, out, why) : take_object(root, arena, out, why);
    json_free(doc);
    return rc;
}

static enum shoal_err take_path(struct slice path, struct arena *arena, struct field *out,
                                struct errbuf *why)
{
    struct field f = { .number = 0 };
    *out = f;
    const enum shoal_err rc = json_path_parse(path, arena, &f.path, why);
    if (rc != SHOAL_OK && rc != SHOAL_ENOMEM) {
        return rc;
    }
    if (rc == SHOAL_ENOMEM || field_name(&f.path, arena, &f.name) != SHOAL_OK) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for the definition of a field");
    }
    if (f.name.len > FIELD_NAME_MAX) {
        return err_set(why, SHOAL_EVALIDATION, "field_name has %zu bytes: at most %d", f.name.len,
                       FIELD_NAME_MAX);
    }
    f.single = json_path_is_single(&f.path);
    *out = f;
    return SHOAL_OK;
}

enum shoal_err field_define(struct slice path, struct slice schema, struct arena *arena,
                            struct field *out, struct errbuf *why)
{
    enum shoal_err rc = take_path(path, arena, out, why);
    out->schema = schema;
    return rc == SHOAL_OK ? take_schema(schema, arena, out, why) : rc;
}

/* The definition as it will be kept: printed anew, without blanks. */
static enum shoal_err copy_schema(struct json_value v, struct arena *arena, struct slice *out,
                                  struct errbuf *why)
{
    struct buf text;
    buf_init(&text, FIELD_SCHEMA_MAX);
    enum shoal_err rc = json_print(v, &text);
    const char *copy = rc == SHOAL_OK ? arena_strndup(arena, text.data, text.len) : NULL;
    *out = slice_make(copy, copy == NULL ? 0 : text.len);
    buf_release(&text);
    if (rc == SHOAL_ETOOBIG) {
        return err_set(why, rc, "a definition of more than %u bytes", FIELD_SCHEMA_MAX);
    }
    return copy != NULL ? SHOAL_OK
                        : err_set(why, SHOAL_ENOMEM, "out of memory for the definition of a field");
}

static enum shoal_err take_members(struct json_value root, bool defined, struct arena *arena,
                                   struct field *out, struct errbuf *why)
{
    struct json_value member;
    struct slice path;
    if (!json_get(root, "field_name", &member) || !json_string(member, &path)) {
        return err_set(why, SHOAL_EPARSE, "field_name: a path is expected");
    }
    const char *copy = arena_strndup(arena, path.data, path.len);
    if (copy == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for the definition of a field");
    }
    path.data = copy;
    if (!defined) {
        return take_path(path, arena, out, why);
    }
    struct slice schema;
    if (!json_get(root, "field_schema", &member)) {
        return err_set(why, SHOAL_EPARSE,
                       "field_schema: a type's name, or an object with \"type\", "
                       "is expected");
    }
    enum shoal_err rc = copy_schema(member, arena, &schema, why);
    return rc == SHOAL_OK ? field_define(path, schema, arena, out, why) : rc;
}

enum shoal_err field_define_json(struct slice json, bool defined, struct arena *arena,
                                 struct field *out, struct errbuf *why)
{
    struct json_doc *doc = NULL;
    *out = (struct field){ .number = 0 };
    enum shoal_err rc = json_parse(json, &doc, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = take_members(json_root(doc), defined, arena, out, why);
    json_free(doc);
    return rc;
}

bool field_equal(const struct field *a, const struct field *b)
{
    return slice_equal(a->name, b->name) && slice_equal(a->schema, b->schema) &&
           a->spelled == b->spelled && a->text.age == b->text.age;
}
