/* Aim: what the steps of a search have learnt so far. With the query and the shard it is all that
 * the next scope and plan are made from. Only the loop of search.c changes it, after an outcome
 * (step.h) has asked for a repetition. It begins zeroed, but for its purpose.
 *
 * Threads: a plain value. */
#ifndef SHOAL_SHARD_SEARCH_AIM_H
#define SHOAL_SHARD_SEARCH_AIM_H

#include "shard/search_purpose.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct segment;

/* The segment whose contrast (segment/contrast.h) tells whether a query is unlike the rows: of
 * those with a curve, the one in which an index searches the most rows. */
struct search_yardstick {
    const struct segment *segment; /* NULL: none */
    size_t rows;
};

/* How a pass (pass.h) goes on after a step. */
struct search_sequel {
    uint32_t depth;         /* rows that the next step ranks; 0: no step has been judged */
    uint32_t groups_enough; /* as in struct search_groups, after that step */
    uint64_t groups_held;   /* likewise */
    struct search_yardstick yardstick;
};

struct search_aim {
    struct search_purpose purpose;

    /* For the scope. */
    bool is_eager;          /* The filter tests every row at once. */
    bool lists_tenant_rows; /* The rows of a tenant are listed even if they have a graph. */

    /* For the plan. */
    bool is_patient;           /* The indexes decide when to stop (effort.h). */
    bool is_hard;              /* It gets no discount on its effort (effort_feedback.h). */
    bool rescores_in_segments; /* even where memory is short (rescore.c) */
    struct search_sequel sequel;
};

#endif
