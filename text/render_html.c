#include "text/render_html.h"

#include "base/json/json_body.h"
#include "base/scan.h"
#include "text/fragment.h"

#define DECODED_BYTES_MAX (512u << 20)

struct html_rendering {
    const struct document *d;
    struct buf *out;
    struct place said; /* It holds until an element says another. */
    bool has_said;
};

void render_html_text(struct slice text, const char *newline, struct buf *out)
{
    for (size_t i = 0; i < text.len; i++) {
        switch (text.data[i]) {
        case '&': buf_append_str(out, "&amp;"); break;
        case '<': buf_append_str(out, "&lt;"); break;
        case '>': buf_append_str(out, "&gt;"); break;
        case '"': buf_append_str(out, "&quot;"); break;
        case '\n': buf_append_str(out, newline); break;
        case '\r': break;
        case '\t': buf_append_char(out, '\t'); break;
        default: buf_append(out, line_has_blank(text, i) ? " " : &text.data[i], 1);
        }
    }
}

static void put_between(const char *before, struct slice text, const char *behind, struct buf *out)
{
    buf_append_str(out, before);
    render_html_text(text, " ", out);
    buf_append_str(out, behind);
}

static enum shoal_err put_metadata(struct slice metadata, struct buf *out)
{
    struct json_doc *doc = NULL;
    struct slice key;
    struct slice text;
    struct json_value v;
    TRY(json_parse(metadata, &doc, NULL));
    for (struct json_iter it = json_iter(json_root(doc)); json_next(&it, &key, &v);) {
        put_between("<meta name=\"", slice_is(key, "tags") ? SLICE_LIT("keywords") : key,
                    "\" content=\"", out);
        render_html_text(json_string(v, &text) ? text : SLICE_LIT(""), " ", out);
        const size_t begin = out->len;
        for (struct json_iter list = json_iter(v);
             json_next(&list, NULL, &v) && json_string(v, &text);) {
            put_between(out->len > begin ? ", " : "", text, "", out);
        }
        buf_append_str(out, "\">\n");
    }
    json_free(doc);
    return SHOAL_OK;
}

/* The first element says its place even if it is not known. That tells it from a page of the web.
 */
static void open_tag(struct html_rendering *r, const char *tag, const struct block *b)
{
    const struct place boxed = document_place(r->d, b->begin);
    const bool is_new = !r->has_said || b->page != r->said.page || b->line != r->said.line ||
                        (b->is_ocr != r->said.is_ocr && !block_is_container(b));
    buf_printf(r->out, "<%s", tag);
    if (is_new && (b->page != 0 || r->said.page != 0 || b->is_ocr || r->said.is_ocr)) {
        buf_printf(r->out, " data-page=\"%u\"%s", b->page, b->is_ocr ? " data-ocr=\"1\"" : "");
    }
    if (is_new && (b->line != 0 || r->said.line != 0 || (!r->has_said && b->page == 0))) {
        buf_printf(r->out, " data-line=\"%u\"", b->line);
    }
    r->said = is_new ? (struct place){ .page = b->page, .line = b->line, .is_ocr = b->is_ocr }
                     : r->said;
    r->has_said = true;
    for (uint32_t i = 0; i < boxed.boxes_len && strcmp(tag, "table") != 0; i++) {
        const struct page_box *box = &r->d->places.boxes[boxed.first_box + i];
        buf_printf(r->out, "%s%u %u %u %u %u", i == 0 ? " data-boxes=\"" : ",", box->page,
                   box->left, box->top, box->right, box->bottom);
        if (boxed.boxes_len > 1) {
            buf_printf(r->out, " %u", box->end);
        }
        buf_append_str(r->out, i + 1 == boxed.boxes_len ? "\"" : "");
    }
    buf_append_char(r->out, '>');
}

static void put_words(struct html_rendering *r, const char *tag, const struct block *b)
{
    open_tag(r, tag, b);
    for (struct text_lines l = lines_of(line_from(block_text(r->d, b), b->body - b->begin));
         lines_next(&l);) {
        put_between(l.number > 1 ? "<br>" : "", line_trim(l.line), "", r->out);
    }
    buf_printf(r->out, "</%s>%s", tag, b->kind == BLOCK_CAPTION ? "" : "\n");
}

