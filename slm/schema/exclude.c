/* "not" and "oneOf" forbid the values of a schema. A grammar can keep them where the values of a
 * node are sure to violate that schema, or where leaving out a part of the node makes it so. */
#include "slm/schema/schema_node.h"

#include <string.h>

#define PROOF_DEPTH_MAX 24

static bool violates(struct schema_compiler *c, const struct schema_node *node,
                     struct json_value schema, unsigned depth);

static const struct schema_member *find_member(struct schema_compiler *c,
                                               const struct schema_node *object,
                                               struct json_value name)
{
    struct slice text = { NULL, 0 };
    (void)json_string(name, &text);
    (void)schema__spend(c, object->len);
    for (size_t i = 0; i < object->len; i++) {
        if (slice_equal(object->members[i].name, text)) {
            return &object->members[i];
        }
    }
    return NULL;
}

static bool object_violates(struct schema_compiler *c, const struct schema_node *object,
                            struct json_value schema, unsigned depth)
{
    struct json_value all;
    struct json_value v;
    if (json_get(schema, "required", &all)) {
        for (struct json_iter it = json_iter(all); c->rc == SHOAL_OK && json_next(&it, NULL, &v);) {
            if (find_member(c, object, v) == NULL) {
                return true;
            }
        }
    }
    const bool has_patterns = json_get(schema, "patternProperties", &v);
    const bool has_names = json_get(schema, "properties", &all);
    for (size_t i = 0; i < object->len && schema__spend(c, has_names ? json_len(all) : 1); i++) {
        const struct schema_member *m = &object->members[i];
        if (m->is_required &&
            ((has_names && json_get_slice(all, m->name, &v)) ||
             (!has_patterns && json_get(schema, "additionalProperties", &v))) &&
            violates(c, m->node, v, depth)) {
            return true;
        }
    }
    return false;
}

/* Looks only at the keywords of the schema that do not combine others. */
static bool violates_own(struct schema_compiler *c, const struct schema_node *node,
                         struct json_value schema, unsigned depth)
{
    struct json_value v;
    /* A number with a fraction may be 1.0, which is an integer, too. */
    const unsigned types = node->types | ((node->types & TYPE_FRACTION) != 0 ? TYPE_INTEGER : 0);
    if ((schema__types(c, schema) & types) == 0) {
        return true;
    }
    if (node->kind == SCHEMA_VALUES) {
        return !(c->ignores_const && json_get(schema, "const", &v)) &&
               schema__judge(c, node->members[0].value, schema, false) == VALUE_VIOLATES;
    }
    if (json_get(schema, "enum", &v) && schema__spend(c, json_len(v))) {
        unsigned listed = 0;
        for (struct json_iter it = json_iter(v); json_next(&it, NULL, &v);) {
            listed |= (schema__type_of(v) & TYPE_NUMBER) != 0 ? TYPE_NUMBER : schema__type_of(v);
        }
        if ((listed & types) == 0) {
            return true;
        }
    }
    if (node->kind == SCHEMA_ARRAY) {
        return node->min_items > 0 && !json_get(schema, "prefixItems", &v) &&
               json_get(schema, "items", &v) && violates(c, node->members[0].node, v, depth);
    }
    return node->kind == SCHEMA_OBJECT && object_violates(c, node, schema, depth);
}

/* Returns whether all schemas of the list under the keyword are violated, or with `is_any` one. */
static bool violates_list(struct schema_compiler *c, const struct schema_node *node,
                          struct json_value schema, const char *keyword, bool is_any,
                          unsigned depth)
{
    struct json_value v;
    if (!json_get(schema, keyword, &v)) {
        return false;
    }
    for (struct json_iter it = json_iter(v); c->rc == SHOAL_OK && json_next(&it, NULL, &v);) {
        if (violates(c, node, v, depth) == is_any) {
            return is_any;
        }
    }
    return !is_any;
}

/* Returns one alternative of a union or one value of an enum, for which `room` may be used. */
static const struct schema_node *alternative(const struct schema_node *node, size_t at,
                                             struct schema_node *room)
{
    if (node->kind == SCHEMA_UNION) {
        return node->members[at].node;
    }
    *room = (struct schema_node){ .kind = SCHEMA_VALUES,
                                  .types = schema__type_of(node->members[at].value),
                                  .members = &node->members[at],
                                  .len = 1 };
    return room;
}

