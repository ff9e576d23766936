#include "slm/schema/regex.h"

#include "base/utf8.h"

#include <string.h>

#define GROUP_DEPTH_MAX 32
#define UNBOUNDED UINT32_MAX
#define NO_CHARACTER UINT32_MAX
#define TOO_LARGE "too many parts or repetitions"

struct regex_parser {
    struct regex_program *program;
    const char *at;
    const char *end;
    unsigned depth;
    bool is_negated;  /* within a negative lookahead */
    bool looks_ahead; /* The expression begins with a lookahead. */
    const char *problem;
};

/* What \d, \s or \w has for every validator, and what it has for any. A zero ends each list. */
struct class_escape {
    char letter;
    struct code_range surely[5];
    struct code_range perhaps[12];
};

static const struct class_escape class_escapes[] = {
    { 'd', { { '0', '9' } }, { { '0', '9' }, { 0x660, CODE_POINT_MAX } } },
    { 'w',
      { { '0', '9' }, { 'A', 'Z' }, { '_', '_' }, { 'a', 'z' } },
      { { '0', '9' }, { 'A', 'Z' }, { '_', '_' }, { 'a', 'z' }, { 0x80, CODE_POINT_MAX } } },
    { 's',
      { { '\t', '\r' }, { ' ', ' ' } },
      { { '\t', '\r' },
        { 0x1C, ' ' },
        { 0x85, 0x85 },
        { 0xA0, 0xA0 },
        { 0x1680, 0x1680 },
        { 0x2000, 0x200A },
        { 0x2028, 0x202F },
        { 0x205F, 0x205F },
        { 0x3000, 0x3000 },
        { 0xFEFF, 0xFEFF } } },
};

/* The first problem stays, and nothing more is read. */
static void fail(struct regex_parser *p, const char *problem)
{
    p->problem = p->problem == NULL ? problem : p->problem;
    p->at = p->end;
}

static bool take(struct regex_parser *p, const char *text)
{
    const size_t len = strlen(text);
    const bool is_there = (size_t)(p->end - p->at) >= len && memcmp(p->at, text, len) == 0;
    p->at += is_there ? len : 0;
    return is_there;
}

static uint32_t take_character(struct regex_parser *p)
{
    if (p->at == p->end) {
        fail(p, "a part that is not closed");
        return 0;
    }
    const struct utf8_step step = utf8_step(p->at, (size_t)(p->end - p->at));
    p->at += step.len;
    return step.code;
}

/* Jumps are relative, so code can be moved and copied as a whole. */
static void insert(struct regex_parser *p, size_t place, enum regex_op op, ptrdiff_t at)
{
    struct regex_program *g = p->program;
    if (g->code_len == REGEX_CODE_MAX) {
        fail(p, TOO_LARGE);
    }
    if (p->problem == NULL) {
        memmove(&g->code[place + 1], &g->code[place], (g->code_len++ - place) * sizeof(*g->code));
        g->code[place] = (struct regex_instruction){ .op = op, .at = (int16_t)at };
    }
}

static void emit(struct regex_parser *p, enum regex_op op, ptrdiff_t at)
{
    insert(p, p->program->code_len, op, at);
}

/* --- sets of characters ----------------------------------------------------------------------- */

static void add_range(struct regex_parser *p, uint32_t first, uint32_t last)
{
    if (p->program->ranges_len == REGEX_RANGES_MAX) {
        fail(p, TOO_LARGE);
    } else if (first <= last) {
        p->program->ranges[p->program->ranges_len++] = (struct code_range){ first, last };
    }
}

/* Emits the instruction for the ranges from `first` on. */
static void emit_set(struct regex_parser *p, enum regex_op op, size_t first)
{
    struct regex_program *g = p->program;
    emit(p, op, (ptrdiff_t)first);
    if (p->problem == NULL) {
        g->code[g->code_len - 1].len = (int16_t)(g->ranges_len - first);
    }
}

static bool add_class_escape(struct regex_parser *p, uint32_t letter, bool is_in_negated_set)
{
    for (size_t i = 0; i < sizeof(class_escapes) / sizeof(*class_escapes); i++) {
        const struct class_escape *e = &class_escapes[i];
        const bool is_opposite = letter == (uint32_t)(e->letter - 'a' + 'A');
        if (letter != (uint32_t)e->letter && !is_opposite) {
            continue;
        }
        const bool excludes = (is_opposite != is_in_negated_set) != p->is_negated;
        uint32_t next = 0;
        for (const struct code_range *r = excludes ? e->perhaps : e->surely; r->last != 0; r++) {
            add_range(p, is_opposite ? next : r->first, is_opposite ? r->first - 1 : r->last);
            next = r->last + 1;
        }
        if (is_opposite) {
            add_range(p, next, CODE_POINT_MAX);
        }
        return true;
    }
    return false;
}

