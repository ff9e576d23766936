/* The forms of OpenAI's API, over a generator that answers by script. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/json/json.h"
#include "tests/rag/rest_fixture.h"

#define CHAT "POST /v1/chat/completions"
#define QUESTION "\"messages\":[{\"role\":\"user\",\"content\":\"q\"}]"

static int setup(void **state)
{
    int rc = rest_setup(state, NULL);
    struct rest_fixture *f = *state;
    if (rc == 0) {
        f->script.pieces[0] = "Hel";
        f->script.pieces[1] = "lo \"you\"";
        f->script.pieces_len = 2;
    }
    return rc;
}

/* --- chat ----------------------------------------------------------------------------------- */

static void test_a_whole_answer_has_the_form(void **state)
{
    struct rest_fixture *f = *state;
    struct http_reply r = ask(f, CHAT, "{\"model\":\"talker\"," QUESTION "}");
    assert_status(r, 200);
    assert_field(r, "Content-Type", "application/json");
    assert_has(r, "{\"id\":\"chatcmpl-");
    assert_has(r, "\"object\":\"chat.completion\",\"created\":1");
    assert_has(r, "\"model\":\"talker\",\"place\":\"g\"");
    assert_has(r, "\"choices\":[{\"index\":0,\"message\":{\"role\":\"assistant\",\"content\":"
                  "\"Hello \\\"you\\\"\",\"refusal\":null},\"logprobs\":null,"
                  "\"finish_reason\":\"stop\"}]");
    assert_has(r, "\"usage\":{\"prompt_tokens\":7,\"completion_tokens\":2,\"total_tokens\":9,"
                  "\"prompt_tokens_details\":{\"cached_tokens\":3}}}");
}

static void test_what_is_asked_reaches_the_generator(void **state)
{
    struct rest_fixture *f = *state;
    struct http_reply r = ask(
        f, CHAT,
        "{\"messages\":[{\"role\":\"developer\",\"content\":\"be brief\"},{\"role\":\"user\","
        "\"content\":[{\"type\":\"text\",\"text\":\"a\"},{\"type\":\"text\",\"text\":\"b\"}]}],"
        "\"max_completion_tokens\":33,\"temperature\":0.5,\"top_p\":0.25,\"seed\":9,"
        "\"stop\":\"END\",\"n\":1,\"user\":\"u\",\"tools\":[],\"logprobs\":false}");
    assert_status(r, 200);
    const struct http_reply told = { .body = f->script.request };
    assert_has(told, "{\"chat\":[{\"role\":\"system\",\"content\":\"be brief\"},{\"role\":"
                     "\"user\",\"content\":\"ab\"}],\"tenant\":\"");
    assert_has(told, "\"stop\":[\"END\"],\"max_tokens\":33,\"temperature\":0.5,\"top_p\":0.25,"
                     "\"seed\":9,");
}

/* What is not given is the model's own to choose. */
static void test_only_given_settings_of_the_draw_are_passed_on(void **state)
{
    static const struct {
        const char *arguments;
        const char *passed;
    } cases[] = {
        { "", "\"max_tokens\":512,\"seed\":" },
        { "\"temperature\":1,", "\"temperature\":1.0,\"top_p\":0.9,\"seed\":" },
        { "\"top_p\":1,", "\"max_tokens\":512,\"top_p\":1.0,\"seed\":" },
        { "\"top_p\":0,", "\"max_tokens\":512,\"top_p\":1.1920929e-07,\"seed\":" },
        { "\"top_k\":40,", "\"max_tokens\":512,\"top_k\":40,\"seed\":" },
        { "\"top_k\":-1,", "\"max_tokens\":512,\"seed\":" },
        { "\"max_tokens\":-1,", "\"max_tokens\":512,\"seed\":" },
        { "\"n_predict\":9,", "\"max_tokens\":9,\"seed\":" },
        { "\"stop\":\"\",", "\"stop\":[],\"max_tokens\":512," },
    };
    struct rest_fixture *f = *state;
    char body[256];
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        (void)snprintf(body, sizeof(body), "{%s" QUESTION "}", cases[i].arguments);
        assert_status(ask(f, CHAT, body), 200);
        if (strstr(f->script.request, cases[i].passed) == NULL) {
            fail_msg("%s gave %s", cases[i].arguments, f->script.request);
        }
    }
}

