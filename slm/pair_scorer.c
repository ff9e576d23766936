/* Each core has a slot of its own, in which one thread computes one pair. Threads that share a pair
 * meet after every operation and wait for each other, most of all on a busy machine. */
#include "slm/pair_scorer.h"

#include "base/mem.h"
#include "base/order.h"
#include "base/pool.h"
#include "base/pool_each.h"
#include "base/scope.h"
#include "slm/encoder/bert.h"

#include <assert.h>
#include <math.h>
#include <stdio.h>
#include <string.h>

#define TEXT_TOKENS_MIN 16 /* The context must have room for so many besides the marks. */
/* Neighbouring parts share an eighth of their room, so that most sentences are whole in one. */
#define OVERLAP_SHARE 8
#define PARTED_OUTPUTS_MAX 2 /* of a scorer that reads in parts */

/* --- open and close --------------------------------------------------------------------------- */

/* Many files of rerankers name no pooling, and leave it to the program that runs them. */
static enum llama_pooling_type choose_pooling(const struct model *m, const char *path)
{
    char key[64];
    char value[16];
    (void)snprintf(key, sizeof(key), "%s.pooling_type", m->info.arch);
    const bool is_named = llama_model_meta_val_str(m->llama, key, value, sizeof(value)) > 0 &&
                          strcmp(value, "0") != 0;
    return !is_named && model__has_classifier(path) ? LLAMA_POOLING_TYPE_RANK
                                                    : LLAMA_POOLING_TYPE_UNSPECIFIED;
}

enum shoal_err pair_scorer__init(struct pair_scorer *s, const struct model_file *file,
                                 const struct clock *clock, uint32_t threads, struct errbuf *why)
{
    struct cross_encoder *e = &s->encoder;
    const struct model *m = &e->model;
    TRY(cross_encoder__init(e, file, clock, threads, why));
    TRY(pair_layout__init(&s->layout, m, why));
    const struct cross_encoder_slots slots = {
        .len = model__threads(threads),
        .threads_each = 1,
        .tokens_min = (uint32_t)pair_layout__marks_len(&s->layout) + TEXT_TOKENS_MIN,
        .tokens_max = PAIR_SCORER_TOKENS_MAX,
        .pooling = choose_pooling(m, file->path),
    };
    TRY(cross_encoder__add_slots(e, &slots, why));
    if (e->slots[0].pooling != LLAMA_POOLING_TYPE_RANK) {
        return err_set(why, SHOAL_EINVAL, "%s ranks no texts: its file names another pooling",
                       m->info.name);
    }
    s->outputs = m->bert != NULL ? m->bert->classifier.len : llama_model_n_cls_out(m->llama);
    const struct pool_config pool = { .name = "reranker",
                                      .threads_len = e->slots_len - 1,
                                      .queue_len_max = 64 };
    return e->slots_len == 1 ? SHOAL_OK : pool_new(&pool, &s->helpers, why);
}

void pair_scorer__release(struct pair_scorer *s)
{
    pool_free(s->helpers);
    pair_layout__release(&s->layout);
    cross_encoder__release(&s->encoder);
}

/* --- scoring ---------------------------------------------------------------------------------- */

struct pair_scoring {
    struct pair_scorer *scorer;
    const struct text_pairs *pairs;
    struct token_run first;
    float *outputs;
    struct model_input each[PAIR_SCORER_TEXTS_MAX];
    enum shoal_err rcs[PAIR_SCORER_TEXTS_MAX];
};

/* Shares the room between two texts. Returns whether one had to be shortened. */
static bool fit(size_t room, struct token_run *a, struct token_run *b)
{
    if (a->len + b->len <= room) {
        return false;
    }
    struct token_run *shorter = a->len <= b->len ? a : b;
    struct token_run *longer = shorter == a ? b : a;
    shorter->len = min_u64(shorter->len, room / 2);
    longer->len = room - shorter->len;
    return true;
}

/* Reads one pair of parts, and keeps its outputs if they are the best so far. */
static enum shoal_err compute(struct pair_scoring *c, size_t i, struct token_run first,
                              struct token_run second, struct encoder_pass *slot)
{
    const struct pair_scorer *s = c->scorer;
    float *best = c->outputs + i * s->outputs;
    pair_layout__put(&s->layout, first, second, slot);
    c->each[i].tokens += (uint32_t)slot->context.batch.n_tokens;
    const float *found = encoder_pass__run(slot) ? encoder_pass__output(slot, 0) : NULL;
    for (size_t k = 0; k < s->outputs; k++) {
        if (found == NULL || !isfinite(found[k])) {
            return SHOAL_EIO;
        }
    }
    if (found != NULL && (isnan(best[0]) || found[0] > best[0])) {
        memcpy(best, found, s->outputs * sizeof(*best));
    }
    return SHOAL_OK;
}

/* Leaves the outputs of the best of the text's first `len` parts. The slot is given back after
 * each, so that other callers get their turn. SHOAL_ETIMEOUT: some were not read. */
