/* Has a language model write the answer. judge.h judges what it writes. */
#include "server/models/routing/alias_chat.h"
#include "server/models/routing/rollout_trial.h"
#include "server/rag/answer/answer_run.h"
#include "server/rag/answer/judge.h"
#include "server/rag/answer/prompt.h"

#include <inttypes.h>
#include <string.h>

/* The model gets what this machine reads in so long. */
#define AUTO_READ_MS 5000u
#define THOROUGH_READ_MS 20000u
#define PASSAGES_MIN 2
/* A provider leaves this share of the time, but no more than so long, to give an answer without it.
 */
#define SPARED_SHARE 4u
#define SPARED_NS_MAX UINT64_C(5000000000)

struct model_writing {
    struct answer_run *run;
    struct judge check;
    enum shoal_err rc;
    struct errbuf *why;
};

static bool on_piece(void *arg, struct slice piece)
{
    struct model_writing *w = arg;
    w->rc = judge_feed(&w->check, piece);
    return w->rc == SHOAL_OK && !w->run->stopped && !w->check.is_over;
}

static bool is_gone(void *arg)
{
    struct answer_run *a = ((struct model_writing *)arg)->run;
    a->stopped = a->stopped || a->listener->is_gone(a->listener->arg);
    return a->stopped;
}

/* Passages that the reranker finds far worse than the best cost time, and mislead a small model. */
static size_t count_worth_reading(const struct answer_run *a)
{
    const struct passages *found = &a->out->passages;
    const float least = found->list[0].logit - calibration.support.passage_margin;
    size_t len = found->len;
    while (found->is_scored && a->request->effort != ASK_EFFORT_THOROUGH && len > PASSAGES_MIN &&
           len > a->draft.cited_len && found->list[len - 1].logit < least) {
        len--;
    }
    return len;
}

static enum shoal_err build_prompt(const struct model_writing *w, const struct served_model *model,
                                   struct prompt *out, struct errbuf *why)
{
    const struct answer_run *a = w->run;
    const struct passages *found = &a->out->passages;
    struct prompt_passage *list = arena_array(a->ctx->arena, found->len, sizeof(*list));
    if (list == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < found->len; i++) {
        const struct passage *p = &found->list[i];
        list[i] =
            (struct prompt_passage){ .place = p->place, .section = p->section, .text = p->text };
    }
    const bool is_thorough = a->request->effort == ASK_EFFORT_THOROUGH;
    const struct prompt_config config = {
        .question = a->request->question,
        .form = a->has_several ? SLICE_LIT(PROMPT_FORM_SEVERAL) : prompt_form(a->question),
        .history = a->request->history,
        .history_len = a->request->history_len,
        .passages = list,
        .passages_len = count_worth_reading(a),
        .model = { .context_tokens = model->context,
                   .read_tokens_per_s = model->read_tokens_per_s },
        .read_ms = is_thorough ? THOROUGH_READ_MS : AUTO_READ_MS,
        .answer_tokens_max = a->request->max_tokens == 0 && model->provider[0] != '\0'
                                 ? PROMPT_PROVIDER_TOKENS_DEFAULT
                                 : a->request->max_tokens,
    };
    return prompt_build(&config, a->ctx->arena, out, why);
}

/* Whatever a provider has done, the draft and the sentences that were said stand, and a note tells
 * the cause. `rc` is the result of its call. */
static enum shoal_err end_at_provider(struct model_writing *w, enum shoal_err rc)
{
    struct answer_run *a = w->run;
    struct generate_stats *g = &a->out->generation;
    const bool is_cut = strcmp(g->finish, "length") == 0;
    const bool is_filtered = strcmp(g->finish, "content_filter") == 0;
    if (rc != SHOAL_OK) {
        (void)err_set(&a->model_trouble, rc, "%s", err_why(w->why, rc));
        err_clear(w->why);
    }
    if (rc != SHOAL_OK || is_filtered) {
        memcpy(g->finish, "stop", sizeof("stop"));
    }
    const enum shoal_err judged = rc == SHOAL_OK ? judge_end(&w->check, is_cut || is_filtered)
                                                 : SHOAL_OK;
    if (is_filtered) {
        (void)err_set(&a->text_trouble, SHOAL_EDENIED,
                      "the content filter of provider %s has stopped %s", g->place, g->model);
    } else if (is_cut && !w->check.is_over && a->out->sentences_len == 0) {
        (void)err_set(&a->text_trouble, SHOAL_ETOOBIG,
                      "%s at provider %s has reached its limit after %" PRIu64
                      " tokens, thoughts included, without a whole sentence",
                      g->model, g->place, g->generated_tokens);
    } else if (w->check.written.len == 0) {
        (void)err_set(&a->text_trouble, SHOAL_EPROTO, "%s at provider %s has sent an empty text",
                      g->model, g->place);
    }
    return judged;
}

static enum shoal_err generate(struct model_writing *w, const struct served_model *model)
{
    struct answer_run *a = w->run;
    struct prompt prompt;
    struct query_context ctx = *a->ctx;
    const uint64_t begun_ns = answer__now_ns(a);
    enum shoal_err rc = build_prompt(w, model, &prompt, w->why);
    a->out->prompt_ns = answer__now_ns(a) - begun_ns;
    if (rc == SHOAL_ETOOBIG && model->provider[0] != '\0') {
        return end_at_provider(w, rc);
    }
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (model->provider[0] != '\0' && begun_ns < ctx.deadline_ns) {
        const uint64_t spared_ns = (ctx.deadline_ns - begun_ns) / SPARED_SHARE;
        ctx.deadline_ns -= spared_ns < SPARED_NS_MAX ? spared_ns : SPARED_NS_MAX;
    }
    w->check.passages_len = prompt.used_len;
    const struct generator_request chat = { .messages = prompt.messages,
                                            .messages_len = prompt.messages_len,
                                            .messages_constant = prompt.messages_constant,
                                            .max_tokens = prompt.max_tokens,
                                            .temperature = a->request->temperature,
                                            .seed = a->request->seed };
    const struct generate_listener listener = { .piece = on_piece, .is_gone = is_gone, .arg = w };
    rc = alias_chat(a->models, &ctx, a->plan, &chat, &listener, &a->out->generation, w->why);
    if (w->check.is_over) { /* The model was stopped here, and not canceled by the caller. */
        memcpy(a->out->generation.finish, "stop", sizeof("stop"));
    }
    if (w->rc != SHOAL_OK || a->stopped) {
        return w->rc != SHOAL_OK ? w->rc : rc;
    }
    const bool is_unreached = model->provider[0] != '\0' && rc == SHOAL_EUNAVAILABLE;
    if ((a->out->generation.is_at_provider || is_unreached) && rc != SHOAL_ENOMEM &&
        rc != SHOAL_ECANCELED) {
        return end_at_provider(w, rc);
    }
    return rc == SHOAL_OK ? judge_end(&w->check, false) : rc;
}

enum shoal_err answer__write(struct answer_run *a, struct errbuf *why)
{
    struct model_writing w = { .run = a, .why = why };
    bool passes = false;
    judge_init(&w.check, a, why);
    enum shoal_err rc = generate(&w, &a->writer);
    if (rc == SHOAL_OK) {
        rc = judge_conclude(&w.check, &passes);
    }
    judge_release(&w.check);
    if (rc == SHOAL_OK && !a->stopped && a->model_trouble.code == SHOAL_OK) {
        rollout_trial_note_answer(a->models, &a->plan->targets[a->plan->at], passes);
    }
    return rc;
}
