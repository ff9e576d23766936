#include "extract/pdf/pdf_strike.h"

#include "base/mem.h"
#include "extract/letter.h"

#include <string.h>

/* Sizes above the baseline. */
#define STRIKE_HIGH 0.5f
#define STRIKE_LOW 0.14f
#define UNDERLINE_LOW (-0.25f)
#define OVERHANG 0.6f /* sizes by which a rule may be longer than its text on each side */
#define PART_MIN 4    /* letters of a word that are struck without the others */
#define COVERED 0.6f  /* of its length lie on glyphs */

/* The glyphs that a rule touches. */
struct touched_text {
    float x0;
    float x1;
    float width;
    float size;
};

void pdf_strike__add_annotations(FPDF_PAGE page, struct pdf_drawing *drawing)
{
    const int len = FPDFPage_GetAnnotCount(page);
    for (int i = 0; i < len; i++) {
        FPDF_ANNOTATION annotation = FPDFPage_GetAnnot(page, i);
        const bool strikes = FPDFAnnot_GetSubtype(annotation) == FPDF_ANNOT_STRIKEOUT &&
                             (FPDFAnnot_GetFlags(annotation) & FPDF_ANNOT_FLAG_HIDDEN) == 0;
        FS_QUADPOINTSF q;
        for (size_t k = 0; strikes && FPDFAnnot_GetAttachmentPoints(annotation, k, &q); k++) {
            struct pdf_box b = pdf_box__union(pdf_box__of((FS_RECTF){ q.x1, q.y1, q.x2, q.y2 }),
                                              pdf_box__of((FS_RECTF){ q.x3, q.y3, q.x4, q.y4 }));
            b.y0 = b.y1 = (b.y0 + b.y1) / 2;
            pdf_drawing__add_line(drawing, b);
        }
        FPDFPage_CloseAnnot(annotation);
    }
}

/* Returns the first rule over the middle of a glyph, between two heights above its baseline. */
static size_t find_rule(const struct pdf_rule_list *list, const struct pdf_glyph *g, float high,
                        float low)
{
    const float x = (g->x0 + g->x1) / 2;
    for (size_t i = pdf_rules__from(list, g->y - high * g->size);
         i < list->len && list->rules[i].at <= g->y - low * g->size; i++) {
        if (list->rules[i].from <= x && x <= list->rules[i].to) {
            return i;
        }
    }
    return list->len;
}

static void touch(struct touched_text *t, const struct pdf_glyph *g)
{
    t->x0 = t->size == 0 ? g->x0 : pdf_min(t->x0, g->x0);
    t->x1 = t->size == 0 ? g->x1 : pdf_max(t->x1, g->x1);
    t->width += g->x1 - g->x0;
    t->size = pdf_max(t->size, g->size);
}

/* The side of a box may also run through a word. */
static bool has_corner(const struct pdf_rules *rules, const struct pdf_rule *r)
{
    const struct pdf_rule_list *v = &rules->vertical;
    for (int side = 0; side < 2; side++) {
        const float x = side == 0 ? r->from : r->to;
        for (size_t i = pdf_rules__from(v, x - 1); i < v->len && v->rules[i].at <= x + 1; i++) {
            if (fabsf(v->rules[i].from - r->at) < 1 || fabsf(v->rules[i].to - r->at) < 1) {
                return true;
            }
        }
    }
    return false;
}

/* A line through a few letters of a word is a crop mark or a part of a figure. */
static void keep_words(struct pdf_glyph *g, size_t len)
{
    for (size_t i = 0, end = 1; i < len; i = end++) {
        while (end < len && g[i].is_struck && g[end].is_struck) {
            end++;
        }
        const bool is_word = (i == 0 || g[i].follows_blank) &&
                             (end == len || g[end].follows_blank ||
                              (g[end].unicode < 0x80 &&
                               strchr(".,;:)", (char)g[end].unicode) != NULL));
        for (size_t k = i; k < end && end - i < PART_MIN && !is_word; k++) {
            g[k].is_struck = g[k].is_struck && letter__is_unspaced(g[k].unicode);
        }
    }
}

enum shoal_err pdf_strike__find(struct pdf_glyphs *glyphs, unsigned turn, struct pdf_rules *rules)
{
    struct pdf_rule_list *list = &rules->horizontal;
    struct touched_text *touched = mem_calloc(list->len + 1, sizeof(*touched));
    if (touched == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < glyphs->len && list->len > 0; i++) {
        const struct pdf_glyph *g = &glyphs->list[i];
        if (g->turn == turn) {
            touch(&touched[find_rule(list, g, STRIKE_HIGH, STRIKE_LOW)], g);
            touch(&touched[find_rule(list, g, STRIKE_LOW, UNDERLINE_LOW)], g);
        }
    }
    bool has_marks = false;
    for (size_t i = 0; i < list->len; i++) {
        struct pdf_rule *r = &list->rules[i];
        const struct touched_text *t = &touched[i];
        r->marks_text = t->width > COVERED * (r->to - r->from) &&
                        t->x0 - r->from < OVERHANG * t->size &&
                        r->to - t->x1 < OVERHANG * t->size && !has_corner(rules, r);
        has_marks = has_marks || r->marks_text;
    }
    for (size_t i = 0; i < glyphs->len && has_marks; i++) {
        struct pdf_glyph *g = &glyphs->list[i];
        const size_t rule = g->turn == turn ? find_rule(list, g, STRIKE_HIGH, STRIKE_LOW)
                                            : list->len;
        g->is_struck = g->is_struck || (rule < list->len && list->rules[rule].marks_text);
    }
    keep_words(glyphs->list, has_marks ? glyphs->len : 0);
    mem_free(touched);
    return SHOAL_OK;
}
