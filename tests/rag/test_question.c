/* Which questions want more than a fact, and what they are about. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "base/buf.h"
#include "rag/question/question.h"

struct asked {
    const char *text;
    const char *subjects; /* with bars between them */
    const char *aspect;   /* NULL: none */
};

static void check(enum question_kind kind, const struct asked *list, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        struct question q;
        char subjects[256] = "";
        question_read(slice_from_str(list[i].text), &q);
        for (size_t k = 0; k < q.subjects_len; k++) {
            const size_t at = strlen(subjects);
            snprintf(subjects + at, sizeof(subjects) - at, "%s%.*s", k == 0 ? "" : "|",
                     (int)q.subjects[k].len, q.subjects[k].data);
        }
        if (q.kind != kind || strcmp(subjects, list[i].subjects) != 0 ||
            !slice_is(q.aspect, list[i].aspect == NULL ? "" : list[i].aspect)) {
            fail_msg("%s: kind %d, subjects %s, aspect %.*s", list[i].text, (int)q.kind, subjects,
                     (int)q.aspect.len, q.aspect.data);
        }
    }
}
#define CHECK(kind, list) check(kind, list, sizeof(list) / sizeof((list)[0]))

static void test_a_summary_is_asked_for_in_many_ways(void **state)
{
    (void)state;
    static const struct asked list[] = {
        { "Summarise notes.md", "notes.md", NULL },
        { "summarize the file notes.md, please", "notes.md", NULL },
        { "Can you summarise \"The house guide\" for me?", "house guide", NULL },
        { "Could you please sum up the contract?", "contract", NULL },
        { "What is the manual about?", "manual", NULL },
        { "What's the email from Priya about?", "email from Priya", NULL },
        { "Give me the main points of the contract", "contract", NULL },
        { "What are the key takeaways from minutes-2024.pdf?", "minutes-2024.pdf", NULL },
        { "Give me a short summary of our travel policy.", "travel policy", NULL },
        { "TL;DR of the meeting notes", "meeting notes", NULL },
        { "Summarise the report", "report", NULL },
        { "What is the page on budgets about?", "budgets", NULL },
        { "Sum up the Dispatcher documentation", "Dispatcher", NULL },
        { "Summarise this document", "", NULL },
        { "What is it about?", "", NULL },
        { "what is this?", "", NULL },
        { "What are these documents about?", "", NULL },
        { "Summarise everything", "", NULL },
        { "Fasse die Hausordnung zusammen", "Hausordnung", NULL },
        { "Fass mir bitte.md kurz zusammen", "bitte.md", NULL },
        { "Kannst du den Vertrag zusammenfassen?", "Vertrag", NULL },
        { "Worum geht es in der Satzung?", "Satzung", NULL },
        { "Was sind die wichtigsten Punkte des Protokolls?", "Protokolls", NULL },
        { "R\xC3\xA9sume le contrat de location", "contrat de location", NULL },
        { "De quoi parle l\xE2\x80\x99"
          "assembl\xC3\xA9"
          "e.eml ?",
          "assembl\xC3\xA9"
          "e.eml",
          NULL },
        { "Quels sont les points principaux du rapport annuel ?", "rapport annuel", NULL },
        { "Resume el contrato", "contrato", NULL },
        { "\xC2\xBF"
          "De qu\xC3\xA9 trata el manual?",
          "manual", NULL },
        { "Hazme un resumen del reglamento", "reglamento", NULL },
    };
    CHECK(QUESTION_SUMMARY, list);
}