/* Programs send the same arguments to every server. */
static void test_arguments_for_other_servers_do_not_stop_a_chat(void **state)
{
    static const struct {
        const char *arguments;
        const char *ignored; /* NULL: the answer names none */
    } cases[] = {
        /* of OpenAI's API, with values that ask for text */
        { "\"tools\":[],\"tool_choice\":\"none\",\"functions\":[],\"function_call\":\"auto\"",
          NULL },
        { "\"tools\":[{\"type\":\"function\"}],\"tool_choice\":\"none\"", NULL },
        { "\"modalities\":[\"text\"],\"response_format\":{\"type\":\"text\"},\"n\":1", NULL },
        { "\"logprobs\":false,\"top_logprobs\":0,\"stop\":null,\"store\":true", NULL },
        { "\"service_tier\":\"auto\",\"user\":\"u\",\"metadata\":{\"a\":\"b\"}", NULL },
        { "\"verbosity\":\"medium\"", "verbosity" },
        { "\"reasoning_effort\":\"low\"", "reasoning_effort" },
        { "\"prompt_cache_options\":{\"mode\":\"auto\"},\"moderation\":{}",
          "prompt_cache_options" },
        { "\"logit_bias\":{\"50256\":-100}", NULL },
        { "\"frequency_penalty\":0.1,\"presence_penalty\":0.2", NULL },
        { "\"stream_options\":{\"include_usage\":null,\"continuous_usage_stats\":true}", NULL },
        /* of ollama, llama.cpp, vLLM, LM Studio */
        { "\"keep_alive\":\"5m\",\"options\":{\"num_ctx\":4096}", "keep_alive" },
        { "\"think\":false", "think" },
        { "\"min_p\":0.05,\"repeat_penalty\":1.1,\"mirostat\":0", "mirostat" },
        { "\"cache_prompt\":true,\"grammar\":\"\",\"json_schema\":{}", "cache_prompt" },
        { "\"chat_template_kwargs\":{\"enable_thinking\":false}", "chat_template_kwargs" },
        { "\"repetition_penalty\":1.05,\"stop_token_ids\":[],\"ignore_eos\":false",
          "stop_token_ids" },
        { "\"ttl\":300", "ttl" },
        /* and a slip, which nobody would find otherwise */
        { "\"maxtokens\":3", "maxtokens" },
    };
    struct rest_fixture *f = *state;
    char body[512];
    char named[64];
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        for (int streamed = 0; streamed < 2; streamed++) {
            (void)snprintf(body, sizeof(body), "{%s,%s" QUESTION "}", cases[i].arguments,
                           streamed ? "\"stream\":true," : "");
            const struct http_reply r = ask(f, CHAT, body);
            assert_status(r, 200);
            assert_has(r, "Hel");
            if (cases[i].ignored == NULL) {
                assert_lacks(r, "ignored");
            } else {
                (void)snprintf(named, sizeof(named), "\"ignored\":\"%s\"}", cases[i].ignored);
                assert_has(r, named);
            }
        }
    }
}

