/* Regex: regular expressions of JSON Schema as a program for a nondeterministic machine. Private to
 * slm/schema/.
 *
 * It has no backreferences, word boundaries or Unicode properties, and lookaheads only right behind
 * a leading "^". Validators differ on which characters beyond ASCII belong to \d, \s and \w. The
 * program matches only what all of them would. */
#ifndef SHOAL_SLM_SCHEMA_REGEX_H
#define SHOAL_SLM_SCHEMA_REGEX_H

#include "base/slice.h"
#include "slm/schema/automaton.h"

#define REGEX_CODE_MAX 4096
#define REGEX_RANGES_MAX 2048
#define REGEX_SEARCHES_MAX 16
#define CODE_POINT_MAX 0x10FFFFU

enum regex_op {
    REGEX_IN,     /* takes a character of the `len` ranges from `at` on */
    REGEX_NOT_IN, /* takes any other */
    REGEX_SPLIT,  /* goes on both with the next instruction and `at` further on */
    REGEX_JUMP,   /* goes `at` further on */
    REGEX_BEGIN,
    REGEX_END,
    REGEX_MATCH,
};

struct regex_instruction {
    enum regex_op op;
    int16_t at;
    int16_t len;
};

/* The code of one expression or lookahead. Its last instruction is the only REGEX_MATCH. */
struct regex_search {
    size_t first;
    size_t last;
    bool is_negated; /* It must not match. */
};

/* A text fits the program if it fits all searches. The lengths begin as 0. */
struct regex_program {
    size_t code_len;
    size_t ranges_len;
    size_t searches_len;
    struct regex_instruction code[REGEX_CODE_MAX];
    struct code_range ranges[REGEX_RANGES_MAX];
    struct regex_search searches[REGEX_SEARCHES_MAX];
};

/* Adds the searches for an expression in UTF-8. Returns NULL, or what it has that is not supported,
 * such as "a backreference". The program is of no use after that. */
const char *regex__add(struct regex_program *program, struct slice expression);

#endif
