/* llama.cpp follows every reading of the text so far, and a token costs the square of their number.
 * Alternatives that begin alike are read side by side, so that nesting them multiplies the
 * readings. The width of a node bounds how many it has at once. */
#include "slm/schema/schema_node.h"

#define WIDTH_MAX 2048
#define SCALAR_WIDTH 4
#define ANY_WIDTH 12

static bool may_nest(const struct schema_node *node)
{
    return (node->types & (TYPE_ARRAY | TYPE_OBJECT)) != 0;
}

static bool have_no_common_value(struct schema_compiler *c, const struct schema_node *a,
                                 const struct schema_node *b)
{
    if (a->kind != SCHEMA_VALUES || b->kind != SCHEMA_VALUES ||
        !schema__spend(c, 4 * a->len * b->len)) {
        return false;
    }
    for (size_t i = 0; i < a->len * b->len; i++) {
        if (schema__compare(a->members[i / b->len].value, b->members[i % b->len].value) !=
            VALUE_VIOLATES) {
            return false;
        }
    }
    return true;
}

static const struct schema_member *next_required(const struct schema_node *object, size_t *at)
{
    while (*at < object->len && !object->members[*at].is_required) {
        (*at)++;
    }
    return *at < object->len ? &object->members[(*at)++] : NULL;
}

/* Returns whether two objects may still be read side by side within an object or array of theirs.
 * The required properties are written first. */
static bool nest_alike(struct schema_compiler *c, const struct schema_node *a,
                       const struct schema_node *b)
{
    size_t at[2] = { 0, 0 };
    for (;;) {
        const struct schema_member *x = next_required(a, &at[0]);
        const struct schema_member *y = next_required(b, &at[1]);
        if (x == NULL || y == NULL) {
            break;
        }
        if (!slice_equal(x->name, y->name) || have_no_common_value(c, x->node, y->node)) {
            return false;
        }
        if (may_nest(x->node) && may_nest(y->node)) {
            return true;
        }
    }
    for (size_t i = 0; i < a->len && schema__spend(c, b->len); i++) {
        for (size_t k = 0; k < b->len && may_nest(a->members[i].node); k++) {
            if (may_nest(b->members[k].node) &&
                slice_equal(a->members[i].name, b->members[k].name)) {
                return true;
            }
        }
    }
    return false;
}

static bool overlap(struct schema_compiler *c, const struct schema_node *a,
                    const struct schema_node *b)
{
    if (a->kind == SCHEMA_OBJECT && b->kind == SCHEMA_OBJECT) {
        return nest_alike(c, a, b);
    }
    return (a->types & b->types & (TYPE_ARRAY | TYPE_OBJECT)) != 0;
}

/* Returns the readings of a node before any of its objects or arrays has begun another. */
static size_t outer_width(struct schema_compiler *c, const struct schema_node *node, unsigned depth)
{
    size_t width = node->kind == SCHEMA_VALUES ? node->len : SCALAR_WIDTH;
    if (depth == SCHEMA_NESTING_MAX || !schema__spend(c, node->len)) {
        return WIDTH_MAX + 1;
    }
    for (size_t i = 0; i < node->len && width <= WIDTH_MAX; i++) {
        if (node->kind == SCHEMA_UNION) {
            width += outer_width(c, node->members[i].node, depth + 1);
        } else if (node->kind == SCHEMA_OBJECT) {
            width += !node->members[i].is_required;
        }
    }
    return node->kind == SCHEMA_ANY ? ANY_WIDTH : width;
}

static size_t find_width(struct schema_compiler *c, const struct schema_node *node)
{
    size_t width = outer_width(c, node, 0);
    for (size_t i = 0; i < node->len && node->kind != SCHEMA_VALUES && c->rc == SHOAL_OK; i++) {
        const struct schema_node *a = node->members[i].node;
        size_t together = a->width;
        for (size_t k = 0; k < node->len && node->kind == SCHEMA_UNION && may_nest(a); k++) {
            const struct schema_node *b = node->members[k].node;
            together += k != i && schema__spend(c, 4) && overlap(c, a, b) ? b->width : 0;
        }
        width = together > width ? together : width;
    }
    return width;
}

void schema__check_ambiguity(struct schema_compiler *c, struct schema_node *list)
{
    for (bool has_grown = true; has_grown && c->rc == SHOAL_OK;) {
        has_grown = false;
        for (struct schema_node *node = list; node != NULL; node = node->next) {
            const size_t width = find_width(c, node);
            if (width > WIDTH_MAX) {
                const bool is_enum = node->kind == SCHEMA_VALUES;
                schema__fail(
                    c, is_enum ? "enum" : "anyOf",
                    is_enum ? "it has over 2048 values"
                            : "over 2048 alternatives are open at once; let objects begin with a "
                              "required constant that sets them apart");
                return;
            }
            has_grown = has_grown || width > node->width;
            node->width = (uint32_t)width;
        }
    }
}
