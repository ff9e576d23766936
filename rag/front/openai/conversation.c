#include "rag/front/openai/conversation.h"

#include "rag/front/openai/arguments.h"
#include "rag/front/openai/pictures.h"

/* clang-format off */
#define TEXT(key, text) JSON_PROPERTY(key, JSON_IS("string"), text)
#define OBJECT(members) JSON_IS("object") ",\"properties\":{" members "}"
#define OBJECT_WITH(key, members) "\"required\":[\"" key "\"]," OBJECT(members)
#define ONLY_FUNCTION JSON_PROPERTY("type", "\"const\":\"function\"", "Only functions are tools.")

#define PART_MEMBERS                                                                               \
    JSON_PROPERTY("type", "\"enum\":[\"text\",\"refusal\"]", "Only a provider accepts others.")    \
    "," TEXT("text", "The part's text.") "," TEXT("refusal", "A refusal, which is read as text.")
#define CALLED_MEMBERS                                                                             \
    TEXT("name", "The function's name.") ","                                                       \
    JSON_PROPERTY("arguments", "\"type\":[\"string\",\"object\"]", "An object, or its JSON text.")
#define CALL_MEMBERS                                                                               \
    TEXT("id", "The id that the tool's result names.") "," ONLY_FUNCTION ","                       \
    JSON_PROPERTY("function", OBJECT_WITH("name", CALLED_MEMBERS), "The function that was called.")
const struct json_type openai_message_type = {
    .name = "ChatMessage",
    .schema = "{" OBJECT_WITH("role",
        JSON_PROPERTY("role",
            "\"enum\":[\"system\",\"developer\",\"user\",\"assistant\",\"tool\",\"function\"]",
            "The author's role. `developer` counts as `system`, and `function` as `user`.") ","
        JSON_PROPERTY("content",
            "\"type\":[\"string\",\"array\",\"null\"],"
            "\"items\":{" OBJECT_WITH("type", PART_MEMBERS) "}",
            "The text, or parts that are joined. A user's message needs it.") ","
        JSON_PROPERTY("tool_calls", JSON_IS("array") ",\"items\":{" OBJECT(CALL_MEMBERS) "}",
            "Up to 128 calls that the assistant has made.") ","
        TEXT("tool_call_id", "In a tool's result: the id of the call.") ","
        TEXT("tool_name", "In a tool's result: the function's name.")) "}"
};

#define FUNCTION_MEMBERS                                                                           \
    TEXT("name", "The function's name.") ","                                                       \
    TEXT("description", "What it does, for the model.") ","                                        \
    JSON_PROPERTY("parameters", JSON_IS("object"), "The JSON Schema of its arguments.") ","        \
    JSON_PROPERTY("strict", JSON_IS("boolean"), "Refuses a schema that cannot be enforced.")
const struct json_type openai_tool_type = {
    .name = "ChatTool",
    .description = "A chat has the members of a tool within `function`, and a response has them "
                   "beside the type.",
    .schema = "{" OBJECT(ONLY_FUNCTION ","
        JSON_PROPERTY("function", OBJECT(FUNCTION_MEMBERS), "The function, in a chat.") ","
        FUNCTION_MEMBERS) "}"
};

const struct json_type openai_tool_choice_type = {
    .schema = "{\"anyOf\":[{\"enum\":[\"none\",\"auto\",\"required\"]},{" OBJECT(ONLY_FUNCTION ","
        TEXT("name", "The function to call, in a response.") ","
        JSON_PROPERTY("function", OBJECT(TEXT("name", "Its name.")),
                      "The function to call, in a chat.")) "}]}"
};
/* clang-format on */

/* --- messages --------------------------------------------------------------------------------- */

/* Returns the role that models know in the place of the API's, or NULL if there is none. The result
 * of one of the older "functions" is something that the model is told, like a user's message. */
static const char *known_role(struct slice role)
{
    static const char *const roles[][2] = {
        { "system", "system" }, { "developer", "system" }, { "user", "user" },
        { "tool", "tool" },     { "function", "user" },    { "assistant", "assistant" },
    };
    for (size_t i = 0; i < sizeof(roles) / sizeof(roles[0]); i++) {
        if (slice_is(role, roles[i][0])) {
            return roles[i][1];
        }
    }
    return NULL;
}

