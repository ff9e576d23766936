/* Tools, formats and logprobs in each dialect of the chat operation, over a generator that answers
 * by script. JSON stands here with single quotes, which the helpers turn into double ones. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/json/json.h"
#include "tests/rag/rest_fixture.h"

/* The lists of expected parts hold long strings, which are joined from several literals. */
/* NOLINTBEGIN(bugprone-suspicious-missing-comma) */

#define CHAT "POST /v1/chat/completions"
#define COMPLETE "POST /v1/completions"
#define RESPOND "POST /v1/responses"
#define QUESTION "'messages':[{'role':'user','content':'q'}]"
#define WEATHER "'name':'weather','description':'d','parameters':{'type':'object'}"
#define TOOLS "'tools':[{'type':'function','function':{" WEATHER "}}]"

/* The generator's pieces: two calls, the first in two parts; and the token "Hi" before "Ho". */
#define CALL_BEGINS \
    "{\"call\":0,\"id\":\"call_a\",\"name\":\"weather\",\"arguments\":\"{\\\"in\\\":\"}"
#define CALL_ENDS "{\"call\":0,\"arguments\":\"\\n1}\"}"
#define SECOND_CALL "{\"call\":1,\"id\":\"call_b\",\"name\":\"weather\",\"arguments\":\"{}\"}"
#define LOGPROBS "{\"logprobs\":[\"4869\",-0.5,\"4869\",-0.5,\"486f\",-2.0]}"
#define TOKEN_HI "'token':'Hi','logprob':-0.5,'bytes':[72,105]"

/* The result is valid until the next call. */
static const char *json(const char *text)
{
    static char out[4096];
    assert_true(strlen(text) < sizeof(out));
    for (size_t i = 0; i <= strlen(text); i++) {
        out[i] = (char)(text[i] == '\'' ? '"' : text[i]);
    }
    return out;
}

static struct http_reply answer(struct rest_fixture *f, const char *line, const char *body)
{
    const struct http_reply r = ask(f, line, json(body));
    assert_status(r, 200);
    return r;
}

/* The body has these parts in this order. */
#define HAS(r, ...) has_parts((r).body, (const char *[]){ __VA_ARGS__, NULL })
#define TOLD(f, ...) has_parts((f)->script.request, (const char *[]){ __VA_ARGS__, NULL })

static void has_parts(const char *text, const char *const *parts)
{
    for (const char *at = text; *parts != NULL; parts++) {
        at = strstr(at, json(*parts));
        if (at == NULL) {
            fail_msg("%s\nlacks, at its place: %s", text, *parts);
            return;
        }
        at += strlen(*parts);
    }
}

static int setup_limited(void **state, const char *limits)
{
    const int rc = rest_setup(state, limits);
    if (rc == 0) {
        SCRIPT((struct rest_fixture *)*state, "stop", "Hi", " you");
    }
    return rc;
}

static int setup(void **state)
{
    return setup_limited(state, NULL);
}

static int setup_budget(void **state)
{
    return setup_limited(state, "t=generated_tokens:40/h;e=embedded_tokens:50/h");
}

/* --- chat completions ------------------------------------------------------------------------- */

static void test_tools_and_their_results_reach_the_model(void **state)
{
    struct rest_fixture *f = *state;
    answer(f, CHAT,
           "{'messages':[{'role':'user','content':'q'},{'role':'assistant','content':null,"
           "'tool_calls':[{'id':'c','type':'function','function':{'name':'weather','arguments':"
           "'{}'}}]},{'role':'tool','tool_call_id':'c','content':[{'type':'text','text':'sun'}]}]"
           "," TOOLS ",'tool_choice':{'type':'function','function':{'name':'weather'}},"
           "'parallel_tool_calls':false}");
    TOLD(f, "{'role':'assistant','content':'','tool_calls':[{'id':'c','name':'weather'",
         "{'role':'tool','content':'sun','tool_call_id':'c'}",
         "'tools':[{'name':'weather','description':'d','parameters':'{\\'type\\':\\'object\\'}'",
         "'tool_choice':3,'chosen_tool':'weather','parallel_tool_calls':false");
    answer(f, CHAT, "{" QUESTION "," TOOLS "}");
    TOLD(f, "'tool_choice':0,'parallel_tool_calls':true");
}

