#include "extract/ocr/cleanup.h"

#include "base/mem.h"

#include <math.h>
#include <stdlib.h>

#define SIDE_MIN 24         /* pixels; Leptonica cannot even out less */
#define SMALL_PIXELS 1.5e6f /* The letters of such a picture may be too small to be found. */
#define PIXELS_MAX 20e6f
#define DARK_PAPER 100 /* of 255 */
#define INK 140        /* and darker, on CLEANUP_PAPER */

#define PAPER_SPREAD_MAX 24 /* between the tones of most pixels, on a scan or a screenshot */

/* A dark band behind light letters, as in the head of a table. */
#define BAND_STROKE_MIN 5 /* pixels */
#define BAND_HEIGHT_MIN 24
#define BAND_LETTER_MAX 37
#define BAND_TONE 0.66f        /* of the paper's, or darker */
#define BAND_INVERSE_WHITE 120 /* A gray band is still gray when it is inverted. */
#define BAND_FILL_MIN 0.55f    /* of its box */
#define CELL_FILL_MIN 0.8f     /* of a box that is not wide, and so might be a bold letter's */
#define BAND_LETTERS_MIN 0.02f /* of the band */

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
    size_t sizes[LETTER_MAX + 1]; /* the area of all blots, by their longer side */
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
        if (longer >= LETTER_MIN && longer <= LETTER_MAX) {
            out->blots++;
            out->sizes[longer] += (size_t)b->len[0] * (size_t)b->len[1];
        }
    }
    tess.boxaDestroy(&boxes);
    count_in_lines(blots, out);
    mem_free(blots);
    return SHOAL_OK;
}

static int median(const size_t counts[LETTER_MAX + 1])
{
    size_t all = 0;
    int size = 0;
    for (size_t i = 0; i <= LETTER_MAX; i++) {
        all += counts[i];
    }
    for (size_t seen = 0; 2 * seen < all;) {
        seen += counts[++size];
    }
    return size;
}

/* --- the steps -------------------------------------------------------------------------------- */

static float pixels(const PIX *pix)
{
    return (float)tess.pixGetWidth(pix) * (float)tess.pixGetHeight(pix);
}

static float scale_max(const PIX *pix)
{
    return sqrtf(PIXELS_MAX / pixels(pix));
}

static bool scale(struct clean_picture *p, float by)
{
    p->scale *= by;
    return cleanup__replace(&p->gray, tess.pixScaleGeneral(p->gray, by, by, 0, 0));
}

static float count_pixels(PIX *pix, const int at[4])
{
    int count = 0;
    BOX *box = tess.boxCreate(at[0], at[1], at[2], at[3]);
    if (box != NULL) {
        (void)tess.pixCountPixelsInRect(pix, box, &count, NULL);
    }
    tess.boxDestroy(&box);
    return (float)count;
}

/* Copies the bands from `filled`, in which the letters are dark too. Returns how many there are. */
static int copy_bands(BOXA *areas, PIX *solid, PIX *filled, PIX *out)
{
    int bands = 0;
    for (int i = 0; i < tess.boxaGetCount(areas); i++) {
        int at[4] = { 0 };
        (void)tess.boxaGetBoxGeometry(areas, i, &at[0], &at[1], &at[2], &at[3]);
        const bool is_wide = at[2] >= 2 * at[3];
        const bool is_large = at[3] >= BAND_HEIGHT_MIN && at[2] >= 2 * BAND_HEIGHT_MIN;
        const float ground = is_large ? count_pixels(solid, at) : 0;
        if (ground > (is_wide ? BAND_FILL_MIN : CELL_FILL_MIN) * (float)at[2] * (float)at[3] &&
            ground < (1 - BAND_LETTERS_MIN) * count_pixels(filled, at)) {
            (void)tess.pixRasterop(out, at[0], at[1], at[2], at[3], PIX_SRC, filled, at[0], at[1]);
            bands++;
        }
    }
    return bands;
}

/* Returns the picture with its small holes filled; NULL when memory is short. */
static PIX *fill_letters(PIX *solid)
{
    PIX *closed = tess.pixCloseBrick(NULL, solid, BAND_LETTER_MAX, BAND_LETTER_MAX);
    PIX *filled = tess.pixFillClosedBorders(solid, 4);
    PIX *both = tess.pixAnd(NULL, closed, filled);
    tess.pixDestroy(&closed);
    tess.pixDestroy(&filled);
    return both;
}