/* A chat goes on with what other models and servers have put into it. */
static void test_messages_of_older_chats_are_taken(void **state)
{
    static const struct {
        const char *message;
        const char *told; /* to the model, before the question */
    } cases[] = {
        { "{\"role\":\"assistant\",\"content\":null}", "" },
        { "{\"role\":\"assistant\",\"tool_calls\":[{\"id\":\"1\"}]}", "" },
        { "{\"role\":\"system\",\"content\":null}", "" },
        { "{\"role\":\"assistant\",\"content\":\"a\",\"refusal\":null,\"annotations\":[],"
          "\"reasoning_content\":\"hm\",\"tool_calls\":null,\"audio\":null}",
          "{\"role\":\"assistant\",\"content\":\"a\"}," },
        { "{\"role\":\"assistant\",\"content\":[{\"type\":\"refusal\",\"refusal\":\"no\"}]}",
          "{\"role\":\"assistant\",\"content\":\"no\"}," },
        { "{\"role\":\"tool\",\"tool_call_id\":\"1\",\"content\":\"20 degrees\"}",
          "{\"role\":\"user\",\"content\":\"20 degrees\"}," },
    };
    struct rest_fixture *f = *state;
    char body[512];
    char told[256];
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        (void)snprintf(body, sizeof(body),
                       "{\"messages\":[%s,{\"role\":\"user\",\"content\":\"q\"}]}",
                       cases[i].message);
        assert_status(ask(f, CHAT, body), 200);
        (void)snprintf(told, sizeof(told), "{\"chat\":[%s{\"role\":\"user\",\"content\":\"q\"}],",
                       cases[i].told);
        if (strncmp(f->script.request, told, strlen(told)) != 0) {
            fail_msg("%s gave %s", cases[i].message, f->script.request);
        }
    }
}

/* By this code clients know that they have to shorten the chat. */
static void test_too_long_a_chat_is_refused_with_the_code_that_clients_know(void **state)
{
    struct rest_fixture *f = *state;
    struct buf body;
    f->script.fail = SHOAL_ETOOBIG; /* as a generator refuses a prompt */
    struct http_reply r = ask(f, CHAT, "{" QUESTION "}");
    assert_status(r, 400);
    assert_has(r, "\"type\":\"invalid_request_error\",\"param\":null,"
                  "\"code\":\"context_length_exceeded\"}");
    f->script.fail = SHOAL_OK;
    buf_init(&body, 1u << 16);
    (void)buf_append_str(&body, "{\"messages\":[");
    for (int i = 0; i < 300; i++) {
        (void)buf_append_str(&body, "{\"role\":\"user\",\"content\":\"q\"},");
    }
    (void)buf_append_str(&body, "{\"role\":\"user\",\"content\":\"q\"}]}");
    r = ask(f, CHAT, buf_cstr(&body));
    buf_release(&body);
    assert_status(r, 400);
    assert_has(r, "\"code\":\"context_length_exceeded\"");
    assert_int_equal(f->script.opened, 0);
}

/* Else they send it again and again. */
static void test_clients_are_told_not_to_repeat_what_does_not_exist(void **state)
{
    struct rest_fixture *f = *state;
    struct http_reply r = ask(f, CHAT, "{\"modalities\":[\"audio\"]," QUESTION "}");
    assert_status(r, 501);
    assert_field(r, "X-Should-Retry", "false");
    r = ask(f, "POST /v1/responses", "{\"previous_response_id\":\"resp_1\"}");
    assert_status(r, 501);
    assert_field(r, "X-Should-Retry", "false");
    f->script.fail = SHOAL_EBUSY;
    r = ask(f, CHAT, "{" QUESTION "}");
    assert_status(r, 503);
    assert_null(http_reply_field(&r, "X-Should-Retry"));
}

static void test_an_answer_that_was_cut_says_length(void **state)
{
    struct rest_fixture *f = *state;
    f->script.finish = "length";
    assert_has(ask(f, CHAT, "{" QUESTION "}"), "\"finish_reason\":\"length\"");
}

static void test_chunks_have_the_form(void **state)
{
    struct rest_fixture *f = *state;
    struct http_reply r = ask(f, CHAT, "{\"stream\":true," QUESTION "}");
    assert_status(r, 200);
    assert_field(r, "Content-Type", "text/event-stream; charset=utf-8");
    assert_true(strncmp(r.body, "data: {\"id\":\"chatcmpl-", 22) == 0);
    assert_has(r, "\"object\":\"chat.completion.chunk\"");
    assert_has(r, "\"delta\":{\"role\":\"assistant\",\"content\":\"\"},\"logprobs\":null,"
                  "\"finish_reason\":null}]}\n\n");
    assert_has(r, "\"delta\":{\"content\":\"Hel\"}");
    assert_has(r, "\"delta\":{\"content\":\"lo \\\"you\\\"\"}");
    assert_has(r, "\"delta\":{},\"logprobs\":null,\"finish_reason\":\"stop\"}]}\n\n");
    assert_lacks(r, "usage");
    assert_string_equal(r.body + r.body_len - 14, "data: [DONE]\n\n");
}

