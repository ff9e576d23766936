/* A value must fit several schemas at once, its parts. Alternatives are multiplied out, and the
 * keywords of the parts that remain are intersected. Equal parts give the same node, which ends the
 * recursion of a schema that refers to itself. */
#include "base/hash.h"
#include "base/json/json_members.h"
#include "slm/schema/pattern.h"
#include "slm/schema/schema_node.h"

#include <math.h>
#include <string.h>

#define ITEMS_MAX 1000 /* A longer bound counts as this: llama.cpp drops those above 2000. */
#define NAME_BYTES_MAX 256
#define TOO_DEEP "it is nested over 100 levels deep, counting references"
#define LEN(array) (sizeof(array) / sizeof(*(array)))

struct schema_memo {
    struct schema_memo *next;
    uint64_t key[2];
    struct schema_node *node;
};

/* A keyword, the types that it speaks of, and whether a grammar can keep it. */
struct schema_keyword {
    const char *name;
    unsigned types;
    bool is_kept;
};

static const struct schema_keyword keywords[] = {
    { "properties", TYPE_OBJECT, true },
    { "required", TYPE_OBJECT, true },
    { "additionalProperties", TYPE_OBJECT, true },
    { "patternProperties", TYPE_OBJECT, true },
    { "propertyNames", TYPE_OBJECT, true },
    { "minProperties", TYPE_OBJECT, true },
    { "maxProperties", TYPE_OBJECT, true },
    { "dependencies", TYPE_OBJECT, false },
    { "dependentRequired", TYPE_OBJECT, false },
    { "dependentSchemas", TYPE_OBJECT, false },
    { "unevaluatedProperties", TYPE_OBJECT, false },
    { "items", TYPE_ARRAY, true },
    { "prefixItems", TYPE_ARRAY, true },
    { "minItems", TYPE_ARRAY, true },
    { "maxItems", TYPE_ARRAY, true },
    { "uniqueItems", TYPE_ARRAY, true },
    { "contains", TYPE_ARRAY, false },
    { "unevaluatedItems", TYPE_ARRAY, false },
    { "pattern", TYPE_STRING, true },
    { "format", TYPE_STRING, true },
    { "minLength", TYPE_STRING, true },
    { "maxLength", TYPE_STRING, true },
    { "minimum", TYPE_NUMBER, true },
    { "maximum", TYPE_NUMBER, true },
    { "exclusiveMinimum", TYPE_NUMBER, true },
    { "exclusiveMaximum", TYPE_NUMBER, true },
    { "multipleOf", TYPE_NUMBER, true },
    { "divisibleBy", TYPE_NUMBER, false },
    { "if", TYPE_ALL, false },
    { "$dynamicRef", TYPE_ALL, false },
    { "$recursiveRef", TYPE_ALL, false },
    { "extends", TYPE_ALL, false },
    { "disallow", TYPE_ALL, false },
};

static struct schema_node *make_node(struct schema_compiler *c, const struct schema_parts *parts,
                                     unsigned types);

/* --- reading keywords ------------------------------------------------------------------------- */

/* Returns false if the keyword is missing or has another kind, which is a failure. */
static bool get_keyword(struct schema_compiler *c, struct json_value schema, const char *keyword,
                        enum json_kind kind, struct json_value *out)
{
    const bool is_there = json_get(schema, keyword, out);
    if (is_there && json_kind(*out) != kind) {
        schema__cannot_keep(c, keyword, "its value is of the wrong type");
    }
    return is_there && json_kind(*out) == kind;
}

uint32_t schema__count(struct schema_compiler *c, struct json_value schema, const char *keyword,
                       uint32_t fallback)
{
    struct json_value v;
    double count = -1;
    if (!json_get(schema, keyword, &v)) {
        return fallback;
    }
    if (!json_f64(v, &count) || count < 0 || count != floor(count)) {
        schema__cannot_keep(c, keyword, "its value is no count");
        return fallback;
    }
    return count < SCHEMA_NO_MAX ? (uint32_t)count : SCHEMA_NO_MAX - 1;
}

