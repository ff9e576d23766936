#include "extract/pdf/pdf_script.h"

#include "extract/letter.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <utf8proc.h>

#define VERTICAL_MIN 3 /* glyphs of a vertical line */
#define DOWNWARDS 3
#define BLANK_GAP 0.14f /* sizes */
#define LAM 0x644u

uint32_t pdf_script__ideograph(uint32_t letter)
{
    /* Unicode decomposes the Kangxi radicals, but not those of the supplement. */
    static const uint16_t supplement[][2] = {
        { 0x2EA0, 0x6C11 }, { 0x2EC4, 0x897F }, { 0x2EC5, 0x89C1 }, { 0x2EC6, 0x89D2 },
        { 0x2EC9, 0x8D1D }, { 0x2ECB, 0x8F66 }, { 0x2ED1, 0x9577 }, { 0x2ED3, 0x957F },
        { 0x2ED4, 0x95E8 }, { 0x2ED8, 0x9752 }, { 0x2ED9, 0x97E6 }, { 0x2EDA, 0x9875 },
        { 0x2EDB, 0x98CE }, { 0x2EDC, 0x98DE }, { 0x2EDD, 0x98DF }, { 0x2EE2, 0x9A6C },
        { 0x2EE3, 0x9AA8 }, { 0x2EE4, 0x9B3C }, { 0x2EE5, 0x9C7C }, { 0x2EE6, 0x9E1F },
        { 0x2EE7, 0x5364 }, { 0x2EE8, 0x9EA6 }, { 0x2EE9, 0x9EC4 }, { 0x2EEB, 0x6589 },
        { 0x2EEC, 0x9F50 }, { 0x2EED, 0x6B6F }, { 0x2EEE, 0x9F7F }, { 0x2EEF, 0x7ADC },
        { 0x2EF0, 0x9F99 }, { 0x2EF2, 0x4E80 },
    };
    const bool is_vertical_form = (letter >= 0xFE10 && letter < 0xFE19) ||
                                  (letter >= 0xFE31 && letter < 0xFE45);
    if ((letter < 0x2E80 || letter >= 0x2FE0) && !is_vertical_form) {
        return letter;
    }
    for (size_t i = 0; i < sizeof(supplement) / sizeof(supplement[0]); i++) {
        if (supplement[i][0] == letter) {
            return supplement[i][1];
        }
    }
    utf8proc_int32_t plain = 0;
    int boundary = 0;
    const utf8proc_ssize_t len = utf8proc_decompose_char(
        (utf8proc_int32_t)letter, &plain, 1, UTF8PROC_DECOMPOSE | UTF8PROC_COMPAT, &boundary);
    if (len != 1) {
        return letter;
    }
    /* Vertical signs stand for those of full width. */
    return (uint32_t)plain + (plain < 0x7F ? 0xFEE0u : 0);
}

/* --- vertical lines --------------------------------------------------------------------------- */

/* Commas and full stops stand in the upper right corner of their square. */
static bool stands_below(const struct pdf_glyph *a, const struct pdf_glyph *b)
{
    const float step = (b->y - a->y) / a->size;
    return step > 0.3f && step < 1.7f && a->turn == 0 && b->turn == 0 &&
           fabsf(a->x0 + a->x1 - b->x0 - b->x1) < 1.4f * a->size;
}

static bool is_vertical_line(const struct pdf_glyph *glyphs, size_t len)
{
    size_t unspaced = 0;
    for (size_t i = 0; i < len; i++) {
        unspaced += letter__is_unspaced(glyphs[i].unicode);
    }
    return len >= VERTICAL_MIN && 2 * unspaced > len &&
           glyphs[len - 1].y - glyphs[0].y < 1.25f * glyphs[0].size * (float)(len - 1);
}

static void turn_downwards(struct pdf_glyph *glyphs, size_t len)
{
    const float left = (glyphs[0].x0 + glyphs[0].x1) / 2 - 0.3f * glyphs[0].size;
    for (size_t i = 0; i < len; i++) {
        struct pdf_glyph *g = &glyphs[i];
        g->x0 = i == 0 ? g->y - 0.85f * g->size : pdf_max(glyphs[i - 1].x1, g->y - g->size);
        g->x1 = pdf_max(g->x0, g->y + 0.15f * g->size);
        g->y = -left;
        g->turn = DOWNWARDS;
        g->follows_blank = i == 0;
    }
}

void pdf_script__turn_vertical(struct pdf_glyph *glyphs, size_t len)
{
    for (size_t i = 0; i < len;) {
        size_t end = i + 1;
        while (end < len && stands_below(&glyphs[end - 1], &glyphs[end])) {
            end++;
        }
        /* The last line of a paragraph may be shorter: it follows one that is turned already. */
        const bool is_rest = i > 0 && glyphs[i - 1].turn == DOWNWARDS && glyphs[i].turn == 0 &&
                             letter__is_unspaced(glyphs[i].unicode) &&
                             fabsf(glyphs[i].x0 + glyphs[i - 1].y) < 2.5f * glyphs[i].size &&
                             (end == len || fabsf(glyphs[end].y - glyphs[end - 1].y) > 0.1f ||
                              glyphs[end].x0 < glyphs[end - 1].x0);
        if (is_rest || is_vertical_line(glyphs + i, end - i)) {
            turn_downwards(glyphs + i, end - i);
        }
        i = end;
    }
}

