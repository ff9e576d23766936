/* Text rules: which tokens a text is cut into, by each parameter; and what texts match under a text
 * index. */
#include "tests/shard/test_shard_support.h"

#include "base/buf.h"
#include "shard/field/field.h"
#include "shard/field/stop_words_lists.h"

#define SCHEMA_MAX 400

struct tokens {
    struct buf text; /* with a bar behind each */
    size_t left;     /* stop after so many */
};

static bool add_token(void *arg, struct slice token)
{
    struct tokens *t = arg;
    (void)buf_append_slice(&t->text, token);
    (void)buf_append_char(&t->text, '|');
    return --t->left > 0;
}

enum use { INDEX, FILTER, RANKING };

static void expect_rules(const char *parameters, const char *text, enum use use, const char *wanted)
{
    char schema[SCHEMA_MAX];
    struct arena arena;
    struct field f;
    struct errbuf why = { 0 };
    struct tokens t = { .left = SIZE_MAX };
    arena_init(&arena, 4u << 20);
    buf_init(&t.text, 1u << 20);
    snprintf(schema, sizeof(schema), "{\"type\":\"text\"%s%s}", parameters[0] != '\0' ? "," : "",
             parameters);
    if (field_define(SLICE_LIT("a"), slice_from_str(schema), &arena, &f, &why) != SHOAL_OK) {
        fail_msg("%s: %s", schema, why.text);
    }
    const struct slice s = slice_from_str(text);
    assert_int_equal(use == RANKING ? text_ranking_tokens(&f.text, s, add_token, &t)
                                    : text_tokens(&f.text, s, use == FILTER, add_token, &t),
                     SHOAL_OK);
    assert_string_equal(t.text.len == 0 ? "" : buf_cstr(&t.text), wanted);
    buf_release(&t.text);
    arena_release(&arena);
}

static void expect(const char *parameters, const char *text, const char *wanted)
{
    expect_rules(parameters, text, INDEX, wanted);
}

static void test_words_of_any_script(void **state)
{
    (void)state;
    expect("", "", "");
    expect("", " .,;", "");
    expect("", "The quick, brown FOX.", "the|quick|brown|fox|");
    expect("", "don't x-ray 10.5", "don|t|x|ray|10|5|");
    expect("", "ÄPFEL Straße ΣΟΦΟΣ МОСКВА", "äpfel|straße|σοφοσ|москва|");
    expect("", "東京 タワー", "東京|タワー|");
    expect("\"tokenizer\":\"multilingual\"", "東京 tower", "東|京|tower|");
    expect("\"tokenizer\":\"multilingual\"", "ไทย x", "ไ|ท|ย|x|");
    /* The bounds are for words. */
    expect("\"tokenizer\":\"multilingual\",\"min_token_len\":2", "東京 a tower", "東|京|tower|");
    expect("\"tokenizer\":\"word\",\"min_token_len\":2", "京 a tower", "tower|");
    expect("", "e\xcc\x81t\xc3\xa9", "e\xcc\x81t\xc3\xa9|");
    expect("\"tokenizer\":\"whitespace\"",
           " a-b,\tc\xc2\xa0"
           "d ",
           "a-b,|c|d|");
    expect("\"lowercase\":false", "The FOX", "The|FOX|");
    expect("\"ascii_folding\":true", "Äpfel Crème ﬁne e\xcc\x81t\xc3\xa9", "apfel|creme|fine|ete|");
}

static void test_letters_are_folded(void **state)
{
    (void)state;
    expect("\"ascii_folding\":true", "Łódź Straße SMØRREBRØD Ærø Đà Þór ĳs Ørsted",
           "lodz|strasse|smorrebrod|aero|da|thor|ijs|orsted|");
    expect("\"ascii_folding\":true,\"lowercase\":false", "Æ ẞ Œuvre", "AE|SS|OEuvre|");
    expect("\"ascii_folding\":true", "ά עִברִית أَب Ａ１", "α|עברית|اب|a1|");
    /* There a mark makes another letter, and a fraction is no word. */
    expect("\"ascii_folding\":true", "мой ёлка が ½", "мой|ёлка|が|½|");
    expect("", "Łódź Straße", "łódź|straße|");
    expect("\"tokenizer\":\"multilingual\"", "Café Łódź 東京", "cafe|lodz|東|京|");
}

