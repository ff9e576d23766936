#include "server/rag/retrieve/keywords.h"

#include "base/scan.h"
#include "server/rag/retrieve/english.h"

#include <ctype.h>
#include <string.h>

#define STOP_WORD_BYTES_MAX 16

/* The list of English stop words lacks these. They are rare in documents, so they would weigh more
 * than the subject of "How many directors?" */
static const char asking_words[] = "many much also could would shall must might please ever else "
                                   "actually really still already usually exactly whether";

/* Capitals behind the first letter make a name of it, as in "IT" and "WHO". So does the capital of
 * "plan A", but not that of "I". */
static bool is_stop_word(stop_languages language, struct slice question, const struct word *w)
{
    char word[STOP_WORD_BYTES_MAX];
    const size_t len = w->end - w->begin;
    if (len > sizeof(word)) {
        return false;
    }
    memcpy(word, question.data + w->begin, len);
    const bool is_letter_name = len == 1 && w->begin > 0 && word[0] != 'I';
    if (!is_letter_name) {
        word[0] = (char)tolower((unsigned char)word[0]);
    }
    const struct slice lowered = slice_make(word, len);
    return stop_languages_have(language, false, lowered) || line_is_one_of(lowered, asking_words);
}

/* *out is the question with blanks in place of its stop words. */
static enum shoal_err blank_stop_words(struct slice question, struct arena *arena,
                                       struct slice *out)
{
    const stop_languages language = english_or_other(question);
    char *copy = arena_strndup(arena, question.data, question.len);
    struct words words;
    size_t kept = 0;
    const enum shoal_err rc = copy == NULL ? SHOAL_ENOMEM : words_of(question, arena, &words);
    for (size_t i = 0; rc == SHOAL_OK && i < words.len; i++) {
        const struct word *w = &words.list[i];
        const size_t next = i + 1 < words.len ? w[1].begin : question.len;
        if (is_stop_word(language, question, w)) {
            memset(copy + w->begin, ' ', next - w->begin);
        } else {
            kept++;
        }
    }
    *out = kept > 0 ? slice_make(copy, question.len) : question;
    return rc;
}

enum shoal_err keywords_of(struct slice text, struct arena *arena, struct words *out)
{
    struct slice keywords;
    const enum shoal_err rc = blank_stop_words(text, arena, &keywords);
    return rc == SHOAL_OK ? words_of(keywords, arena, out) : rc;
}

enum shoal_err keywords_overlap(struct slice question, const struct overlap_text *texts, size_t len,
                                struct arena *arena, float *out)
{
    struct slice keywords;
    const enum shoal_err rc = blank_stop_words(question, arena, &keywords);
    return rc == SHOAL_OK ? overlap_measure(keywords, texts, len, arena, out, NULL) : rc;
}
