/* The result of `shoal eval`: figures by set and in all, and then the failures. */
#include "base/mem.h"
#include "base/order.h"
#include "client/cli/answers/eval.h"
#include "client/cli/core/table.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

struct eval_share {
    size_t count;
    size_t of;
};

struct eval_figures {
    struct eval_share right;          /* of the questions with an answer */
    struct eval_share wrong;          /* of all questions */
    struct eval_share verified_right; /* of the verified answers */
    struct eval_share refused;        /* of the questions without an answer */
    double first_words_s;             /* the median */
    struct eval_share begins_right;   /* of the questions with an answer */
    struct eval_share written;        /* of the questions with an answer */
    struct eval_share written_right;  /* first sentences, of the written answers */
    struct eval_share hits_right;     /* of the questions whose answer a passage can state */
    struct eval_share stated_right;   /* answers, of the same questions */
    size_t ranked;                    /* questions with an answer that name their documents */
    double ndcg, recall;              /* sums over these */
};

struct eval_report {
    const struct eval *eval;
    struct eval_figures sets[EVAL_SETS_MAX];
    struct eval_figures all;
    size_t worst; /* EVAL_SETS_MAX if no question has an answer */
};

/* --- figures ---------------------------------------------------------------------------------- */

static void count_in(struct eval_share *share, bool belongs, bool counts)
{
    share->of += belongs;
    share->count += belongs && counts;
}

static double ratio_of(struct eval_share share)
{
    return (double)share.count / (double)share.of;
}

/* `set` is EVAL_SETS_MAX for all. `times` is scratch, with room for each question. */
static struct eval_figures figures_of(const struct eval *e, size_t set, double *times)
{
    struct eval_figures f = { .first_words_s = 0 };
    size_t len = 0;
    for (const struct eval_question *q = e->questions; q < e->questions + e->asked_len; q++) {
        if (set == EVAL_SETS_MAX || q->set == set) {
            const bool is_right = q->failed_step.len == 0;
            count_in(&f.right, q->key.accepted_len > 0, is_right);
            count_in(&f.wrong, true, !is_right && !q->abstained);
            count_in(&f.verified_right, q->is_verified, is_right);
            count_in(&f.refused, q->key.accepted_len == 0, is_right);
            count_in(&f.begins_right, q->key.accepted_len > 0, q->begins_right);
            count_in(&f.written, q->key.accepted_len > 0, q->is_generated);
            count_in(&f.written_right, q->is_generated, q->begins_right);
            count_in(&f.hits_right, eval_is_stated(q), q->hits_are_right);
            count_in(&f.stated_right, eval_is_stated(q), is_right);
            if (q->key.accepted_len > 0 && q->documents_len > 0) {
                f.ranked++;
                f.ndcg += q->ndcg;
                f.recall += q->recall;
            }
            times[len++] = q->first_words_s;
        }
    }
    qsort(times, len, sizeof(*times), order_f64);
    f.first_words_s = len == 0 ? 0 : (times[(len - 1) / 2] + times[len / 2]) / 2;
    return f;
}

static bool make_report(const struct eval *e, struct eval_report *r)
{
    double *times = mem_array(e->asked_len, sizeof(*times));
    if (times == NULL) {
        return false;
    }
    r->all = figures_of(e, EVAL_SETS_MAX, times);
    r->worst = EVAL_SETS_MAX;
    for (size_t i = 0; i < e->sets_len; i++) {
        r->sets[i] = figures_of(e, i, times);
        if (r->sets[i].right.of > 0 &&
            (r->worst == EVAL_SETS_MAX ||
             ratio_of(r->sets[i].right) < ratio_of(r->sets[r->worst].right))) {
            r->worst = i;
        }
    }
    mem_free(times);
    return true;
}

/* --- as JSON ---------------------------------------------------------------------------------- */

#define SHARE(key, share) KV_OBJECT(key, KV("count", (share).count), KV("of", (share).of))

