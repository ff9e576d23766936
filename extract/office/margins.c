#include "extract/office/margins.h"

#include "base/scan.h"

#define SEEN_BYTES_MAX (64u << 10) /* lines beyond are written whenever they come */
#define PAGE_DIGITS_MAX 3

void margins__init(struct margins *m)
{
    buf_init(&m->seen, SEEN_BYTES_MAX);
}

void margins__release(struct margins *m)
{
    buf_release(&m->seen);
}

/* "3", "- 3 -", "Page 3 of 12". */
static bool is_page_number(struct slice line)
{
    static const char *const words[] = { "page", "p",  "of",  "seite",  "von", "pagina", "página",
                                         "de",   "di", "van", "strona", "sur", "стр",    "из" };
    static const char signs[] = " \t-./|()[]";
    for (line = line_strip(line, signs); line.len > 0; line = line_strip(line, signs)) {
        size_t len = 0;
        while (len < line.len && strchr(signs, line.data[len]) == NULL) {
            len++;
        }
        const struct slice word = slice_make(line.data, len);
        if (!WORD_IS_AMONG(word, words) &&
            (len > PAGE_DIGITS_MAX || !line_has_only(word, "0123456789"))) {
            return false;
        }
        line = line_from(line, len);
    }
    return true;
}

static bool was_seen(const struct margins *m, struct slice line)
{
    for (struct text_lines l = lines_of(buf_slice(&m->seen)); lines_next(&l);) {
        if (slice_equal(l.line, line)) {
            return true;
        }
    }
    return false;
}

void margins__write(struct margins *m, struct markup *out, struct slice text)
{
    for (struct text_lines l = lines_of(text); lines_next(&l);) {
        const struct slice line = line_trim(l.line);
        if (!is_page_number(line) && !was_seen(m, line)) {
            markup_paragraph(out, line);
            buf_append_slice(&m->seen, line);
            buf_append_char(&m->seen, '\n');
        }
    }
}
