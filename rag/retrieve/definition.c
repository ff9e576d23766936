#include "rag/retrieve/definition.h"

#include "base/scan.h"

#define TERM_WORDS_MAX 3
#define ARTICLES "a an the A An The"

struct worded_text {
    struct slice text;
    struct words words;
};

static bool is_at(const struct worded_text *s, size_t i, const char *list)
{
    const struct word *w = &s->words.list[i < s->words.len ? i : 0];
    return i < s->words.len &&
           line_is_one_of(slice_make(s->text.data + w->begin, w->end - w->begin), list);
}

/* Words of Chinese and Japanese are pairs of characters, and overlap their neighbours. */
static bool begins_sentence(const struct worded_text *s, size_t i)
{
    if (i == 0 || s->words.list[i].begin <= s->words.list[i - 1].end) {
        return i == 0;
    }
    const size_t gap = s->words.list[i - 1].end;
    const struct slice before = slice_make(s->text.data + gap, s->words.list[i].begin - gap);
    return memchr(before.data, '\n', before.len) != NULL ||
           memmem(before.data, before.len, ". ", 2) != NULL;
}

enum shoal_err definition_is_in(const struct words *term, struct slice text, struct arena *arena,
                                bool *out)
{
    struct worded_text s = { .text = text };
    *out = false;
    if (term->len == 0 || term->len > TERM_WORDS_MAX) {
        return SHOAL_OK;
    }
    TRY(words_of(text, arena, &s.words));
    for (size_t i = words_find(&s.words, 0, *term); i < s.words.len && !*out;
         i = words_find(&s.words, i + 1, *term)) {
        const size_t first = i > 0 && is_at(&s, i - 1, ARTICLES) ? i - 1 : i;
        const size_t verb = i + term->len;
        const bool is_subject = begins_sentence(&s, first) && is_at(&s, verb, "is are") &&
                                is_at(&s, verb + 1, ARTICLES);
        *out = is_subject || (first > 0 && is_at(&s, first - 1, "called"));
    }
    return SHOAL_OK;
}
