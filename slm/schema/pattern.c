/* A state of the automaton is a word with the number of characters so far, and then the set of
 * instructions at which the program of regex.h waits. */
#include "slm/schema/pattern.h"

#include "base/mem.h"
#include "base/utf8.h"
#include "slm/schema/regex.h"

#include <string.h>

#define SET_WORDS (REGEX_CODE_MAX / 64)
#define COUNTED_MAX 1024
#define COUNTED_MIN 64

struct pattern_machine {
    size_t words;
    uint32_t min_len;
    uint32_t max_len;
    int64_t *work_left;
    struct regex_program program;
};

static bool has(const uint64_t *set, size_t at)
{
    return (set[at / 64] >> (at % 64) & 1U) != 0;
}

static void put(uint64_t *set, size_t at)
{
    set[at / 64] |= UINT64_C(1) << (at % 64);
}

/* Adds what is reached from `first` without a character. The anchor `passes` holds here, and
 * REGEX_JUMP stands for neither. */
static void reach(const struct pattern_machine *m, size_t first, enum regex_op passes,
                  uint64_t *seen, uint64_t *waiting)
{
    uint16_t stack[REGEX_CODE_MAX + 2];
    size_t len = 0;
    stack[len++] = (uint16_t)first;
    while (len > 0) {
        const uint16_t at = stack[--len];
        const struct regex_instruction *in = &m->program.code[at];
        (*m->work_left)--;
        if (has(seen, at)) {
            continue;
        }
        put(seen, at);
        if (in->op == REGEX_SPLIT || in->op == REGEX_JUMP) {
            stack[len++] = (uint16_t)(at + in->at);
        }
        if (in->op == REGEX_SPLIT || (in->op == passes && passes != REGEX_JUMP)) {
            stack[len++] = (uint16_t)(at + 1);
        } else if (in->op != REGEX_JUMP && in->op != REGEX_BEGIN) {
            put(waiting, at);
        }
    }
}

static bool takes(const struct pattern_machine *m, const struct regex_instruction *in,
                  uint32_t code)
{
    bool is_in = false;
    for (int i = 0; i < in->len && in->op <= REGEX_NOT_IN; i++) {
        const struct code_range r = m->program.ranges[in->at + i];
        is_in = is_in || (r.first <= code && code <= r.last);
    }
    *m->work_left -= 1 + in->len / 4;
    return is_in ? in->op == REGEX_IN : in->op == REGEX_NOT_IN;
}

/* Returns the first instruction from `at` on that waits, or one behind the code. */
static size_t next_waiting(const struct pattern_machine *m, const uint64_t *waiting, size_t at)
{
    while (at < m->program.code_len) {
        const uint64_t rest = waiting[at / 64] >> (at % 64);
        if (rest != 0) {
            return at + (size_t)__builtin_ctzll(rest);
        }
        at += 64 - at % 64;
    }
    return m->program.code_len;
}

static bool step(void *arg, const void *from_state, uint32_t code, void *to_state)
{
    const struct pattern_machine *m = arg;
    const uint64_t *from = from_state;
    uint64_t *to = to_state;
    uint64_t seen[SET_WORDS];
    memset(seen, 0, m->words * sizeof(*seen));
    to[0] = from[0] + (m->max_len != PATTERN_NO_MAX || from[0] < m->min_len);
    for (size_t i = 0; i < m->program.searches_len; i++) {
        const struct regex_search *s = &m->program.searches[i];
        if (has(from + 1, s->last)) { /* What has matched goes on matching. */
            put(to + 1, s->last);
            continue;
        }
        for (size_t at = next_waiting(m, from + 1, s->first); at < s->last;
             at = next_waiting(m, from + 1, at + 1)) {
            if (takes(m, &m->program.code[at], code)) {
                reach(m, at + 1, REGEX_JUMP, seen, to + 1);
            }
        }
        if (!s->is_negated && next_waiting(m, to + 1, s->first) > s->last) {
            return false;
        }
    }
    return to[0] <= m->max_len;
}

static bool accepts(void *arg, const void *state)
{
    const struct pattern_machine *m = arg;
    const uint64_t *words = state;
    uint64_t seen[SET_WORDS] = { 0 };
    uint64_t ended[SET_WORDS] = { 0 };
    for (size_t at = next_waiting(m, words + 1, 0); at < m->program.code_len;
         at = next_waiting(m, words + 1, at + 1)) {
        reach(m, at, REGEX_END, seen, ended);
    }
    bool fits = words[0] >= m->min_len;
    for (size_t i = 0; i < m->program.searches_len; i++) {
        const struct regex_search *s = &m->program.searches[i];
        fits = fits && has(ended, s->last) != s->is_negated;
    }
    return fits;
}