static void test_usage_comes_last_when_asked_for(void **state)
{
    struct rest_fixture *f = *state;
    struct http_reply r = ask(
        f, CHAT, "{\"stream\":true,\"stream_options\":{\"include_usage\":true}," QUESTION "}");
    assert_status(r, 200);
    assert_has(r, "\"finish_reason\":null}],\"usage\":null}\n\n");
    assert_has(r, "\"choices\":[],\"usage\":{\"prompt_tokens\":7,\"completion_tokens\":2,"
                  "\"total_tokens\":9,\"prompt_tokens_details\":{\"cached_tokens\":3}}}\n\n"
                  "data: [DONE]\n\n");
}

static void test_a_failure_before_the_first_token_has_a_status(void **state)
{
    struct rest_fixture *f = *state;
    f->script.fail = SHOAL_EBUSY;
    struct http_reply r = ask(f, CHAT, "{\"stream\":true," QUESTION "}");
    assert_status(r, 503);
    assert_field(r, "Retry-After", "1");
    assert_has(r, "\"type\":\"server_error\",\"param\":null,\"code\":\"busy\"}}");
    assert_has(r, "scripted failure");
}

static void test_a_failure_after_it_comes_in_the_place_of_a_chunk(void **state)
{
    struct rest_fixture *f = *state;
    f->script.breaks = true;
    struct http_reply r = ask(f, CHAT, "{\"stream\":true," QUESTION "}");
    assert_status(r, 200);
    assert_has(r, "\"delta\":{\"content\":\"Hel\"}");
    assert_has(r, "data: {\"error\":{\"message\":\"generator g: the model broke\"");
    assert_lacks(r, "[DONE]");
    r = ask(f, CHAT, "{" QUESTION "}");
    assert_status(r, 500);
}

static void test_a_client_that_leaves_stops_the_generation(void **state)
{
    struct rest_fixture *f = *state;
    f->script.endless = true;
    static const char body[] = "{\"stream\":true," QUESTION "}";
    char text[512];
    snprintf(text, sizeof(text),
             CHAT " HTTP/1.1\r\nHost: localhost\r\nContent-Length: %zu\r\n\r\n%s", strlen(body),
             body);
    assert_true(http_client_send(&f->client, text));
    assert_true(http_client_await(&f->client, 2000));
    http_client_close(&f->client);
    await_cancel(&f->script);
    http_client_open(&f->client, http_server_address(f->server));
}

/* Also while the model still reads the prompt, and when the answer was to come whole. */
static void test_so_does_one_that_leaves_before_the_first_token(void **state)
{
    struct rest_fixture *f = *state;
    const char *bodies[] = { "{\"stream\":true," QUESTION "}", "{" QUESTION "}" };
    char text[512];
    f->script.silent = true;
    for (size_t i = 0; i < 2; i++) {
        snprintf(text, sizeof(text),
                 CHAT " HTTP/1.1\r\nHost: localhost\r\nContent-Length: %zu\r\n\r\n%s",
                 strlen(bodies[i]), bodies[i]);
        f->script.opened = f->script.canceled = 0;
        assert_true(http_client_send(&f->client, text));
        await_opened(&f->script);
        http_client_close(&f->client);
        await_cancel(&f->script);
        http_client_open(&f->client, http_server_address(f->server));
    }
}

