#include "extract/inner_text.h"

#include "extract/html_parts.h"
#include "extract/text_parts.h"
#include "text/parse/html.h"
#include "text/parse/parse.h"

#define PARSED_BYTES_MAX (512u << 20)

struct inner_text {
    struct parted_blocks *out;
    enum document_format format;
    unsigned depth;
    struct errbuf *why;
};

static void swap_metadata(const struct inner_text *t, struct block_writer *w)
{
    if (t->depth == 0) {
        const struct metadata kept = w->metadata;
        w->metadata = t->out->writer.metadata;
        t->out->writer.metadata = kept;
    }
}

static enum shoal_err parse_html(const struct inner_text *t, struct slice html, struct arena *arena,
                                 struct document *out)
{
    struct block_writer w;
    block_writer_init(&w, PARSED_BYTES_MAX);
    w.is_untitled = true;
    swap_metadata(t, &w);
    enum shoal_err rc = html_put(html, true, &w, t->why);
    swap_metadata(t, &w);
    if (rc == SHOAL_OK) {
        rc = block_writer_finish(&w, arena, out, t->why);
    }
    block_writer_release(&w);
    return rc;
}

static void put_title(const struct inner_text *t, const struct document *d)
{
    if (t->depth == 0) {
        block_writer_title(&t->out->writer, d->title);
    } else if (memmem(d->text.data, d->text.len, d->title.data, d->title.len) == NULL) {
        block_writer_paragraph(&t->out->writer, &(struct written_paragraph){
                                                    .text = d->title, .place = t->out->place });
    }
}

static enum shoal_err take_piece(void *arg, const struct extract_part *piece)
{
    const struct inner_text *t = arg;
    struct document d;
    SCOPED(arena_release) struct arena arena = arena_make(PARSED_BYTES_MAX);
    TRY(t->format == DOCUMENT_HTML ? parse_html(t, piece->text, &arena, &d)
                                   : document_parse(piece->text, t->format, &arena, &d, t->why));
    if (piece->number == 0) {
        put_title(t, &d);
    }
    block_parts__copy(t->out, &d, t->depth, piece->number > 0);
    return t->out->out->failed;
}

enum shoal_err inner_text__put(struct parted_blocks *out, struct slice text,
                               enum document_format format, unsigned depth, struct errbuf *why)
{
    struct inner_text t = { .out = out, .format = format, .depth = depth, .why = why };
    struct part_writer pieces;
    struct text_parts lines;
    part_writer__init(&pieces, take_piece, &t);
    pieces.type = "";
    text_parts__init(&lines);
    lines.is_markdown = format == DOCUMENT_MARKDOWN;
    if (format != DOCUMENT_HTML) {
        text_parts__put(&lines, &pieces, text);
    } else if (!html_parts__put(&pieces, text) && pieces.failed == SHOAL_OK) {
        (void)err_set(why, SHOAL_OK, HTML_STYLES_WARNING);
    }
    part_writer__cut(&pieces, true);
    const enum shoal_err rc = pieces.failed;
    text_parts__release(&lines);
    part_writer__release(&pieces);
    return rc;
}
