/* Has a language model write the answer. judge.h judges what it writes.
 * A capable model may take several rounds (tool_loop.h). */
#include "base/err_cause.h"
#include "limit/budget.h"
#include "models/routing/alias_chat.h"
#include "models/routing/rollout_trial.h"
#include "rag/ask/answer_run.h"
#include "rag/ask/judge.h"
#include "rag/ask/tool_loop.h"
#include "rag/ask/write_query.h"

#include <inttypes.h>
#include <string.h>

/* A model leaves this share of the time, but no more than so long. */
#define SPARED_SHARE 4u
#define SPARED_NS_MAX UINT64_C(5000000000)
#define PREAMBLE_BYTES_MAX 400
#define CONTEXT_MIN 2048 /* A prompt that is refused as too long is not remade for less. */

struct model_writing {
    struct answer_run *run;
    struct judge check;
    enum shoal_err rc;
    struct errbuf *why;
    struct passages *found; /* The draft has these unless a model answers. */

    /* These are made for each model of the plan. */
    const struct alias_target *target;
    struct generator_request chat;
    struct tool_loop *loop; /* NULL: no request is made yet */

    /* These are of one round. */
    struct buf reply;
    size_t fed; /* bytes of the reply that the judge has got */
    struct tool_calls calls;
};

static enum shoal_err feed(struct model_writing *w, size_t end)
{
    const struct slice rest = buf_part(&w->reply, w->fed, end - w->fed);
    w->fed = end;
    w->check.passages_len = w->loop != NULL ? w->loop->sources.context.passages.len : 0;
    return rest.len > 0 ? judge_feed(&w->check, rest) : SHOAL_OK;
}

/* Models announce their calls, which is no part of the answer. So a text is held back until it
 * cites or is long. JSON may be a call itself, and is held back to its end. */
static bool on_piece(void *arg, struct slice piece)
{
    struct model_writing *w = arg;
    w->rc = buf_append_slice(&w->reply, piece);
    const bool cites = piece.len > 0 && memchr(piece.data, ']', piece.len) != NULL;
    const bool has_tools = w->chat.tools.len > 0;
    const bool is_answer = !has_tools || w->fed > 0 || cites || w->reply.len > PREAMBLE_BYTES_MAX;
    if (w->rc == SHOAL_OK && is_answer) {
        w->rc = feed(w, has_tools ? tool_calls_find_bare(buf_slice(&w->reply)) : w->reply.len);
    }
    return w->rc == SHOAL_OK && !w->run->stopped && !w->check.is_over;
}

static bool on_call(void *arg, const struct tool_call_delta *delta)
{
    struct model_writing *w = arg;
    if (w->chat.tools.len > 0) {
        w->rc = tool_calls_add(&w->calls, delta, w->run->ctx->arena);
    }
    return w->rc == SHOAL_OK;
}

static bool is_gone(void *arg)
{
    return answer__is_gone(((struct model_writing *)arg)->run);
}

/* Makes the first request for run->writer. The arguments are as in struct tool_loop. */
static enum shoal_err begin(struct model_writing *w, uint64_t context, bool lacks_tools)
{
    struct answer_run *a = w->run;
    w->chat = (struct generator_request){ .temperature = a->request->temperature,
                                          .seed = a->request->seed };
    w->loop = NULL;
    a->lacks_turns = false;
    a->unread = 0;
    a->draft.passages = w->found;
    struct tool_loop *loop = arena_alloc(a->ctx->arena, sizeof(*loop));
    TRY_ALLOC(loop);
    *loop = (struct tool_loop){ a, &w->chat, context, .lacks_tools = lacks_tools };
    TRY(tool_loop_begin(loop, w->why));
    w->loop = loop;
    a->draft.passages = &loop->sources.context.passages;
    return SHOAL_OK;
}