static uint32_t take_hex(struct regex_parser *p, int digits)
{
    uint32_t code = 0;
    for (int i = 0; i < digits; i++) {
        const uint32_t c = take_character(p) | 0x20U;
        if ((c < '0' || c > '9') && (c < 'a' || c > 'f')) {
            fail(p, "an escape that is not supported");
        }
        code = code << 4 | ((c <= '9' ? c - '0' : c - 'a' + 10) & 0xFU);
    }
    return code;
}

/* Returns the next character, or NO_CHARACTER if it has added the ranges of a class like \d. */
static uint32_t take_member(struct regex_parser *p, bool is_in_negated_set)
{
    if (!take(p, "\\")) {
        return take_character(p);
    }
    const uint32_t c = take_character(p);
    switch (c) {
    case 'n': return '\n';
    case 'r': return '\r';
    case 't': return '\t';
    case 'f': return '\f';
    case 'v': return '\v';
    case 'x': return take_hex(p, 2);
    case 'u': return take_hex(p, 4);
    default: break;
    }
    if (add_class_escape(p, c, is_in_negated_set)) {
        return NO_CHARACTER;
    }
    if (c >= '0' && c <= '9') {
        fail(p, "a backreference");
    } else if ((c | 0x20U) >= 'a' && (c | 0x20U) <= 'z') {
        fail(p, "an escape that is not supported");
    }
    return c;
}

static void parse_set(struct regex_parser *p)
{
    const size_t first = p->program->ranges_len;
    const bool is_negated = take(p, "^");
    if (take(p, "]")) {
        fail(p, "an empty set");
    }
    while (p->problem == NULL && !take(p, "]")) {
        const uint32_t low = take_member(p, is_negated);
        uint32_t high = low;
        if (low != NO_CHARACTER && p->end - p->at > 1 && p->at[1] != ']' && take(p, "-")) {
            high = take_member(p, is_negated);
        }
        if (high < low || (high == NO_CHARACTER && low != NO_CHARACTER)) {
            fail(p, "a range that is malformed");
        } else if (low != NO_CHARACTER) {
            add_range(p, low, high);
        }
    }
    emit_set(p, is_negated ? REGEX_NOT_IN : REGEX_IN, first);
}

/* --- expressions ------------------------------------------------------------------------------ */

static void parse_alternatives(struct regex_parser *p);

static void parse_group(struct regex_parser *p)
{
    if (++p->depth > GROUP_DEPTH_MAX) {
        fail(p, "groups that are nested too deeply");
    }
    if (take(p, "?<=") || take(p, "?<!") || take(p, "?=") || take(p, "?!")) {
        fail(p, "a lookaround");
    } else if (take(p, "?<") || take(p, "?P<")) {
        while (p->problem == NULL && take_character(p) != '>') {
        }
    } else if (!take(p, "?:") && take(p, "?")) {
        fail(p, "flags");
    }
    parse_alternatives(p);
    if (!take(p, ")")) {
        fail(p, "a part that is not closed");
    }
    p->depth--;
}

static void parse_atom(struct regex_parser *p)
{
    const size_t first = p->program->ranges_len;
    if (take(p, "(")) {
        parse_group(p);
    } else if (take(p, "[")) {
        parse_set(p);
    } else if (take(p, "^")) {
        emit(p, REGEX_BEGIN, 0);
    } else if (take(p, "$")) {
        emit(p, REGEX_END, 0);
    } else if (take(p, "*") || take(p, "+") || take(p, "?") || take(p, "{,")) {
        fail(p, "a repetition that is malformed");
    } else if (take(p, ".")) {
        add_range(p, '\n', '\n');
        if (!p->is_negated) {
            add_range(p, '\r', '\r');
            add_range(p, 0x2028, 0x2029);
        }
        emit_set(p, REGEX_NOT_IN, first);
    } else {
        const uint32_t c = take_member(p, false);
        if (c != NO_CHARACTER) {
            add_range(p, c, c);
        }
        emit_set(p, REGEX_IN, first);
    }
}

static bool take_count(struct regex_parser *p, uint32_t *out)
{
    const char *begin = p->at;
    uint32_t count = 0;
    for (; p->at < p->end && *p->at >= '0' && *p->at <= '9'; p->at++) {
        count = count > REGEX_CODE_MAX ? count : count * 10 + (uint32_t)(*p->at - '0');
    }
    *out = p->at > begin ? count : *out;
    return p->at > begin;
}

