/* The evidence of an answer in prose must have what its question has specified. */
#include "rag/answer/conditions.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

struct condition_case {
    const char *question, *quote;
    const char *unmet;
    const char *document, *before; /* These may be NULL. */
};

static void check_cases(const struct condition_case *cases, size_t len)
{
    for (const struct condition_case *c = cases; c < cases + len; c++) {
        const struct slice before = slice_from_str(c->before == NULL ? "" : c->before);
        const struct passage passage = {
            .text = slice_from_str(c->quote),
            .document = slice_from_str(c->document == NULL ? "notes.md" : c->document),
        };
        const struct answer_sentence sentence = { .quote = passage.text };
        const struct slice unmet = conditions_find_unmet(
            slice_from_str(c->question), (struct earlier_questions){ &before, 1, before.len > 0 },
            (struct cited_evidence){ &sentence, 1, &passage });
        if (!slice_is(unmet, c->unmet)) {
            fail_msg("%s %s: \"%.*s\"", c->question, c->quote, (int)unmet.len, unmet.data);
        }
    }
}

static void test_years_months_and_versions(void **state)
{
    (void)state;
    static const char members[] = "How many members did the club have in 2025?";
    static const struct condition_case cases[] = {
        { members, "In 2023 the club had 412 members.", .unmet = "2025" },
        { members, "In 2025 the club had 412 members.", .unmet = "" },
        { members, "The club had 412 members.", "", .document = "report-2025.md" },
        { members, "In 2023 the club had 412 members.", "2025", .document = "report-2025.md" },
        { "Which port does 2.1 use?", "Version 2.0 uses port 80.", .unmet = "2.1" },
        { "Which port does 2.1 use?", "Version 2.1 uses port 80.", .unmet = "" },
        { "Which port does 2.1 use?", "Version 2.1.4 uses port 80.", .unmet = "" },
        { "Which port does 2.1 use?", "Version 2.14 uses port 80.", .unmet = "2.1" },
        { "What is new in the latest release?", "Release 0.1 adds streams.", .unmet = "latest" },
        { "What is new in the latest release?", "The latest release adds streams.", .unmet = "" },
        { "Who chaired the March meeting?", "Ann chaired the April meeting.", .unmet = "March" },
    };
    check_cases(cases, sizeof(cases) / sizeof(*cases));
}

static void test_units(void **state)
{
    (void)state;
    static const struct condition_case cases[] = {
        { "How many miles is the trail?", "The trail is 12 kilometres long.", .unmet = "miles" },
        { "How many miles is the trail?", "The trail is one mile long.", .unmet = "" },
        { "What is the fee in euros?", "The fee is $40.", .unmet = "euros" },
        { "What is the fee in euros?", "The fee is €40.", .unmet = "" },
        { "What is the fee per month?", "The yearly fee is €40.", .unmet = "month" },
        { "What is the fee per year?", "The yearly fee is €40.", .unmet = "" },
        { "In which year was it built?", "It was built in 1920.", .unmet = "" },
    };
    check_cases(cases, sizeof(cases) / sizeof(*cases));
}

static void test_circumstances_and_negations(void **state)
{
    (void)state;
    static const struct condition_case cases[] = {
        { "What is the fare for children?", "Adults pay €4.", .unmet = "children" },
        { "What is the fare for children?", "Children pay €2.", .unmet = "" },
        { "Was ist der Preis für Kinder?", "Erwachsene zahlen 4 €.", .unmet = "Kinder" },
        { "When is the shop not open?", "The shop is open on Mondays.", .unmet = "not" },
        { "When is the shop not open?", "The shop isn't open on Sundays.", .unmet = "" },
    };
    check_cases(cases, sizeof(cases) / sizeof(*cases));
}

static void test_a_follow_up_keeps_them_until_it_has_its_own(void **state)
{
    (void)state;
    static const char year[] = "How many members joined in 2025?";
    static const char day[] = "When does it open on Sundays?";
    static const struct condition_case cases[] = {
        { "And how many left?", "In 2023, 12 left.", "2025", .before = year },
        { "And how many left?", "In 2025, 12 left.", "", .before = year },
        { "And how many left in 2023?", "In 2023, 12 left.", "", .before = year },
        { "And when does it close?", "On Mondays it closes at six.", "Sundays", .before = day },
        { "And when does it close on Mondays?", "On Mondays it closes at six.", "", .before = day },
    };
    check_cases(cases, sizeof(cases) / sizeof(*cases));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_years_months_and_versions),
        cmocka_unit_test(test_units),
        cmocka_unit_test(test_circumstances_and_negations),
        cmocka_unit_test(test_a_follow_up_keeps_them_until_it_has_its_own),
    };
    return cmocka_run_group_tests_name("conditions", tests, NULL, NULL);
}
