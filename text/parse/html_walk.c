/* Text gathers in `raw` until a block element begins or ends; then it is cleaned and becomes a
 * block. A label (a term of a definition list, the name of a note) waits for
 * the block it stands before. In flat mode no block ends: what would be one is a word's end. */
#include "text/parse/html.h"

#include "base/scan.h"
#include "text/clean.h"
#include "text/styled.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#define BREAK '\x1E' /* stands for <br> in raw: a record's end in ASCII */
#define LIST_START_MAX 1000000

/* --- blocks --------------------------------------------------------------------------------- */

void html__clean_words(struct html_walk *w, struct slice rest)
{
    w->line.len = 0;
    while (rest.len > 0) {
        size_t line = w->line.len;
        buf_append_str(&w->line, line > 0 ? "\n" : "");
        size_t begin = w->line.len;
        clean_line(line_take(&rest, BREAK), &w->line);
        w->line.len = w->line.len > begin ? w->line.len : line;
    }
}

static void flush_line(struct html_walk *w)
{
    html__clean_words(w, buf_slice(&w->raw));
    if (!clean_says_something(buf_slice(&w->line))) {
        return;
    }
    block_writer_paragraph(w->writer,
                           &(struct written_paragraph){ .text = buf_slice(&w->line),
                                                        .name = buf_slice(&w->label),
                                                        .place = w->place,
                                                        .counts_lines = w->is_markdown });
    w->label.len = 0;
}

static void flush_lines(struct html_walk *w)
{
    w->line.len = 0;
    clean_lines(buf_slice(&w->raw), &w->line);
    block_writer_place(w->writer, 0, w->place);
    block_writer_code(w->writer, buf_slice(&w->line), SLICE_LIT(""), NULL, 0);
}

void html__flush(struct html_walk *w)
{
    w->breaks = 0;
    if (w->flat > 0) {
        buf_append_char(&w->raw, w->cells > 0 ? BREAK : ' ');
        return;
    }
    w->blocks++;
    styled_resolve(&w->raw, 0);
    if (w->raw.len > 0) {
        if (w->pre > 0) {
            flush_lines(w);
        } else {
            flush_line(w);
        }
    }
    w->raw.len = 0;
}

/* Returns the raw words of the children, which last until the walk goes on. */
static struct slice take_raw(struct html_walk *w, const GumboNode *node)
{
    size_t begin = w->raw.len;
    w->flat++;
    html__walk_children(w, node);
    w->flat--;
    assert(w->raw.len >= begin); /* within a line nothing is flushed */
    styled_resolve(&w->raw, begin);
    const struct slice words = line_from(buf_slice(&w->raw), begin);
    w->raw.len = begin;
    return words;
}

void html__flat(struct html_walk *w, const GumboNode *node, struct buf *out)
{
    clean_line(take_raw(w, node), out);
}

void html__cell(struct html_walk *w, const GumboNode *cell, struct buf *out)
{
    w->cells++;
    html__clean_words(w, take_raw(w, cell));
    w->cells--;
    buf_append_slice(out, buf_slice(&w->line));
}

/* --- elements ------------------------------------------------------------------------------- */

/* A label that no paragraph follows is one itself. */
static void flush_label(struct html_walk *w)
{
    if (w->label.len > 0 && w->flat == 0) {
        buf_append_slice(&w->raw, buf_slice(&w->label));
        w->label.len = 0;
        html__flush(w);
    }
}

static void walk_block(struct html_walk *w, const GumboNode *node)
{
    html__flush(w);
    html__walk_children(w, node);
    html__flush(w);
}

void html__heading(struct html_walk *w, unsigned level, struct slice text)
{
    static const char pilcrow[] = "\xC2\xB6"; /* of a link to the heading itself */
    while (text.len >= 2 && memcmp(text.data + text.len - 2, pilcrow, 2) == 0) {
        text = line_trim(slice_make(text.data, text.len - 2));
    }
    block_writer_place(w->writer, 0, w->place);
    block_writer_heading(w->writer, level, text);
}

static void walk_heading(struct html_walk *w, const GumboNode *node, unsigned level)
{
    if (w->flat > 0) {
        walk_block(w, node);
        return;
    }
    html__flush(w);
    w->names++;
    const struct slice words = take_raw(w, node);
    w->names--;
    w->line.len = 0;
    clean_line(words, &w->line);
    html__place(w, node);
    html__heading(w, level, buf_slice(&w->line));
}

