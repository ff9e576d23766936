/* Words gather in the same walk as those of HTML, since a file may mix the two anywhere. Where a
 * node has raw HTML among its children, the HTML reader gets that, with a stand-in for each of the
 * other children, and calls back when it meets one. So an element may hold Markdown. */
#include "text/parse/markdown.h"

#include "base/scan.h"
#include "text/clean.h"
#include "text/parse/table_writer.h"
#include "text/render_html.h"
#include "text/styled.h"

static struct slice literal_of(cmark_node *node)
{
    const char *text = cmark_node_get_literal(node);
    return slice_from_str(text == NULL ? "" : text);
}

static void put_literals(cmark_node *node, struct buf *out)
{
    buf_append_slice(out, cmark_node_get_type(node) == CMARK_NODE_SOFTBREAK ? SLICE_LIT(" ")
                                                                            : literal_of(node));
    for (node = cmark_node_first_child(node); node != NULL; node = cmark_node_next(node)) {
        put_literals(node, out);
    }
}

static bool is_raw(cmark_node *node)
{
    const cmark_node_type type = cmark_node_get_type(node);
    return type == CMARK_NODE_HTML_BLOCK || type == CMARK_NODE_HTML_INLINE;
}

static bool is_block(cmark_node *node)
{
    return (cmark_node_get_type(node) & CMARK_NODE_TYPE_MASK) == CMARK_NODE_TYPE_BLOCK;
}

static bool is_table(cmark_node *node)
{
    return strcmp(cmark_node_get_type_string(node), "table") == 0;
}

/* Ends the words under way if the node is a block. It may be NULL. */
static void begin_at(struct html_walk *w, cmark_node *node)
{
    if (is_block(node)) {
        const uint32_t line = markdown__line(node);
        html__flush(w);
        w->place.line = line > 0 ? line : w->place.line;
    }
}

/* --- raw HTML ------------------------------------------------------------------------------- */

static void walk_stood_in(struct html_walk *w, void *node)
{
    markdown__walk(w, node);
    begin_at(w, cmark_node_next(node));
}

/* An end tag within a node may close an element that began before it. */
static void put_end_tags(cmark_node *node, struct buf *html)
{
    const char *tag = is_raw(node) ? line_trim(literal_of(node)).data : "";
    const char *end = strchr(tag, '>');
    if (end != NULL && tag[1] == '/') {
        buf_append(html, tag, (size_t)(end + 1 - tag));
    }
    for (cmark_node *child = cmark_node_first_child(node); child != NULL;
         child = cmark_node_next(child)) {
        put_end_tags(child, html);
    }
}

/* The tag tells a table around it whether it fits into a cell. The words count where an element
 * takes tags for text, as <textarea> does. */
static void put_stand_in(struct html_walk *w, cmark_node *node, struct buf *html, struct buf *list)
{
    const cmark_node_type type = cmark_node_get_type(node);
    const bool has_lines = type == CMARK_NODE_CODE_BLOCK || type == CMARK_NODE_HEADING ||
                           is_table(node);
    const char *tag = has_lines                 ? "pre"
                      : is_block(node)          ? "p"
                      : type == CMARK_NODE_LINK ? "a"
                                                : "span";
    const struct html_stand_in made = { .offset = html->len, .walk = walk_stood_in, .node = node };
    buf_append(list, &made, sizeof(made));
    w->line.len = 0;
    put_literals(is_block(node) || type == CMARK_NODE_IMAGE ? NULL : node, &w->line);
    buf_printf(html, "<%s>%s", tag, is_block(node) ? "x" : "");
    render_html_text(buf_slice(&w->line), " ", html);
    buf_printf(html, "</%s>", tag);
    if (is_block(node)) {
        put_end_tags(node, html);
    }
}

