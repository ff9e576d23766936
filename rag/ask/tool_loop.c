#include "rag/ask/tool_loop.h"

#include "base/err_cause.h"
#include "base/json/json_members.h"
#include "base/order.h"
#include "base/scope.h"
#include "limit/budget.h"
#include "models/routing/alias_plan.h"
#include "models/routing/model_price.h"
#include "rag/answer/prompt.h"
#include "text/clean.h"

#include <inttypes.h>

#define CONTEXT_UNKNOWN 16384
#define CONTEXT_FOR_TOOLS_MIN 4096
#define ANSWER_TOKENS_DEFAULT 2048
#define PORTION_MIN 900           /* So much may be read, however slow the machine is. */
#define FEW_TOKENS 500            /* These are about three chunks. */
#define CONTEXT_TOKENS_SHOWN 1000 /* if those bring no answer */
#define RESULT_TOKENS_MIN 256
#define MESSAGE_TOKENS 24   /* that a chat template adds */
#define HIT_TOKENS 500      /* A default limit leaves each hit so many, */
#define HIT_TOKENS_MAX 4000 /* and hits are not widened beyond this mean. */
#define HITS_DEFAULT_MAX 40 /* The other numbers of sources are left to the tools. */
#define RERANKED_HITS 8
#define HISTORY_MESSAGES_MAX 100
#define ROUND_CALLS_MAX 12

static const struct effort_bounds {
    uint32_t rounds, calls;
    uint64_t read_s;
    uint64_t tokens, trusted_tokens; /* of the first sources */
} bounds_by_effort[] = {
    [ASK_EFFORT_AUTO] = { 4, 8, 10, 2000, 16000 },
    [ASK_EFFORT_THOROUGH] = { 8, 20, 60, 4000, 48000 },
};

/* --- room ------------------------------------------------------------------------------------- */

static uint64_t minus(uint64_t a, uint64_t b)
{
    return a > b ? a - b : 0;
}

/* Returns how many tokens of prompts the caller's budgets of tokens and of money still pay for. */
static uint64_t affordable_tokens(const struct answer_run *a)
{
    const uint64_t tokens = budget_left(a->ctx->budget, LIMIT_PROMPT_TOKENS);
    const uint64_t money = budget_left(a->ctx->budget, LIMIT_MONEY);
    struct catalog_map *m = alias_plan_map(a->models);
    struct model_price price;
    const bool has_price = model_price_find(m, a->writer.name, a->writer.provider, &price, NULL) ==
                               SHOAL_OK &&
                           price.input > 0;
    catalog_map_unref(m);
    return has_price ? min_u64(tokens, money_add(0, money, MONEY_MILLION) / price.input) : tokens;
}

static uint64_t readable_tokens(const struct answer_run *a, uint64_t seconds)
{
    return a->writer.read_tokens_per_s == 0 ? UINT32_MAX : a->writer.read_tokens_per_s * seconds;
}

static uint64_t time_left_ns(const struct answer_run *a)
{
    return minus(a->ctx->deadline_ns, answer__now_ns(a));
}

/* Returns what the context has free. A tenth is kept back, since tokens are only estimated. */
static uint64_t free_tokens(const struct tool_loop *l)
{
    return minus(l->context - (l->context / 10), l->tokens + l->chat->max_tokens);
}

/* Returns by how much the next prompt may grow, if it may take this share of the budget. */
static uint64_t allowed_tokens(const struct tool_loop *l, uint64_t share)
{
    const struct answer_run *a = l->run;
    const uint64_t by_alias = a->plan->targets[a->plan->at].max_prompt_tokens;
    const uint64_t whole = min_u64(affordable_tokens(a) / share,
                                   by_alias > 0 ? by_alias : UINT32_MAX);
    return min_u64(minus(whole, l->tokens), readable_tokens(a, time_left_ns(a) / NS_PER_S / 2));
}

