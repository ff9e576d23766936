/* The operations that search documents by a text and answer questions from them. */
#include "rag/service/inference/questions.h"

#include "base/json/json_members.h"
#include "base/json/json_record.h"
#include "base/scan.h"
#include "base/scope.h"
#include "rag/answer/prompt.h"
#include "rag/context/context.h"
#include "rag/ingest/standby.h"
#include "rag/parts.h"
#include "rag/retrieve/hit_list.h"
#include "rag/retrieve/passage_metadata.h"
#include "rag/retrieve/query_vector.h"
#include "rag/retrieve/recency.h"
#include "rag/retrieve/signals.h"
#include "rag/service/documents/known_fields.h"
#include "rag/service/documents/source_left_out.h"
#include "rag/service/inference/models.h"
#include "rag/service/tools/tool_run.h"
#include "server/service/call_publication.h"
#include "server/service/reply.h"
#include "server/service/request.h"
#include "server/service/service.h"

#define ANSWER_TOKENS_MAX 100000u
#define SHOWN_FIELDS_MAX 32
#define CONTEXT_TOKENS_DEFAULT 2000
#define CONTEXT_TOKENS_MAX 1000000
/* A search whose best hit has less relevance tells which files it has not seen. */
#define MISS_RELEVANCE 0.25F

static enum shoal_err hold_to_strict_mode(struct call *call, uint32_t limit,
                                          const struct filter *filter)
{
    const struct strict_request r = call_strict(call);
    struct query_search q = { .k = limit, .filter = filter };
    const enum shoal_err rc = passages_space(r.collection, &q.space, &call->why);
    return rc == SHOAL_OK ? strict_hold_search(r, &q) : rc;
}

#define WEIGHTS_KEY(s, tuning)                         \
    JSON_FIELD_AS("weights", s, tuning, signals_type), \
        .take = signals_take_weights,                  \
        .description = "A factor from 0 to 100 for each signal of the ranking; 1 by default."
#define DEPTH_KEY(s, depth)                   \
    JSON_FIELD_OPT("rerank_depth", s, depth), \
        .min = 1, .max = PASSAGES_MAX,        \
        .description = "How many of the best passages the reranker reads in full."
#define RECENCY_KEY(s, recency)                         \
    JSON_FIELD_AS("recency", s, recency, recency_type), \
        .if_empty = JSON_LEFT_OUT, .description = "Prefers newer passages among those that fit."
#define EMBEDDER_KEY(s, member)                                                     \
    JSON_FIELD_OPT("embedder", s, member),                                          \
        .description =                                                              \
            "Whose vectors are searched: the collection's embedder by default, or " \
            "its standby, by name or as `standby`, once that has embedded all passages."
#define HIGHLIGHT_KEY(s, member) \
    JSON_FIELD_OPT("highlight", s, member), .description = "Adds an `excerpt` to each passage."

#define SHOW_KEY(s, member)                                                                  \
    JSON_FIELD_AS("show_metadata", s, member, reply_texts_type),                             \
        .take = take_fields,                                                                 \
        .description = "The fields of the metadata that the language model reads with each " \
                       "passage; by default `show_metadata` in the collection's metadata."

static enum shoal_err take_fields(struct json_reader *r, struct json_value list, void *slice_out)
{
    struct json_value v;
    bool is_valid = json_kind(list) == JSON_ARRAY && json_len(list) <= SHOWN_FIELDS_MAX;
    for (struct json_iter it = json_iter(list); is_valid && json_next(&it, NULL, &v);) {
        is_valid = json_kind(v) == JSON_STRING;
    }
    return is_valid ? json_keep(r, list, slice_out)
                    : err_set(r->why, SHOAL_EINVAL, "must be a list of up to %d names",
                              SHOWN_FIELDS_MAX);
}

/* Gives a member of the collection's metadata. *doc stays NULL if there is none. */
static enum shoal_err find_stored(struct call *call, const char *name, struct json_doc **doc,
                                  struct json_value *out)
{
    const struct catalog_collection *c = NULL;
    TRY(call_stored_collection(call, slice_from_str(call->collection->name), &c));
    if (strstr(c->settings, name) == NULL) {
        return SHOAL_OK;
    }
    TRY(json_parse(slice_from_str(c->settings), doc, NULL));
    if (!json_get(json_root(*doc), "given", out) || !json_get(*out, "metadata", out) ||
        !json_given(*out, name, out)) {
        json_free(*doc);
        *doc = NULL;
    }
    return SHOAL_OK;
}