static void test_a_bad_request_is_refused_with_the_argument(void **state)
{
    static const struct {
        const char *body;
        int status;
        const char *says;
    } cases[] = {
        { "{}", 400, "messages: missing" },
        { "[]", 400, "the body must be an object" },
        { "{\"messages\":[]}", 400, "messages: must be a list of at least one" },
        { "{\"messages\":[{\"role\":\"assistant\",\"content\":null}]}", 400,
          "none of them says anything" },
        { "{\"messages\":[{\"role\":\"king\",\"content\":\"x\"}]}", 400, "messages[0].role" },
        { "{\"messages\":[{\"role\":\"user\"}]}", 400, "messages[0].content" },
        { "{\"messages\":[{\"role\":\"user\",\"content\":null}]}", 400, "messages[0].content" },
        { "{\"messages\":[{\"role\":\"user\",\"content\":[{\"type\":\"image_url\"}]}]}", 501,
          "parts of type image_url" },
        { "{\"max_tokens\":0," QUESTION "}", 400, "max_tokens: must be from 1" },
        { "{\"temperature\":3," QUESTION "}", 400, "temperature: must be from 0 to 2" },
        { "{\"stop\":[1]," QUESTION "}", 400, "stop: must be" },
        { "{\"n\":129," QUESTION "}", 400, "n: value 129 invalid" },
        { "{\"tools\":[{}]," QUESTION "}", 400, "tools[0]: key \\\"name\\\" is missing" },
        { "{\"tools\":[{\"type\":\"custom\"}]," QUESTION "}", 501, "tools[0]: the type custom" },
        { "{\"tool_choice\":\"required\"," QUESTION "}", 400, "there are no tools" },
        { "{\"tool_choice\":\"some\"," QUESTION "}", 400, "tool_choice: must be auto" },
        { "{\"tool_choice\":{\"type\":\"allowed_tools\"}," QUESTION "}", 501, "allowed_tools" },
        { "{\"response_format\":{\"type\":\"regex\"}," QUESTION "}", 501, "response_format other" },
        { "{\"response_format\":{\"type\":\"json_schema\"}," QUESTION "}", 400, "schema" },
        { "{\"top_logprobs\":2," QUESTION "}", 400, "top_logprobs: needs" },
        { "{\"presence_penalty\":3," QUESTION "}", 400, "presence_penalty: must be from -2 to 2" },
        { "{\"logit_bias\":{\"yes\":1}," QUESTION "}", 400, "yes: is no number of a token" },
        { "{\"functions\":[{}]," QUESTION "}", 501, "functions" },
        { "{\"modalities\":[\"text\",\"audio\"]," QUESTION "}", 501, "modalities" },
        { "{\"guided_json\":{\"type\":\"object\"}," QUESTION "}", 501, "guided_json" },
        { "{\"model\":\"nobody\"," QUESTION "}", 404, "The model `nobody` does not exist" },
        { "{\"model\":\"mapper\"," QUESTION "}", 404,
          "The model `mapper` makes embeddings and does nothing else; `talker` chats" },
    };
    struct rest_fixture *f = *state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct http_reply r = ask(f, CHAT, cases[i].body);
        assert_status(r, cases[i].status);
        assert_has(r, "{\"error\":{\"message\":\"");
        assert_has(r, cases[i].says);
    }
    assert_int_equal(f->script.opened, 0);
}

/* --- embeddings and models ------------------------------------------------------------------ */

static void test_embeddings_come_as_floats_or_base64(void **state)
{
    struct rest_fixture *f = *state;
    struct http_reply r = ask(f, "POST /v1/embeddings", "{\"input\":\"x\",\"model\":\"mapper\"}");
    assert_status(r, 200);
    assert_string_equal(r.body, "{\"object\":\"list\",\"data\":[{\"object\":\"embedding\","
                                "\"index\":0,\"embedding\":[1.0,0.25,0.5]}],\"model\":\"mapper\","
                                "\"usage\":{\"prompt_tokens\":5,\"total_tokens\":5}}");
    r = ask(f, "POST /v1/embeddings",
            "{\"input\":[\"x\",\"y\"],\"encoding_format\":\"base64\",\"dimensions\":3}");
    assert_status(r, 200);
    /* 0000803f 0000803e 0000003f */
    assert_has(r, "\"index\":1,\"embedding\":\"AACAPwAAgD4AAAA/\"}]");
}

