/* The report for people: a table for each measure, what it decides, and the queries to look at. */
#include "client/eval/report.h"

#include <inttypes.h>
#include <math.h>
#include <stdio.h>

#define LISTED_MAX 10
#define CELL_MAX 64

struct eval_label {
    char text[CELL_MAX];
};

static struct eval_label label_of(const struct eval_run *run, enum eval_metric m)
{
    struct eval_label label;
    if (eval_metrics[m].has_cutoff) {
        (void)snprintf(label.text, CELL_MAX, "%s@%" PRIu32, eval_metrics[m].label, run->cutoff);
    } else {
        (void)snprintf(label.text, CELL_MAX, "%s", eval_metrics[m].label);
    }
    return label;
}

static void put_sides(struct buf *out, const struct eval_run *run)
{
    for (size_t s = 0; s < run->sides_len; s++) {
        const struct json_value settings = json_root(run->sides[s].settings);
        (void)buf_append_str(out, run->sides_len == 1 ? "" : (const char *[]){ "A: ", "B: " }[s]);
        eval_append_line(out, slice_from_str(run->sides[s].name));
        if (json_len(settings) > 0) {
            (void)buf_append_char(out, ' ');
            (void)json_print(settings, out);
        }
        (void)buf_append_char(out, '\n');
    }
}

/* A set's name ends its row, since it may have any length. */
static void put_row(struct buf *out, const struct eval_run *run, enum eval_metric m, size_t set)
{
    const struct paired p = eval_pair(run, m, set);
    const int decimals = m == METRIC_CONTEXT_TOKENS ? 0 : 3;
    const bool is_cost = eval_metrics[m].is_cost;
    if (p.len == 0) {
        return;
    }
    (void)buf_printf(out, "%-14s %7zu %7.*f", label_of(run, m).text, p.len, decimals,
                     p.a / (double)p.len);
    if (run->sides_len > 1) {
        char interval[CELL_MAX] = "-";
        if (p.len > 1) {
            const double margin = paired_margin(&p);
            (void)snprintf(interval, CELL_MAX, "%+.*f to %+.*f", decimals, p.mean - margin,
                           decimals, p.mean + margin);
        }
        (void)buf_printf(out, " %7.*f %+7.*f %17s %6zu %5zu  %s", decimals, p.b / (double)p.len,
                         decimals, p.mean, interval, is_cost ? p.fell : p.rose,
                         is_cost ? p.rose : p.fell, eval_verdict_names[eval_verdict_of(m, &p)]);
    }
    if (set != EVAL_SETS_MAX) {
        const struct slice name = run->questions->sets[set];
        (void)buf_append_str(out, "  in the set ");
        eval_append_line(out, name.len > 0 ? name : SLICE_LIT("(none)"));
    }
    (void)buf_append_char(out, '\n');
}

static void put_verdict(struct buf *out, const struct eval_run *run, enum eval_metric m)
{
    const struct paired p = eval_pair(run, m, EVAL_SETS_MAX);
    const enum eval_verdict verdict = eval_verdict_of(m, &p);
    const size_t changed = p.rose + p.fell;
    (void)buf_printf(out, "By \"%s\", ", label_of(run, m).text);
    if (verdict == VERDICT_SAME) {
        (void)buf_append_str(out, "no query has changed.\n");
    } else if (verdict != VERDICT_UNDECIDED) {
        (void)buf_printf(out, "B is %s than A.\n", eval_verdict_names[verdict]);
    } else if (changed < PAIRED_CHANGES_MIN) {
        (void)buf_printf(out, "this decides nothing: only %zu %s changed, which may be chance.\n",
                         changed, changed == 1 ? "query has" : "queries have");
    } else {
        (void)buf_append_str(out, "this decides nothing: the interval includes 0.\n");
    }
}

static void put_table(struct buf *out, const struct eval_run *run, enum eval_measure measure)
{
    static const char *const headings[MEASURES] = { "SEARCH", "CONTEXT", "ANSWERS" };
    const size_t sets_len = run->questions->sets_len;
    enum eval_metric first = METRICS;
    (void)buf_printf(out, "\n%-14s QUERIES %s\n", headings[measure],
                     run->sides_len > 1
                         ? "      A       B   B - A     95 % INTERVAL BETTER WORSE  B IS"
                         : "   MEAN");
    for (enum eval_metric m = 0; m < METRICS; m++) {
        if (eval_metrics[m].measure == measure && eval_pair(run, m, EVAL_SETS_MAX).len > 0) {
            put_row(out, run, m, EVAL_SETS_MAX);
            first = first == METRICS ? m : first;
        }
    }
    for (size_t set = 0; first != METRICS && sets_len > 1 && set < sets_len; set++) {
        put_row(out, run, first, set);
    }
    if (first != METRICS && run->sides_len > 1) {
        put_verdict(out, run, first);
    }
}

static void put_query(struct buf *out, const struct eval_question *q)
{
    if (q->name.len > 0) {
        eval_append_line(out, q->name);
    } else {
        (void)buf_printf(out, "%s %" PRIu64, q->unit, q->line);
    }
    (void)buf_append_str(out, ": ");
    eval_append_line(out, q->key.question);
    (void)buf_append_char(out, '\n');
}

static void put_rest(struct buf *out, size_t len)
{
    if (len > LISTED_MAX) {
        (void)buf_printf(out, "  and %zu more, which the JSON has\n", len - LISTED_MAX);
    }
}

static void put_changes(struct buf *out, const struct eval_run *run, enum eval_measure measure,
                        struct eval_changes changes)
{
    size_t len = 0;
    for (size_t i = 0; i < changes.len; i++) {
        const struct eval_change *c = &changes.list[i];
        if (eval_metrics[c->metric].measure != measure || len++ >= LISTED_MAX) {
            continue;
        }
        (void)buf_printf(out, "%s  %s %.3f -> %.3f  ", len == 1 ? "\nChanged, worst first:\n" : "",
                         label_of(run, c->metric).text,
                         run->sides[0].outcomes[c->question].scores[c->metric],
                         run->sides[1].outcomes[c->question].scores[c->metric]);
        put_query(out, &run->questions->list[c->question]);
    }
    put_rest(out, len);
}

/* Lists the queries that have the score 0. */
static void put_misses(struct buf *out, const struct eval_run *run, enum eval_metric m)
{
    size_t len = 0;
    for (size_t i = 0; i < run->done; i++) {
        if (run->sides[0].outcomes[i].scores[m] == 0 && len++ < LISTED_MAX) {
            (void)buf_append_str(out,
                                 len == 1 ? "\nNo relevant document was found for:\n  " : "  ");
            put_query(out, &run->questions->list[i]);
        }
    }
    put_rest(out, len);
}

enum shoal_err eval_report_text(const struct eval_run *run, struct buf *out)
{
    SCOPED(arena_release) struct arena arena = arena_make(EVAL_BYTES_MAX);
    struct eval_changes changes;
    TRY(eval_find_changes(run, &arena, &changes));
    put_sides(out, run);
    for (enum eval_measure measure = 0; measure < MEASURES; measure++) {
        if (!eval_measures(run, measure)) {
            continue;
        }
        put_table(out, run, measure);
        put_changes(out, run, measure, changes);
        if (run->sides_len == 1 && measure != MEASURE_ANSWERS) {
            put_misses(out, run, measure == MEASURE_SEARCH ? METRIC_RECALL : METRIC_CONTEXT_RECALL);
        }
    }
    return out->failed;
}