static void walk_mixed(struct html_walk *w, cmark_node *first)
{
    struct buf html;
    struct buf list;
    buf_init(&html, w->raw.max);
    buf_init(&list, w->raw.max);
    /* A field of a form counts only within a text (html_form.c). */
    buf_append_str(&html, is_block(first) &&
                                  cmark_node_get_type(cmark_node_parent(first)) != CMARK_NODE_ITEM
                              ? "<body>"
                              : "<body><label>");
    for (cmark_node *node = first; node != NULL; node = cmark_node_next(node)) {
        if (is_raw(node)) {
            buf_append_slice(&html, literal_of(node));
        } else if (cmark_node_get_type(node) == CMARK_NODE_TEXT) {
            render_html_text(literal_of(node), "\n", &html);
        } else {
            put_stand_in(w, node, &html, &list);
        }
    }
    html__keep_error(w, &html);
    html__keep_error(w, &list);
    begin_at(w, first);
    html__walk_raw(w, buf_slice(&html), &list);
    buf_release(&html);
    buf_release(&list);
}

static void walk_children(struct html_walk *w, cmark_node *node)
{
    for (cmark_node *child = cmark_node_first_child(node); child != NULL;
         child = cmark_node_next(child)) {
        if (is_raw(child)) {
            walk_mixed(w, child);
            return;
        }
        markdown__walk(w, child);
    }
}

/* --- words ---------------------------------------------------------------------------------- */

static void walk_inline(struct html_walk *w, cmark_node *node)
{
    switch (cmark_node_get_type(node)) {
    case CMARK_NODE_TEXT: /* fall through */
    case CMARK_NODE_CODE:
        w->breaks = line_is_blank(literal_of(node)) ? w->breaks : 0;
        styled_append(&w->raw, w->style, literal_of(node));
        break;
    case CMARK_NODE_SOFTBREAK: /* A line stays one only where that means something (lines.h). */
    case CMARK_NODE_LINEBREAK: html__break(w); break;
    case CMARK_NODE_LINK: {
        const struct html_link link = html__link_begin(w, cmark_node_get_url(node));
        walk_children(w, node);
        html__link_end(w, link);
        break;
    }
    case CMARK_NODE_IMAGE:
        w->line.len = 0;
        put_literals(node, &w->line);
        html__image(w, buf_slice(&w->line));
        break;
    default: {
        const unsigned outer = w->style;
        const bool is_struck = strcmp(cmark_node_get_type_string(node), "strikethrough") == 0;
        w->style |= is_struck ? STYLED_STRUCK : 0;
        walk_children(w, node);
        w->style = outer;
    }
    }
}

/* Leaves the words of a heading or a cell in w->line. Only between blocks. */
static struct slice take_words(struct html_walk *w, cmark_node *node, bool is_name)
{
    unsigned *mode = is_name ? &w->names : &w->cells;
    w->flat++;
    ++*mode;
    walk_children(w, node);
    --*mode;
    w->flat--;
    styled_resolve(&w->raw, 0);
    html__clean_words(w, buf_slice(&w->raw));
    w->raw.len = 0;
    return buf_slice(&w->line);
}

/* --- blocks --------------------------------------------------------------------------------- */

static void put_row(struct html_walk *w, cmark_node *node, struct table_writer *table)
{
    struct buf cells;
    struct buf texts;
    begin_at(w, node);
    struct input_row row = { .is_head = cmark_node_previous(node) == NULL, .place = w->place };
    buf_init(&cells, w->raw.max);
    buf_init(&texts, w->raw.max);
    for (cmark_node *child = cmark_node_first_child(node); child != NULL;
         child = cmark_node_next(child)) {
        cmark_node *first = cmark_node_first_child(child);
        const struct input_cell cell = { .text = take_words(w, child, row.is_head),
                                         .is_heading = row.is_head,
                                         .is_bold = cmark_node_get_type(first) ==
                                                        CMARK_NODE_STRONG &&
                                                    cmark_node_next(first) == NULL };
        buf_append(&cells, &cell, sizeof(cell));
        buf_append_slice(&texts, cell.text);
    }
    html__keep_error(w, &cells);
    html__keep_error(w, &texts);
    struct input_cell *list = (void *)cells.data;
    for (size_t at = 0; w->failed == SHOAL_OK && row.len < cells.len / sizeof(*list); row.len++) {
        list[row.len].text = buf_part(&texts, at, list[row.len].text.len);
        at += list[row.len].text.len;
    }
    row.cells = list;
    table_writer_row(table, &row);
    buf_release(&cells);
    buf_release(&texts);
}

