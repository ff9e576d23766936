#include "extract/ocr/pasted.h"

#include "base/hash.h"
#include "base/mem.h"

#include <stdlib.h>

#define WIDTH_MIN_PT 120.0f
#define HEIGHT_MIN_PT 12.0f
#define LONG_SIDE 1600.0f /* pixels of the page; the lengths below are in them */
#define LINE_ROWS_MIN 5
#define LINE_ROWS_MAX 60
#define CONTRAST 60 /* of 255, between ink and ground */
#define GROUND_SPREAD 12
#define LINE_STROKES_MIN 16 /* A row of pixels meets about three strokes in two letters. */
#define STROKES_MIN 60
#define TEXT_DENSITY_MIN 1.5f /* strokes of all lines, for each row with ink; a chart has fewer */
#define TYPED_LETTERS_MAX 30

struct pdf_box pasted__pixels(const struct pdf_page *page, struct pdf_box box, float scale)
{
    const struct pdf_box all = pdf_box__turn(page->box, 0, page->shown_turn);
    const struct pdf_box b = pdf_box__turn(box, 0, page->shown_turn);
    return (struct pdf_box){ floorf((b.x0 - all.x0) * scale), floorf((b.y0 - all.y0) * scale),
                             floorf((b.x1 - all.x0) * scale), floorf((b.y1 - all.y0) * scale) };
}

/* A picture with typed text on it is a background, or a scan that has its text already. */
static bool has_typed_text(const struct buf *words, struct pdf_box picture)
{
    const struct pdf_word *list = (const void *)words->data;
    size_t letters = 0;
    for (size_t i = 0; i < words->len / sizeof(*list); i++) {
        const struct pdf_word *w = &list[i];
        letters += pdf_box__has(pdf_box__turn(picture, 0, w->turn), w->x0, w->y) ? w->letters : 0;
    }
    return letters > TYPED_LETTERS_MAX;
}

/* Counts the strokes in a row of pixels. A row without an even ground counts as one. */
static size_t count_strokes(const uint8_t *row, size_t len)
{
    size_t tones[UINT8_MAX + 1] = { 0 };
    uint8_t ground = 0;
    for (size_t x = 0; x < len; x++) {
        tones[row[x]]++;
        ground = tones[row[x]] > tones[ground] ? row[x] : ground;
    }
    size_t strokes = 0;
    size_t even = 0;
    for (size_t x = 1; x < len; x++) {
        strokes += abs(row[x] - ground) > CONTRAST && abs(row[x - 1] - ground) <= CONTRAST;
        even += abs(row[x] - ground) <= GROUND_SPREAD;
    }
    return 4 * even > len ? strokes : 1;
}

static enum pasted_kind classify(const uint8_t *pixels, size_t width, size_t height)
{
    size_t inked = 0;
    size_t strokes = 0;
    size_t rows = 0; /* of the line under way */
    size_t peak = 0;
    size_t flat = 0;
    for (size_t y = 0; y <= height; y++) {
        const size_t count = y < height ? count_strokes(pixels + y * width, width) : 0;
        inked += count > 0;
        if (count >= LINE_STROKES_MIN && 3 * count > peak) {
            peak = count > peak ? count : peak;
            rows++;
            continue;
        }
        if (rows >= LINE_ROWS_MIN && rows <= LINE_ROWS_MAX) {
            strokes += peak;
        }
        rows = peak = 0;
    }
    for (size_t i = 2; i < width * height; i++) {
        flat += abs(pixels[i] - pixels[i - 2]) <= GROUND_SPREAD / 3;
    }
    if (strokes < STROKES_MIN || 2 * flat < width * height) {
        return PASTED_OTHER;
    }
    return (float)strokes >= TEXT_DENSITY_MIN * (float)inked ? PASTED_TEXT : PASTED_FIGURE;
}

enum shoal_err pasted__classify(FPDF_PAGE pdfium, const struct pdf_page *page,
                                const struct buf *words, struct pdf_box picture,
                                struct pasted_seen *seen, enum pasted_kind *out)
{
    const float scale = LONG_SIDE / fmaxf(page->box.x1 - page->box.x0, page->box.y1 - page->box.y0);
    const struct pdf_box all = pasted__pixels(page, page->box, scale);
    const struct pdf_box b = pasted__pixels(page, picture, scale);
    const bool is_large = b.x1 - b.x0 > WIDTH_MIN_PT * scale && b.y1 - b.y0 > HEIGHT_MIN_PT * scale;
    *out = PASTED_OTHER;
    if (!is_large || has_typed_text(words, picture)) {
        return SHOAL_OK;
    }
    const size_t width = (size_t)(b.x1 - b.x0);
    const size_t height = (size_t)(b.y1 - b.y0);
    uint8_t *pixels = mem_alloc(width * height);
    FPDF_BITMAP bitmap = pixels == NULL ? NULL
                                        : FPDFBitmap_CreateEx((int)width, (int)height,
                                                              FPDFBitmap_Gray, pixels, (int)width);
    if (bitmap == NULL) {
        mem_free(pixels);
        return SHOAL_ENOMEM;
    }
    memset(pixels, 0xFF, width * height);
    FPDF_RenderPageBitmap(bitmap, pdfium, (int)-b.x0, (int)-b.y0, (int)all.x1, (int)all.y1, 0, 0);
    FPDFBitmap_Destroy(bitmap);
    const uint64_t hash = hash64(pixels, width * height);
    const size_t slot = hash % PASTED_SEEN;
    if (seen->hashes[slot] != hash || seen->pages[slot] == page->number) {
        seen->hashes[slot] = hash;
        seen->pages[slot] = page->number;
        *out = classify(pixels, width, height);
    }
    mem_free(pixels);
    return SHOAL_OK;
}