static void test_formats_and_penalties_reach_the_model(void **state)
{
    struct rest_fixture *f = *state;
    answer(f, CHAT,
           "{" QUESTION ",'response_format':{'type':'json_schema','json_schema':{'name':'n',"
           "'schema':{'const':1}}},'presence_penalty':-1,'frequency_penalty':0.5,"
           "'logit_bias':{'12':-100}}");
    TOLD(f, "'format':2,'schema':'{\\'const\\':1}'", "'presence_penalty':-1.0",
         "'frequency_penalty':0.5", "'logit_bias':[{'token':12,'bias':-100.0}]");
    answer(f, CHAT, "{" QUESTION ",'response_format':{'type':'json_object'}}");
    TOLD(f, "'format':1");
}

static void test_calls_come_whole_or_in_pieces(void **state)
{
    struct rest_fixture *f = *state;
    SCRIPT(f, "tool_calls", CALL_BEGINS, CALL_ENDS, SECOND_CALL);
    HAS(answer(f, CHAT, "{" QUESTION "," TOOLS "}"),
        "'content':null,'refusal':null,'tool_calls':[{'id':'call_a','type':'function','function':"
        "{'name':'weather','arguments':'{\\'in\\':\\n1}'}},{'id':'call_b'",
        "'arguments':'{}'", "'finish_reason':'tool_calls'");
    HAS(answer(f, CHAT, "{'stream':true," QUESTION "," TOOLS "}"), "'role':'assistant'",
        "'delta':{'tool_calls':[{'index':0,'id':'call_a','type':'function','function':{'name':"
        "'weather','arguments':'{\\'in\\':'}}]}",
        "'delta':{'tool_calls':[{'index':0,'function':{'arguments':'\\n1}'}}]}",
        "{'index':1,'id':'call_b'", "'delta':{},'logprobs':null,'finish_reason':'tool_calls'",
        "[DONE]");
}

static void test_calls_out_of_order_are_an_error(void **state)
{
    struct rest_fixture *f = *state;
    SCRIPT(f, "tool_calls", SECOND_CALL);
    assert_status(ask(f, CHAT, json("{" QUESTION "," TOOLS "}")), 500);
}

static void test_logprobs_come_with_their_text(void **state)
{
    struct rest_fixture *f = *state;
    SCRIPT(f, "stop", LOGPROBS, "Hi");
    HAS(answer(f, CHAT, "{'logprobs':true,'top_logprobs':2," QUESTION "}"),
        "'logprobs':{'content':[{" TOKEN_HI ",'top_logprobs':[{" TOKEN_HI "},{'token':'Ho'");
    TOLD(f, "'top_logprobs':2");
    HAS(answer(f, CHAT, "{'logprobs':true,'stream':true," QUESTION "}"),
        "'content':''},'logprobs':null",
        "'delta':{'content':'Hi'},'logprobs':{'content':[{" TOKEN_HI, "'delta':{},'logprobs':null");
}

static void test_each_of_n_answers_has_its_own_seed(void **state)
{
    struct rest_fixture *f = *state;
    HAS(answer(f, CHAT, "{'n':3,'seed':5," QUESTION "}"), "{'index':0", "'Hi you'", "{'index':1",
        "'Hi you'", "{'index':2", "'Hi you'", "'prompt_tokens':21,'completion_tokens':6");
    TOLD(f, "'seed':7");
    HAS(answer(f, CHAT, "{'n':2,'stream':true," QUESTION "}"), "{'index':0,'delta':{'role'",
        "'finish_reason':'stop'", "{'index':1,'delta':{'role'", "{'index':1,'delta':{'content'",
        "'finish_reason':'stop'");
}

/* --- completions ------------------------------------------------------------------------------ */

static void test_each_prompt_is_continued_without_a_template(void **state)
{
    struct rest_fixture *f = *state;
    HAS(answer(f, COMPLETE, "{'prompt':['a','b'],'n':2}"), "{'id':'cmpl-",
        "'object':'text_completion'",
        "{'index':0,'text':'Hi you','logprobs':null,'finish_reason':'stop'}", "{'index':3",
        "'completion_tokens':8");
    TOLD(f, "'chat':[]", "'max_tokens':16", "'prompt':'b'");
}

