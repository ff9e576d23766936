/* For tests of what documents become: a table of sources and of what their sections say. */
#ifndef SHOAL_TESTS_TEXT_DOCUMENT_ROWS_H
#define SHOAL_TESTS_TEXT_DOCUMENT_ROWS_H

#include "text/chunk/section.h"
#include "text/parse/parse.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define ARENA_MAX (256u << 20)

struct row {
    const char *source;
    const char *expected; /* "[heading]text" for each section */
};

static inline void print_sections(const struct document *d, char *out, size_t size)
{
    struct arena arena;
    struct section_list all;
    size_t used = 0;
    arena_init(&arena, ARENA_MAX);
    assert_int_equal(section__find_all(d, 0, &arena, &all, NULL), SHOAL_OK);
    out[0] = '\0';
    for (size_t i = 0; i < all.len; i++) {
        const struct section *s = &all.list[i];
        assert_true(s->begin < s->end && s->end <= d->text.len);
        used += (size_t)snprintf(out + used, size - used, "[%.*s]%.*s", (int)s->heading.len,
                                 s->heading.data, (int)(s->end - s->begin),
                                 d->text.data + s->begin);
    }
    arena_release(&arena);
}

static inline void check_rows(enum document_format format, const struct row *rows, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        struct arena arena;
        struct document d;
        struct errbuf why = { 0 };
        char got[2048];
        arena_init(&arena, ARENA_MAX);
        if (document_parse(slice_from_str(rows[i].source), format, &arena, &d, &why) != SHOAL_OK) {
            fail_msg("row %zu: %s", i, why.text);
        }
        print_sections(&d, got, sizeof(got));
        if (strcmp(got, rows[i].expected) != 0) {
            fail_msg("row %zu: %s\n  gives %s\n  not   %s", i, rows[i].source, got,
                     rows[i].expected);
        }
        arena_release(&arena);
    }
}

#define CHECK(format, rows) check_rows(format, rows, sizeof(rows) / sizeof((rows)[0]))

#endif
