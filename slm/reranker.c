/* The model reads
 *
 *     [CLS] question [SEP] text [SEP]
 *
 * and was trained with one vector added to all tokens up to the first [SEP] and another to those
 * behind it. libllama adds the first to all. So the file has each token a second time, with the
 * difference in it: that of a text is `second` behind that of a question. Without this the model is
 * hardly better than chance.
 *
 * Each core has a slot of its own, in which one thread computes one text. Threads that
 * share a text meet after every operation and wait for each other, most of all on a busy machine.
 */
#include "slm/reranker.h"

#include "base/mem.h"
#include "base/pool.h"
#include "base/pool_each.h"
#include "slm/cross_encoder.h"

#include <assert.h>
#include <math.h>

#define CONTEXT_TOKENS_MAX 512
#define QUESTION_TOKENS_MAX 128
#define MARKS 3

struct reranker {
    struct cross_encoder encoder;
    llama_token second;
    struct pool *helpers; /* NULL: there is one slot */
};

/* --- open and close ------------------------------------------------------------------------- */

static enum shoal_err open_parts(struct reranker *r, const struct reranker_config *config,
                                 struct errbuf *why)
{
    struct cross_encoder *e = &r->encoder;
    const struct cross_encoder_slots slots = { .len = model__threads(config->threads),
                                               .threads_each = 1,
                                               .tokens_min = 2 * QUESTION_TOKENS_MAX,
                                               .tokens_max = CONTEXT_TOKENS_MAX,
                                               .pooling = LLAMA_POOLING_TYPE_UNSPECIFIED };
    enum shoal_err rc = cross_encoder__init(e, &config->model, config->clock, config->threads, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = cross_encoder__add_slots(e, &slots, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (e->slots[0].pooling != LLAMA_POOLING_TYPE_RANK) {
        return err_set(why, SHOAL_EINVAL, "%s ranks no texts: its file names another pooling",
                       e->model.info.name);
    }
    r->second = llama_vocab_n_tokens(e->model.vocab) / 2;
    const struct pool_config pool = { .name = "reranker",
                                      .threads_len = e->slots_len - 1,
                                      .queue_len_max = 64 };
    return e->slots_len == 1 ? SHOAL_OK : pool_new(&pool, &r->helpers, why);
}

enum shoal_err reranker_open(const struct reranker_config *config, struct reranker **out,
                             struct errbuf *why)
{
    *out = NULL;
    struct reranker *r = mem_calloc(1, sizeof(*r));
    if (r == NULL) {
        return SHOAL_ENOMEM;
    }
    const enum shoal_err rc = open_parts(r, config, why);
    if (rc != SHOAL_OK) {
        reranker_close(r);
        return rc;
    }
    *out = r;
    return SHOAL_OK;
}

void reranker_close(struct reranker *r)
{
    if (r == NULL) {
        return;
    }
    pool_free(r->helpers);
    cross_encoder__release(&r->encoder);
    mem_free(r);
}

const struct model_info *reranker_info(const struct reranker *r)
{
    return &r->encoder.model.info;
}

/* --- scoring -------------------------------------------------------------------------------- */

struct token_run {
    llama_token *list; /* mem_free */
    size_t len;
};

static enum shoal_err tokenize(const struct model *m, struct slice text, size_t max,
                               struct token_run *out)
{
    const enum shoal_err rc = model__tokenize(m, text, false, false, &out->list, &out->len);
    out->len = out->len < max ? out->len : max;
    return rc;
}

static enum shoal_err compute(const struct reranker *r, struct encoder_pass *s,
                              const struct token_run *question, const struct token_run *text,
                              float *score)
{
    const struct llama_vocab *vocab = r->encoder.model.vocab;
    s->context.batch.n_tokens = 0;
    cross_encoder__put(s, llama_vocab_bos(vocab));
    for (size_t i = 0; i < question->len; i++) {
        cross_encoder__put(s, question->list[i]);
    }
    cross_encoder__put(s, llama_vocab_sep(vocab));
    for (size_t i = 0; i < text->len; i++) {
        cross_encoder__put(s, text->list[i] + r->second);
    }
    cross_encoder__put(s, llama_vocab_sep(vocab) + r->second);
    assert((uint32_t)s->context.batch.n_tokens <= r->encoder.model.info.context_tokens);
    if (!encoder_pass__run(s)) {
        return SHOAL_EIO;
    }
    const float *found = encoder_pass__output(s, 0);
    if (found == NULL || !isfinite(found[0])) {
        return SHOAL_EIO;
    }
    *score = found[0];
    return SHOAL_OK;
}

struct rank_call {
    struct reranker *reranker;
    struct token_run question;
    const struct slice *texts;
    uint64_t deadline_ns;
    float *scores;
    enum shoal_err *rcs; /* of each text */
};

static bool score_text(void *arg, size_t i, unsigned worker)
{
    struct rank_call *c = arg;
    struct reranker *r = c->reranker;
    struct token_run text = { .list = NULL };
    const size_t room = r->encoder.model.info.context_tokens - c->question.len - MARKS;
    (void)worker;
    c->rcs[i] = tokenize(&r->encoder.model, c->texts[i], room, &text);
    if (c->rcs[i] != SHOAL_OK) {
        return false;
    }
    const bool in_time = clock_mono_ns(r->encoder.clock) < c->deadline_ns;
    struct encoder_pass *s = in_time ? cross_encoder__acquire(&r->encoder, c->deadline_ns) : NULL;
    if (s != NULL) {
        c->rcs[i] = compute(r, s, &c->question, &text, &c->scores[i]);
        cross_encoder__give_back(&r->encoder, s);
    }
    mem_free(text.list);
    return s != NULL && c->rcs[i] == SHOAL_OK;
}

enum shoal_err reranker_score(struct reranker *r, struct slice question, const struct slice *texts,
                              size_t len, uint64_t deadline_ns, float *scores, struct errbuf *why)
{
    enum shoal_err rcs[RERANKER_TEXTS_MAX] = { SHOAL_OK };
    if (len > RERANKER_TEXTS_MAX) {
        return err_set(why, SHOAL_EINVAL, "%zu texts to rank; at most %d", len, RERANKER_TEXTS_MAX);
    }
    struct rank_call c = {
        .reranker = r, .texts = texts, .deadline_ns = deadline_ns, .scores = scores, .rcs = rcs
    };
    enum shoal_err rc = tokenize(&r->encoder.model, question, QUESTION_TOKENS_MAX, &c.question);
    if (rc != SHOAL_OK) {
        return rc;
    }
    for (size_t i = 0; i < len; i++) {
        scores[i] = NAN;
    }
    pool_each(r->helpers, r->encoder.slots_len - 1, len, score_text, &c);
    mem_free(c.question.list);
    for (size_t i = 0; i < len && rc == SHOAL_OK; i++) {
        rc = rcs[i];
    }
    return rc == SHOAL_EIO ? err_set(why, rc, "the model failed on a text") : rc;
}
