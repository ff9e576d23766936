#include "server/front/mcp/tool_call.h"

#include "base/json/json_body.h"
#include "server/rag/ingest/documents.h"
#include "server/service/request.h"
#include "server/service/service.h"

#include <inttypes.h>
#include <stdio.h>

/* The JSON of one request or reply has at most so many bytes. */
#define JSON_BYTES_MAX (64U << 20)
#define NOTE_MAX (ERRBUF_TEXT_MAX + 64)

struct mcp_call {
    struct call base;
    struct call *request;
    const struct mcp_tool *tool;
    const struct mcp_field *collection; /* the argument that names it, or NULL */
    const struct json_value *arguments; /* NULL: none were given */
    struct buf result;                  /* JSON, with the tool's fields alone */
    uint64_t files_done, files_total;   /* of an ingest into the collection that is under way */
};

/* --- the work --------------------------------------------------------------------------------- */

static void free_doc(void *doc)
{
    json_free(doc);
}

/* Gives a value that lives as long as the call. */
static enum shoal_err parse(struct call *call, struct slice text, struct json_value *out)
{
    struct json_doc *doc = NULL;
    enum shoal_err rc = json_parse(text, &doc, &call->why);
    rc = rc == SHOAL_OK ? call_defer(call, free_doc, doc) : rc;
    if (rc == SHOAL_OK) {
        *out = json_root(doc);
    }
    return rc;
}

/* `text` is scratch, here and below. */
static enum shoal_err read_request(struct mcp_call *c, struct buf *text, void **out)
{
    struct json_writer w;
    struct json_value v;
    enum shoal_err rc = c->arguments == NULL ? parse(&c->base, SLICE_LIT("{}"), &v) : SHOAL_OK;
    if (rc != SHOAL_OK) {
        return rc;
    }
    json_writer_init(&w, text);
    rc = mcp_fields_take(&w, c->tool->arguments, c->arguments == NULL ? v : *c->arguments,
                         c->collection, &c->base.why);
    rc = rc == SHOAL_OK ? text->failed : rc;
    rc = rc == SHOAL_OK ? parse(&c->base, buf_slice(text), &v) : rc;
    return rc == SHOAL_OK ? request_read(&c->base, c->base.operation->handler, &v, out) : rc;
}

static enum shoal_err write_result(struct mcp_call *c, struct buf *text, const void *reply)
{
    struct json_writer w;
    struct json_value v;
    buf_reset(text);
    json_writer_init(&w, text);
    json_type_write(&w, c->base.operation->handler->reply, reply);
    const enum shoal_err rc = text->failed == SHOAL_OK ? parse(&c->base, buf_slice(text), &v)
                                                       : text->failed;
    if (rc != SHOAL_OK) {
        return rc;
    }
    json_writer_init(&w, &c->result);
    mcp_fields_write(&w, c->tool->results, v);
    c->base.reply_bytes = c->result.len;
    return c->result.failed;
}

static enum shoal_err work(struct call *call)
{
    struct mcp_call *c = (struct mcp_call *)call;
    const struct handler *h = call->operation->handler;
    struct buf text;
    void *request = NULL;
    void *reply = arena_array(call->arena, 1, h->reply->size);
    buf_reset(&c->result);
    buf_init(&text, JSON_BYTES_MAX);
    enum shoal_err rc = reply == NULL ? SHOAL_ENOMEM : read_request(c, &text, &request);
    rc = rc == SHOAL_OK ? h->run(call, request, reply) : rc;
    rc = rc == SHOAL_OK ? write_result(c, &text, reply) : rc;
    if (rc == SHOAL_OK && call->part != NULL) {
        (void)documents_progress(&call->service->ingests, call->part,
                                 clock_mono_ns(call->ctx.clock), &c->files_done, &c->files_total);
    }
    buf_release(&text);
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
    return call_is_abandoned(((struct mcp_call *)call)->request);
}

static enum shoal_err run(struct mcp_call *c, const struct mcp_scope *scope)
{
    static const struct call_front front = { .emit = refuse_event, .is_abandoned = is_abandoned };
    const struct call *request = c->request;
    struct call *call = &c->base;
    service_begin(request->service, call, operation_named(c->tool->operation), request->arena,
                  request->ctx.deadline_ns);
    call->names[0] = scope->collection;
    if (c->collection != NULL &&
        (c->arguments == NULL ||
         !json_get_string(*c->arguments, c->collection->name, &call->names[0]) ||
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
    enum shoal_err rc = service_admit_as(call, request->caller);
    rc = rc == SHOAL_OK ? service_run(call, work) : rc;
    service_finish(call, service_status(rc));
    return rc;
}

/* --- the result ------------------------------------------------------------------------------- */

static void write_text(struct json_writer *w, struct slice text)
{
    json_begin_object(w);
    json_member_str(w, "type", "text");
    json_member_string(w, "text", text);
    json_end_object(w);
}

/* An assistant would take a result for all that there is. */
static void write_gaps(struct json_writer *w, const struct mcp_call *c)
{
    const struct call *call = &c->base;
    char note[NOTE_MAX];
    if (call->coverage.answered < call->coverage.asked) {
        (void)snprintf(note, sizeof(note), "Only %u of %u shards answered; more may lie in others.",
                       call->coverage.answered, call->coverage.asked);
        write_text(w, slice_from_str(note));
    }
    if (call->warning != NULL) {
        write_text(w, slice_from_str(call->warning));
    }
    if (c->files_done < c->files_total) {
        (void)snprintf(note, sizeof(note),
                       "Only %" PRIu64 " of %" PRIu64 " files are stored so far; more are coming.",
                       c->files_done, c->files_total);
        write_text(w, slice_from_str(note));
    }
}

void mcp_tool_call(struct call *request, const struct mcp_tool *tool, const struct mcp_scope *scope,
                   const struct json_value *arguments, struct json_writer *w)
{
    struct mcp_call c = { .request = request,
                          .tool = tool,
                          .collection = mcp_tool_collection(tool, scope),
                          .arguments = arguments };
    buf_init(&c.result, JSON_BYTES_MAX);
    const enum shoal_err rc = run(&c, scope);
    json_open_array(w, "content");
    if (rc == SHOAL_OK) {
        write_text(w, buf_slice(&c.result));
        write_gaps(w, &c);
    } else {
        char text[NOTE_MAX];
        (void)snprintf(text, sizeof(text), "%s: %s", err_word(rc), err_why(&c.base.why, rc));
        write_text(w, slice_from_str(text));
    }
    json_end_array(w);
    if (rc == SHOAL_OK) {
        json_member_raw(w, "structuredContent", buf_slice(&c.result));
    }
    json_member_bool(w, "isError", rc != SHOAL_OK);
    buf_release(&c.result);
}