/* Each model of an alias gets a request of its own size and kind. */
static enum shoal_err prepare(void *arg, struct errbuf *why)
{
    struct model_writing *w = arg;
    struct answer_run *a = w->run;
    const struct alias_target *t = &a->plan->targets[a->plan->at];
    const uint64_t begun_ns = answer__now_ns(a);
    struct served_model model;
    (void)why; /* It is w->why. */
    if (t == w->target) {
        return SHOAL_OK;
    }
    if (model_router_find(a->models, MODEL_GENERATOR, slice_from_str(t->model), &model, NULL) ==
            SHOAL_OK &&
        alias_plan_takes(a->plan, &model)) {
        a->writer = model;
    } else if (a->plan->alias[0] != '\0') {
        return SHOAL_OK; /* The alias passes it over, and tells why. */
    }
    w->target = t;
    const enum shoal_err rc = begin(w, 0, false);
    a->out->prompt_ns += answer__now_ns(a) - begun_ns;
    return rc;
}

/* Sends the request. The answer's statistics become those of all rounds. */
static enum shoal_err run_round(struct model_writing *w, const struct query_context *ctx)
{
    struct answer_run *a = w->run;
    struct generate_stats *g = &a->out->generation;
    const struct generate_stats before = *g;
    const struct generate_listener listener = {
        .piece = on_piece, .call = on_call, .is_gone = is_gone, .arg = w
    };
    buf_reset(&w->reply);
    w->fed = w->calls.len = 0;
    a->plan->prepare = prepare;
    a->plan->arg = w;
    const enum shoal_err rc = alias_chat(a->models, ctx, a->plan, &w->chat, &listener, g, w->why);
    a->plan->prepare = NULL;
    a->plan->arg = NULL;
    if (w->rc == SHOAL_OK) {
        w->rc = tool_calls_take_bare(&w->calls, &w->reply, &w->chat.tools, w->chat.messages_len,
                                     a->ctx->arena);
    }
    if (w->loop != NULL && g->prompt_tokens > w->loop->tokens) {
        w->loop->tokens = g->prompt_tokens;
    }
    g->prompt_tokens += before.prompt_tokens;
    g->cached_tokens += before.cached_tokens;
    g->generated_tokens += before.generated_tokens;
    g->first_token_ns += before.first_token_ns;
    g->total_ns += before.total_ns;
    return rc;
}

/* Begins anew after a refusal of the prompt's length or of its tools. Other errors are returned. */
static enum shoal_err begin_with_less(struct model_writing *w, enum shoal_err rc)
{
    struct answer_run *a = w->run;
    const struct tool_loop *l = w->loop;
    const char *cause = err_why(w->why, rc);
    const bool is_long = rc == SHOAL_ETOOBIG && l->context > CONTEXT_MIN;
    const bool is_invalid = rc == SHOAL_EINVAL && !err_has_cause(w->why, ERR_CAUSE_CONTENT_FILTER);
    const bool blames_tools = !is_long && w->chat.tools.len > 0 &&
                              (is_invalid || err_has_cause(w->why, ERR_CAUSE_TOOLS));
    if ((!is_long && !blames_tools) || w->check.written.len > 0) {
        return rc;
    }
    (void)answer__trace(a, ANSWER_STEP_TOOL, "asked again %s: %s",
                        is_long ? "with less text" : "without tools", cause);
    if (blames_tools) {
        (void)err_set(&a->tool_trouble, rc, "%s", cause);
    }
    err_clear(w->why);
    const uint64_t less = l->tokens < l->context / 2 ? l->tokens : l->context / 2;
    return is_long ? begin(w, less > CONTEXT_MIN ? less : CONTEXT_MIN, l->lacks_tools)
                   : begin(w, l->context, true);
}

static enum shoal_err advance(struct model_writing *w)
{
    struct answer_run *a = w->run;
    struct slice text;
    if (w->fed > 0) { /* Its citations hold only for this model's sources. */
        a->plan->len = a->plan->at + 1;
        w->rc = judge_feed(&w->check, SLICE_LIT("\n\n"));
    }
    const enum shoal_err rc = buf_keep(&w->reply, a->ctx->arena, &text);
    buf_init(&w->reply, ANSWER_BYTES_MAX);
    w->fed = 0;
    return rc == SHOAL_OK ? tool_loop_advance(w->loop, text, &w->calls) : rc;
}