static void test_a_completion_has_the_older_form_of_logprobs(void **state)
{
    struct rest_fixture *f = *state;
    SCRIPT(f, "length", LOGPROBS, "Hi", LOGPROBS, "Hi");
    HAS(answer(f, COMPLETE, "{'prompt':'\xc3\xa9h','logprobs':2}"),
        "'logprobs':{'tokens':['Hi','Hi'],'token_logprobs':[-0.5,-0.5],'top_logprobs':[{'Hi':-0.5,"
        "'Ho':-2.0},",
        "'text_offset':[2,4]},'finish_reason':'length'");
    HAS(answer(f, COMPLETE, "{'prompt':'\xc3\xa9h','logprobs':0,'stream':true}"), "'text':'Hi'",
        "'text_offset':[2]", "'text_offset':[4]", "'finish_reason':'length'", "[DONE]");
}

/* --- responses -------------------------------------------------------------------------------- */

static void test_items_of_the_input_become_messages(void **state)
{
    struct rest_fixture *f = *state;
    const struct http_reply r = answer(
        f, RESPOND,
        "{'input':[{'role':'user','content':[{'type':'input_text','text':'q'}]},{'type':'message',"
        "'role':'assistant','content':[{'type':'output_text','text':'a'}]},{'type':'function_call',"
        "'call_id':'c','name':'weather','arguments':'{}'},{'type':'function_call','call_id':'d',"
        "'name':'weather'},{'type':'function_call_output','call_id':'c','output':'sun'}],"
        "'instructions':'brief','tools':[{'type':'function'," WEATHER ",'strict':true}],"
        "'tool_choice':{'type':'function','name':'weather'},'metadata':{'a':'b'},'store':false,"
        "'text':{'format':{'type':'json_schema','name':'n','schema':{}}},'max_output_tokens':9}");
    TOLD(f,
         "[{'role':'system','content':'brief'},{'role':'user','content':'q'},{'role':'assistant',"
         "'content':'a','tool_calls':[{'id':'c'",
         "{'id':'d'", "{'role':'tool','content':'sun','tool_call_id':'c'}]", "'max_tokens':9",
         "'strict':true", "'chosen_tool':'weather'", "'format':2,'schema':'{}'");
    HAS(r, "{'id':'resp_", "'status':'completed'", "'output':[{'type':'message','id':'msg_",
        "'content':[{'type':'output_text','text':'Hi you'", "'instructions':'brief'",
        "'tools':[{'type':'function','name':'weather'", "'metadata':{'a':'b'}", "'store':false",
        "'usage':{'input_tokens':7,'input_tokens_details':{'cached_tokens':3");
    assert_lacks(r, "ignored");
}

static void test_a_streamed_response_closes_each_item_before_the_next(void **state)
{
    struct rest_fixture *f = *state;
    SCRIPT(f, "tool_calls", LOGPROBS, "Hi", CALL_BEGINS, CALL_ENDS, SECOND_CALL, "Bye");
    const struct http_reply r = answer(f, RESPOND,
                                       "{'input':'q','stream':true,'top_logprobs':2," TOOLS "}");
    HAS(r, "event: response.created\ndata: {'type':'response.created','sequence_number':0",
        "'output':[]", "event: response.in_progress", "event: response.output_item.added",
        "'content':[]", "event: response.content_part.added", "event: response.output_text.delta",
        "'delta':'Hi','logprobs':[{" TOKEN_HI, "event: response.output_text.done",
        "'text':'Hi','logprobs':[{" TOKEN_HI, "event: response.content_part.done",
        "event: response.output_item.done", "event: response.output_item.added", "'output_index':1",
        "'call_id':'call_a','name':'weather','arguments':''", "'delta':'\\n1}'",
        "event: response.function_call_arguments.done", "'arguments':'{\\'in\\':\\n1}'",
        "event: response.output_item.done", "'output_index':2", "'output_index':3",
        "event: response.completed\ndata: {'type':'response.completed','sequence_number':23",
        "'text':'Hi'", "'call_a'", "'call_b'", "'text':'Bye','annotations':[],'logprobs':[]",
        "'output_tokens':6");
    assert_lacks(r, "[DONE]");
}