static void put_figures(struct json_writer *w, const void *arg)
{
    const struct eval_figures *f = arg;
    JSON_PUT(w, SHARE("right", f->right), SHARE("wrong", f->wrong),
             SHARE("verified_right", f->verified_right), SHARE("refused", f->refused),
             KV("first_words_s", (float)f->first_words_s),
             SHARE("first_sentence_right", f->begins_right), SHARE("written", f->written),
             SHARE("written_right", f->written_right), SHARE("in_answer", f->stated_right),
             SHARE("in_hits", f->hits_right),
             KV_IF(f->ranked > 0, KV("ndcg", (float)(f->ndcg / (double)f->ranked))),
             KV_IF(f->ranked > 0, KV("recall", (float)(f->recall / (double)f->ranked))));
}

void eval_put_outcome(struct json_writer *w, const void *question)
{
    const struct eval_question *q = question;
    JSON_ADD(w, KV("line", q->line), KV_IF(q->id.len > 0, KV_RAW("id", q->id)),
             KV("set", q->set_name), KV("question", q->key.question),
             KV_LIST("answers", q->key.accepted, q->key.accepted_len, json_slice_type),
             KV("answer", q->answer), KV_BOOL("right", q->failed_step.len == 0),
             KV("first_sentence_right", q->begins_right),
             KV_IF(eval_is_stated(q), KV("in_hits", q->hits_are_right)),
             KV_IF(q->failed_step.len > 0, KV("failed_step", q->failed_step)),
             KV("first_words_s", (float)q->first_words_s));
}

static void put_sets(struct json_writer *w, const void *arg)
{
    const struct eval_report *r = arg;
    for (size_t i = 0; i < r->eval->sets_len; i++) {
        if (r->sets[i].wrong.of > 0) {
            json_key_slice(w, r->eval->sets[i]);
            put_figures(w, &r->sets[i]);
        }
    }
}

static void put_failures(struct json_writer *w, const void *arg)
{
    const struct eval *e = arg;
    for (const struct eval_question *q = e->questions; q < e->questions + e->asked_len; q++) {
        if (q->failed_step.len > 0) {
            JSON_PUT(w, KV_BY(NULL, eval_put_outcome, q));
        }
    }
}

static int print_json(const struct eval *e, const struct eval_report *r)
{
    return cli_print_object(
        JSON_KVS(KV_BY("all", put_figures, &r->all), KV_OBJECT("sets", KV_BY(NULL, put_sets, r)),
                 KV_IF(r->worst < EVAL_SETS_MAX, KV("worst_set", e->sets[r->worst])),
                 KV_ARRAY("failures", KV_BY(NULL, put_failures, e))));
}

/* --- as tables -------------------------------------------------------------------------------- */

static struct slice set_name(const struct eval *e, size_t set)
{
    return e->sets[set].len > 0 ? e->sets[set] : SLICE_LIT("(none)");
}

static void put_mean(struct cli_table *t, double sum, size_t len)
{
    if (len == 0) {
        table_printf(t, "-");
    } else {
        table_printf(t, "%.2f of %zu", sum / (double)len, len);
    }
}

/* The first table judges whole answers, and the second their first sentences and passages. The
 * third compares them with the hits. */
static void put_rows(struct cli_table t[3], struct slice name, const struct eval_figures *f)
{
    const struct eval_share whole[] = { f->right, f->wrong, f->verified_right, f->refused };
    const struct eval_share first[] = { f->begins_right, f->written, f->written_right };
    table_put(&t[0], name);
    for (size_t i = 0; i < sizeof(whole) / sizeof(*whole); i++) {
        put_mean(&t[0], (double)whole[i].count, whole[i].of);
    }
    table_printf(&t[0], "%.2f s", f->first_words_s);
    table_put(&t[1], name);
    for (size_t i = 0; i < sizeof(first) / sizeof(*first); i++) {
        put_mean(&t[1], (double)first[i].count, first[i].of);
    }
    put_mean(&t[1], f->ndcg, f->ranked);
    put_mean(&t[1], f->recall, f->ranked);
    table_put(&t[2], name);
    put_mean(&t[2], (double)f->stated_right.count, f->stated_right.of);
    put_mean(&t[2], (double)f->hits_right.count, f->hits_right.of);
}

