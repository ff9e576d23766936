#include "shard/field/stop_words.h"

#include "base/hash.h"
#include "shard/field/stop_words_lists.h"

#include <assert.h>
#include <pthread.h>

static const struct {
    const char *name;
    const char *words;
} languages[] = {
    { "arabic", stop_words__arabic },         { "azerbaijani", stop_words__azerbaijani },
    { "basque", stop_words__basque },         { "bengali", stop_words__bengali },
    { "catalan", stop_words__catalan },       { "chinese", stop_words__chinese },
    { "danish", stop_words__danish },         { "dutch", stop_words__dutch },
    { "english", stop_words__english },       { "finnish", stop_words__finnish },
    { "french", stop_words__french },         { "german", stop_words__german },
    { "greek", stop_words__greek },           { "hebrew", stop_words__hebrew },
    { "hinglish", stop_words__hinglish },     { "hungarian", stop_words__hungarian },
    { "indonesian", stop_words__indonesian }, { "italian", stop_words__italian },
    { "japanese", stop_words__japanese },     { "kazakh", stop_words__kazakh },
    { "nepali", stop_words__nepali },         { "norwegian", stop_words__norwegian },
    { "portuguese", stop_words__portuguese }, { "romanian", stop_words__romanian },
    { "russian", stop_words__russian },       { "slovene", stop_words__slovene },
    { "spanish", stop_words__spanish },       { "swedish", stop_words__swedish },
    { "tajik", stop_words__tajik },           { "turkish", stop_words__turkish },
};

#define LANGUAGES_LEN (sizeof(languages) / sizeof(languages[0]))
/* This bit stands for the English list of older indexes. */
#define ENGLISH_BEFORE ((stop_languages)1 << LANGUAGES_LEN)
_Static_assert(LANGUAGES_LEN < 8 * sizeof(stop_languages), "a bit for each language");
#define SLOTS 16384u

bool stop_languages_add(stop_languages *set, struct slice name)
{
    for (size_t i = 0; i < LANGUAGES_LEN; i++) {
        if (slice_is(name, languages[i].name)) {
            *set |= (stop_languages)1 << i;
            return true;
        }
    }
    return false;
}

/* All lists are in one hash table, so that a word's languages cost one lookup. */
static struct stop_word {
    const char *text; /* NULL: the slot is free */
    uint32_t len;
    stop_languages set;
} table[SLOTS];

static struct stop_word *find(struct slice word)
{
    size_t at = hash64(word.data, word.len) % SLOTS;
    while (table[at].text != NULL &&
           !slice_equal(word, slice_make(table[at].text, table[at].len))) {
        at = (at + 1) % SLOTS;
    }
    return &table[at];
}

static void fill_table(void)
{
    size_t used = 0;
    for (size_t i = 0; i <= LANGUAGES_LEN; i++) {
        const char *at = i < LANGUAGES_LEN ? languages[i].words : stop_words__english_before;
        for (; *at != '\0'; at += *at == ' ') {
            const size_t len = strcspn(at, " ");
            struct stop_word *w = find(slice_make(at, len));
            used += w->text == NULL;
            assert(used < SLOTS * 3 / 4);
            *w = (struct stop_word){ at, (uint32_t)len, w->set | (stop_languages)1 << i };
            at += len;
        }
    }
}

static stop_languages lists_of(struct slice token)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    (void)pthread_once(&once, fill_table);
    return find(token)->set;
}

stop_languages stop_languages_of(struct slice token)
{
    return lists_of(token) & ~ENGLISH_BEFORE;
}

bool stop_languages_have(stop_languages set, bool before, struct slice token)
{
    return set != 0 && (lists_of(token) & (before ? ENGLISH_BEFORE : set)) != 0;
}
