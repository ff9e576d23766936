#include "extract/pdf/pdf_rule.h"

#include "base/order.h"

#include <stdlib.h>

#define SAME_RULE_PT 1.3f
#define DASH_GAP_PT 2.2f
#define LENGTH_MIN_PT 4.0f
#define DOT_PT 3.2f        /* a square of this size joins lines in both directions */
#define BORDER_LENGTH 1.7f /* sizes; the edge of a highlighted word is shorter */

static int compare_places(const void *a, const void *b)
{
    return pdf_order(((const struct pdf_rule *)a)->at, ((const struct pdf_rule *)b)->at);
}

static int compare_beginnings(const void *a, const void *b)
{
    return pdf_order(((const struct pdf_rule *)a)->from, ((const struct pdf_rule *)b)->from);
}

/* Joins the strokes that continue one another. */
static void join(struct pdf_rule_list *list)
{
    struct pdf_rule *rules = list->rules;
    size_t kept = 0;
    qsort(rules, list->len, sizeof(*rules), compare_places);
    for (size_t i = 0; i < list->len;) {
        size_t end = i + 1;
        while (end < list->len && rules[end].at - rules[end - 1].at < SAME_RULE_PT &&
               rules[end].at - rules[i].at < 2 * SAME_RULE_PT) {
            end++;
        }
        qsort(rules + i, end - i, sizeof(*rules), compare_beginnings);
        while (i < end) {
            struct pdf_rule whole = rules[i];
            for (i++; i < end && rules[i].from < whole.to + DASH_GAP_PT; i++) {
                whole.to = pdf_max(whole.to, rules[i].to);
            }
            if (whole.to - whole.from >= LENGTH_MIN_PT) {
                rules[kept++] = whole;
            }
        }
    }
    list->len = kept <= PDF_RULES_MAX ? kept : 0;
    qsort(rules, list->len, sizeof(*rules), compare_places);
}

enum shoal_err pdf_rules__make(const struct pdf_drawing *drawing, unsigned turn,
                               struct arena *arena, struct pdf_rules *out)
{
    const struct pdf_box *lines = (const void *)drawing->lines.data;
    const size_t len = drawing->lines.len / sizeof(*lines);
    struct pdf_rule_list *h = &out->horizontal;
    struct pdf_rule_list *v = &out->vertical;
    *h = (struct pdf_rule_list){ .rules = arena_array(arena, len, sizeof(*h->rules)) };
    *v = (struct pdf_rule_list){ .rules = arena_array(arena, len, sizeof(*v->rules)) };
    if (h->rules == NULL || v->rules == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < len; i++) {
        const struct pdf_box b = pdf_box__turn(lines[i], 0, turn);
        if (b.y1 - b.y0 <= DOT_PT) {
            h->rules[h->len++] = (struct pdf_rule){ (b.y0 + b.y1) / 2, b.x0, b.x1, false };
        }
        if (b.x1 - b.x0 <= DOT_PT) {
            v->rules[v->len++] = (struct pdf_rule){ (b.x0 + b.x1) / 2, b.y0, b.y1, false };
        }
    }
    join(h);
    join(v);
    return SHOAL_OK;
}

size_t pdf_rules__from(const struct pdf_rule_list *list, float at)
{
    size_t low = 0;
    LOWER_BOUND(low, list->len, list->rules[low].at < at);
    return low;
}

const struct pdf_rule *pdf_rules__between(const struct pdf_rule_list *list, float at0, float at1,
                                          float along)
{
    for (size_t i = pdf_rules__from(list, at0); i < list->len && list->rules[i].at <= at1; i++) {
        const struct pdf_rule *r = &list->rules[i];
        if (!r->marks_text && r->from <= along && along <= r->to) {
            return r;
        }
    }
    return NULL;
}

bool pdf_rules__part(const struct pdf_rules *rules, float x0, float x1, float y, float size)
{
    const struct pdf_rule *r = pdf_rules__between(&rules->vertical, x0, x1, y - 0.3f * size);
    return r != NULL && r->to - r->from > BORDER_LENGTH * size;
}