/* Returns true only if it is sure that no value of the node fits the schema. */
static bool violates(struct schema_compiler *c, const struct schema_node *node,
                     struct json_value schema, unsigned depth)
{
    struct json_value target;
    struct schema_node room;
    bool is_true = true;
    if (json_bool(schema, &is_true) || depth++ == PROOF_DEPTH_MAX ||
        !schema__spend(c, 16 * (1 + json_len(schema)))) {
        return !is_true;
    }
    if (node->kind == SCHEMA_UNION || (node->kind == SCHEMA_VALUES && node->len > 1)) {
        size_t at = 0;
        while (at < node->len && violates(c, alternative(node, at, &room), schema, depth)) {
            at++;
        }
        return at == node->len;
    }
    if (schema__follow(c, schema, &target)) {
        const bool is_violated = violates(c, node, target, depth);
        if (is_violated || c->ignores_beside) {
            return is_violated;
        }
    }
    return violates_own(c, node, schema, depth) ||
           violates_list(c, node, schema, "allOf", true, depth) ||
           violates_list(c, node, schema, "anyOf", false, depth) ||
           violates_list(c, node, schema, "oneOf", false, depth);
}

static struct schema_node *copy_node(struct schema_compiler *c, const struct schema_node *node)
{
    struct schema_node *copy = schema__node(c, node->kind, node->types, node->len);
    if (copy != NULL) {
        memcpy(copy->members, node->members, node->len * sizeof(*node->members));
        copy->len = node->len;
        copy->min_items = node->min_items;
        copy->max_items = node->max_items;
    }
    return copy;
}

/* Looks for an optional property without which the object violates the schema. */
static bool drop_property(struct schema_compiler *c, struct schema_node *object,
                          struct json_value schema)
{
    struct schema_member *all = object->members;
    const size_t len = object->len;
    for (size_t at = 0; at < len && schema__spend(c, len); at++) {
        const struct schema_member dropped = all[at];
        memmove(&all[at], &all[at + 1], (len - at - 1) * sizeof(*all));
        object->len = len - 1;
        if (!dropped.is_required && violates(c, object, schema, 0)) {
            return true;
        }
        memmove(&all[at + 1], &all[at], (len - at - 1) * sizeof(*all));
        all[at] = dropped;
        object->len = len;
    }
    return false;
}

/* Keeps the alternatives, or values, that do not fit the schema. */
static struct schema_node *filter(struct schema_compiler *c, struct schema_node *node,
                                  struct json_value schema, const char *keyword)
{
    struct schema_node room;
    size_t kept = 0;
    for (size_t i = 0; i < node->len; i++) {
        struct schema_member m = node->members[i];
        if (node->kind == SCHEMA_UNION) {
            m.node = schema__without(c, m.node, schema, keyword);
        }
        if (node->kind == SCHEMA_UNION ? m.node != NULL
                                       : violates(c, alternative(node, i, &room), schema, 0)) {
            node->members[kept++] = m;
        }
    }
    node->len = kept;
    return kept > 0 ? node : NULL;
}

struct schema_node *schema__without(struct schema_compiler *c, struct schema_node *node,
                                    struct json_value schema, const char *keyword)
{
    if (violates(c, node, schema, 0)) {
        return node;
    }
    if (json_len(schema) == 0) { /* Everything fits it. */
        return NULL;
    }
    struct schema_node *copy = copy_node(c, node);
    if (copy == NULL) {
        return NULL;
    }
    if (node->kind == SCHEMA_UNION || node->kind == SCHEMA_VALUES) {
        return filter(c, copy, schema, keyword);
    }
    if (node->kind == SCHEMA_OBJECT && drop_property(c, copy, schema)) {
        return copy;
    }
    if (node->kind == SCHEMA_ARRAY && node->min_items == 0) {
        copy->min_items = 1;
        if (violates(c, copy, schema, 0)) {
            return copy;
        }
    }
    schema__cannot_keep(c, keyword,
                        "types, constants or required properties do not set its "
                        "values apart");
    return c->rc == SHOAL_OK ? node : NULL;
}
