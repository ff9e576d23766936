/* A word is kept as a hash and as the set of its pairs of letters, 128 bits of which each pair sets
 * one. Dice's coefficient of two sets (twice what they share, by the sum of their sizes) is how
 * alike two words are. A bit may stand for two pairs, which for the ten or so of a word happens
 * rarely and changes little.
 *
 * Chinese and Japanese set no blanks. There every character with the next one is a word. */
#include "text/overlap.h"

#include "base/hash.h"
#include "base/identifier.h"
#include "base/scan.h"
#include "base/scope.h"
#include "base/utf8.h"

#include <assert.h>
#include <math.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>
#include <string.h>
#include <utf8proc.h>

#define QUESTION_WORDS_MAX 64
#define WORD_LETTERS_MAX 40
#define ASCII_CODES 128
/* Measured on 625 questions with and without a typing error: less alike are other words. */
#define ALIKE_MIN 0.6f
/* Shorter words have too few pairs to tell them by. */
#define ALIKE_LETTERS_MIN 4
#define ALIKE_LETTERS_APART 3
/* Few texts say little about how common a word is: as if there were so many more, and so many of
 * them had it. */
#define SUPPOSED_TEXTS 4
#define SUPPOSED_WITH_WORD 1

struct compared_word {
    uint64_t hash;
    uint64_t pairs[2];
    struct slice written; /* in its text; empty for a pair of ideographs */
    uint32_t letters;
    bool exact; /* alike is not enough */
};

struct compared_words {
    struct compared_word *list;
    size_t len;
    size_t cap;
};

struct overlap_question {
    struct compared_words words; /* in `list` */
    struct compared_word list[QUESTION_WORDS_MAX];
    float weights[QUESTION_WORDS_MAX];
};

/* --- words ---------------------------------------------------------------------------------- */

/* Reads a text a letter at a time. */
struct word_reader {
    struct compared_words *words;
    uint32_t letters[WORD_LETTERS_MAX]; /* of the word under way */
    size_t len;
    const char *begin; /* of that word */
    bool has_digit;
    uint32_t ideograph; /* the one before; 0: none */
};

static uint8_t hash_pair(uint32_t a, uint32_t b)
{
    const uint32_t pair[] = { a, b };
    return (uint8_t)(hash64_seeded(pair, sizeof(pair), 0) % 128);
}

static uint8_t ascii_pairs[ASCII_CODES][ASCII_CODES];

static void hash_ascii_pairs(void)
{
    for (uint32_t a = 0; a < ASCII_CODES; a++) {
        for (uint32_t b = 0; b < ASCII_CODES; b++) {
            ascii_pairs[a][b] = hash_pair(a, b);
        }
    }
}

static void set_pairs(struct compared_word *w, const uint32_t *letters, size_t len)
{
    uint64_t low = 0;
    uint64_t high = 0;
    for (size_t i = 0; i <= len; i++) {
        const uint32_t a = i > 0 ? letters[i - 1] : 0;
        const uint32_t b = i < len ? letters[i] : 0;
        const uint64_t bit = (a | b) < ASCII_CODES ? ascii_pairs[a][b] : hash_pair(a, b);
        low |= (1 - bit / 64) << bit % 64;
        high |= bit / 64 << bit % 64;
    }
    w->pairs[0] = low;
    w->pairs[1] = high;
}

static void add_word(struct compared_words *to, const uint32_t *letters, size_t len, bool exact,
                     struct slice written)
{
    assert(len > 0 && len <= WORD_LETTERS_MAX);
    if (to->len == to->cap) {
        return; /* of a text as long as that the beginning says enough */
    }
    struct compared_word *w = &to->list[to->len++];
    *w = (struct compared_word){ .hash = hash64_seeded(letters, len * sizeof(*letters), 0),
                                 .written = written,
                                 .letters = (uint32_t)len,
                                 .exact = exact || len < ALIKE_LETTERS_MIN };
    if (!w->exact) {
        set_pairs(w, letters, len);
    }
}

static void end_word(struct word_reader *r, const char *end)
{
    if (r->len > 0) {
        add_word(r->words, r->letters, r->len, r->has_digit,
                 slice_make(r->begin, (size_t)(end - r->begin)));
    }
    r->len = 0;
    r->has_digit = false;
}

static void take_letter(struct word_reader *r, const char *at, uint32_t folded, bool is_digit)
{
    r->begin = r->len == 0 ? at : r->begin;
    r->ideograph = 0;
    r->has_digit |= is_digit;
    if (r->len < WORD_LETTERS_MAX) {
        r->letters[r->len++] = folded;
    }
}

static bool is_ascii_word(char c)
{
    return ((c | 0x20) >= 'a' && (c | 0x20) <= 'z') || char_is_digit(c);
}