static void test_a_comparison_has_subjects_and_may_have_an_aspect(void **state)
{
    (void)state;
    static const struct asked list[] = {
        { "What is the difference between plan A and plan B?", "plan A|plan B", NULL },
        { "What are the main differences between Basic, Plus and Pro?", "Basic|Plus|Pro", NULL },
        { "How does the Pro differ from the Mini?", "Pro|Mini", NULL },
        { "Compare the Pro with the Mini", "Pro|Mini", NULL },
        { "Please compare X and Y.", "X|Y", NULL },
        { "Postgres vs. Redis", "Postgres|Redis", NULL },
        { "Is the Pro faster than the Mini?", "Pro|Mini", "faster" },
        { "Is plan B more expensive than plan A?", "plan B|plan A", "more expensive" },
        { "Does the Pro cost more than the Mini?", "Pro|Mini", "cost more" },
        { "Does the Pro have more memory than the Mini?", "Pro|Mini", "have more memory" },
        { "Does the Pro have a larger screen than the Mini?", "Pro|Mini", "have a larger screen" },
        { "Has the Pro a larger screen than the Mini?", "Pro|Mini", "larger screen" },
        { "Which is cheaper, the Pro or the Mini?", "Pro|Mini", "is cheaper" },
        { "Which is cheaper for a day, a city bike or a trekking bike?", "city bike|trekking bike",
          "is cheaper for a day" },
        { "Was ist der Unterschied zwischen Basis und Premium?", "Basis|Premium", NULL },
        { "Worin unterscheiden sich die beiden.md und das Andere?", "beiden.md|Andere", NULL },
        { "Vergleiche den Pro mit dem Mini", "Pro|Mini", NULL },
        { "Ist der Pro schneller als der Mini?", "Pro|Mini", "schneller" },
        { "Quelle est la diff\xC3\xA9rence entre stable et testing ?", "stable|testing", NULL },
        { "Le Pro est-il plus rapide que le Mini ?", "Pro|Mini", "rapide" },
        { "\xC2\xBF"
          "Cu\xC3\xA1l es la diferencia entre el plan A y el plan B?",
          "plan A|plan B", NULL },
        { "\xC2\xBF"
          "Es el Pro m\xC3\xA1s r\xC3\xA1pido que el Mini?",
          "Pro|Mini", "r\xC3\xA1pido" },
    };
    CHECK(QUESTION_COMPARISON, list);
}

static void test_a_list_is_asked_for_by_all_its_things(void **state)
{
    (void)state;
    static const struct asked list[] = {
        { "List all error codes", "error codes", NULL },
        { "List the members of the board.", "members of the board", NULL },
        { "Who are the members of the board?", "members of the board", NULL },
        { "What are all the ports it uses?", "ports it uses", NULL },
        { "Give me a full list of the suppliers", "suppliers", NULL },
        { "Name all planets", "planets", NULL },
        { "Which error codes are there?", "error codes", NULL },
        { "Which file types can I ingest?", "file types", NULL },
        { "Which grants were approved in May?", "grants", "approved in May" },
        { "Which countries are in Oceania?", "countries", "in Oceania" },
        { "What are the opening hours?", "opening hours", NULL },
        { "Welche Dateitypen kann ich einlesen?", "Dateitypen", NULL },
        { "Quels formats puis-je importer ?", "formats", NULL },
        { "\xC2\xBFQu\xC3\xA9 formatos puedo importar?", "formatos", NULL },
        { "Z\xC3\xA4hle alle Fehlercodes auf", "Fehlercodes", NULL },
        { "Wer sind die Mitglieder des Vorstands?", "Mitglieder des Vorstands", NULL },
        { "Welche Fehlercodes gibt es?", "Fehlercodes", NULL },
        { "\xC3\x89num\xC3\xA8re tous les codes d'erreur", "codes d'erreur", NULL },
        { "Qui sont les membres du bureau ?", "membres du bureau", NULL },
        { "Enumera los c\xC3\xB3"
          "digos de error",
          "c\xC3\xB3"
          "digos de error",
          NULL },
        { "\xC2\xBFQui\xC3\xA9nes son los miembros de la junta?", "miembros de la junta", NULL },
    };
    CHECK(QUESTION_LIST, list);
}

