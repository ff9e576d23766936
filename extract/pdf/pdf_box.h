/* Rectangles on a PDF file's page, in points.
 *
 * Text runs in one of four directions, its turn: quarters of a circle against the clock. Each turn
 * has a frame in which its text is upright, x grows to the right and y grows downwards. The frame
 * of turn 0 is the file's own space with y negated.
 *
 * Private to extract/pdf. Pure. */
#ifndef SHOAL_EXTRACT_PDF_PDF_BOX_H
#define SHOAL_EXTRACT_PDF_PDF_BOX_H

#include "extract/pdf/pdfium.h"

#include <math.h>
#include <stdbool.h>

#define PDF_TURNS 4u
#define PDF_BOX_NONE ((struct pdf_box){ INFINITY, INFINITY, -INFINITY, -INFINITY })

struct pdf_box {
    float x0;
    float y0;
    float x1;
    float y1;
};

/* Unlike fminf() and fmaxf(), these compile to one instruction. */
static inline float pdf_min(float a, float b)
{
    return a < b ? a : b;
}

static inline float pdf_max(float a, float b)
{
    return a > b ? a : b;
}

/* For qsort(). */
static inline int pdf_order(float a, float b)
{
    return (a > b) - (a < b);
}

/* Returns the rectangle in the frame of turn 0. */
static inline struct pdf_box pdf_box__of(FS_RECTF r)
{
    return (struct pdf_box){ pdf_min(r.left, r.right), -pdf_max(r.top, r.bottom),
                             pdf_max(r.left, r.right), -pdf_min(r.top, r.bottom) };
}

/* Moves a box from the frame of one turn to that of another. */
static inline struct pdf_box pdf_box__turn(struct pdf_box b, unsigned from, unsigned to)
{
    for (unsigned i = (to + PDF_TURNS - from) % PDF_TURNS; i > 0; i--) {
        b = (struct pdf_box){ -b.y1, b.x0, -b.y0, b.x1 };
    }
    return b;
}

static inline struct pdf_box pdf_box__union(struct pdf_box a, struct pdf_box b)
{
    return (struct pdf_box){ pdf_min(a.x0, b.x0), pdf_min(a.y0, b.y0), pdf_max(a.x1, b.x1),
                             pdf_max(a.y1, b.y1) };
}

static inline bool pdf_box__is_finite(struct pdf_box b)
{
    return isfinite(b.x1 - b.x0) && isfinite(b.y1 - b.y0);
}

static inline bool pdf_box__has(struct pdf_box b, float x, float y)
{
    return x >= b.x0 && x <= b.x1 && y >= b.y0 && y <= b.y1;
}

static inline bool pdf_box__overlaps(struct pdf_box a, struct pdf_box b)
{
    return a.x0 <= b.x1 && b.x0 <= a.x1 && a.y0 <= b.y1 && b.y0 <= a.y1;
}

/* The box of text on the baseline y. */
static inline struct pdf_box pdf_box__of_text(float x0, float x1, float y, float size)
{
    return (struct pdf_box){ x0, y - 0.8f * size, x1, y + 0.2f * size };
}

#endif
