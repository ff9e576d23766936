#include "server/rag/retrieve/english.h"

#include "shard/field/stop_words.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define WORD_BYTES_MAX 32

/* That have Latin letters, and lists of small words. */
static const char *const others[] = {
    "azerbaijani", "basque",   "catalan",   "danish",     "dutch",   "finnish",
    "french",      "german",   "hungarian", "indonesian", "italian", "norwegian",
    "portuguese",  "romanian", "slovene",   "spanish",    "swedish", "turkish",
};
#define OTHERS_LEN (sizeof(others) / sizeof(others[0]))

struct counts {
    size_t english;
    size_t others[OTHERS_LEN];
    size_t letters;
    size_t foreign; /* letters that are not Latin */
};

static stop_languages language(const char *name)
{
    stop_languages set = 0;
    (void)stop_languages_add(&set, slice_from_str(name));
    return set;
}

static void count_word(struct slice word, struct counts *c)
{
    c->english += stop_languages_have(language("english"), false, word);
    for (size_t i = 0; i < OTHERS_LEN; i++) {
        c->others[i] += stop_languages_have(language(others[i]), false, word);
    }
}

/* Bytes of UTF-8: Latin letters with marks begin with C3 to C9, or with E1 B8 to E1 BB; all other
 * letters begin higher. */
static bool begins_foreign(uint8_t byte, uint8_t next)
{
    return byte > 0xC9 && byte != 0xE2 && !(byte == 0xE1 && next >= 0xB8 && next <= 0xBB);
}

enum english english_of(struct slice question)
{
    struct counts c = { .english = 0 };
    char word[WORD_BYTES_MAX];
    size_t len = 0;
    for (size_t i = 0; i <= question.len; i++) {
        const uint8_t byte = i < question.len ? (uint8_t)question.data[i] : ' ';
        const uint8_t next = i + 1 < question.len ? (uint8_t)question.data[i + 1] : 0;
        const uint8_t lower = byte >= 'A' && byte <= 'Z' ? (uint8_t)(byte + ('a' - 'A')) : byte;
        if (byte >= 0x80 || (lower >= 'a' && lower <= 'z')) {
            const bool begins = byte < 0x80 || byte >= 0xC0;
            c.letters += begins;
            c.foreign += begins && byte >= 0x80 && begins_foreign(byte, next);
            if (len < sizeof(word)) {
                word[len++] = (char)lower;
            }
            continue;
        }
        if (len > 0) {
            count_word(slice_make(word, len), &c);
        }
        len = 0;
    }
    if (2 * c.foreign > c.letters) {
        return ENGLISH_NOT;
    }
    for (size_t i = 0; i < OTHERS_LEN; i++) {
        if (c.others[i] > c.english) {
            return ENGLISH_LETTERS;
        }
    }
    return ENGLISH;
}
