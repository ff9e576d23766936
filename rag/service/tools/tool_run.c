#include "rag/service/tools/tool_run.h"

#include "base/err_cause.h"
#include "base/json/json_codec.h"
#include "base/json/json_members.h"
#include "base/scope.h"
#include "rag/ingest/documents.h"
#include "rag/ingest/documents_named.h"
#include "rag/parts.h"
#include "rag/service/documents/documents.h"
#include "rag/service/documents/source_left_out.h"
#include "server/service/request.h"
#include "server/service/service.h"

/* The JSON of one request or reply has at most so many bytes. */
#define JSON_BYTES_MAX (64U << 20)

/* --- the work --------------------------------------------------------------------------------- */

static enum shoal_err read_request(struct tool_run *c, struct json_value arguments, void **out)
{
    SCOPED(buf_release) struct buf text = buf_make(JSON_BYTES_MAX);
    struct json_writer w;
    struct json_value v;
    json_writer_init(&w, &text);
    TRY(tool_fields_take(&w, c->tool->arguments, arguments, c->also, c->question == NULL,
                         &c->base.why));
    TRY(text.failed);
    TRY(request_parse(&c->base, buf_slice(&text), &v));
    return request_read(&c->base, c->base.operation->handler, &v, out);
}

/* Adds the fallbacks of the tool's own arguments, which its text reads. */
static enum shoal_err fill_own(struct tool_run *c, struct json_value *arguments)
{
    SCOPED(buf_release) struct buf text = buf_make(JSON_BYTES_MAX);
    struct json_writer w;
    struct json_value v;
    struct slice key;
    json_writer_init(&w, &text);
    json_begin_object(&w);
    for (struct json_iter it = json_iter(*arguments); json_next(&it, &key, &v);) {
        if (json_kind(v) != JSON_NULL) {
            json_key_slice(&w, key);
            json_put_value(&w, v);
        }
    }
    for (const struct tool_field *f = c->tool->arguments; f->name != NULL; f++) {
        if (f->own != TOOL_OWN_NONE && f->fallback > 0 && !json_given(*arguments, f->name, &v)) {
            json_member_u64(&w, f->name, f->fallback);
        }
    }
    json_end_object(&w);
    TRY(text.failed);
    return request_parse(&c->base, buf_slice(&text), arguments);
}

static enum shoal_err write_result(struct tool_run *c, struct json_value arguments,
                                   const void *request)
{
    SCOPED(buf_release) struct buf text = buf_make(JSON_BYTES_MAX);
    struct json_value v = { 0 };
    if (!c->is_text || c->tool->text != tool_text_hits) { /* That one reads few of its 64 hits. */
        TRY(json_encode(c->base.operation->handler->reply, c->reply, &text));
        TRY(request_parse(&c->base, buf_slice(&text), &v));
    }
    if (c->is_text) {
        c->tool->text(&(struct tool_text){ arguments, &c->base, request, c->reply, v, c->base.arena,
                                           &c->result });
    } else {
        struct json_writer w;
        json_writer_init(&w, &c->result);
        tool_fields_write(&w, c->tool->results, v);
    }
    c->base.reply_bytes = c->result.len;
    return c->result.failed;
}

/* Adds the glob of this argument to the request's filter. */
static enum shoal_err add_glob(struct tool_run *c, struct json_value arguments, const char *name,
                               char *request)
{
    const struct json_type *type = c->base.operation->handler->request;
    const struct slice glob = json_string_or(arguments, name, "");
    for (size_t i = 0; glob.len > 0 && i < type->keys_len; i++) {
        if (type->keys[i].type == &request_filter_type) {
            const struct filter **filter = (const struct filter **)(void *)(request +
                                                                            type->keys[i].at);
            return documents_glob(glob, *filter, c->base.arena, filter, &c->base.why);
        }
    }
    return SHOAL_OK;
}

