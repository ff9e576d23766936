/* The functions named put_.. write keywords into a schema's object, which their caller has opened.
 * Recursion follows the types, which are constant. */
#include "base/json/json_schema.h"

#include "base/json/json_record.h"
#include "base/json/json_view.h"

#include <assert.h>
#include <ctype.h>
#include <stdio.h>
#include <string.h>

const struct json_type json_null_type = { .schema = "{\"type\":\"null\"}",
                                          .description = "Always null." };
const struct json_type json_object_type = { .schema = "{\"type\":\"object\"}" };

static void put_type(struct json_writer *w, const struct json_type *t, struct json_components *c);
static void put_object(struct json_writer *w, const struct json_type *t,
                       const struct json_key *variant, struct json_components *c);

/* --- components ------------------------------------------------------------------------------- */

static const char *find_name(const struct json_components *c, const struct json_type *t,
                             const struct json_key *variant)
{
    for (size_t i = 0; i < c->len; i++) {
        if (c->list[i].type == t && c->list[i].variant == variant) {
            return c->list[i].name;
        }
    }
    return NULL;
}

/* Appends the words of a text, each with a capital. */
static void append_words(char name[JSON_COMPONENT_NAME_MAX], const char *text)
{
    size_t len = strlen(name);
    for (size_t i = 0; text[i] != '\0'; i++) {
        const int letter = (unsigned char)text[i];
        if (isalnum(letter)) {
            assert(len + 1 < JSON_COMPONENT_NAME_MAX);
            name[len++] = (char)(i > 0 && isalnum((unsigned char)text[i - 1]) ? letter
                                                                              : toupper(letter));
        }
    }
    name[len] = '\0';
}

/* Returns the component's name, which is the one that it had if it is there already. */
static const char *add(struct json_components *c, const struct json_type *t,
                       const struct json_key *variant, const char *first, const char *second)
{
    const char *known = find_name(c, t, variant);
    if (known != NULL) {
        return known;
    }
    assert(c->len < JSON_COMPONENTS_MAX);
    struct json_component *added = &c->list[c->len++];
    *added = (struct json_component){ .type = t, .variant = variant };
    append_words(added->name, first);
    append_words(added->name, second);
    return added->name;
}

void json_components_add(struct json_components *c, const struct json_type *t, const char *first,
                         const char *second)
{
    if (t->name == NULL && t->in_full == NULL) {
        (void)add(c, t, NULL, first, second);
    }
}

static void put_reference(struct json_writer *w, const char *name)
{
    char reference[32 + JSON_COMPONENT_NAME_MAX];
    (void)snprintf(reference, sizeof(reference), "#/components/schemas/%s", name);
    json_member_str(w, "$ref", reference);
}

/* --- schemas that are given as text ----------------------------------------------------------- */

/* JSON Schema lets an object have any members unless it says otherwise. But generators of clients
 * take one that names none for an empty object. */
static void put_any_members(struct json_writer *w)
{
    json_member_bool(w, "additionalProperties", true);
}

static bool is_word_object(struct json_value v)
{
    struct slice word;
    return json_string(v, &word) && slice_is(word, "object");
}

/* Whether the schema allows an object, and says nothing of its members. */
static bool is_free_object(struct json_value schema)
{
    struct json_value kinds;
    struct json_value found;
    if (!json_get(schema, "type", &kinds) || json_get(schema, "properties", &found) ||
        json_get(schema, "additionalProperties", &found) ||
        json_get(schema, "maxProperties", &found)) {
        return false;
    }
    for (struct json_iter it = json_iter(kinds); json_next(&it, NULL, &found);) {
        if (is_word_object(found)) {
            return true;
        }
    }
    return is_word_object(kinds);
}

static void put_copy(struct json_writer *w, struct json_value schema);

static void write_copy(struct json_writer *w, struct json_value schema)
{
    json_begin_object(w);
    put_copy(w, schema);
    json_end_object(w);
}