static void test_many_inputs_are_embedded_in_their_order(void **state)
{
    struct rest_fixture *f = *state;
    struct buf body;
    buf_init(&body, 1u << 16);
    (void)buf_append_str(&body, "{\"input\":[");
    for (int i = 0; i < 60; i++) {
        (void)buf_printf(&body, "%s\"text %d\"", i == 0 ? "" : ",", i);
    }
    (void)buf_append_str(&body, "]}");
    struct http_reply r = ask(f, "POST /v1/embeddings", buf_cstr(&body));
    assert_status(r, 200);
    assert_has(r, "\"index\":59,");
    assert_int_equal(f->script.embedded, 60);
    buf_release(&body);
}

static void test_indexes_and_tokens_go_on_in_a_second_batch(void **state)
{
    struct rest_fixture *f = *state;
    struct buf body;
    buf_init(&body, 1u << 16);
    (void)buf_append_str(&body, "{\"input\":[");
    for (int i = 0; i < 128; i++) {
        (void)buf_append_str(&body, "\"x\",");
    }
    (void)buf_append_str(&body, "\"y\"]}");
    struct http_reply r = ask(f, "POST /v1/embeddings", buf_cstr(&body));
    buf_release(&body);
    assert_has(r, "\"index\":128,\"embedding\":[1.0,0.25,0.5]}]");
    assert_has(r, "\"total_tokens\":10}");
}

static void test_arguments_for_other_servers_do_not_stop_embeddings(void **state)
{
    struct rest_fixture *f = *state;
    struct http_reply r = ask(f, "POST /v1/embeddings",
                              "{\"input\":\"x\",\"truncate\":true,\"keep_alive\":\"5m\"}");
    assert_status(r, 200);
    assert_has(r, "\"total_tokens\":5},\"ignored\":\"truncate\"}");
}

/* What the OpenAIEmbeddings of LangChain send unless they are told otherwise. */
static void test_who_sends_tokens_learns_how_to_send_texts(void **state)
{
    static const char *const bodies[] = { "{\"input\":[1,2]}", "{\"input\":[[9906,1917],[1]]}" };
    struct rest_fixture *f = *state;
    for (size_t i = 0; i < 2; i++) {
        struct http_reply r = ask(f, "POST /v1/embeddings", bodies[i]);
        assert_status(r, 501);
        assert_has(r, "check_embedding_ctx_length=False");
    }
}

static void test_bad_inputs_are_refused(void **state)
{
    static const struct {
        const char *body;
        int status;
    } cases[] = {
        { "{}", 400 },
        { "{\"input\":\"\"}", 400 },
        { "{\"input\":[]}", 400 },
        { "{\"input\":[\"a\",null]}", 400 },
        { "{\"input\":[\"a\",\"b\"],\"input\":[\"c\"]}", 400 }, /* there is room for one list */
        { "{\"input\":\"x\",\"encoding_format\":\"hex\"}", 400 },
        { "{\"input\":\"x\",\"dimensions\":2}", 501 },
        { "{\"input\":\"x\",\"model\":\"talker\"}", 404 },
    };
    struct rest_fixture *f = *state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        assert_status(ask(f, "POST /v1/embeddings", cases[i].body), cases[i].status);
    }
    assert_int_equal(f->script.embedded, 0);
}

static void test_models_are_listed_and_found(void **state)
{
    struct rest_fixture *f = *state;
    struct http_reply r = ask(f, "GET /v1/models", "");
    assert_status(r, 200);
    assert_string_equal(r.body,
                        "{\"object\":\"list\",\"data\":[{\"id\":\"talker\",\"object\":\"model\","
                        "\"created\":0,\"owned_by\":\"shoal\",\"kind\":\"generator\","
                        "\"context_length\":2048,\"parameter_count\":1000},"
                        "{\"id\":\"mapper\",\"object\":\"model\",\"created\":0,"
                        "\"owned_by\":\"shoal\",\"kind\":\"embedder\",\"context_length\":512}]}");
    assert_status(ask(f, "GET /v1/models/mapper", ""), 200);
    assert_has(ask(f, "GET /v1/models/default", ""), "\"id\":\"talker\"");
    r = ask(f, "GET /v1/models/nobody", "");
    assert_status(r, 404);
    assert_has(r, "\"code\":\"model_not_found\"");
}

