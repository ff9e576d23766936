/* The parts of a text, for tests: as a reader finds them, or as if it was stored without blocks. */
#ifndef SHOAL_TESTS_TEXT_PARTS_OF_TEXT_H
#define SHOAL_TESTS_TEXT_PARTS_OF_TEXT_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "text/legacy_blocks.h"
#include "text/parse/parse.h"
#include "text/parts.h"

static inline struct parts *parts_of_document(const struct document *d, struct arena *arena)
{
    struct parts *parts = arena_alloc(arena, sizeof(*parts));
    assert_non_null(parts);
    assert_int_equal(parts_of(d, SIZE_MAX, arena, parts), SHOAL_OK);
    return parts;
}

static inline struct parts *parts_of_text(struct slice text, struct arena *arena)
{
    struct document d;
    assert_int_equal(legacy_blocks(text, arena, &d), SHOAL_OK);
    return parts_of_document(&d, arena);
}

static inline struct parts *parts_of_source(const char *source, enum document_format format,
                                            struct arena *arena)
{
    struct document d;
    assert_int_equal(document_parse(slice_from_str(source), format, arena, &d, NULL), SHOAL_OK);
    return parts_of_document(&d, arena);
}

#endif
