/* Puts questions to the text of a table, and checks the words and the verdict of each answer. */
#ifndef SHOAL_TESTS_SERVER_RAG_TABLE_CASES_H
#define SHOAL_TESTS_SERVER_RAG_TABLE_CASES_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "rag/calibration.h"
#include "rag/compute/table_answer.h"
#include "rag/compute/table_types.h"
#include "rag/compute/table_wording.h"
#include "text/legacy_blocks.h"

#include <math.h>

#define SURE fminf(0.8f, calibration_unverified_max())
#define ARENA_MAX (256u << 20)

static const char orders[] =
    "Order: 1001 | Day: 2024-11-03 | Customer: Birch Cafe | Amount: 120 | Status: paid\n"
    "Order: 1002 | Day: 2024-12-24 | Customer: Harbour Inn | Amount: 45 | Status: open\n"
    "Order: 1003 | Day: 2025-01-09 | Customer: Birch Cafe | Amount: 30 | Status: paid\n"
    "Order: 1004 | Day: 2025-03-15 | Customer: Mill Bakery | Amount: 260 | Status: overdue\n"
    "Order: 1005 | Day: 2025-03-20 | Customer: Birch Cafe | Amount: 65 | Status: open\n"
    "Order: Total | Amount: 520";

struct table_case {
    const char *question;
    const char *answer; /* NULL: the table must not answer surely */
};

static inline void read_table(struct slice text, struct arena *arena, struct table *out)
{
    struct document d;
    struct table_builder b;
    arena_init(arena, ARENA_MAX);
    assert_int_equal(legacy_blocks(text, arena, &d), SHOAL_OK);
    table_builder_init(&b, clock_real(), arena);
    for (uint32_t i = 0; i < d.blocks_len; i++) {
        if (d.blocks[i].kind == BLOCK_TABLE) {
            assert_int_equal(table_builder_add(&b, &d, i), SHOAL_OK);
        }
    }
    assert_int_equal(table_builder_finish(&b, out), SHOAL_OK);
    table_builder_release(&b);
    assert_true(out->rows_len > 0);
    table_infer_types(out);
}

static inline struct table_answer answer_of(const char *text, const char *question)
{
    const struct table_context context = { .prose = SLICE_LIT("") };
    struct arena arena;
    struct table table;
    struct question_terms terms;
    struct table_answer a;
    read_table(slice_from_str(text), &arena, &table);
    assert_true(terms_read(slice_from_str(question), &terms));
    assert_int_equal(table_answer_find(&table, &terms, &context, &a, NULL), SHOAL_OK);
    arena_release(&arena);
    return a;
}

static inline void check(struct slice text, const struct table_case *cases, size_t len)
{
    const struct table_context context = { .prose = SLICE_LIT("") };
    struct arena arena;
    struct table table;
    size_t failed = 0;
    read_table(text, &arena, &table);
    for (const struct table_case *c = cases; c < cases + len; c++) {
        struct question_terms terms;
        struct table_answer a;
        struct table_wording w = { .sources_len = 0 };
        assert_true(terms_read(slice_from_str(c->question), &terms));
        assert_int_equal(table_answer_find(&table, &terms, &context, &a, NULL), SHOAL_OK);
        buf_init(&w.text, 1u << 20);
        if (a.confidence > 0) {
            table_wording_put(&table, &a.query, &a.result, terms.language, &w);
            table_wording_put_notes(&table, &a, &terms, &w.text);
            assert_true(w.sources_len > 0);
        }
        const bool is_verified = a.confidence >= calibration.fitted.verified_min;
        if (c->answer == NULL
                ? a.confidence >= SURE
                : a.confidence < SURE || is_verified != ((a.left_out | a.mended) == 0) ||
                      !slice_is(buf_slice(&w.text), c->answer)) {
            print_error("%s\n  %.2f %s\n", c->question, (double)a.confidence, buf_cstr(&w.text));
            failed++;
        }
        buf_release(&w.text);
    }
    arena_release(&arena);
    assert_int_equal(failed, 0);
}

/* Checks an answer that is given, but not verified. */
static inline void check_draft(const char *text, const char *question, const char *answer)
{
    const struct table_context context = { .prose = SLICE_LIT("") };
    struct arena arena;
    struct table table;
    struct question_terms terms;
    struct table_answer a;
    struct table_wording w = { .sources_len = 0 };
    read_table(slice_from_str(text), &arena, &table);
    assert_true(terms_read(slice_from_str(question), &terms));
    assert_int_equal(table_answer_find(&table, &terms, &context, &a, NULL), SHOAL_OK);
    assert_true(a.confidence >= calibration.fitted.answer_min);
    assert_true(a.confidence < calibration.fitted.verified_min);
    buf_init(&w.text, 1u << 20);
    table_wording_put(&table, &a.query, &a.result, terms.language, &w);
    table_wording_put_notes(&table, &a, &terms, &w.text);
    assert_string_equal(buf_cstr(&w.text), answer);
    buf_release(&w.text);
    arena_release(&arena);
}

#define CHECK(text, cases) check(slice_from_str(text), cases, sizeof(cases) / sizeof((cases)[0]))

#endif