static void walk_pre(struct html_walk *w, const GumboNode *node)
{
    html__flush(w);
    if (w->flat > 0) {
        html__walk_children(w, node);
        return;
    }
    flush_label(w);
    w->pre++;
    html__walk_children(w, node);
    html__flush(w);
    w->pre--;
}

static int list_start(const GumboNode *list)
{
    const GumboAttribute *start = gumbo_get_attribute(&list->v.element.attributes, "start");
    long number = start == NULL ? 1 : strtol(start->value, NULL, 10);
    return number >= 0 && number <= LIST_START_MAX ? (int)number : 1;
}

/* An item lasts until the next one, since lists and paragraphs often stand between two <li>. */
static void next_item(struct html_walk *w, int number)
{
    block_writer_close(w->writer);
    block_writer_item(w->writer, number);
}

static void walk_list(struct html_walk *w, const GumboNode *list)
{
    w->writer->declares_lists = true;
    bool ordered = list->v.element.tag == GUMBO_TAG_OL;
    int number = ordered ? list_start(list) : 0;
    for (unsigned i = 0; i < html__children(list); i++) {
        const GumboNode *child = html__child(list, i);
        bool item = html__is(child, GUMBO_TAG_LI) && !html__is_left_out(child);
        if (item && w->flat == 0) {
            next_item(w, ordered ? number++ : ITEM_BULLET);
        }
        html__walk(w, child);
        html__flush(w);
    }
}

static void walk_term(struct html_walk *w, const GumboNode *node)
{
    html__flush(w);
    if (w->label.len > 0) {
        buf_append_str(&w->label, ", ");
    }
    w->names++;
    html__flat(w, node, &w->label);
    w->names--;
}

static void walk_definitions(struct html_walk *w, const GumboNode *list)
{
    for (unsigned i = 0; i < html__children(list); i++) {
        const GumboNode *child = html__child(list, i);
        if (w->flat == 0 && html__is(child, GUMBO_TAG_DT) && !html__is_left_out(child)) {
            walk_term(w, child);
            next_item(w, ITEM_BULLET);
        } else {
            html__walk(w, child);
            html__flush(w);
        }
    }
    flush_label(w);
}

static void walk_any_list(struct html_walk *w, const GumboNode *list)
{
    html__flush(w);
    if (list->v.element.tag == GUMBO_TAG_DL) {
        flush_label(w);
    }
    if (w->flat == 0) {
        block_writer_list(w->writer);
        block_writer_item(w->writer, ITEM_UNMARKED);
    }
    if (list->v.element.tag == GUMBO_TAG_DL) {
        walk_definitions(w, list);
    } else {
        walk_list(w, list);
    }
    if (w->flat == 0) {
        block_writer_close(w->writer);
        block_writer_close(w->writer);
    }
}

/* Two breaks in a row are how some pages part paragraphs. */
void html__break(struct html_walk *w)
{
    if (w->pre == 0 && w->flat == 0 && ++w->breaks > 1) {
        html__flush(w);
        return;
    }
    bool is_blank = w->flat > 0 && w->cells == 0;
    buf_append_char(&w->raw, w->pre > 0 ? '\n' : is_blank ? ' ' : BREAK);
}

bool html__is_block(const GumboNode *element)
{
    static const GumboTag blocks[] = {
        GUMBO_TAG_P,       GUMBO_TAG_DIV,        GUMBO_TAG_LI,      GUMBO_TAG_DD,
        GUMBO_TAG_DT,      GUMBO_TAG_SECTION,    GUMBO_TAG_ARTICLE, GUMBO_TAG_BLOCKQUOTE,
        GUMBO_TAG_ASIDE,   GUMBO_TAG_MAIN,       GUMBO_TAG_HEADER,  GUMBO_TAG_HGROUP,
        GUMBO_TAG_ADDRESS, GUMBO_TAG_FIGCAPTION, GUMBO_TAG_DETAILS, GUMBO_TAG_SUMMARY,
        GUMBO_TAG_CENTER,  GUMBO_TAG_HR,         GUMBO_TAG_FORM,    GUMBO_TAG_TR,
        GUMBO_TAG_TD,      GUMBO_TAG_TH,         GUMBO_TAG_CAPTION, GUMBO_TAG_BODY,
        GUMBO_TAG_HTML,    GUMBO_TAG_FIELDSET,   GUMBO_TAG_LEGEND,
    };
    for (size_t i = 0; i < sizeof(blocks) / sizeof(blocks[0]); i++) {
        if (blocks[i] == element->v.element.tag) {
            return true;
        }
    }
    return false;
}

