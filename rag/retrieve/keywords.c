#include "rag/retrieve/keywords.h"

#include "base/scan.h"
#include "base/utf8.h"
#include "rag/retrieve/english.h"
#include "server/documents/payload.h"
#include "shard/filter/filter_term.h"
#include "text/literal.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

#define STOP_WORD_BYTES_MAX 16
#define LITERALS_MAX 8 /* Further ones count as ordinary words. */
/* Further on in a question or a name, words match only as the index cuts them. */
#define SPELLED_BYTES_MAX 256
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

enum shoal_err keywords_text(struct slice question, struct arena *arena, struct slice *out)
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
    const enum shoal_err rc = keywords_text(text, arena, &keywords);
    return rc == SHOAL_OK ? words_of(keywords, arena, out) : rc;
}

enum shoal_err keywords_overlap(struct slice question, const struct overlap_text *texts, size_t len,
                                struct arena *arena, float *out)
{
    struct slice keywords;
    const enum shoal_err rc = keywords_text(question, arena, &keywords);
    return rc == SHOAL_OK ? overlap_measure(keywords, texts, len, arena, out, NULL) : rc;
}

enum byte_class { BYTE_OTHER, BYTE_DIGIT, BYTE_LETTER };

static enum byte_class class_at(struct slice text, size_t at)
{
    const unsigned char c = at < text.len ? (unsigned char)text.data[at] : ' ';
    const bool is_letter = ((c | 0x20) >= 'a' && (c | 0x20) <= 'z') || c >= 0x80;
    return is_letter ? BYTE_LETTER : char_is_digit((char)c) ? BYTE_DIGIT : BYTE_OTHER;
}

static size_t run_end(struct slice text, size_t at)
{
    const enum byte_class own = class_at(text, at);
    while (at < text.len && class_at(text, at) == own) {
        at++;
    }
    return at;
}

/* The keywords, with the places at which their runs of letters or of digits begin. */
struct spelling_text {
    struct slice text;
    uint8_t begins[SPELLED_BYTES_MAX];
    size_t len;
};

/* Returns whether the text has a run of letters or of digits, as one word or as several. */
static bool spells(const struct spelling_text *s, struct slice run)
{
    const struct slice text = s->text;
    for (size_t i = 0; i < s->len; i++) {
        if ((text.data[s->begins[i]] | 0x20) != (run.data[0] | 0x20)) {
            continue;
        }
        for (size_t at = s->begins[i], done = 0; at < text.len; at = run_end(text, at) + 1) {
            const size_t len = run_end(text, at) - at;
            if (len > run.len - done || strncasecmp(text.data + at, run.data + done, len) != 0) {
                break;
            }
            done += len;
            if (done == run.len) {
                return true;
            }
        }
    }
    return false;
}

/* Appends each word of the name that the keywords spell for the most part. */
static void put_spelled(const struct spelling_text *keywords, struct slice name, struct buf *out)
{
    for (size_t begin = 0, at = 0; at < name.len; begin = ++at) {
        size_t spelled = 0;
        while (class_at(name, at) != BYTE_OTHER) {
            const struct slice run = slice_make(name.data + at, run_end(name, at) - at);
            spelled += spells(keywords, run) ? run.len : 0;
            at += run.len;
        }
        if (2 * spelled > at - begin) {
            (void)buf_append_char(out, ' ');
            (void)buf_append(out, name.data + begin, at - begin);
        }
    }
}

enum shoal_err keywords_in_names(struct slice keywords, const struct passage *list, size_t len,
                                 struct arena *arena, struct slice *out)
{
    struct spelling_text s = { .text = { keywords.data, utf8_cut(keywords, SPELLED_BYTES_MAX) } };
    struct buf words = buf_make(SIZE_MAX / 2);
    for (size_t at = 0; at < s.text.len; at = run_end(s.text, at)) {
        s.begins[s.len] = (uint8_t)at;
        s.len += class_at(s.text, at) != BYTE_OTHER;
    }
    (void)buf_append_slice(&words, keywords);
    for (const struct passage *p = list; p < list + len; p++) {
        const struct passage *same = list;
        while (!slice_equal(same->place, p->place)) {
            same++;
        }
        if (same == p) {
            put_spelled(&s, slice_make(p->place.data, utf8_cut(p->place, SPELLED_BYTES_MAX)),
                        &words);
        }
    }
    return buf_keep(&words, arena, out);
}

static float bonus_of(const struct literal *l, struct slice query)
{
    const float share = l->is_quoted ? 1 : (float)l->text.len / (float)query.len;
    return KEYWORDS_QUOTE_BONUS * share * share;
}

void keywords_literal_bonuses(struct slice query, const struct passage *list, size_t len,
                              float *out)
{
    struct slice rest = query;
    struct literal l;
    memset(out, 0, len * sizeof(*out));
    for (size_t n = 0; n < LITERALS_MAX && literal_next(&rest, &l); n++) {
        for (const struct passage *p = list; p < list + len; p++) {
            if (literal_is_in(l.text, p->text) || literal_is_in(l.text, p->section) ||
                literal_is_in(l.text, p->title) || literal_is_in(l.text, p->document)) {
                out[p - list] += bonus_of(&l, query);
            }
        }
    }
}

enum shoal_err keywords_literal_filter(struct slice query, struct arena *arena,
                                       const struct filter **out)
{
    struct filter_term phrases[LITERALS_MAX];
    size_t len = 0;
    struct slice rest = query;
    struct literal l;
    for (size_t n = 0; n < LITERALS_MAX && literal_next(&rest, &l); n++) {
        if (bonus_of(&l, query) >= SEARCHED_BONUS_MIN) {
            phrases[len++] = WHERE_PHRASE(PAYLOAD_TEXT, l.text);
        }
    }
    return filter_build(len > 0 ? WHERE_ANY_OF(phrases, len) : WHERE(NULL), arena, out);
}
