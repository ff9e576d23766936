#include "client/eval/answer_figures.h"

#include "base/json/json_body.h"
#include "base/mem.h"
#include "base/order.h"

#include <stdlib.h>

static void count_in(struct eval_share *share, bool belongs, bool counts)
{
    share->of += belongs;
    share->count += belongs && counts;
}

/* `set` is EVAL_SETS_MAX for all. `times` is scratch, with room for each question. */
static struct eval_figures figures_of(const struct eval_run *run, size_t side, size_t set,
                                      double *times)
{
    struct eval_figures f = { .first_words_s = 0 };
    size_t len = 0;
    for (size_t i = 0; i < run->done; i++) {
        const struct eval_question *q = &run->questions->list[i];
        const struct eval_answer *a = &run->sides[side].outcomes[i].answer;
        if (eval_has_key(run->questions, q) && (set == EVAL_SETS_MAX || q->set == set)) {
            const bool is_right = a->failed_step.len == 0;
            count_in(&f.right, q->key.accepted_len > 0, is_right);
            count_in(&f.wrong, true, !is_right && !a->abstained);
            count_in(&f.verified_right, a->is_verified, is_right);
            count_in(&f.refused, q->key.accepted_len == 0, is_right);
            count_in(&f.begins_right, q->key.accepted_len > 0, a->begins_right);
            count_in(&f.written, q->key.accepted_len > 0, a->is_generated);
            count_in(&f.written_right, a->is_generated, a->begins_right);
            count_in(&f.hits_right, eval_is_stated(q), a->hits_are_right);
            count_in(&f.stated_right, eval_is_stated(q), is_right);
            if (q->key.accepted_len > 0 && eval_is_judged(q)) {
                f.ranked++;
                f.ndcg += a->ranks.ndcg;
                f.recall += a->ranks.recall;
            }
            times[len++] = a->first_words_s;
        }
    }
    qsort(times, len, sizeof(*times), order_f64);
    f.first_words_s = len == 0 ? 0 : (times[(len - 1) / 2] + times[len / 2]) / 2;
    return f;
}

enum shoal_err eval_answer_figures(const struct eval_run *run, size_t side,
                                   struct eval_answer_figures *out)
{
    double *times = mem_array(run->done + 1, sizeof(*times));
    TRY_ALLOC(times);
    out->all = figures_of(run, side, EVAL_SETS_MAX, times);
    out->worst = EVAL_SETS_MAX;
    for (size_t i = 0; i < run->questions->sets_len; i++) {
        out->sets[i] = figures_of(run, side, i, times);
        if (out->sets[i].right.of > 0 &&
            (out->worst == EVAL_SETS_MAX || eval_share_ratio(out->sets[i].right) <
                                                eval_share_ratio(out->sets[out->worst].right))) {
            out->worst = i;
        }
    }
    mem_free(times);
    return SHOAL_OK;
}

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

void eval_put_answer_figures(struct json_writer *w, const struct eval_questions *qs,
                             const struct eval_answer_figures *f)
{
    JSON_ADD(w, KV_BY("all", put_figures, &f->all));
    json_open_object(w, "sets");
    for (size_t i = 0; i < qs->sets_len; i++) {
        if (f->sets[i].wrong.of > 0) {
            json_key_slice(w, qs->sets[i]);
            put_figures(w, &f->sets[i]);
        }
    }
    json_end_object(w);
    JSON_ADD(w, KV_IF(f->worst < EVAL_SETS_MAX, KV("worst_set", qs->sets[f->worst])));
}
