#include <common/chat-peg-parser.h>
#include <common/chat.h>
#include <common/json-schema-to-grammar.h>
#include <common/log.h>
#include <llama.h>

// In C a function may have its struct's name; C++ calls that hiding a constructor.
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wshadow"
extern "C" {
#include "base/err_cause.h"
#include "slm/chat/llama_common.h"
}
#pragma GCC diagnostic pop

#include <algorithm>
#include <iterator>
#include <memory>
#include <mutex>
#include <new>

struct jinja_template {
    common_chat_templates_ptr templates;
    bool is_jinja = true; // Some files only name a template that is built into libllama.
};

struct chat_layout {
    common_chat_params params;
    common_chat_parser_params parser;
    std::string prompt;
    layout_facts facts = {};
    std::vector<slice> triggers;
    std::vector<slice> marks;
    std::vector<slice> stops;
    common_chat_msg message; // of the last parse
    std::vector<tool_call> calls;
};

namespace
{

constexpr const char *BARE_CALL = R"(^\s{0,8}(\{\s{0,8}"(?:name|type)))";

std::string string_of(slice text)
{
    return text.len == 0 ? std::string() : std::string(text.data, text.len);
}

slice slice_of(const std::string &text)
{
    return slice_make(text.data(), text.size());
}

// A failure of Jinja quotes the template over several lines, and ends with the reason.
const char *last_line(const char *text)
{
    const char *error = strstr(text, "\nError: ");
    return error == nullptr ? text : last_line(error + strlen("\nError: "));
}

template <typename Work>
shoal_err guarded(errbuf *why, const Work &work) noexcept
{
    try {
        static std::once_flag quiet; // Its log would start a thread and print the users' text.
        std::call_once(quiet, common_log_set_verbosity_thold, -1);
        work();
        return SHOAL_OK;
    } catch (const std::bad_alloc &) {
        return SHOAL_ENOMEM;
    } catch (const std::exception &e) {
        // Jinja turns a lack of memory into a failure of its own.
        const char *reason = last_line(e.what());
        const bool lacks_memory = strstr(reason, "bad_alloc") != nullptr;
        return err_because(why, lacks_memory ? ERR_CAUSE_NO_MEMORY : ERR_CAUSE_NONE,
                           err_set(why, SHOAL_EINVAL, "%s", reason));
    } catch (...) {
        return err_set(why, SHOAL_EINVAL, "llama.cpp has failed without a reason");
    }
}

text_list list_of(const std::vector<std::string> &texts, std::vector<slice> &room)
{
    for (const std::string &text : texts) {
        room.push_back(slice_of(text));
    }
    return { room.data(), room.size() };
}

// Returns each of the words with each text behind it that the start of a trigger rule matches.
std::vector<std::string> extend_words(const common_peg_arena &arena, common_peg_parser_id id,
                                      std::vector<std::string> words)
{
    const common_peg_parser_variant &parser = arena.get(id);
    if (const auto *literal = std::get_if<common_peg_literal_parser>(&parser)) {
        for (std::string &word : words) {
            word += literal->literal;
        }
    } else if (const auto *sequence = std::get_if<common_peg_sequence_parser>(&parser)) {
        for (const common_peg_parser_id child : sequence->children) {
            words = extend_words(arena, child, std::move(words));
        }
    } else if (const auto *choice = std::get_if<common_peg_choice_parser>(&parser)) {
        std::vector<std::string> all;
        for (const common_peg_parser_id child : choice->children) {
            std::ranges::move(extend_words(arena, child, words), std::back_inserter(all));
        }
        return all;
    } else if (const auto *tag = std::get_if<common_peg_tag_parser>(&parser)) {
        return extend_words(arena, tag->child, std::move(words));
    } else {
        const common_peg_parser_id child = std::get<common_peg_atomic_parser>(parser).child;
        return extend_words(arena, child, std::move(words));
    }
    return words;
}

// Some formats have a grammar that scans the whole answer for the starts of calls. A required call,
// or calls beside JSON, need rules for the calls alone. So such a grammar becomes a lazy one, with
// the starts for triggers. That is impossible if a start begins within the prompt.
void make_lazy(chat_layout &layout)
{
    common_chat_params &params = layout.params;
    common_peg_arena &arena = layout.parser.parser;
    std::vector<common_peg_rule_parser *> rules;
    std::vector<common_grammar_trigger> triggers;
    for (common_peg_parser_id id = 0; id < arena.size(); id++) {
        auto *rule = std::get_if<common_peg_rule_parser>(&arena.get(id));
        if (rule == nullptr || rule->start == COMMON_PEG_INVALID_PARSER_ID) {
            continue;
        }
        rules.push_back(rule);
        for (const std::string &word : extend_words(arena, rule->start, { "" })) {
            if (!params.generation_prompt.empty() && word.starts_with(params.generation_prompt)) {
                return;
            }
            triggers.push_back({ COMMON_GRAMMAR_TRIGGER_TYPE_WORD, word });
        }
    }
    if (rules.empty()) {
        return;
    }
    for (common_peg_rule_parser *rule : rules) {
        rule->start = COMMON_PEG_INVALID_PARSER_ID;
    }
    params.grammar = build_grammar(
        [&](const common_grammar_builder &builder) { arena.build_grammar(builder, true); });
    params.grammar_lazy = true;
    params.grammar_triggers = std::move(triggers);
}