/* Returns which bound allows no further call, or NULL. */
static const char *reached_bound(const struct tool_loop *l)
{
    const struct answer_run *a = l->run;
    const struct effort_bounds *bounds = &bounds_by_effort[a->request->effort];
    if (l->rounds >= bounds->rounds || l->calls >= bounds->calls) {
        return "the calls that this effort allows";
    }
    if (free_tokens(l) < RESULT_TOKENS_MIN || l->sources.context.passages.len == PASSAGES_MAX) {
        return "its context";
    }
    if (l->chat->max_tokens <= l->answer_tokens / 2) {
        return "half of the tokens that it may write";
    }
    const bool is_late = time_left_ns(a) < (answer__now_ns(a) - a->start_ns) / 2;
    return is_late || allowed_tokens(l, 2) < RESULT_TOKENS_MIN ? "the time or the budget" : NULL;
}

/* --- messages --------------------------------------------------------------------------------- */

static void append(struct tool_loop *l, struct chat_message message)
{
    assert(l->chat->messages_len < GENERATOR_MESSAGES_MAX);
    l->messages[l->chat->messages_len++] = message;
    l->tokens += MESSAGE_TOKENS + prompt_count_tokens(message.content);
}

/* Releases `text`, which becomes the message's content. */
static enum shoal_err append_text(struct tool_loop *l, struct chat_message message,
                                  struct buf *text)
{
    const enum shoal_err rc = buf_keep(text, l->run->ctx->arena, &message.content);
    append(l, message);
    return rc;
}

static bool is_turn(const struct chat_message *m)
{
    return m->content.len > 0 && (slice_is(m->role, "user") || slice_is(m->role, "assistant"));
}

/* Appends the last turns that fit. Some providers want the user to speak first. */
static void append_history(struct tool_loop *l, uint64_t room)
{
    const struct ask_request *r = l->run->request;
    size_t first = r->history_len;
    uint64_t tokens = 0;
    for (size_t i = first; i-- > minus(r->history_len, HISTORY_MESSAGES_MAX);) {
        const struct chat_message *m = &r->history[i];
        tokens += is_turn(m) ? MESSAGE_TOKENS + min_u64(prompt_count_tokens(m->content), room / 2)
                             : 0;
        first = tokens <= room && slice_is(m->role, "user") ? i : first;
    }
    for (size_t i = 0; i < r->history_len; i++) {
        const struct chat_message *m = &r->history[i];
        const struct slice text = prompt_fit_tokens(m->content, room / 2);
        if (is_turn(m) && i >= first) {
            append(l, (struct chat_message){ .role = m->role, .content = text });
        }
        l->run->lacks_turns |= i < first ? slice_is(m->role, "user")
                                         : is_turn(m) && text.len < m->content.len;
    }
}

/* The draft's best passages come first. The rules may have narrowed their search, and this one is
 * held only to the request's filter. */
static enum shoal_err find_hits(const struct answer_run *a, size_t wanted, struct passages *hits,
                                struct errbuf *why)
{
    const struct passages_query q = { .text = a->question,
                                      .limit = (uint32_t)wanted,
                                      .filter = a->request->filter,
                                      .rerank = PASSAGES_RERANK_NOT,
                                      .tuning = a->request->tuning,
                                      .skips_parts = true };
    *hits = *a->draft.passages;
    hits->len = min_u64(
        hits->len,
        min_u64(wanted, max_u64(a->draft.cited_len, max_u64(a->request->limit, RERANKED_HITS))));
    if (hits->len == wanted) {
        return SHOAL_OK;
    }
    struct passages *more = arena_array(a->ctx->arena, 1, sizeof(*more));
    TRY_ALLOC(more);
    TRY(passages_find(a->gateway, a->collection, a->ctx, &q, more, why));
    for (size_t i = 0; i < more->len && hits->len < wanted; i++) {
        (void)passages_bring_forward(hits, hits->len, &more->list[i]);
    }
    return SHOAL_OK;
}

