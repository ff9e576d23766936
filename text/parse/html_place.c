/* The line of the HTML on which a node stands. */
#include "text/parse/html.h"

/* Line ends before the first word. */
static uint32_t lines_before(const char *text)
{
    uint32_t lines = 0;
    for (; *text == ' ' || (*text >= '\t' && *text <= '\r'); text++) {
        lines += *text == '\n';
    }
    return lines;
}

void html__place(struct html_walk *w, const GumboNode *node)
{
    if (w->is_placed) {
        return;
    }
    w->place.line = node->type == GUMBO_NODE_ELEMENT
                        ? node->v.element.start_pos.line
                        : node->v.text.start_pos.line + lines_before(node->v.text.text);
}
