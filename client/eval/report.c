#include "client/eval/report.h"

#include "base/array.h"
#include "base/json/json_body.h"
#include "base/order.h"
#include "base/scan.h"
#include "client/eval/answer_figures.h"

#include <math.h>
#include <stdlib.h>

const char *const eval_verdict_names[] = { "same", "undecided", "better", "worse" };

/* --- figures ---------------------------------------------------------------------------------- */

struct paired eval_pair(const struct eval_run *run, enum eval_metric metric, size_t set)
{
    struct paired p = { 0 };
    for (size_t i = 0; i < run->done; i++) {
        const double a = run->sides[0].outcomes[i].scores[metric];
        if (!isnan(a) && (set == EVAL_SETS_MAX || run->questions->list[i].set == set)) {
            paired_add(&p, a, run->sides[run->sides_len - 1].outcomes[i].scores[metric]);
        }
    }
    return p;
}

enum eval_verdict eval_verdict_of(enum eval_metric metric, const struct paired *p)
{
    if (!paired_decides(p)) {
        return p->rose + p->fell == 0 ? VERDICT_SAME : VERDICT_UNDECIDED;
    }
    return (p->mean > 0) != eval_metrics[metric].is_cost ? VERDICT_BETTER : VERDICT_WORSE;
}

static int compare_changes(const void *a, const void *b)
{
    const struct eval_change *x = a;
    const struct eval_change *y = b;
    const int order = (int)eval_metrics[x->metric].measure - (int)eval_metrics[y->metric].measure;
    if (order != 0) {
        return order;
    }
    return x->gain != y->gain ? order_f64(&x->gain, &y->gain)
                              : (x->question > y->question) - (x->question < y->question);
}

enum shoal_err eval_find_changes(const struct eval_run *run, struct arena *arena,
                                 struct eval_changes *out)
{
    size_t cap = 0;
    *out = (struct eval_changes){ 0 };
    for (size_t i = 0; run->sides_len > 1 && i < run->done; i++) {
        bool is_listed[MEASURES] = { false };
        for (enum eval_metric m = 0; m < METRICS; m++) {
            const struct eval_metric_row *row = &eval_metrics[m];
            const double a = run->sides[0].outcomes[i].scores[m];
            const double b = run->sides[1].outcomes[i].scores[m];
            if (row->leads && !is_listed[row->measure] && paired_differ(a, b)) {
                const struct eval_change change = { i, m, row->is_cost ? a - b : b - a };
                TRY(ARRAY_PUSH(arena, out->list, out->len, &cap, change));
                is_listed[row->measure] = true;
            }
        }
    }
    if (out->len > 0) {
        qsort(out->list, out->len, sizeof(*out->list), compare_changes);
    }
    return SHOAL_OK;
}

/* --- as JSON ---------------------------------------------------------------------------------- */

static void put_comparison(struct json_writer *w, enum eval_metric metric, const struct paired *p)
{
    const bool is_cost = eval_metrics[metric].is_cost;
    const double margin = p->len > 1 ? paired_margin(p) : 0;
    JSON_ADD(w, KV("versus", p->b / (double)p->len), KV("difference", p->mean),
             KV_IF(p->len > 1,
                   KV_ARRAY("interval", KV(NULL, p->mean - margin), KV(NULL, p->mean + margin))),
             KV("better", is_cost ? p->fell : p->rose), KV("worse", is_cost ? p->rose : p->fell),
             KV("verdict", eval_verdict_names[eval_verdict_of(metric, p)]));
}

static void put_metrics(struct json_writer *w, const struct eval_run *run, size_t set)
{
    for (enum eval_measure measure = 0; measure < MEASURES; measure++) {
        if (!eval_measures(run, measure)) {
            continue;
        }
        json_open_object(w, eval_measure_names[measure]);
        for (enum eval_metric m = 0; m < METRICS; m++) {
            const struct paired p = eval_metrics[m].measure == measure ? eval_pair(run, m, set)
                                                                       : (struct paired){ 0 };
            if (p.len > 0) {
                json_open_object(w, eval_metrics[m].name);
                JSON_ADD(w, KV("mean", p.a / (double)p.len), KV("queries", p.len));
                if (run->sides_len > 1) {
                    put_comparison(w, m, &p);
                }
                json_end_object(w);
            }
        }
        json_end_object(w);
    }
}

static void put_question(struct json_writer *w, const struct eval_question *q)
{
    JSON_ADD(w, KV("line", q->line), KV_IF(q->id.len > 0, KV_RAW("id", q->id)),
             KV("set", q->set_name), KV("question", q->key.question));
}

/* Writes nothing if the measure has left the question out. */
static void put_scores(struct json_writer *w, const struct eval_outcome *o,
                       enum eval_measure measure)
{
    const struct eval_documents *found = &o->documents[measure];
    bool is_open = false;
    for (enum eval_metric m = 0; m < METRICS; m++) {
        if (eval_metrics[m].measure == measure && !isnan(o->scores[m])) {
            if (!is_open) {
                json_open_object(w, eval_measure_names[measure]);
            }
            is_open = true;
            JSON_ADD(w, KV(eval_metrics[m].name, o->scores[m]));
        }
    }
    if (is_open) {
        JSON_ADD(w, KV_LIST("documents", found->list, found->len, json_slice_type),
                 KV_IF(measure == MEASURE_ANSWERS, KV("answer", o->answer.text)));
        json_end_object(w);
    }
}

