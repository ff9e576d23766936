#include "slm/chat.h"

#include "base/json/json_literal.h"
#include "base/scope.h"
#include "slm/chat/conversation.h"
#include "slm/schema/schema.h"

#define TEXT_BYTES_MAX ((size_t)16 * GENERATOR_PROMPT_BYTES_MAX)
#define CALLS_RULE "calls-root"
/* A parser that takes this for text is at the place where an answer begins. */
#define PROBE_ANSWER "{\"a\": 1}"

enum shoal_err chat__open(const struct model *model, struct slice source, struct chat_model *out)
{
    *out = (struct chat_model){ .model = model };
    enum shoal_err rc = chat_template__open(model->llama, source, &out->template, &out->refusal);
    if (source.len == 0) {
        source = slice_from_str(llama_model_chat_template(model->llama, NULL));
    }
    if (rc == SHOAL_OK || rc == SHOAL_EUNSUPPORTED) {
        rc = control_tokens__init(&out->control, model, rc == SHOAL_OK ? source : SLICE_LIT(""));
    }
    if (rc == SHOAL_OK) {
        rc = token_table__init(&out->table, model->vocab);
    }
    if (rc != SHOAL_OK) {
        chat__close(out);
    }
    return rc;
}

void chat__close(struct chat_model *chat)
{
    llama_common__close(chat->template.jinja);
    control_tokens__release(&chat->control);
    token_table__release(&chat->table);
    *chat = (struct chat_model){ .model = NULL };
}

void chat__release(struct chat_plan *plan)
{
    grammar__free(plan->grammar);
    answer_parser__free(plan->parser);
    llama_common__free(plan->layout);
    *plan = (struct chat_plan){ .layout = NULL };
}

/* All that is made on the way to one plan. */
struct planner {
    const struct chat_model *chat;
    const struct generator_request *request;
    struct conversation conversation;
    struct schema_compiler *schemas; /* NULL: the answer has no grammar */
    struct slice format;             /* the narrowed schema of the text; empty: none */
    struct buf narrowed_tools;
    bool needs_generic; /* The template's own format would not keep the tools as they are. */
    struct buf prompt;
    struct slice opening; /* what the prompt has behind that of the layout */
    struct chat_plan *plan;
    struct errbuf *why;
};

/* --- schemas ---------------------------------------------------------------------------------- */

static bool is_separator(char c)
{
    return c == '_' || c == '-' || c == '.';
}

/* llama.cpp names a rule after each tool, with "-" for every separator, beside rules of its own. */
static bool rules_would_collide(const struct conversation *c, size_t at)
{
    const struct slice name = c->tools[at].name;
    bool collides = slice_is(name, "call") || slice_is(name, "calls");
    for (size_t i = 0; i < at && !collides; i++) {
        const struct slice other = c->tools[i].name;
        collides = other.len == name.len;
        for (size_t k = 0; k < name.len && collides; k++) {
            collides = name.data[k] == other.data[k] ||
                       (is_separator(name.data[k]) && is_separator(other.data[k]));
        }
    }
    return collides;
}

static enum shoal_err narrow_tool(struct planner *p, size_t at, struct json_writer *w)
{
    const struct chat_tool *tool = &p->conversation.tools[at];
    const bool has_parameters = tool->parameters.len > strlen("{}");
    struct narrowed_schema narrowed;
    const enum shoal_err rc = schema__narrow(
        p->schemas, has_parameters ? tool->parameters : SLICE_LIT("{\"properties\": {}}"),
        tool->is_strict ? SCHEMA_OF_STRICT_TOOL : SCHEMA_OF_TOOL, &narrowed, p->why);
    if (rc != SHOAL_OK) {
        return err_prefix(p->why, rc, "the parameters of tool \"%.*s\"", (int)tool->name.len,
                          tool->name.data);
    }
    const bool is_kept = !p->chat->template.has_tagged_arguments ||
                         (!tool->is_strict && narrowed.has_names);
    p->needs_generic = p->needs_generic || !is_kept || rules_would_collide(&p->conversation, at);
    JSON_PUT(w, KV("type", "function"),
             KV_OBJECT("function", KV("name", tool->name), KV_RAW("parameters", narrowed.json)));
    return SHOAL_OK;
}