static void test_a_response_tells_that_it_was_cut_or_has_failed(void **state)
{
    struct rest_fixture *f = *state;
    f->script.finish = "length";
    HAS(answer(f, RESPOND, "{'input':'q'}"), "'status':'incomplete'",
        "'incomplete_details':{'reason':'max_output_tokens'}", "'status':'incomplete'");
    HAS(answer(f, RESPOND, "{'input':'q','stream':true}"), "event: response.incomplete");
    f->script.breaks = true;
    HAS(answer(f, RESPOND, "{'input':'q','stream':true}"), "event: response.failed",
        "'error':{'code':'server_error','message':'generator g: the model broke'}",
        "data: {'error':{");
}

/* --- Ollama ----------------------------------------------------------------------------------- */

static void test_ollama_streams_lines_unless_told_otherwise(void **state)
{
    struct rest_fixture *f = *state;
    struct http_reply r = answer(f, "POST /api/chat", "{'model':'talker:latest'," QUESTION "}");
    assert_field(r, "Content-Type", "application/x-ndjson");
    assert_true(r.body[0] == '{');
    HAS(r, "{'model':'talker','place':'g','created_at':'",
        "'message':{'role':'assistant','content':'Hi'},'done':false}\n{", "'content':' you'",
        "'content':''},'done':true,'done_reason':'stop'", "'prompt_eval_count':7", "'eval_count':2",
        "}\n");
    f->script.finish = "length";
    r = answer(f, "POST /api/generate", "{'prompt':'q','system':'s','stream':false}");
    assert_field(r, "Content-Type", "application/json");
    HAS(r, "'response':'Hi you','done':true,'done_reason':'length'");
    TOLD(f, "[{'role':'system','content':'s'},{'role':'user','content':'q'}]");
    f->script.breaks = true;
    HAS(answer(f, "POST /api/generate", "{'prompt':'q','raw':true}"), "'response':' you'",
        "}\n{'error':'generator g: the model broke'}\n");
    TOLD(f, "'chat':[]", "'prompt':'q'");
}

static void test_ollamas_options_reach_the_model(void **state)
{
    struct rest_fixture *f = *state;
    HAS(answer(f, "POST /api/chat",
               "{" QUESTION ",'format':{'const':1},'think':false,'options':{'num_ctx':9,'stop':"
               "['x'],'num_predict':5,'temperature':0,'seed':4,'repeat_penalty':1.5,"
               "'repeat_last_n':8}}"),
        "'done':true", "'ignored':'num_ctx'");
    TOLD(f, "'stop':['x'],'max_tokens':5,'temperature':0.0", "'seed':4", "'format':2",
         "'repeat_penalty':1.5,'repeat_last_n':8");
    answer(f, "POST /api/generate",
           "{'prompt':'q','format':'json','options':{'num_predict':-2,'repeat_penalty':1.5,"
           "'repeat_last_n':0}}");
    TOLD(f, "'max_tokens':512", "'format':1");
    assert_null(strstr(f->script.request, "repeat_penalty"));
}

static void test_ollamas_arguments_of_calls_are_objects(void **state)
{
    static const char calls[] = "'tool_calls':[{'id':'call_a','function':{'name':'weather',"
                                "'arguments':{'in':1}}}]";
    struct rest_fixture *f = *state;
    SCRIPT(f, "tool_calls", CALL_BEGINS, CALL_ENDS);
    HAS(answer(f, "POST /api/chat",
               "{'messages':[{'role':'assistant','tool_calls':[{'function':{'name':'weather',"
               "'arguments':{'in':2}}}]},{'role':'tool','tool_name':'weather'}]," TOOLS "}"),
        calls, "'done':false", "'done_reason':'stop'");
    TOLD(f, "'arguments':'{\\'in\\':2}'", "{'role':'tool','content':'','tool_name':'weather'}");
    HAS(answer(f, "POST /api/chat", "{'stream':false," QUESTION "," TOOLS "}"), calls);
    SCRIPT(f, "length", CALL_BEGINS);
    HAS(answer(f, "POST /api/chat", "{'stream':false," QUESTION "," TOOLS "}"),
        "'content':''},'done':true,'done_reason':'length'");
}