static unsigned type_named(struct schema_compiler *c, struct json_value name)
{
    static const struct schema_keyword types[] = {
        { "null", TYPE_NULL, true },     { "boolean", TYPE_BOOLEAN, true },
        { "string", TYPE_STRING, true }, { "integer", TYPE_INTEGER, true },
        { "number", TYPE_NUMBER, true }, { "array", TYPE_ARRAY, true },
        { "object", TYPE_OBJECT, true },
    };
    struct slice text = { NULL, 0 };
    (void)json_string(name, &text);
    for (size_t i = 0; i < LEN(types); i++) {
        if (slice_is(text, types[i].name)) {
            return types[i].types;
        }
    }
    schema__cannot_keep(c, "type", "it names no type of JSON Schema");
    return TYPE_ALL;
}

unsigned schema__types(struct schema_compiler *c, struct json_value schema)
{
    struct json_value type;
    struct json_value name;
    unsigned types = 0;
    if (!json_get(schema, "type", &type)) {
        return TYPE_ALL;
    }
    if (json_kind(type) != JSON_ARRAY) {
        return type_named(c, type);
    }
    for (struct json_iter it = json_iter(type);
         schema__spend(c, 8) && json_next(&it, NULL, &name);) {
        types |= type_named(c, name);
    }
    return types;
}

static unsigned hex_digit(char c)
{
    return (unsigned)(c <= '9' ? c - '0' : (c | 0x20) - 'a' + 10) & 0xFU;
}

/* Goes from *v to the member that the next step of a JSON pointer in a URI names. */
static bool take_step(struct schema_compiler *c, struct slice *pointer, struct json_value *v)
{
    char name[NAME_BYTES_MAX];
    size_t len = 0;
    size_t at = 1;
    for (; at < pointer->len && pointer->data[at] != '/' && len < sizeof(name); at++) {
        name[len] = pointer->data[at];
        if (name[len] == '~' && at + 1 < pointer->len) {
            name[len] = pointer->data[++at] == '1' ? '/' : '~';
        } else if (name[len] == '%' && at + 2 < pointer->len) {
            name[len] = (char)(hex_digit(pointer->data[at + 1]) << 4 |
                               hex_digit(pointer->data[at + 2]));
            at += 2;
        }
        len++;
    }
    const bool is_step = pointer->data[0] == '/' && schema__spend(c, json_len(*v) + len);
    *pointer = slice_make(pointer->data + at, pointer->len - at);
    if (json_kind(*v) != JSON_ARRAY) {
        return is_step && json_get_slice(*v, slice_make(name, len), v);
    }
    char room[SLICE_DECIMAL_MAX];
    struct json_iter it = json_iter(*v);
    for (uint64_t i = 0; is_step && json_next(&it, NULL, v); i++) {
        if (slice_equal(slice_decimal(i, room), slice_make(name, len))) {
            return true;
        }
    }
    return false;
}

bool schema__follow(struct schema_compiler *c, struct json_value schema, struct json_value *out)
{
    struct json_value v;
    struct slice ref = { NULL, 0 };
    if (!get_keyword(c, schema, "$ref", JSON_STRING, &v) || !json_string(v, &ref)) {
        return false;
    }
    bool is_found = ref.len > 0 && ref.data[0] == '#';
    struct slice pointer = is_found ? slice_make(ref.data + 1, ref.len - 1) : ref;
    *out = c->root;
    while (is_found && pointer.len > 0) {
        is_found = take_step(c, &pointer, out);
    }
    if (!is_found) {
        schema__cannot_keep(c, "$ref", "it is no pointer to a part of this schema");
    }
    return is_found;
}

/* Returns whether the schema asks for more than its "$ref" and its "allOf" do. */
static bool has_own_keywords(struct json_value schema)
{
    static const char *const others[] = { "type", "enum", "const", "anyOf", "oneOf", "not" };
    struct json_value v;
    for (size_t i = 0; i < LEN(others) + LEN(keywords); i++) {
        if (json_get(schema, i < LEN(others) ? others[i] : keywords[i - LEN(others)].name, &v)) {
            return true;
        }
    }
    return false;
}

