#include "extract/ocr/retry.h"

#include "extract/letter.h"
#include "extract/ocr/cleanup.h"
#include "extract/ocr/engine.h"

#include <math.h>

#define SURE 70.0f      /* the confidence of a word that stays, or is added */
#define BETTER_BY 15.0f /* than the word that it replaces */
#define MARGIN 0.2f     /* of a font's size: Tesseract's boxes are a little off */

static enum shoal_err erase_sure_words(const struct ocr_page *page, PIX *gray)
{
    for (const struct ocr_word *w = page->words; w < page->words + page->len; w++) {
        if (w->confidence < SURE) {
            continue;
        }
        const float margin = MARGIN * w->size;
        const float top = fmaxf(w->top, w->y - w->size) - 2;
        const float bottom = fminf(w->bottom, w->y + w->size / 3) + 2;
        BOX *box = tess.boxCreate((int)(w->x0 - margin), (int)top,
                                  (int)(w->x1 - w->x0 + 2 * margin), (int)fmaxf(bottom - top, 1));
        if (box == NULL) {
            return SHOAL_ENOMEM;
        }
        (void)tess.pixSetInRectArbitrary(gray, box, CLEANUP_PAPER);
        tess.boxDestroy(&box);
    }
    return SHOAL_OK;
}

static float overlap(float a0, float a1, float b0, float b1)
{
    return fminf(a1, b1) - fmaxf(a0, b0);
}

/* Returns whether two words share a line, and come nearer to each other than the gap. */
static bool meet(const struct ocr_word *a, const struct ocr_word *b, float gap)
{
    return overlap(a->x0, a->x1, b->x0, b->x1) > -gap &&
           3 * overlap(a->top, a->bottom, b->top, b->bottom) >
               fminf(a->bottom - a->top, b->bottom - b->top);
}

/* A word that touches a sure one is a rest of that. */
static bool is_gain(const struct ocr_word *found, const struct ocr_page *page)
{
    for (const struct ocr_word *w = page->words; w < page->words + page->len; w++) {
        if (w->confidence >= SURE
                ? meet(found, w, MARGIN * w->size)
                : meet(found, w, 0) && found->confidence < w->confidence + BETTER_BY) {
            return false;
        }
    }
    return found->confidence >= SURE;
}

/* A few letters tell their size badly, so they take that of the nearest sure word if it fits. */
static void take_size(struct ocr_word *found, const struct ocr_page *page)
{
    const float height = found->bottom - found->top;
    float nearest = INFINITY;
    for (const struct ocr_word *w = page->words; w < page->words + page->len; w++) {
        const float distance = fabsf(w->x0 - found->x0) + 10 * fabsf(w->y - found->y);
        if (w->confidence >= SURE && distance < nearest && height > 0.4f * w->size &&
            height < 1.2f * w->size) {
            nearest = distance;
            found->size = w->size;
        }
    }
}

/* Appends the word, or the gains that replace it. These lose their text, so that they come once. */
static void put_word(const struct ocr_word *w, struct ocr_page *gains, struct ocr_page *out)
{
    bool is_replaced = false;
    for (size_t i = 0; i < gains->len && w->confidence < SURE; i++) {
        struct ocr_word *gain = &gains->words[i];
        if (!meet(w, gain, 0)) {
            continue;
        }
        is_replaced = true;
        if (gain->text.len > 0) {
            out->words[out->len] = *gain;
            out->words[out->len++].line = w->line;
            gain->text.len = 0;
        }
    }
    if (!is_replaced) {
        out->words[out->len++] = *w;
    }
}

static enum shoal_err merge(struct ocr_page *page, struct ocr_page *second, struct arena *arena)
{
    const uint32_t lines = page->len == 0 ? 0 : page->words[page->len - 1].line;
    size_t len = 0;
    for (size_t i = 0; i < second->len; i++) {
        if (is_gain(&second->words[i], page)) {
            second->words[len] = second->words[i];
            second->words[len].line += lines;
            take_size(&second->words[len++], page);
        }
    }
    second->len = len;
    const struct ocr_page first = *page;
    struct ocr_word *all = arena_array(arena, first.len + second->len + 1, sizeof(*all));
    if (all == NULL) {
        return SHOAL_ENOMEM;
    }
    page->words = all;
    page->len = 0;
    for (size_t i = 0; i < first.len; i++) {
        put_word(&first.words[i], second, page);
    }
    for (size_t i = 0; i < second->len; i++) {
        if (second->words[i].text.len > 0) {
            all[page->len++] = second->words[i];
        }
    }
    return SHOAL_OK;
}

/* The boxes of Chinese and Japanese words are too far off to erase them. */
static bool is_unspaced(const struct ocr_page *page)
{
    size_t words = 0;
    for (size_t i = 0; i < page->len; i++) {
        words += letter__is_unspaced(letter__last(page->words[i].text));
    }
    return 4 * words > page->len;
}

enum shoal_err retry__run(const char *language, PIX *gray, int dpi, struct arena *arena,
                          struct ocr_page *page, struct errbuf *why)
{
    struct ocr_page second;
    if (is_unspaced(page)) {
        return SHOAL_OK;
    }
    TRY(erase_sure_words(page, gray));
    TRY(engine__read(language, PSM_SPARSE_TEXT, gray, dpi, arena, &second, why));
    return merge(page, &second, arena);
}