static void put_table(struct html_walk *w, cmark_node *node)
{
    struct table_writer *table = table_writer_open(
        w->writer, &(struct input_table){ .prior = HEAD_RARE }, NULL);
    for (cmark_node *row = cmark_node_first_child(node); row != NULL; row = cmark_node_next(row)) {
        put_row(w, row, table);
    }
    table_writer_close(table);
}

static void put_code(struct html_walk *w, cmark_node *node)
{
    const char *info = cmark_node_get_fence_info(node);
    info += strspn(info, "{. ");
    w->line.len = 0;
    clean_line(slice_make(info, strcspn(info, " \t,{}")), &w->line);
    block_writer_place(w->writer, 0, w->place);
    block_writer_code(w->writer, literal_of(node), buf_slice(&w->line), NULL, 0);
}

/* The items are `first` and all behind it. */
static void put_list(struct html_walk *w, cmark_node *first, int number)
{
    w->writer->declares_lists = true;
    block_writer_list(w->writer);
    for (cmark_node *item = first; item != NULL; item = cmark_node_next(item)) {
        block_writer_item(w->writer, number == ITEM_BULLET ? number : number++);
        walk_children(w, item);
        html__flush(w);
        block_writer_close(w->writer);
    }
    block_writer_close(w->writer);
}

/* Returns the style of a paragraph of the top level that is all bold, or 0. A link is no title. */
static uint32_t bold_style(cmark_node *paragraph)
{
    bool is_bold = false, is_italic = false;
    cmark_node *node = cmark_node_first_child(paragraph);
    for (; node != NULL && cmark_node_next(node) == NULL; node = cmark_node_first_child(node)) {
        const cmark_node_type type = cmark_node_get_type(node);
        if (type == CMARK_NODE_LINK || type == CMARK_NODE_IMAGE) {
            return 0;
        }
        is_bold |= type == CMARK_NODE_STRONG;
        is_italic |= type == CMARK_NODE_EMPH;
    }
    return is_bold && cmark_node_get_type(cmark_node_parent(paragraph)) == CMARK_NODE_DOCUMENT
               ? STYLE(0, 1 + is_italic)
               : 0;
}

static void put_paragraph(struct html_walk *w, cmark_node *node)
{
    const size_t written = w->writer->text.len;
    const uint32_t style = bold_style(node);
    walk_children(w, node);
    if (style != 0) {
        html__flush(w);
    }
    if (style != 0 && w->writer->text.len > written) {
        block_writer_bold(w->writer, style);
    }
}

static void walk_block(struct html_walk *w, cmark_node *node)
{
    const cmark_node_type type = cmark_node_get_type(node);
    if (w->flat > 0) {
        styled_append(&w->raw, w->style, literal_of(node));
        walk_children(w, node);
    } else if (type == CMARK_NODE_HEADING) {
        html__heading(w, (unsigned)cmark_node_get_heading_level(node), take_words(w, node, true));
    } else if (type == CMARK_NODE_PARAGRAPH) {
        put_paragraph(w, node);
    } else if (type == CMARK_NODE_CODE_BLOCK) {
        put_code(w, node);
    } else if (type == CMARK_NODE_LIST) {
        const bool is_ordered = cmark_node_get_list_type(node) == CMARK_ORDERED_LIST;
        put_list(w, cmark_node_first_child(node),
                 is_ordered ? cmark_node_get_list_start(node) : ITEM_BULLET);
    } else if (is_table(node)) {
        put_table(w, node);
    } else if (type != CMARK_NODE_FOOTNOTE_DEFINITION) {
        walk_children(w, node);
    } else if (cmark_node_get_type(cmark_node_previous(node)) != type) {
        put_list(w, node, 1); /* cmark has moved all footnotes to the end. */
    }
}

void markdown__walk(struct html_walk *w, cmark_node *node)
{
    w->depth++;
    if (is_block(node)) {
        begin_at(w, node);
        walk_block(w, node);
        html__flush(w);
    } else {
        walk_inline(w, node);
    }
    w->depth--;
}
