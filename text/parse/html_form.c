/* Forms: what somebody ticked, typed or chose. Fields that lie loose in a page are its controls,
 * such as the switch of a menu, and say nothing. */
#include "text/parse/html.h"

#include "base/scan.h"

#include <string.h>

#define ANCESTORS_MAX 6 /* between a field and its form, item or cell */

static bool has_attribute(const GumboNode *element, const char *name)
{
    return gumbo_get_attribute(&element->v.element.attributes, name) != NULL;
}

static struct slice type_of(const GumboNode *input)
{
    const char *type = html__attribute(input, "type");
    return type[0] == '\0' ? SLICE_LIT("text") : slice_from_str(type);
}

static bool is_box(const GumboNode *node)
{
    static const char *const types[] = { "checkbox", "radio" };
    return html__is(node, GUMBO_TAG_INPUT) && WORD_IS_AMONG(type_of(node), types);
}

static const char *first_text(const GumboNode *node)
{
    return html__children(node) > 0 && html__child(node, 0)->type == GUMBO_NODE_TEXT
               ? html__child(node, 0)->v.text.text
               : "";
}

/* Returns "" for a password, a search, a button, and a field that is empty. */
static const char *typed_value(const GumboNode *node)
{
    static const char *const types[] = { "text", "number", "date",  "time",          "tel",
                                         "url",  "email",  "month", "datetime-local" };
    if (html__is(node, GUMBO_TAG_TEXTAREA)) {
        return first_text(node);
    }
    const bool is_typed = html__is(node, GUMBO_TAG_INPUT) && WORD_IS_AMONG(type_of(node), types);
    return is_typed ? html__attribute(node, "value") : "";
}

static unsigned count_answers(const GumboNode *node, unsigned depth)
{
    unsigned count = typed_value(node)[0] != '\0';
    if (is_box(node) && has_attribute(node, "checked")) {
        count += strcasecmp(html__attribute(node, "type"), "radio") == 0 ? 2 : 1;
    }
    for (unsigned i = 0; depth > 0 && i < html__children(node); i++) {
        count += count_answers(html__child(node, i), depth - 1);
    }
    return count;
}

/* A single value is the hint of a search field, and a single box is that of a login; a radio
 * button answers for its whole group. */
bool html__is_filled_in(const GumboNode *node)
{
    return count_answers(node, ANCESTORS_MAX) > 1;
}

static bool is_in_text(const GumboNode *field)
{
    static const GumboTag tags[] = { GUMBO_TAG_FORM, GUMBO_TAG_FIELDSET, GUMBO_TAG_LABEL,
                                     GUMBO_TAG_LI,   GUMBO_TAG_TD,       GUMBO_TAG_P };
    const GumboNode *node = field->parent;
    for (unsigned up = 0; up < ANCESTORS_MAX && node != NULL; up++, node = node->parent) {
        for (size_t i = 0; i < sizeof(tags) / sizeof(tags[0]); i++) {
            if (html__is(node, tags[i])) {
                return true;
            }
        }
    }
    return false;
}

static void put_chosen(struct html_walk *w, const GumboNode *node)
{
    if (html__is(node, GUMBO_TAG_OPTION) && has_attribute(node, "selected")) {
        buf_printf(&w->raw, " %s ", first_text(node));
    }
    for (unsigned i = 0; i < html__children(node); i++) {
        put_chosen(w, html__child(node, i));
    }
}

/* Notion draws a box by a class. Evernote has an element for it, or a style of the item. */
bool html__drawn_box(struct html_walk *w, const GumboNode *node)
{
    const GumboStringPiece tag = node->v.element.original_tag;
    const char *class = html__attribute(node, "class");
    const bool begins_item = node->index_within_parent == 0 && html__is(node->parent, GUMBO_TAG_LI);
    const char *item = begins_item ? html__attribute(node->parent, "style") : "";
    if (strncmp(class, "checkbox checkbox-o", strlen("checkbox checkbox-o")) != 0 &&
        strstr(item, "--en-checked:") == NULL &&
        !line_begins(slice_make(tag.data, tag.length), "<en-todo")) {
        return false;
    }
    const bool is_ticked = strstr(class, "checkbox-on") != NULL ||
                           strstr(item, "checked:true") != NULL ||
                           strcmp(html__attribute(node, "checked"), "true") == 0;
    buf_append_str(&w->raw, is_ticked ? " ☒ " : " ☐ ");
    html__walk_children(w, node);
    return true;
}

void html__field(struct html_walk *w, const GumboNode *node)
{
    if (!is_in_text(node)) {
        return;
    }
    if (is_box(node)) {
        buf_append_str(&w->raw, has_attribute(node, "checked") ? " ☒ " : " ☐ ");
    } else if (typed_value(node)[0] != '\0') {
        buf_printf(&w->raw, " %s ", typed_value(node));
    } else {
        put_chosen(w, node);
    }
}
