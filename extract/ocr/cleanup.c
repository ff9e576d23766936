#include "extract/ocr/cleanup.h"

#include "base/mem.h"

#include <math.h>
#include <stdlib.h>

#define SIDE_MIN 24 /* pixels; Leptonica cannot even out less */
#define PIXELS_MAX 20e6f
#define DARK_PAPER 100 /* of 255 */
#define INK 140        /* and darker, where the paper has 200 */

#define LETTER_MIN 5 /* pixels */
#define LETTER_MAX 250
#define NEIGHBOURS_MAX 2000 /* blots that are compared with one; this bounds the work */
#define LETTERS_MIN 6
#define LETTERS_PERCENT_MIN 10 /* of the blots; of gravel or leaves fewer line up by chance */

/* The median height of letters in pixels. Outside the bounds a picture is scaled. */
#define HEIGHT_SMALL 12
#define HEIGHT_BEST 22
#define HEIGHT_LARGE 40
#define HEIGHT_POINTS 6.0f /* in a font of 11 or 12 points */

#define SKEW_DEGREES_MIN 0.1f
#define SKEW_DEGREES_MAX 12.0f
#define SKEW_CONFIDENCE_MIN 2.0f

/* Connected ink of a letter's size. Index 0 is across the picture, and 1 is down. */
struct blot {
    int at[2];
    int len[2];
    bool has_before[2]; /* A like blot stands before it in this direction. */
    bool has_behind[2];
};

struct letter_count {
    size_t blots;
    size_t letters[2]; /* blots between two like ones, in each direction */
    size_t heights[2][LETTER_MAX + 1];
};

bool cleanup__replace(PIX **pix, PIX *next)
{
    tess.pixDestroy(pix);
    *pix = next;
    return next != NULL;
}

/* --- finding letters -------------------------------------------------------------------------- */

/* Letters of a line are close, about equally high, and share their lower or their upper edge. */
static void link_in_line(struct blot *a, struct blot *b, int along)
{
    const int over = 1 - along;
    const int low = a->len[over] < b->len[over] ? a->len[over] : b->len[over];
    const int high = a->len[over] + b->len[over] - low;
    const int shift = a->at[over] - b->at[over];
    const int play = 1 + high / 12;
    if (low < LETTER_MIN || high > 2 * low ||
        (abs(shift) > play && abs(shift + a->len[over] - b->len[over]) > play)) {
        return;
    }
    struct blot *first = a->at[along] < b->at[along] ? a : b;
    struct blot *second = first == a ? b : a;
    const int gap = second->at[along] - first->at[along] - first->len[along];
    if (gap >= -play && 2 * gap <= high) {
        first->has_behind[along] = true;
        second->has_before[along] = true;
    }
}

/* The blots are in the order of their upper edges. */
static void count_in_lines(struct blot *blots, struct letter_count *out)
{
    for (size_t i = 0; i < out->blots; i++) {
        struct blot *a = &blots[i];
        const int reach = a->at[1] + a->len[1] + a->len[0];
        for (size_t k = i + 1; k < out->blots && k < i + NEIGHBOURS_MAX && blots[k].at[1] <= reach;
             k++) {
            link_in_line(a, &blots[k], 0);
            link_in_line(a, &blots[k], 1);
        }
        for (int along = 0; along < 2; along++) {
            const bool is_letter = a->has_before[along] && a->has_behind[along];
            out->letters[along] += is_letter;
            out->heights[along][a->len[1 - along]] += is_letter;
        }
    }
}

static enum shoal_err count_letters(PIX *ink, struct letter_count *out)
{
    BOXA *boxes = tess.pixConnCompBB(ink, 8);
    const int len = boxes == NULL ? 0 : tess.boxaGetCount(boxes);
    struct blot *blots = boxes == NULL ? NULL : mem_calloc((size_t)len + 1, sizeof(*blots));
    if (blots == NULL) {
        tess.boxaDestroy(&boxes);
        return SHOAL_ENOMEM;
    }
    for (int i = 0; i < len; i++) {
        struct blot *b = &blots[out->blots];
        (void)tess.boxaGetBoxGeometry(boxes, i, &b->at[0], &b->at[1], &b->len[0], &b->len[1]);
        const int longer = b->len[0] > b->len[1] ? b->len[0] : b->len[1];
        out->blots += longer >= LETTER_MIN && longer <= LETTER_MAX;
    }
    tess.boxaDestroy(&boxes);
    count_in_lines(blots, out);
    mem_free(blots);
    return SHOAL_OK;
}