#define WITH(test) cmocka_unit_test_setup_teardown(test, setup, rest_teardown)

/* No route asks for entailment yet, so the router is called as the service would. */
static void test_the_router_brings_verdicts_of_entailment(void **state)
{
    struct rest_fixture *f = *state;
    const struct slice hypotheses[] = { SLICE_LIT("a"), SLICE_LIT("b") };
    struct worker_texts texts = { .first = SLICE_LIT("p"),
                                  .list = hypotheses,
                                  .len = 2,
                                  .wait.deadline_ns = clock_mono_ns(clock_real()) +
                                                      UINT64_C(600000000000) };
    struct entailment_verdict verdicts[2];
    struct json_doc *doc = NULL;
    char text[256];
    (void)snprintf(text, sizeof(text),
                   "{\"release\":6,\"name\":\"g\",\"url\":\"%s\",\"models\":"
                   "[{\"name\":\"judge\",\"kind\":\"entailment\",\"version\":2}]}",
                   transport_listener_url(f->listener));
    assert_int_equal(json_parse(slice_from_str(text), &doc, NULL), SHOAL_OK);
    assert_int_equal(model_router_register(f->model_router, json_root(doc), NULL), SHOAL_OK);
    json_free(doc);
    mutex_lock(&f->script.mutex);
    f->script.reply = "{\"probabilities\":[[1,0,0],[0.125,0.375,0.5]],\"truncated\":[1]}";
    mutex_unlock(&f->script.mutex);
    assert_int_equal(model_router_entail(f->model_router, &texts, verdicts, NULL), SHOAL_OK);
    assert_true(verdicts[0].entailment > 0.99f && !verdicts[0].input.truncated);
    assert_float_equal(verdicts[1].neutral, 0.375f, 0);
    assert_float_equal(verdicts[1].contradiction, 0.5f, 0);
    assert_true(verdicts[1].input.truncated);
    texts.len = 1;
    assert_int_equal(model_router_entail(f->model_router, &texts, verdicts, NULL), SHOAL_EPROTO);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        WITH(test_a_whole_answer_has_the_form),
        WITH(test_what_is_asked_reaches_the_generator),
        WITH(test_only_given_settings_of_the_draw_are_passed_on),
        WITH(test_arguments_for_other_servers_do_not_stop_a_chat),
        WITH(test_messages_of_older_chats_are_taken),
        WITH(test_too_long_a_chat_is_refused_with_the_code_that_clients_know),
        WITH(test_clients_are_told_not_to_repeat_what_does_not_exist),
        WITH(test_an_answer_that_was_cut_says_length),
        WITH(test_chunks_have_the_form),
        WITH(test_usage_comes_last_when_asked_for),
        WITH(test_a_failure_before_the_first_token_has_a_status),
        WITH(test_a_failure_after_it_comes_in_the_place_of_a_chunk),
        WITH(test_a_client_that_leaves_stops_the_generation),
        WITH(test_so_does_one_that_leaves_before_the_first_token),
        WITH(test_a_bad_request_is_refused_with_the_argument),
        WITH(test_embeddings_come_as_floats_or_base64),
        WITH(test_many_inputs_are_embedded_in_their_order),
        WITH(test_indexes_and_tokens_go_on_in_a_second_batch),
        WITH(test_arguments_for_other_servers_do_not_stop_embeddings),
        WITH(test_who_sends_tokens_learns_how_to_send_texts),
        WITH(test_bad_inputs_are_refused),
        WITH(test_models_are_listed_and_found),
        WITH(test_the_router_brings_verdicts_of_entailment),
    };
    return cmocka_run_group_tests_name("rest_openai", tests, NULL, NULL);
}