/* A request that names no fields gets those of the collection. */
static enum shoal_err choose_fields(struct call *call, struct slice *fields)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct json_reader r = { .arena = call->arena, .why = &call->why };
    struct json_value v;
    TRY(fields->len > 0 ? SHOAL_OK : find_stored(call, "show_metadata", &doc, &v));
    const enum shoal_err rc = doc == NULL ? SHOAL_OK : take_fields(&r, v, fields);
    return rc == SHOAL_OK ? rc : err_at(&call->why, rc, "the collection's show_metadata");
}

/* The rest of the call, and the tools of an answer, then see this embedder's vectors. */
static enum shoal_err choose_embedder(struct call *call, struct slice embedder)
{
    return embedder.len == 0
               ? SHOAL_OK
               : standby_choose(call->part, &call->ctx, embedder, &call->part, &call->why);
}

/* --- search_passages -------------------------------------------------------------------------- */

/* Clients of this operation know its refusals without the kind of value that was given instead. */
static enum shoal_err wrong(struct json_reader *r, const char *wanted)
{
    return err_set(r->why, SHOAL_EPARSE, "must be %s", wanted);
}

static enum shoal_err take_text(struct json_reader *r, struct json_value v, void *slice_out)
{
    return json_string(v, slice_out) ? SHOAL_OK : wrong(r, "a string");
}

static enum shoal_err take_limit(struct json_reader *r, struct json_value v, void *u32_out)
{
    uint64_t n = 0;
    if (!json_u64(v, &n)) {
        return wrong(r, "a whole number");
    }
    *(uint32_t *)u32_out = n < UINT32_MAX ? (uint32_t)n : UINT32_MAX;
    return SHOAL_OK;
}

static enum shoal_err take_rerank(struct json_reader *r, struct json_value v, void *out)
{
    struct passages_query *q = out;
    bool rerank = false;
    if (!json_bool(v, &rerank)) {
        return wrong(r, "true or false");
    }
    q->rerank = rerank ? PASSAGES_RERANK : PASSAGES_RERANK_NOT;
    return SHOAL_OK;
}

#define TEXT_KEY(s, member)                           \
    JSON_FIELD("text", s, member), .take = take_text, \
                                   .description = "What to look for: a question, or some words."

static const struct json_key search_keys[] = {
    { TEXT_KEY(struct passages_query, text) },
    { JSON_FIELD("limit", struct passages_query, limit), .take = take_limit, .min = 1,
      .max = HIT_LIST_MAX, .description = "How many passages are returned; 5 by default." },
    { JSON_FIELD_OPT("per_document", struct passages_query, per_document), .min = 1,
      .max = HIT_LIST_MAX, .description = "At most so many passages of each document." },
    { JSON_BY("rerank", take_rerank), .type = &json_bool_type,
      .description = "With `true` the reranker always reads, and with `false` never. By default it "
                     "reads if it could change the first passage." },
    { REQUEST_FILTER("filter", struct passages_query, filter) },
    { DEPTH_KEY(struct passages_query, tuning.rerank_depth) },
    { WEIGHTS_KEY(struct passages_query, tuning) },
    { RECENCY_KEY(struct passages_query, tuning.recency) },
    { EMBEDDER_KEY(struct passages_query, embedder) },
    { GIVEN_QUERY_KEY(struct passages_query, tuning.vector) },
    { JSON_FIELD_OPT("keep_copies", struct passages_query, tuning.keeps_copies),
      .description =
          "Passages with the same text keep their places. By default all but one come last." },
    { JSON_FIELD_OPT("explain", struct passages_query, explains),
      .description = "Adds `signals` to each passage." },
    { HIGHLIGHT_KEY(struct passages_query, highlights) },
    { REQUEST_SHARD_KEY },
};

static enum shoal_err take_search(struct json_reader *r, struct json_value body, void *out)
{
    return json_kind(body) == JSON_OBJECT
               ? JSON_READ_CLOSED(r, body, search_keys, out)
               : err_set(r->why, SHOAL_EPARSE, "the body must be an object with a \"text\"");
}