static void test_what_only_looks_like_one_of_them_wants_a_fact(void **state)
{
    (void)state;
    static const struct asked list[] = {
        { "", "", NULL },
        { "?", "", NULL },
        { "please", "", NULL },
        { "When does the harbour open?", "", NULL },
        { "Who wrote the summary of the report?", "", NULL },
        { "What does the contract say about pets?", "", NULL },
        { "What is the main street called?", "", NULL },
        { "What is the deposit?", "", NULL },
        { "How many differences are there?", "", NULL },
        { "Compare", "", NULL },
        { "Compare it with that", "", NULL },
        { "Who is the head of the board?", "", NULL },
        { "Which file has the list of trusted hosts for lpd?", "", NULL },
        { "Which documents are Debian's Foundation Documents?", "", NULL },
        { "Is it more than 20 euros?", "", NULL },
        { "Can I stay longer than a week?", "", NULL },
        { "Who are you?", "", NULL },
        { "Do Fiji and Tonga have the same currency?", "", NULL },
        { "Wann macht der Hafen auf?", "", NULL },
        { "Was ist das?", "", NULL },
        { "Quand ouvre le port ?", "", NULL },
        { "\xC2\xBF"
          "A qu\xC3\xA9 hora abre el puerto?",
          "", NULL },
        { "\xE6\x9D\xB1\xE4\xBA\xAC\xE3\x81\xAF\xE4\xBD\x95\xE3\x81\xA7\xE3\x81\x99\xE3\x81\x8B",
          "", NULL },
        { "\xFF\xFE summarise", "", NULL },
    };
    CHECK(QUESTION_FACT, list);
}

/* Whoever writes as much wants something that no phrase says. */
static void test_a_long_question_wants_a_fact(void **state)
{
    (void)state;
    struct buf text;
    struct question q;
    buf_init(&text, 8192);
    assert_int_equal(buf_append_str(&text, "Summarise "), SHOAL_OK);
    while (text.len < 8000) {
        assert_int_equal(buf_append_str(&text, "and more "), SHOAL_OK);
    }
    question_read(buf_slice(&text), &q);
    buf_release(&text);
    assert_int_equal(q.kind, QUESTION_FACT);
}

static void test_some_phrases_leave_a_doubt(void **state)
{
    (void)state;
    static const struct {
        const char *text;
        bool in_doubt;
    } list[] = {
        { "What is Debian about?", true },
        { "What is this document about?", false },
        { "What is it about?", true },
        { "What is the page on Debian about?", false },
        { "Summarise Debian", false },
        { "Is the Pro faster than the Mini?", true },
        { "Compare the Pro with the Mini", false },
    };
    for (size_t i = 0; i < sizeof(list) / sizeof(list[0]); i++) {
        struct question q;
        question_read(slice_from_str(list[i].text), &q);
        assert_int_equal(q.in_doubt, list[i].in_doubt);
    }
}

static void test_a_list_in_the_plural_wants_several_things(void **state)
{
    (void)state;
    static const struct {
        const char *text;
        bool several;
    } list[] = {
        { "List the staff", true },
        { "Which ports does a node need?", true },
        { "Which address does a node need?", false },
        { "When do the ports open?", false },
    };
    for (size_t i = 0; i < sizeof(list) / sizeof(list[0]); i++) {
        struct question q;
        question_read(slice_from_str(list[i].text), &q);
        assert_int_equal(question_wants_several(&q), list[i].several);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_summary_is_asked_for_in_many_ways),
        cmocka_unit_test(test_a_comparison_has_subjects_and_may_have_an_aspect),
        cmocka_unit_test(test_a_list_is_asked_for_by_all_its_things),
        cmocka_unit_test(test_what_only_looks_like_one_of_them_wants_a_fact),
        cmocka_unit_test(test_a_long_question_wants_a_fact),
        cmocka_unit_test(test_a_list_in_the_plural_wants_several_things),
        cmocka_unit_test(test_some_phrases_leave_a_doubt),
    };
    return cmocka_run_group_tests_name("question", tests, NULL, NULL);
}