/* `all` is an array or an object of schemas. */
static void write_copies(struct json_writer *w, struct json_value all)
{
    const bool has_names = json_kind(all) == JSON_OBJECT;
    struct slice name;
    struct json_value one;
    (has_names ? json_begin_object : json_begin_array)(w);
    for (struct json_iter it = json_iter(all); json_next(&it, &name, &one);) {
        if (has_names) {
            json_key_slice(w, name);
        }
        write_copy(w, one);
    }
    (has_names ? json_end_object : json_end_array)(w);
}

/* Copies a schema, and says of each free object in it that it has any members. */
static void put_copy(struct json_writer *w, struct json_value schema)
{
    struct slice key;
    struct json_value v;
    for (struct json_iter it = json_iter(schema); json_next(&it, &key, &v);) {
        json_key_slice(w, key);
        if (slice_is(key, "properties") || slice_is(key, "anyOf") || slice_is(key, "oneOf")) {
            write_copies(w, v);
        } else if (json_kind(v) == JSON_OBJECT &&
                   (slice_is(key, "items") || slice_is(key, "additionalProperties"))) {
            write_copy(w, v);
        } else {
            json_put_value(w, v);
        }
    }
    if (is_free_object(schema)) {
        put_any_members(w);
    }
}

/* A schema that stands alone stays short, since language models read it. */
static void put_text(struct json_writer *w, const char *schema, const struct json_components *c)
{
    const size_t len = strlen(schema);
    assert(len >= 2 && schema[0] == '{' && schema[len - 1] == '}');
    if (c == NULL || strstr(schema, "\"object\"") == NULL) {
        if (len > 2) {
            json_put_raw(w, slice_make(schema + 1, len - 2));
        }
        return;
    }
    struct json_doc *doc = NULL;
    const enum shoal_err rc = json_parse(slice_make(schema, len), &doc, NULL);
    assert(rc != SHOAL_EPARSE);
    if (rc != SHOAL_OK) {
        w->out->failed = rc;
        return;
    }
    put_copy(w, json_root(doc));
    json_free(doc);
}

/* --- keys ------------------------------------------------------------------------------------- */

/* Returns the type that a standard putter implies, unless the key names another. */
static const struct json_type *type_of(const struct json_key *key)
{
    static const struct {
        json_put_fn *put;
        const struct json_type *type;
    } standard[] = { { json_put_kept_bool, &json_bool_type },
                     { json_put_kept_u64, &json_u64_type },
                     { json_put_kept_number, &json_f32_type },
                     { json_put_kept_text, &json_slice_type } };
    for (size_t i = 0; key->type == NULL && i < sizeof(standard) / sizeof(standard[0]); i++) {
        if (standard[i].put == key->put) {
            return standard[i].type;
        }
    }
    assert(key->type != NULL && "a key with a taker of its own names its type");
    return key->type;
}

/* Generators of clients take an integer without a format for one of 32 bits. Validators outside
 * OpenAPI do not know the format. */
static void put_int64(struct json_writer *w, const struct json_components *c)
{
    if (c != NULL) {
        json_member_str(w, "format", "int64");
    }
}

/* JavaScript would round a larger bound, and no request comes near it. */
static void put_range(struct json_writer *w, const struct json_key *key,
                      const struct json_components *c)
{
    json_member_str(w, "type", "integer");
    json_member_u64(w, "minimum", key->min);
    if (key->max < UINT64_C(1) << 53) {
        json_member_u64(w, "maximum", key->max);
    }
    if (key->max > INT32_MAX) {
        put_int64(w, c);
    }
}

static void put_words(struct json_writer *w, const char *const *words, size_t len)
{
    json_member_str(w, "type", "string");
    json_key(w, "enum");
    json_begin_array(w);
    for (size_t i = 0; i < len && words[i] != NULL; i++) {
        json_put_str(w, words[i]);
    }
    json_end_array(w);
}

