#include "server/front/openai/chat_answer.h"

#include "server/front/http/call.h"
#include "server/front/http/form.h"
#include "server/front/openai/openai.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define CHUNK_MAX (1u << 20)
#define ANSWER_MAX (16u << 20)

void chat_answer_init(struct chat_answer *a, struct rest_call *call,
                      const struct chat_request *request, const char *model)
{
    *a = (struct chat_answer){
        .call = call,
        .request = request,
        .model = model,
        .created = clock_wall_ns(call->base.ctx.clock) / 1000000000u,
        .as_events = request->stream || call->base.wants_events,
    };
    snprintf(a->id, sizeof(a->id), "chatcmpl-%016" PRIx64,
             rand_u64(gateway_rand(call->base.gateway)));
    buf_init(&a->text, ANSWER_MAX);
}

void chat_answer_release(struct chat_answer *a)
{
    buf_release(&a->text);
}

/* --- pieces of both forms ------------------------------------------------------------------- */

/* What the API calls the generator's word for the end. */
static const char *finish_reason(const struct chat_end *end)
{
    return strcmp(end->finish, "stop") == 0 ? "stop" : "length";
}

static void put_head(struct json_writer *w, const struct chat_answer *a, const char *object)
{
    json_begin_object(w);
    json_member_str(w, "id", a->id);
    json_member_str(w, "object", object);
    json_member_u64(w, "created", a->created);
    json_member_str(w, "model", a->model);
    json_key(w, "system_fingerprint");
    json_put_null(w);
    json_key(w, "choices");
    json_begin_array(w);
}

static void put_usage(struct json_writer *w, const struct chat_end *end)
{
    json_key(w, "usage");
    json_begin_object(w);
    json_member_u64(w, "prompt_tokens", end->prompt_tokens);
    json_member_u64(w, "completion_tokens", end->generated_tokens);
    json_member_u64(w, "total_tokens", end->prompt_tokens + end->generated_tokens);
    json_end_object(w);
}

static void put_ignored(struct json_writer *w, struct slice argument)
{
    if (argument.data != NULL) {
        json_member_string(w, "ignored", argument);
    }
}

static void put_citations(struct json_writer *w, const struct chat_end *end)
{
    if (end->citations.len > 0) {
        json_member_raw(w, "citations", end->citations);
    }
}

/* --- chunks --------------------------------------------------------------------------------- */

enum chat_chunk { CHUNK_ROLE, CHUNK_TEXT, CHUNK_FINISH, CHUNK_USAGE };

static void put_choice(struct json_writer *w, enum chat_chunk kind, struct slice text,
                       const struct chat_end *end)
{
    json_begin_object(w);
    json_member_u64(w, "index", 0);
    json_key(w, "delta");
    json_begin_object(w);
    if (kind == CHUNK_ROLE) {
        json_member_str(w, "role", "assistant");
    }
    if (kind != CHUNK_FINISH) {
        json_member_string(w, "content", text);
    }
    json_end_object(w);
    json_key(w, "logprobs");
    json_put_null(w);
    json_key(w, "finish_reason");
    if (kind == CHUNK_FINISH) {
        json_put_str(w, finish_reason(end));
    } else {
        json_put_null(w);
    }
    json_end_object(w);
}

/* `end` is for the last two kinds. False when nobody listens any more, or with a->rc set. */
static bool send_chunk(struct chat_answer *a, enum chat_chunk kind, struct slice text,
                       const struct chat_end *end)
{
    struct buf json;
    struct json_writer w;
    buf_init(&json, CHUNK_MAX);
    json_writer_init(&w, &json);
    put_head(&w, a, "chat.completion.chunk");
    if (kind != CHUNK_USAGE) {
        put_choice(&w, kind, text, end);
    }
    json_end_array(&w);
    if (kind == CHUNK_USAGE) {
        put_usage(&w, end);
    } else if (a->request->include_usage) {
        json_key(&w, "usage");
        json_put_null(&w);
    }
    if (kind == CHUNK_ROLE) {
        put_ignored(&w, a->request->ignored);
    } else if (kind == CHUNK_FINISH) {
        put_citations(&w, end);
    }
    json_end_object(&w);
    a->rc = json.failed;
    bool going = a->rc == SHOAL_OK && rest_event(a->call, buf_slice(&json));
    buf_release(&json);
    return going;
}

static bool begin_chunks(struct chat_answer *a)
{
    if (a->call->base.is_streaming) {
        return true;
    }
    a->rc = rest_events_begin(a->call);
    return a->rc == SHOAL_OK && send_chunk(a, CHUNK_ROLE, SLICE_LIT(""), NULL);
}

static void end_chunks(struct chat_answer *a, const struct chat_end *end)
{
    const struct slice none = { NULL, 0 };
    bool going = begin_chunks(a) && send_chunk(a, CHUNK_FINISH, none, end);
    if (going && a->request->include_usage) {
        going = send_chunk(a, CHUNK_USAGE, none, end);
    }
    if (going && !a->call->base.wants_events) { /* a stream of the wire has an end of its own */
        (void)rest_event(a->call, SLICE_LIT("[DONE]"));
    }
}

/* The clients of the API raise what comes as an error in the place of a chunk. */
static void send_error(struct rest_call *call, enum shoal_err rc)
{
    struct buf json;
    buf_init(&json, CHUNK_MAX);
    if (rest_form_event(ROUTE_OPENAI, &json, rc, &call->base.why) == SHOAL_OK) {
        (void)rest_event(call, buf_slice(&json));
    }
    buf_release(&json);
}

/* --- a whole answer ------------------------------------------------------------------------- */

static void put_answer(struct chat_answer *a, const struct chat_end *end)
{
    struct json_writer *w = &a->call->w;
    put_head(w, a, "chat.completion");
    json_begin_object(w);
    json_member_u64(w, "index", 0);
    json_key(w, "message");
    json_begin_object(w);
    json_member_str(w, "role", "assistant");
    json_member_string(w, "content", buf_slice(&a->text));
    json_key(w, "refusal");
    json_put_null(w);
    json_end_object(w);
    json_key(w, "logprobs");
    json_put_null(w);
    json_member_str(w, "finish_reason", finish_reason(end));
    json_end_object(w);
    json_end_array(w);
    put_usage(w, end);
    put_citations(w, end);
    put_ignored(w, a->request->ignored);
    json_end_object(w);
}

/* --- the answer ----------------------------------------------------------------------------- */

bool chat_answer_add(struct chat_answer *a, struct slice text)
{
    if (a->as_events) {
        return begin_chunks(a) && send_chunk(a, CHUNK_TEXT, text, NULL);
    }
    a->rc = buf_append_slice(&a->text, text);
    return a->rc == SHOAL_OK;
}

bool chat_answer_is_unwanted(struct chat_answer *a)
{
    if (call_is_abandoned(&a->call->base)) {
        a->rc = err_set(&a->call->base.why, SHOAL_ECANCELED, "the client has gone");
    }
    return a->rc != SHOAL_OK;
}

enum shoal_err chat_answer_end(struct chat_answer *a, enum shoal_err rc, const struct chat_end *end)
{
    rc = rc == SHOAL_OK ? a->rc : rc;
    if (rc != SHOAL_OK) {
        if (a->call->base.is_streaming) {
            send_error(a->call, rc);
        }
        return rc;
    }
    if (a->as_events) {
        end_chunks(a, end);
        return a->rc;
    }
    put_answer(a, end);
    return SHOAL_OK;
}