static const struct passages_query search_defaults = { .limit = PASSAGES_DEFAULT,
                                                       .skips_parts = true };
static const struct json_type search_type = { JSON_OBJECT_TYPE(struct passages_query, search_keys),
                                              .required = JSON_NAMES("text"),
                                              .defaults = &search_defaults, .take = take_search };
/* An address has room for the keys from `text` to `rerank`. */
static const struct json_type search_by_address_type = { .size = sizeof(struct passages_query),
                                                         .keys = search_keys,
                                                         .keys_len = 4,
                                                         .required = JSON_NAMES("text"),
                                                         .defaults = &search_defaults,
                                                         .take = take_search };

/* A reranker that has failed is told of as a problem. This is for one that does not exist. */
static enum shoal_err check_reranked(struct call *call, const struct passages_query *q,
                                     const struct passages *found)
{
    if (q->rerank != PASSAGES_RERANK || found->len == 0 || found->is_reranked ||
        found->rerank_problem.len > 0 || call->ctx.partial != NULL) {
        return SHOAL_OK;
    }
    (void)err_set(&call->why, SHOAL_EINVAL,
                  "rerank: there is no reranker that can read these passages. Install one, or "
                  "leave `rerank` out");
    return err_because(&call->why, ERR_CAUSE_MODEL_UNKNOWN, SHOAL_EINVAL);
}

static enum shoal_err search_passages(struct call *call, const void *request, void *reply)
{
    const struct passages_query *q = request;
    struct passages_query wide = *q;
    struct passages *found = reply;
    wide.limit = q->is_unlimited ? PASSAGES_MAX : q->limit;
    if (q->rerank == PASSAGES_RERANK_NOT && q->tuning.rerank_depth > 0) {
        return err_set(&call->why, SHOAL_EVALIDATION,
                       "rerank_depth: cannot be given if rerank is false");
    }
    TRY(choose_embedder(call, q->embedder));
    TRY(q->text.len > 0 ? query_vector_check(call->part, &q->tuning, &call->why) : SHOAL_OK);
    TRY(hold_to_strict_mode(call, q->is_unlimited ? 1 : q->limit, q->filter));
    TRY(q->takes_any_field ? SHOAL_OK : known_fields_check(call, q->filter));
    TRY(known_fields_check_recency(call, &q->tuning.recency));
    backlog_enter(call->gateway);
    const enum shoal_err rc = hit_list_find(call->gateway, call->part, &call->ctx, &wide, found,
                                            &call->why);
    backlog_leave(call->gateway);
    TRY(rc);
    TRY(check_reranked(call, q, found));
    if (found->len == 0 || found->list[0].relevance < MISS_RELEVANCE) {
        TRY(source_left_out_warn(call, LEFT_OUT_ALL));
    }
    char note[BACKLOG_NOTE_MAX];
    call->coverage = coverage_of(call->part, call->ctx.partial);
    const char *problem = found->rerank_problem.len > 0 ? found->rerank_problem.data : "";
    if (backlog_note(&found->backlog, note)) {
        /* If the embedder has failed too, its cause is enough. */
        if (passages_are_by_words(found)) {
            problem = "";
        }
        return call_warn(call, "%s%s%s", note, problem[0] != '\0' ? " " : "", problem);
    }
    return problem[0] != '\0' ? call_warn(call, "%s", problem) : SHOAL_OK;
}

const struct handler search_passages_handler = {
    .summary = "Finds the passages of documents that are relevant to a text, by hybrid search and "
               "reranking.",
    .request = &search_type,
    .reply = &passages_type,
    .in_collection = true,
    .run = search_passages,
    .example = "{\"text\": \"opening hours\", \"limit\": 3}",
};

const struct handler get_passages_handler = {
    .summary = "Finds passages like the POST of this path, by a text in the address.",
    .request = &search_by_address_type,
    .reply = &passages_type,
    .in_collection = true,
    .run = search_passages,
};

/* --- get_context ------------------------------------------------------------------------------ */

struct context_request {
    struct passages_query search; /* The functions that take its members expect it first. */
    uint32_t max_tokens;
    struct slice show_metadata;
};

