/* Understanding a question: its conversation, the kind of its answer, its statement, its slips. */
#include "base/rand.h"
#include "base/scan.h"
#include "rag/question/answer_kind.h"
#include "rag/question/conversation.h"
#include "rag/question/statement.h"
#include "rag/retrieve/spelling.h"
#include "rag/retrieve/word_index.h"
#include "tests/support/heap.h"
#include "tests/support/seed.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define LEN_OF(list) (sizeof(list) / sizeof((list)[0]))
#define TURNS_MAX 4

static struct arena arena;

static int setup(void **state)
{
    (void)state;
    arena_init(&arena, 16u << 20);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    arena_release(&arena);
    return test_heap_live() == 0 ? 0 : -1;
}

static void assert_text(struct slice text, const char *wanted)
{
    assert_string_equal(text.len == 0 ? "" : arena_strndup(&arena, text.data, text.len), wanted);
}

/* In place of an embedder: words of one row are alike, and others are not. */
static enum shoal_err measure_likeness(void *arg, const struct slice *texts, size_t len,
                                       float *cosines)
{
    static const char *const rows[] = { "kettle toaster",       "larch birch",
                                        "adults children",      "upload download",
                                        "pino-tee pino-caller", "desayuno",
                                        "Clara Ortiz" };
    (void)arg;
    for (size_t i = 0; i < len; i++) {
        const char *blank = memrchr(texts[i].data, ' ', texts[i].len);
        const struct slice last = line_from(
            texts[i], blank == NULL ? 0 : (size_t)(blank + 1 - texts[i].data));
        cosines[i] = 0.1f;
        for (size_t k = 0; k < LEN_OF(rows); k++) {
            const bool is_alike = line_is_one_of(texts[0], rows[k]) &&
                                  line_is_one_of(last, rows[k]);
            cosines[i] = is_alike ? 0.6f : cosines[i];
        }
    }
    return SHOAL_OK;
}

static const struct likeness likeness = { .measure = measure_likeness };

/* The last of the turns is the question. */
static struct follow_up resolve(const char *const turns[TURNS_MAX])
{
    struct chat_message history[2 * TURNS_MAX];
    struct follow_up whole;
    size_t len = 0;
    for (; len + 1 < TURNS_MAX && turns[len + 1] != NULL; len++) {
        history[2 * len] = (struct chat_message){ .role = SLICE_LIT("user"),
                                                  .content = slice_from_str(turns[len]) };
        history[2 * len + 1] = (struct chat_message){ .role = SLICE_LIT("assistant"),
                                                      .content = SLICE_LIT("Ask Someone Else.") };
    }
    assert_int_equal(conversation_resolve(history, 2 * len, slice_from_str(turns[len]), &likeness,
                                          &arena, &whole),
                     SHOAL_OK);
    return whole;
}

static void test_a_follow_up_gets_its_subject(void **state)
{
    (void)state;
    static const struct {
        const char *turns[TURNS_MAX];
        const char *whole;
    } cases[] = {
        { { "How much water does the Brook kettle hold?", "How long is its warranty?" },
          "How long is Brook kettle's warranty?" },
        { { "How many slots does the Crisp toaster have?", "How much does it cost?" },
          "How much does Crisp toaster cost?" },
        { { "How much does the Brook kettle cost?", "What about the toaster?" },
          "How much does the toaster cost?" },
        { { "What is the default timeout?", "Thanks!", "How do I disable it?" },
          "How do I disable default timeout?" },
        { { "Who runs the ferry?", "Is it free?", "When does it leave?" },
          "When does ferry leave?" },
        { { "How do I install larch on Arch Linux?", "Is it free?" }, "Is larch free?" },
        { { "Where is the larch cache on macOS?", "And on Windows?" },
          "Where is the larch cache on Windows?" },
        { { "how do i send logs to larch", "what about birch" }, "how do i send logs to birch" },
        { { "What is larch?", "Can it export to PDF?" }, "Can larch export to PDF?" },
        { { "What is larch?", "How long does it take to learn?" },
          "How long does it take to learn?" },
        { { "What does the kettle cost?", "sauna", "When does it open?" },
          "When does sauna open?" },
        { { "Is the sauna open?", "Perfect!", "Is it free?" }, "Is sauna free?" },
        { { "Is the sauna open?", "How much does it cost?" }, "How much does sauna cost?" },
        { { "How do I install larch?", "And on Windows?" }, "How do I install larch on Windows?" },
        { { "What does the kettle cost?", "And for the toaster?" }, "What does the toaster cost?" },
        { { "When does the pool open in the summer?", "And in winter?" },
          "When does the pool open in winter?" },
        { { "¿Cuánto cuesta sin desayuno?", "¿Y con desayuno?" }, "¿Cuánto cuesta con desayuno?" },
        { { "Who built the tower?", "And why?" }, "Who built the tower? And why?" },
        { { "When is the fire drill?", "Where?" }, "Where is the fire drill?" },
        { { "Wer hat Norvik gegründet?", "Und wann?" }, "wann hat Norvik gegründet?" },
        { { "What is the budget of project Falcon?", "And Heron?" },
          "What is the budget of project Heron?" },
        { { "What is Ben Ortiz's extension?", "And Clara?" }, "What is Clara's extension?" },
        { { "How do I create a signed tag?", "What happens on day one?" },
          "What happens on day one?" },
    };
    for (size_t i = 0; i < LEN_OF(cases); i++) {
        assert_text(resolve(cases[i].turns).question, cases[i].whole);
    }
}

