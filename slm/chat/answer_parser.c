/* llama.cpp parses the whole answer anew for each token. What its result has beyond that which was
 * handed out is news. A result that contradicts it is passed over until the answer has ended. */
#include "slm/chat/answer_parser.h"

#include "base/json/json.h"
#include "base/json/json_members.h"
#include "base/mem.h"
#include "base/scan.h"
#include "slm/text_stream.h"

#define ANSWER_BYTES_MAX (16u << 20)
#define BRACKETS_MAX 200 /* Its parser of JSON is recursive. */

struct answer_parser {
    struct chat_layout *layout;
    struct text_stream characters;
    struct buf raw; /* the opening, and all whole characters of the answer */
    size_t opening_len;
    struct buf text; /* that was handed out */
    size_t calls_len;
    size_t calls_max; /* Some grammars of llama.cpp allow more calls than were asked for. */
    bool has_all_calls;
    struct buf arguments; /* that were handed out of the last call */
    bool has_thought;
    /* Open brackets are counted apart within and outside of quotes, as either may be the JSON. */
    size_t brackets[2];
    bool is_quoted;
    bool is_escaped;
    struct tool_call_delta deltas[CHAT_TOOL_CALLS_MAX];
};

enum shoal_err answer_parser__new(struct chat_layout *layout, struct slice opening,
                                  size_t calls_max, struct answer_parser **out)
{
    const struct text_list stops = llama_common__facts(layout)->stops;
    struct answer_parser *p = *out = mem_calloc(1, sizeof(*p));
    if (p == NULL) {
        return SHOAL_ENOMEM;
    }
    p->layout = layout;
    p->calls_max = calls_max;
    p->opening_len = opening.len;
    text_stream__init(&p->characters, stops.list, stops.len);
    buf_init(&p->raw, ANSWER_BYTES_MAX);
    buf_init(&p->text, ANSWER_BYTES_MAX);
    buf_init(&p->arguments, ANSWER_BYTES_MAX);
    if (buf_append_slice(&p->raw, opening) != SHOAL_OK) {
        answer_parser__free(p);
        *out = NULL;
        return SHOAL_ENOMEM;
    }
    return SHOAL_OK;
}

void answer_parser__free(struct answer_parser *p)
{
    if (p != NULL) {
        text_stream__release(&p->characters);
        buf_release(&p->raw);
        buf_release(&p->text);
        buf_release(&p->arguments);
        mem_free(p);
    }
}

bool answer_parser__has_ended(const struct answer_parser *p)
{
    return p->characters.stopped || p->has_all_calls;
}

static bool begins_with(struct slice text, struct slice part)
{
    return text.len >= part.len && slice_equal(slice_make(text.data, part.len), part);
}

static struct slice without_leading_blanks(struct slice text)
{
    while (text.len > 0 && char_is_space(text.data[0])) {
        text = line_from(text, 1);
    }
    return text;
}

static bool count_brackets(struct answer_parser *p, struct slice bytes)
{
    for (size_t i = 0; i < bytes.len; i++) {
        const char c = p->is_escaped ? ' ' : bytes.data[i];
        size_t *open = &p->brackets[p->is_quoted];
        p->is_escaped = c == '\\';
        p->is_quoted = p->is_quoted != (c == '"');
        *open += c == '[' || c == '{';
        *open -= (c == ']' || c == '}') && *open > 0;
    }
    return p->brackets[0] <= BRACKETS_MAX && p->brackets[1] <= BRACKETS_MAX;
}

/* Returns false if the calls contradict what was handed out, or one that has ended is no JSON. */
static bool take_calls(struct answer_parser *p, const struct parsed_answer *parsed,
                       enum answer_state state, struct answer_news *out)
{
    for (size_t i = p->calls_len > 0 ? p->calls_len - 1 : 0; i < parsed->calls_len; i++) {
        const bool is_new = i == p->calls_len;
        const bool has_ended = state == ANSWER_IS_WHOLE || i + 1 < parsed->calls_len;
        struct slice arguments = parsed->calls[i].arguments;
        if (arguments.len <= 1 && has_ended) {
            arguments = SLICE_LIT("{}");
        }
        if (is_new && arguments.len <= 1) { /* The name may still grow. */
            return true;
        }
        if ((has_ended && !json_parses_as_object(arguments)) ||
            (!is_new && !begins_with(arguments, buf_slice(&p->arguments)))) {
            return false;
        }
        if (is_new) {
            buf_reset(&p->arguments);
            p->calls_len++;
        }
        const struct slice more = line_from(arguments, p->arguments.len);
        if (more.len > 0) {
            p->deltas[out->deltas_len++] = (struct tool_call_delta){
                .index = (uint32_t)i,
                .name = is_new ? parsed->calls[i].name : SLICE_LIT(""),
                .arguments = more,
            };
            (void)buf_append_slice(&p->arguments, more);
        }
        if (i + 1 == p->calls_max) {
            p->has_all_calls = json_parses_as_object(arguments);
            return true;
        }
    }
    return parsed->calls_len >= p->calls_len;
}