static enum shoal_err narrow_schemas(struct planner *p)
{
    const struct generator_request *r = p->request;
    struct narrowed_schema narrowed = { .has_names = false };
    struct json_writer w;
    if (r->begun.len > 0) {
        return err_set(p->why, SHOAL_EINVAL, "an answer with tools or JSON cannot be continued");
    }
    enum shoal_err rc = schema__new(&p->schemas);
    if (rc == SHOAL_OK && r->format != OUTPUT_TEXT) {
        rc = schema__narrow(p->schemas,
                            r->format == OUTPUT_JSON_SCHEMA ? r->schema
                                                            : SLICE_LIT("{\"type\": \"object\"}"),
                            SCHEMA_OF_ANSWER, &narrowed, p->why);
        if (rc != SHOAL_OK) {
            return err_prefix(p->why, rc, "the schema of the answer");
        }
        p->format = narrowed.json;
    }
    json_writer_init(&w, &p->narrowed_tools);
    json_begin_array(&w);
    for (size_t i = 0; i < p->conversation.tools_len && rc == SHOAL_OK; i++) {
        rc = narrow_tool(p, i, &w);
    }
    json_end_array(&w);
    return rc == SHOAL_OK ? p->narrowed_tools.failed : rc;
}

/* --- the layout ------------------------------------------------------------------------------- */

static bool has_native_calls(const struct planner *p)
{
    return p->conversation.style == STYLE_NATIVE && p->conversation.tools_len > 0;
}

/* A model whose template has no tools goes on making up calls, so it makes one at a time. */
static struct layout_request ask_for_calls(const struct planner *p)
{
    const struct chat_tools *tools = &p->request->tools;
    return (struct layout_request){
        .narrowed_tools = buf_slice(&p->narrowed_tools),
        .requires_call = has_native_calls(p) && p->chat->template.calls == CALLS_BARE,
        .allows_parallel = tools->allows_parallel && tools->choice != TOOL_CHOICE_NAMED &&
                           p->chat->template.calls != CALLS_UNKNOWN,
    };
}

/* Replaces the plan's layout and the prompt. */
static enum shoal_err apply_template(struct planner *p)
{
    struct layout_request request = ask_for_calls(p);
    struct buf messages;
    struct buf tools;
    buf_init(&messages, TEXT_BYTES_MAX);
    buf_init(&tools, TEXT_BYTES_MAX);
    conversation__print_messages(&p->conversation, &messages);
    if (has_native_calls(p)) {
        conversation__print_tools(&p->conversation, &tools);
    }
    SCOPED(buf_release) struct buf documents = buf_make(TEXT_BYTES_MAX);
    if (p->request->grounded.documents_len > 0) {
        conversation__print_documents(&p->conversation, &documents);
    }
    request.documents = buf_slice(&documents);
    request.wants_short_answer = p->request->grounded.is_short;
    request.messages = buf_slice(&messages);
    request.shown_tools = buf_slice(&tools);
    request.continues = p->conversation.ends_in_answer;
    chat__release(p->plan);
    buf_reset(&p->prompt);
    enum shoal_err rc = messages.failed != SHOAL_OK ? messages.failed : tools.failed;
    rc = rc != SHOAL_OK ? rc : documents.failed;
    if (rc == SHOAL_OK) {
        rc = llama_common__apply(p->chat->template.jinja, &request, &p->plan->layout, p->why);
    }
    buf_release(&messages);
    buf_release(&tools);
    return rc == SHOAL_OK
               ? buf_append_slice(&p->prompt, llama_common__facts(p->plan->layout)->prompt)
               : rc;
}

/* Parses PROBE_ANSWER behind the opening. */
static struct parsed_answer probe(const struct planner *p, struct slice opening)
{
    char text[256];
    struct parsed_answer parsed = { .has_thought = false };
    const size_t len = slice_put(text, sizeof(text), slice_put(text, sizeof(text), 0, opening),
                                 SLICE_LIT(PROBE_ANSWER));
    if (llama_common__parse(p->plan->layout, slice_make(text, len), true, &parsed, NULL) !=
        SHOAL_OK) {
        parsed.content.len = 0;
    }
    return parsed;
}