static void test_an_ellipsis_replaces_words_or_adds_them(void **state)
{
    (void)state;
    static const struct {
        const char *turns[TURNS_MAX];
        const char *whole;
    } cases[] = {
        { { "Which option reports upload progress?", "same for download?" },
          "Which option reports download progress?" },
        { { "kettle warranty years", "and the toaster" }, "toaster warranty years" },
        { { "What does pino-caller do?", "pino-tee too?" }, "What does pino-tee do?" },
        { { "When did Ben Collins lead Debian?", "and Chris Lamb?" },
          "When did Chris Lamb lead Debian?" },
        { { "What is larch?", "and the default?" }, "default (larch)" },
        { { "How do I post forms?", "And on old systems?" },
          "How do I post forms on old systems?" },
        { { "Qui dirigeait en 2000 ?", "et en 2009 ?" }, "Qui dirigeait en 2009 ?" },
        { { "What does the kettle cost?", "Toaster?" }, "Toaster?" },
        { { "What did Norvik charge adults in 2023?", "And children?", "And 2024?" },
          "What did Norvik charge children in 2024?" },
        { { "What is larch?", "wifi password" }, "wifi password" },
        { { "What is larch?", "And who sells birch?" }, "And who sells birch?" },
    };
    for (size_t i = 0; i < LEN_OF(cases); i++) {
        assert_text(resolve(cases[i].turns).question, cases[i].whole);
    }
}

static void test_he_and_she_are_whom_the_answer_has_named(void **state)
{
    (void)state;
    static const char *const cases[][4] = {
        { "Who runs Norvik?", "Today Norvik is run by Ingrid Solberg. [1]", "How old is she?",
          "How old is Ingrid Solberg?" },
        { "Who runs Norvik?", "Ingrid Solberg runs it.", "What is her address?",
          "What is Ingrid Solberg's address?" },
        { "Who runs Norvik?", "Since August 1995, Ingrid Solberg has run it.", "How old is she?",
          "How old is Ingrid Solberg?" },
        { "Who runs Norvik?", "Solberg.", "How old is she?", "How old is Solberg?" },
        { "Who runs Norvik?", "Ingrid Solberg runs it.", "How old is it?", "How old is Norvik?" },
        { "Where does Solberg live?", "She lives on Hitra.", "How old is she?",
          "How old is Solberg?" },
    };
    for (size_t i = 0; i < LEN_OF(cases); i++) {
        const struct chat_message history[] = {
            { .role = SLICE_LIT("user"), .content = slice_from_str(cases[i][0]) },
            { .role = SLICE_LIT("assistant"), .content = slice_from_str(cases[i][1]) },
        };
        struct follow_up whole;
        assert_int_equal(conversation_resolve(history, 2, slice_from_str(cases[i][2]), &likeness,
                                              &arena, &whole),
                         SHOAL_OK);
        assert_text(whole.question, cases[i][3]);
    }
}

static void test_a_whole_question_stays_and_has_a_topic(void **state)
{
    (void)state;
    static const char *const questions[] = {
        "Where do visitors park?",
        "Is there a lift?",
        "Are many boats out there?",
        "So there really is a lift?",
        "How long does it take to walk to the station?",
        "Who founded Norvik, and where is its harbour?",
        "Which is the lid that fits the pot?",
    };
    for (size_t i = 0; i < LEN_OF(questions); i++) {
        const char *const turns[TURNS_MAX] = { "What does the kettle cost?", questions[i] };
        const struct follow_up whole = resolve(turns);
        assert_text(whole.question, questions[i]);
        assert_text(whole.topic, turns[0]);
        assert_text(whole.answer, "Ask Someone Else.");
    }
}