/* The caller frees *out, also after a failure. */
static enum shoal_err compile(const struct string_pattern *pattern, int64_t *work_left,
                              struct pattern_machine **out, uint64_t *start, const char **problem)
{
    struct pattern_machine *m = *out = mem_alloc(sizeof(*m));
    uint64_t seen[SET_WORDS] = { 0 };
    if (m == NULL) {
        return SHOAL_ENOMEM;
    }
    m->program.code_len = m->program.ranges_len = m->program.searches_len = 0;
    for (size_t i = 0; i < pattern->len; i++) {
        *problem = regex__add(&m->program, pattern->expressions[i]);
        *work_left -= (int64_t)(pattern->expressions[i].len * (8 + m->program.code_len / 16));
        if (*problem != NULL) {
            return SHOAL_EUNSUPPORTED;
        }
    }
    m->words = m->program.code_len / 64 + (m->program.code_len % 64 != 0);
    m->min_len = pattern->min_len;
    m->max_len = pattern->max_len;
    m->work_left = work_left;
    for (size_t i = 0; i < m->program.searches_len; i++) {
        reach(m, m->program.searches[i].first, REGEX_BEGIN, seen, start + 1);
    }
    return *work_left < 0 ? SHOAL_ETOOBIG : SHOAL_OK;
}

/* Cuts the characters that are written into symbols, within which no set of the program changes.
 * Control characters but three, and surrogates, are never written. Returns 0 for too many. */
static size_t find_symbols(const struct regex_program *program, struct code_range *out)
{
    static const struct code_range written[] = {
        { '\t', '\t' },   { '\n', '\n' },
        { '\r', '\r' },   { ' ', '!' },
        { '"', '"' },     { '#', '[' },
        { '\\', '\\' },   { ']', '~' },
        { 0xA0, 0xD7FF }, { 0xE000, CODE_POINT_MAX },
    };
    size_t len = 0;
    for (size_t k = 0; k < sizeof(written) / sizeof(*written); k++) {
        for (uint32_t first = written[k].first; first <= written[k].last; len++) {
            uint32_t last = written[k].last;
            for (size_t i = 0; i < program->ranges_len; i++) {
                const struct code_range r = program->ranges[i];
                const uint32_t edge = r.first > first ? r.first - 1 : r.last;
                last = edge >= first && edge < last ? edge : last;
            }
            if (len == AUTOMATON_SYMBOLS_MAX) {
                return 0;
            }
            out[len] = (struct code_range){ first, last };
            first = last + 1;
        }
    }
    return len;
}

enum shoal_err pattern__print(const struct string_pattern *pattern, uint32_t id, int64_t *work_left,
                              struct buf *out, const char **problem)
{
    SCOPED(mem_free) struct pattern_machine *m = NULL;
    struct code_range symbols[AUTOMATON_SYMBOLS_MAX];
    uint64_t start[1 + SET_WORDS] = { 0 };
    TRY(compile(pattern, work_left, &m, start, problem));
    const struct automaton a = { .state_bytes = (1 + m->words) * sizeof(*start),
                                 .start = start,
                                 .symbols = symbols,
                                 .symbols_len = find_symbols(&m->program, symbols),
                                 .step = step,
                                 .accepts = accepts,
                                 .arg = m,
                                 .quote = "\"\\\"\"" };
    enum shoal_err rc = SHOAL_ETOOBIG;
    for (uint32_t counted = COUNTED_MAX;
         rc == SHOAL_ETOOBIG && a.symbols_len > 0 && counted >= COUNTED_MIN; counted /= 4) {
        const bool is_cut = m->max_len != PATTERN_NO_MAX && m->max_len > counted;
        if (is_cut || counted == COUNTED_MAX) {
            m->max_len = is_cut ? counted : m->max_len;
            rc = automaton__print(&a, id, work_left, out);
        }
    }
    if (rc == SHOAL_ENOTFOUND && m->max_len != pattern->max_len) {
        rc = SHOAL_ETOOBIG;
    }
    return rc;
}

enum shoal_err pattern__search(struct slice expression, struct slice text, int64_t *work_left,
                               bool *matches)
{
    const struct string_pattern pattern = { .expressions = { expression },
                                            .len = 1,
                                            .max_len = PATTERN_NO_MAX };
    struct pattern_machine *m = NULL;
    const char *problem = NULL;
    uint64_t state[1 + SET_WORDS] = { 0 };
    enum shoal_err rc = compile(&pattern, work_left, &m, state, &problem);
    for (size_t at = 0; rc == SHOAL_OK && at < text.len;) {
        const struct utf8_step c = utf8_step(text.data + at, text.len - at);
        uint64_t next[1 + SET_WORDS] = { 0 };
        (void)step(m, state, c.code, next);
        memcpy(state, next, sizeof(state));
        at += c.len;
        *work_left -= SET_WORDS / 4;
        rc = *work_left < 0 ? SHOAL_ETOOBIG : SHOAL_OK;
    }
    *matches = rc == SHOAL_OK && accepts(m, state);
    mem_free(m);
    return rc;
}
