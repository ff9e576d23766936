/* What a language model says, sentence by sentence as far as a passage bears it out. Its first
 * sentence is the answer, so the model is stopped if that one does not hold. */
#include "server/models/routing/alias_chat.h"
#include "server/models/routing/rollout_trial.h"
#include "server/rag/answer/answer_run.h"
#include "server/rag/answer/phrase.h"
#include "server/rag/answer/prompt.h"
#include "server/rag/answer/quote.h"
#include "server/rag/answer/verify.h"
#include "text/sentence.h"
#include "text/utf8.h"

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
#define REFUSAL_BYTES_MAX 160 /* A refusal is told by its beginning. */
#define APOLOGY_WORDS_MAX 4   /* "I am sorry," has so many, with its comma. */
#define CHECK_ARENA_MAX (16u << 20)

static const char denials[] =
    "say|mention|mentioned|provide|provided|specify|specified|contain|contained|state|stated";
static const char determiners[] = "the|this|these|those|provided|given|in|,";

struct model_writing {
    struct answer_run *run;
    size_t passages_len; /* The model has read the first so many of the draft's. */
    bool is_yes_no;
    bool is_over; /* Nothing more of what it writes is wanted. */
    struct buf written;
    size_t judged;   /* bytes of what is written */
    size_t left_out; /* sentences */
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
    return answer__say(a, spaced);
}

static bool begins_with(struct slice text, const char *words)
{
    return text.data != NULL && text.len >= strlen(words) &&
           memcmp(text.data, words, strlen(words)) == 0;
}

const char *answer__opening_of(struct slice sentence)
{
    if (begins_with(sentence, "Yes.") || begins_with(sentence, "Yes,")) {
        return "Yes.";
    }
    return begins_with(sentence, "No.") || begins_with(sentence, "No,") ? "No." : NULL;
}

/* Returns the sentence without a "Yes" or "No" before it, which claims nothing by itself. */
static struct slice claim_of(struct slice sentence)
{
    const char *opening = answer__opening_of(sentence);
    const size_t len = opening == NULL ? 0 : strlen(opening);
    return slice_make(sentence.data + len, sentence.len - len);
}

/* Models put the refusal that they are told to use into words of their own, within one clause. But
 * "the exported document" is none of the passages, and "The fee is 40 euros, but they do not say
 * for what" answers. */
static bool is_refusal(struct slice sentence)
{
    struct phrase_words words;
    bool denies = false;
    bool means_passages = false;
    sentence.len = utf8_cut(sentence, REFUSAL_BYTES_MAX);
    const size_t len = phrase__split(sentence, &words) ? words.len : 0;
    for (size_t at = 0; at < len && !(denies && means_passages); at++) {
        if (at > APOLOGY_WORDS_MAX && phrase__has_at("but|though|although", &words, at)) {
            break;
        }
        if (phrase__has_at(",", &words, at)) {
            denies = means_passages = false;
        }
        denies |= phrase__has_at("not", &words, at) && phrase__has_at(denials, &words, at + 1);
        means_passages |= phrase__has_at("document|documents|passage|passages", &words, at) &&
                          (at == 0 || phrase__has_at(determiners, &words, at - 1));
    }
    return denies && means_passages;
}

static bool is_only_marks(struct slice text)
{
    for (size_t i = 0; i < text.len; i++) {
        if (strchr("[]0123456789,. \n", text.data[i]) == NULL) {
            return false;
        }
    }
    return text.len == 0 || memchr(text.data, '[', text.len) != NULL;
}

/* A large model is assumed to tell yes from no better than the small ones, even where its reasons
 * do not hold. Then its word is said with the sentence that the draft has. */
static enum shoal_err say_opening(struct model_writing *w, const char *opening)
{
    const struct answer_run *a = w->run;
    const struct verification ground = { .finding = FINDING_PLAUSIBLE,
                                         .support = calibration.support.entailed_min,
                                         .passage = a->draft.sentences[0].citation,
                                         .quote = a->draft.sentences[0].quote };
    struct slice said;
    struct buf text;
    buf_init(&text, ANSWER_BYTES_MAX);
    (void)buf_printf(&text, "%s ", opening);
    quote_put_line(ground.quote, &text);
    const enum shoal_err rc = buf_keep(&text, a->ctx->arena, &said);
    return rc == SHOAL_OK ? say_sentence(w, said, &ground) : rc;
}

static enum shoal_err judge_sentence(struct model_writing *w, struct slice sentence)
{
    const struct answer_run *a = w->run;
    struct arena arena;
    struct query_context ctx = *a->ctx;
    struct verification ground;
    arena_init(&arena, CHECK_ARENA_MAX);
    ctx.arena = &arena;
    const enum writer_class writer = answer__writer_class(a);
    const struct verify_request request = { .models = a->models,
                                            .ctx = &ctx,
                                            .question = a->question,
                                            .passages = a->draft.passages->list,
                                            .passages_len = w->passages_len,
                                            .sentence = claim_of(sentence),
                                            .is_trusted = writer == WRITER_TRUSTED };
    const enum shoal_err rc = verify_sentence(&request, &ground, w->why);
    arena_release(&arena);
    /* Only a trusted model pushes a draft aside that would do, without being confirmed. */
    const bool is_first = a->out->sentences_len == 0;
    const bool must_be_entailed = ground.is_judged && is_first && writer != WRITER_TRUSTED &&
                                  a->draft.confidence >= calibration.fitted.answer_min;
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (ground.finding >= (must_be_entailed ? FINDING_ENTAILED : FINDING_PLAUSIBLE)) {
        return say_sentence(w, sentence, &ground);
    }
    w->left_out++;
    w->is_over = is_first;
    const bool decides = is_first && w->is_yes_no && answer__opening_of(sentence) != NULL &&
                         a->draft.step == ANSWER_STEP_ENTAIL && writer != WRITER_SMALL &&
                         ground.finding != FINDING_CONTRADICTED;
    return decides ? say_opening(w, answer__opening_of(sentence)) : SHOAL_OK;
}

