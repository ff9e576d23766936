#include "extract/code/definitions.h"

#include "base/mem.h"
#include "base/scan.h"
#include "text/lines.h"

#include <ctype.h>
#include <limits.h>

#define DEPTH_MAX 16 /* Deeper definitions are only text of the one around them. */
/* These bound the look ahead from each line. */
#define HEAD_LINES_MAX 64
#define HEAD_TOKENS_MAX 64
#define NAME_BYTES_MAX 256

/* These statements look like a function that has no keyword. */
static const char statements[] = "if else for foreach while do switch case try catch return throw "
                                 "new await yield using lock with synchronized function";

/* A statement up to its body. A token is a word, a sign, or brackets with all that they hold. */
struct code_head {
    struct slice tokens[HEAD_TOKENS_MAX + 3]; /* Empty ones follow the last. */
    size_t len;
    size_t first_line_len;
    size_t bytes;
    char end; /* '{', ';' or 0 */
};

struct open_definition {
    size_t number;
    size_t indent;
    size_t body;   /* in the text */
    long brackets; /* that were open before it */
    bool is_bare;
};

struct definition_search {
    const struct code_syntax *syntax;
    struct slice text, mask;
    struct buf *out;
    struct open_definition open[DEPTH_MAX];
    size_t depth;
    long brackets;
    size_t code_end; /* of the last line that had code */
};

static bool is_letter(char c)
{
    return isalnum((unsigned char)c) || c == '_' || c == '$' || (unsigned char)c >= 0x80;
}

static bool is_word(struct slice token)
{
    return token.len > 0 && is_letter(token.data[token.len - 1]);
}

static int bracket_step(char c)
{
    return (c == '(' || c == '[' || c == '{') - (c == ')' || c == ']' || c == '}');
}

/* --- heads ------------------------------------------------------------------------------------ */

/* A word may be qualified, as "Till::~Till" and "exports.price" are. */
static size_t token_len(struct slice text, size_t *lines)
{
    const char first = text.data[0];
    size_t len = 1;
    if (is_letter(first) || first == '#' || first == '~') {
        for (size_t i = 1; i < text.len && (is_letter(text.data[i]) || strchr(".:~", text.data[i]));
             i++) {
            len = is_letter(text.data[i]) ? i + 1 : len;
        }
        return len;
    }
    for (long open = (first == '<' && !line_begins(text, "< ")) || bracket_step(first) > 0;
         open > 0 && len < text.len && *lines < HEAD_LINES_MAX; len++) {
        const char c = text.data[len];
        if (first == '<' && c == '{') { /* It was a comparison. */
            return 1;
        }
        *lines += c == '\n';
        open += first != '<' ? bracket_step(c)
                             : (c == '<') - (c == '>' && strchr("-=", text.data[len - 1]) == NULL);
    }
    return first == '"' ? line_run(text) : len + line_begins(text, "=>");
}

static void read_head(struct slice text, struct code_head *h)
{
    size_t lines = 0;
    bool is_first_line = true;
    *h = (struct code_head){ .len = 0 };
    while (h->bytes < text.len && h->len < HEAD_TOKENS_MAX && lines < HEAD_LINES_MAX) {
        const struct slice rest = line_from(text, h->bytes);
        if (rest.data[0] == '{' || rest.data[0] == ';') {
            h->end = rest.data[0];
            return;
        }
        if (rest.data[0] == '\n') {
            const size_t indent = text_lines_indent(line_from(rest, 1));
            const struct slice next = line_from(rest, 1 + indent);
            if (indent <= text_lines_indent(text) && !line_begins(next, "{") &&
                !line_begins(next, "where")) {
                return;
            }
            is_first_line = false;
            lines++;
        }
        const size_t len = token_len(rest, &lines);
        if (!line_has_blank(rest, 0)) {
            h->tokens[h->len++] = slice_make(rest.data, len);
            h->first_line_len += is_first_line;
        }
        h->bytes += len;
    }
}