/* A mere reference is no part itself, so that all references to one schema share its node. */
static void add_part(struct schema_compiler *c, struct schema_parts *parts,
                     struct json_value schema)
{
    struct json_value v;
    bool is_true = true;
    if (json_bool(schema, &is_true) || !schema__spend(c, 64 * (1 + json_len(schema)))) {
        parts->is_false = parts->is_false || !is_true;
        return;
    }
    for (size_t i = 0; i < parts->len; i++) {
        if (memcmp(&parts->list[i], &schema, sizeof(schema)) == 0) {
            return;
        }
    }
    if (json_kind(schema) != JSON_OBJECT) {
        schema__fail(c, NULL, "a schema is an object or a boolean");
        return;
    }
    if (parts->len == SCHEMA_PARTS_MAX) {
        schema__fail(c, NULL, "over 32 schemas apply to one value, by allOf, anyOf or $ref");
        return;
    }
    if (c->nesting == SCHEMA_NESTING_MAX) {
        schema__fail(c, NULL, TOO_DEEP);
        return;
    }
    parts->list[parts->len] = schema;
    parts->len += has_own_keywords(schema);
    c->nesting++;
    if (schema__follow(c, schema, &v)) {
        add_part(c, parts, v);
    }
    if (get_keyword(c, schema, "allOf", JSON_ARRAY, &v)) {
        for (struct json_iter it = json_iter(v); schema__spend(c, 1) && json_next(&it, NULL, &v);) {
            add_part(c, parts, v);
        }
    }
    c->nesting--;
}

/* Returns the types that the keywords speak of. Fails for one that speaks of `types` and cannot be
 * kept. */
static unsigned check_keywords(struct schema_compiler *c, const struct schema_parts *parts,
                               unsigned types)
{
    struct json_value v;
    unsigned spoken = 0;
    for (size_t i = 0; i < parts->len; i++) {
        for (size_t k = 0; k < LEN(keywords); k++) {
            if (!json_get(parts->list[i], keywords[k].name, &v)) {
                continue;
            }
            spoken |= keywords[k].types == TYPE_ALL ? 0 : keywords[k].types;
            if (!keywords[k].is_kept && (keywords[k].types & types) != 0) {
                schema__cannot_keep(c, keywords[k].name, NULL);
            }
        }
    }
    return spoken;
}

/* --- objects ---------------------------------------------------------------------------------- */

/* Adds what one schema of an object asks of the value of a property. */
static void add_property_parts(struct schema_compiler *c, struct json_value object,
                               struct slice name, struct schema_parts *out)
{
    struct json_value all;
    struct json_value v;
    struct slice expression;
    bool is_named = json_get(object, "properties", &all) && schema__spend(c, json_len(all)) &&
                    json_get_slice(all, name, &v);
    if (is_named) {
        add_part(c, out, v);
    }
    if (get_keyword(c, object, "patternProperties", JSON_OBJECT, &all)) {
        for (struct json_iter it = json_iter(all);
             schema__spend(c, 1) && json_next(&it, &expression, &v);) {
            bool matches = false;
            if (pattern__search(expression, name, &c->work_left, &matches) != SHOAL_OK &&
                schema__spend(c, 0)) {
                schema__cannot_keep(c, "patternProperties", "an expression is not supported");
            }
            if (matches) {
                add_part(c, out, v);
                is_named = true;
            }
        }
    }
    if (!is_named && json_get(object, "additionalProperties", &v)) {
        add_part(c, out, v);
    }
}

static void add_name(struct schema_compiler *c, struct schema_node *object, struct slice name,
                     bool is_required)
{
    size_t at = 0;
    while (at < object->len && !slice_equal(object->members[at].name, name)) {
        at++;
    }
    if (name.len > NAME_BYTES_MAX) {
        schema__fail(c, "properties", "a name has over 256 bytes");
    }
    (void)schema__spend(c, at);
    object->len += at == object->len;
    object->members[at].name = name;
    object->members[at].is_required = object->members[at].is_required || is_required;
}

