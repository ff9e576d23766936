#include "client/eval/run.h"

#include "base/json/json_members.h"
#include "client/eval/stored.h"

#include <inttypes.h>
#include <math.h>

#define RUN_BYTES_MAX (UINT64_C(4) << 30)

void eval_reply_release(struct eval_reply *reply)
{
    json_free(reply->doc);
    *reply = (struct eval_reply){ 0 };
}

void eval_run_release(struct eval_run *run)
{
    for (size_t i = 0; i < EVAL_SIDES_MAX; i++) {
        json_free(run->sides[i].settings);
    }
    arena_release(&run->arena);
    buf_release(&run->notes.text);
}

/* --- the plan --------------------------------------------------------------------------------- */

static bool applies(const struct eval_questions *qs, const struct eval_question *q,
                    enum eval_measure measure)
{
    if (measure == MEASURE_ANSWERS) {
        return eval_has_key(qs, q);
    }
    return eval_is_judged(q) || (measure == MEASURE_CONTEXT && eval_is_stated(q));
}

static unsigned choose_measures(const struct eval_questions *qs)
{
    unsigned measures = qs->has_queries ? 1U << MEASURE_SEARCH : 0;
    for (size_t i = 0; i < qs->len; i++) {
        measures |= eval_has_key(qs, &qs->list[i]) ? 1U << MEASURE_ANSWERS : 0;
    }
    return measures;
}

static enum shoal_err note_left_out(struct eval_run *run, enum eval_measure measure,
                                    struct errbuf *why)
{
    static const char *const lacks[MEASURES] = { "judged documents", "judged documents or answers",
                                                 "answers" };
    const struct eval_questions *qs = run->questions;
    struct eval_tally left_out = { 0 };
    struct eval_tally hopeless = { 0 };
    for (const struct eval_question *q = qs->list; q < qs->list + qs->len; q++) {
        if (!applies(qs, q, measure)) {
            eval_tally_question(&left_out, q);
        } else if (eval_is_judged(q) && q->judged.list[0].grade == 0) {
            eval_tally_question(&hopeless, q);
        }
    }
    if (left_out.count == qs->len) {
        return err_set(why, SHOAL_EINVAL, "%s cannot be measured, since no query has %s",
                       eval_measure_names[measure], lacks[measure]);
    }
    eval_note_tally(&run->notes, &left_out, "queries without %s, which are left out of %s",
                    lacks[measure], eval_measure_names[measure]);
    eval_note_tally(&run->notes, &hopeless, "queries without a relevant document, which score 0");
    return SHOAL_OK;
}

enum shoal_err eval_plan(struct eval_run *run, struct errbuf *why)
{
    struct eval_questions *qs = run->questions;
    run->arena = arena_make(RUN_BYTES_MAX);
    run->notes.text = buf_make(EVAL_NOTES_BYTES_MAX);
    run->measures = run->measures != 0 ? run->measures : choose_measures(qs);
    TRY(buf_append_slice(&run->notes.text, buf_slice(&qs->notes.text)));
    for (enum eval_measure m = 0; m < MEASURES; m++) {
        TRY(eval_measures(run, m) ? note_left_out(run, m, why) : SHOAL_OK);
    }
    size_t kept = 0;
    for (size_t i = 0; i < qs->len; i++) {
        bool is_asked = false;
        for (enum eval_measure m = 0; m < MEASURES; m++) {
            is_asked |= eval_measures(run, m) && applies(qs, &qs->list[i], m);
        }
        qs->list[kept] = qs->list[i];
        kept += is_asked;
    }
    qs->len = kept;
    return run->notes.text.failed;
}

/* --- requests --------------------------------------------------------------------------------- */

enum shoal_err eval_send(const struct eval_run *run, size_t side, const char *route,
                         const struct json_kv *body, struct eval_reply *reply, struct errbuf *why)
{
    SCOPED(eval_reply_release) struct eval_reply last = *reply;
    *reply = (struct eval_reply){ 0 };
    return run->send(run->arg, side, route, body, reply, why);
}

