/* Accordions and tabs hide content until a click shows it, and their labels are buttons. This
 * changes the tree so that both are read like other text.
 *
 * A panel is an element that a control names by its id, that follows a control, or that says what
 * it is. Menus and dialogs open by a click too; they are told by their roles and their links, and
 * stay hidden like all that no control opens. */
#include "text/parse/html.h"

#include "base/scan.h"

#include <stdlib.h>
#include <string.h>

struct fold_control {
    const char *id; /* of its panel */
    GumboNode *node;
};

struct unfolder {
    struct parse_heap *heap;
    struct fold_control *controls; /* by id */
    size_t len;
    size_t cap;
};

struct text_amount {
    size_t all;
    size_t linked;
};

static bool has_value(const GumboNode *element, const char *name, const char *value)
{
    return line_is(slice_from_str(html__attribute(element, name)), value);
}

static bool class_mentions(const GumboNode *element, const char *word)
{
    for (const char *at = html__attribute(element, "class"); *at != '\0'; at++) {
        if ((*at | 0x20) == word[0] && strncasecmp(at, word, strlen(word)) == 0) {
            return true;
        }
    }
    return false;
}

static bool toggles(const GumboNode *element, const char *what)
{
    return has_value(element, "data-toggle", what) || has_value(element, "data-bs-toggle", what);
}

static bool is_tab(const GumboNode *element)
{
    return has_value(element, "role", "tab") || toggles(element, "tab") || toggles(element, "pill");
}

static bool is_control(const GumboNode *element)
{
    if (html__attribute(element, "aria-haspopup")[0] != '\0' &&
        !has_value(element, "aria-haspopup", "false")) {
        return false;
    }
    return is_tab(element) || toggles(element, "collapse") ||
           html__attribute(element, "aria-expanded")[0] != '\0' ||
           class_mentions(element, "accordion") || class_mentions(element, "collapsible") ||
           class_mentions(element, "question") ||
           (html__is(element, GUMBO_TAG_BUTTON) &&
            html__attribute(element, "aria-controls")[0] != '\0');
}

static const char *panel_id(const GumboNode *control)
{
    static const char *const names[] = { "data-bs-target", "data-target", "href" };
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        const char *value = html__attribute(control, names[i]);
        if (value[0] == '#' && value[1] != '\0') {
            return value + 1;
        }
    }
    return html__attribute(control, "aria-controls");
}

static void find_controls(struct unfolder *u, GumboNode *node)
{
    if (node->type == GUMBO_NODE_ELEMENT && panel_id(node)[0] != '\0' && is_control(node)) {
        if (u->len == u->cap) {
            u->cap = u->cap == 0 ? 16 : 2 * u->cap;
            u->controls = parse_heap__realloc(u->heap, u->controls, u->cap * sizeof(*u->controls));
        }
        u->controls[u->len++] = (struct fold_control){ panel_id(node), node };
    }
    for (unsigned i = 0; i < html__children(node); i++) {
        find_controls(u, node->v.element.children.data[i]);
    }
}

static int compare_controls(const void *a, const void *b)
{
    return strcmp(((const struct fold_control *)a)->id, ((const struct fold_control *)b)->id);
}

/* --- changing the tree ---------------------------------------------------------------------- */

static void show(GumboNode *panel)
{
    GumboAttribute *a = gumbo_get_attribute(&panel->v.element.attributes, "aria-hidden");
    if (a != NULL) {
        a->name = "data-unfolded";
    }
    panel->parse_flags &= ~(unsigned)HTML_IS_UNSEEN;
}

static GumboNode *first_text(GumboNode *node)
{
    GumboNode *text = node->type == GUMBO_NODE_TEXT ? node : NULL;
    for (unsigned i = 0; text == NULL && i < html__children(node); i++) {
        text = first_text(node->v.element.children.data[i]);
    }
    return text;
}

/* The tabs stand in a row above all panels, so each panel gets a paragraph with its own label. */
static void label_panel(struct unfolder *u, GumboNode *panel, GumboNode *text)
{
    GumboVector *children = &panel->v.element.children;
    GumboNode *label = parse_heap__alloc(u->heap, sizeof(*label));
    void **nodes = parse_heap__alloc(u->heap, (children->length + 2) * sizeof(*nodes));
    *label = (GumboNode){ .type = GUMBO_NODE_ELEMENT, .parent = panel };
    label->v.element.tag = GUMBO_TAG_P;
    label->v.element.children = (GumboVector){ .data = nodes, .length = 1, .capacity = 1 };
    nodes[0] = text;
    nodes[1] = label;
    for (unsigned i = 0; i < children->length; i++) {
        nodes[i + 2] = children->data[i];
    }
    children->data = nodes + 1;
    children->capacity = ++children->length;
}

