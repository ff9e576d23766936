#include "extract/pdf/pdf_font.h"

#include <assert.h>
#include <math.h>

#define SIZE_USUAL 10.0f
#define PITCH_USUAL 1.2f
#define PITCH_MAX 2.6f      /* of double spacing; more is the distance of a form's lines */
#define LARGER 1.08f        /* than the text: a heading */
#define RUNNING_LINES_MIN 4 /* under one of their own size; a title has fewer */
#define SAME 0.06f          /* sizes that differ less are one */

static size_t bucket(float value, float step, size_t len)
{
    float index = value / step + 0.5f;
    return index < 0 ? 0 : index < (float)len ? (size_t)index : len - 1;
}

void pdf_fonts__add(struct pdf_fonts *fonts, const struct pdf_page *page)
{
    const struct pdf_rows *rows = &page->turns[page->turn];
    for (size_t i = 0; i < rows->len; i++) {
        const struct pdf_row *row = &rows->list[i];
        for (size_t k = 0; k < row->len; k++) {
            const struct pdf_piece *p = &row->pieces[k];
            /* Tables are often set smaller than the text around them. */
            const size_t weight = p->table == NULL ? 8 * p->text.len : p->text.len;
            fonts->letters[bucket(p->size, 0.25f, PDF_FONT_SIZES)] += weight;
        }
        if (i + 1 == rows->len) {
            return;
        }
        const struct pdf_piece *p = &row->pieces[0];
        const struct pdf_piece *next = &row[1].pieces[0];
        if (fabsf(next->x0 - p->x0) < p->size && next->size == p->size && p->table == NULL) {
            float pitch = (next->y - p->y) / p->size;
            fonts->pitches[bucket(pitch, 0.05f, PDF_FONT_PITCHES)] += p->text.len;
        }
    }
}

static size_t most_frequent(const uint64_t *counts, size_t len)
{
    size_t best = 0;
    for (size_t i = 0; i < len; i++) {
        best = counts[i] > counts[best] ? i : best;
    }
    return best;
}

void pdf_fonts__finish(struct pdf_fonts *fonts)
{
    size_t size = most_frequent(fonts->letters, PDF_FONT_SIZES);
    size_t pitch = most_frequent(fonts->pitches, PDF_FONT_PITCHES - 1);
    fonts->size = size > 0 ? 0.25f * (float)size : SIZE_USUAL;
    fonts->pitch = 0.05f * (float)pitch;
    if (pitch == 0 || fonts->pitch > PITCH_MAX) {
        fonts->pitch = PITCH_USUAL;
    }
    float last = INFINITY;
    for (size_t i = PDF_FONT_SIZES - 1; i > 0 && fonts->headings_len < PDF_FONT_LEVELS; i--) {
        float value = 0.25f * (float)i;
        if (value <= LARGER * fonts->size) {
            break;
        }
        if (fonts->letters[i] > 0 && value < (1 - SAME) * last) {
            fonts->headings[fonts->headings_len++] = value;
            last = value;
        }
    }
    assert(fonts->size > 0 && fonts->pitch > 0);
}

float pdf_fonts__page_size(const struct pdf_fonts *fonts, const struct pdf_page *page)
{
    const struct pdf_rows *rows = &page->turns[page->turn];
    uint64_t lines[PDF_FONT_SIZES] = { 0 };
    uint64_t all = 0;
    for (size_t i = 1; i < rows->len; i++) {
        const struct pdf_piece *p = rows->list[i].pieces;
        const struct pdf_piece *above = rows->list[i - 1].pieces;
        if (fabsf(p->size - above->size) < SAME * p->size &&
            (page->is_ocr || (!p->is_bold && p->y - above->y < PITCH_MAX * p->size))) {
            lines[bucket(p->size, 0.25f, PDF_FONT_SIZES)]++;
            all++;
        }
    }
    for (size_t i = PDF_FONT_SIZES - 1; i > 0 && all > 0; i--) {
        if ((lines[i] >= RUNNING_LINES_MIN && 4 * lines[i] > all) ||
            (page->is_ocr && lines[i] == all)) {
            return fmaxf(0.25f * (float)i, fonts->size);
        }
    }
    return fonts->size;
}

unsigned pdf_fonts__level(const struct pdf_fonts *fonts, float size)
{
    assert(fonts->size > 0); /* finished */
    if (size <= LARGER * fonts->size) {
        return 0;
    }
    unsigned level = 1;
    while (level < fonts->headings_len && size < (1 - SAME / 2) * fonts->headings[level - 1]) {
        level++;
    }
    return level;
}
