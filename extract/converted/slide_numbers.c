#include "extract/converted/slide_numbers.h"

#include "base/array.h"
#include "base/order.h"
#include "base/scope.h"
#include "text/words.h"

#include <stdlib.h>

#define LIKENESS_MIN 0.5
#define PAIRS_MAX (4U << 20U) /* A larger presentation gets no numbers. */

struct word_set {
    uint64_t *stems; /* ascending, each once */
    size_t len;
};

struct own_slide {
    struct word_set words;
    uint32_t number;
    struct slice title;
    bool is_taken;
};

struct slide_pair {
    double likeness;
    uint32_t slide, own;
};

static enum shoal_err make_set(struct slice text, struct arena *arena, struct word_set *out)
{
    struct words words;
    TRY(words_of(text, arena, &words));
    *out = (struct word_set){ .stems = arena_array(arena, words.len, sizeof(*out->stems)) };
    TRY_ALLOC(out->stems);
    for (size_t i = 0; i < words.len; i++) {
        out->stems[i] = words.list[i].stem;
    }
    qsort(out->stems, words.len, sizeof(*out->stems), order_u64);
    for (size_t i = 0; i < words.len; i++) {
        if (out->len == 0 || out->stems[out->len - 1] != out->stems[i]) {
            out->stems[out->len++] = out->stems[i];
        }
    }
    return SHOAL_OK;
}

/* Dice's coefficient. */
static double likeness(struct word_set a, struct word_set b)
{
    size_t shared = 0;
    for (size_t i = 0, k = 0; i < a.len && k < b.len;) {
        const int order = order_u64(&a.stems[i], &b.stems[k]);
        shared += order == 0;
        i += order <= 0;
        k += order >= 0;
    }
    return shared == 0 ? 0 : 2 * (double)shared / (double)(a.len + b.len);
}

/* The most alike come first, and equal ones keep their order. */
static int compare_pairs(const void *a, const void *b)
{
    const struct slide_pair *p = a;
    const struct slide_pair *q = b;
    if (p->likeness != q->likeness) {
        return p->likeness < q->likeness ? 1 : -1;
    }
    return p->slide != q->slide ? (p->slide > q->slide) - (p->slide < q->slide)
                                : (p->own > q->own) - (p->own < q->own);
}

static enum shoal_err list_own(const struct document *d, struct arena *arena,
                               struct own_slide **out, size_t *len)
{
    size_t cap = 0;
    for (uint32_t i = 0; i < d->blocks_len;) {
        const struct block *first = &d->blocks[i];
        struct own_slide slide = { .number = first->page };
        slide.title = first->kind == BLOCK_HEADING ? block_text(d, first) : SLICE_LIT("");
        uint32_t end = first->end;
        for (; i < d->blocks_len && d->blocks[i].page == first->page; i = document_skip(d, i)) {
            end = d->blocks[i].end;
        }
        TRY(make_set(slice_make(d->text.data + first->begin, end - first->begin), arena,
                     &slide.words));
        TRY(slide.number == 0 ? SHOAL_OK : ARRAY_PUSH(arena, *out, *len, &cap, slide));
    }
    return SHOAL_OK;
}

enum shoal_err slide_numbers__find(struct converted_slide *slides, size_t len,
                                   const struct document *own, struct arena *arena)
{
    struct own_slide *owns = NULL;
    struct slide_pair *pairs = NULL;
    size_t owns_len = 0;
    size_t pairs_len = 0;
    size_t pairs_cap = 0;
    TRY(list_own(own, arena, &owns, &owns_len));
    for (uint32_t i = 0; i < len && len * owns_len <= PAIRS_MAX; i++) {
        struct word_set words;
        TRY(make_set(slides[i].text, arena, &words));
        for (uint32_t k = 0; k < owns_len; k++) {
            const struct slide_pair pair = { likeness(words, owns[k].words), i, k };
            TRY(pair.likeness < LIKENESS_MIN
                    ? SHOAL_OK
                    : ARRAY_PUSH(arena, pairs, pairs_len, &pairs_cap, pair));
        }
    }
    if (pairs == NULL || owns == NULL) {
        return SHOAL_OK;
    }
    qsort(pairs, pairs_len, sizeof(*pairs), compare_pairs);
    for (const struct slide_pair *p = pairs; p < pairs + pairs_len; p++) {
        if (slides[p->slide].number == 0 && !owns[p->own].is_taken) {
            slides[p->slide].number = owns[p->own].number;
            slides[p->slide].title = owns[p->own].title;
            owns[p->own].is_taken = true;
        }
    }
    return SHOAL_OK;
}