static enum shoal_err converse(struct model_writing *w, const struct query_context *ctx)
{
    enum shoal_err rc = SHOAL_OK;
    while (rc == SHOAL_OK && w->rc == SHOAL_OK && !w->run->stopped) {
        rc = run_round(w, ctx);
        const struct slice held = buf_part(&w->reply, 0, w->fed > 0 ? 0 : w->reply.len);
        if (w->loop == NULL || w->rc != SHOAL_OK || w->check.is_over || w->run->stopped ||
            (rc == SHOAL_OK && !tool_loop_goes_on(w->loop, held, &w->calls))) {
            break;
        }
        rc = rc == SHOAL_OK ? advance(w) : begin_with_less(w, rc);
    }
    if (w->rc == SHOAL_OK && w->calls.len == 0) {
        w->rc = feed(w, w->reply.len);
    }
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
        (void)err_repeat(&a->model_trouble, rc, w->why);
        if (rc == SHOAL_ETIMEOUT && a->writer.provider[0] == '\0') {
            (void)err_set(&a->model_trouble, rc, "%s needs longer than the request's timeout",
                          a->writer.name);
        }
        budget_forget_refusal(a->ctx->budget);
        err_clear(w->why);
    }
    if (rc != SHOAL_OK || is_filtered) {
        memcpy(g->finish, "stop", sizeof("stop"));
    }
    const enum shoal_err judged = judge_end(&w->check, rc != SHOAL_OK || is_cut || is_filtered);
    if (is_filtered) {
        (void)err_set(&a->text_trouble, SHOAL_EDENIED,
                      "the content filter of provider %s has stopped %s", g->place, g->model);
    } else if (is_cut && !w->check.is_over && a->text.len == 0) {
        (void)err_set(&a->text_trouble, SHOAL_ETOOBIG,
                      "%s at provider %s has reached its limit after %" PRIu64
                      " tokens, thoughts included, without a whole sentence",
                      g->model, g->place, g->generated_tokens);
    } else if (w->check.written.len == 0 || w->reply.len == 0) {
        (void)err_set(&a->text_trouble, SHOAL_EPROTO, "%s at provider %s has sent an empty text",
                      g->model, g->place);
    }
    return judged;
}

/* Returns the request's context, with the deadline of the model. */
static struct query_context context_of_writer(const struct answer_run *a)
{
    struct query_context ctx = *a->ctx;
    const uint64_t begun_ns = answer__now_ns(a);
    if (begun_ns < ctx.deadline_ns) {
        const uint64_t spared_ns = (ctx.deadline_ns - begun_ns) / SPARED_SHARE;
        ctx.deadline_ns -= spared_ns < SPARED_NS_MAX ? spared_ns : SPARED_NS_MAX;
    }
    return ctx;
}

static enum shoal_err generate(struct model_writing *w, const struct query_context *ctx)
{
    struct answer_run *a = w->run;
    const struct served_model *model = &a->writer;
    const bool is_optional = a->request->effort == ASK_EFFORT_AUTO;
    const enum shoal_err rc = converse(w, ctx);
    if (w->check.is_over) { /* The model was stopped here, and not canceled by the caller. */
        memcpy(a->out->generation.finish, "stop", sizeof("stop"));
    }
    if (w->rc != SHOAL_OK || a->stopped || query_forbids_fallback(a->ctx, rc, w->why)) {
        return w->rc != SHOAL_OK ? w->rc : rc;
    }
    const bool is_unreached = model->provider[0] != '\0' &&
                              (rc == SHOAL_EUNAVAILABLE || rc == SHOAL_ETOOBIG);
    /* A worker's failure is the request's only if its model was demanded, has taken no step and is
     * not just slow. */
    const bool is_spared = rc != SHOAL_OK &&
                           (is_optional || rc == SHOAL_ETIMEOUT ||
                            (a->request->instructions.len > 0 && answer_draft_answers(&a->draft)) ||
                            (w->loop != NULL && w->loop->rounds > 0));
    if ((a->out->generation.is_at_provider || is_unreached || is_spared) && rc != SHOAL_ENOMEM &&
        rc != SHOAL_ECANCELED) {
        return end_at_provider(w, rc);
    }
    if (rc == SHOAL_OK && w->check.written.len == 0) {
        (void)err_set(&a->text_trouble, SHOAL_EPROTO, "%s has written no text", model->name);
    }
    return rc == SHOAL_OK ? judge_end(&w->check, false) : rc;
}