/* --- right to left ---------------------------------------------------------------------------- */

static bool is_mark(uint32_t letter)
{
    return letter >= 0x300 && utf8proc_category((utf8proc_int32_t)letter) == UTF8PROC_CATEGORY_MN;
}

static bool is_digit(uint32_t letter)
{
    return utf8proc_category((utf8proc_int32_t)letter) == UTF8PROC_CATEGORY_ND;
}

/* A vowel mark comes before its letter here, and so behind it in the text. */
static float sort_key(const struct pdf_glyph *g)
{
    return is_mark(g->unicode) ? (g->x0 + g->x1) / 2 : g->x1;
}

/* The letters of a ligature share a place, and PDFium mostly gives them from left to right. */
static int compare_places(const void *a, const void *b)
{
    const struct pdf_glyph *p = a;
    const struct pdf_glyph *q = b;
    const int by_place = pdf_order(sort_key(p), sort_key(q));
    return by_place != 0 ? by_place : (p->order > q->order) - (p->order < q->order);
}

static void reverse(struct pdf_glyph *glyphs, size_t len)
{
    for (size_t i = 0; i < len / 2; i++) {
        const struct pdf_glyph first = glyphs[i];
        glyphs[i] = glyphs[len - 1 - i];
        glyphs[len - 1 - i] = first;
    }
}

static void sort_line(struct pdf_glyph *glyphs, size_t len)
{
    qsort(glyphs, len, sizeof(*glyphs), compare_places);
    float right = -INFINITY;
    for (size_t i = 0; i < len; i++) {
        struct pdf_glyph *g = &glyphs[i];
        const bool is_alef = i + 1 < len && g[1].unicode >= 0x622 && g[1].unicode <= 0x627;
        if (g->unicode == LAM && is_alef && g[1].x1 == g->x1) {
            reverse(g, 2);
        }
    }
    for (size_t i = 0; i < len; i++) {
        size_t base = i; /* A word may begin with the marks of its leftmost letter. */
        while (base + 1 < len && base < i + 3 && is_mark(glyphs[base].unicode)) {
            base++;
        }
        /* Arabic prefixes stand close to a Latin word, but nothing follows it without a blank. */
        const bool ends_latin = i > 0 && glyphs[i].unicode < 0x80 &&
                                isalpha((int)glyphs[i].unicode) &&
                                letter__is_right_to_left(glyphs[i - 1].unicode) &&
                                utf8proc_category((utf8proc_int32_t)glyphs[i - 1].unicode) ==
                                    UTF8PROC_CATEGORY_LO;
        glyphs[i].follows_blank = ends_latin ||
                                  glyphs[base].x0 - right > BLANK_GAP * glyphs[base].size;
        right = pdf_max(right, glyphs[base].x1);
    }
}

void pdf_script__sort_right_to_left(struct pdf_glyph *glyphs, size_t len)
{
    for (size_t i = 0; i < len;) {
        size_t end = i;
        bool has_right_to_left = false;
        for (; end < len && glyphs[end].turn == glyphs[i].turn &&
               fabsf(glyphs[end].y - glyphs[i].y) <= 0.6f * glyphs[i].size;
             end++) {
            has_right_to_left = has_right_to_left || letter__is_right_to_left(glyphs[end].unicode);
        }
        if (has_right_to_left) {
            sort_line(glyphs + i, end - i);
        }
        i = end;
    }
}

static bool runs_to_right(uint32_t letter)
{
    const utf8proc_category_t category = utf8proc_category((utf8proc_int32_t)letter);
    return category == UTF8PROC_CATEGORY_ND || category == UTF8PROC_CATEGORY_LU ||
           category == UTF8PROC_CATEGORY_LL;
}

bool pdf_script__reverse_word(struct pdf_glyph *glyphs, size_t len)
{
    size_t at = 0;
    while (at < len &&
           (!letter__is_right_to_left(glyphs[at].unicode) || is_digit(glyphs[at].unicode))) {
        at++;
    }
    if (at == len) {
        return false;
    }
    reverse(glyphs, len);
    for (size_t i = 0; i < len; i++) { /* Numbers and Latin letters keep their order. */
        size_t end = i;
        while (end < len && (runs_to_right(glyphs[end].unicode) ||
                             (end > i && end + 1 < len && runs_to_right(glyphs[end + 1].unicode) &&
                              (glyphs[end].unicode < 0x80 || glyphs[end].unicode == 0x66B)))) {
            end++;
        }
        reverse(glyphs + i, end - i);
        i = end;
    }
    return true;
}