static bool invert_bands(PIX *gray, uint32_t paper)
{
    PIX *bands = tess.pixCreate(tess.pixGetWidth(gray), tess.pixGetHeight(gray), 1);
    PIX *dark = tess.pixThresholdToBinary(gray, (int)(BAND_TONE * (float)paper));
    /* Leptonica returns NULL for a picture that is NULL. */
    PIX *solid = tess.pixOpenBrick(NULL, dark, BAND_STROKE_MIN, BAND_STROKE_MIN);
    PIX *filled = fill_letters(solid);
    BOXA *areas = tess.pixConnCompBB(solid, 4);
    bool is_done = bands != NULL && filled != NULL && areas != NULL;
    if (is_done && copy_bands(areas, solid, filled, bands) > 0) {
        PIX *inverse = tess.pixInvert(NULL, gray);
        is_done = inverse != NULL &&
                  tess.pixGammaTRC(inverse, inverse, 1, 0, BAND_INVERSE_WHITE) != NULL &&
                  tess.pixCombineMasked(gray, inverse, bands) == 0;
        tess.pixDestroy(&inverse);
    }
    tess.boxaDestroy(&areas);
    tess.pixDestroy(&filled);
    tess.pixDestroy(&solid);
    tess.pixDestroy(&dark);
    tess.pixDestroy(&bands);
    return is_done;
}

/* Returns the tone that this share of the pixels is darker than. */
static uint32_t tone(PIX *gray, float share)
{
    uint32_t value = 0;
    return tess.pixGetRankValue(gray, 4, share, &value) == 0 ? value : 0;
}

/* Takes out shadows and the colour of the paper. */
static bool even_out(struct clean_picture *p, bool *is_on_paper_out)
{
    const bool is_small = pixels(p->gray) < SMALL_PIXELS;
    if ((is_small || scale_max(p->gray) < 1) && !scale(p, is_small ? 2 : scale_max(p->gray))) {
        return false;
    }
    if (tone(p->gray, 0.7f) < DARK_PAPER &&
        !cleanup__replace(&p->gray, tess.pixInvert(NULL, p->gray))) {
        return false;
    }
    const uint32_t paper = tone(p->gray, 0.9f);
    *is_on_paper_out = paper - tone(p->gray, 0.35f) <= PAPER_SPREAD_MAX;
    if (*is_on_paper_out && !invert_bands(p->gray, paper)) {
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
    p->height = (int)((float)height * by);
    p->dpi = (int)((float)p->height * 72 / HEIGHT_POINTS);
    return fits || scale(p, by);
}

enum shoal_err cleanup__run(PIX *gray, struct clean_picture *out)
{
    struct letter_count count = { .blots = 0 };
    *out = (struct clean_picture){ .scale = 1 };
    if (tess.pixGetWidth(gray) < SIDE_MIN || tess.pixGetHeight(gray) < SIDE_MIN) {
        return SHOAL_OK;
    }
    out->gray = tess.pixCopy(NULL, gray);
    bool is_on_paper = false;
    PIX *ink = out->gray != NULL && even_out(out, &is_on_paper)
                   ? tess.pixThresholdToBinary(out->gray, INK)
                   : NULL;
    enum shoal_err rc = ink == NULL ? SHOAL_ENOMEM : count_letters(ink, &count);
    const unsigned along = count.letters[1] > count.letters[0];
    const size_t letters = count.letters[along];
    const bool has_lines = letters >= LETTERS_MIN &&
                           100 * letters >= LETTERS_PERCENT_MIN * count.blots;
    /* The strokes of Chinese and the joined words of Arabic do not line up like letters. */
    const bool has_text = has_lines || (is_on_paper && count.blots >= LETTERS_MIN);
    const int height = median(has_lines ? count.heights[along] : count.sizes);
    out->turn = has_lines ? along : 0;
    if (has_text && (!make_level(out, &ink) || !fit_size(out, height))) {
        rc = SHOAL_ENOMEM;
    }
    if (rc != SHOAL_OK || !has_text) {
        tess.pixDestroy(&out->gray);
    }
    tess.pixDestroy(&ink);
    return rc;
}