void describe(chat_layout &layout)
{
    const common_chat_params &params = layout.params;
    layout_facts &facts = layout.facts;
    for (const common_grammar_trigger &trigger : params.grammar_triggers) {
        if (trigger.type == COMMON_GRAMMAR_TRIGGER_TYPE_WORD && !trigger.value.empty()) {
            layout.triggers.push_back(slice_of(trigger.value));
        }
    }
    layout.prompt = params.prompt.str();
    facts.prompt = slice_of(layout.prompt);
    facts.grammar = slice_of(params.grammar);
    facts.is_lazy = params.grammar_lazy;
    facts.triggers = { layout.triggers.data(), layout.triggers.size() };
    facts.marks = list_of(params.preserved_tokens, layout.marks);
    facts.stops = list_of(params.additional_stops, layout.stops);
    if (params.supports_thinking && !params.thinking_end_tags.empty()) {
        facts.thought_end = slice_of(params.thinking_end_tags.front());
    }
    layout.parser.format = params.format;
    layout.parser.generation_prompt = common_chat_input(params.generation_prompt);
}

common_peg_parser generic_answer(common_chat_peg_builder &p, const layout_request &request)
{
    common_peg_parser any_tool = p.choice();
    size_t number = 0;
    const common_json tools = common_json::parse(string_of(request.narrowed_tools));
    for (const common_json &tool : tools) {
        const common_json &function = tool.at("function");
        const std::string rule = "tool-" + std::to_string(number++);
        const auto name = p.tool_name(p.literal(function.at("name").get<std::string>()));
        const auto arguments = p.schema(p.json(), rule + "-schema", function.at("parameters"));
        const auto open = p.literal("{\"name\": \"") + name + p.literal("\", \"arguments\":");
        any_tool |= p.rule(rule, p.tool(p.tool_open(open) + p.space() + p.tool_args(arguments) +
                                        p.space() + p.tool_close(p.literal("}"))));
    }
    const auto call = p.literal(GENERIC_CALL_BEGIN) + p.space() + any_tool + p.space() +
                      p.literal(GENERIC_CALL_END) + p.space();
    const auto calls = p.trigger_rule("tool-call",
                                      request.allows_parallel ? p.one_or_more(call) : call);
    return p.content(p.until(GENERIC_CALL_BEGIN)) + p.optional(calls) + p.end();
}

std::string pattern_of(const common_grammar_trigger &trigger)
{
    switch (trigger.type) {
    case COMMON_GRAMMAR_TRIGGER_TYPE_PATTERN: return trigger.value;
    case COMMON_GRAMMAR_TRIGGER_TYPE_PATTERN_FULL: return "^(?:" + trigger.value + ")$";
    default: return regex_escape(trigger.value);
    }
}

llama_sampler *lazy_grammar(const llama_vocab *vocab, const char *rules, const chat_layout &layout)
{
    std::vector<std::string> patterns;
    std::vector<const char *> pointers;
    patterns.reserve(layout.params.grammar_triggers.size());
    for (const common_grammar_trigger &trigger : layout.params.grammar_triggers) {
        patterns.push_back(pattern_of(trigger));
    }
    if (patterns.empty()) {
        patterns.emplace_back(BARE_CALL);
    }
    pointers.reserve(patterns.size());
    for (const std::string &pattern : patterns) {
        pointers.push_back(pattern.c_str());
    }
    return llama_sampler_init_grammar_lazy_patterns(vocab, rules, "root", pointers.data(),
                                                    pointers.size(), nullptr, 0);
}

} // namespace

shoal_err llama_common__open(const llama_model *model, slice source, jinja_template **out,
                             errbuf *why)
{
    *out = nullptr;
    return guarded(why, [&] {
        auto t = std::make_unique<jinja_template>();
        const std::string text = source.len > 0 ? string_of(source)
                                                : llama_model_chat_template(model, nullptr);
        // The library would lose the reason of a syntax error.
        (void)jinja::parse_from_tokens(jinja::lexer().tokenize(text));
        t->is_jinja = text.find('{') != std::string::npos;
        t->templates = common_chat_templates_init(model, string_of(source), "<s>", "</s>");
        // Answers are parsed as text, so parsers and grammars must not ask for particular tokens.
        common_chat_templates_set_specials(t->templates.get(), {});
        *out = t.release();
    });
}

void llama_common__close(jinja_template *t)
{
    delete t;
}

bool llama_common__shows_tools(const jinja_template *t)
{
    bool shows = false;
    (void)guarded(nullptr, [&] {
        const common_json caps = common_chat_templates_get_caps(t->templates.get());
        shows = t->is_jinja && caps.at("supports_tools").get<bool>() &&
                caps.at("supports_tool_calls").get<bool>();
    });
    return shows;
}