/* A rule may have read all rows or all files, which the passages do not show. */
static enum shoal_err add_draft(struct tool_loop *l)
{
    const struct answer_draft *d = &l->run->draft;
    if (!answer_draft_answers(d) ||
        (d->step != ANSWER_STEP_COMPUTE && d->step != ANSWER_STEP_FILES)) {
        return SHOAL_OK;
    }
    struct passage p = d->cited_len > 0 ? d->passages->list[0] : (struct passage){ .page = 0 };
    p.title = SLICE_LIT("Result of a program that may have misread the question");
    p.text = d->text;
    p.parts.list = NULL;
    p.blocks.len = p.spans.len = p.context.len = 0;
    p.begin = p.end = 0;
    l->sources.context.tokens_max += RESULT_TOKENS_MIN;
    l->sources.has_unconfirmed = d->sentences_len > 0 && d->sentences->cells.is_unconfirmed;
    return sources_add_text(&l->sources, p, d->confidence < calibration.fitted.verified_min);
}

/* Gives the request its other form. The last message begins with so many bytes of sources. */
static enum shoal_err offer_documents(struct tool_loop *l, size_t sources_len)
{
    const struct ask_request *r = l->run->request;
    struct arena *arena = l->run->ctx->arena;
    const size_t len = l->chat->messages_len - 1; /* without the system's */
    struct chat_message *messages = arena_array(arena, len, sizeof(*messages));
    struct slice *documents = arena_array(arena, PASSAGES_MAX, sizeof(*documents));
    TRY_ALLOC(messages);
    TRY_ALLOC(documents);
    memcpy(messages, l->messages + 1, len * sizeof(*messages));
    struct slice rest = slice_make(messages[len - 1].content.data, sources_len);
    size_t count = 0;
    while (count < PASSAGES_MAX && prompt_take_source(&rest, &documents[count])) {
        count++;
    }
    l->chat->grounded = (struct grounded_chat){ documents, count, messages, len,
                                                .is_short = r->instructions.len == 0 };
    struct buf text = buf_make(GENERATOR_PROMPT_BYTES_MAX);
    (void)buf_append_slice(&text, r->question);
    prompt_put_instructions(r->instructions, &text);
    return buf_keep(&text, arena, &messages[len - 1].content);
}

/* A small model errs less among few passages, and answers sooner. So it reads only the best ones,
 * unless the message wants more than one answer. */
static uint64_t tokens_to_read(const struct tool_loop *l, uint64_t portion)
{
    const struct answer_run *a = l->run;
    if (l->is_trusted || a->request->effort != ASK_EFFORT_AUTO || a->has_several ||
        a->message.is_free || l->hits->len == 0) {
        return portion;
    }
    const uint64_t best = prompt_count_tokens(l->hits->list[0].text);
    return min_u64(portion, max_u64(FEW_TOKENS, best + RESULT_TOKENS_MIN));
}