/* A brace that begins no repetition stands for itself. */
static bool take_repetition(struct regex_parser *p, uint32_t *min, uint32_t *max)
{
    const char *begin = p->at;
    if (take(p, "*") || take(p, "+") || take(p, "?")) {
        *min = *begin == '+';
        *max = *begin == '?' ? 1 : UNBOUNDED;
        return true;
    }
    if (take(p, "{") && take_count(p, min)) {
        *max = *min;
        if (take(p, ",") && !take_count(p, max)) {
            *max = UNBOUNDED;
        }
        if (take(p, "}")) {
            return true;
        }
    }
    p->at = begin;
    return false;
}

/* Repeats the code from `first` on. */
static void repeat(struct regex_parser *p, size_t first, uint32_t min, uint32_t max)
{
    struct regex_program *g = p->program;
    const size_t len = g->code_len - first;
    const size_t copies = max == UNBOUNDED ? (min > 0 ? min : 1) : max;
    const size_t end = first + copies * len + (max == UNBOUNDED ? 1 : max - min);
    if (max < min || end >= REGEX_CODE_MAX) {
        fail(p, max < min ? "a repetition that is malformed" : TOO_LARGE);
        return;
    }
    /* The copies are made from the last to the first, which so stays whole until the end. */
    size_t at = max == UNBOUNDED ? end - 1 : end;
    for (size_t i = copies; i > 0 && len > 0; i--) {
        at -= len;
        memmove(&g->code[at], &g->code[first], len * sizeof(*g->code));
        if (max != UNBOUNDED && i > min) {
            at--;
            g->code[at] = (struct regex_instruction){ REGEX_SPLIT, (int16_t)(end - at), 0 };
        }
    }
    g->code_len = len > 0 ? end : first;
    if (max == UNBOUNDED && len > 0) {
        g->code[end - 1] = (struct regex_instruction){ REGEX_SPLIT, (int16_t)(-(int)len), 0 };
        if (min == 0) {
            insert(p, first, REGEX_SPLIT, (ptrdiff_t)len + 2);
        }
    }
}

static void parse_sequence(struct regex_parser *p)
{
    while (p->at < p->end && *p->at != '|' && *p->at != ')') {
        const size_t first = p->program->code_len;
        uint32_t min = 0;
        uint32_t max = 0;
        parse_atom(p);
        if (take_repetition(p, &min, &max)) {
            (void)take(p, "?"); /* A lazy repetition matches the same texts. */
            repeat(p, first, min, max);
        }
    }
}

static void parse_alternatives(struct regex_parser *p)
{
    struct regex_program *g = p->program;
    const size_t first = g->code_len;
    parse_sequence(p);
    while (take(p, "|")) {
        if (p->depth == 0 && p->looks_ahead) {
            fail(p, "a lookaround");
        }
        insert(p, first, REGEX_SPLIT, (ptrdiff_t)(g->code_len - first) + 2);
        const size_t jump = g->code_len;
        emit(p, REGEX_JUMP, 0);
        parse_sequence(p);
        if (p->problem == NULL) {
            g->code[jump].at = (int16_t)(g->code_len - jump);
        }
    }
}

static void end_search(struct regex_parser *p, size_t first)
{
    struct regex_program *g = p->program;
    emit(p, REGEX_MATCH, 0);
    if (g->searches_len + 1 == REGEX_SEARCHES_MAX) {
        fail(p, TOO_LARGE);
        return;
    }
    g->searches[g->searches_len++] = (struct regex_search){ first, g->code_len - 1, p->is_negated };
}

const char *regex__add(struct regex_program *program, struct slice expression)
{
    struct regex_parser p = { .program = program,
                              .at = expression.data,
                              .end = expression.data + expression.len };
    p.looks_ahead = take(&p, "^(?=") || take(&p, "^(?!");
    for (bool is_next = p.looks_ahead; is_next; is_next = take(&p, "(?=") || take(&p, "(?!")) {
        const size_t first = program->code_len;
        p.is_negated = p.at[-1] == '!';
        parse_group(&p);
        end_search(&p, first);
    }
    const size_t first = program->code_len;
    p.is_negated = false;
    const bool is_anchored = p.looks_ahead || (expression.len > 1 && p.at[0] == '^' &&
                                               memchr(p.at, '|', expression.len) == NULL);
    if (!is_anchored) { /* A match may begin anywhere. */
        emit(&p, REGEX_NOT_IN, 0);
        repeat(&p, first, 0, UNBOUNDED);
    }
    parse_alternatives(&p);
    if (p.at < p.end) {
        fail(&p, "a part that is not opened");
    }
    end_search(&p, first);
    return p.problem;
}