static void test_ollama_lists_shows_and_embeds(void **state)
{
    struct rest_fixture *f = *state;
    HAS(answer(f, "GET /api/tags", ""), "{'models':[{'name':'talker:latest'", "'mapper:latest'");
    HAS(answer(f, "GET /api/ps", ""), "'talker:latest'", "'context_length':2048");
    HAS(answer(f, "GET /api/version", ""), "{'version':'0.", "'shoal':'1.2.3'}");
    HAS(answer(f, "POST /api/show", "{'model':'talker:latest','name':''}"),
        "'shoal.context_length':2048", "'capabilities':['completion','tools']");
    HAS(answer(f, "POST /api/show", "{'model':'default'}"), "'shoal.context_length':2048");
    HAS(answer(f, "POST /api/show", "{'name':'mapper'}"), "'shoal.embedding_length':3",
        "'capabilities':['embedding']");
    HAS(answer(f, "POST /api/embed", "{'model':'mapper:latest','input':['a','b']}"),
        "'embeddings':[[1.0,0.25,0.5],[1.0,0.25,0.5]]", "'prompt_eval_count':5");
    HAS(answer(f, "POST /api/embeddings", "{'prompt':'a'}"), "{'embedding':[1.0,0.25,0.5]");
    HAS(answer(f, "POST /api/generate", "{'model':'talker'}"), "'done_reason':'load'");
    assert_int_equal(f->script.opened, 0); /* It was in memory. */
}

/* --- rerank ----------------------------------------------------------------------------------- */

static void serve_reranker(struct rest_fixture *f, const char *reply)
{
    mutex_lock(&f->script.mutex);
    f->script.reply = reply;
    mutex_unlock(&f->script.mutex);
    register_script(f);
}

static void test_documents_come_back_in_the_order_of_their_scores(void **state)
{
    struct rest_fixture *f = *state;
    serve_reranker(f, "{\"scores\":[-1,30,0,31],\"tokens\":60,\"truncated\":[0,2]}");
    HAS(answer(f, "POST /v1/rerank",
               "{'query':'q','documents':['a','b','c',{'t':'d','u':'e'}],'rank_fields':['u','t'],"
               "'top_n':3,'return_documents':true,'max_tokens_per_doc':9}"),
        "'model':'ranker','place':'g','results':[{'index':3,'relevance_score':1.0,'document':"
        "{'t':'d','u':'e'}},{'index':1,",
        "{'index':2,'relevance_score':0.5,'document':{'text':'c'},'truncated':true}],'usage':"
        "{'total_tokens':60},'truncated':2}");
    TOLD(f, "'question':'q'", "'texts':['a','b','c','e\\nd']", "'tokens_max':9");
    /* That was more than the budget has. */
    assert_status(ask(f, "POST /v2/rerank", json("{'query':'q','documents':['a']}")), 429);
}

static void test_no_score_is_made_up(void **state)
{
    static const char body[] = "{\"query\":\"q\",\"documents\":[\"a\",\"b\"]}";
    struct rest_fixture *f = *state;
    serve_reranker(f, "{\"scores\":[1,null],\"tokens\":5}");
    assert_status(ask(f, "POST /v2/rerank", body), 408);
    HAS(answer(f, "POST /v2/rerank", "{'query':'q','documents':[]}"), "'results':[]");
}

/* --- all of them ------------------------------------------------------------------------------ */

