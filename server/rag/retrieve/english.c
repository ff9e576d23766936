#include "server/rag/retrieve/english.h"

#include <ctype.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define WORD_BYTES_MAX 32
#define LETTERS_FOR_A_WORD 50
#define TEXT_BYTES_MAX 600 /* Of a longer text the beginning tells enough. */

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
    return c;
}

stop_languages english_or_other(struct slice text)
{
    const struct counts c = count(text);
    /* In a longer text one such word, as the "de" of a name, tells nothing. */
    size_t most = c.english + c.letters / LETTERS_FOR_A_WORD;
    const char *name = "english";
    for (size_t i = 0; i < OTHERS_LEN; i++) {
        name = c.others[i] > most ? others[i] : name;
        most = c.others[i] > most ? c.others[i] : most;
    }
    return 2 * c.foreign > c.letters ? 0 : language(name);
}

bool english_is(struct slice text)
{
    return english_or_other(text) == language("english");
}