/* Returns an object with the properties that the parts name, still without their nodes. */
static struct schema_node *name_properties(struct schema_compiler *c,
                                           const struct schema_parts *parts)
{
    struct json_value all;
    struct json_value v;
    struct slice name;
    size_t len = 0;
    for (size_t i = 0; i < parts->len; i++) {
        len += get_keyword(c, parts->list[i], "properties", JSON_OBJECT, &all) ? json_len(all) : 0;
        len += get_keyword(c, parts->list[i], "required", JSON_ARRAY, &all) ? json_len(all) : 0;
    }
    struct schema_node *object = schema__node(c, SCHEMA_OBJECT, TYPE_OBJECT, len);
    for (size_t i = 0; i < 2 * parts->len; i++) {
        const bool is_required = i >= parts->len;
        if (!get_keyword(c, parts->list[i % parts->len], is_required ? "required" : "properties",
                         is_required ? JSON_ARRAY : JSON_OBJECT, &all)) {
            continue;
        }
        for (struct json_iter it = json_iter(all);
             c->rc == SHOAL_OK && json_next(&it, &name, &v);) {
            if (is_required && !json_string(v, &name)) {
                schema__fail(c, "required", "a name is no string");
            }
            add_name(c, object, name, is_required);
        }
    }
    return c->rc == SHOAL_OK ? object : NULL;
}

/* Fails unless every object of the node has names and a size that the parts allow. */
static void check_names(struct schema_compiler *c, const struct schema_parts *parts,
                        const struct schema_node *object)
{
    struct json_value names;
    size_t required = 0;
    for (size_t i = 0; object->kind == SCHEMA_OBJECT && i < object->len; i++) {
        required += object->members[i].is_required;
    }
    const size_t most = object->kind == SCHEMA_MAP ? SCHEMA_NO_MAX : object->len;
    for (size_t i = 0; i < parts->len; i++) {
        if (schema__count(c, parts->list[i], "minProperties", 0) > required) {
            schema__cannot_keep(c, "minProperties", NULL);
        }
        if (schema__count(c, parts->list[i], "maxProperties", SCHEMA_NO_MAX) < most) {
            schema__cannot_keep(c, "maxProperties", NULL);
        }
        if (json_get(parts->list[i], "propertyNames", &names) &&
            !(json_len(names) == 1 && json_has_string(names, "type", "string"))) {
            schema__cannot_keep(c, "propertyNames", NULL);
        }
    }
}

/* An object that names no properties takes any, unless it says that it has none. */
static struct schema_node *make_map(struct schema_compiler *c, const struct schema_parts *parts,
                                    struct schema_node *empty)
{
    struct schema_parts values = { .len = 0 };
    struct json_value v;
    bool is_closed = false;
    bool is_open = false;
    for (size_t i = 0; i < parts->len; i++) {
        is_closed = is_closed || json_get(parts->list[i], "properties", &v);
        if (json_get(parts->list[i], "patternProperties", &v) && json_len(v) > 0) {
            schema__cannot_keep(c, "patternProperties", "the object names no properties");
            is_open = true;
        } else if (json_get(parts->list[i], "additionalProperties", &v)) {
            add_part(c, &values, v);
            is_open = true;
        }
    }
    struct schema_node *value = is_closed && !is_open ? NULL : make_node(c, &values, TYPE_ALL);
    struct schema_node *map = value == NULL ? NULL : schema__node(c, SCHEMA_MAP, TYPE_OBJECT, 1);
    if (map == NULL) {
        return empty;
    }
    map->members[map->len++].node = value;
    return map;
}

