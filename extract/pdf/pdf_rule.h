/* The rules of a PDF file's page: its straight lines, each whole, however many strokes drew it.
 *
 * Private to extract/pdf. */
#ifndef SHOAL_EXTRACT_PDF_PDF_RULE_H
#define SHOAL_EXTRACT_PDF_PDF_RULE_H

#include "base/arena.h"
#include "extract/pdf/pdf_drawing.h"

#define PDF_RULES_MAX 2048 /* in one direction; a page with more counts as having none */

struct pdf_rule {
    float at; /* y of a horizontal rule, x of a vertical one */
    float from;
    float to;
    bool marks_text; /* it underlines or strikes words, and parts no cells */
};

struct pdf_rule_list {
    struct pdf_rule *rules; /* sorted by `at` */
    size_t len;
};

struct pdf_rules {
    struct pdf_rule_list horizontal;
    struct pdf_rule_list vertical;
};

/* Makes them in the frame of a turn. *out lies in the arena. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err pdf_rules__make(const struct pdf_drawing *drawing, unsigned turn,
                                                struct arena *arena, struct pdf_rules *out);
/* Returns the index of the first rule that is at this place or behind it. */
size_t pdf_rules__from(const struct pdf_rule_list *list, float at);
/* Returns the first rule between two places that runs through `along`, or NULL. */
const struct pdf_rule *pdf_rules__between(const struct pdf_rule_list *list, float at0, float at1,
                                          float along);
/* Returns whether a cell's border stands between x0 and x1, beside text on the baseline y. */
bool pdf_rules__part(const struct pdf_rules *rules, float x0, float x1, float y, float size);

#endif