/* A draft must be likelier to stand against a model that has found no answer. But "No, the
 * documents do not say so" speaks no more against it than for it, and nor does a refusal of one
 * question among several. */
static void take_refusal(struct model_writing *w, struct slice sentence)
{
    struct answer_run *a = w->run;
    const float verified = calibration.fitted.verified_min;
    a->lacks_some = a->has_several;
    w->is_over = a->out->sentences_len == 0 && !a->has_several;
    if (w->is_over && !(w->is_yes_no && answer__opening_of(sentence) != NULL)) {
        a->draft_min = answer__writer_class(a) == WRITER_TRUSTED
                           ? verified
                           : (calibration.fitted.answer_min + verified) / 2;
    }
}

/* Says the sentences that hold. One is whole when another follows, or at the end. A bare "Yes." is
 * judged with the sentence behind it, and a citation with the one before it. */
static enum shoal_err judge_written(struct model_writing *w, bool at_end)
{
    while (!w->is_over) {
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
        if (!at_end && (!sentence_next(&it, &next) ||
                        is_only_marks(slice_make(rest.data + next.begin, rest.len - next.begin)))) {
            return SHOAL_OK;
        }
        const struct slice sentence = slice_make(rest.data + s.begin, s.end - s.begin);
        w->judged += s.end;
        if (is_refusal(sentence)) {
            take_refusal(w, sentence);
            continue;
        }
        const enum shoal_err rc = is_only_marks(sentence) ? SHOAL_OK : judge_sentence(w, sentence);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return SHOAL_OK;
}

static bool on_piece(void *arg, struct slice piece)
{
    struct model_writing *w = arg;
    w->rc = buf_append_slice(&w->written, piece);
    w->rc = w->rc == SHOAL_OK ? judge_written(w, false) : w->rc;
    return w->rc == SHOAL_OK && !w->run->stopped && !w->is_over;
}

static bool is_gone(void *arg)
{
    struct answer_run *a = ((struct model_writing *)arg)->run;
    a->stopped = a->stopped || a->listener->is_gone(a->listener->arg);
    return a->stopped;
}

/* --- the whole -------------------------------------------------------------------------------- */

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

/* Says the sentences of a text that has broken off. Its last one is whole only if the splitter
 * would let another begin behind it. */
static enum shoal_err judge_broken(struct model_writing *w)
{
    const size_t len = w->written.len;
    enum shoal_err rc = buf_append_str(&w->written, " The");
    rc = rc == SHOAL_OK ? judge_written(w, false) : rc;
    w->written.len = len;
    return rc;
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
    const enum shoal_err judged = rc != SHOAL_OK          ? SHOAL_OK
                                  : is_cut || is_filtered ? judge_broken(w)
                                                          : judge_written(w, true);
    if (is_filtered) {
        (void)err_set(&a->text_trouble, SHOAL_EDENIED,
                      "the content filter of provider %s has stopped %s", g->place, g->model);
    } else if (is_cut && !w->is_over && a->out->sentences_len == 0) {
        (void)err_set(&a->text_trouble, SHOAL_ETOOBIG,
                      "%s at provider %s has reached its limit after %" PRIu64
                      " tokens, thoughts included, without a whole sentence",
                      g->model, g->place, g->generated_tokens);
    } else if (w->written.len == 0) {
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
    w->passages_len = prompt.used_len;
    const struct generator_request chat = { .messages = prompt.messages,
                                            .messages_len = prompt.messages_len,
                                            .messages_constant = prompt.messages_constant,
                                            .max_tokens = prompt.max_tokens,
                                            .temperature = a->request->temperature,
                                            .seed = a->request->seed };
    const struct generate_listener listener = { .piece = on_piece, .is_gone = is_gone, .arg = w };
    rc = alias_chat(a->models, &ctx, a->plan, &chat, &listener, &a->out->generation, w->why);
    if (w->is_over) { /* The model was stopped here, and not canceled by the caller. */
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
    return rc == SHOAL_OK ? judge_written(w, true) : rc;
}

enum shoal_err answer__write(struct answer_run *a, struct errbuf *why)
{
    const struct served_model *model = &a->writer;
    struct model_writing w = { .run = a, .why = why };
    struct slice asking;
    a->lacks_some = false;
    w.is_yes_no = !a->has_several && answer_kind_of(a->question, &asking) == ANSWER_KIND_YES_NO;
    buf_init(&w.written, ANSWER_BYTES_MAX);
    enum shoal_err rc = generate(&w, model);
    struct trace_step *entry = answer__trace(
        a, ANSWER_STEP_WRITE, "%s read %zu passages; %zu sentences were left out of: %.*s",
        model->name, w.passages_len, w.left_out, (int)w.written.len,
        w.written.len > 0 ? w.written.data : "");
    buf_release(&w.written);
    bool passes = false;
    if (rc == SHOAL_OK && a->out->sentences_len > 0) {
        a->out->is_generated = true;
        a->draft.cited_len = w.passages_len;
        a->lacks_some |= a->has_several && w.left_out > 0;
        a->has_left_out = w.left_out > 0;
        rc = answer__weigh_written(a, entry, &passes, why);
    }
    if (rc == SHOAL_OK && !a->stopped && a->model_trouble.code == SHOAL_OK) {
        rollout_trial_note_answer(a->models, &a->plan->targets[a->plan->at], passes);
    }
    return rc;
}