shoal_err llama_common__apply(const jinja_template *t, const layout_request *request,
                              chat_layout **out, errbuf *why)
{
    *out = nullptr;
    return guarded(why, [&] {
        common_chat_templates_inputs inputs;
        inputs.messages = common_chat_msgs_parse_oaicompat(
            common_json::parse(string_of(request->messages)));
        inputs.use_jinja = t->is_jinja;
        inputs.enable_thinking = false;
        inputs.reasoning_format = COMMON_REASONING_FORMAT_DEEPSEEK;
        inputs.parallel_tool_calls = request->allows_parallel;
        if (request->requires_call) {
            inputs.tool_choice = COMMON_CHAT_TOOL_CHOICE_REQUIRED;
        }
        if (request->continues) {
            inputs.continue_final_message = COMMON_CHAT_CONTINUATION_CONTENT;
        }
        if (request->shown_tools.len > 0) { // A variable of the caller's hides the library's own.
            inputs.chat_template_kwargs["tools"] = string_of(request->shown_tools);
            inputs.tools = common_chat_tools_parse_oaicompat(
                common_json::parse(string_of(request->narrowed_tools)));
        }
        if (request->documents.len > 0) {
            inputs.chat_template_kwargs["documents"] = string_of(request->documents);
        }
        if (request->wants_short_answer) {
            inputs.chat_template_kwargs["controls"] = R"({"length": "short"})";
        }
        auto layout = std::make_unique<chat_layout>();
        layout->params = common_chat_templates_apply(t->templates.get(), inputs);
        layout->parser.parser = std::move(layout->params.parser);
        if (!request->requires_call) {
            make_lazy(*layout);
        }
        describe(*layout);
        *out = layout.release();
    });
}

shoal_err llama_common__generic(const layout_request *request, chat_layout **out, errbuf *why)
{
    *out = nullptr;
    return guarded(why, [&] {
        auto layout = std::make_unique<chat_layout>();
        common_chat_params &params = layout->params;
        layout->parser.parser = build_chat_peg_parser(
            [&](common_chat_peg_builder &p) { return generic_answer(p, *request); });
        params.format = COMMON_CHAT_FORMAT_PEG_NATIVE;
        params.grammar = build_grammar([&](const common_grammar_builder &builder) {
            layout->parser.parser.build_grammar(builder, true);
        });
        params.grammar_lazy = true;
        params.grammar_triggers = { { COMMON_GRAMMAR_TRIGGER_TYPE_WORD, GENERIC_CALL_BEGIN } };
        params.preserved_tokens = { GENERIC_CALL_BEGIN, GENERIC_CALL_END };
        describe(*layout);
        *out = layout.release();
    });
}

void llama_common__free(chat_layout *layout)
{
    delete layout;
}

const layout_facts *llama_common__facts(const chat_layout *layout)
{
    return &layout->facts;
}

shoal_err llama_common__parse(chat_layout *layout, slice text, bool is_partial, parsed_answer *out,
                              errbuf *why)
{
    *out = {};
    return guarded(why, [&] {
        layout->message = common_chat_parse(common_chat_input(string_of(text)), is_partial,
                                            layout->parser);
        layout->calls.clear();
        for (const common_chat_tool_call &call : layout->message.tool_calls) {
            layout->calls.push_back({ {}, slice_of(call.name), slice_of(call.arguments) });
        }
        *out = { slice_of(layout->message.content), !layout->message.reasoning_content.empty(),
                 layout->calls.data(), layout->calls.size() };
    });
}

shoal_err llama_common__schema_rules(slice schema, buf *out, errbuf *why)
{
    return guarded(why, [&] {
        const auto document = common_chat_schema_from_json(common_json::parse(string_of(schema)));
        const std::string rules = build_grammar([&](const common_grammar_builder &builder) {
            builder.add_rule(FORMAT_RULE, builder.add_schema("answer", *document.root));
        });
        (void)buf_append_slice(out, slice_of(rules));
    });
}

shoal_err llama_common__grammar(const llama_vocab *vocab, const char *rules,
                                const chat_layout *lazy, llama_sampler **out, errbuf *why)
{
    *out = nullptr;
    return guarded(why, [&] {
        *out = lazy == nullptr ? llama_sampler_init_grammar(vocab, rules, "root")
                               : lazy_grammar(vocab, rules, *lazy);
        if (*out == nullptr) {
            throw std::invalid_argument("libllama does not take the grammar");
        }
    });
}

bool llama_common__filter(llama_sampler *sampler, llama_token_data_array *candidates)
{
    return guarded(nullptr, [&] { llama_sampler_apply(sampler, candidates); }) == SHOAL_OK;
}

bool llama_common__accept(llama_sampler *sampler, llama_token token)
{
    return guarded(nullptr, [&] { llama_sampler_accept(sampler, token); }) == SHOAL_OK;
}
