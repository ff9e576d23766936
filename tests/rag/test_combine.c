/* Which candidates an answer says together, and how it shows them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "rag/answer/combine.h"

#include <string.h>

#define TEXT(s)          \
    {                    \
        s, sizeof(s) - 1 \
    }

static struct passage tower = {
    .id = { .value.num = 1 },
    .document = TEXT("tower.md"),
    .text = TEXT("Ships see it. Anna built it. Gulls nest on it. Light it so:\n\nlamp --on"),
};
static struct passage tower_later = { .id = { .value.num = 2 },
                                      .document = TEXT("tower.md"),
                                      .text = TEXT("Gulls nest on it. Berit painted it.") };
static struct passage mill = { .id = { .value.num = 3 },
                               .document = TEXT("mill.md"),
                               .text = TEXT("Carl built the mill.") };

static const struct passages none;
static struct candidates all = { .found = &none };

static void add(const struct passage *p, const char *text, float confidence)
{
    const char *at = strstr(p->text.data, text);
    assert_non_null(at);
    all.list[all.len++] = (struct answer_candidate){
        .step = ANSWER_STEP_READ,
        .regression = REGRESSION_FULL,
        .quotes = { { .passage = p, .text = slice_make(at, strlen(text)) } },
        .quotes_len = 1,
        .features = { [FEATURE_BIAS] = 1 },
        .confidence = confidence,
    };
}

/* This empties the list. */
static void check(const char *wanted)
{
    static struct answer_draft draft;
    struct arena arena;
    arena_init(&arena, 1u << 20);
    struct passage *const passages[] = { &tower, &tower_later, &mill };
    for (size_t i = 0; i < 3; i++) {
        passages[i]->parts.list = NULL;
        assert_int_equal(passage_set_parts(passages[i], &arena), SHOAL_OK);
    }
    combine_likeliest(&all);
    assert_int_equal(candidate_draft(candidates_best(&all), &none, &arena, &draft), SHOAL_OK);
    assert_string_equal(arena_strndup(&arena, draft.text.data, draft.text.len), wanted);
    arena_release(&arena);
    all.len = 0;
}

static void test_a_sure_answer_stays_short(void **state)
{
    (void)state;
    add(&tower, "Anna built it.", 0.97f);
    add(&tower, "Ships see it.", 0.9f);
    check("Anna built it.");
}

static void test_an_unlikely_sentence_or_another_document_is_not_added(void **state)
{
    (void)state;
    add(&tower, "Anna built it.", 0.5f);
    add(&tower, "Ships see it.", 0.02f);
    add(&mill, "Carl built the mill.", 0.49f);
    check("Anna built it.");
}

static void test_two_likely_sentences_are_both_said(void **state)
{
    (void)state;
    add(&tower, "Anna built it.", 0.5f);
    add(&tower_later, "Berit painted it.", 0.45f);
    check("Anna built it. [1] Berit painted it. [2]");
}

static void test_a_likely_hop_is_said_with_a_sure_sentence(void **state)
{
    (void)state;
    add(&tower, "Anna built it.", 0.97f);
    add(&tower, "Anna built it.", 0.9f);
    all.list[1].step = ANSWER_STEP_HOP;
    all.list[1].quotes[all.list[1].quotes_len++] = (struct candidate_quote){ .passage = &mill,
                                                                             .text = mill.text };
    check("Anna built it. [1] Carl built the mill. [2]");
}

static void test_quotes_that_touch_become_one(void **state)
{
    (void)state;
    add(&tower, "Gulls nest on it.", 0.5f);
    add(&tower, "Ships see it.", 0.45f);
    add(&tower, "Anna built it.", 0.4f);
    check("Ships see it. Anna built it. Gulls nest on it.");
}

static void test_what_two_passages_share_is_said_once(void **state)
{
    (void)state;
    add(&tower, "Gulls nest on it.", 0.5f);
    add(&tower_later, "Gulls nest on it.", 0.45f);
    check("Gulls nest on it.");
}

static void test_what_is_said_is_no_heading_of_more(void **state)
{
    (void)state;
    add(&tower, "Ships see it.", 0.5f);
    add(&tower, "Gulls nest on it.", 0.45f);
    all.list[1].quotes[0].heading = all.list[0].quotes[0].text;
    check("Ships see it.");
}

static void test_a_command_keeps_its_lines(void **state)
{
    (void)state;
    add(&tower, "Light it so:\n\nlamp --on", 0.5f);
    add(&tower, "Ships see it.", 0.45f);
    check("Light it so:\n\n```\nlamp --on\n```\n\n[1]\n\nShips see it. [1]");
}

static void test_an_answer_does_not_grow_beyond_its_limit(void **state)
{
    (void)state;
    static char text[COMBINE_BYTES_MAX];
    memset(text, 'a', sizeof(text) - 1);
    const struct passage long_one = { .document = tower.document, .text = slice_from_str(text) };
    add(&tower, "Anna built it.", 0.5f);
    add(&long_one, text, 0.45f);
    check("Anna built it.");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_sure_answer_stays_short),
        cmocka_unit_test(test_an_unlikely_sentence_or_another_document_is_not_added),
        cmocka_unit_test(test_two_likely_sentences_are_both_said),
        cmocka_unit_test(test_a_likely_hop_is_said_with_a_sure_sentence),
        cmocka_unit_test(test_quotes_that_touch_become_one),
        cmocka_unit_test(test_what_two_passages_share_is_said_once),
        cmocka_unit_test(test_what_is_said_is_no_heading_of_more),
        cmocka_unit_test(test_a_command_keeps_its_lines),
        cmocka_unit_test(test_an_answer_does_not_grow_beyond_its_limit),
    };
    return cmocka_run_group_tests_name("combine", tests, NULL, NULL);
}
