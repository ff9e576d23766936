#include "rag/question/statement.h"

#include "base/buf.h"
#include "rag/question/phrase.h"

static const char pronouns[] = "there|i|you|we|it|they|he|she|anyone|someone|anybody";
/* What is said of a subject begins with one of these. */
static const char beginnings[] =
    "a|an|the|be|been|ever|never|still|always|also|only|really|part|more|less|same|made|known|"
    "built|open|free|legal|illegal|safe|real|true|available|possible|have|get|go|make";
static const char prepositions[] = "in|on|at|to|for|from|with|by|under|over|before|after|than|as";

static bool is_participle(const struct phrase_word *w)
{
    const size_t len = strlen(w->folded);
    return len > 4 &&
           (strcmp(w->folded + len - 2, "ed") == 0 || strcmp(w->folded + len - 3, "ing") == 0 ||
            strcmp(w->folded + len - 4, "able") == 0);
}

/* Returns the index behind the subject, which begins at word 1. */
static size_t subject_end(const struct phrase_words *words)
{
    if (phrase__has(pronouns, &words->list[1])) {
        return 2;
    }
    const size_t first = phrase__has("a|an|the|all|my", &words->list[1]) ? 3 : 2;
    for (size_t i = first; i < words->len; i++) {
        const struct phrase_word *w = &words->list[i];
        const bool goes_on = phrase__has("of|and|or", &words->list[i - 1]) ||
                             phrase__has(prepositions, &words->list[i - 1]);
        if (!goes_on && (phrase__has(beginnings, w) || is_participle(w))) {
            return i;
        }
    }
    for (size_t i = first; i < words->len; i++) {
        if (phrase__has(prepositions, &words->list[i]) || phrase__has("any", &words->list[i])) {
            return i > first ? i - 1 : i; /* "Are spiders dangerous to us?" */
        }
    }
    return words->len - 1;
}

/* "Ever" and "any" belong to questions and denials, so the model reads a statement with them as a
 * denial. */
static struct slice affirmative_of(const struct phrase_word *w)
{
    static const char *const pairs[][2] = {
        { "ever", "once" },        { "any", "some" },           { "anyone", "someone" },
        { "anybody", "somebody" }, { "anything", "something" }, { "anywhere", "somewhere" },
    };
    for (size_t i = 0; i < sizeof(pairs) / sizeof(pairs[0]); i++) {
        if (slice_is(w->text, pairs[i][0])) {
            return slice_from_str(pairs[i][1]);
        }
    }
    return w->text;
}

/* Appends the words with what stands between them. */
static void put_affirmed(const struct phrase_words *words, size_t begin, size_t end,
                         struct buf *out)
{
    for (size_t i = begin; i < end; i++) {
        const char *behind = words->list[i].text.data + words->list[i].text.len;
        (void)buf_append_slice(out, affirmative_of(&words->list[i]));
        if (i + 1 < end) {
            (void)buf_append(out, behind, (size_t)(words->list[i + 1].text.data - behind));
        }
    }
}

enum shoal_err statement_of(struct slice question, struct arena *arena, struct slice *out)
{
    struct phrase_words words;
    *out = question;
    if (!phrase__split(question, &words) || words.len < 3) {
        return SHOAL_OK;
    }
    const size_t end = subject_end(&words);
    struct buf text;
    buf_init(&text, 2 * question.len + 4);
    put_affirmed(&words, 1, end, &text);
    if (!phrase__has("do|does|did|don't|doesn't", &words.list[0])) {
        /* "Isn't it open?" asks whether it is. */
        const char *verb = words.list[0].folded;
        const char *denial = strstr(verb, "n't");
        const int len = denial == NULL ? (int)strlen(verb) : (int)(denial - verb) + (*verb == 'c');
        (void)buf_printf(&text, " %.*s", len, verb);
    }
    (void)buf_append_char(&text, ' ');
    put_affirmed(&words, end, words.len, &text);
    (void)buf_append_char(&text, '.');
    return buf_keep(&text, arena, out);
}

/* Returns the index of the word that asks, or words->len: one at the beginning, or else the last.
 */
static size_t find_question_word(const struct phrase_words *words)
{
    static const char asking[] = "what|which|who|whom|whose|when|where|how|why";
    for (size_t i = 0; i < 2; i++) {
        if (phrase__has_at(asking, words, i)) {
            return i;
        }
    }
    size_t end = words->len;
    while (end > 0 && !phrase__has_at(asking, words, end - 1)) {
        end--;
    }
    return end > 0 ? end - 1 : words->len;
}

static void put_words(const struct phrase_words *words, size_t begin, size_t end, struct buf *out)
{
    if (begin < end) {
        (void)buf_append_str(out, out->len > 0 ? " " : "");
        (void)buf_append_slice(out, phrase__text(words, (struct phrase_range){ begin, end }));
    }
}

enum shoal_err statement_with(struct slice question, struct slice answer, struct arena *arena,
                              struct slice *out)
{
    static const char verbs[] = "is|are|was|were|do|does|did|can|could|will|would|should|must";
    struct phrase_words words;
    *out = (struct slice){ NULL, 0 };
    const size_t at = phrase__split(question, &words) ? find_question_word(&words) : words.len;
    if (at == words.len) {
        return SHOAL_OK;
    }
    const size_t end = at + 1 +
                       (phrase__has_at("how", &words, at) && at + 1 < words.len &&
                        !phrase__has_at(verbs, &words, at + 1));
    const bool is_place_or_time = phrase__has_at("when|where", &words, at);
    struct buf text;
    buf_init(&text, 2 * question.len + answer.len + 16);
    put_words(&words, 0, at, &text);
    (void)buf_append_str(&text, is_place_or_time ? " in " : text.len > 0 ? " " : "");
    (void)buf_append_slice(&text, answer);
    put_words(&words, end, words.len, &text);
    (void)buf_append_char(&text, '.');
    return buf_keep(&text, arena, out);
}
