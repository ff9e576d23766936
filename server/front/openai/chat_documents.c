/* A chat that is answered from the documents of a collection, as POST /v1/collections/{c}/ask
 * answers a question, for programs that know nothing but OpenAI's API. They show text alone, so the
 * answer's text ends with the places that it cites; the citations stand beside it as well. */
#include "server/front/openai/chat_answer.h"
#include "server/front/openai/openai.h"
#include "server/service/questions.h"

#include <inttypes.h>
#include <string.h>

#define CITATIONS_BYTES_MAX (16u << 20)

/* Adds a line such as "[1] rules.pdf, page 3: Opening hours" for each citation. */
static bool add_places(struct chat_answer *chat, const struct answer *a)
{
    struct buf places;
    buf_init(&places, CITATIONS_BYTES_MAX);
    for (const struct passage *p = a->citations; p < a->citations + a->citations_len; p++) {
        (void)buf_printf(&places, "\n\n[%" PRIu64 "] ", p->number);
        (void)buf_append_slice(&places, p->document);
        if (p->page > 0) {
            (void)buf_printf(&places, ", page %" PRIu64, p->page);
        }
        if (p->section.len > 0) {
            (void)buf_append_str(&places, ": ");
            (void)buf_append_slice(&places, p->section);
        }
    }
    chat->rc = places.failed;
    const bool going = chat->rc == SHOAL_OK && chat_answer_add(chat, buf_slice(&places));
    buf_release(&places);
    return going;
}

/* Passages say nothing in a chat, and an error is also the result of service_ask. */
static bool on_event(void *chat, const struct answer_event *event)
{
    if (event->kind == ANSWER_CITATIONS && event->answer->citations_len > 0) {
        return add_places(chat, event->answer);
    }
    return event->kind != ANSWER_TOKEN || chat_answer_add(chat, event->token);
}

static enum shoal_err describe_end(const struct answer *a, struct arena *arena,
                                   struct chat_end *out)
{
    struct json_writer w;
    struct buf json;
    *out = (struct chat_end){ .finish = strcmp(a->finish, "length") == 0 ? "length" : "stop",
                              .prompt_tokens = a->generation.prompt_tokens,
                              .generated_tokens = a->generation.generated_tokens };
    if (a->citations_len == 0) {
        return SHOAL_OK;
    }
    buf_init(&json, CITATIONS_BYTES_MAX);
    json_writer_init(&w, &json);
    json_begin_array(&w);
    for (size_t i = 0; i < a->citations_len; i++) {
        json_type_write(&w, &passage_citation_type, &a->citations[i]);
    }
    json_end_array(&w);
    return buf_keep(&json, arena, &out->citations);
}

enum shoal_err openai_answer_from_documents(struct rest_call *call,
                                            const struct chat_request *request)
{
    const struct ask_request question = {
        .question = request->question,
        .earlier = request->earlier,
        .limit = PASSAGES_DEFAULT,
        .max_tokens = request->max_tokens < CHAT_TOKENS_DEFAULT ? request->max_tokens : 0,
        .temperature = request->has_temperature ? request->temperature : 0,
        .seed = request->has_seed ? request->seed : 0,
    };
    struct answer *answer = arena_alloc(call->base.arena, sizeof(*answer));
    struct chat_answer chat;
    struct chat_end end = { .finish = "stop" };
    if (answer == NULL) {
        return SHOAL_ENOMEM;
    }
    chat_answer_init(&chat, call, request, call->base.collection->name);
    enum shoal_err rc = service_ask(&call->base, &question, on_event, &chat, answer);
    if (rc == SHOAL_OK) {
        rc = describe_end(answer, call->base.arena, &end);
    }
    rc = chat_answer_end(&chat, rc, &end);
    chat_answer_release(&chat);
    return rc;
}