static bool is_letter(uint32_t code, bool *digit)
{
    *digit = false;
    switch (utf8proc_category((utf8proc_int32_t)code)) {
    case UTF8PROC_CATEGORY_LU:
    case UTF8PROC_CATEGORY_LL:
    case UTF8PROC_CATEGORY_LT:
    case UTF8PROC_CATEGORY_LM:
    case UTF8PROC_CATEGORY_LO:
    case UTF8PROC_CATEGORY_MC: return true;
    case UTF8PROC_CATEGORY_ND:
    case UTF8PROC_CATEGORY_NL:
    case UTF8PROC_CATEGORY_NO: *digit = true; return true;
    default: return false;
    }
}

static void take_ideograph(struct word_reader *r, const char *at, uint32_t code)
{
    const uint32_t both[] = { r->ideograph, code };
    end_word(r, at);
    if (r->ideograph != 0) {
        add_word(r->words, both, 2, true, slice_make(at, 0));
    }
    r->ideograph = code;
}

/* A point between digits belongs to the number, or to the version, that is around it. */
static bool joins_digits(struct slice text, size_t at)
{
    return at > 0 && at + 1 < text.len && text.data[at] == '.' && text.data[at - 1] >= '0' &&
           text.data[at - 1] <= '9' && text.data[at + 1] >= '0' && text.data[at + 1] <= '9';
}

/* Takes a character that is not of ASCII, and returns its bytes. */
static size_t take_character(struct word_reader *r, struct slice rest)
{
    const struct utf8_step s = utf8_step(rest.data, rest.len);
    const uint32_t code = s.kind == UTF8_CHAR ? s.code : ' ';
    bool is_digit = false;
    const bool is_in_word = is_letter(code, &is_digit);
    if (is_in_word && utf8_is_ideograph(code)) {
        take_ideograph(r, rest.data, code);
    } else if (is_in_word) {
        take_letter(r, rest.data, utf8_fold(code), is_digit);
    } else if (utf8proc_category((utf8proc_int32_t)code) != UTF8PROC_CATEGORY_MN) {
        r->ideograph = 0;
        end_word(r, rest.data);
    }
    return s.len;
}

static void read_words(struct slice text, struct compared_words *out)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    struct word_reader r = { .words = out };
    (void)pthread_once(&once, hash_ascii_pairs);
    for (size_t at = 0, step = 1; at < text.len; at += step) {
        const char c = text.data[at];
        step = 1;
        if (is_ascii_word(c) || joins_digits(text, at)) {
            /* Digits and the point have the bit of lower case. */
            take_letter(&r, text.data + at, (uint32_t)c | 0x20, char_is_digit(c));
        } else if ((unsigned char)c < ASCII_CODES) {
            r.ideograph = 0;
            end_word(&r, text.data + at);
        } else {
            step = take_character(&r, line_from(text, at));
        }
    }
    if (text.len > 0) {
        end_word(&r, text.data + text.len);
    }
}

/* A text that has "parseConfig" has "config", too. Only a capital within a name begins a part. */
static void read_text(struct slice text, struct compared_words *out)
{
    read_words(text, out);
    for (size_t at = 1; at < text.len; at++) {
        if (!identifier_has(text, at, 'A', 'Z') || !is_ascii_word(text.data[at - 1])) {
            continue;
        }
        size_t begin = at;
        while (begin > 0 && is_ascii_word(text.data[begin - 1])) {
            begin--;
        }
        while (at < text.len && is_ascii_word(text.data[at])) {
            at++;
        }
        struct slice name = slice_make(text.data + begin, at - begin);
        const bool has_parts = identifier_has_parts(name);
        for (struct slice part; has_parts && identifier_next(&name, &part);) {
            read_words(part, out);
        }
    }
}

static size_t find_word(const struct compared_words *in, const struct compared_word *w)
{
    size_t i = 0;
    while (i < in->len && in->list[i].hash != w->hash) {
        i++;
    }
    return i;
}

/* Each word once. */
static void drop_repeats(struct compared_words *w)
{
    const size_t len = w->len;
    w->len = 0;
    for (size_t i = 0; i < len; i++) {
        const struct compared_word one = w->list[i];
        if (find_word(w, &one) == w->len) {
            w->list[w->len++] = one;
        }
    }
}

/* --- comparing ------------------------------------------------------------------------------ */

static int count_pairs(const uint64_t pairs[2])
{
    return __builtin_popcountll(pairs[0]) + __builtin_popcountll(pairs[1]);
}

static float likeness(const struct compared_word *a, const struct compared_word *b)
{
    const uint32_t apart = a->letters > b->letters ? a->letters - b->letters
                                                   : b->letters - a->letters;
    if (a->hash == b->hash) {
        return 1;
    }
    if (a->exact || b->exact || apart > ALIKE_LETTERS_APART) {
        return 0;
    }
    const uint64_t both[] = { a->pairs[0] & b->pairs[0], a->pairs[1] & b->pairs[1] };
    const float alike = 2 * (float)count_pairs(both) /
                        (float)(count_pairs(a->pairs) + count_pairs(b->pairs));
    return alike >= ALIKE_MIN ? alike : 0;
}