static void put_array(struct json_writer *w, const struct json_type *of, struct json_components *c)
{
    json_member_str(w, "type", "array");
    json_key(w, "items");
    json_schema_write(w, of, c);
}

/* The bounds of a string are those of its length. */
static bool is_whole_number(const struct json_key *key)
{
    return key->type != &json_slice_type && key->type != &json_str_type &&
           key->type != &json_chars_type;
}

static void put_value(struct json_writer *w, const struct json_key *key, struct json_components *c)
{
    if (key->form != JSON_VALUE && key->form != JSON_POINTER) {
        put_array(w, type_of(key), c);
    } else if (key->max > 0 && is_whole_number(key)) {
        put_range(w, key, c);
    } else if (key->type == NULL && key->put == json_put_kept_word) {
        const struct json_words *words = key->of;
        put_words(w, words->list, words->len);
    } else if (key->type == NULL && key->put == json_put_kept_record) {
        const struct json_table *table = key->of;
        const struct json_type record = { .keys = table->keys, .keys_len = table->keys_len };
        put_object(w, &record, NULL, c);
    } else {
        put_type(w, type_of(key), c);
    }
}

/* A record shows a null that it was given, unless its taker demands a value. */
static bool may_be_null(const struct json_type *t, const struct json_key *key)
{
    for (const char *const *name = t->required; name != NULL && *name != NULL; name++) {
        if (strcmp(*name, key->name) == 0) {
            return false;
        }
    }
    return key->if_empty == JSON_AS_NULL || (key->put != NULL && !json_key_is_view(key));
}

/* A key without a description has that of its type. The type of a list is that of one item. */
static const char *description_of(const struct json_key *key)
{
    const struct json_type *t = key->type;
    if (key->description != NULL || t == NULL ||
        (key->form != JSON_VALUE && key->form != JSON_POINTER)) {
        return key->description;
    }
    return t->description == NULL && t->in_full != NULL ? t->in_full->description : t->description;
}

static void put_description(struct json_writer *w, const char *text)
{
    if (text != NULL) {
        json_member_str(w, "description", text);
    }
}

static void write_property(struct json_writer *w, const struct json_type *t,
                           const struct json_key *key, struct json_components *c)
{
    json_key(w, key->name);
    json_begin_object(w);
    if (may_be_null(t, key)) {
        json_key(w, "anyOf");
        json_begin_array(w);
        json_begin_object(w);
        put_value(w, key, c);
        json_end_object(w);
        json_schema_write(w, &json_null_type, c);
        json_end_array(w);
    } else {
        put_value(w, key, c);
    }
    if (key->alias && key->description == NULL) {
        char text[128];
        (void)snprintf(text, sizeof(text), "Another name for `%s`.", key[-1].name);
        put_description(w, text);
    } else {
        put_description(w, description_of(key));
    }
    json_end_object(w);
}

/* --- objects ---------------------------------------------------------------------------------- */

/* A key that has neither taker nor type is one that requests are refused for. */
static void write_properties(struct json_writer *w, const struct json_type *t,
                             struct json_components *c)
{
    for (size_t i = 0; i < t->keys_len; i++) {
        const struct json_key *key = &t->keys[i];
        if (key->name == NULL) {
            write_properties(w, key->type, c);
        } else if (key->take != NULL || key->type != NULL) {
            write_property(w, t, key, c);
        }
    }
}

/* A key without a taker belongs to a reply, and is there unless it may be left out. */
static void write_required(struct json_writer *w, const struct json_type *t)
{
    for (size_t i = 0; i < t->keys_len; i++) {
        const struct json_key *key = &t->keys[i];
        const bool is_written = key->take == NULL && key->type != NULL &&
                                key->if_empty != JSON_LEFT_OUT;
        if (key->name == NULL && is_written) {
            write_required(w, key->type);
        } else if (key->required || is_written) {
            json_put_str(w, key->name);
        }
    }
    for (const char *const *name = t->required; name != NULL && *name != NULL; name++) {
        json_put_str(w, *name);
    }
}

