/* For the tests of kinds: what a file becomes, its parts one behind the other. Blocks are shown as
 * HTML. */
#ifndef SHOAL_TESTS_EXTRACT_CONVERT_H
#define SHOAL_TESTS_EXTRACT_CONVERT_H

#include "base/buf.h"
#include "extract/extract.h"
#include "extract/kind.h"
#include "extract/markup.h"
#include "text/parse/parse.h"
#include "text/render_html.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

struct converted {
    struct buf text; /* of all parts, "\n=== " and the number before each but the first */
    const char *type;
    uint32_t parts;
    uint32_t line; /* of the last part */
    bool had_last;
    char warnings[4096]; /* their lines, as far as they fit */
    struct errbuf why;
};

static inline enum shoal_err take_part(void *arg, const struct extract_part *part)
{
    struct converted *c = arg;
    assert_false(c->had_last);
    c->line = part->line;
    assert_int_equal(part->number, c->parts);
    assert_true(part->text.len <= EXTRACT_PART_BYTES_MAX);
    assert_true(part->line > 0 && part->line < INT32_MAX);
    assert_true(c->type == NULL || strcmp(c->type, part->type) == 0);
    c->type = part->type;
    c->had_last = part->is_last;
    assert_true(part->is_last || part->warnings.len == 0);
    if (part->warnings.len > 0) {
        snprintf(c->warnings, sizeof(c->warnings), "%.*s", (int)part->warnings.len,
                 part->warnings.data);
    }
    if (c->parts++ > 0) {
        buf_printf(&c->text, "\n=== %u\n", part->number);
    }
    return strcmp(part->type, DOCUMENT_BLOCKS_TYPE) == 0
               ? render_html(part->text, &c->text, &c->why)
               : buf_append_slice(&c->text, part->text);
}

/* Ends with buf_release(&c->text). */
static inline enum shoal_err convert(struct converted *c, const char *name, const char *type,
                                     struct slice bytes)
{
    *c = (struct converted){ .type = NULL };
    buf_init(&c->text, 1u << 30);
    struct markup *m = markup_new(name, take_part, c);
    assert_non_null(m);
    enum shoal_err rc = kind_convert(bytes, type, m, &c->why);
    if (rc == SHOAL_OK) {
        rc = markup_end(m, &c->why);
        assert_true(rc != SHOAL_OK || c->had_last);
    }
    markup_free(m);
    return rc;
}

struct converted_document {
    struct arena *arena;
    struct document *document;
};

static inline enum shoal_err take_document(void *arg, const struct extract_part *part)
{
    const struct converted_document *c = arg;
    enum document_format format;
    const char *copy = arena_strndup(c->arena, part->text.data, part->text.len);
    assert_true(part->is_last && copy != NULL);
    assert_int_equal(document_format_parse(slice_from_str(part->type), &format, NULL), SHOAL_OK);
    return document_parse(slice_make(copy, part->text.len), format, c->arena, c->document, NULL);
}

/* Gives the blocks of a file of one part, as a server gets them. */
static inline void convert_document(const char *name, struct slice bytes, struct arena *arena,
                                    struct document *out)
{
    struct errbuf why = { .code = SHOAL_OK };
    struct converted_document c = { arena, out };
    struct markup *m = markup_new(name, take_document, &c);
    assert_non_null(m);
    if (kind_convert(bytes, NULL, m, &why) != SHOAL_OK || markup_end(m, &why) != SHOAL_OK) {
        fail_msg("%s: %s", name, why.text);
    }
    markup_free(m);
}

static inline void drop_boxes(char *text)
{
    for (char *at = strstr(text, " data-boxes=\""); at != NULL; at = strstr(at, " data-boxes=\"")) {
        const char *rest = strchr(at, '>');
        memmove(at, rest, strlen(rest) + 1);
    }
}

/* Without the boxes of blocks, and the first "the line is not known", which says that the HTML is
 * ours. */
static inline const char *without_mark(struct buf *text)
{
    static const char *const marks[] = { "<div data-line=\"0\"></div>", " data-line=\"0\"" };
    char *at = (char *)buf_cstr(text);
    if (text->len > 0 && at != NULL) {
        drop_boxes(at);
    }
    for (size_t i = 0; at != NULL && i < 2; i++) {
        char *found = strstr(at, marks[i]);
        if (found != NULL) {
            const char *rest = found + strlen(marks[i]);
            memmove(found, rest, strlen(rest) + 1);
            break;
        }
    }
    return at;
}

/* How often a word stands in the text. */
static inline size_t count_words(const struct converted *c, const char *word)
{
    size_t found = 0;
    size_t len = strlen(word);
    for (size_t i = 0; i + len <= c->text.len; i++) { /* memmem() is slow under ASan */
        found += c->text.data[i] == word[0] && memcmp(c->text.data + i, word, len) == 0;
    }
    return found;
}

/* Checks the whole of what a small file becomes. */
static inline void check_converted(const char *name, struct slice bytes, const char *expected)
{
    struct converted c;
    if (convert(&c, name, NULL, bytes) != SHOAL_OK) {
        fail_msg("%s: %s", name, c.why.text);
    }
    const char *got = without_mark(&c.text);
    if (strcmp(got, expected) != 0) {
        fail_msg("%s gives\n%s\nnot\n%s", name, got, expected);
    }
    buf_release(&c.text);
}

#endif