static const struct json_key context_keys[] = {
    { TEXT_KEY(struct context_request, search.text) },
    { JSON_FIELD("max_tokens", struct context_request, max_tokens), .min = 1,
      .max = CONTEXT_TOKENS_MAX, .if_empty = JSON_LEFT_OUT,
      .description = "The budget; 2,000 by default." },
    { JSON_FIELD("limit", struct context_request, search.limit), .min = 1, .max = PASSAGES_MAX,
      .if_empty = JSON_LEFT_OUT,
      .description = "Takes only so many hits, which leaves room for their sections." },
    { REQUEST_FILTER("filter", struct context_request, search.filter) },
    { JSON_BY("rerank", take_rerank), .type = &json_bool_type,
      .description = "As in a search, but by default the reranker reads only if it could change "
                     "which hits find room." },
    { DEPTH_KEY(struct context_request, search.tuning.rerank_depth) },
    { WEIGHTS_KEY(struct context_request, search.tuning) },
    { RECENCY_KEY(struct context_request, search.tuning.recency) },
    { EMBEDDER_KEY(struct context_request, search.embedder) },
    { GIVEN_QUERY_KEY(struct context_request, search.tuning.vector) },
    { SHOW_KEY(struct context_request, show_metadata) },
    { REQUEST_SHARD_KEY },
};

static enum shoal_err take_context(struct json_reader *r, struct json_value body, void *out)
{
    return JSON_READ_CLOSED(r, body, context_keys, out);
}

static const struct json_type context_request_type = {
    JSON_OBJECT_TYPE(struct context_request, context_keys),
    .required = JSON_NAMES("text"),
    .defaults = &(const struct context_request){ .search.skips_parts = true,
                                                 .max_tokens = CONTEXT_TOKENS_DEFAULT },
    .take = take_context,
};

struct context_reply {
    struct slice text;
    uint64_t tokens, left_out;
    struct passages hits;
    struct context_text context;
};

static const struct json_key context_reply_keys[] = {
    { JSON_FIELD("text", struct context_reply, text),
      .description = "The numbered passages, the best first, ready for a prompt." },
    { JSON_FIELD("tokens", struct context_reply, tokens),
      .description = "The estimated size of that text; at most `max_tokens`." },
    { JSON_FIELD_ARRAY("passages", struct context_reply, context.passages.list,
                       context.passages.len, passage_type),
      .description = "The source of each number. It has the scores and the id of its best hit." },
    { JSON_FIELD("left_out", struct context_reply, left_out),
      .description = "How many hits have found no room." },
    { JSON_FIELD("cut", struct context_reply, context.has_cut), .if_empty = JSON_LEFT_OUT,
      .description = "The first passage alone exceeds the budget, so only a part of it is given." },
    { JSON_FIELD("truncated", struct context_reply, hits.truncated), .if_empty = JSON_LEFT_OUT,
      .description = "The search text was too long to be embedded whole." },
    { JSON_FIELD("reranked", struct context_reply, hits.is_reranked),
      .description = "A reranker has scored the best hits." },
    { JSON_FIELD_AS("backlog", struct context_reply, hits.backlog, backlog_status_type) },
};
static const struct json_type context_reply_type = {
    .name = "Context", JSON_OBJECT_TYPE(struct context_reply, context_reply_keys)
};

