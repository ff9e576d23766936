/* What a language model says, sentence by sentence as far as a passage bears it out. */
#include "server/models/metered.h"
#include "server/rag/answer/answer_run.h"
#include "server/rag/answer/candidate.h"
#include "server/rag/answer/prompt.h"
#include "server/rag/answer/verify.h"
#include "server/rag/retrieve/ranking.h"
#include "text/sentence.h"

#include <math.h>
#include <string.h>

/* A model with fewer parameters answers worse than the passages' own sentences do. */
#define LARGE_PARAMETERS 1000000000u
/* The model gets what this machine reads in so long. */
#define AUTO_READ_MS 5000u
#define THOROUGH_READ_MS 20000u
#define CHECK_ARENA_MAX (16u << 20)

/* A provider that does not tell the size of its model has a large one. */
static uint64_t parameters_of(const struct served_model *model)
{
    const bool is_unknown = model->parameters == 0 && model->provider[0] != '\0';
    return is_unknown ? LARGE_PARAMETERS : model->parameters;
}

/* The default generator is the operator's choice. Only one of the cluster's own takes its place. */
static void take_largest(const struct answer_run *a, struct served_model *best)
{
    const size_t max = model_router_list_max(a->models);
    struct served_model *list = arena_array(a->ctx->arena, max, sizeof(*list));
    const size_t len = list == NULL ? 0 : model_router_list(a->models, list, max);
    for (size_t i = 0; i < len && best->provider[0] == '\0'; i++) {
        if (list[i].kind == MODEL_GENERATOR && list[i].provider[0] == '\0' &&
            list[i].fetch[0] == '\0' && list[i].parameters > best->parameters) {
            *best = list[i];
        }
    }
}

bool answer__choose_writer(struct answer_run *a)
{
    struct served_model *out = &a->writer;
    const struct slice any = { NULL, 0 };
    if (a->request->effort == ASK_EFFORT_QUICK ||
        model_router_find(a->models, MODEL_GENERATOR, any, out, NULL) != SHOAL_OK) {
        return false;
    }
    if (a->request->effort == ASK_EFFORT_AUTO) {
        return parameters_of(out) >= LARGE_PARAMETERS;
    }
    take_largest(a, out);
    return true;
}

struct model_writing {
    struct answer_run *run;
    size_t passages_len; /* The model has read the first so many of the draft's. */
    struct buf written;
    size_t judged;   /* bytes of what is written */
    size_t left_out; /* sentences */
    float support;   /* the least of a sentence that was said */
    enum shoal_err rc;
    struct errbuf *why;
};

/* --- sentences -------------------------------------------------------------------------------- */

