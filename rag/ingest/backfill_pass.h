/* Backfill pass: embeds the points of one ticket or of a standby, page by page (backfill.h).
 *
 * Private to backfill*.c. Threads: that of the backfill; each call blocks. */
#ifndef SHOAL_RAG_INGEST_BACKFILL_PASS_H
#define SHOAL_RAG_INGEST_BACKFILL_PASS_H

#include "server/gateway/gateway.h"

#define BACKFILL_PAGE_MAX 1024

struct backfill_pass {
    /* The caller sets these, and zeroes the rest. */
    struct gateway *gateway;
    const char *collection;
    struct slice ticket;       /* empty: the pass is for the standby */
    const struct filter *only; /* of the ticket's points; may be NULL */
    bool is_urgent;            /* A question waits for it. */
    struct backfill_pass *next;

    struct query_context ctx; /* of one step */
    size_t group;             /* of shards, in which the next step goes on */
    bool has_offset;
    struct point_id offset;
    bool has_begun, is_done;
    bool has_called_provider; /* in the last step */
    uint64_t written, truncated;
    uint64_t busy_ns;      /* in its steps */
    struct errbuf problem; /* the first one */
};

/* Returns a context for work that no request waits for. It reads the latest state. */
struct query_context backfill_context(struct gateway *g, struct arena *arena);
/* Embeds up to `len` points. An error ends the pass, and becomes its problem. `passes` take turns,
 * which counts for the time left. */
void backfill_pass_step(struct backfill_pass *p, uint32_t len, size_t passes);
/* Records in the collection's settings what a pass for a standby has met. */
void backfill_pass_end(struct backfill_pass *p);

#endif