static struct schema_node *make_object(struct schema_compiler *c, const struct schema_parts *parts)
{
    struct schema_node *object = name_properties(c, parts);
    if (object == NULL) {
        return NULL;
    }
    const struct slice outer = c->property;
    const size_t named = object->len;
    size_t optional = 0;
    bool is_possible = true;
    object->len = 0;
    for (size_t i = 0; i < named && is_possible; i++) {
        struct schema_member m = object->members[i];
        struct schema_parts value = { .len = 0 };
        c->property = m.name;
        for (size_t k = 0; k < parts->len; k++) {
            add_property_parts(c, parts->list[k], m.name, &value);
        }
        m.node = make_node(c, &value, TYPE_ALL);
        is_possible = c->rc == SHOAL_OK && (m.node != NULL || !m.is_required);
        object->members[object->len] = m;
        object->len += m.node != NULL;
        optional += !m.is_required;
    }
    c->property = outer;
    /* This is what llama.cpp needs for the rules of optional properties. */
    if (!is_possible || !schema__spend(c, optional * optional * (300 + 2 * optional))) {
        return NULL;
    }
    object = named == 0 ? make_map(c, parts, object) : object;
    check_names(c, parts, object);
    return object;
}

/* --- arrays ----------------------------------------------------------------------------------- */

/* Finds the list of schemas that an array has for its first items. */
static bool get_prefix(struct json_value schema, struct json_value *out)
{
    return (json_get(schema, "prefixItems", out) || json_get(schema, "items", out)) &&
           json_kind(*out) == JSON_ARRAY;
}

static struct schema_node *make_item(struct schema_compiler *c, const struct schema_parts *parts,
                                     size_t index)
{
    struct schema_parts item = { .len = 0 };
    struct json_value prefix;
    struct json_value v;
    for (size_t i = 0; i < parts->len; i++) {
        const bool has_items = json_get(parts->list[i], "items", &v);
        const bool is_list = has_items && json_kind(v) == JSON_ARRAY;
        if (get_prefix(parts->list[i], &prefix) && index < json_len(prefix)) {
            struct json_iter it = json_iter(prefix);
            for (size_t k = 0; k <= index; k++) {
                (void)json_next(&it, NULL, &v);
            }
            (void)schema__spend(c, index);
            add_part(c, &item, v);
        } else if (is_list ? json_get(parts->list[i], "additionalItems", &v) : has_items) {
            add_part(c, &item, v);
        }
    }
    return make_node(c, &item, TYPE_ALL);
}

static struct schema_node *make_array(struct schema_compiler *c, const struct schema_parts *parts)
{
    struct json_value v;
    uint32_t min = 0;
    uint32_t max = SCHEMA_NO_MAX;
    size_t prefix = 0;
    bool is_set = false;
    for (size_t i = 0; i < parts->len; i++) {
        const uint32_t low = schema__count(c, parts->list[i], "minItems", 0);
        const uint32_t high = schema__count(c, parts->list[i], "maxItems", SCHEMA_NO_MAX);
        min = low > min ? low : min;
        max = high < max ? high : max;
        prefix = get_prefix(parts->list[i], &v) && json_len(v) > prefix ? json_len(v) : prefix;
        is_set = is_set || json_is_true(parts->list[i], "uniqueItems");
    }
    if (is_set && max > 1) {
        schema__cannot_keep(c, "uniqueItems", NULL);
    }
    if (min > ITEMS_MAX || prefix > ITEMS_MAX) {
        schema__fail(c, min > ITEMS_MAX ? "minItems" : "prefixItems", "the limit is 1000");
    }
    max = max != SCHEMA_NO_MAX && max > ITEMS_MAX ? ITEMS_MAX : max;
    /* A tuple is written whole, and with no more items than it must have. */
    size_t len = prefix == 0 ? 1 : (prefix > min ? prefix : min);
    len = len < max ? len : max;
    struct schema_node *array = schema__node(c, SCHEMA_TUPLE, TYPE_ARRAY, len);
    if (array == NULL || min > max ||
        !schema__spend(c, (size_t)300 * (max == SCHEMA_NO_MAX ? min : max))) {
        return NULL;
    }
    while (array->len < len &&
           (array->members[array->len].node = make_item(c, parts, array->len)) != NULL) {
        array->len++;
    }
    const bool is_list = prefix == 0 && array->len == 1;
    array->kind = is_list ? SCHEMA_ARRAY : SCHEMA_TUPLE;
    array->min_items = min;
    array->max_items = max;
    return is_list || array->len >= min ? array : NULL;
}

