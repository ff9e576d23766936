#include "client/embedded_answers.h"

#include "base/json/json_members.h"
#include "server/rag/answer/prompt.h"
#include "server/rag/calibration.h"
#include "server/rag/retrieve/passages.h"

#define EXAMPLE_BYTES_MAX (64 << 20)
#define CONTEXT_TOKENS 8192

float embedded_overlap_weight(void)
{
    return calibration.ordering.words_weight / 2; /* The other half goes to BM25. */
}

static enum shoal_err read_passages(struct json_value response, struct arena *arena,
                                    struct prompt_config *config)
{
    struct json_value list;
    struct json_value v;
    if (!json_get(response, "passages", &list) || json_len(list) == 0) {
        return SHOAL_ENOTFOUND;
    }
    struct prompt_passage *passages = arena_array(arena, json_len(list), sizeof(*passages));
    enum shoal_err rc = passages == NULL ? SHOAL_ENOMEM : SHOAL_OK;
    config->passages = passages;
    for (struct json_iter it = json_iter(list); rc == SHOAL_OK && json_next(&it, NULL, &v);) {
        struct passage p = { .document = json_string_or(v, "document", ""),
                             .title = json_string_or(v, "title", "") };
        rc = passage_set_place(&p, arena);
        passages[config->passages_len++] = (struct prompt_passage){
            p.place, json_string_or(v, "section", ""), json_string_or(v, "text", "")
        };
    }
    return rc;
}

/* The history is what stands before the user's last message. */
static enum shoal_err read_history(struct json_value list, struct arena *arena,
                                   struct prompt_config *config)
{
    struct json_value v;
    struct chat_message *history = arena_array(arena, json_len(list), sizeof(*history));
    if (history == NULL) {
        return SHOAL_ENOMEM;
    }
    config->history = history;
    size_t len = 0;
    for (struct json_iter it = json_iter(list); json_next(&it, NULL, &v); len++) {
        history[len] = (struct chat_message){ .role = json_string_or(v, "role", ""),
                                              .content = json_string_or(v, "content", "") };
        config->history_len = slice_is(history[len].role, "user") ? len : config->history_len;
    }
    return SHOAL_OK;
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

static enum shoal_err put_answer(struct json_value response, const struct prompt *prompt,
                                 struct buf *out)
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
        if (cited == 0 || cited > prompt->used_len - (prompt->truncated ? 1 : 0)) {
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
    json_begin_object(w);
    json_member_string(w, "role", role);
    json_member_string(w, "content", content);
    json_end_object(w);
}

enum shoal_err embedded_put_example(struct json_writer *w, const struct embedded_example *example,
                                    struct errbuf *why)
{
    struct prompt_config config = { .question = example->question,
                                    .form = prompt_form(example->question),
                                    .model = { .context_tokens = CONTEXT_TOKENS } };
    struct prompt prompt = { .messages_len = 0 };
    struct json_doc *messages = NULL;
    struct arena arena;
    struct buf answer;
    arena_init(&arena, EXAMPLE_BYTES_MAX);
    buf_init(&answer, EXAMPLE_BYTES_MAX);
    enum shoal_err rc = read_passages(example->response, &arena, &config);
    if (rc == SHOAL_OK && example->messages.len > 0) {
        rc = json_parse(example->messages, &messages, why);
        rc = rc == SHOAL_OK ? read_history(json_root(messages), &arena, &config) : rc;
    }
    rc = rc == SHOAL_OK ? prompt_build(&config, &arena, &prompt, why) : rc;
    rc = rc == SHOAL_OK ? put_answer(example->response, &prompt, &answer) : rc;
    if (rc == SHOAL_OK) {
        for (size_t i = 0; i < prompt.messages_len; i++) {
            put_message(w, prompt.messages[i].role, prompt.messages[i].content);
        }
        put_message(w, SLICE_LIT("assistant"), buf_slice(&answer));
    }
    json_free(messages);
    buf_release(&answer);
    arena_release(&arena);
    return rc;
}
