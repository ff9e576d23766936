/* Automaton: a deterministic automaton, given by its steps, as rules of a grammar (llama.cpp's
 * GBNF). Such rules are never ambiguous, so a token costs little whatever they were made from.
 * Private to slm/schema/. */
#ifndef SHOAL_SLM_SCHEMA_AUTOMATON_H
#define SHOAL_SLM_SCHEMA_AUTOMATON_H

#include "base/buf.h"

#include <stdbool.h>
#include <stdint.h>

#define AUTOMATON_STATES_MAX 4096
#define AUTOMATON_SYMBOLS_MAX 160

struct code_range {
    uint32_t first;
    uint32_t last;
};

/* A state is so many bytes, and equal bytes are the same state. */
struct automaton {
    size_t state_bytes;
    const void *start;
    /* The characters of one symbol are treated alike. A character that JSON escapes is a symbol by
     * itself. */
    const struct code_range *symbols;
    size_t symbols_len;
    /* Returns false if the character cannot follow. `to` begins zeroed. */
    bool (*step)(void *arg, const void *from, uint32_t code, void *to);
    bool (*accepts)(void *arg, const void *state);
    void *arg;
    const char *quote; /* GBNF that stands before and behind the text */
};

/* Appends rules, of which "leaf-<id>" is the whole text. The work is taken from *work_left, which
 * the steps may lower, too. SHOAL_ENOTFOUND: it accepts nothing; SHOAL_ETOOBIG; SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err automaton__print(const struct automaton *a, uint32_t id,
                                                 int64_t *work_left, struct buf *out);

#endif