/* Holds the operation's request to the question that it is for. */
static enum shoal_err confine(struct tool_run *c, char *request)
{
    const struct json_type *type = c->base.operation->handler->request;
    const struct tool *tool = c->tool;
    const struct filter *filter = c->question->filter;
    c->base.part = call_strict(c->request).collection;
    if (c->also != NULL) {
        TRY(add_glob(c, *c->arguments, c->also->name, request));
    }
    bool is_filtered = false;
    for (const struct json_key *k = type->keys; k < type->keys + type->keys_len; k++) {
        void *member = request + k->at;
        if (k->type == &request_filter_type) {
            const struct filter *both[] = { filter, *(const struct filter **)member };
            TRY(filter_all(both, 2, c->base.arena, member));
            is_filtered = true;
        } else if (k->name != NULL && strcmp(k->name, tool->size.name) == 0) {
            const uint32_t fitting = (uint32_t)k->min +
                                     (c->bounds.tokens * tool->size.per_1000_tokens / 1000);
            const uint32_t most = tool->size.per_1000_tokens > 0 ? fitting : c->bounds.hits;
            *(uint32_t *)member = *(uint32_t *)member < most ? *(uint32_t *)member : most;
        }
    }
    assert(is_filtered && "a tool of answers takes a filter");
    if (tool->evidence == EVIDENCE_PASSAGES) {
        ((struct passages_query *)(void *)request)->tuning = c->question->tuning;
    }
    return is_filtered ? SHOAL_OK : SHOAL_EDENIED;
}

static enum shoal_err operate(struct tool_run *c)
{
    const struct handler *h = c->base.operation->handler;
    void *request = NULL;
    void *reply = arena_array(c->base.arena, 1, h->reply->size);
    struct json_value arguments;
    TRY_ALLOC(reply);
    if (c->arguments != NULL) {
        arguments = *c->arguments;
    } else {
        TRY(request_parse(&c->base, SLICE_LIT("{}"), &arguments));
    }
    TRY(read_request(c, arguments, &request));
    TRY(add_glob(c, arguments, "glob", request));
    if (c->question != NULL) {
        TRY(confine(c, request));
    } else if (h->request == &show_request_type) { /* Its route takes nothing but an id. */
        TRY(documents_resolve(c->base.part, &c->base.ctx, NULL,
                              &((struct show_request *)request)->document, &c->base.why));
    }
    const char *asks = c->tool->text_argument;
    c->is_text = c->tool->text != NULL && c->question == NULL &&
                 (asks == NULL || json_is_true(arguments, asks) ||
                  json_f64_or(arguments, asks, 0) > 0);
    if (c->is_text) {
        TRY(fill_own(c, &arguments));
    }
    c->reply = reply;
    TRY(c->tool->fallback != NULL && c->question == NULL
            ? c->tool->fallback(&c->base, arguments, request, reply)
            : h->run(&c->base, request, reply));
    if (c->tool->tells_left_out) {
        TRY(source_left_out_warn(&c->base, LEFT_OUT_ALL));
    }
    return write_result(c, arguments, request);
}

static enum shoal_err work(struct call *call)
{
    struct tool_run *c = (struct tool_run *)call;
    buf_reset(&c->result);
    const enum shoal_err rc = operate(c);
    if (call->part != NULL) {
        (void)documents_progress(rag_parts(call->gateway)->ingests, call->part,
                                 clock_mono_ns(call->ctx.clock), &c->files_done, &c->files_total);
    }
    return rc;
}

/* --- the call --------------------------------------------------------------------------------- */

static enum shoal_err refuse_event(struct call *call, const void *event)
{
    (void)event;
    return err_set(&call->why, SHOAL_EUNSUPPORTED, "a streamed result of a tool");
}

static bool is_abandoned(struct call *call)
{
    return call_is_abandoned(((struct tool_run *)call)->request);
}