/* A limit that the request gives counts for more than the time that reading takes. */
static enum shoal_err append_question(struct tool_loop *l, uint64_t room)
{
    struct answer_run *a = l->run;
    const struct ask_request *r = a->request;
    struct context_text *s = &l->sources.context;
    const uint64_t portion = min_u64(l->portion, room);
    const size_t usual = l->is_trusted ? max_u64(r->limit, portion / HIT_TOKENS)
                                       : CONTEXT_HITS_FIRST;
    const size_t wanted = r->has_limit ? r->limit : min_u64(usual, HITS_DEFAULT_MAX);
    struct passages *hits = l->hits = arena_alloc(a->ctx->arena, sizeof(*hits));
    TRY_ALLOC(hits);
    TRY(find_hits(a, wanted, hits, s->why));
    s->passages = *hits;
    s->passages.len = 0;
    s->tokens_max = r->has_limit ? room : tokens_to_read(l, portion);
    l->spared_tokens = s->tokens_max < portion ? CONTEXT_TOKENS_SHOWN - FEW_TOKENS : 0;
    TRY(sources_add_hits(&l->sources, hits->list, hits->len,
                         min_u64(portion, wanted * HIT_TOKENS_MAX)));
    a->unread = r->has_limit ? s->left_out : 0;
    TRY(add_draft(l));
    if (s->passages.len == 0) {
        return err_set(s->why, SHOAL_EUNAVAILABLE, "there is no passage for it to read");
    }
    const enum prompt_form form = a->has_several ? PROMPT_SEVERAL : PROMPT_ONE;
    const size_t sources_len = s->out->len;
    prompt_put_question(r->question, a->message.is_free ? PROMPT_FREE : form, s->out);
    TRY(append_text(l, (struct chat_message){ .role = SLICE_LIT("user") }, s->out));
    (void)answer__trace(
        a, ANSWER_STEP_RETRIEVE,
        "%zu hits became %zu passages, and %zu found no room; the prompt has about %" PRIu64
        " of %" PRIu64 " tokens",
        hits->len, s->passages.len, s->left_out, l->tokens, l->context);
    return !l->is_trusted && !a->message.is_free ? offer_documents(l, sources_len) : SHOAL_OK;
}

static enum shoal_err append_instructions(struct tool_loop *l)
{
    const struct ask_request *r = l->run->request;
    struct chat_tools *tools = &l->chat->tools;
    if (l->is_trusted && !l->lacks_tools && l->context >= CONTEXT_FOR_TOOLS_MIN &&
        r->toolbox.list(r->toolbox.arg, tools) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < tools->len; i++) {
        l->tokens += prompt_count_tokens(tools->list[i].description) +
                     prompt_count_tokens(tools->list[i].parameters);
    }
    struct buf text;
    buf_init(&text, GENERATOR_PROMPT_BYTES_MAX);
    (void)buf_append_str(&text, prompt_instruction(tools->len > 0));
    l->chat->messages_constant = tools->len == 0 && r->instructions.len == 0;
    prompt_put_instructions(r->instructions, &text);
    return append_text(l, (struct chat_message){ .role = SLICE_LIT("system") }, &text);
}

enum shoal_err tool_loop_begin(struct tool_loop *l, struct errbuf *why)
{
    struct answer_run *a = l->run;
    const struct ask_request *r = a->request;
    const struct effort_bounds *bounds = &bounds_by_effort[r->effort];
    if (l->context == 0) {
        l->context = a->writer.context > 0 ? a->writer.context : CONTEXT_UNKNOWN;
    }
    l->is_trusted = answer__is_trusted(&a->writer);
    const uint64_t most = l->is_trusted ? bounds->trusted_tokens : bounds->tokens;
    l->portion = max_u64(PORTION_MIN, min_u64(most, readable_tokens(a, bounds->read_s)));
    const uint64_t usual = l->is_trusted ? ANSWER_TOKENS_DEFAULT : PROMPT_WRITER_TOKENS_DEFAULT;
    l->answer_tokens = (uint32_t)(r->max_tokens > 0
                                      ? min_u64(r->max_tokens, l->context / 2)
                                      : min_u64(min_u64(usual, l->context / 4), r->tokens_allowed));
    l->chat->messages = l->messages;
    l->chat->max_tokens = l->answer_tokens;
    l->chat->tenant = r->cache_key;
    TRY(append_instructions(l));
    const uint64_t allowed = max_u64(PORTION_MIN, allowed_tokens(l, 4));
    append_history(l, min_u64(min_u64(l->portion, allowed), free_tokens(l) / 3));
    const uint64_t room = minus(free_tokens(l), prompt_count_tokens(r->question));
    if (room < RESULT_TOKENS_MIN) {
        return err_set(why, SHOAL_ETOOBIG,
                       "the question, the instructions and the answer leave no room for a passage "
                       "in the model's context of %" PRIu64 " tokens",
                       l->context);
    }
    SCOPED(buf_release) struct buf text = buf_make(GENERATOR_PROMPT_BYTES_MAX);
    sources_init(&l->sources, a, why);
    l->sources.context.out = &text;
    const enum shoal_err rc = append_question(
        l, min_u64(allowed, l->chat->tools.len > 0 ? room * 2 / 3 : room));
    l->sources.context.out = NULL;
    return rc;
}

