#include "extract/markup/paragraph.h"

#include "base/scan.h"

#include <stdio.h>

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

void paragraph__add(struct paragraph *p, struct slice line, uint32_t number)
{
    line = line_trim(line);
    if (p->text.len == 0) {
        p->line = number;
    }
    if (p->text.len + line.len >= PARAGRAPH_BYTES_MAX) { /* no paragraph is that long */
        paragraph__end(p);
    }
    const bool goes_on = p->text.len > 0 && p->text.data[p->text.len - 1] != '\n';
    buf_append_str(&p->text, goes_on ? " " : "");
    buf_append_slice(&p->text, line);
}

void paragraph__break(struct paragraph *p)
{
    if (p->text.len > 0) {
        buf_append_char(&p->text, '\n');
    }
}

void paragraph__end(struct paragraph *p)
{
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
    return buf_slice(&p->shown);
}

void paragraph__heading(struct paragraph *p, unsigned level, struct slice text, uint32_t line)
{
    paragraph__end(p);
    markup_line(p->out, line);
    markup_heading(p->out, level, paragraph__shown(p, text));
}