/* The name of `variant` is the value of the member "type". It is NULL if the object has none. */
static void put_object(struct json_writer *w, const struct json_type *t,
                       const struct json_key *variant, struct json_components *c)
{
    json_member_str(w, "type", "object");
    if (t->keys_len == 0 && variant == NULL) {
        if (c != NULL && !t->is_closed) {
            put_any_members(w);
        }
        return;
    }
    json_key(w, "properties");
    json_begin_object(w);
    if (variant != NULL) {
        json_key(w, "type");
        json_begin_object(w);
        json_member_str(w, "const", variant->name);
        put_description(w, variant->description);
        json_end_object(w);
    }
    write_properties(w, t, c);
    json_end_object(w);
    json_key(w, "required");
    json_begin_array(w);
    if (variant != NULL) {
        json_put_str(w, "type");
    }
    write_required(w, t);
    json_end_array(w);
    if (t->is_closed) {
        json_member_bool(w, "additionalProperties", false);
    }
}

/* --- types ------------------------------------------------------------------------------------ */

/* The variants of a component are components too, so that generated clients have names for them. */
static void put_variants(struct json_writer *w, const struct json_type *t,
                         struct json_components *c)
{
    const char *name = c == NULL ? NULL : find_name(c, t, NULL);
    json_key(w, "oneOf");
    json_begin_array(w);
    for (size_t i = 0; i < t->variants_len; i++) {
        const struct json_key *variant = &t->variants[i];
        json_begin_object(w);
        if (name != NULL) {
            put_reference(w, add(c, t, variant, name, variant->name));
        } else {
            put_object(w, variant->type, variant, c);
        }
        json_end_object(w);
    }
    json_end_array(w);
}

static void put_definition(struct json_writer *w, const struct json_type *t,
                           struct json_components *c)
{
    if (t->schema != NULL) {
        put_text(w, t->schema, c);
        if (t == &json_u64_type) {
            put_int64(w, c);
        }
    } else if (t->bare != NULL) {
        put_value(w, t->bare, c);
    } else if (t->words != NULL) {
        put_words(w, t->words, SIZE_MAX);
    } else if (t->variants != NULL) {
        put_variants(w, t, c);
    } else if (t->any_of != NULL) {
        json_key(w, "anyOf");
        json_begin_array(w);
        for (const struct json_type *const *one = t->any_of; *one != NULL; one++) {
            json_schema_write(w, *one, c);
        }
        json_end_array(w);
    } else if (t->items != NULL) {
        put_array(w, t->items, c);
    } else if (t->values != NULL) {
        json_member_str(w, "type", "object");
        json_key(w, "additionalProperties");
        json_schema_write(w, t->values, c);
    } else {
        put_object(w, t, NULL, c);
    }
}

static void put_type(struct json_writer *w, const struct json_type *t, struct json_components *c)
{
    t = c != NULL && t->in_full != NULL ? t->in_full : t;
    if (c != NULL && t->name != NULL) {
        (void)add(c, t, NULL, t->name, "");
    }
    const char *name = c == NULL ? NULL : find_name(c, t, NULL);
    if (name != NULL) {
        put_reference(w, name);
    } else {
        put_definition(w, t, c);
    }
}

void json_schema_write(struct json_writer *w, const struct json_type *t, struct json_components *c)
{
    json_begin_object(w);
    put_type(w, t, c);
    json_end_object(w);
}

void json_components_write(struct json_writer *w, struct json_components *c)
{
    for (size_t i = 0; i < c->len; i++) { /* The list grows meanwhile. */
        const struct json_component *one = &c->list[i];
        json_key(w, one->name);
        json_begin_object(w);
        if (one->variant != NULL) {
            put_object(w, one->variant->type, one->variant, c);
        } else {
            put_definition(w, one->type, c);
            put_description(w, one->type->description);
        }
        json_end_object(w);
    }
}
