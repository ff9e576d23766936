#include "rag/compute/table_follow_up.h"

#define EARLIER_CONDITIONS "the conditions of the question before may hold, or not"

static bool add_condition(struct table_selection *s, const struct table_condition *c)
{
    if (s->conditions_len == CONDITIONS_MAX) {
        return false;
    }
    s->conditions[s->conditions_len++] = *c;
    return true;
}

static bool has_condition(const struct table_selection *s, size_t len, size_t column)
{
    bool has = false;
    for (size_t i = 0; i < len; i++) {
        has |= s->conditions[i].column == column;
    }
    return has;
}

void table_follow_up_add(struct table_follow_up *f, const struct table_answer *earlier)
{
    const struct table_query *q = &earlier->query;
    const size_t later_len = f->rows.conditions_len;
    if (earlier->confidence < calibration.fitted.answer_min) {
        f->is_unsure = true;
        return;
    }
    f->is_unsure |= earlier->guess != NULL;
    f->has_ranking |= q->order != ORDER_AS_WRITTEN;
    f->has_arithmetic |= q->arithmetic != ARITHMETIC_NONE;
    for (size_t i = 0; i < q->first.conditions_len; i++) {
        const struct table_condition *c = &q->first.conditions[i];
        if (!has_condition(&f->rows, later_len, c->column)) {
            f->is_unsure |= !add_condition(&f->rows, c);
        }
    }
}

/* A column of numbers is named for its sum, which lifts no condition on it. */
static bool is_restated(const struct planner_input *in, const struct table_query *q, size_t column)
{
    bool is = column == q->group_by || has_condition(&q->first, q->first.conditions_len, column) ||
              has_condition(&q->second, q->second.conditions_len, column);
    for (const struct table_link *l = in->links->list; l < in->links->list + in->links->len; l++) {
        is |= l->column == column && in->table->columns[column].kind == COLUMN_TEXT;
    }
    return is;
}

const char *table_follow_up_apply(const struct table_follow_up *f, const struct planner_input *in,
                                  struct planned_query *plan)
{
    const struct table_query own = plan->query;
    struct table_query *q = &plan->query;
    if (plan->names_row) {
        return NULL;
    }
    const bool takes_over = f->is_continued && !in->table->is_report;
    bool is_guess = f->is_continued &&
                    (f->is_unsure || (f->has_ranking && q->order == ORDER_AS_WRITTEN) ||
                     (f->has_arithmetic && q->arithmetic == ARITHMETIC_NONE));
    for (size_t i = 0; i < f->rows.conditions_len; i++) {
        const struct table_condition *c = &f->rows.conditions[i];
        if (is_restated(in, &own, c->column)) {
            continue;
        }
        const bool is_taken = takes_over && add_condition(&q->first, c) &&
                              (q->arithmetic == ARITHMETIC_NONE || add_condition(&q->second, c));
        /* "And the total of all orders?" narrows nothing, and so may widen the question again. */
        is_guess |= !is_taken || own.first.conditions_len == 0;
        q->first.totals = is_taken ? TOTALS_LEFT_OUT : q->first.totals;
        q->second.totals = is_taken ? TOTALS_LEFT_OUT : q->second.totals;
    }
    return is_guess ? EARLIER_CONDITIONS : NULL;
}