/* Each of the next three returns the token that names the definition, or NULL. */

/* Before the name may stand type parameters, or a receiver as in "func (t *Till) Price". */
static const struct slice *name_by_keyword(const struct code_head *h, const char *keywords)
{
    const struct slice *t = h->tokens;
    const struct slice *end = t + h->first_line_len;
    for (; t < end &&
           (!line_is_one_of(*t, keywords) || (line_is_one_of(t[1], keywords) && is_word(t[2])));
         t++) {
        if (!is_word(*t) && strchr("(<\"@", t->data[0]) == NULL) {
            return NULL;
        }
    }
    if (t + 1 >= end || t->data[t->len] == '(') {
        return NULL;
    }
    t += strchr("(<*!", t[1].data[0]) != NULL ? 2 : 1;
    for (const struct slice *later = t; later < end && later->data[0] != ':'; later++) {
        if (slice_is(*later, "for") && is_word(later[1])) { /* as in "impl Display for Till" */
            return later + 1;
        }
    }
    return t < end && is_word(*t) ? t : NULL;
}

static const struct slice *name_by_parameters(const struct code_head *h)
{
    for (const struct slice *t = h->tokens; t < h->tokens + h->first_line_len; t++) {
        const struct slice *next = t + 1 + line_begins(t[1], "<");
        if (slice_is(*t, "@") || slice_is(*t, "__attribute__")) {
            t += line_begins(t[2], "(") ? 2 : 1;
        } else if (strchr("=.,:()}|+!", t->data[0]) != NULL || slice_is(*t, "new")) {
            return NULL;
        } else if (is_word(*t) && line_begins(*next, "(")) {
            const bool is_call = next[1].len > 0 && strchr(".,)|&?=", next[1].data[0]) != NULL;
            return is_call || line_is_one_of(*t, statements) ? NULL : t;
        }
    }
    return NULL;
}

static const struct slice *name_by_value(const struct code_head *h)
{
    const struct slice *t = h->tokens;
    while (is_word(t[0]) && is_word(t[1])) {
        t++;
    }
    if (!is_word(*t) || t >= h->tokens + h->first_line_len || !line_is_one_of(t[1], "= :")) {
        return NULL;
    }
    const struct slice *value = t + 2;
    if (slice_is(t[1], ":")) { /* A type may follow, and then the value. */
        const struct slice *sign = t + 3 + line_begins(t[3], "<");
        value = slice_is(*sign, "=") ? sign + 1 : value;
    }
    value += slice_is(*value, "async");
    const bool is_arrow = slice_is(value[1], "=>") ||
                          (line_begins(*value, "(") && slice_is(value[1], ":"));
    return is_arrow || line_is_one_of(*value, "function class") ? t : NULL;
}

static const struct slice *find_name(const struct definition_search *s, const struct code_head *h,
                                     bool *is_bare)
{
    const bool has_values = (s->syntax->features & SYNTAX_VALUES) != 0;
    const struct slice *name = has_values ? name_by_value(h) : NULL;
    if (name != NULL) {
        return name;
    }
    if ((s->syntax->features & SYNTAX_BARE) == 0) {
        return name_by_keyword(h, s->syntax->keywords);
    }
    if (h->end != '{' || line_is_one_of(h->tokens[h->len - 1], "= > =>")) {
        return NULL;
    }
    name = name_by_parameters(h);
    if (name == NULL) {
        return name_by_keyword(h, s->syntax->keywords);
    }
    /* Within a function, "for_each(x) {" is a macro. */
    *is_bare = true;
    return name == h->tokens && !has_values && s->depth > 0 && s->open[s->depth - 1].is_bare ? NULL
                                                                                             : name;
}

/* --- ranges ----------------------------------------------------------------------------------- */