static enum shoal_err get_context(struct call *call, const void *request, void *reply)
{
    const struct context_request *r = request;
    struct context_reply *out = reply;
    struct context_text *c = &out->context;
    struct passages_query q = r->search;
    q.text = line_strip(q.text, " \t\r\n");
    q.is_unlimited = q.limit == 0;
    q.defers_metadata = true;
    struct slice fields = r->show_metadata;
    TRY(choose_fields(call, &fields));
    q.budget = context_budget(r->max_tokens, fields);
    TRY(search_passages(call, &q, &out->hits));
    SCOPED(buf_release) struct buf text = buf_make(call->arena->max);
    *c = (struct context_text){ call->part, &call->ctx, q.filter, q.text,
                                piece_put,  &call->why, &text,    .tokens_max = r->max_tokens };
    c->show_metadata = fields;
    /* Fields that are shown count towards the budget, so all hits need theirs. */
    TRY(passages_complete_metadata(call->part, &call->ctx, NULL, out->hits.list,
                                   c->show_metadata.len > 0 ? out->hits.len : 0, &call->why));
    TRY(context_add_hits(c, out->hits.list, out->hits.len,
                         q.is_unlimited ? CONTEXT_HITS_FIRST : q.limit, r->max_tokens));
    TRY(passages_complete_metadata(call->part, &call->ctx, &out->hits, c->passages.list,
                                   c->passages.len, &call->why));
    c->out = NULL;
    call->coverage = coverage_of(call->part, call->ctx.partial);
    out->tokens = prompt_count_tokens(buf_slice(&text));
    out->left_out = c->left_out;
    if (c->passages.len == 0 && c->left_out > 0) {
        TRY(call_warn(call, "max_tokens leaves no room for a passage"));
    }
    return buf_keep(&text, call->arena, &out->text);
}

const struct handler get_context_handler = {
    .summary = "Fills a budget of tokens with the best passages, as numbered text for a prompt.",
    .request = &context_request_type,
    .reply = &context_reply_type,
    .in_collection = true,
    .run = get_context,
    .example = "{\"text\": \"When does the harbour open?\", \"max_tokens\": 1000}",
};

/* --- a question from any front ---------------------------------------------------------------- */

struct relay {
    struct call *call;
    service_answer_fn *on_event;
    void *arg;
    enum shoal_err rc;
    bool is_gone;
};

static bool relay_event(void *arg, const struct answer_event *event)
{
    struct relay *r = arg;
    if (event->kind == ANSWER_DONE && event->answer->abstained) {
        r->rc = source_left_out_warn(r->call, LEFT_OUT_ALL);
    }
    if (event->kind == ANSWER_DONE && event->answer->cause != NULL && r->rc == SHOAL_OK) {
        r->rc = call_warn(r->call, "%s", event->answer->cause);
    }
    return r->on_event == NULL || r->on_event(r->arg, event);
}

static bool relay_is_gone(void *arg)
{
    struct relay *r = arg;
    r->is_gone = r->is_gone || call_is_abandoned(r->call);
    return r->is_gone;
}

/* Appends a member of the collection's metadata, if that is a text. */
static enum shoal_err put_stored(struct call *call, const char *member, struct buf *out)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct json_value v;
    struct slice text;
    TRY(find_stored(call, member, &doc, &v));
    return doc != NULL && json_string(v, &text) ? buf_append_slice(out, text) : SHOAL_OK;
}

/* Joins the collection's instructions, the system's messages and the request's own. */
static enum shoal_err join_instructions(struct call *call, struct ask_request *r)
{
    SCOPED(buf_release) struct buf text = buf_make(call->arena->max);
    TRY(put_stored(call, "instructions", &text));
    for (size_t i = 0; i < r->messages_len; i++) {
        if (slice_is(r->history[i].role, "system") || slice_is(r->history[i].role, "developer")) {
            (void)buf_append(&text, "\n", text.len > 0);
            (void)buf_append_slice(&text, r->history[i].content);
        }
    }
    r->has_own_instructions = r->instructions.len > 0;
    (void)buf_append(&text, "\n", text.len > 0 && r->has_own_instructions);
    (void)buf_append_slice(&text, r->instructions);
    return buf_keep(&text, call->arena, &r->instructions);
}

/* A model that cannot be had is refused, since the answer would silently do without it. */
static enum shoal_err check_model(struct call *call, struct ask_request *r)
{
    struct served_model model;
    if (r->model.len == 0 || slice_is(r->model, "default")) {
        r->model = SLICE_LIT("");
        return SHOAL_OK;
    }
    if (r->effort == ASK_EFFORT_QUICK) {
        return err_set(&call->why, SHOAL_EVALIDATION, "model: cannot be given if effort is quick");
    }
    return models_choose(call, MODEL_GENERATOR, r->model, &model);
}

static const char *const text_words[] = { "default", "marked", "bare", NULL };
const struct json_type ask_text_type = { JSON_WORD_TYPE(text_words) };
const struct json_words ask_texts = { "\"bare\", \"marked\" or \"default\"", text_words, 3 };