/* Two runs are to differ only by what was changed, so a model does not sample. */
static void put_asking(struct json_writer *w, const void *question)
{
    const struct eval_question *q = question;
    JSON_ADD(
        w, q->messages.len > 0 ? KV_RAW("messages", q->messages) : KV("question", q->key.question),
        KV_INT("temperature", 0));
}

struct json_kv eval_asking(const struct eval_question *q)
{
    return KV_BY(NULL, put_asking, q);
}

static void put_request(struct json_writer *w, const void *arg)
{
    const struct eval_step *step = arg;
    const struct eval_question *q = &step->run->questions->list[step->question];
    struct slice name;
    struct json_value v;
    JSON_ADD(w, step->measure == MEASURE_ANSWERS ? eval_asking(q) : KV("text", q->key.question));
    if (step->measure == MEASURE_SEARCH) {
        JSON_ADD(w, KV("limit", step->run->cutoff), KV_INT("per_document", 1));
    }
    struct json_iter it = json_iter(json_root(step->run->sides[step->side].settings));
    while (json_next(&it, &name, &v)) {
        if ((eval_setting_measures(name) & (1U << step->measure)) != 0) {
            json_key_slice(w, name);
            json_put_value(w, v);
        }
    }
}

/* --- scores ----------------------------------------------------------------------------------- */

static enum shoal_err score_search(const struct eval_run *run, struct eval_outcome *o)
{
    struct eval_ranks ranks;
    TRY(eval_rank(&o->judged, o->documents[MEASURE_SEARCH], run->cutoff, &ranks));
    o->scores[METRIC_NDCG] = ranks.ndcg;
    o->scores[METRIC_RECALL] = ranks.recall;
    o->scores[METRIC_MRR] = ranks.reciprocal_rank;
    return SHOAL_OK;
}

static enum shoal_err score_context(const struct eval_question *q, struct json_value result,
                                    struct eval_outcome *o)
{
    struct eval_ranks ranks;
    bool has_answer = false;
    o->scores[METRIC_CONTEXT_TOKENS] = json_f64_or(result, "tokens", 0);
    if (eval_is_judged(q)) {
        TRY(eval_rank(&o->judged, o->documents[MEASURE_CONTEXT], SIZE_MAX, &ranks));
        o->scores[METRIC_CONTEXT_RECALL] = ranks.recall;
        o->scores[METRIC_CONTEXT_PRECISION] = ranks.precision;
    }
    if (eval_is_stated(q)) {
        const struct slice text = json_string_or(result, "text", "");
        TRY(text.len > 0 ? answer_match(&q->key, text, &has_answer) : SHOAL_OK);
        o->scores[METRIC_CONTEXT_ANSWER] = has_answer;
    }
    return SHOAL_OK;
}

static enum shoal_err score_answer(struct eval_run *run, const struct eval_question *q,
                                   struct json_value result, struct eval_outcome *o)
{
    struct eval_answer *a = &o->answer;
    struct eval_ranks all;
    TRY(eval_rank(&o->judged, o->documents[MEASURE_ANSWERS], SIZE_MAX, &all));
    TRY(eval_judge_answer(q, result, &all, &run->arena, a));
    TRY(eval_rank(&o->judged, o->documents[MEASURE_ANSWERS], run->cutoff, &a->ranks));
    const bool is_right = a->failed_step.len == 0;
    o->scores[q->key.accepted_len > 0 ? METRIC_RIGHT : METRIC_REFUSED] = is_right;
    o->scores[METRIC_WRONG] = !is_right && !a->abstained;
    return SHOAL_OK;
}

/* A server without a reranker answers in the first order, with no warning. */
static bool misses_reranking(const struct eval_side *side, struct json_value result)
{
    struct json_value v;
    bool is_asked = false;
    bool is_reranked = true;
    return json_get(json_root(side->settings), "rerank", &v) && json_bool(v, &is_asked) &&
           is_asked && json_get(result, "passages", &v) && json_len(v) > 0 &&
           json_get(result, "reranked", &v) && json_bool(v, &is_reranked) && !is_reranked;
}