/* Text of nothing but blanks waits, since it is left out before a call. Line breaks at its
 * beginning are left out, too: the parser adds those with which the prompt ends. */
static bool take_text(struct answer_parser *p, struct slice text, enum answer_state state)
{
    while (text.len > 0 && text.data[0] == '\n') {
        text = line_from(text, 1);
    }
    if (without_leading_blanks(text).len == 0 && p->text.len == 0 &&
        (state == ANSWER_GOES_ON || p->calls_len > 0)) {
        return true;
    }
    if (!begins_with(text, buf_slice(&p->text))) {
        return begins_with(buf_slice(&p->text), text); /* It has dropped blanks at the end. */
    }
    (void)buf_append_slice(&p->text, line_from(text, p->text.len));
    return true;
}

/* An answer without calls may end with text that the parser took for the beginning of one, or, if
 * `takes_any`, with text that it could not read. Returns whether all the rest was taken. */
static bool take_rest(struct answer_parser *p, bool takes_any)
{
    const struct text_list triggers = llama_common__facts(p->layout)->triggers;
    const struct slice raw = without_leading_blanks(line_from(buf_slice(&p->raw), p->opening_len));
    const struct slice known = without_leading_blanks(buf_slice(&p->text));
    if (p->calls_len > 0 || p->has_thought || !begins_with(raw, known)) {
        return false;
    }
    const struct slice rest = line_from(raw, known.len);
    for (size_t i = 0; i < triggers.len && rest.len > 0; i++) {
        if (memmem(rest.data, rest.len, triggers.list[i].data, triggers.list[i].len) != NULL) {
            return false;
        }
        takes_any = takes_any || begins_with(triggers.list[i], rest);
    }
    return takes_any && buf_append_slice(&p->text, rest) == SHOAL_OK;
}

static enum shoal_err parse(struct answer_parser *p, enum answer_state state,
                            struct answer_news *out, struct errbuf *why)
{
    struct parsed_answer parsed;
    const enum shoal_err rc = llama_common__parse(p->layout, buf_slice(&p->raw),
                                                  state != ANSWER_IS_WHOLE, &parsed, NULL);
    if (rc == SHOAL_ENOMEM) {
        return rc;
    }
    p->has_thought = p->has_thought || parsed.has_thought;
    const bool is_read = rc == SHOAL_OK && take_calls(p, &parsed, state, out) &&
                         take_text(p, parsed.content, state);
    const bool is_text = state != ANSWER_GOES_ON && take_rest(p, !is_read);
    if (state == ANSWER_IS_WHOLE && !is_read && !is_text) {
        return err_set(why, SHOAL_EIO, "the model has left the format of its template");
    }
    return p->text.failed != SHOAL_OK ? p->text.failed : p->arguments.failed;
}

enum shoal_err answer_parser__push(struct answer_parser *p, struct slice bytes,
                                   enum answer_state state, struct answer_news *out,
                                   struct errbuf *why)
{
    const size_t text_before = p->text.len;
    *out = (struct answer_news){ .deltas = p->deltas, .has_calls = true };
    if (p->has_all_calls) {
        return SHOAL_OK;
    }
    if (llama_common__facts(p->layout)->grammar.len > 0 && !count_brackets(p, bytes)) {
        return err_set(why, SHOAL_ETOOBIG, "the model has opened over %d brackets", BRACKETS_MAX);
    }
    enum shoal_err rc = text_stream__push(&p->characters, bytes, &p->raw);
    if (rc == SHOAL_OK && state != ANSWER_GOES_ON) {
        rc = text_stream__end(&p->characters, &p->raw);
    }
    if (rc == SHOAL_OK) {
        rc = parse(p, state, out, why);
    }
    out->text = line_from(buf_slice(&p->text), text_before);
    out->has_calls = p->calls_len > 0;
    return rc;
}