static enum shoal_err read_parts(struct pair_scoring *c, size_t i, struct token_run first,
                                 struct token_run second, struct token_parts parts, size_t len)
{
    struct cross_encoder *e = &c->scorer->encoder;
    c->outputs[i * c->scorer->outputs] = NAN;
    for (size_t k = 0; k < len; k++) {
        struct encoder_pass *slot = cross_encoder__acquire(e, c->pairs->deadline_ns);
        if (slot == NULL) {
            return SHOAL_ETIMEOUT;
        }
        const enum shoal_err rc = compute(c, i, first, token_run_part(second, parts, k), slot);
        cross_encoder__give_back(e, slot);
        TRY(rc);
    }
    return SHOAL_OK;
}

/* The parts of a question are averaged. Their best would be no measure: models were trained on
 * short questions, and give some long ones a high score with any text. */
static enum shoal_err read_pair(struct pair_scoring *c, size_t i, struct token_run second)
{
    struct pair_scorer *s = c->scorer;
    const struct text_bounds bounds = c->pairs->bounds;
    const size_t room = s->encoder.model.info.context_tokens - pair_layout__marks_len(&s->layout);
    const size_t whole_len = second.len;
    second.len = bounds.tokens_max > 0 ? min_u64(whole_len, bounds.tokens_max) : whole_len;
    struct token_run first_fitting = c->first;
    struct token_run second_fitting = second;
    const bool is_cut = fit(room, &first_fitting, &second_fitting) && !s->reads_in_parts;
    const struct token_parts firsts = token_parts_make(is_cut ? first_fitting.len : c->first.len,
                                                       first_fitting.len,
                                                       first_fitting.len / OVERLAP_SHARE);
    const struct token_parts seconds = token_parts_make(is_cut ? second_fitting.len : second.len,
                                                        second_fitting.len,
                                                        second_fitting.len / OVERLAP_SHARE);
    const size_t read = bounds.parts_max > 0 ? min_u64(seconds.len, bounds.parts_max) : seconds.len;
    c->each[i].truncated = is_cut || second.len < whole_len || read < seconds.len;
    float *outputs = c->outputs + i * s->outputs;
    float sums[PARTED_OUTPUTS_MAX] = { 0 };
    assert(firsts.len == 1 || s->outputs <= PARTED_OUTPUTS_MAX);
    for (size_t k = 0; k < firsts.len; k++) {
        TRY(read_parts(c, i, token_run_part(c->first, firsts, k), second, seconds, read));
        for (size_t n = 0; firsts.len > 1 && n < s->outputs; n++) {
            sums[n] += outputs[n];
            outputs[n] = sums[n] / (float)(k + 1);
        }
    }
    return SHOAL_OK;
}

static bool score_pair(void *arg, size_t i, unsigned worker)
{
    struct pair_scoring *c = arg;
    const size_t outputs = c->scorer->outputs;
    struct token_run second = { .list = NULL };
    (void)worker;
    enum shoal_err rc = pair_layout__tokenize(&c->scorer->layout, 1, c->pairs->seconds[i], &second);
    rc = rc == SHOAL_OK ? read_pair(c, i, second) : rc;
    mem_free(second.list);
    for (size_t k = 0; rc == SHOAL_ETIMEOUT && k < outputs; k++) {
        c->outputs[i * outputs + k] = NAN;
    }
    c->rcs[i] = rc == SHOAL_ETIMEOUT ? SHOAL_OK : rc;
    return rc == SHOAL_OK;
}

enum shoal_err pair_scorer__score(struct pair_scorer *s, const struct text_pairs *pairs,
                                  float *outputs, struct model_input *each, struct errbuf *why)
{
    assert(pairs->len <= PAIR_SCORER_TEXTS_MAX);
    struct pair_scoring c = { .scorer = s, .pairs = pairs, .outputs = outputs };
    enum shoal_err rc = pair_layout__tokenize(&s->layout, 0, pairs->first, &c.first);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (s->reads_in_parts && c.first.len > RERANKER_QUESTION_TOKENS_MAX) {
        mem_free(c.first.list);
        return err_set(why, SHOAL_EINVAL, "the question has %zu tokens; a reranker takes %d",
                       c.first.len, RERANKER_QUESTION_TOKENS_MAX);
    }
    for (size_t i = 0; i < pairs->len * s->outputs; i++) {
        outputs[i] = NAN;
    }
    pool_each(s->helpers, s->encoder.slots_len - 1, pairs->len, score_pair, &c);
    mem_free(c.first.list);
    for (size_t i = 0; i < pairs->len && rc == SHOAL_OK; i++) {
        rc = c.rcs[i];
    }
    if (each != NULL) {
        memcpy(each, c.each, pairs->len * sizeof(*each));
    }
    return rc == SHOAL_EIO ? err_set(why, rc, "the model failed on a text") : rc;
}