/* --- finding panels ------------------------------------------------------------------------- */

/* Returns the control that the element is, or that it holds as a heading holds its button. */
static GumboNode *control_in(GumboNode *element)
{
    for (unsigned i = 0; i < html__children(element); i++) {
        GumboNode *child = element->v.element.children.data[i];
        if (child->type == GUMBO_NODE_ELEMENT &&
            (html__attribute(child, "aria-expanded")[0] != '\0' ||
             html__is(child, GUMBO_TAG_BUTTON)) &&
            is_control(child)) {
            return child;
        }
    }
    return is_control(element) ? element : NULL;
}

static GumboNode *control_of(const struct unfolder *u, const GumboNode *panel, GumboNode *before)
{
    const struct fold_control wanted = { .id = html__attribute(panel, "id") };
    const struct fold_control *named = u->len == 0 ? NULL
                                                   : bsearch(&wanted, u->controls, u->len,
                                                             sizeof(wanted), compare_controls);
    if (named != NULL) {
        return named->node;
    }
    GumboNode *control = before == NULL ? NULL : control_in(before);
    return control != NULL && panel_id(control)[0] == '\0' && !is_tab(control) ? control : NULL;
}

static bool says_it_is_panel(const GumboNode *element)
{
    return has_value(element, "role", "tabpanel") || has_value(element, "hidden", "until-found") ||
           class_mentions(element, "tab-pane") || class_mentions(element, "tabcontent") ||
           class_mentions(element, "accordion");
}

static void unfold_panel(struct unfolder *u, GumboNode *panel, GumboNode *before)
{
    static const char *const roles[] = { "dialog", "alertdialog", "menu", "listbox", "tooltip" };
    GumboNode *control = control_of(u, panel, before);
    if ((control == NULL && !says_it_is_panel(panel)) ||
        WORD_IS_AMONG(slice_from_str(html__attribute(panel, "role")), roles)) {
        return;
    }
    show(panel);
    if (control == NULL || html__is_left_out(panel)) {
        return;
    }
    GumboNode *text = is_tab(control) ? first_text(control) : NULL;
    if (text != NULL) {
        label_panel(u, panel, text);
    } else if (html__is(control, GUMBO_TAG_BUTTON)) {
        control->v.element.tag = GUMBO_TAG_DIV;
    }
}

/* `before` is the element before this node in its parent, or NULL. */
static struct text_amount unfold(struct unfolder *u, GumboNode *node, GumboNode *before)
{
    struct text_amount amount = { .all = 0 };
    if (node->type != GUMBO_NODE_ELEMENT) {
        amount.all = node->type == GUMBO_NODE_TEXT ? strlen(node->v.text.text) : 0;
        return amount;
    }
    const GumboTag tag = node->v.element.tag;
    GumboNode *last = NULL;
    GumboNode *button = NULL;
    for (unsigned i = 0; i < html__children(node); i++) {
        GumboNode *child = node->v.element.children.data[i];
        const struct text_amount more = unfold(u, child, last);
        amount.all += more.all;
        amount.linked += tag == GUMBO_TAG_A ? more.all : more.linked;
        last = child->type == GUMBO_NODE_ELEMENT ? child : last;
        /* A button with all the text of a heading is a label, whatever script opens its panel. */
        button = more.all == 0                                                 ? button
                 : more.all == amount.all && html__is(child, GUMBO_TAG_BUTTON) ? child
                                                                               : NULL;
    }
    if (button != NULL && tag >= GUMBO_TAG_H1 && tag <= GUMBO_TAG_H6) {
        button->v.element.tag = GUMBO_TAG_SPAN;
    }
    if (amount.linked * 2 < amount.all) {
        unfold_panel(u, node, before);
    }
    return amount;
}

void html__unfold(struct parse_heap *heap, GumboNode *root)
{
    struct unfolder u = { .heap = heap };
    find_controls(&u, root);
    if (u.len > 0) {
        qsort(u.controls, u.len, sizeof(*u.controls), compare_controls);
    }
    (void)unfold(&u, root, NULL);
}