/* --- values of any type ----------------------------------------------------------------------- */

/* Adds the value if it fits all parts. */
static void add_value(struct schema_compiler *c, const struct schema_parts *parts, size_t listed_by,
                      struct json_value value, struct schema_node *values)
{
    const unsigned type = schema__type_of(value);
    enum schema_verdict worst = VALUE_FITS;
    for (size_t i = 0; i < parts->len; i++) {
        const enum schema_verdict verdict = schema__judge(c, value, parts->list[i], i == listed_by);
        worst = verdict > worst ? verdict : worst;
    }
    if (worst == VALUE_VIOLATES) {
        return;
    }
    if (worst == VALUE_MAY_FIT ||
        (type >= TYPE_ARRAY && (check_keywords(c, parts, 0) & type) != 0)) {
        schema__cannot_keep(c, "enum", "other keywords limit its values");
    }
    values->members[values->len++].value = value;
    values->types |= type;
}

/* Returns the values of the list that are of these types and fit. Without `is_list` it is one. */
static struct schema_node *make_values(struct schema_compiler *c, const struct schema_parts *parts,
                                       size_t listed_by, struct json_value list, bool is_list,
                                       unsigned types)
{
    struct schema_node *values = schema__node(c, SCHEMA_VALUES, 0, is_list ? json_len(list) : 1);
    struct json_value v = list;
    struct json_iter it = json_iter(list);
    for (bool has_next = !is_list || json_next(&it, NULL, &v); has_next && c->rc == SHOAL_OK;
         has_next = is_list && json_next(&it, NULL, &v)) {
        if ((schema__type_of(v) & types) != 0) {
            add_value(c, parts, listed_by, v, values);
        }
    }
    return c->rc == SHOAL_OK && values->len > 0 ? values : NULL;
}

static void add_alternative(struct schema_node *all, struct schema_node *node)
{
    if (node != NULL) {
        all->members[all->len++].node = node;
        all->types |= node->types;
    }
}

static struct schema_node *end_union(struct schema_node *all)
{
    if (all->len == 1 && all->members[0].node->kind != SCHEMA_PENDING) {
        return all->members[0].node;
    }
    return all->len > 0 ? all : NULL;
}

/* Where no type is named, values have those that the keywords speak of. */
static struct schema_node *make_by_type(struct schema_compiler *c, const struct schema_parts *parts,
                                        unsigned types)
{
    struct json_value v;
    for (size_t i = 0; i < parts->len; i++) {
        const bool is_one = json_get(parts->list[i], "const", &v);
        if (is_one || get_keyword(c, parts->list[i], "enum", JSON_ARRAY, &v)) {
            struct schema_node *values = make_values(c, parts, is_one ? SIZE_MAX : i, v, !is_one,
                                                     types);
            (void)check_keywords(c, parts, values == NULL ? 0 : values->types);
            return values;
        }
    }
    const unsigned spoken = check_keywords(c, parts, types);
    if (types == TYPE_ALL && spoken == 0) {
        return schema__node(c, SCHEMA_ANY, TYPE_ALL, 0);
    }
    types = types == TYPE_ALL ? spoken : types;
    struct schema_node *all = schema__node(c, SCHEMA_UNION, 0, 5);
    if (all == NULL) {
        return NULL;
    }
    add_alternative(all, (types & TYPE_OBJECT) != 0 ? make_object(c, parts) : NULL);
    add_alternative(all, (types & TYPE_ARRAY) != 0 ? make_array(c, parts) : NULL);
    add_alternative(all, (types & TYPE_STRING) != 0 ? schema__string(c, parts) : NULL);
    add_alternative(all, (types & TYPE_NUMBER) != 0 ? schema__number(c, parts, types) : NULL);
    if ((types & (TYPE_NULL | TYPE_BOOLEAN)) != 0) {
        add_alternative(all, make_values(c, parts, SIZE_MAX, json_root(c->constants), true, types));
    }
    return end_union(all);
}

