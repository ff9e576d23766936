#include "extract/office/odf_text.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#define TEXT_BYTES_MAX (64u << 20)
#define BLANKS_MAX 200

void odf_text__init(struct odf_text *t, struct odf_styles *styles)
{
    *t = (struct odf_text){ .styles = styles };
    buf_init(&t->text, TEXT_BYTES_MAX);
    buf_init(&t->link, TEXT_BYTES_MAX);
}

void odf_text__release(struct odf_text *t)
{
    buf_release(&t->text);
    buf_release(&t->link);
}

void odf_text__reset(struct odf_text *t, struct run_style style)
{
    t->spans = 0;
    t->is_hidden = false;
    t->formats[0] = style.bits;
    buf_reset(&t->text);
    buf_reset(&t->link);
}

static unsigned format_of(const struct odf_text *t)
{
    return t->formats[t->spans < ODF_SPANS_MAX ? t->spans : ODF_SPANS_MAX] |
           (t->is_hidden ? RUN_HIDDEN : 0);
}

bool odf_text__open(struct odf_text *t, struct xml *xml, const char *name)
{
    if (strcmp(name, "text:s") == 0) {
        long n = xml__number(xml, "text:c", 1);
        for (long i = 0; i < n && i < BLANKS_MAX; i++) {
            buf_append_char(&t->text, ' ');
        }
    } else if (strcmp(name, "text:span") == 0) {
        const unsigned format = run_style__apply(
            odf_styles__find(t->styles, xml__get(xml, "text:style-name")).run, format_of(t));
        if (++t->spans <= ODF_SPANS_MAX) {
            t->formats[t->spans] = format;
        }
    } else if (strcmp(name, "draw:control") == 0) {
        const char *value = odf_styles__find(t->styles, xml__get(xml, "draw:control")).value;
        odf_text__append(t, slice_from_str(value == NULL ? "" : value));
    } else if (strcmp(name, "text:hidden-paragraph") == 0 && xml__is_true(xml, "text:is-hidden")) {
        t->is_hidden = t->styles->has_hidden_text = true;
        t->text.len = t->link_begin = 0;
    } else if (strcmp(name, "text:tab") == 0) {
        buf_append_char(&t->text, '\t');
    } else if (strcmp(name, "text:line-break") == 0) {
        buf_append_char(&t->text, '\n');
    } else if (strcmp(name, "text:a") == 0) {
        const char *address = xml__get(xml, "xlink:href");
        buf_reset(&t->link);
        if (address != NULL && strstr(address, ":") != NULL) { /* not within the file */
            buf_append_str(&t->link, address + (strncmp(address, "mailto:", 7) == 0 ? 7 : 0));
        }
        t->link_begin = t->text.len;
    } else {
        return false;
    }
    return true;
}

void odf_text__close(struct odf_text *t, const char *name)
{
    t->spans -= t->spans > 0 && strcmp(name, "text:span") == 0;
    if (strcmp(name, "text:a") != 0 || t->link.len == 0) {
        return;
    }
    assert(t->link_begin <= t->text.len);
    size_t len = t->text.len - t->link_begin;
    if (len > 0 && memmem(t->text.data + t->link_begin, len, t->link.data, t->link.len) == NULL) {
        buf_printf(&t->text, " (%.*s)", (int)t->link.len, t->link.data);
    }
    buf_reset(&t->link);
}

void odf_text__append(struct odf_text *t, struct slice text)
{
    for (size_t i = 0; i < text.len; i++) {
        bool is_blank = (unsigned char)text.data[i] <= ' ';
        bool after_blank = t->text.len == 0 || t->text.data[t->text.len - 1] == ' ';
        if (!is_blank) {
            size_t end = i + 1;
            while (end < text.len && (unsigned char)text.data[end] > ' ') {
                end++;
            }
            t->styles->has_hidden_text |= (format_of(t) & RUN_HIDDEN) != 0;
            run__append(&t->text, format_of(t), slice_make(text.data + i, end - i));
            i = end - 1;
        } else if (!after_blank) {
            buf_append_char(&t->text, ' ');
        }
    }
}