/* How alike the likest word of the text is. */
static float look_for(const struct compared_word *w, const struct compared_words *text)
{
    float best = 0;
    for (size_t i = 0; i < text->len && best < 1; i++) {
        const float alike = likeness(w, &text->list[i]);
        best = alike > best ? alike : best;
    }
    return best;
}

/* A word has a letter at least, and a text as many words as half its bytes at most. */
static enum shoal_err make_room(struct compared_words *w, size_t bytes, struct arena *arena)
{
    w->cap = bytes / 2 + OVERLAP_PARTS;
    w->list = arena_array(arena, w->cap, sizeof(*w->list));
    return w->list == NULL ? SHOAL_ENOMEM : SHOAL_OK;
}

/* Raises found[q * len + i] to how far text i has word q, unless that is known. */
static enum shoal_err look_for_all(const struct compared_words *asked, const bool *is_known,
                                   const struct overlap_text *texts, size_t len,
                                   struct arena *arena, float *found)
{
    size_t most = 0;
    for (size_t i = 0; i < len; i++) {
        size_t bytes = 0;
        for (size_t p = 0; p < OVERLAP_PARTS; p++) {
            bytes += texts[i].parts[p].len;
        }
        most = bytes > most ? bytes : most;
    }
    struct compared_words words = { .len = 0 };
    const enum shoal_err rc = make_room(&words, most, arena);
    if (rc != SHOAL_OK) {
        return rc;
    }
    for (size_t i = 0; i < len; i++) {
        words.len = 0;
        for (size_t p = 0; p < OVERLAP_PARTS; p++) {
            read_text(texts[i].parts[p], &words);
        }
        for (size_t q = 0; q < asked->len; q++) {
            const float alike = is_known[q] ? 0 : look_for(&asked->list[q], &words);
            found[q * len + i] = fmaxf(found[q * len + i], alike);
        }
    }
    return SHOAL_OK;
}

/* As BM25 weighs a word (Robertson and Zaragoza, 2009). */
static float weigh(const float *found, size_t len)
{
    float with_word = SUPPOSED_WITH_WORD;
    for (size_t i = 0; i < len; i++) {
        with_word += found[i];
    }
    return logf(1 + ((float)len + SUPPOSED_TEXTS - with_word + 0.5f) / (with_word + 0.5f));
}

static void add_up(const struct overlap_question *asked, const float *found, size_t len, float *out)
{
    float all = 0;
    memset(out, 0, len * sizeof(*out));
    for (size_t q = 0; q < asked->words.len; q++) {
        all += asked->weights[q];
        for (size_t i = 0; i < len; i++) {
            out[i] += asked->weights[q] * found[q * len + i];
        }
    }
    for (size_t i = 0; i < len && all > 0; i++) {
        out[i] /= all;
    }
}

static enum shoal_err measure(struct slice question, const struct overlap_index *index,
                              const struct overlap_text *texts, size_t len, struct arena *arena,
                              float *out, const struct overlap_question **asked)
{
    bool is_known[QUESTION_WORDS_MAX] = { false };
    size_t known = 0;
    struct overlap_question *q = arena_array(arena, 1, sizeof(*q));
    TRY_ALLOC(q);
    q->words = (struct compared_words){ .list = q->list, .cap = QUESTION_WORDS_MAX };
    read_words(question, &q->words);
    drop_repeats(&q->words);
    float *found = arena_array(arena, q->words.len * len, sizeof(*found));
    TRY_ALLOC(found);
    for (size_t i = 0; index != NULL && i < q->words.len; i++) {
        if (q->list[i].written.len > 0) {
            TRY(index->look_up(index->arg, q->list[i].written, &found[i * len], &is_known[i]));
        }
        known += is_known[i];
    }
    if (known < q->words.len) {
        TRY(look_for_all(&q->words, is_known, texts, len, arena, found));
    }
    for (size_t i = 0; i < q->words.len; i++) {
        q->weights[i] = weigh(&found[i * len], len);
    }
    add_up(q, found, len, out);
    if (asked != NULL) {
        *asked = q;
    }
    return SHOAL_OK;
}

enum shoal_err overlap_measure(struct slice question, const struct overlap_text *texts, size_t len,
                               struct arena *arena, float *out,
                               const struct overlap_question **asked)
{
    return measure(question, NULL, texts, len, arena, out, asked);
}

enum shoal_err overlap_measure_indexed(struct slice question, const struct overlap_index *index,
                                       const struct overlap_text *texts, size_t len,
                                       struct arena *arena, float *out)
{
    return measure(question, index, texts, len, arena, out, NULL);
}

enum shoal_err overlap_of(const struct overlap_question *asked, const struct overlap_text *text,
                          struct arena *arena, float *out)
{
    const bool is_known[QUESTION_WORDS_MAX] = { false };
    float found[QUESTION_WORDS_MAX] = { 0 };
    const enum shoal_err rc = look_for_all(&asked->words, is_known, text, 1, arena, found);
    add_up(asked, found, 1, out);
    return rc;
}
