#include "slm/schema/automaton.h"

#include "base/hash.h"
#include "base/mem.h"

#include <string.h>

#define SLOTS ((size_t)4 * AUTOMATON_STATES_MAX)
#define STEP_WORK 16

/* States are numbered from 1, in the order in which they were reached. 0 stands for none. */
struct automaton_table {
    const struct automaton *automaton;
    size_t len;
    char *states;
    uint16_t *next; /* a row of symbols for each state */
    uint16_t slots[SLOTS];
    bool accepts[AUTOMATON_STATES_MAX + 2];
    bool is_live[AUTOMATON_STATES_MAX + 2]; /* An accepting state can be reached from it. */
};

static char *state_at(const struct automaton_table *t, size_t number)
{
    return t->states + number * t->automaton->state_bytes;
}

static uint16_t *row_of(const struct automaton_table *t, size_t number)
{
    return t->next + number * t->automaton->symbols_len;
}

/* Returns the number of the state that lies behind the last one, and adds it if it is new. */
static uint16_t number_state(struct automaton_table *t)
{
    const size_t bytes = t->automaton->state_bytes;
    const char *state = state_at(t, t->len + 1);
    size_t at = hash64(state, bytes) % SLOTS;
    while (t->slots[at] != 0 && memcmp(state_at(t, t->slots[at]), state, bytes) != 0) {
        at = (at + 1) % SLOTS;
    }
    if (t->slots[at] == 0) {
        t->slots[at] = (uint16_t)++t->len;
    }
    return t->slots[at];
}

static enum shoal_err explore(struct automaton_table *t, int64_t *work_left)
{
    const struct automaton *a = t->automaton;
    memcpy(state_at(t, 1), a->start, a->state_bytes);
    (void)number_state(t);
    for (size_t from = 1; from <= t->len; from++) {
        t->accepts[from] = t->is_live[from] = a->accepts(a->arg, state_at(t, from));
        for (size_t i = 0; i < a->symbols_len; i++) {
            char *to = memset(state_at(t, t->len + 1), 0, a->state_bytes);
            const bool goes = a->step(a->arg, state_at(t, from), a->symbols[i].first, to);
            row_of(t, from)[i] = goes ? number_state(t) : 0;
            *work_left -= (int64_t)(STEP_WORK + a->state_bytes / 16);
            if (t->len > AUTOMATON_STATES_MAX || *work_left < 0) {
                return SHOAL_ETOOBIG;
            }
        }
    }
    return SHOAL_OK;
}

static enum shoal_err find_live(struct automaton_table *t, int64_t *work_left)
{
    const size_t symbols = t->automaton->symbols_len;
    for (bool has_changed = true; has_changed;) {
        has_changed = false;
        for (size_t from = t->len; from > 0; from--) {
            for (size_t i = 0; i < symbols && !t->is_live[from]; i++) {
                t->is_live[from] = t->is_live[row_of(t, from)[i]];
                has_changed = has_changed || t->is_live[from];
            }
        }
        *work_left -= (int64_t)(t->len * symbols / 2);
        if (*work_left < 0) {
            return SHOAL_ETOOBIG;
        }
    }
    return t->is_live[1] ? SHOAL_OK : SHOAL_ENOTFOUND;
}

/* Returns what follows the backslash if JSON escapes the character, or else 0. */
static uint32_t escape_of(uint32_t code)
{
    switch (code) {
    case '\n': return 'n';
    case '\r': return 'r';
    case '\t': return 't';
    case '"':
    case '\\': return code;
    default: return 0;
    }
}

static void print_code(uint32_t code, struct buf *out)
{
    (void)buf_printf(out, code < 0x100 ? "\\x%02X" : "\\U%08X", code);
}

/* Prints as one class the symbols from `first` on that lead where it does and are escaped as it is.
 * They are marked as printed. */
static void print_class(const struct automaton *a, uint16_t *row, size_t first, struct buf *out)
{
    const uint16_t to = row[first];
    const bool is_escaped = escape_of(a->symbols[first].first) != 0;
    (void)buf_append_str(out, is_escaped ? "\"\\\\\" [" : "[");
    for (size_t i = first; i < a->symbols_len; i++) {
        struct code_range range = a->symbols[i];
        if (row[i] != to || (escape_of(range.first) != 0) != is_escaped) {
            continue;
        }
        row[i] = 0;
        while (!is_escaped && i + 1 < a->symbols_len && row[i + 1] == to &&
               a->symbols[i + 1].first == range.last + 1 && escape_of(range.last + 1) == 0) {
            row[++i] = 0;
            range.last = a->symbols[i].last;
        }
        print_code(is_escaped ? escape_of(range.first) : range.first, out);
        if (range.last > range.first) {
            (void)buf_append_char(out, '-');
            print_code(range.last, out);
        }
    }
    (void)buf_append_char(out, ']');
}

static void print_state(struct automaton_table *t, uint32_t id, size_t from, struct buf *out)
{
    uint16_t *row = row_of(t, from);
    const char *separator = "";
    (void)buf_printf(out, "leaf-%u-%zu ::= ", id, from);
    for (size_t i = 0; i < t->automaton->symbols_len; i++) {
        const unsigned to = row[i];
        if (t->is_live[to]) {
            (void)buf_append_str(out, separator);
            print_class(t->automaton, row, i, out);
            (void)buf_printf(out, " leaf-%u-%u", id, to);
            separator = " | ";
        }
    }
    if (t->accepts[from]) {
        (void)buf_printf(out, "%s%s", separator, t->automaton->quote);
    }
    (void)buf_append_char(out, '\n');
}

enum shoal_err automaton__print(const struct automaton *a, uint32_t id, int64_t *work_left,
                                struct buf *out)
{
    struct automaton_table *t = mem_calloc(1, sizeof(*t));
    if (t == NULL) {
        return SHOAL_ENOMEM;
    }
    t->automaton = a;
    t->states = mem_alloc((AUTOMATON_STATES_MAX + 2) * a->state_bytes);
    t->next = mem_alloc((AUTOMATON_STATES_MAX + 2) * a->symbols_len * sizeof(*t->next));
    enum shoal_err rc = t->states == NULL || t->next == NULL ? SHOAL_ENOMEM : explore(t, work_left);
    if (rc == SHOAL_OK) {
        rc = find_live(t, work_left);
    }
    if (rc == SHOAL_OK) {
        (void)buf_printf(out, "leaf-%u ::= %s leaf-%u-1\n", id, a->quote, id);
        for (size_t from = 1; from <= t->len; from++) {
            if (t->is_live[from]) {
                print_state(t, id, from, out);
            }
        }
        rc = out->failed;
    }
    mem_free(t->states);
    mem_free(t->next);
    mem_free(t);
    return rc;
}