static int print_figures(const struct eval *e, const struct eval_report *r)
{
    static const struct table_column columns[] = {
        { "SET", .cut = TABLE_CUT_END },   { "RIGHT", .cut = TABLE_WHOLE },
        { "WRONG", .cut = TABLE_WHOLE },   { "VERIFIED RIGHT", .cut = TABLE_WHOLE },
        { "REFUSED", .cut = TABLE_WHOLE }, { "FIRST WORDS", .cut = TABLE_WHOLE }
    };
    static const struct table_column further[] = {
        { "SET", .cut = TABLE_CUT_END },   { "FIRST SENTENCE", .cut = TABLE_WHOLE },
        { "WRITTEN", .cut = TABLE_WHOLE }, { "WRITTEN RIGHT", .cut = TABLE_WHOLE },
        { "NDCG", .cut = TABLE_WHOLE },    { "RECALL", .cut = TABLE_WHOLE }
    };
    static const struct table_column hits[] = { { "SET", .cut = TABLE_CUT_END },
                                                { "IN THE ANSWER", .cut = TABLE_WHOLE },
                                                { "IN THE FIRST 3 HITS", .cut = TABLE_WHOLE } };
    struct cli_table t[] = { TABLE_OF(columns), TABLE_OF(further), TABLE_OF(hits) };
    for (size_t i = 0; e->sets_len > 1 && i < e->sets_len; i++) {
        if (r->sets[i].wrong.of > 0) {
            put_rows(t, set_name(e, i), &r->sets[i]);
        }
    }
    put_rows(t, SLICE_LIT("all"), &r->all);
    int code = table_print(&t[0]);
    for (size_t i = 1; i < sizeof(t) / sizeof(*t); i++) {
        printf("\n");
        const int printed = table_print(&t[i]);
        code = code != CLI_OK ? code : printed;
    }
    if (e->sets_len > 1 && r->worst < EVAL_SETS_MAX) {
        printf("\nworst set: ");
        cli_put_line(set_name(e, r->worst));
        printf(", %.2f right\n", ratio_of(r->sets[r->worst].right));
    }
    return code;
}

static void print_failure(const struct eval_question *q)
{
    printf("%s %" PRIu64 ": ", q->unit, q->line);
    cli_put_line(q->key.question);
    printf("\n    wanted: %s", q->key.accepted_len == 0 ? "no answer" : "");
    for (size_t i = 0; i < q->key.accepted_len; i++) {
        printf("%s", i > 0 ? " | " : "");
        cli_put_line(q->key.accepted[i]);
    }
    printf("\n    got:    ");
    cli_put_line(q->answer);
    printf("%s\n", q->is_verified ? " (verified)" : "");
}

static int compare_failures(const void *a, const void *b)
{
    const struct eval_question *x = *(const struct eval_question *const *)a;
    const struct eval_question *y = *(const struct eval_question *const *)b;
    const int order = slice_compare(x->failed_step, y->failed_step);
    return order != 0 ? order : (x->line > y->line) - (x->line < y->line);
}

static int print_failures(const struct eval *e)
{
    const struct eval_question **failed = mem_array(e->asked_len, sizeof(*failed));
    if (failed == NULL) {
        return cli_fail(err_text(SHOAL_ENOMEM));
    }
    size_t len = 0;
    for (const struct eval_question *q = e->questions; q < e->questions + e->asked_len; q++) {
        if (q->failed_step.len > 0) {
            failed[len++] = q;
        }
    }
    qsort((void *)failed, len, sizeof(*failed), compare_failures);
    for (size_t at = 0; at < len;) {
        size_t end = at;
        while (end < len && slice_equal(failed[end]->failed_step, failed[at]->failed_step)) {
            end++;
        }
        printf("\n%zu failed at the step ", end - at);
        cli_put_line(failed[at]->failed_step);
        printf("\n");
        for (; at < end; at++) {
            print_failure(failed[at]);
        }
    }
    mem_free((void *)failed);
    return CLI_OK;
}

int eval_print_report(const struct eval *e, bool as_json)
{
    struct eval_report report = { .eval = e };
    if (!make_report(e, &report)) {
        return cli_fail(err_text(SHOAL_ENOMEM));
    }
    if (as_json) {
        return print_json(e, &report);
    }
    const int code = print_figures(e, &report);
    return code == CLI_OK ? print_failures(e) : code;
}