static void test_the_kind_of_answer_is_told(void **state)
{
    (void)state;
    static const struct {
        enum answer_kind kind;
        const char *question;
    } cases[] = {
        { ANSWER_KIND_DATE, "When does the harbour open?" },
        { ANSWER_KIND_ANY, "When must I wear a life jacket?" },
        { ANSWER_KIND_ANY, "When a host fails, which one is asked next?" },
        { ANSWER_KIND_NUMBER, "When I leave early, how much do I get back?" },
        { ANSWER_KIND_DATE, "The man who built it died in what year?" },
        { ANSWER_KIND_DATE, "Do you know when it opens?" },
        { ANSWER_KIND_DATE, "En quelle année le port a-t-il ouvert ?" },
        { ANSWER_KIND_DATE, "港口是什么时候开放的？" },
        { ANSWER_KIND_DATE, "Когда открывается порт?" },
        { ANSWER_KIND_EXPLANATION, "Почему сервер никогда не падает?" },
        { ANSWER_KIND_VERSION, "In which version was it added?" },
        { ANSWER_KIND_NUMBER, "Wie viele Boote passen hinein?" },
        { ANSWER_KIND_NAME, "Who built it when he was young?" },
        { ANSWER_KIND_YES_NO, "That is fine. Is the harbour open on Sundays?" },
        { ANSWER_KIND_YES_NO, "can you fish there or not" },
        { ANSWER_KIND_ANY, "Was kostet es, ein Boot zu mieten?" },
        { ANSWER_KIND_ANY, "Is the door red or green?" },
        { ANSWER_KIND_ANY, "What is the name of the ferry?" },
        { ANSWER_KIND_STEPS, "Can you tell me how to moor a boat?" },
        { ANSWER_KIND_EXPLANATION, "Could you explain the fees?" },
        { ANSWER_KIND_EXPLANATION, "What is a bollard?" },
        { ANSWER_KIND_EXPLANATION, "Do you have directions to the harbour?" },
        { ANSWER_KIND_YES_NO, "Do you have to pay for the showers?" },
        { ANSWER_KIND_EXPLANATION, "Can I get some information on the fees for a long stay?" },
        { ANSWER_KIND_YES_NO, "Can I get a refund?" },
        { ANSWER_KIND_EXPLANATION, "I am interested in a berth for the winter." },
    };
    for (size_t i = 0; i < LEN_OF(cases); i++) {
        struct slice asking;
        const enum answer_kind kind = answer_kind_of(slice_from_str(cases[i].question), &asking);
        if (kind != cases[i].kind) {
            fail_msg("%s wants %s", cases[i].question, answer_kind_word(kind));
        }
    }
}

static bool has_kind(enum answer_kind kind, const char *question, const char *text)
{
    struct words asked;
    bool has = false;
    assert_int_equal(words_of(slice_from_str(question), &arena, &asked), SHOAL_OK);
    assert_int_equal(answer_kind_is_in(kind, &asked, slice_from_str(text), &arena, &has), SHOAL_OK);
    return has;
}

static void test_what_the_question_has_is_no_answer_to_it(void **state)
{
    (void)state;
    assert_true(has_kind(ANSWER_KIND_DATE, "When is pier 4 shut?", "Pier 4 is shut on Mondays."));
    assert_false(has_kind(ANSWER_KIND_DATE, "When is pier 4 shut?", "Pier 4 is often shut."));
    assert_true(has_kind(ANSWER_KIND_NUMBER, "Combien de mois ?", "Il a duré huit mois."));
    assert_true(has_kind(ANSWER_KIND_NAME, "Who runs Norvik?", "Solberg runs Norvik."));
    assert_false(has_kind(ANSWER_KIND_NAME, "Who runs Norvik?", "The town of Norvik is well run."));
}

static void test_a_version_is_told_from_other_numbers(void **state)
{
    (void)state;
    static const char entry[] = "Add export for HTTP/2 (#3139) (6b6b605)";
    assert_false(has_kind(ANSWER_KIND_VERSION, "Which version added export?", entry));
    assert_true(has_kind(ANSWER_KIND_VERSION, "Which version added export?", "It came in 2.4."));
    assert_true(has_kind(ANSWER_KIND_VERSION, "Which version added export?", "It came in v2."));
    assert_true(has_kind(ANSWER_KIND_VERSION, "Which version do I need?", "It needs Debian 12."));
}

