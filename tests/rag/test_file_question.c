/* Questions about the files themselves, and the choice of the latest one. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "rag/compute/file_question.h"

static void test_questions_about_files_are_told_from_others(void **state)
{
    (void)state;
    static const struct {
        const char *question;
        const char *subject; /* its first word; NULL: it is another question */
        bool counts;
    } cases[] = {
        { "Which files do you have?", "", false },
        { "list all documents", "", false },
        { "How many documents are in the collection?", "", true },
        { "Which of my files mention the boiler?", "boiler", false },
        { "How many documents talk about Oslo?", "oslo", true },
        { "In welchen Dateien wird Oslo erwähnt?", "oslo", false },
        { "Quels fichiers parlent de Paris ?", "paris", false },
        { "¿Cuántos documentos hay?", "", true },
        { "Can you tell me which files you have access to?", "", false },
        { "Which files can you see?", "", false },
        { "What are the documents in this collection?", "", false },
        { "What is the total number of files?", "", true },
        { "How many files have I uploaded so far?", "", true },
        { "Wie viele Dateien gibt es in der Sammlung?", "", true },
        { "Combien de fichiers y a-t-il ?", "", true },
        { "¿Qué archivos tienes?", "", false },
        { "Can you list the files that mention Oslo?", "oslo", false },
        { "Which files do you still have?", "", false },
        { "How many files are there currently?", "", true },
        { "How many documents do you already have for me?", "", true },
        { "Welche Dateien gibt es noch?", "", false },
        { "Combien de fichiers y a-t-il encore ?", "", true },
        { "¿Cuántos documentos hay ahora?", "", true },
        { "How many files can I still have?", NULL, false },
        { "Which files have I just uploaded?", NULL, false },
        { "How many files can I have?", NULL, false },
        { "Wie viele Dateien darf ich haben?", NULL, false },
        { "Which files can you read?", NULL, false },
        { "Which documents do I have to read?", NULL, false },
        { "How many documents per collection?", NULL, false },
        { "How often are files indexed?", NULL, false },
        { "Where are the files stored?", NULL, false },
        { "Who has access to the files?", NULL, false },
        { "What is a document?", NULL, false },
        { "What are documents for?", NULL, false },
        { "What is in the files?", NULL, false },
        { "Which files can I mention in a prompt?", NULL, false },
        { "Which documents do I need?", NULL, false },
        { "Which file contains the list of hosts?", NULL, false },
        { "Which files do not mention Oslo?", NULL, false },
        { "How many files can I upload at once?", NULL, false },
        { "What is the largest file size?", NULL, false },
    };
    size_t failed = 0;
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        struct question_terms q;
        struct file_question asked;
        assert_true(terms_read(slice_from_str(cases[i].question), &q));
        if (file_question_read(&q, &asked) != (cases[i].subject != NULL)) {
            print_error("%s\n", cases[i].question);
            failed++;
        } else if (cases[i].subject != NULL) {
            assert_int_equal(asked.counts, cases[i].counts);
            assert_string_equal(asked.subject == 0 ? "" : q.tokens[terms_first(asked.subject)].text,
                                cases[i].subject);
        }
    }
    assert_int_equal(failed, 0);
}

static const char *choose(const char *question)
{
    static const struct {
        const char *path, *title, *date;
    } files[] = {
        { "minutes/2024-11-05.md", "", "" },
        { "minutes/jan.md", "Minutes of 9 January 2025", "" },
        { "minutes/extra.md", "", "2024-12-01" },
        { "lakeside/report-2022.pdf", "", "2026-01-01" },
        { "hillcrest/report-2023.pdf", "", "" },
        { "guide_v9.md", "", "" },
        { "guide_v10.md", "", "" },
        { "president-2020.md", "", "" },
        { "a/plan-2024.md", "", "" },
        { "b/plan-2024.md", "", "" },
    };
    struct file_rank ranks[sizeof(files) / sizeof(*files)];
    struct question_terms q;
    struct file_phrase phrase;
    assert_true(terms_read(slice_from_str(question), &q));
    if (!file_phrase_read(&q, &phrase)) {
        return "";
    }
    for (size_t i = 0; i < sizeof(files) / sizeof(*files); i++) {
        ranks[i] = file_phrase_rank(&q, &phrase, slice_from_str(files[i].path),
                                    slice_from_str(files[i].title), slice_from_str(files[i].date));
    }
    const size_t chosen = file_phrase_choose(&phrase, ranks, sizeof(files) / sizeof(*files));
    return chosen == SIZE_MAX ? "" : files[chosen].path;
}

static void test_the_latest_is_chosen_by_dates_and_versions(void **state)
{
    (void)state;
    assert_string_equal(choose("What do the latest minutes say?"), "minutes/jan.md");
    assert_string_equal(choose("Who came to the first meeting?"), "minutes/2024-11-05.md");
    assert_string_equal(choose("Summarise the most recent report"), "hillcrest/report-2023.pdf");
    assert_string_equal(choose("Summarise the last report of Lakeside"),
                        "lakeside/report-2022.pdf");
    assert_string_equal(choose("What is in the newest version of the guide?"), "guide_v10.md");
    assert_string_equal(choose("Who was the first president?"), "");
    assert_string_equal(choose("What is the latest plan?"), "");
    assert_string_equal(choose("What happened last year?"), "");
}

static bool asks_date(const char *question)
{
    struct question_terms q;
    struct file_phrase phrase;
    assert_true(terms_read(slice_from_str(question), &q) && file_phrase_read(&q, &phrase));
    return file_phrase_asks_date(&q, &phrase, SLICE_LIT("minutes/2025-01-09.md"), SLICE_LIT(""));
}

static void test_a_date_is_given_only_if_nothing_else_is_asked(void **state)
{
    (void)state;
    assert_true(asks_date("When was the last meeting?"));
    assert_true(asks_date("In which year was the first meeting?"));
    assert_false(asks_date("When can we have the first meeting?"));
    assert_false(asks_date("When will the last meeting be?"));
    assert_false(asks_date("Who was at the last meeting, and when?"));
    assert_false(asks_date("How many years are in the latest minutes?"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_questions_about_files_are_told_from_others),
        cmocka_unit_test(test_the_latest_is_chosen_by_dates_and_versions),
        cmocka_unit_test(test_a_date_is_given_only_if_nothing_else_is_asked),
    };
    return cmocka_run_group_tests_name("file_question", tests, NULL, NULL);
}
