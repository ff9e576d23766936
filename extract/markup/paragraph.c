#include "extract/markup/paragraph.h"

#include "base/scan.h"
#include "extract/part_writer.h"

#include <stdio.h>

/* A longer paragraph is cut. The rest of the buffer is for the signs that readers add. */
#define GATHERED_BYTES_MAX (PARAGRAPH_BYTES_MAX / 2)

void paragraph__init(struct paragraph *p, struct markup *out, paragraph_clean *clean, void *arg)
{
    *p = (struct paragraph){ .out = out, .clean = clean, .clean_arg = arg };
    buf_init(&p->text, PARAGRAPH_BYTES_MAX);
    buf_init(&p->shown, 2 * PARAGRAPH_BYTES_MAX);
}

void paragraph__release(struct paragraph *p)
{
    buf_release(&p->text);
    buf_release(&p->shown);
}

void paragraph__item(struct paragraph *p, unsigned depth, struct slice marker)
{
    p->depth = depth;
    snprintf(p->marker, sizeof(p->marker), "%.*s", (int)marker.len, marker.data);
}

void paragraph__append(struct paragraph *p, struct slice text, uint32_t number)
{
    do {
        const struct slice piece = part_writer__piece(&text, GATHERED_BYTES_MAX);
        if (p->text.len + piece.len > GATHERED_BYTES_MAX) {
            paragraph__end(p);
        }
        if (p->text.len == 0) {
            p->line = number;
        }
        buf_append_slice(&p->text, piece);
    } while (text.len > 0);
}

void paragraph__add(struct paragraph *p, struct slice line, uint32_t number)
{
    const bool goes_on = p->text.len > 0 && p->text.data[p->text.len - 1] != '\n';
    buf_append_str(&p->text, goes_on ? " " : "");
    paragraph__append(p, line_trim(line), number);
}

void paragraph__break(struct paragraph *p)
{
    if (p->text.len > 0) {
        buf_append_char(&p->text, '\n');
    }
}

void paragraph__end(struct paragraph *p)
{
    paragraph__warn_if_cut(p->out, &p->text);
    const struct slice shown = paragraph__shown(p, buf_slice(&p->text));
    if (!line_is_blank(shown)) {
        markup_line(p->out, p->line);
        if (p->depth > 0) {
            markup_item(p->out, p->depth, slice_from_str(p->marker), shown);
        } else {
            markup_paragraph(p->out, shown);
        }
    }
    p->text.len = 0;
    p->depth = 0;
}

struct slice paragraph__shown(struct paragraph *p, struct slice text)
{
    p->shown.len = 0;
    p->clean(text, &p->shown, p->clean_arg);
    paragraph__warn_if_cut(p->out, &p->shown);
    return buf_slice(&p->shown);
}

void paragraph__heading(struct paragraph *p, unsigned level, struct slice text, uint32_t line)
{
    paragraph__end(p);
    markup_line(p->out, line);
    markup_heading(p->out, level, paragraph__shown(p, text));
}

void paragraph__listing(struct paragraph *p, struct text_lines *lines)
{
    const char *begin = lines->line.data;
    markup_line(p->out, lines->number);
    while (!line_is_blank(lines_peek(lines))) {
        (void)lines_next(lines);
    }
    markup_lines(p->out, slice_make(begin, (size_t)(lines->rest.data - begin)));
}

void paragraph__warn_if_cut(struct markup *out, struct buf *text)
{
    if (text->failed == SHOAL_ETOOBIG) {
        markup_warn(out, "a very long line, cell or listing is cut");
        text->failed = SHOAL_OK;
    }
    markup_fail(out, text->failed);
}
