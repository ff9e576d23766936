#include "shard/field/stems.h"

#include "base/hash.h"

#include <libstemmer.h>
#include <pthread.h>
#include <stdatomic.h>
#include <utf8proc.h>

#define ENGLISH 0
#define LATIN_LANGUAGES 17
#define VOTES_ENOUGH 10
#define VOTERS_MAX 80
/* English has a head start of one vote in so many words, since names and code look like the stop
 * words of other languages now and then. */
#define WORDS_FOR_A_VOTE 16
#define CACHE_ENTRIES 32768u

/* Of languages with equal votes the first wins. The others are known by their block of Unicode. */
static const struct {
    const char *name;
    int32_t first, last;
} languages[STEM_LANGUAGES] = {
    { .name = "english" },       { .name = "german" },         { .name = "spanish" },
    { .name = "french" },        { .name = "portuguese" },     { .name = "italian" },
    { .name = "dutch" },         { .name = "turkish" },        { .name = "indonesian" },
    { .name = "swedish" },       { .name = "danish" },         { .name = "norwegian" },
    { .name = "finnish" },       { .name = "romanian" },       { .name = "hungarian" },
    { .name = "catalan" },       { .name = "basque" },         { "greek", 0x370, 0x3ff },
    { "russian", 0x400, 0x4ff }, { "armenian", 0x530, 0x58f }, { "arabic", 0x600, 0x6ff },
    { "hindi", 0x900, 0x97f },   { "tamil", 0xb80, 0xbff },
};
static stop_languages stop_lists[STEM_LANGUAGES];

/* Snowball takes several times as long as all else that is done with a word, and most words come
 * again. All threads share the cache; one that finds an entry busy does without it. */
static struct cached_stem {
    atomic_bool is_busy;
    uint8_t language, word_len, stem_len;
    char text[60]; /* the word, and then its stem */
} cache[CACHE_ENTRIES];

static void find_stop_lists(void)
{
    for (size_t i = 0; i < STEM_LANGUAGES; i++) {
        (void)stop_languages_add(&stop_lists[i], slice_from_str(languages[i].name));
    }
}

static void prepare(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    (void)pthread_once(&once, find_stop_lists);
}

bool stems_vote(void *stems, struct slice word)
{
    struct stems *s = stems;
    const stop_languages set = word.len > 1 ? stop_languages_of(word) : 0;
    bool is_open = ++s->words < VOTERS_MAX;
    prepare();
    for (size_t i = 0; set != 0 && i < LATIN_LANGUAGES; i++) {
        s->votes[i] += (set & stop_lists[i]) != 0;
        is_open = is_open && s->votes[i] < VOTES_ENOUGH;
    }
    return is_open;
}

void stems_choose(struct stems *s, bool is_query)
{
    size_t best = ENGLISH;
    prepare();
    s->votes[ENGLISH] += is_query ? 0 : s->words / WORDS_FOR_A_VOTE;
    for (size_t i = 0; i < LATIN_LANGUAGES; i++) {
        best = s->votes[i] > s->votes[best] ? i : best;
    }
    s->chosen = 1u << (is_query ? ENGLISH : best);
    for (size_t i = 0; is_query && i < LATIN_LANGUAGES; i++) {
        s->chosen |= (uint32_t)(s->votes[i] + 1 >= s->votes[best]) << i;
    }
}

/* Writes the stem to `out`, which has room for TEXT_TOKEN_MAX bytes. SIZE_MAX: out of memory. */
static size_t stem(struct stems *s, uint8_t language, struct slice word, char *out)
{
    struct cached_stem *e = &cache[(hash64(word.data, word.len) + language) % CACHE_ENTRIES];
    const bool is_ours = !atomic_exchange_explicit(&e->is_busy, true, memory_order_acquire);
    struct sb_stemmer **stemmer = &s->stemmers[language];
    const sb_symbol *made = NULL;
    size_t len = SIZE_MAX;
    if (is_ours && e->language == language && slice_equal(word, slice_make(e->text, e->word_len))) {
        len = e->stem_len;
        memcpy(out, e->text + word.len, len);
    } else {
        *stemmer = *stemmer != NULL ? *stemmer : sb_stemmer_new(languages[language].name, NULL);
        made = *stemmer == NULL
                   ? NULL
                   : sb_stemmer_stem(*stemmer, (const sb_symbol *)word.data, (int)word.len);
    }
    if (made != NULL) {
        len = (size_t)sb_stemmer_length(*stemmer);
        len = len < TEXT_TOKEN_MAX ? len : TEXT_TOKEN_MAX;
        /* The Greek stemmer takes the iota off "αντλία", and leaves it on "αντλίας". */
        len -= len > 4 && memcmp(made + len - 2, "ι", 2) == 0 ? 2 : 0;
        memcpy(out, made, len);
    }
    if (made != NULL && is_ours && word.len + len <= sizeof(e->text)) {
        e->language = language;
        e->word_len = (uint8_t)word.len;
        e->stem_len = (uint8_t)len;
        memcpy(e->text, word.data, word.len);
        memcpy(e->text + word.len, out, len);
    }
    if (is_ours) {
        atomic_store_explicit(&e->is_busy, false, memory_order_release);
    }
    return len;
}

enum shoal_err stems_each(struct stems *s, struct slice word, text_token_fn *each, void *arg)
{
    const stop_languages stops = stop_languages_of(word);
    uint32_t set = (stops & stop_lists[ENGLISH]) != 0 ? 0 : s->chosen;
    utf8proc_int32_t first = 0;
    if ((unsigned char)word.data[0] >= 0x80) {
        (void)utf8proc_iterate((const uint8_t *)word.data, (utf8proc_ssize_t)word.len, &first);
    }
    for (size_t i = LATIN_LANGUAGES; first > 0 && i < STEM_LANGUAGES; i++) {
        set = first >= languages[i].first && first <= languages[i].last ? 1u << i : set;
    }
    for (; set != 0; set &= set - 1) {
        const uint8_t language = (uint8_t)__builtin_ctz(set);
        char text[TEXT_TOKEN_MAX];
        const size_t len = (stops & stop_lists[language]) != 0 ? 0 : stem(s, language, word, text);
        if (len == SIZE_MAX) {
            return SHOAL_ENOMEM;
        }
        if (len > 0 && !each(arg, slice_make(text, len))) {
            break;
        }
    }
    return SHOAL_OK;
}

void stems_release(struct stems *s)
{
    for (size_t i = 0; i < STEM_LANGUAGES; i++) {
        sb_stemmer_delete(s->stemmers[i]);
    }
}