static void test_a_question_and_its_answer_become_a_statement(void **state)
{
    (void)state;
    static const char *const cases[][3] = {
        { "Who built the tower?", "Burgi", "Burgi built the tower." },
        { "How many boats fit in?", "40", "40 boats fit in." },
        { "If it rains, what is shut?", "the pier", "If it rains the pier is shut." },
        { "Name the pier.", "Pier 4", "" },
    };
    for (size_t i = 0; i < LEN_OF(cases); i++) {
        struct slice statement;
        assert_int_equal(statement_with(slice_from_str(cases[i][0]), slice_from_str(cases[i][1]),
                                        &arena, &statement),
                         SHOAL_OK);
        assert_text(statement, cases[i][2]);
    }
}

static size_t slips(const char *typed, const char *meant, bool is_name)
{
    return spelling_slips(slice_from_str(typed), slice_from_str(meant), is_name);
}

static void test_slips_are_few_and_change_no_name(void **state)
{
    (void)state;
    assert_int_equal(slips("pasword", "password", false), 1);
    assert_int_equal(slips("reciepts", "receipts", false), 1);
    assert_int_equal(slips("pribter", "printer", false), 1);
    assert_int_equal(slips("acomodation", "accommodation", false), 2);
    assert_int_equal(slips("porbetion", "probation", false), 2);
    assert_int_equal(slips("retirement", "requirement", false), SIZE_MAX);
    assert_int_equal(slips("contractor", "contracted", false), SIZE_MAX);
    assert_int_equal(slips("toaster", "roaster", false), SIZE_MAX);
    assert_int_equal(slips("wifi", "wiki", false), SIZE_MAX);
    assert_int_equal(slips("linadu", "lindau", true), 1);
    assert_int_equal(slips("hanson", "hansen", true), SIZE_MAX);
}

static void test_a_path_gives_its_words(void **state)
{
    (void)state;
    char room[WORD_INDEX_PATH_MAX];
    char deep[3 * WORD_INDEX_PATH_MAX];
    assert_text(word_index_path(SLICE_LIT("/deals/Lake_side/terms-2.md"), room),
                "deals Lake side terms 2");
    assert_text(word_index_path(SLICE_LIT("release 1.2"), room), "release 1.2");
    memset(deep, 'a', sizeof(deep));
    memcpy(deep + sizeof(deep) - 8, "/end.txt", 8);
    assert_text(word_index_path(slice_make(deep, sizeof(deep)), room), "end");
}

static void test_any_words_are_taken(void **state)
{
    (void)state;
    static const char *const pieces[] = { "is",  "it",  "the",  "of",    "what",  "about", "and",
                                          "do",  "you", "Know", ",",     "?",     "\xff",  "l'",
                                          "它",  "lid", "that", "there", "can't", "tell",  "me",
                                          "and", "on",  "too",  "Ben's", "2" };
    struct rand_seeded r;
    rand_seeded_init(&r, test_seed());
    for (int round = 0; round < 300; round++) {
        char texts[TURNS_MAX][128] = { "" };
        const char *turns[TURNS_MAX];
        for (size_t i = 0; i < TURNS_MAX; i++) {
            size_t len = 0;
            for (uint64_t n = rand_below(&r.source, 8); n > 0; n--) {
                const char *piece = pieces[rand_below(&r.source, LEN_OF(pieces))];
                len = slice_put(texts[i], sizeof(texts[i]), len, slice_from_str(piece));
                len = slice_put(texts[i], sizeof(texts[i]), len, SLICE_LIT(" "));
            }
            turns[i] = texts[i];
        }
        const struct slice question = resolve(turns).question;
        struct slice asking;
        struct slice statement;
        (void)answer_kind_of(question, &asking);
        assert_true(asking.len <= question.len);
        assert_int_equal(statement_with(question, SLICE_LIT("x"), &arena, &statement), SHOAL_OK);
        arena_reset(&arena);
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_a_follow_up_gets_its_subject),
        TEST(test_an_ellipsis_replaces_words_or_adds_them),
        TEST(test_he_and_she_are_whom_the_answer_has_named),
        TEST(test_a_whole_question_stays_and_has_a_topic),
        TEST(test_the_kind_of_answer_is_told),
        TEST(test_what_the_question_has_is_no_answer_to_it),
        TEST(test_a_version_is_told_from_other_numbers),
        TEST(test_a_question_and_its_answer_become_a_statement),
        TEST(test_slips_are_few_and_change_no_name),
        TEST(test_a_path_gives_its_words),
        TEST(test_any_words_are_taken),
    };
    return cmocka_run_group_tests_name("understand", tests, NULL, NULL);
}
