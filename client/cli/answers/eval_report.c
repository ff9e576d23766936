/* The answers of one side on a terminal: figures by set and in all, and then the failures. */
#include "base/mem.h"
#include "base/order.h"
#include "client/cli/answers/eval.h"
#include "client/cli/core/table.h"
#include "client/eval/answer_figures.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

static struct slice set_name(const struct eval_questions *qs, size_t set)
{
    return qs->sets[set].len > 0 ? qs->sets[set] : SLICE_LIT("(none)");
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

static int print_figures(const struct eval_questions *qs, const struct eval_answer_figures *r)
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
    for (size_t i = 0; qs->sets_len > 1 && i < qs->sets_len; i++) {
        if (r->sets[i].wrong.of > 0) {
            put_rows(t, set_name(qs, i), &r->sets[i]);
        }
    }
    put_rows(t, SLICE_LIT("all"), &r->all);
    int code = table_print(&t[0]);
    for (size_t i = 1; i < sizeof(t) / sizeof(*t); i++) {
        printf("\n");
        const int printed = table_print(&t[i]);
        code = code != CLI_OK ? code : printed;
    }
    if (qs->sets_len > 1 && r->worst < EVAL_SETS_MAX) {
        printf("\nworst set: ");
        cli_put_line(set_name(qs, r->worst));
        printf(", %.2f right\n", eval_share_ratio(r->sets[r->worst].right));
    }
    return code;
}

struct failure {
    const struct eval_question *question;
    const struct eval_answer *answer;
};

static void print_failure(const struct eval_question *q, const struct eval_answer *a)
{
    printf("%s %" PRIu64 ": ", q->unit, q->line);
    cli_put_line(q->key.question);
    printf("\n    wanted: %s", q->key.accepted_len == 0 ? "no answer" : "");
    for (size_t i = 0; i < q->key.accepted_len; i++) {
        printf("%s", i > 0 ? " | " : "");
        cli_put_line(q->key.accepted[i]);
    }
    printf("\n    got:    ");
    cli_put_line(a->text);
    printf("%s\n", a->is_verified ? " (verified)" : "");
}

static int compare_failures(const void *a, const void *b)
{
    const struct failure *x = a;
    const struct failure *y = b;
    const int order = slice_compare(x->answer->failed_step, y->answer->failed_step);
    return order != 0 ? order : order_u64(&x->question->line, &y->question->line);
}

static int print_failures(const struct eval_run *run)
{
    struct failure *failed = mem_array(run->done, sizeof(*failed));
    if (failed == NULL) {
        return cli_fail(err_text(SHOAL_ENOMEM));
    }
    size_t len = 0;
    for (size_t i = 0; i < run->done; i++) {
        const struct eval_answer *a = &run->sides[0].outcomes[i].answer;
        if (a->failed_step.len > 0) {
            failed[len++] = (struct failure){ &run->questions->list[i], a };
        }
    }
    qsort(failed, len, sizeof(*failed), compare_failures);
    for (size_t at = 0; at < len;) {
        const struct slice step = failed[at].answer->failed_step;
        size_t end = at;
        while (end < len && slice_equal(failed[end].answer->failed_step, step)) {
            end++;
        }
        printf("\n%zu failed at the step ", end - at);
        cli_put_line(step);
        printf("\n");
        for (; at < end; at++) {
            print_failure(failed[at].question, failed[at].answer);
        }
    }
    mem_free(failed);
    return CLI_OK;
}

int eval_print_answers(const struct eval_run *run)
{
    struct eval_answer_figures figures;
    CLI_TRY(cli_report(eval_answer_figures(run, 0, &figures), NULL));
    CLI_TRY(print_figures(run->questions, &figures));
    return print_failures(run);
}
