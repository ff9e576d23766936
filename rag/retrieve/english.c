#include "rag/retrieve/english.h"

#include "base/hash.h"
#include "base/scan.h"

#include <ctype.h>
#include <pthread.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define WORD_BYTES_MAX 32
#define LETTERS_FOR_A_WORD 50
#define WORDS_FOR_CERTAINTY 3
#define TEXT_BYTES_MAX 600 /* Of a longer text the beginning tells enough. */

/* That have Latin letters, and lists of small words. */
static const char *const others[] = {
    "azerbaijani", "basque",   "catalan",   "danish",     "dutch",   "finnish",
    "french",      "german",   "hungarian", "indonesian", "italian", "norwegian",
    "portuguese",  "romanian", "slovene",   "spanish",    "swedish", "turkish",
};
#define OTHERS_LEN (sizeof(others) / sizeof(others[0]))

/* These are small words elsewhere, and words, names or abbreviations in English. */
static const char also_english[] =
    "ad ai also alt bare bat bin ca care cat ci cite come dies die dig dir dog door dos drug end "
    "era eta etc eu face fan gain ham hat hay hi hotel ii ill ini inn io lap man men met min mine "
    "mint mit mod mode moral multi name non num one op os pa par per pet pic pod pot res sale sea "
    "sense sig sin sit son sub sue take tale tile till ton tons us van var want war";

/* The list of German small words lacks these, which begin most of its questions. */
static const char german_questions[] = "wann wer wen wem warum wieso weshalb wieviel";

struct counts {
    size_t english;
    size_t others[OTHERS_LEN];
    uint64_t last[OTHERS_LEN];   /* the hash of the word that was counted last */
    bool is_certain[OTHERS_LEN]; /* One of its words is none of English. */
    bool has_marks;              /* on its letters */
    size_t letters;
    size_t foreign; /* letters that are not Latin */
};

static struct {
    stop_languages english, german, others[OTHERS_LEN];
} lists;

static void find_lists(void)
{
    (void)stop_languages_add(&lists.english, SLICE_LIT("english"));
    (void)stop_languages_add(&lists.german, SLICE_LIT("german"));
    for (size_t i = 0; i < OTHERS_LEN; i++) {
        (void)stop_languages_add(&lists.others[i], slice_from_str(others[i]));
    }
}

/* A single letter is a word of French before an apostrophe, and else more often a name. */
static void count_word(struct slice word, bool is_elided, struct counts *c)
{
    const stop_languages set = stop_languages_of(word) |
                               (line_is_one_of(word, german_questions) ? lists.german : 0);
    const bool is_small = (set & lists.english) != 0;
    const bool is_letter = word.len == 1 && !is_elided && word.data[0] != 'y';
    c->english += is_small;
    for (size_t i = 0; i < OTHERS_LEN; i++) {
        if ((set & lists.others[i]) != 0) {
            /* One word again and again is a column of a table, and no language. */
            const uint64_t hash = hash64(word.data, word.len);
            c->others[i] += hash != c->last[i];
            c->last[i] = hash;
            c->is_certain[i] = c->is_certain[i] ||
                               !(is_small || is_letter || line_is_one_of(word, also_english));
        }
    }
}

/* Bytes of UTF-8: Latin letters with marks begin with C3 to C9, or with E1 B8 to E1 BB; all other
 * letters begin higher. */
static bool begins_foreign(uint8_t byte, uint8_t next)
{
    return byte > 0xC9 && byte != 0xE2 && !(byte == 0xE1 && next >= 0xB8 && next <= 0xBB);
}

static struct counts count(struct slice text)
{
    struct counts c = { .english = 0 };
    char word[WORD_BYTES_MAX];
    size_t len = 0;
    text.len = text.len < TEXT_BYTES_MAX ? text.len : TEXT_BYTES_MAX;
    for (size_t i = 0; i <= text.len; i++) {
        const uint8_t byte = i < text.len ? (uint8_t)text.data[i] : ' ';
        const uint8_t next = i + 1 < text.len ? (uint8_t)text.data[i + 1] : 0;
        const uint8_t lower = byte >= 'A' && byte <= 'Z' ? (uint8_t)(byte + ('a' - 'A')) : byte;
        if (byte == 0xC2) { /* It begins a sign, such as the Spanish opening question mark. */
            i++;
        } else if (byte >= 0x80 || isalnum(byte)) {
            const bool begins = (byte < 0x80 && !isdigit(byte)) || byte >= 0xC0;
            c.letters += begins;
            c.has_marks = c.has_marks || (byte >= 0xC3 && byte <= 0xC9);
            c.foreign += begins && byte >= 0x80 && begins_foreign(byte, next);
            if (len < sizeof(word)) {
                word[len++] = (char)lower;
            }
            continue;
        }
        if (len > 0) {
            count_word(slice_make(word, len), byte == '\'', &c);
        }
        len = 0;
    }
    return c;
}

stop_languages english_or_other(struct slice text)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    (void)pthread_once(&once, find_lists);
    const struct counts c = count(text);
    /* In a longer text one such word, as the "de" of a name, tells nothing. */
    size_t most = c.english + c.letters / LETTERS_FOR_A_WORD;
    stop_languages found = lists.english;
    for (size_t i = 0; i < OTHERS_LEN; i++) {
        const bool counts = c.is_certain[i] || c.has_marks || c.others[i] >= WORDS_FOR_CERTAINTY;
        if (counts && c.others[i] > most) {
            found = lists.others[i];
            most = c.others[i];
        }
    }
    return 2 * c.foreign > c.letters ? 0 : found;
}

bool english_is(struct slice text)
{
    const stop_languages found = english_or_other(text); /* This sets the lists. */
    return found == lists.english;
}