static const struct call_front front = { .emit = refuse_event,
                                         .is_abandoned = is_abandoned,
                                         .is_tool = true };

enum shoal_err tool_run(struct tool_run *c, const struct tool_scope *scope)
{
    const struct call *request = c->request;
    struct call *call = &c->base;
    service_begin(request->service, call, operation_named(c->tool->operation), request->arena,
                  request->ctx.deadline_ns);
    buf_init(&c->result, JSON_BYTES_MAX);
    c->also = tool_collection(c->tool, scope);
    call->names[0] = scope->collection;
    if (c->also != NULL &&
        (c->arguments == NULL || !json_get_string(*c->arguments, c->also->name, &call->names[0]) ||
         call->names[0].len == 0)) {
        return err_set(&call->why, SHOAL_EINVAL,
                       "the argument \"collection\" must be a name that list_collections gives");
    }
    call->front = &front;
    call->peer = request->peer;
    call->ctx.trace_id = request->ctx.trace_id;
    call->ctx.session = request->ctx.session;
    call->deadline_is_given = request->deadline_is_given || request->options.timeout_s > 0;
    call->request_bytes = request->request_bytes;
    call->options.partial = request->options.partial && c->question == NULL;
    if (c->question != NULL) {
        c->also = tool_document(c->tool);
        call->request_bytes = 0;
        call->options.latest = request->options.latest;
        call->ctx.partial = request->ctx.partial; /* What a tool lacks, the answer lacks. */
        call->is_streaming = true; /* A second run would have the same part, and fail again. */
    }
    if (c->bounds.deadline_ns > 0) {
        call->ctx.deadline_ns = c->bounds.deadline_ns;
        call->deadline_is_given = true;
    }
    enum shoal_err rc = service_admit_as(call, request->caller);
    if (call->ctx.budget != NULL) {
        call->ctx.budget->is_nested = c->question != NULL;
    }
    rc = rc == SHOAL_OK ? service_run(call, work) : rc;
    service_finish(call, service_status(rc));
    return rc;
}

/* --- the toolbox of an answer ----------------------------------------------------------------- */

static enum shoal_err list_tools(void *pattern, struct chat_tools *out)
{
    return tools_for_answers(((struct tool_run *)pattern)->request->arena, out);
}

static enum shoal_err call_tool(void *pattern, const struct tool_call *call,
                                struct tool_bounds bounds, struct tool_result *out,
                                struct errbuf *why)
{
    struct tool_run c = *(struct tool_run *)pattern;
    const struct tool_scope scope = { .collection = c.request->names[0] };
    const struct slice text = call->arguments.len > 0 ? call->arguments : SLICE_LIT("{}");
    struct json_value arguments;
    if (tool_find(call->name, &scope, &c.tool, NULL) != SHOAL_OK ||
        c.tool->evidence == EVIDENCE_NONE) {
        return err_set(why, SHOAL_ENOTFOUND, "there is no such tool");
    }
    enum shoal_err rc = request_parse(c.request, text, &arguments);
    if (rc != SHOAL_OK || json_kind(arguments) != JSON_OBJECT) {
        return rc == SHOAL_ENOMEM
                   ? rc
                   : err_set(why, SHOAL_EINVAL, "the arguments must be a JSON object");
    }
    c.arguments = &arguments;
    c.bounds = bounds;
    rc = tool_run(&c, &scope);
    *out = (struct tool_result){ .evidence = c.tool->evidence,
                                 .reply = c.reply,
                                 .warning = c.base.warning,
                                 .cost = c.base.ctx.used == NULL ? 0 : c.base.ctx.used->money };
    const enum shoal_err kept = buf_keep(&c.result, c.request->arena, &out->json);
    return rc == SHOAL_OK ? kept : err_repeat(why, rc, &c.base.why);
}

struct toolbox tool_run_toolbox(struct tool_run *pattern)
{
    return (struct toolbox){ list_tools, call_tool, pattern };
}