static enum shoal_err choose_text(struct call *call, struct ask_request *r)
{
    SCOPED(buf_release) struct buf stored = buf_make(call->arena->max);
    if (r->text == ASK_TEXT_DEFAULT) {
        TRY(put_stored(call, "answer_text", &stored));
        r->text = slice_is(buf_slice(&stored), "bare") ? ASK_TEXT_BARE : ASK_TEXT_MARKED;
    }
    r->is_for_users |= r->text == ASK_TEXT_BARE;
    return SHOAL_OK;
}

/* Clients know the refusal of an empty question to the letter. */
static enum shoal_err check_question(struct call *call, struct slice question)
{
    return question.len > 0 && question.len <= ASK_MESSAGE_MAX
               ? SHOAL_OK
               : err_set(&call->why, SHOAL_EVALIDATION, "question: must have 1 to %d bytes",
                         question.len == 0 ? ASK_QUESTION_MAX : ASK_MESSAGE_MAX);
}

enum shoal_err service_ground(struct call *call, const struct ask_request *request, uint32_t tokens,
                              struct slice *message, const struct passages **read)
{
    struct context_request wanted = { .search = { .filter = request->filter, .skips_parts = true },
                                      .max_tokens = tokens };
    struct context_reply *found = arena_array(call->arena, 1, sizeof(*found));
    SCOPED(buf_release) struct buf text = buf_make(call->arena->max);
    TRY_ALLOC(found);
    TRY(check_question(call, request->question));
    TRY(ask_search_text(request->question, call->arena, &wanted.search.text));
    for (const struct chat_message *m = request->history;
         m < request->history + request->history_len; m++) {
        if (slice_is(m->role, "user")) {
            TRY(ask_search_text(m->content, call->arena, &wanted.search.topic));
        }
    }
    wanted.search.words = wanted.search.topic;
    wanted.search.tuning.vector = request->tuning.vector;
    call->part = call_strict(call).collection;
    TRY(get_context(call, &wanted, found));
    *read = &found->context.passages;
    (void)buf_append_slice(&text, found->text);
    (void)buf_append_str(&text, (*read)->len > 0 ? PROMPT_GROUND : PROMPT_NOTHING_FOUND "\n");
    TRY(put_stored(call, "instructions", &text));
    (void)buf_append_str(&text, "\n\n");
    (void)buf_append_slice(&text, request->question);
    return buf_keep(&text, call->arena, message);
}

enum shoal_err service_ask(struct call *call, const struct ask_request *request,
                           service_answer_fn *on_event, void *arg, struct answer *out)
{
    TRY(check_question(call, request->question));
    TRY(query_vector_check(call_strict(call).collection, &request->tuning, &call->why));
    TRY(hold_to_strict_mode(call, request->limit, request->filter));
    TRY(known_fields_check(call, request->filter));
    TRY(known_fields_check_recency(call, &request->tuning.recency));
    struct ask_request granted = *request;
    TRY(check_model(call, &granted));
    TRY(choose_text(call, &granted));
    struct tool_run pattern = { .request = call, .question = &granted };
    granted.wants_trace = call->options.trace;
    granted.toolbox = tool_run_toolbox(&pattern);
    granted.cache_key = call_tenant_key(call);
    granted.tokens_allowed = budget_left(call->ctx.budget, LIMIT_GENERATED_TOKENS);
    TRY(join_instructions(call, &granted));
    TRY(choose_fields(call, &granted.show_metadata));
    const uint32_t wanted = request->max_tokens != 0 ? request->max_tokens
                                                     : PROMPT_ANSWER_TOKENS_DEFAULT;
    uint32_t tokens = 0;
    TRY(call_reserve_tokens(call, wanted, &tokens));
    if (tokens < wanted) {
        granted.max_tokens = tokens;
    }
    granted.tokens_allowed = granted.tokens_allowed > tokens ? granted.tokens_allowed : tokens;
    struct relay relay = { .call = call, .on_event = on_event, .arg = arg };
    const struct ask_listener listener = { relay_event, relay_is_gone, &relay };
    backlog_enter(call->gateway);
    const enum shoal_err rc = ask_run(call->gateway, rag_parts(call->gateway)->ingests,
                                      call_strict(call).collection, &call->ctx, &granted, &listener,
                                      out, &call->why);
    backlog_leave(call->gateway);
    call_settle_tokens(call, out->generation.generated_tokens);
    if (relay.is_gone) {
        return err_set(&call->why, SHOAL_ECANCELED, "the client has gone");
    }
    TRY(rc);
    TRY(relay.rc);
    call->coverage = out->passages.coverage;
    return granted.instructions.len > 0 && out->step != ANSWER_STEP_WRITE && !out->abstained
               ? call_warn(call, "%s", ASK_UNINSTRUCTED_TEXT)
               : SHOAL_OK;
}

