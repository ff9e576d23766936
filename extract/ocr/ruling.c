#include "extract/ocr/ruling.h"

#define FAINT_INK 165 /* Lines are often thinner and paler than letters. */
/* In heights of a letter. The stroke that joins an Arabic or a Hindi word is shorter than a line,
 * and so is the stem of a letter in a title. */
#define ACROSS_MIN 12
#define DOWN_MIN 6
#define LEADER_MIN 5
#define RULES_BYTES_MAX (16u << 20)

/* Returns the long, thin runs of ink in one direction; NULL when memory is short. */
static PIX *find_lines(PIX *thin, bool is_across, int height)
{
    /* A line that is not quite level steps from one row of pixels to the next. */
    PIX *lines = tess.pixDilateBrick(NULL, thin, is_across ? 1 : 3, is_across ? 3 : 1);
    if (lines != NULL) {
        (void)cleanup__replace(&lines,
                               tess.pixOpenBrick(NULL, lines, is_across ? ACROSS_MIN * height : 1,
                                                 is_across ? 1 : DOWN_MIN * height));
    }
    return lines;
}

/* Returns the ink without filled areas, which may have light letters in them. */
static PIX *find_thin_ink(const struct clean_picture *p)
{
    const int thick = 2 * p->height / 3 + 1;
    PIX *ink = tess.pixThresholdToBinary(p->gray, FAINT_INK);
    PIX *areas = ink == NULL ? NULL : tess.pixOpenBrick(NULL, ink, thick, thick);
    if (areas == NULL ||
        !cleanup__replace(&areas, tess.pixDilateBrick(NULL, areas, 2 * thick, 2 * thick))) {
        tess.pixDestroy(&ink);
        return NULL;
    }
    (void)cleanup__replace(&ink, tess.pixSubtract(NULL, ink, areas));
    tess.pixDestroy(&areas);
    return ink;
}

static enum shoal_err take_lines(struct clean_picture *p, PIX *thin, bool is_across,
                                 struct buf *out)
{
    PIX *lines = find_lines(thin, is_across, p->height);
    BOXA *boxes = lines == NULL ? NULL : tess.pixConnCompBB(lines, 8);
    const bool is_erased = boxes != NULL && tess.pixSetMasked(p->gray, lines, CLEANUP_PAPER) == 0;
    for (int i = 0; is_erased && i < tess.boxaGetCount(boxes); i++) {
        int x = 0;
        int y = 0;
        int width = 0;
        int height = 0;
        (void)tess.boxaGetBoxGeometry(boxes, i, &x, &y, &width, &height);
        struct ocr_rule rule = { (float)x, (float)y, (float)(x + width), (float)(y + height) };
        if (is_across) {
            rule.y0 = rule.y1 = (rule.y0 + rule.y1) / 2;
        } else {
            rule.x0 = rule.x1 = (rule.x0 + rule.x1) / 2;
        }
        buf_append(out, &rule, sizeof(rule));
    }
    tess.boxaDestroy(&boxes);
    tess.pixDestroy(&lines);
    return is_erased ? out->failed : SHOAL_ENOMEM;
}

/* Erases rows of dots that lead to a price or a page. The dots of letters stand near other ink, and
 * a row ends at a digit, before its decimal point. */
static enum shoal_err erase_leaders(struct clean_picture *p, PIX *ink)
{
    const int dot = p->height / 3 + 2;
    /* Leptonica returns NULL for a picture that is NULL. */
    PIX *dots = tess.pixSelectBySize(ink, dot, dot, 8, L_SELECT_IF_BOTH, L_SELECT_IF_LTE, NULL);
    PIX *letters = tess.pixSubtract(NULL, ink, dots);
    const bool is_erased =
        cleanup__replace(&letters, tess.pixDilateBrick(NULL, letters, 3, p->height)) &&
        cleanup__replace(&dots, tess.pixSubtract(NULL, dots, letters)) &&
        cleanup__replace(&dots, tess.pixDilateBrick(NULL, dots, 1, 3)) &&
        cleanup__replace(&dots, tess.pixCloseBrick(NULL, dots, 2 * p->height, 1)) &&
        cleanup__replace(&dots, tess.pixSubtract(NULL, dots, letters)) &&
        cleanup__replace(&dots, tess.pixOpenBrick(NULL, dots, LEADER_MIN * p->height, 1)) &&
        cleanup__replace(&dots, tess.pixDilateBrick(NULL, dots, 5, dot)) &&
        tess.pixSetMasked(p->gray, dots, CLEANUP_PAPER) == 0;
    tess.pixDestroy(&letters);
    tess.pixDestroy(&dots);
    return is_erased ? SHOAL_OK : SHOAL_ENOMEM;
}

enum shoal_err ruling__take(struct clean_picture *picture, struct arena *arena,
                            struct ocr_rule **out, size_t *len_out)
{
    struct buf rules;
    buf_init(&rules, RULES_BYTES_MAX);
    *len_out = 0;
    PIX *thin = find_thin_ink(picture);
    enum shoal_err rc = thin == NULL ? SHOAL_ENOMEM : take_lines(picture, thin, true, &rules);
    rc = rc == SHOAL_OK ? take_lines(picture, thin, false, &rules) : rc;
    rc = rc == SHOAL_OK ? erase_leaders(picture, thin) : rc;
    *out = arena_alloc(arena, rules.len + 1);
    if (rc == SHOAL_OK && *out != NULL && rules.len > 0) {
        memcpy(*out, rules.data, rules.len);
        *len_out = rules.len / sizeof(**out);
    }
    tess.pixDestroy(&thin);
    buf_release(&rules);
    return *out == NULL ? SHOAL_ENOMEM : rc;
}

struct ocr_rule ruling__turn(struct ocr_rule rule, const PIX *before, unsigned turn)
{
    for (unsigned i = 0; i < turn; i++) {
        const float height = (float)(i % 2 == 0 ? tess.pixGetHeight(before)
                                                : tess.pixGetWidth(before));
        rule = (struct ocr_rule){ height - rule.y1, rule.x0, height - rule.y0, rule.x1 };
    }
    return rule;
}