/* Makes the model's sources the answer's passages. */
static void show_context(struct answer_run *a, struct sources *s)
{
    s->context.passages.backlog = a->out->passages.backlog;
    a->out->passages = s->context.passages;
    a->out->has_new_passages = true;
}

/* Has the answer cite them. Nothing checks that a query means what was
 * asked, or that a conflict was rightly decided, so neither is verified. */
static void adopt_sources(struct answer_run *a, struct sources *s)
{
    struct answer *out = a->out;
    const struct passage *list = s->context.passages.list;
    bool is_doubtful = a->draft.is_conflict;
    bool has_two_sides = false;
    a->sources = s;
    a->draft.cited_len = sources_mark_cited(s);
    for (size_t i = 0; i < a->draft.cited_len; i++) {
        is_doubtful |= !list[i].is_uncited && s->is_doubtful[i];
        has_two_sides |= !list[i].is_uncited &&
                         !passages_share_document(&list[i], &list[out->sentences[0].citation]);
    }
    a->draft.is_conflict &= has_two_sides;
    if (is_doubtful && out->confidence > calibration_unverified_max()) {
        out->confidence = calibration_unverified_max();
    }
    show_context(a, s);
}

static enum shoal_err write_from_passages(struct answer_run *a, const struct query_context *ctx,
                                          struct errbuf *why)
{
    struct model_writing w = { .run = a, .why = why, .found = a->draft.passages };
    bool passes = false;
    judge_init(&w.check, a, why);
    buf_init(&w.reply, ANSWER_BYTES_MAX);
    enum shoal_err rc = generate(&w, ctx);
    if (rc == SHOAL_OK) {
        rc = judge_conclude(&w.check, &passes);
    }
    if (w.loop != NULL && a->out->is_generated) {
        adopt_sources(a, &w.loop->sources);
    } else {
        a->draft.passages = w.found;
    }
    if (rc == SHOAL_OK && w.loop != NULL && !a->out->is_generated &&
        a->draft.confidence < a->draft_min) {
        rc = tool_loop_add_spared(w.loop);
        show_context(a, &w.loop->sources);
    }
    buf_release(&w.reply);
    judge_release(&w.check);
    if (rc == SHOAL_OK && !a->stopped && a->model_trouble.code == SHOAL_OK) {
        rollout_trial_note_answer(a->models, &a->plan->targets[a->plan->at], passes);
    }
    return rc;
}

/* A trusted model has SQL among its tools, and rows would follow no instructions. */
enum shoal_err answer__write(struct answer_run *a, struct errbuf *why)
{
    const struct query_context ctx = context_of_writer(a);
    if (a->table.series.len > 0 && !a->has_several && a->request->instructions.len == 0 &&
        !answer__is_trusted(&a->writer)) {
        struct sources *rows = arena_array(a->ctx->arena, 1, sizeof(*rows));
        TRY_ALLOC(rows);
        TRY(write_query(a, &ctx, rows, why));
        if (a->out->is_generated) {
            a->draft.passages = &rows->context.passages;
            adopt_sources(a, rows);
        }
    }
    return a->out->is_generated || a->stopped ? SHOAL_OK : write_from_passages(a, &ctx, why);
}