static void end_definition(struct definition_search *s)
{
    struct code_definition *all = (void *)s->out->data;
    all[s->open[--s->depth].number].end = s->code_end;
}

/* Returns whether a definition begins with the line at `at`. Its comments do at `begin`. */
static bool begin_definition(struct definition_search *s, size_t at, size_t begin)
{
    struct code_head head;
    const struct slice rest = line_from(s->mask, at);
    struct open_definition d = { .number = s->out->len / sizeof(struct code_definition),
                                 .indent = text_lines_indent(rest),
                                 .brackets = s->brackets };
    read_head(rest, &head);
    const struct slice *name = head.len == 0 ? NULL : find_name(s, &head, &d.is_bare);
    if (name == NULL || name->len > NAME_BYTES_MAX) {
        return false;
    }
    /* So brackets that do not match, as between #if and #else, spoil only one definition. */
    while (s->depth > 0 && d.indent <= s->open[s->depth - 1].indent) {
        end_definition(s);
    }
    d.body = at + (head.end == '{' && s->syntax->comment[0] == '/' ? head.bytes : 0);
    const struct code_definition found = {
        .name = slice_make(s->text.data + (name->data - s->mask.data), name->len), .begin = begin
    };
    if (s->depth < DEPTH_MAX && buf_append(s->out, &found, sizeof(found)) == SHOAL_OK) {
        s->open[s->depth++] = d;
    }
    return true;
}

static bool goes_on(const struct definition_search *s, struct slice line)
{
    const struct open_definition *d = &s->open[s->depth - 1];
    return s->brackets > d->brackets || text_lines_indent(line) > d->indent ||
           (text_lines_indent(line) == d->indent && line_is_one_of(line_trim(line), "end {"));
}

/* Decorators and attributes stand above a definition, and in C a template or its type may. */
static bool is_preface(const struct code_syntax *syntax, struct slice code)
{
    return code.data[0] == '@' || line_begins(code, "#[") ||
           ((syntax->features & SYNTAX_DIRECTIVES) != 0 &&
            (is_word(code) || line_ends_with_any(code, "*>]")));
}

static void search(struct definition_search *s)
{
    size_t begin = 0;        /* of the comments and decorators above the line */
    long preface = LONG_MAX; /* brackets that were open before a decorator that goes on */
    for (size_t at = 0, end = 0; at < s->mask.len; at = end + 1) {
        end = line_end(s->mask, at);
        const struct slice line = slice_make(s->mask.data + at, end - at);
        const struct slice code = line_trim(line);
        const bool is_in_head = s->depth > 0 && at <= s->open[s->depth - 1].body;
        if (code.len == 0) {
            const bool is_comment = memchr(line.data, SYNTAX_COMMENT, line.len) != NULL;
            begin = is_comment || s->brackets > preface ? begin : end + 1;
            continue;
        }
        while (!is_in_head && s->depth > 0 && !goes_on(s, line)) {
            end_definition(s);
        }
        if (is_in_head || begin_definition(s, at, begin)) {
            preface = LONG_MAX;
        } else if (s->brackets <= preface) {
            preface = is_preface(s->syntax, code) ? s->brackets : LONG_MAX;
        }
        for (size_t i = 0; i < code.len; i++) {
            s->brackets += bracket_step(code.data[i]);
        }
        if (preface == LONG_MAX) {
            begin = end + 1;
            s->code_end = end;
        }
    }
    while (s->depth > 0) {
        end_definition(s);
    }
}

enum shoal_err definitions__find(const struct code_syntax *syntax, struct slice text,
                                 struct buf *out)
{
    char *mask = mem_calloc(text.len + 1, 1);
    if (mask == NULL) {
        return SHOAL_ENOMEM;
    }
    syntax__mask(syntax, text, mask);
    struct definition_search s = {
        .syntax = syntax, .text = text, .mask = slice_make(mask, text.len), .out = out
    };
    search(&s);
    mem_free(mask);
    return out->failed;
}