enum shoal_err tool_loop_add_spared(struct tool_loop *l)
{
    struct context_text *s = &l->sources.context;
    if (l->spared_tokens == 0) {
        return SHOAL_OK;
    }
    SCOPED(buf_release) struct buf unread = buf_make(GENERATOR_PROMPT_BYTES_MAX);
    s->out = &unread;
    s->tokens_max = l->spared_tokens;
    const enum shoal_err rc = sources_add_hits(&l->sources, l->hits->list, l->hits->len, 0);
    s->out = NULL;
    return rc;
}

/* --- rounds ----------------------------------------------------------------------------------- */

/* Appends the result to l->sources.context.out. */
static enum shoal_err run_call(struct tool_loop *l, const struct tool_call *call)
{
    struct answer_run *a = l->run;
    const struct ask_request *r = a->request;
    struct context_text *s = &l->sources.context;
    const size_t known = s->passages.len;
    struct tool_result result = { .cost = 0 };
    s->left_out = 0;
    s->tokens_max = min_u64(max_u64(PORTION_MIN, l->portion / 4),
                            min_u64(free_tokens(l), allowed_tokens(l, 2)));
    const struct tool_bounds bounds = { .hits = (uint32_t)min_u64(r->limit, RERANKED_HITS),
                                        .tokens = (uint32_t)s->tokens_max,
                                        .deadline_ns = answer__now_ns(a) + (time_left_ns(a) / 2) };
    l->calls++;
    answer__emit(a, (struct answer_event){ .kind = ANSWER_TOOL, .call = *call });
    enum shoal_err rc = r->toolbox.call(r->toolbox.arg, call, bounds, &result, s->why);
    a->out->cost += result.cost;
    if (rc == SHOAL_OK) {
        rc = sources_add_result(&l->sources, call, &result);
    }
    if (query_lacks_model(a->ctx, rc, s->why)) {
        return rc;
    }
    /* A tool that is only slow has failed by its own deadline, and the answer goes on. */
    if (rc != SHOAL_ETIMEOUT && query_lacks_shard(rc, s->why) && a->ctx->partial == NULL) {
        return rc;
    }
    (void)answer__trace(a, ANSWER_STEP_TOOL, "%s %s: %zu new passages%s%s", call->name.data,
                        call->arguments.data, s->passages.len - known, rc == SHOAL_OK ? "" : "; ",
                        rc == SHOAL_OK ? "" : err_why(s->why, rc));
    if (rc != SHOAL_OK) {
        /* An operation's error may name any document, table or column. */
        a->out->provenance.covers_all |= result.evidence != EVIDENCE_NONE;
        (void)buf_append_str(s->out, "Error: ");
        clean_line(slice_from_str(err_why(s->why, rc)), s->out);
    } else if (s->left_out > 0) {
        (void)buf_printf(s->out, "%zu more results have found no room.", s->left_out);
    } else if (s->out->len == 0) {
        (void)buf_append_str(s->out, PROMPT_NOTHING_FOUND);
    }
    /* The model can mend its arguments. The user is told of any other failure. */
    if (rc != SHOAL_OK && rc != SHOAL_EINVAL && rc != SHOAL_EPARSE && rc != SHOAL_EVALIDATION &&
        rc != SHOAL_ENOTFOUND) {
        (void)err_repeat(&a->tool_trouble, rc, s->why);
    }
    err_clear(s->why);
    return rc == SHOAL_ENOMEM ? rc : SHOAL_OK;
}