/* Lets the prompt end where the text of the answer begins. */
static enum shoal_err open_answer(struct planner *p)
{
    p->conversation.ends_in_answer = true;
    const enum shoal_err rc = apply_template(p);
    const size_t mark = strlen(VARYING_MARK);
    p->conversation.ends_in_answer = false;
    p->opening.len = 0;
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (p->prompt.len < mark ||
        !slice_is(buf_part(&p->prompt, p->prompt.len - mark, mark), VARYING_MARK)) {
        return apply_template(p);
    }
    p->prompt.len -= mark;
    return SHOAL_OK;
}

/* An answer with a grammar, or one that has begun, has no room for a thought. SHOAL_EINVAL: the
 * next style may do. */
static enum shoal_err lay_out_in_style(struct planner *p)
{
    const bool is_bound = p->schemas != NULL || p->request->begun.len > 0;
    p->opening.len = 0;
    enum shoal_err rc = apply_template(p);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const struct slice thought_end = llama_common__facts(p->plan->layout)->thought_end;
    if (is_bound && probe(p, p->opening).has_thought) {
        p->opening = thought_end;
        rc = buf_append_slice(&p->prompt, thought_end);
    }
    struct slice text = probe(p, p->opening).content;
    while (text.len > 0 && text.data[0] == '\n') {
        text = slice_make(text.data + 1, text.len - 1);
    }
    const bool is_at_text = slice_is(text, PROBE_ANSWER);
    if (has_native_calls(p)) {
        return p->format.len == 0 || is_at_text ? rc : SHOAL_EINVAL;
    }
    if (!is_bound && (!is_at_text || thought_end.len > 0)) {
        return rc; /* The parser finds the text. */
    }
    if (rc == SHOAL_OK && !is_at_text) {
        rc = open_answer(p);
    }
    chat__release(p->plan);
    p->opening.len = 0;
    const struct layout_request calls = ask_for_calls(p);
    return rc == SHOAL_OK && p->conversation.tools_len > 0
               ? llama_common__generic(&calls, &p->plan->layout, p->why)
               : rc;
}

static enum shoal_err lay_out(struct planner *p)
{
    const struct chat_template *t = &p->chat->template;
    if (t->jinja == NULL) {
        return err_set(p->why, SHOAL_EUNSUPPORTED, "%s: give a prompt, not messages",
                       p->chat->refusal.text);
    }
    enum shoal_err rc = SHOAL_EINVAL;
    for (int style = t->calls == CALLS_UNKNOWN || p->needs_generic ? STYLE_GENERIC : STYLE_NATIVE;
         style <= STYLE_ALTERNATING && rc == SHOAL_EINVAL; style++) {
        p->conversation.style = (enum conversation_style)style;
        rc = lay_out_in_style(p);
    }
    if (rc == SHOAL_EINVAL) {
        return err_prefix(p->why, rc, "the model's chat template refuses the messages");
    }
    err_clear(p->why);
    return rc == SHOAL_OK && p->plan->layout != NULL
               ? answer_parser__new(p->plan->layout, p->opening,
                                    ask_for_calls(p).allows_parallel ? CHAT_TOOL_CALLS_MAX : 1,
                                    &p->plan->parser)
               : rc;
}

/* --- the grammar ------------------------------------------------------------------------------ */

/* Appends the layout's rules, with CALLS_RULE for nothing but calls. */
static void append_calls(const struct layout_facts *facts, struct buf *out)
{
    static const char root[] = "\nroot ::= ";
    const struct slice rules = facts->grammar;
    const char *line_end = memmem(rules.data, rules.len, root, strlen(root));
    const size_t later = line_end == NULL ? rules.len : (size_t)(line_end + 1 - rules.data);
    const size_t before = slice_begins(rules, root + 1) ? 0 : later;
    (void)buf_append(out, rules.data, before);
    if (before < rules.len) {
        (void)buf_append_str(out, "calls-");
        (void)buf_append(out, rules.data + before, rules.len - before);
    }
    if (!facts->is_lazy) { /* Of two rules with one name the later counts. */
        (void)buf_append_str(out, "\n" CALLS_RULE " ::= tool-call\n");
    }
}