static void test_prefixes_of_documents_not_of_queries(void **state)
{
    (void)state;
    expect("\"tokenizer\":\"prefix\"", "Fox ab", "f|fo|fox|a|ab|");
    expect_rules("\"tokenizer\":\"prefix\"", "Fox ab", FILTER, "fox|ab|");
    expect("\"tokenizer\":\"prefix\",\"min_token_len\":2,\"max_token_len\":3", "é ééa foxes",
           "éé|ééa|fo|fox|");
    expect_rules("\"tokenizer\":\"prefix\",\"min_token_len\":2,\"max_token_len\":3", "é foxes",
                 true, "fox|");
}

static void test_lengths_are_characters(void **state)
{
    (void)state;
    expect("\"min_token_len\":2,\"max_token_len\":4", "a äö abcd abcde éééé", "äö|abcd|éééé|");
}

static void test_stop_words_and_stems(void **state)
{
    (void)state;
    expect("\"stopwords\":\"english\"", "The fox and THE hound", "fox|hound|");
    expect("\"stopwords\":{\"languages\":[\"english\"],\"custom\":[\"fox\"]}", "The fox, a hound",
           "hound|");
    expect("\"stopwords\":{\"custom\":[]}", "the fox", "the|fox|");
    expect("\"stemmer\":{\"type\":\"snowball\",\"language\":\"english\"}", "running runs Runner",
           "run|run|runner|");
    expect("\"stemmer\":{\"type\":\"snowball\",\"language\":\"german\"}", "Häuser Haus",
           "haus|haus|");
    expect("\"stemmer\":{\"type\":\"none\"}", "running", "running|");
    /* Stop words are looked for before stems are taken. */
    expect("\"stopwords\":{\"custom\":[\"run\"]},\"stemmer\":{\"type\":\"snowball\","
           "\"language\":\"english\"}",
           "run running", "run|");
}

static void test_stop_words_of_every_language(void **state)
{
    static const char *const words[][2] = {
        { "arabic", "في" },     { "azerbaijani", "və" }, { "basque", "eta" },
        { "bengali", "এবং" },   { "catalan", "amb" },    { "chinese", "的" },
        { "danish", "og" },     { "dutch", "en" },       { "english", "don't" },
        { "finnish", "ja" },    { "french", "et" },      { "german", "und" },
        { "greek", "και" },     { "hebrew", "את" },      { "hinglish", "aur" },
        { "hungarian", "és" },  { "indonesian", "dan" }, { "italian", "e" },
        { "japanese", "ます" }, { "kazakh", "жоқ" },     { "nepali", "र" },
        { "norwegian", "og" },  { "portuguese", "e" },   { "romanian", "ar" },
        { "russian", "и" },     { "slovene", "in" },     { "spanish", "y" },
        { "swedish", "och" },   { "tajik", "ва" },       { "turkish", "ve" },
    };
    (void)state;
    for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
        char parameters[100];
        char text[100];
        (void)snprintf(parameters, sizeof(parameters),
                       "\"tokenizer\":\"whitespace\",\"stopwords\":\"%s\"", words[i][0]);
        (void)snprintf(text, sizeof(text), "qdrant %s shoal", words[i][1]);
        expect(parameters, text, "qdrant|shoal|");
    }
    expect("\"stopwords\":{\"languages\":[\"german\",\"french\"],\"custom\":[\"fuchs\"]}",
           "Der Fuchs et la poule, the end", "poule|the|end|");
}

/* Every word of a list is found, the first and the last too, and nothing between them. */
static void test_each_word_of_a_list_is_found(void **state)
{
    stop_languages english = 0;
    size_t n = 0;
    (void)state;
    assert_true(stop_languages_add(&english, SLICE_LIT("english")));
    for (const char *at = stop_words__english; *at != '\0'; n++) {
        const size_t len = strcspn(at, " ");
        assert_true(stop_languages_have(english, false, slice_make(at, len)));
        assert_false(stop_languages_have(english, false, slice_make(at, len + 1)));
        at += len + (at[len] == ' ');
    }
    assert_int_equal(n, 179);
    assert_false(stop_languages_have(english, false, SLICE_LIT("")));
    assert_false(stop_languages_have(english, false, SLICE_LIT("zzz")));
    assert_false(stop_languages_have(english, false, SLICE_LIT("A")));
    assert_true(stop_languages_have(english, false, SLICE_LIT("will")));
    assert_false(stop_languages_have(english, true, SLICE_LIT("will")));
    assert_true(stop_languages_have(english, true, SLICE_LIT("the")));
}

static void test_code_is_cut_into_the_parts_of_identifiers(void **state)
{
    (void)state;
    const char *code = "\"tokenizer\":\"code\"";
    expect(code, "parseConfig(__x)", "parse|config| parseconfig|x|");
    expect(code, "parse_config", "parse|config| parseconfig|");
    expect(code, "parseHTTP2Reply URLs utf8 __", "parse|http2|reply| parsehttp2reply|urls|utf8|");
    expect_rules(code, "ParseConfig", FILTER, "parse|config|");
    expect_rules(code, "ParseConfig", RANKING, "parse|config| parseconfig|");
}

