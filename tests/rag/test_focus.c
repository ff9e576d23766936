/* What a sentence of a passage is quoted with. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "rag/answer/focus.h"
#include "tests/text/parts_of_text.h"

#include <stdio.h>
#include <string.h>

#define PARTS_MAX 64

struct quoting {
    const char *text;
    const char *at; /* The part that has these words is quoted. */
    enum answer_kind kind;
    const char *likely; /* The part that has these is as likely. */
    bool is_alone;
};

static size_t find_part(const struct parts *parts, const char *words)
{
    const size_t at = (size_t)(strstr(parts->text.data, words) - parts->text.data);
    size_t i = 0;
    while (parts->list[i].end <= at) {
        i++;
    }
    return i;
}

static void check(struct quoting q, const char *wanted)
{
    struct arena arena;
    struct parts parts;
    bool is_likely[PARTS_MAX] = { false };
    arena_init(&arena, 1u << 20);
    parts = *parts_of_text(slice_from_str(q.text), &arena);
    if (q.likely != NULL) {
        is_likely[find_part(&parts, q.likely)] = true;
    }
    const size_t i = find_part(&parts, q.at);
    const struct slice found = q.is_alone ? focus_alone(&parts, i)
                                          : focus_on(&parts, i, q.kind, is_likely);
    assert_string_equal(arena_strndup(&arena, found.data, found.len), wanted);
    arena_release(&arena);
}

static const char prose[] = "Ships see the tower. Anna built the tower. It is tall.\n\nBoats moor.";

static void test_a_fact_is_one_sentence(void **state)
{
    (void)state;
    check((struct quoting){ prose, .at = "Anna" }, "Anna built the tower.");
}

static void test_a_sentence_that_leans_back_has_the_one_before_it(void **state)
{
    (void)state;
    check((struct quoting){ prose, .at = "tall" }, "Anna built the tower. It is tall.");
    check((struct quoting){ prose, .at = "tall", .is_alone = true }, "It is tall.");
}

static void test_a_likely_neighbour_of_the_same_paragraph_is_said(void **state)
{
    (void)state;
    check((struct quoting){ prose, .at = "Anna", .likely = "Ships" },
          "Ships see the tower. Anna built the tower.");
    check((struct quoting){ prose, .at = "Anna", .likely = "tall" },
          "Anna built the tower. It is tall.");
    check((struct quoting){ prose, .at = "Boats", .likely = "tall" }, "Boats moor.");
}

static void test_an_item_is_quoted_whole(void **state)
{
    (void)state;
    static const char options[] = "- retries - How often to try. Default: 5. Zero means never.\n"
                                  "- delay - How long to wait. Default: 2.";
    for (int is_alone = 0; is_alone < 2; is_alone++) {
        check((struct quoting){ options, .at = "Default: 5", .is_alone = is_alone },
              "- retries - How often to try. Default: 5. Zero means never.");
        check((struct quoting){ options, .at = "delay", .is_alone = is_alone },
              "- delay - How long to wait. Default: 2.");
    }
#define ITEM "- Oars are no longer supported.\n\n  They may work."
    check((struct quoting){ ITEM "\n\n- Sails are.", .at = "They" }, ITEM);
    check((struct quoting){ "- Oars are gone.\n\nSails work.", .at = "Sails" }, "Sails work.");
}

static void test_a_colon_brings_what_it_introduces(void **state)
{
    (void)state;
    static const char manual[] = "On Debian\n\nLarch is in the sources:\n\napt install larch\n\n"
                                 "On Fedora\n\nThere is no package yet.";
    static const char whole[] = "Larch is in the sources:\n\napt install larch";
    check((struct quoting){ manual, .at = "sources" }, whole);
    check((struct quoting){ manual, .at = "sources", .is_alone = true }, whole);
    check((struct quoting){ manual, .at = "apt", .kind = ANSWER_KIND_STEPS }, whole);
    check((struct quoting){ manual, .at = "Fedora", .is_alone = true },
          "On Fedora\n\nThere is no package yet.");
}

static void test_an_explanation_goes_on_but_a_row_stands_alone(void **state)
{
    (void)state;
    check((struct quoting){ prose, .at = "Anna", .kind = ANSWER_KIND_EXPLANATION },
          "Anna built the tower. It is tall.\n\nBoats moor.");
    check((struct quoting){ "ls | Lists files.\nmkdir | Makes folders.\nrm | Removes files.",
                            .at = "mkdir", .kind = ANSWER_KIND_EXPLANATION },
          "mkdir | Makes folders.");
    check((struct quoting){ "They are:\n\nls | Lists files.\nmkdir | Makes folders.", .at = "mkdir",
                            .kind = ANSWER_KIND_EXPLANATION },
          "mkdir | Makes folders.");
}

static void test_steps_have_their_whole_listing(void **state)
{
    (void)state;
#define EXAMPLE "A gate can be locked.\n\ngate = find(1)\n\n# For the night\ngate.lock(hours=8)"
    static const char manual[] = EXAMPLE "\n\nKeys are kept in the office.";
    check((struct quoting){ manual, .at = "locked", .kind = ANSWER_KIND_STEPS }, EXAMPLE);
    check((struct quoting){ manual, .at = "hours", .kind = ANSWER_KIND_STEPS }, EXAMPLE);
    check((struct quoting){ manual, .at = "locked" }, "A gate can be locked.");
}

static void test_of_a_long_listing_the_lines_around_the_answer_are_quoted(void **state)
{
    (void)state;
    char text[2 * FOCUS_BYTES_MAX] = "These are all settings:";
    for (int i = 0; strlen(text) < FOCUS_BYTES_MAX + 100; i++) {
        const size_t len = strlen(text);
        (void)snprintf(text + len, sizeof(text) - len,
                       "\n\n// This is how wide gate %d is, in metres.\nwidth_%d = 3;", i, i);
    }
    check((struct quoting){ text, .at = "width_7", .kind = ANSWER_KIND_STEPS },
          "// This is how wide gate 7 is, in metres.\nwidth_7 = 3;");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_fact_is_one_sentence),
        cmocka_unit_test(test_a_sentence_that_leans_back_has_the_one_before_it),
        cmocka_unit_test(test_a_likely_neighbour_of_the_same_paragraph_is_said),
        cmocka_unit_test(test_an_item_is_quoted_whole),
        cmocka_unit_test(test_a_colon_brings_what_it_introduces),
        cmocka_unit_test(test_an_explanation_goes_on_but_a_row_stands_alone),
        cmocka_unit_test(test_steps_have_their_whole_listing),
        cmocka_unit_test(test_of_a_long_listing_the_lines_around_the_answer_are_quoted),
    };
    return cmocka_run_group_tests_name("focus", tests, NULL, NULL);
}