static enum shoal_err take_step(struct eval_run *run, struct eval_step step, struct errbuf *why)
{
    static const char *const routes[MEASURES] = { "search", "context", "ask" };
    SCOPED(eval_reply_release) struct eval_reply reply = { 0 };
    const struct eval_question *q = &run->questions->list[step.question];
    struct eval_side *side = &run->sides[step.side];
    struct eval_outcome *o = &side->outcomes[step.question];
    const uint64_t begun_ns = clock_mono_ns(run->clock);
    TRY(eval_send(run, step.side, routes[step.measure], JSON_KVS(KV_BY(NULL, put_request, &step)),
                  &reply, why));
    const uint64_t end_ns = clock_mono_ns(run->clock);
    const double seconds = (double)(end_ns - begun_ns) / 1e9;
    if (reply.warning.len > 0) {
        eval_tally_add(&side->warnings, reply.warning);
    }
    if (step.measure != MEASURE_ANSWERS && misses_reranking(side, reply.result)) {
        eval_tally_question(&side->not_reranked, q);
    }
    TRY(eval_documents_of(reply.result, &run->arena, &o->documents[step.measure]));
    if (step.measure == MEASURE_SEARCH) {
        o->scores[METRIC_SEARCH_SECONDS] = seconds;
        TRY(score_search(run, o));
    } else if (step.measure == MEASURE_CONTEXT) {
        TRY(score_context(q, reply.result, o));
    } else {
        const uint64_t words_ns = reply.first_words_ns != 0 ? reply.first_words_ns : end_ns;
        o->answer.first_words_s = (double)(words_ns - begun_ns) / 1e9;
        o->scores[METRIC_ANSWER_SECONDS] = seconds;
        TRY(score_answer(run, q, reply.result, o));
    }
    step.result = reply.result;
    return run->on_step != NULL ? run->on_step(run->arg, &step, why) : SHOAL_OK;
}

/* --- the run ---------------------------------------------------------------------------------- */

static const char *letter_of(const struct eval_run *run, size_t side)
{
    static const char *const letters[EVAL_SIDES_MAX] = { " of A", " of B" };
    return run->sides_len > 1 ? letters[side] : "";
}

static enum shoal_err ask_question(struct eval_run *run, size_t question, struct errbuf *why)
{
    const struct eval_question *q = &run->questions->list[question];
    for (enum eval_measure m = 0; m < MEASURES; m++) {
        for (size_t turn = 0;
             eval_measures(run, m) && applies(run->questions, q, m) && turn < run->sides_len;
             turn++) {
            const struct eval_step step = { .run = run,
                                            .side = (question + turn) % run->sides_len,
                                            .question = question,
                                            .measure = m };
            TRY_PREFIX(take_step(run, step, why), why, "%s %" PRIu64 "%s", q->unit, q->line,
                       letter_of(run, step.side));
        }
    }
    return SHOAL_OK;
}

static enum shoal_err ask_all(struct eval_run *run, struct errbuf *why)
{
    const size_t len = run->questions->len;
    for (size_t s = 0; s < run->sides_len; s++) {
        struct eval_outcome *outcomes = arena_array(&run->arena, len, sizeof(*outcomes));
        TRY_ALLOC(outcomes);
        for (size_t i = 0; i < len * METRICS; i++) {
            outcomes[i / METRICS].scores[i % METRICS] = (double)NAN;
        }
        run->sides[s].outcomes = outcomes;
        TRY(eval_find_stored(run, s, why));
    }
    while (run->done < len) {
        TRY(ask_question(run, run->done, why));
        run->done++;
        if (run->on_question != NULL) {
            run->on_question(run->arg, run->done, len);
        }
    }
    return SHOAL_OK;
}

enum shoal_err eval_perform(struct eval_run *run, struct errbuf *why)
{
    const enum shoal_err asked = ask_all(run, why);
    for (size_t s = 0; s < run->sides_len; s++) {
        eval_note_tally(&run->notes, &run->sides[s].warnings, "replies%s with a warning",
                        letter_of(run, s));
        eval_note_tally(&run->notes, &run->sides[s].not_reranked,
                        "replies%s that no reranker has read, although `rerank` is true",
                        letter_of(run, s));
    }
    if (asked != SHOAL_OK) {
        eval_note(&run->notes, "the run has ended after %zu of %zu queries", run->done,
                  run->questions->len);
    }
    return asked != SHOAL_OK ? asked : run->notes.text.failed;
}