static int median_height(const struct letter_count *count, unsigned along)
{
    int height = 0;
    for (size_t seen = 0; 2 * seen < count->letters[along];) {
        seen += count->heights[along][++height];
    }
    return height;
}

/* --- the steps -------------------------------------------------------------------------------- */

static float scale_max(const PIX *pix)
{
    return sqrtf(PIXELS_MAX / ((float)tess.pixGetWidth(pix) * (float)tess.pixGetHeight(pix)));
}

static bool scale(struct clean_picture *p, float by)
{
    p->scale *= by;
    return cleanup__replace(&p->gray, tess.pixScaleGeneral(p->gray, by, by, 0, 0));
}

/* Takes out shadows and the colour of the paper. */
static bool even_out(struct clean_picture *p)
{
    uint32_t paper = 0;
    if (scale_max(p->gray) < 1 && !scale(p, scale_max(p->gray))) {
        return false;
    }
    if (tess.pixGetRankValue(p->gray, 4, 0.7f, &paper) == 0 && paper < DARK_PAPER &&
        !cleanup__replace(&p->gray, tess.pixInvert(NULL, p->gray))) {
        return false;
    }
    PIX *even = tess.pixBackgroundNormSimple(p->gray, NULL, NULL);
    return even == NULL || cleanup__replace(&p->gray, even);
}

/* `ink` is the picture in black and white, and is turned with it. */
static bool make_level(struct clean_picture *p, PIX **ink)
{
    float degrees = 0;
    float confidence = 0;
    if (p->turn == 1 && (!cleanup__replace(&p->gray, tess.pixRotateOrth(p->gray, 1)) ||
                         !cleanup__replace(ink, tess.pixRotateOrth(*ink, 1)))) {
        return false;
    }
    if (tess.pixFindSkewSweepAndSearch(*ink, &degrees, &confidence, 4, 2, SKEW_DEGREES_MAX, 1,
                                       0.02f) != 0 ||
        confidence < SKEW_CONFIDENCE_MIN || fabsf(degrees) < SKEW_DEGREES_MIN) {
        return true;
    }
    return cleanup__replace(&p->gray, tess.pixRotate(p->gray, degrees * (float)M_PI / 180,
                                                     L_ROTATE_AREA_MAP, L_BRING_IN_WHITE, 0, 0));
}

static bool fit_size(struct clean_picture *p, int height)
{
    const bool fits = height >= HEIGHT_SMALL && height <= HEIGHT_LARGE;
    const float by = fits ? 1 : fminf(HEIGHT_BEST / (float)height, scale_max(p->gray));
    p->dpi = (int)((float)height * by * 72 / HEIGHT_POINTS);
    return fits || scale(p, by);
}

enum shoal_err cleanup__run(PIX *gray, struct clean_picture *out)
{
    struct letter_count count = { .blots = 0 };
    *out = (struct clean_picture){ .scale = 1 };
    if (tess.pixGetWidth(gray) < SIDE_MIN || tess.pixGetHeight(gray) < SIDE_MIN) {
        return SHOAL_OK;
    }
    out->gray = tess.pixClone(gray);
    PIX *ink = even_out(out) ? tess.pixThresholdToBinary(out->gray, INK) : NULL;
    enum shoal_err rc = ink == NULL ? SHOAL_ENOMEM : count_letters(ink, &count);
    out->turn = count.letters[1] > count.letters[0];
    const size_t letters = count.letters[out->turn];
    const bool has_text = letters >= LETTERS_MIN &&
                          100 * letters >= LETTERS_PERCENT_MIN * count.blots;
    if (has_text && (!make_level(out, &ink) || !fit_size(out, median_height(&count, out->turn)))) {
        rc = SHOAL_ENOMEM;
    }
    if (rc != SHOAL_OK || !has_text) {
        tess.pixDestroy(&out->gray);
    }
    tess.pixDestroy(&ink);
    return rc;
}
