#include "client/eval/notes.h"

#include "base/scan.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#define NOTE_BYTES_MAX 2048

/* A text that is too long ends between two characters, so that it stays UTF-8. */
static struct slice clip(struct slice text, size_t bytes_max)
{
    size_t len = text.len < bytes_max ? text.len : bytes_max;
    while (len > 0 && len < text.len && ((unsigned char)text.data[len] & 0xC0U) == 0x80) {
        len--;
    }
    return slice_make(text.data, len);
}

void eval_tally_add(struct eval_tally *t, struct slice example)
{
    example = clip(example, EVAL_EXAMPLE_BYTES_MAX - 1);
    t->count++;
    for (size_t i = 0; i < t->examples_len; i++) {
        if (slice_is(example, t->examples[i])) {
            return;
        }
    }
    t->has_more = t->examples_len == EVAL_EXAMPLES_MAX;
    if (!t->has_more) {
        (void)slice_put(t->examples[t->examples_len++], EVAL_EXAMPLE_BYTES_MAX, 0, example);
    }
}

void eval_append_line(struct buf *out, struct slice text)
{
    for (size_t i = 0; i < text.len; i++) {
        const unsigned char c = (unsigned char)text.data[i];
        (void)buf_append(out, c < ' ' || c == 0x7F ? " " : &text.data[i], 1);
    }
}

SHOAL_PRINTF(2, 0) static void append(struct eval_notes *n, const char *format, va_list arguments)
{
    char text[NOTE_BYTES_MAX + 2];
    (void)vsnprintf(text, sizeof(text), format, arguments);
    eval_append_line(&n->text, clip(slice_from_str(text), NOTE_BYTES_MAX));
}

/* Ends the note that begins at `begin`, or takes it back if it has been made before. */
static void finish(struct eval_notes *n, size_t begin)
{
    const struct slice note = buf_part(&n->text, begin, n->text.len - begin);
    for (struct text_lines l = lines_of(buf_part(&n->text, 0, begin)); lines_next(&l);) {
        if (slice_equal(l.line, note)) {
            n->text.len = begin;
            return;
        }
    }
    (void)buf_append_char(&n->text, '\n');
}

void eval_note(struct eval_notes *n, const char *format, ...)
{
    const size_t begin = n->text.len;
    va_list arguments;
    va_start(arguments, format);
    append(n, format, arguments);
    va_end(arguments);
    finish(n, begin);
}

void eval_note_tally(struct eval_notes *n, const struct eval_tally *t, const char *format, ...)
{
    if (t->count == 0) {
        return;
    }
    const size_t begin = n->text.len;
    va_list arguments;
    va_start(arguments, format);
    append(n, format, arguments);
    va_end(arguments);
    (void)buf_printf(&n->text, ": %zu (", t->count);
    for (size_t i = 0; i < t->examples_len; i++) {
        (void)buf_append_str(&n->text, i > 0 ? "; " : "");
        eval_append_line(&n->text, slice_from_str(t->examples[i]));
    }
    (void)buf_append_str(&n->text, t->has_more ? "; ...)" : ")");
    finish(n, begin);
}