#define VARIANTS "\"tokenizer\":\"multilingual\",\"variants\":true"

static void test_stems_follow_the_language_of_the_text(void **state)
{
    (void)state;
    for (int round = 0; round < 2; round++) { /* The second one finds them in the cache. */
        expect(VARIANTS, "The millionen", "the|millionen| millionen|");
        expect(VARIANTS, "Die Millionen", "die|millionen| million|");
        expect(VARIANTS, "la instalación", "la|instalacion| instal|");
        expect(VARIANTS, "αντλίας книги pumps 東", "αντλιας| αντλ|книги| книг|pumps| pump|東|");
        expect(VARIANTS, "isRunning", "isrunning| isrun| run|");
    }
    expect_rules(VARIANTS, "Die Millionen", FILTER, "die|millionen|");
    expect_rules(VARIANTS, "which of the pumps", RANKING, "which|of|the|pumps| pump|");
}

static void test_a_query_with_too_many_variants_keeps_its_words(void **state)
{
    (void)state;
    char query[1000 * 2 + 1] = "";
    char wanted[sizeof(query)] = "";
    for (size_t at = 0; at + 1 < sizeof(query); at += 2) {
        query[at] = wanted[at] = 'x';
        query[at + 1] = ' ';
        wanted[at + 1] = '|';
    }
    expect_rules(VARIANTS, query, RANKING, wanted);
}

static void test_long_tokens_are_cut(void **state)
{
    (void)state;
    char text[TEXT_TOKEN_MAX + 10];
    char wanted[TEXT_TOKEN_MAX + 2];
    memset(text, 'a', sizeof(text) - 1);
    text[sizeof(text) - 1] = '\0';
    memset(wanted, 'a', TEXT_TOKEN_MAX);
    memcpy(wanted + TEXT_TOKEN_MAX, "|", 2);
    expect("", text, wanted);
}

static void test_bad_parameters_are_refused(void **state)
{
    (void)state;
    static const struct {
        const char *parameters;
        enum shoal_err rc;
    } bad[] = {
        { "\"tokenizer\":\"sentence\"", SHOAL_EPARSE },
        { "\"tokenizer\":7", SHOAL_EPARSE },
        { "\"lowercase\":\"yes\"", SHOAL_EPARSE },
        { "\"min_token_len\":-1", SHOAL_EPARSE },
        { "\"max_token_len\":\"4\"", SHOAL_EPARSE },
        { "\"stopwords\":7", SHOAL_EPARSE },
        { "\"stopwords\":\"klingon\"", SHOAL_EVALIDATION },
        { "\"stopwords\":{\"custom\":[7]}", SHOAL_EPARSE },
        { "\"stemmer\":\"english\"", SHOAL_EPARSE },
        { "\"stemmer\":{\"type\":\"snowball\"}", SHOAL_EPARSE },
        { "\"stemmer\":{\"type\":\"snowball\",\"language\":\"klingon\"}", SHOAL_EVALIDATION },
        { "\"is_tenant\":true", SHOAL_EPARSE },
    };
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
        char schema[SCHEMA_MAX];
        struct arena arena;
        struct field f;
        struct errbuf why = { 0 };
        arena_init(&arena, 4u << 20);
        snprintf(schema, sizeof(schema), "{\"type\":\"text\",%s}", bad[i].parameters);
        assert_int_equal(field_define(SLICE_LIT("a"), slice_from_str(schema), &arena, &f, &why),
                         bad[i].rc);
        assert_true(why.text[0] != '\0');
        arena_release(&arena);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_words_of_any_script),
        cmocka_unit_test(test_letters_are_folded),
        cmocka_unit_test(test_prefixes_of_documents_not_of_queries),
        cmocka_unit_test(test_lengths_are_characters),
        cmocka_unit_test(test_stop_words_and_stems),
        cmocka_unit_test(test_stop_words_of_every_language),
        cmocka_unit_test(test_each_word_of_a_list_is_found),
        cmocka_unit_test(test_code_is_cut_into_the_parts_of_identifiers),
        cmocka_unit_test(test_stems_follow_the_language_of_the_text),
        cmocka_unit_test(test_a_query_with_too_many_variants_keeps_its_words),
        cmocka_unit_test(test_long_tokens_are_cut),
        cmocka_unit_test(test_bad_parameters_are_refused),
    };
    return cmocka_run_group_tests_name("text rules", tests, NULL, NULL);
}