static void put_outcome(struct json_writer *w, const void *outcome)
{
    for (enum eval_measure measure = 0; measure < MEASURES; measure++) {
        put_scores(w, outcome, measure);
    }
}

static void put_answer(struct json_writer *w, const struct eval_question *q,
                       const struct eval_answer *a)
{
    JSON_ADD(w, KV_LIST("answers", q->key.accepted, q->key.accepted_len, json_slice_type),
             KV("answer", a->text), KV_BOOL("right", a->failed_step.len == 0),
             KV("first_sentence_right", a->begins_right),
             KV_IF(eval_is_stated(q), KV("in_hits", a->hits_are_right)),
             KV_IF(a->failed_step.len > 0, KV("failed_step", a->failed_step)),
             KV("first_words_s", (float)a->first_words_s));
}

void eval_put_step(struct json_writer *w, const void *step)
{
    const struct eval_step *s = step;
    const struct eval_question *q = &s->run->questions->list[s->question];
    const struct eval_outcome *o = &s->run->sides[s->side].outcomes[s->question];
    put_question(w, q);
    JSON_ADD(w, KV_IF(s->run->sides_len > 1, KV("side", s->side == 0 ? "A" : "B")));
    if (s->measure == MEASURE_ANSWERS) {
        put_answer(w, q, &o->answer);
    } else {
        put_scores(w, o, s->measure);
    }
}

static enum shoal_err put_side(struct json_writer *w, const struct eval_run *run, size_t side)
{
    const struct eval_side *s = &run->sides[side];
    struct eval_answer_figures figures;
    JSON_ADD(w, KV("collection", s->name), KV("settings", json_root(s->settings)));
    if (!eval_measures(run, MEASURE_ANSWERS)) {
        return SHOAL_OK;
    }
    TRY(eval_answer_figures(run, side, &figures));
    eval_put_answer_figures(w, run->questions, &figures);
    json_open_array(w, "failures");
    for (size_t i = 0; i < run->done; i++) {
        if (s->outcomes[i].answer.failed_step.len > 0) {
            json_begin_object(w);
            put_question(w, &run->questions->list[i]);
            put_answer(w, &run->questions->list[i], &s->outcomes[i].answer);
            json_end_object(w);
        }
    }
    json_end_array(w);
    return SHOAL_OK;
}

static void put_figures(struct json_writer *w, const struct eval_run *run)
{
    const struct eval_questions *qs = run->questions;
    json_open_object(w, "metrics");
    put_metrics(w, run, EVAL_SETS_MAX);
    json_end_object(w);
    json_open_object(w, "metrics_by_set");
    for (size_t set = 0; qs->sets_len > 1 && set < qs->sets_len; set++) {
        json_key_slice(w, qs->sets[set]);
        json_begin_object(w);
        put_metrics(w, run, set);
        json_end_object(w);
    }
    json_end_object(w);
}

static void put_queries(struct json_writer *w, const struct eval_run *run,
                        struct eval_changes changes)
{
    const struct eval_side *sides = run->sides;
    json_open_array(w, "changed");
    for (size_t i = 0; i < changes.len; i++) {
        const struct eval_change *c = &changes.list[i];
        json_begin_object(w);
        put_question(w, &run->questions->list[c->question]);
        JSON_ADD(w, KV("measure", eval_measure_names[eval_metrics[c->metric].measure]),
                 KV("metric", eval_metrics[c->metric].name),
                 KV("score", sides[0].outcomes[c->question].scores[c->metric]),
                 KV("versus", sides[1].outcomes[c->question].scores[c->metric]));
        json_end_object(w);
    }
    json_end_array(w);
    json_open_array(w, "queries");
    for (size_t i = 0; i < run->done; i++) {
        json_begin_object(w);
        put_question(w, &run->questions->list[i]);
        put_outcome(w, &sides[0].outcomes[i]);
        JSON_ADD(w, KV_IF(run->sides_len > 1,
                          KV_OBJECT("versus", KV_BY(NULL, put_outcome, &sides[1].outcomes[i]))));
        json_end_object(w);
    }
    json_end_array(w);
}

enum shoal_err eval_report_json(const struct eval_run *run, struct buf *out)
{
    SCOPED(arena_release) struct arena arena = arena_make(EVAL_BYTES_MAX);
    struct eval_changes changes;
    struct json_writer w;
    TRY(eval_find_changes(run, &arena, &changes));
    json_writer_init(&w, out);
    json_begin_object(&w);
    put_figures(&w, run);
    JSON_ADD(&w, KV("cutoff", run->cutoff));
    json_open_array(&w, "notes");
    for (struct text_lines l = lines_of(buf_slice(&run->notes.text)); lines_next(&l);) {
        json_put_string(&w, l.line);
    }
    json_end_array(&w);
    TRY(put_side(&w, run, 0));
    if (run->sides_len > 1) {
        json_open_object(&w, "versus");
        TRY(put_side(&w, run, 1));
        json_end_object(&w);
    }
    put_queries(&w, run, changes);
    json_end_object(&w);
    return out->failed;
}
