#include "server/rag/retrieve/keywords.h"

#include "base/json/json_body.h"
#include "base/scan.h"
#include "server/rag/retrieve/english.h"
#include "text/literal.h"

#include <ctype.h>
#include <string.h>

#define STOP_WORD_BYTES_MAX 16
#define LITERALS_MAX 8 /* Further ones count as ordinary words. */
/* The bonus of a literal that is the whole query. It is as wide as the range of the reranker. */
#define LITERAL_BONUS 4.0f
/* A literal with a smaller bonus is not worth the search for a phrase. */
#define SEARCHED_BONUS_MIN 0.1f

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

static float bonus_of(const struct literal *l, struct slice query)
{
    const float share = l->is_quoted ? 1 : (float)l->text.len / (float)query.len;
    return LITERAL_BONUS * share * share;
}

float keywords_literal_bonus(struct slice query, const struct passage *p)
{
    struct slice rest = query;
    struct literal l;
    float bonus = 0;
    for (size_t n = 0; n < LITERALS_MAX && literal_next(&rest, &l); n++) {
        if (literal_is_in(l.text, p->text) || literal_is_in(l.text, p->section) ||
            literal_is_in(l.text, p->title) || literal_is_in(l.text, p->document)) {
            bonus += bonus_of(&l, query);
        }
    }
    return bonus;
}

enum shoal_err keywords_literal_filter(struct slice query, struct arena *arena,
                                       const struct filter **out)
{
    struct slice rest = query;
    struct literal l;
    struct buf json;
    struct json_writer w;
    bool has_some = false;
    buf_init(&json, SIZE_MAX / 2);
    json_writer_init(&w, &json);
    json_begin_object(&w);
    json_open_array(&w, "should");
    for (size_t n = 0; n < LITERALS_MAX && literal_next(&rest, &l); n++) {
        if (bonus_of(&l, query) >= SEARCHED_BONUS_MIN) {
            has_some = true;
            json_begin_object(&w);
            json_member_str(&w, "key", "text");
            json_open_object(&w, "match");
            json_member_string(&w, "phrase", l.text);
            json_end_object(&w);
            json_end_object(&w);
        }
    }
    json_end_array(&w);
    json_end_object(&w);
    *out = NULL;
    const enum shoal_err rc = has_some && json.failed == SHOAL_OK
                                  ? filter_parse_text(buf_slice(&json), arena, out, NULL)
                                  : json.failed;
    buf_release(&json);
    return rc;
}
