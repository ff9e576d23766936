#include "client/embedded_answers.h"

#include "base/json/json_literal.h"
#include "base/json/json_members.h"
#include "base/scope.h"
#include "rag/answer/prompt.h"
#include "rag/calibration.h"
#include "rag/retrieve/passages.h"

#define EXAMPLE_BYTES_MAX (64 << 20)

float embedded_overlap_weight(void)
{
    return calibration.embedder.words_weight /
           4; /* Half goes to BM25, and half is a usual clarity. */
}

static enum shoal_err put_prompt(const struct embedded_example *example, struct buf *out)
{
    struct json_value list;
    struct json_value v;
    size_t number = 0;
    if (!json_get(example->response, "passages", &list) || json_len(list) == 0) {
        return SHOAL_ENOTFOUND;
    }
    for (struct json_iter it = json_iter(list); json_next(&it, NULL, &v);) {
        const struct passage p = { .document = json_string_or(v, "document", ""),
                                   .title = json_string_or(v, "title", ""),
                                   .section = json_string_or(v, "section", ""),
                                   .page = json_u64_or(v, "page", 0),
                                   .line = json_u64_or(v, "line", 0) };
        prompt_put_source(&p, ++number, json_string_or(v, "text", ""), out);
    }
    prompt_put_question(example->question, PROMPT_ONE, out);
    return out->failed;
}

/* Returns the number in the prompt of the passage that a citation's number names, or 0. */
static uint64_t find_cited(struct json_value response, uint64_t number)
{
    struct json_value list;
    struct json_value v;
    struct slice id = { NULL, 0 };
    uint64_t at = 0;
    if (!json_get(response, "citations", &list)) {
        return 0;
    }
    for (struct json_iter it = json_iter(list); json_next(&it, NULL, &v);) {
        id = json_u64_or(v, "number", 0) == number ? json_string_or(v, "id", "") : id;
    }
    if (id.len == 0 || !json_get(response, "passages", &list)) {
        return 0;
    }
    for (struct json_iter it = json_iter(list); json_next(&it, NULL, &v);) {
        at++;
        if (slice_equal(json_string_or(v, "id", ""), id)) {
            return at;
        }
    }
    return 0;
}

/* Returns the sentence without a mark such as " [1]" at its end. */
static struct slice without_mark(struct slice text)
{
    size_t end = text.len > 0 && text.data[text.len - 1] == ']' ? text.len - 1 : 0;
    while (end > 0 && text.data[end - 1] >= '0' && text.data[end - 1] <= '9') {
        end--;
    }
    const bool has_mark = end > 1 && text.data[end - 1] == '[' && text.data[end - 2] == ' ';
    return has_mark ? slice_make(text.data, end - 2) : text;
}

static enum shoal_err put_answer(struct json_value response, struct buf *out)
{
    struct json_value list;
    struct json_value v;
    if (json_is_true(response, "abstained")) {
        return buf_append_str(out, PROMPT_REFUSAL);
    }
    if (!json_get(response, "sentences", &list) || json_len(list) == 0) {
        return SHOAL_ENOTFOUND;
    }
    for (struct json_iter it = json_iter(list); json_next(&it, NULL, &v);) {
        const uint64_t cited = find_cited(response, json_u64_or(v, "passage", 0));
        if (cited == 0) {
            return SHOAL_ENOTFOUND;
        }
        (void)buf_append_str(out, out->len > 0 ? " " : "");
        (void)buf_append_slice(out, without_mark(json_string_or(v, "text", "")));
        (void)buf_printf(out, " [%u]", (unsigned)cited);
    }
    return out->failed;
}

static void put_message(struct json_writer *w, struct slice role, struct slice content)
{
    JSON_PUT(w, KV("role", role), KV("content", content));
}

/* Writes the turns before the user's last message. */
static void put_history(struct json_writer *w, struct json_value list)
{
    struct json_value v;
    size_t questions = 0;
    for (struct json_iter it = json_iter(list); json_next(&it, NULL, &v);) {
        questions += json_has_string(v, "role", "user");
    }
    for (struct json_iter it = json_iter(list); json_next(&it, NULL, &v);) {
        const struct slice role = json_string_or(v, "role", "");
        questions -= slice_is(role, "user");
        if (questions > 0 && (slice_is(role, "user") || slice_is(role, "assistant"))) {
            put_message(w, role, json_string_or(v, "content", ""));
        }
    }
}

enum shoal_err embedded_put_example(struct json_writer *w, const struct embedded_example *example,
                                    struct errbuf *why)
{
    SCOPED(json_free) struct json_doc *messages = NULL;
    SCOPED(buf_release) struct buf prompt = buf_make(EXAMPLE_BYTES_MAX);
    SCOPED(buf_release) struct buf answer = buf_make(EXAMPLE_BYTES_MAX);
    TRY(put_prompt(example, &prompt));
    if (example->messages.len > 0) {
        TRY(json_parse(example->messages, &messages, why));
    }
    TRY(put_answer(example->response, &answer));
    put_message(w, SLICE_LIT("system"), slice_from_str(prompt_instruction(false)));
    if (messages != NULL) {
        put_history(w, json_root(messages));
    }
    put_message(w, SLICE_LIT("user"), buf_slice(&prompt));
    put_message(w, SLICE_LIT("assistant"), buf_slice(&answer));
    return SHOAL_OK;
}
