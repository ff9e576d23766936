/* A chat that is answered from the documents of a collection, as POST /v1/collections/{c}/ask
 * answers a question, for programs that know nothing but OpenAI's API. They show text alone, so the
 * answer's text ends with the places that it cites; the citations stand beside it as well. */
#include "server/front/openai/chat_answer.h"
#include "server/front/openai/openai.h"
#include "server/front/v1/part.h"
#include "server/rag/answer/ask.h"

#include <inttypes.h>

/* The longest request for an answer: that of the chat. */
#define BODY_MAX (16u << 20)

struct cited_answer {
    struct chat_answer answer;
    struct chat_end end;
    struct buf citations; /* JSON */
};

/* --- what is cited -------------------------------------------------------------------------- */

static struct slice text_of(struct json_value v, const char *key)
{
    struct json_value member;
    struct slice text = { "", 0 };
    return json_get(v, key, &member) && json_string(member, &text) ? text : SLICE_LIT("");
}

static uint64_t number_of(struct json_value v, const char *key)
{
    struct json_value member;
    uint64_t n = 0;
    return json_get(v, key, &member) && json_u64(member, &n) ? n : 0;
}

/* "[1] rules.pdf, page 3: Opening hours" */
static void print_place(struct buf *out, struct json_value passage)
{
    const struct slice section = text_of(passage, "section");
    const uint64_t page = number_of(passage, "page");
    (void)buf_printf(out, "\n\n[%" PRIu64 "] ", number_of(passage, "number"));
    (void)buf_append_slice(out, text_of(passage, "document"));
    if (page > 0) {
        (void)buf_printf(out, ", page %" PRIu64, page);
    }
    if (section.len > 0) {
        (void)buf_append_str(out, ": ");
        (void)buf_append_slice(out, section);
    }
}

/* Keeps them for the end, and says where they stand. */
static bool tell_citations(struct cited_answer *t, struct json_value event)
{
    struct json_value list;
    struct json_value passage;
    struct buf places;
    if (!json_get(event, "citations", &list) || json_len(list) == 0) {
        return true;
    }
    buf_init(&places, BODY_MAX);
    for (struct json_iter it = json_iter(list); json_next(&it, NULL, &passage);) {
        print_place(&places, passage);
    }
    t->answer.rc = places.failed == SHOAL_OK ? json_print(list, &t->citations) : places.failed;
    const bool going = t->answer.rc == SHOAL_OK && chat_answer_add(&t->answer, buf_slice(&places));
    buf_release(&places);
    return going;
}

/* --- events --------------------------------------------------------------------------------- */

static void take_end(struct cited_answer *t, struct json_value event)
{
    struct json_value timings;
    t->end.finish = slice_is(text_of(event, "finish"), "length") ? "length" : "stop";
    if (json_get(event, "timings", &timings)) {
        t->end.prompt_tokens = number_of(timings, "prompt_tokens");
        t->end.generated_tokens = number_of(timings, "tokens");
    }
}

/* Passages say nothing in a chat, and an error is the result of ask_run(), too. */
static bool on_event(void *arg, struct slice json)
{
    struct cited_answer *t = arg;
    struct json_doc *doc = NULL;
    t->answer.rc = json_parse(json, &doc, &t->answer.call->base.why);
    if (t->answer.rc != SHOAL_OK) {
        return false;
    }
    const struct json_value event = json_root(doc);
    const struct slice type = text_of(event, "type");
    bool going = true;
    if (slice_is(type, "token")) {
        going = chat_answer_add(&t->answer, text_of(event, "text"));
    } else if (slice_is(type, "citations")) {
        going = tell_citations(t, event);
    } else if (slice_is(type, "done")) {
        take_end(t, event);
    }
    json_free(doc);
    return going;
}

static bool is_gone(void *arg)
{
    struct cited_answer *t = arg;
    return chat_answer_is_unwanted(&t->answer);
}

/* --- the answer ----------------------------------------------------------------------------- */

/* The chat as ask_parse() takes it. The texts of *out lie in the document. */
static enum shoal_err make_question(struct rest_call *call, const struct chat_request *r,
                                    struct json_doc **doc, struct ask_request *out)
{
    struct json_writer w;
    struct buf body;
    buf_init(&body, BODY_MAX);
    json_writer_init(&w, &body);
    json_begin_object(&w);
    json_member_raw(&w, "messages", r->messages);
    if (r->max_tokens < CHAT_TOKENS_DEFAULT) { /* else the prompt's own bound holds */
        json_member_u64(&w, "max_tokens", r->max_tokens);
    }
    if (r->has_temperature) {
        json_member_f32(&w, "temperature", r->temperature);
    }
    if (r->has_seed) {
        json_member_u64(&w, "seed", r->seed);
    }
    json_end_object(&w);
    enum shoal_err rc = body.failed;
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = json_parse(buf_slice(&body), doc, &call->base.why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = ask_parse(json_root(*doc), call->base.arena, out, &call->base.why);
done:
    buf_release(&body);
    return rc;
}

static enum shoal_err answer(struct rest_call *call, const struct chat_request *request,
                             struct ask_request *question)
{
    struct cited_answer t = { .end = { .finish = "stop" } };
    uint64_t tokens = 0;
    enum shoal_err rc = rest_part_reserve_answer(call, question);
    if (rc != SHOAL_OK) {
        return rc;
    }
    chat_answer_init(&t.answer, call, request, call->base.collection->name);
    buf_init(&t.citations, BODY_MAX);
    const struct ask_listener l = { .emit = on_event, .is_gone = is_gone, .arg = &t };
    rc = ask_run(call->base.gateway, call->base.collection, &call->base.ctx, question, &l, &tokens,
                 &call->base.why);
    call_settle_tokens(&call->base, tokens);
    t.end.citations = buf_slice(&t.citations);
    rc = chat_answer_end(&t.answer, rc, &t.end);
    buf_release(&t.citations);
    chat_answer_release(&t.answer);
    return rc;
}

enum shoal_err openai_answer_from_documents(struct rest_call *call,
                                            const struct chat_request *request)
{
    struct json_doc *doc = NULL;
    struct ask_request question;
    enum shoal_err rc = make_question(call, request, &doc, &question);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = rest_part_hold_passages(call, call->base.collection, question.limit, NULL);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = answer(call, request, &question);
done:
    json_free(doc);
    return rc;
}