static void test_what_cannot_be_done_is_refused_by_name(void **state)
{
    static const struct {
        const char *line, *body;
        int status;
        const char *says;
    } cases[] = {
        { COMPLETE, "{}", 400, "{'error':{'message':'prompt: missing'" },
        { COMPLETE, "{'prompt':[1]}", 501, "prompt as numbers of tokens" },
        { COMPLETE, "{'prompt':'a','echo':true}", 501, "echo" },
        { COMPLETE, "{'prompt':'a','suffix':'b'}", 501, "suffix" },
        { COMPLETE, "{'prompt':'a','best_of':2}", 501, "best_of" },
        { COMPLETE, "{'prompt':['a','b'],'n':65}", 400, "n: 130 answers" },
        { RESPOND, "{}", 400, "input: missing" },
        { RESPOND, "{'input':'q','store':true}", 501, "store; no response is stored" },
        { RESPOND, "{'input':'q','previous_response_id':'r'}", 501, "previous_response_id; no" },
        { RESPOND, "{'input':[{'type':'item_reference'}]}", 501, "item_reference; no response" },
        { RESPOND, "{'input':[{'type':'function_call'}]}", 400, "call_id" },
        { RESPOND, "{'input':'q','tools':[{'type':'web_search'}]}", 501, "the type web_search" },
        { "POST /api/chat", "{'model':'x'," QUESTION "}", 404, "{'error':'The model `x` does not" },
        { "POST /api/chat", "{'messages':[{'role':'user','images':['a']}]}", 501, "images" },
        { "POST /api/chat", "{'think':true}", 501, "{'error':'Not supported: think" },
        { "POST /api/chat", "{'format':'xml'}", 400, "format: must be" },
        { "POST /api/chat", "{'options':{'top_p':2}}", 400, "options: top_p: must be from 0" },
        { "POST /api/generate", "{'keep_alive':0}", 501, "unloading" },
        { "POST /api/generate", "{'model':'x'}", 404, "does not exist" },
        { "POST /api/generate", "{'prompt':'q','context':[1]}", 501, "context" },
        { "POST /api/show", "{'model':'x'}", 404, "{'error':'The model" },
        { "POST /v1/rerank", "{'query':'q','documents':[{}]}", 400, "documents[0]: text: must be" },
        { "POST /v2/rerank", "{'query':'','documents':[]}", 400, "query: must not be empty" },
        { "POST /api/copy", "{}", 404, "{'error':'no such path" },
    };
    struct rest_fixture *f = *state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        const struct http_reply r = ask(f, cases[i].line, json(cases[i].body));
        assert_status(r, cases[i].status);
        HAS(r, cases[i].says);
    }
    assert_int_equal(f->script.opened, 0);
}

/* The budget has 40 tokens, and the script takes 2 for each answer. */
static void test_all_dialects_draw_on_one_budget(void **state)
{
    static const char *const requests[][2] = {
        { COMPLETE, "{'prompt':'a','max_tokens':99}" },
        { RESPOND, "{'input':'a'}" },
        { "POST /api/chat", "{" QUESTION "}" },
        { "POST /api/generate", "{'prompt':'a'}" },
    };
    static const char *const left[] = { "'max_tokens':32", "'max_tokens':30", "'max_tokens':28",
                                        "'max_tokens':26" };
    struct rest_fixture *f = *state;
    answer(f, CHAT, "{'n':4," QUESTION "}");
    TOLD(f, "'max_tokens':10");
    for (size_t i = 0; i < 4; i++) {
        answer(f, requests[i][0], requests[i][1]);
        TOLD(f, left[i]);
    }
    answer(f, CHAT, "{'n':12," QUESTION "}");
    for (size_t i = 0; i < 4; i++) {
        assert_status(ask(f, requests[i][0], json(requests[i][1])), 429);
    }
}

/* NOLINTEND(bugprone-suspicious-missing-comma) */

#define WITH(test) cmocka_unit_test_setup_teardown(test, setup, rest_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        WITH(test_tools_and_their_results_reach_the_model),
        WITH(test_formats_and_penalties_reach_the_model),
        WITH(test_calls_come_whole_or_in_pieces),
        WITH(test_calls_out_of_order_are_an_error),
        WITH(test_logprobs_come_with_their_text),
        WITH(test_each_of_n_answers_has_its_own_seed),
        WITH(test_each_prompt_is_continued_without_a_template),
        WITH(test_a_completion_has_the_older_form_of_logprobs),
        WITH(test_items_of_the_input_become_messages),
        WITH(test_a_streamed_response_closes_each_item_before_the_next),
        WITH(test_a_response_tells_that_it_was_cut_or_has_failed),
        WITH(test_ollama_streams_lines_unless_told_otherwise),
        WITH(test_ollamas_options_reach_the_model),
        WITH(test_ollamas_arguments_of_calls_are_objects),
        WITH(test_ollama_lists_shows_and_embeds),
        cmocka_unit_test_setup_teardown(test_documents_come_back_in_the_order_of_their_scores,
                                        setup_budget, rest_teardown),
        WITH(test_no_score_is_made_up),
        WITH(test_what_cannot_be_done_is_refused_by_name),
        cmocka_unit_test_setup_teardown(test_all_dialects_draw_on_one_budget, setup_budget,
                                        rest_teardown),
    };
    return cmocka_run_group_tests_name("rest_dialects", tests, NULL, NULL);
}