/* --- ask -------------------------------------------------------------------------------------- */

struct ask_body {
    struct ask_request ask;
    struct slice embedder;
    bool stream;
};

static enum shoal_err take_question(struct json_reader *r, struct json_value v, void *slice_out)
{
    return json_string(v, slice_out) ? SHOAL_OK : json_wrong(r, v, "a text");
}

/* The user's last message is the question, and those before it are its conversation. */
static enum shoal_err take_messages(struct json_reader *r, struct json_value list, void *out)
{
    struct ask_body *body = out;
    struct json_value message;
    size_t i = 0;
    if (json_kind(list) != JSON_ARRAY) {
        return json_wrong(r, list, "an array");
    }
    struct chat_message *all = arena_array(r->arena, json_len(list) + 1, sizeof(*all));
    TRY_ALLOC(all);
    body->ask.history = all;
    body->ask.messages_len = json_len(list);
    for (struct json_iter it = json_iter(list); json_next(&it, NULL, &message); i++) {
        if (!json_get_string(message, "role", &all[i].role) ||
            !json_get_string(message, "content", &all[i].content)) {
            return json_at_index(r, err_set(r->why, SHOAL_EINVAL, "wants a role and a content"), i);
        }
        if (slice_is(all[i].role, "user")) {
            body->ask.history_len = i;
            body->ask.question = all[i].content;
        }
    }
    return SHOAL_OK;
}

static const char *const effort_words[] = { "auto", "quick", "thorough", NULL };
static const struct json_type effort_type = { JSON_WORD_TYPE(effort_words) };
static const struct json_words efforts = { "\"quick\", \"auto\" or \"thorough\"", effort_words, 3 };

static const struct json_key message_keys[] = {
    { .name = "role", .type = &json_slice_type, .description = "`user`, `assistant` or `system`." },
    { .name = "content", .type = &json_slice_type, .description = "The message's text." },
};
static const struct json_type message_type = { .name = "Message",
                                               JSON_OBJECT_TYPE(struct ask_body, message_keys) };

static enum shoal_err take_number(struct json_reader *r, struct json_value v, void *u32_out)
{
    uint64_t n = 0;
    if (!json_u64(v, &n)) {
        return json_wrong(r, v, "a whole number");
    }
    if (n > r->key->max) {
        return err_set(r->why, SHOAL_EVALIDATION, "must be at most %u", (unsigned)r->key->max);
    }
    *(uint32_t *)u32_out = (uint32_t)n;
    return SHOAL_OK;
}

static enum shoal_err take_temperature(struct json_reader *r, struct json_value v, void *float_out)
{
    double number = 0;
    if (!json_f64(v, &number) || number < 0 || number > 2) {
        return json_wrong(r, v, "a number from 0 to 2");
    }
    *(float *)float_out = (float)number;
    return SHOAL_OK;
}

static enum shoal_err take_given_limit(struct json_reader *r, struct json_value v, void *out)
{
    struct ask_body *body = out;
    body->ask.has_limit = true;
    return take_number(r, v, &body->ask.limit);
}

#define TO_NUMBER(key, member, most) \
    JSON_FIELD(key, struct ask_body, member), .take = take_number, .max = (most)