/* A part holds either text, or a model's refusal to answer. */
enum shoal_err openai_take_content(struct json_reader *r, struct json_value v, void *out)
{
    if (json_string(v, out)) {
        return SHOAL_OK;
    }
    if (json_kind(v) != JSON_ARRAY) {
        return json_wrong(r, v, "a string or a list of text parts");
    }
    SCOPED(buf_release) struct buf joined = buf_make(GENERATOR_PROMPT_BYTES_MAX);
    struct json_value part;
    struct slice type;
    struct slice text;
    for (struct json_iter it = json_iter(v); json_next(&it, NULL, &part);) {
        if (!json_get_string(part, "type", &type)) {
            return err_set(r->why, SHOAL_EINVAL, "a part wants a type");
        }
        const bool is_text = slice_is(type, "text") || slice_is(type, "input_text") ||
                             slice_is(type, "output_text");
        if (!is_text && !slice_is(type, "refusal")) {
            return err_set(r->why, SHOAL_EUNSUPPORTED, "parts of type %.*s; send text",
                           json_quote_len(type), type.data);
        }
        if (!json_get_string(part, is_text ? "text" : "refusal", &text)) {
            return err_set(r->why, SHOAL_EINVAL, "a part wants a text");
        }
        (void)buf_append_slice(&joined, text);
    }
    return buf_keep(&joined, r->arena, out);
}

/* OpenAI has the arguments as a string of JSON, and Ollama as an object. */
static enum shoal_err take_call(struct json_reader *r, struct json_value function,
                                struct tool_call *out)
{
    struct json_value v;
    if (!json_get_string(function, "name", &out->name)) {
        return err_set(r->why, SHOAL_EINVAL, "the function wants a name");
    }
    if (!json_given(function, "arguments", &v) || json_string(v, &out->arguments)) {
        return SHOAL_OK;
    }
    return json_kind(v) == JSON_OBJECT
               ? json_keep(r, v, &out->arguments)
               : err_set(r->why, SHOAL_EINVAL, "the arguments must be a JSON object");
}

/* A chat may have calls of other kinds of tools, which another server has made. */
static enum shoal_err take_calls(struct json_reader *r, struct json_value v,
                                 struct chat_message *out)
{
    struct json_value item;
    struct json_value function;
    void *room = NULL;
    size_t i = 0;
    TRY(json_room(r, v, "tool calls", CHAT_TOOL_CALLS_MAX, sizeof(struct tool_call), &room, &i));
    struct tool_call *calls = room;
    out->tool_calls = calls;
    i = 0;
    for (struct json_iter it = json_iter(v); json_next(&it, NULL, &item); i++) {
        if (!json_given(item, "function", &function)) {
            openai_ignore(r, "tool_calls");
            continue;
        }
        struct tool_call *call = &calls[out->tool_calls_len++];
        (void)json_get_string(item, "id", &call->id);
        TRY(json_at_index(r, take_call(r, function, call), i));
    }
    return SHOAL_OK;
}

/* Reads the members that a message has besides its role and its content. */
static enum shoal_err take_extras(struct json_reader *r, struct json_value message,
                                  const char *role, struct chat_message *out)
{
    struct json_value v;
    if (out->parts.len == 0 && json_given(message, "images", &v) && !openai_is_empty(v)) {
        return json_at(r, err_set(r->why, SHOAL_EUNSUPPORTED, "send text"), SLICE_LIT(".images"));
    }
    if (strcmp(role, "tool") == 0) {
        (void)json_get_string(message, "tool_call_id", &out->tool_call_id);
        (void)json_get_string(message, "name", &out->tool_name);
        (void)json_get_string(message, "tool_name", &out->tool_name);
        return SHOAL_OK;
    }
    if (json_given(message, "name", &v)) {
        openai_ignore(r, "name");
    }
    return strcmp(role, "assistant") == 0 && json_given(message, "tool_calls", &v)
               ? json_at(r, take_calls(r, v, out), SLICE_LIT(".tool_calls"))
               : SHOAL_OK;
}

enum shoal_err openai_take_message(struct json_reader *r, struct json_value v, void *out)
{
    struct chat_message *m = out;
    struct json_value member;
    struct slice word;
    *m = (struct chat_message){ 0 };
    if (json_kind(v) != JSON_OBJECT) {
        return json_wrong(r, v, "an object");
    }
    if (!json_get(v, "role", &member) || !json_string(member, &word)) {
        return json_at(r, err_set(r->why, SHOAL_EINVAL, "must be a string"), SLICE_LIT(".role"));
    }
    const char *role = known_role(word);
    if (role == NULL) {
        return json_at(r, json_wrong(r, member, "system, developer, user, assistant or tool"),
                       SLICE_LIT(".role"));
    }
    if (openai_is_for_provider(r)) {
        TRY(openai_read_pictures(r, v, "content", &m->parts));
    }
    TRY(take_extras(r, v, role, m));
    if (m->parts.len > 0) {
        m->role = slice_from_str(role);
        return SHOAL_OK;
    }
    const bool has_content = json_given(v, "content", &member);
    if (has_content || m->tool_calls_len > 0 || slice_is(word, "tool")) {
        m->role = slice_from_str(role);
    }
    if (has_content) {
        return json_at(r, openai_take_content(r, member, &m->content), SLICE_LIT(".content"));
    }
    return slice_is(word, "user")
               ? json_at(r, err_set(r->why, SHOAL_EINVAL, "missing"), SLICE_LIT(".content"))
               : SHOAL_OK;
}

/* Messages that say nothing are left out: a model that reads an empty answer of its own gives
 * another one. A tool's result that follows no call is something that the model is told, so it
 * becomes a user's message. */