static enum shoal_err make_grammar(struct planner *p)
{
    const bool has_calls = p->conversation.tools_len > 0;
    const bool must_call = has_calls && p->request->tools.choice != TOOL_CHOICE_AUTO;
    const bool has_format = p->format.len > 0 && !must_call;
    const enum grammar_kind kind = has_format  ? GRAMMAR_JSON
                                   : must_call ? GRAMMAR_CALLS
                                               : GRAMMAR_LAZY_CALLS;
    struct buf rules;
    struct buf completed;
    enum shoal_err rc = SHOAL_OK;
    p->plan->must_call = must_call;
    buf_init(&rules, TEXT_BYTES_MAX);
    buf_init(&completed, TEXT_BYTES_MAX);
    (void)buf_printf(&rules, "root ::= %s%s%s\n", has_calls ? CALLS_RULE : "",
                     has_calls && has_format ? " | " : "", has_format ? FORMAT_RULE : "");
    if (has_calls) {
        append_calls(llama_common__facts(p->plan->layout), &rules);
    }
    if (has_format) {
        rc = llama_common__schema_rules(p->format, &rules, p->why);
    }
    schema__complete(p->schemas, buf_slice(&rules), &completed);
    const char *text = buf_cstr(&completed);
    if (rc == SHOAL_OK) {
        rc = rules.failed != SHOAL_OK || text == NULL
                 ? SHOAL_ENOMEM
                 : grammar__new(&p->chat->table, text, p->plan->layout, kind, &p->plan->grammar,
                                p->why);
    }
    buf_release(&rules);
    buf_release(&completed);
    return rc;
}

/* --- the plan --------------------------------------------------------------------------------- */

static enum shoal_err tokenize(struct planner *p, struct chat_tokens *out)
{
    const struct control_tokens *control = &p->chat->control;
    const struct generator_request *r = p->request;
    if (r->prompt_is_plain) {
        control_tokens__hide(control, r->prompt, &p->prompt);
    } else {
        (void)buf_append_slice(&p->prompt, r->prompt);
    }
    enum shoal_err rc = p->prompt.failed != SHOAL_OK
                            ? p->prompt.failed
                            : control_tokens__tokenize(control, buf_slice(&p->prompt), out);
    if (r->messages_constant == 0) {
        out->constant_len = 0;
    }
    const size_t len = out->len;
    buf_reset(&p->prompt);
    control_tokens__hide(control, r->begun, &p->prompt);
    if (rc == SHOAL_OK) {
        rc = p->prompt.failed != SHOAL_OK
                 ? p->prompt.failed
                 : control_tokens__tokenize(control, buf_slice(&p->prompt), out);
    }
    out->begun_len = out->len - len;
    return rc == SHOAL_OK ? control_tokens__begin(control, out) : rc;
}

/* Returns the request with the one of its two forms that the model takes. */
static struct generator_request choose_form(const struct chat_model *chat,
                                            struct generator_request r)
{
    if (chat->template.takes_documents && r.grounded.documents_len > 0) {
        r.messages = r.grounded.messages;
        r.messages_len = r.grounded.messages_len;
        r.messages_constant = 0;
    } else {
        r.grounded = (struct grounded_chat){ .documents_len = 0 };
    }
    return r;
}

enum shoal_err chat__plan(const struct chat_model *chat, const struct generator_request *given,
                          struct chat_tokens *prompt, struct chat_plan *out, struct errbuf *why)
{
    const struct generator_request chosen = choose_form(chat, *given);
    const struct generator_request *request = &chosen;
    struct planner p = { .chat = chat,
                         .request = request,
                         .conversation = { .control = &chat->control, .request = request },
                         .plan = out,
                         .why = why };
    *prompt = (struct chat_tokens){ .tokens = NULL };
    *out = (struct chat_plan){ .layout = NULL };
    buf_init(&p.narrowed_tools, TEXT_BYTES_MAX);
    buf_init(&p.prompt, TEXT_BYTES_MAX);
    enum shoal_err rc = conversation__check(&p.conversation, why);
    if (rc == SHOAL_OK && (p.conversation.tools_len > 0 || request->format != OUTPUT_TEXT)) {
        rc = narrow_schemas(&p);
    }
    if (rc == SHOAL_OK && request->messages_len > 0) {
        rc = lay_out(&p);
    }
    if (rc == SHOAL_OK && p.schemas != NULL) {
        rc = make_grammar(&p);
    }
    if (rc == SHOAL_OK) {
        rc = tokenize(&p, prompt);
    }
    schema__free(p.schemas);
    buf_release(&p.narrowed_tools);
    buf_release(&p.prompt);
    return rc;
}