/* Multiplies out the branches that the part at `at` has under "anyOf" or "oneOf". */
static struct schema_node *make_branches(struct schema_compiler *c,
                                         const struct schema_parts *parts, size_t at,
                                         bool is_exclusive, struct json_value list, unsigned types)
{
    struct schema_node *all = schema__node(c, SCHEMA_UNION, 0, json_len(list));
    struct json_value branch;
    struct json_value other;
    for (struct json_iter it = json_iter(list);
         c->rc == SHOAL_OK && json_next(&it, NULL, &branch);) {
        struct schema_parts chosen = *parts;
        chosen.chosen[at] |= is_exclusive ? 2U : 1U;
        add_part(c, &chosen, branch);
        struct schema_node *node = make_node(c, &chosen, types);
        for (struct json_iter k = json_iter(list);
             is_exclusive && node != NULL && json_next(&k, NULL, &other);) {
            if (memcmp(&other, &branch, sizeof(branch)) != 0) {
                node = schema__without(c, node, other, "oneOf");
            }
        }
        add_alternative(all, node);
    }
    return c->rc == SHOAL_OK ? end_union(all) : NULL;
}

static struct schema_node *make_new(struct schema_compiler *c, const struct schema_parts *parts,
                                    unsigned types)
{
    struct json_value v;
    for (size_t i = 0; i < parts->len; i++) {
        types &= schema__types(c, parts->list[i]);
    }
    for (size_t i = 0; i < 2 * parts->len && types != 0; i++) {
        const bool is_exclusive = i % 2 == 1;
        if ((parts->chosen[i / 2] & (is_exclusive ? 2U : 1U)) == 0 &&
            get_keyword(c, parts->list[i / 2], is_exclusive ? "oneOf" : "anyOf", JSON_ARRAY, &v)) {
            return make_branches(c, parts, i / 2, is_exclusive, v, types);
        }
    }
    struct schema_node *node = types == 0 ? NULL : make_by_type(c, parts, types);
    for (size_t i = 0; i < parts->len && node != NULL; i++) {
        if (json_get(parts->list[i], "not", &v)) {
            node = schema__without(c, node, v, "not");
        }
    }
    return node;
}

static struct schema_node *make_node(struct schema_compiler *c, const struct schema_parts *parts,
                                     unsigned types)
{
    const uint64_t key[2] = { hash64(parts->list, parts->len * sizeof(*parts->list)),
                              hash64_seeded(parts->chosen, parts->len, types) };
    if (parts->is_false || !schema__spend(c, c->nodes_len / 4 + 64 * parts->len)) {
        return NULL;
    }
    for (const struct schema_memo *m = c->memos; m != NULL; m = m->next) {
        if (m->key[0] == key[0] && m->key[1] == key[1]) {
            if (m->node != NULL && m->node->kind == SCHEMA_PENDING) {
                m->node->is_recursive = true;
            }
            return m->node;
        }
    }
    if (c->nesting == SCHEMA_NESTING_MAX) {
        schema__fail(c, NULL, TOO_DEEP);
    }
    struct schema_memo *memo = schema__array(c, 1, sizeof(*memo));
    struct schema_node *pending = schema__node(c, SCHEMA_PENDING, TYPE_ALL, 0);
    if (memo == NULL || pending == NULL) {
        return NULL;
    }
    *memo = (struct schema_memo){ c->memos, { key[0], key[1] }, pending };
    c->memos = memo;
    c->nesting++;
    memo->node = make_new(c, parts, types);
    c->nesting--;
    if (pending->is_recursive && memo->node == NULL) {
        schema__fail(c, "$ref", "it refers to a schema that no value fits");
    } else if (pending->is_recursive) {
        const uint32_t id = pending->id;
        *pending = *memo->node;
        pending->id = id;
        memo->node = pending;
    }
    return c->rc == SHOAL_OK ? memo->node : NULL;
}

struct schema_node *schema__make(struct schema_compiler *c, unsigned types)
{
    struct schema_parts parts = { .len = 0 };
    add_part(c, &parts, c->root);
    return make_node(c, &parts, types);
}