static enum shoal_err say_sentence(struct model_writing *w, struct slice text,
                                   const struct verification *ground)
{
    struct answer_run *a = w->run;
    struct answer *out = a->out;
    const size_t begin = a->text.len + (a->text.len > 0);
    struct slice spaced = text;
    if (out->sentences_len == ANSWER_SENTENCES_MAX) {
        w->left_out++;
        return SHOAL_OK;
    }
    if (a->text.len > 0) {
        struct buf joined;
        buf_init(&joined, text.len + 1);
        (void)buf_append_char(&joined, ' ');
        (void)buf_append_slice(&joined, text);
        const enum shoal_err rc = buf_keep(&joined, a->ctx->arena, &spaced);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    out->sentences[out->sentences_len++] = (struct answer_sentence){
        .begin = begin,
        .end = begin + text.len,
        .citation = ground->passage,
        .supported = ground->finding == FINDING_ENTAILED,
        .support = ground->support,
        .quote = ground->quote,
    };
    w->support = fminf(w->support, ground->support);
    return answer__say(a, spaced);
}

static bool begins_with(struct slice text, const char *words)
{
    return text.data != NULL && text.len >= strlen(words) &&
           memcmp(text.data, words, strlen(words)) == 0;
}

/* Returns the sentence without a "Yes" or "No" before it, which claims nothing by itself. */
static struct slice claim_of(struct slice sentence)
{
    static const char *const openings[] = { "Yes.", "Yes,", "No.", "No," };
    for (size_t i = 0; i < sizeof(openings) / sizeof(openings[0]); i++) {
        if (begins_with(sentence, openings[i])) {
            const size_t len = strlen(openings[i]);
            return slice_make(sentence.data + len, sentence.len - len);
        }
    }
    return sentence;
}

static enum shoal_err judge_sentence(struct model_writing *w, struct slice sentence)
{
    const struct answer_run *a = w->run;
    struct arena arena;
    struct query_context ctx = *a->ctx;
    struct verification ground;
    arena_init(&arena, CHECK_ARENA_MAX);
    ctx.arena = &arena;
    const struct verify_request request = { .models = a->models,
                                            .ctx = &ctx,
                                            .question = a->question,
                                            .passages = a->draft.passages->list,
                                            .passages_len = w->passages_len,
                                            .sentence = claim_of(sentence) };
    const enum shoal_err rc = verify_sentence(&request, &ground, w->why);
    arena_release(&arena);
    /* What the entailment model has not confirmed does not push a draft aside that would do. */
    const bool must_be_entailed = ground.is_judged && a->out->sentences_len == 0 &&
                                  a->draft.confidence >= calibration.fitted.answer_min;
    if (rc != SHOAL_OK ||
        ground.finding < (must_be_entailed ? FINDING_ENTAILED : FINDING_PLAUSIBLE)) {
        w->left_out++;
        return rc;
    }
    return say_sentence(w, sentence, &ground);
}

/* Says the sentences that hold. One is whole when another follows, or at the end. A bare "Yes." is
 * judged with the sentence behind it. */
static enum shoal_err judge_written(struct model_writing *w, bool at_end)
{
    char refusal[] = ASK_ABSTAIN_TEXT;
    refusal[sizeof(refusal) - 2] = '\0'; /* It may go on without its full stop. */
    for (;;) {
        const struct slice rest = buf_part(&w->written, w->judged, w->written.len - w->judged);
        struct sentence_iter it = sentence_iter(rest);
        struct sentence s;
        struct sentence next;
        if (!sentence_next(&it, &s)) {
            return SHOAL_OK;
        }
        if (claim_of(slice_make(rest.data + s.begin, s.end - s.begin)).len == 0 &&
            sentence_next(&it, &next)) {
            s.end = next.end;
        }
        if (!at_end && !sentence_next(&it, &next)) {
            return SHOAL_OK;
        }
        const struct slice sentence = slice_make(rest.data + s.begin, s.end - s.begin);
        w->judged += s.end;
        if (begins_with(sentence, refusal)) {
            w->run->model_refuses = w->run->out->sentences_len == 0;
        }
        const bool is_skipped = w->run->model_refuses || begins_with(sentence, refusal);
        const enum shoal_err rc = is_skipped ? SHOAL_OK : judge_sentence(w, sentence);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
}

static bool on_piece(void *arg, struct slice piece)
{
    struct model_writing *w = arg;
    w->rc = buf_append_slice(&w->written, piece);
    w->rc = w->rc == SHOAL_OK ? judge_written(w, false) : w->rc;
    return w->rc == SHOAL_OK && !w->run->stopped;
}

static bool is_gone(void *arg)
{
    struct answer_run *a = ((struct model_writing *)arg)->run;
    a->stopped = a->stopped || a->listener->is_gone(a->listener->arg);
    return a->stopped;
}

/* --- the whole -------------------------------------------------------------------------------- */

static enum shoal_err build_prompt(const struct answer_run *a, const struct served_model *model,
                                   struct prompt *out, struct errbuf *why)
{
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
        .history = a->request->history,
        .history_len = a->request->history_len,
        .passages = list,
        .passages_len = found->len,
        .model = { .context_tokens = model->context,
                   .read_tokens_per_s = model->read_tokens_per_s },
        .read_ms = is_thorough ? THOROUGH_READ_MS : AUTO_READ_MS,
        .answer_tokens_max = a->request->max_tokens,
    };
    return prompt_build(&config, a->ctx->arena, out, why);
}

/* The text is as likely right as it is borne out and answers the question. */
static enum shoal_err set_confidence(const struct model_writing *w)
{
    struct answer_run *a = w->run;
    const struct passages *found = a->draft.passages;
    const struct slice text = buf_slice(&a->text);
    const struct ranking_texts request = { a->question, found->is_english, &text, 1, 0 };
    float answers = found->list[a->out->sentences[0].citation].relevance;
    float logit = 0;
    enum shoal_err rc = SHOAL_OK;
    if (found->is_scored) {
        rc = ranking_score(a->models, a->ctx, &request, &logit, NULL, w->why);
        answers = rc == SHOAL_OK ? ranking_relevance(logit) : answers;
    }
    a->out->confidence = answers * w->support;
    a->out->is_generated = true;
    a->draft.cited_len = w->passages_len;
    return candidates_can_do_without(rc, w->why) ? SHOAL_OK : rc;
}

static enum shoal_err generate(struct model_writing *w, const struct served_model *model)
{
    struct answer_run *a = w->run;
    struct prompt prompt;
    const uint64_t begun_ns = answer__now_ns(a);
    enum shoal_err rc = build_prompt(a, model, &prompt, w->why);
    a->out->prompt_ns = answer__now_ns(a) - begun_ns;
    if (rc != SHOAL_OK) {
        return rc;
    }
    w->passages_len = prompt.used_len;
    const struct generator_request chat = { .messages = prompt.messages,
                                            .messages_len = prompt.messages_len,
                                            .messages_constant = prompt.messages_constant,
                                            .max_tokens = prompt.max_tokens,
                                            .temperature = a->request->temperature,
                                            .seed = a->request->seed };
    const struct generate_listener listener = { .piece = on_piece, .is_gone = is_gone, .arg = w };
    const bool is_own = model->provider[0] == '\0' && a->request->effort == ASK_EFFORT_THOROUGH;
    rc = metered_chat(a->models, a->ctx, slice_from_str(is_own ? model->name : ""), &chat,
                      &listener, &a->out->generation, w->why);
    if (rc == SHOAL_EUNAVAILABLE && a->out->generation.is_at_provider &&
        a->out->sentences_len == 0) {
        (void)err_set(&a->model_trouble, rc, "%s", err_why(w->why, rc));
        err_clear(w->why);
        return w->rc; /* The passages speak for themselves, and a note says why. */
    }
    if (w->rc != SHOAL_OK || rc != SHOAL_OK || a->stopped) {
        return w->rc != SHOAL_OK ? w->rc : rc;
    }
    return judge_written(w, true);
}

enum shoal_err answer__write(struct answer_run *a, struct errbuf *why)
{
    const struct served_model *model = &a->writer;
    struct model_writing w = { .run = a, .support = 1, .why = why };
    buf_init(&w.written, ANSWER_BYTES_MAX);
    enum shoal_err rc = generate(&w, model);
    if (rc == SHOAL_OK && a->out->sentences_len > 0) {
        rc = set_confidence(&w);
    }
    (void)answer__trace(a, ANSWER_STEP_WRITE,
                        "%s read %zu passages; %zu sentences were left out of: %.*s", model->name,
                        w.passages_len, w.left_out, (int)w.written.len,
                        w.written.len > 0 ? w.written.data : "");
    buf_release(&w.written);
    return rc;
}
