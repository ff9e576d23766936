/* Lists that are never closed, as old mail archives have them, nest as deep as the page is long.
 * What lies deeper than the rest of this room may recurse is put side by side here: an element that
 * is too deep loses its children, and these follow it. The text and its blocks stay in their order;
 * only that they lay in one another is forgotten. */
#include "text/parse/html.h"

struct level {
    GumboNode *node;
    unsigned next; /* child to come */
};

struct flattener {
    struct parse_heap *heap;
    struct level *path; /* from the root */
    size_t len;
    size_t cap;
    GumboVector side; /* what lay deeper than path[DOCUMENT_DEPTH_MAX - 1] */
};

static void enter(struct flattener *f, GumboNode *node)
{
    if (f->len == f->cap) {
        f->cap = f->cap == 0 ? 2 * DOCUMENT_DEPTH_MAX : 2 * f->cap;
        f->path = parse_heap__realloc(f->heap, f->path, f->cap * sizeof(*f->path));
    }
    f->path[f->len++] = (struct level){ .node = node };
}

static void put_aside(struct flattener *f, GumboNode *node)
{
    if (f->side.length == f->side.capacity) {
        f->side.capacity = f->side.capacity == 0 ? 16 : 2 * f->side.capacity;
        f->side.data = parse_heap__realloc(f->heap, f->side.data,
                                           f->side.capacity * sizeof(*f->side.data));
    }
    f->side.data[f->side.length++] = node;
}

static void leave(struct flattener *f)
{
    GumboNode *node = f->path[--f->len].node;
    if (f->len >= DOCUMENT_DEPTH_MAX) {
        node->v.element.children.length = 0;
    } else if (f->len == DOCUMENT_DEPTH_MAX - 1 && f->side.length > 0) {
        node->v.element.children = f->side;
        f->side = (GumboVector){ .data = NULL };
    }
}

void html__flatten(struct parse_heap *heap, GumboNode *root)
{
    struct flattener f = { .heap = heap };
    enter(&f, root);
    while (f.len > 0) {
        struct level *top = &f.path[f.len - 1];
        if (top->next == html__children(top->node)) {
            leave(&f);
            continue;
        }
        GumboNode *child = top->node->v.element.children.data[top->next++];
        if (f.len >= DOCUMENT_DEPTH_MAX) {
            put_aside(&f, child);
        }
        if (child->type != GUMBO_NODE_ELEMENT) {
            continue;
        }
        if (f.len >= DOCUMENT_DEPTH_MAX && html__is_left_out(child)) {
            child->v.element.children.length = 0;
            continue;
        }
        enter(&f, child);
    }
}