static enum shoal_err answer_call(struct tool_loop *l, struct tool_call *call)
{
    const char *bound = reached_bound(l);
    enum shoal_err rc = SHOAL_OK;
    struct buf text;
    buf_init(&text, GENERATOR_PROMPT_BYTES_MAX);
    if (bound != NULL) {
        (void)err_set(&l->run->tool_trouble, SHOAL_ELIMITED, "it has used up %s", bound);
        l->is_closed = true;
    }
    if (l->is_closed) {
        (void)buf_append_str(&text, PROMPT_NO_MORE_CALLS);
    } else {
        l->sources.context.out = &text;
        rc = run_call(l, call);
        l->sources.context.out = NULL;
    }
    /* Servers refuse a conversation that has arguments of any other form. */
    call->arguments = json_parses_as_object(call->arguments) ? call->arguments : SLICE_LIT("{}");
    const struct chat_message result = { .role = SLICE_LIT("tool"),
                                         .tool_call_id = call->id,
                                         .tool_name = call->name };
    const enum shoal_err appended = append_text(l, result, &text);
    return rc != SHOAL_OK ? rc : appended;
}

bool tool_loop_goes_on(const struct tool_loop *l, struct slice text, const struct tool_calls *calls)
{
    return calls->len > 0 || (l->rounds == 0 && l->chat->tools.len > 0 && text.len > 0 &&
                              prompt_has_refusal(text) && reached_bound(l) == NULL);
}

enum shoal_err tool_loop_advance(struct tool_loop *l, struct slice text, struct tool_calls *calls)
{
    const struct answer_run *a = l->run;
    const struct generate_stats *g = &a->out->generation;
    struct generator_request *chat = l->chat;
    uint64_t written = prompt_count_tokens(text);
    calls->len = min_u64(calls->len, ROUND_CALLS_MAX);
    for (size_t i = 0; i < calls->len; i++) {
        written += prompt_count_tokens(calls->list[i].arguments);
    }
    if (!g->is_at_provider) {
        written = minus(g->generated_tokens, l->answer_tokens - chat->max_tokens);
    }
    /* A provider's thoughts count for the budget, but not for max_tokens. */
    chat->max_tokens = (uint32_t)min_u64(minus(chat->max_tokens, written),
                                         minus(a->request->tokens_allowed, g->generated_tokens));
    if (chat->tools.choice == TOOL_CHOICE_NONE || chat->max_tokens == 0) {
        return err_set(l->sources.context.why, SHOAL_EPROTO,
                       "%s has called tools up to its limit, and has not answered", g->model);
    }
    l->tokens += written;
    append(l, (struct chat_message){ .role = SLICE_LIT("assistant"),
                                     .content = text,
                                     .tool_calls = calls->list,
                                     .tool_calls_len = calls->len });
    const bool was_closed = l->is_closed;
    enum shoal_err rc = SHOAL_OK;
    for (size_t i = 0; i < calls->len && rc == SHOAL_OK && !a->stopped; i++) {
        rc = answer_call(l, &calls->list[i]);
    }
    l->rounds++;
    /* A worker's prompt changes when calls are forbidden, so its model is first only told. */
    chat->tools.choice = was_closed || (l->is_closed && g->is_at_provider) ? TOOL_CHOICE_NONE
                                                                           : TOOL_CHOICE_AUTO;
    if (calls->len == 0) {
        append(l, (struct chat_message){ .role = SLICE_LIT("user"),
                                         .content = SLICE_LIT(PROMPT_SEARCH_FIRST) });
        /* Not every provider takes this choice. */
        chat->tools.choice = g->is_at_provider ? TOOL_CHOICE_AUTO : TOOL_CHOICE_REQUIRED;
    }
    return rc;
}