enum shoal_err openai_take_messages(struct json_reader *r, struct json_value v, void *out)
{
    struct chat_request *c = out;
    struct json_value item;
    bool has_called = false;
    size_t bytes = 0;
    size_t i = 0;
    if (json_kind(v) != JSON_ARRAY || json_len(v) == 0) {
        return json_wrong(r, v, "a list of at least one message");
    }
    if (json_len(v) >
        (openai_is_for_provider(r) ? PROVIDER_MESSAGES_MAX : GENERATOR_MESSAGES_MAX)) {
        return err_set(r->why, SHOAL_ETOOBIG, "messages: %zu of them; a model is given %d at most",
                       json_len(v), GENERATOR_MESSAGES_MAX);
    }
    struct chat_message *list = arena_array(r->arena, json_len(v), sizeof(*list));
    TRY_ALLOC(list);
    c->messages = list;
    c->messages_len = 0;
    for (struct json_iter it = json_iter(v); json_next(&it, NULL, &item); i++) {
        struct chat_message *m = &list[c->messages_len];
        TRY(json_at_index(r, openai_take_message(r, item, m), i));
        has_called = has_called || m->tool_calls_len > 0;
        if (!has_called && slice_is(m->role, "tool")) {
            *m = (struct chat_message){ .role = SLICE_LIT("user"),
                                        .content = m->content,
                                        .parts = m->parts };
        }
        bytes += m->content.len;
        c->messages_len += m->role.len > 0;
    }
    if (c->messages_len == 0) {
        return err_set(r->why, SHOAL_EINVAL, "none of them says anything");
    }
    return bytes <= (size_t)2 * GENERATOR_PROMPT_BYTES_MAX ? SHOAL_OK : SHOAL_ETOOBIG;
}

/* --- tools ------------------------------------------------------------------------------------ */

/* Finds the object that has the members of a function. Other tools would run at the server. */
static enum shoal_err find_function(struct json_reader *r, struct json_value v,
                                    struct json_value *out)
{
    struct slice type;
    if (json_get_string(v, "type", &type) && !slice_is(type, "function")) {
        return err_set(r->why, SHOAL_EUNSUPPORTED, "the type %.*s; only functions are tools here",
                       json_quote_len(type), type.data);
    }
    if (!json_given(v, "function", out)) {
        *out = v;
    }
    return SHOAL_OK;
}

static enum shoal_err take_schema(struct json_reader *r, struct json_value v, void *slice_out)
{
    return json_kind(v) == JSON_OBJECT ? json_keep(r, v, slice_out) : json_wrong(r, v, "an object");
}

enum shoal_err openai_take_tool(struct json_reader *r, struct json_value v, void *out)
{
    static const struct json_key keys[] = {
        { JSON_BY("type", json_take_seen) },
        { JSON_FIELD("name", struct chat_tool, name), .required = true },
        { JSON_FIELD_OPT("description", struct chat_tool, description) },
        { JSON_FIELD("parameters", struct chat_tool, parameters), .take = take_schema },
        { JSON_FIELD_OPT("strict", struct chat_tool, is_strict) },
    };
    struct json_value function;
    TRY(find_function(r, v, &function));
    return JSON_READ(r, function, keys, out);
}

enum shoal_err openai_read_tools(struct json_reader *r, struct json_value body,
                                 struct chat_tools *out)
{
    static const struct json_list tools = { "tools", CHAT_TOOLS_MAX, sizeof(struct chat_tool),
                                            openai_take_tool };
    struct json_value v;
    void *list = NULL;
    if (out->choice == TOOL_CHOICE_NONE || !json_given(body, "tools", &v) || openai_is_empty(v)) {
        return SHOAL_OK;
    }
    const enum shoal_err rc = json_read_list(r, v, &tools, &list, &out->len);
    out->list = list;
    return json_at(r, rc, SLICE_LIT("tools"));
}

enum shoal_err openai_take_tool_choice(struct json_reader *r, struct json_value v, void *out)
{
    static const char *const words[] = { [TOOL_CHOICE_AUTO] = "auto",
                                         [TOOL_CHOICE_NONE] = "none",
                                         [TOOL_CHOICE_REQUIRED] = "required" };
    struct chat_tools *tools = &((struct chat_request *)out)->tools;
    struct json_value function;
    struct slice word = { NULL, 0 };
    if (openai_is_empty(v)) {
        return SHOAL_OK;
    }
    (void)json_string(v, &word);
    for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
        if (slice_is(word, words[i])) {
            tools->choice = (enum tool_choice)i;
            return SHOAL_OK;
        }
    }
    const enum shoal_err rc = find_function(r, v, &function);
    tools->choice = TOOL_CHOICE_NAMED;
    return rc != SHOAL_OK || json_get_string(function, "name", &tools->chosen)
               ? rc
               : json_wrong(r, v, "auto, none, required, or a function with its name");
}