static const struct json_key ask_keys[] = {
    { JSON_FIELD("question", struct ask_body, ask.question), .take = take_question,
      .description = "Up to 256 KiB. Either this or `messages` must be given." },
    { ASK_TEXT_KEY(struct ask_body, ask.text) },
    { JSON_BY("messages", take_messages), .type = &message_type, .form = JSON_LIST,
      .description = "A conversation that ends with the question." },
    { JSON_FIELD_AS("effort", struct ask_body, ask.effort, effort_type), .take = json_take_word,
      .of = &efforts,
      .description =
          "When a language model writes the answer. `quick`: never. `auto`, the default: unless a "
          "quote or a calculation is verified; of a model without tools, only what the check "
          "supports is shown. `thorough`: always, and with a mark behind each doubtful sentence. "
          "A capable model has tools, for 4 rounds or with `thorough` for 8." },
    { JSON_FIELD("instructions", struct ask_body, ask.instructions), .take = take_question,
      .description = "Instructions for the language model. They follow the `instructions` in the "
                     "collection's metadata, and any system messages." },
    { JSON_FIELD("model", struct ask_body, ask.model), .take = take_question,
      .description = "A language model or an alias, instead of the default one." },
    { JSON_BY("limit", take_given_limit), .min = 1, .max = PASSAGES_MAX,
      .description =
          "How many passages are retrieved; by default 5, and up to 40 for a capable model." },
    { TO_NUMBER("max_tokens", ask.max_tokens, ANSWER_TOKENS_MAX),
      .description = "The maximum number of tokens to generate; by default, and with 0, 2,048 for "
                     "a capable model, and otherwise 512. A "
                     "provider's reasoning tokens do not count." },
    { TO_NUMBER("seed", ask.seed, UINT32_MAX),
      .description = "The language model's sampling seed; 0 by default." },
    { JSON_FIELD_OPT("stream", struct ask_body, stream),
      .description = "Sends the answer as server-sent events." },
    { REQUEST_FILTER("filter", struct ask_body, ask.filter) },
    { DEPTH_KEY(struct ask_body, ask.tuning.rerank_depth) },
    { WEIGHTS_KEY(struct ask_body, ask.tuning) },
    { RECENCY_KEY(struct ask_body, ask.tuning.recency) },
    { GIVEN_QUERY_KEY(struct ask_body, ask.tuning.vector) },
    { EMBEDDER_KEY(struct ask_body, embedder) },
    { HIGHLIGHT_KEY(struct ask_body, ask.highlights) },
    { SHOW_KEY(struct ask_body, ask.show_metadata) },
    { JSON_FIELD("temperature", struct ask_body, ask.temperature), .take = take_temperature,
      .description = "The language model's sampling temperature, from 0 to 2; 0 by default." },
    { REQUEST_SHARD_KEY },
};

static enum shoal_err take_ask(struct json_reader *r, struct json_value body, void *out)
{
    return json_kind(body) == JSON_OBJECT
               ? JSON_READ_CLOSED(r, body, ask_keys, out)
               : err_set(r->why, SHOAL_EINVAL, "the body must be an object with a \"question\"");
}

static const struct json_type ask_type = {
    JSON_OBJECT_TYPE(struct ask_body, ask_keys),
    .manner = JSON_OF_SETTINGS,
    .defaults = &(const struct ask_body){ .ask.limit = PASSAGES_DEFAULT },
    .take = take_ask,
};

struct emitter {
    struct call *call;
    struct answer *answer;
    enum shoal_err rc;
};

static bool emit(void *arg, const struct answer_event *event)
{
    struct emitter *e = arg;
    if (event->kind == ANSWER_DONE) {
        e->answer->warning = e->call->warning;
    }
    e->rc = call_emit(e->call, event);
    return e->rc == SHOAL_OK;
}

/* A client that stops listening to the events is no failure of the call. */
static enum shoal_err ask(struct call *call, const void *request, void *reply)
{
    const struct ask_body *body = request;
    struct emitter e = { .call = call, .answer = reply };
    const bool streams = body->stream || call->wants_events;
    TRY(choose_embedder(call, body->embedder));
    const enum shoal_err rc = service_ask(call, &body->ask, streams ? emit : NULL, &e, reply);
    return e.rc != SHOAL_OK && e.rc != SHOAL_ECANCELED ? e.rc : rc;
}

const struct handler ask_handler = {
    .summary = "Answers a question from the documents, with citations, or abstains.",
    .request = &ask_type,
    .reply = &answer_type,
    .event = &answer_event_type,
    .in_collection = true,
    .run = ask,
    .example = "{\"question\": \"When does the harbour open?\"}",
};