static void put_row(struct html_rendering *r, const struct block *row, uint32_t columns)
{
    const bool is_head = row->number == ROW_HEAD;
    if (is_head) {
        buf_append_str(r->out, "<thead><tr>");
    } else {
        buf_append_str(r->out, line_ends_with_any(buf_slice(r->out), "\n") ? "" : "\n");
        open_tag(r, "tr", row);
    }
    for (uint32_t column = 0, i = 0; column < columns; column++) {
        buf_append_str(r->out, is_head ? "<th>" : "<td>");
        if (i < row->len && r->d->cells[row->first + i].column == column) {
            render_html_text(r->d->cells[row->first + i++].text, " ", r->out);
        }
    }
    buf_append_str(r->out, is_head ? "</thead>\n" : "\n");
}

static const struct block *first_in(const struct document *d, const struct block *b)
{
    return b + 1 < d->blocks + d->blocks_len ? b + 1 : b;
}

static void put_block(struct html_rendering *r, const struct block *b)
{
    const struct block *parent = b->parent == BLOCK_NONE ? b : &r->d->blocks[b->parent];
    switch (b->kind) {
    case BLOCK_PARAGRAPH:
        put_words(r, parent->kind == BLOCK_ITEM && parent + 1 == b ? "li" : "p", b);
        break;
    case BLOCK_HEADING: put_words(r, (char[]){ 'h', (char)('0' + b->number), '\0' }, b); break;
    case BLOCK_CAPTION: put_words(r, "caption", b); break;
    case BLOCK_TABLE: open_tag(r, "table", b->is_repeated ? b : first_in(r->d, b)); break;
    case BLOCK_ROW: put_row(r, b, b->number == ROW_GROUP ? 1 : parent->len); break;
    case BLOCK_LIST:
        if (first_in(r->d, b)->is_numbered && first_in(r->d, b)->number != 1) {
            buf_printf(r->out, "<ol start=\"%u\">", first_in(r->d, b)->number);
        } else {
            buf_append_str(r->out, first_in(r->d, b)->is_numbered ? "<ol>" : "<ul>");
        }
        break;
    case BLOCK_CODE:
        open_tag(r, "pre", b);
        buf_append_char(r->out, '\n'); /* The first one within <pre> does not count. */
        render_html_text(block_text(r->d, b), "\n", r->out);
        buf_append_str(r->out, "</pre>\n");
        break;
    default: break;
    }
}

static void put_blocks(const struct document *d, struct buf *out)
{
    struct html_rendering r = { .d = d, .out = out };
    for (uint32_t i = 0; i < d->blocks_len && out->failed == SHOAL_OK; i++) {
        const uint32_t stays_open = i + 1 < d->blocks_len ? d->blocks[i + 1].parent : BLOCK_NONE;
        put_block(&r, &d->blocks[i]);
        for (uint32_t at = i; at != stays_open && at != BLOCK_NONE; at = d->blocks[at].parent) {
            if (d->blocks[at].kind == BLOCK_LIST) {
                buf_append_str(out,
                               first_in(d, &d->blocks[at])->is_numbered ? "</ol>\n" : "</ul>\n");
            } else if (d->blocks[at].kind == BLOCK_TABLE) {
                buf_append_str(out, "</table>\n");
            }
        }
    }
}

/* Without <title>, the first heading of the top level is taken for it. */
static bool is_title_a_heading(const struct document *d)
{
    const struct block *top = NULL;
    for (uint32_t i = 0; i < d->blocks_len; i++) {
        const struct block *b = &d->blocks[i];
        top = b->kind == BLOCK_HEADING && (top == NULL || b->number < top->number) ? b : top;
    }
    return top != NULL && slice_equal(block_text(d, top), d->title);
}

enum shoal_err render_html(struct slice blocks, struct buf *out, struct errbuf *why)
{
    struct document d;
    SCOPED(arena_release) struct arena arena = arena_make(DECODED_BYTES_MAX);
    TRY(document_decode(blocks, &arena, &d, why));
    if (d.title.len > 0 && !is_title_a_heading(&d)) {
        put_between("<title>", d.title, "</title>\n", out);
    }
    const enum shoal_err rc = d.metadata.len > 0 ? put_metadata(d.metadata, out) : SHOAL_OK;
    put_blocks(&d, out);
    return rc == SHOAL_OK ? out->failed : rc;
}
