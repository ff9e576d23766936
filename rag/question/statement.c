#include "rag/question/statement.h"

#include "base/buf.h"
#include "rag/question/phrase.h"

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
