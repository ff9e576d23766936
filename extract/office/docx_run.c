#include "extract/office/docx_run.h"

#include "extract/letter.h"

#include <stdint.h>
#include <stdlib.h>
#include <string.h>

/* Only emphasis that was set by hand makes a heading, so that of styles does not count. */
static void apply_style(struct docx_run *run, struct run_style style)
{
    run->format = run_style__apply(style, run->format) & ~RUN_EMPHASIS;
}

void docx_run__begin(struct docx_run *run, struct run_style inherited)
{
    *run = (struct docx_run){ .styles = run->styles, .is_open = true };
    apply_style(run, inherited);
}

static void put(const struct docx_run *run, const char *text, struct buf *to)
{
    run__append(to, run->format & ~RUN_FONT, slice_from_str(text));
}

static void put_symbol(const struct docx_run *run, struct xml *xml, struct buf *to)
{
    char bytes[LETTER_BYTES_MAX];
    const char *font = xml__get(xml, "w:font");
    const char *code = xml__get(xml, "w:char");
    const uint32_t letter = code == NULL ? 0 : (uint32_t)strtoul(code, NULL, 16);
    if (letter >= ' ' && font != NULL) {
        run__append(to, (run->format & ~RUN_FONT) | run__font(slice_from_str(font)),
                    slice_make(bytes, letter__put(bytes, letter)));
    }
}

/* A check box has w:default and perhaps w:checked; a list has w:result and then its entries. */
static void open_in_field(struct docx_run *run, const char *name, const char *value, struct buf *to)
{
    if (strcmp(name, "w:checkBox") == 0 || strcmp(name, "w:ddList") == 0) {
        run->choice = 0;
    } else if (strcmp(name, "w:checked") == 0) {
        run->choice = docx_style__is_on(value);
    } else if (value == NULL) {
        return;
    } else if (strcmp(name, "w:result") == 0) {
        run->choice = strtol(value, NULL, 10);
    } else if (strcmp(name, "w:default") == 0 && run->choice == 0) {
        run->choice = value[0] == 't' || strcmp(value, "on") == 0 ? 1 : strtol(value, NULL, 10);
    } else if (strcmp(name, "w:listEntry") == 0 && run->choice >= 0 && run->choice-- == 0) {
        put(run, value, to);
    }
}

void docx_run__open(struct docx_run *run, struct xml *xml, const char *name, struct buf *to)
{
    struct run_style style = { .mask = 0 };
    run->in_text = strcmp(name, "w:t") == 0 || strcmp(name, "m:t") == 0;
    if (run->in_text || !run->is_open) {
        return;
    }
    if (docx_style__read_run(&style, xml, name)) {
        run->format = run_style__apply(style, run->format);
    } else if (strcmp(name, "w:rStyle") == 0) {
        apply_style(run, docx_styles__find(run->styles, xml__get(xml, "w:val")).run);
    } else if (strcmp(name, "w:tab") == 0 || strcmp(name, "w:ptab") == 0) {
        buf_append_char(to, '\t');
    } else if (strcmp(name, "w:br") == 0 || strcmp(name, "w:cr") == 0) {
        const char *type = xml__get(xml, "w:type");
        buf_append_char(to, type == NULL || strcmp(type, "textWrapping") == 0 ? '\n' : ' ');
    } else if (strcmp(name, "w:noBreakHyphen") == 0) {
        put(run, "-", to);
    } else if (strcmp(name, "w:sym") == 0) {
        put_symbol(run, xml, to);
    } else {
        open_in_field(run, name, xml__get(xml, "w:val"), to);
    }
}

void docx_run__text(const struct docx_run *run, struct slice text, struct buf *to,
                    struct markup *out)
{
    if (run->in_text) {
        run__warn_if_hidden(out, run->format, text);
        run__append(to, run->format, text);
    }
}

void docx_run__close(struct docx_run *run, const char *name, struct buf *to)
{
    run->in_text = false;
    if (strcmp(name, "w:r") == 0) {
        run->is_open = false;
        run->format = 0;
    } else if (strcmp(name, "w:checkBox") == 0) {
        put(run, run->choice != 0 ? RUN_TICKED : RUN_UNTICKED, to);
    }
}