static void walk_element(struct html_walk *w, const GumboNode *node)
{
    GumboTag tag = node->v.element.tag;
    switch (tag) {
    case GUMBO_TAG_H1: /* fall through */
    case GUMBO_TAG_H2: /* fall through */
    case GUMBO_TAG_H3: /* fall through */
    case GUMBO_TAG_H4: /* fall through */
    case GUMBO_TAG_H5: /* fall through */
    case GUMBO_TAG_H6: walk_heading(w, node, (unsigned)(tag - GUMBO_TAG_H1) + 1); break;
    case GUMBO_TAG_PRE:     /* fall through */
    case GUMBO_TAG_LISTING: /* fall through */
    case GUMBO_TAG_XMP: walk_pre(w, node); break;
    case GUMBO_TAG_UL: /* fall through */
    case GUMBO_TAG_OL: /* fall through */
    case GUMBO_TAG_DL: walk_any_list(w, node); break;
    case GUMBO_TAG_TABLE: html__table(w, node); break;
    case GUMBO_TAG_BR: html__break(w); break;
    case GUMBO_TAG_A: {
        const struct html_link link = html__link_begin(w, html__attribute(node, "href"));
        html__walk_children(w, node);
        html__link_end(w, link);
        break;
    }
    case GUMBO_TAG_IMG: html__image(w, slice_from_str(html__attribute(node, "alt"))); break;
    case GUMBO_TAG_SUP: html__raised(w, node); break;
    case GUMBO_TAG_INPUT:  /* fall through */
    case GUMBO_TAG_SELECT: /* fall through */
    case GUMBO_TAG_TEXTAREA: html__field(w, node); break;
    case GUMBO_TAG_FIGURE:
        html__flush(w);
        html__figure(w, node);
        html__flush(w);
        break;
    default:
        if (html__is_placeholder(w, node)) {
            html__placeholder(w, node);
        } else if (html__is_block(node)) {
            walk_block(w, node);
        } else {
            html__walk_children(w, node);
        }
    }
}

static int compare_offsets(const void *offset, const void *stand_in)
{
    const size_t x = *(const unsigned *)offset;
    const size_t y = ((const struct html_stand_in *)stand_in)->offset;
    return (x > y) - (x < y);
}

static bool walk_stand_in(struct html_walk *w, const GumboNode *node)
{
    if (w->stand_ins == NULL || w->stand_ins->len == 0 ||
        (node->parse_flags & GUMBO_INSERTION_BY_PARSER) != 0) {
        return false;
    }
    const struct html_stand_in *found = bsearch(
        &node->v.element.start_pos.offset, w->stand_ins->data, w->stand_ins->len / sizeof(*found),
        sizeof(*found), compare_offsets);
    if (found != NULL) {
        found->walk(w, found->node);
    }
    return found != NULL;
}

void html__walk(struct html_walk *w, const GumboNode *node)
{
    switch (node->type) {
    case GUMBO_NODE_TEXT: /* fall through */
    case GUMBO_NODE_CDATA:
        if (node->parse_flags & HTML_IS_UNSEEN) {
            break;
        }
        w->breaks = 0;
        if (w->raw.len == 0 && w->flat == 0) {
            html__place(w, node);
        }
        styled_append(&w->raw, w->style, slice_from_str(node->v.text.text));
        break;
    case GUMBO_NODE_WHITESPACE:
        if (w->raw.len > 0) {
            buf_append_str(&w->raw, node->v.text.text);
        }
        break;
    case GUMBO_NODE_ELEMENT:
        if (!walk_stand_in(w, node) && !html__formula(w, node) && !html__is_left_out(node)) {
            const unsigned outer = w->style;
            /* An unclosed <s> in a manual is a word to fill in, and strikes nothing. */
            const bool is_closed = node->v.element.original_end_tag.length > 0;
            w->style |= is_closed || !html__is(node, GUMBO_TAG_S) ? html__style(node) : 0;
            w->depth++;
            if (!html__drawn_box(w, node)) {
                walk_element(w, node);
            }
            w->depth--;
            w->style = outer;
        }
        break;
    default: break; /* comments, templates */
    }
}

void html__walk_children(struct html_walk *w, const GumboNode *node)
{
    for (unsigned i = 0; i < html__children(node); i++) {
        html__walk(w, html__child(node, i));
    }
}
