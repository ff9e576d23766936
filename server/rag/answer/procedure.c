#include "server/rag/answer/procedure.h"

#define INTRODUCTION_BYTES_MAX 400

/* Finds the next heading, step that is not nested in this one, or item further out. */
static size_t find_later(const struct parts *p, size_t step)
{
    size_t i = step + 1;
    while (i < p->len && p->list[i].level == 0 &&
           (p->list[i].item != i ||
            p->list[i].depth >= p->list[step].depth + (p->list[i].number > 0))) {
        i++;
    }
    return i;
}

static bool is_command(const struct parts *p, size_t i)
{
    return p->list[i].is_code || (p->list[i].depth == 0 && !parts_has_stop(parts_text(p, i)));
}

/* The last step has its item, and what that announces. If the step before ends with a command, a
 * command behind the item belongs to it too. */
static size_t find_end(const struct parts *p, size_t step, size_t later)
{
    const struct part *own = &p->list[step];
    const bool has_commands = step > 0 && is_command(p, step - 1);
    const struct part *next = own + 1;
    while (next < &p->list[later] &&
           (own->level > 0 || (next->group == own->group && next->depth >= own->depth) ||
            next->block == next[-1].block || next[-1].announces ||
            (has_commands && next[-1].depth > 0 && is_command(p, (size_t)(next - p->list))))) {
        next++;
    }
    return (size_t)(next - p->list);
}

/* Describes the procedure that begins with this step, and returns where all of it ends. */
static size_t describe(const struct parts *p, struct part_range quote, size_t first,
                       struct procedure *out)
{
    *out = (struct procedure){ .introduction = first, .steps.first = first };
    out->is_opened = quote.first < first ||
                     (quote.first == first && quote.end > find_later(p, first));
    for (size_t i = first; i-- > 0 && p->list[first - 1].introduces &&
                           p->list[i].block == p->list[first - 1].block &&
                           parts_bytes(p, i, first - 1) <= INTRODUCTION_BYTES_MAX;) {
        out->introduction = i;
    }
    for (size_t step = first, later = 0;; step = later) {
        later = find_later(p, step);
        const bool is_last = later == p->len || p->list[later].depth != p->list[step].depth ||
                             p->list[later].number != p->list[step].number + 1;
        const size_t end = is_last ? find_end(p, step, later) : later;
        out->is_cut = parts_bytes(p, first, end - 1) > PROCEDURE_BYTES_MAX;
        out->steps.end = out->is_cut ? out->steps.end : end;
        out->steps_len += !out->is_cut;
        if (quote.first < end && quote.end > step) {
            out->quoted = (struct part_range){ out->quoted_len++ > 0 ? out->quoted.first : step,
                                               end };
        }
        if (is_last) {
            return end;
        }
    }
}

/* A nested procedure comes later, and so takes the place of the one around it. */
bool procedure_find(const struct parts *p, struct part_range quote, struct procedure *out)
{
    *out = (struct procedure){ .steps_len = 0 };
    for (size_t i = 0; i < p->len && !out->is_opened; i++) {
        struct procedure found;
        if (p->list[i].number == 1 && describe(p, quote, i, &found) > quote.first &&
            found.steps_len > 1 && found.introduction < quote.end) {
            *out = found;
        }
    }
    return out->steps_len > 0;
}
