/* Source status: how a source stands, for replies, for metrics and for the other gateways.
 *
 * Threads: pure functions. */
#ifndef SHOAL_RAG_SOURCE_SOURCE_STATUS_H
#define SHOAL_RAG_SOURCE_SOURCE_STATUS_H

#include "base/metrics.h"
#include "rag/source/source_settings.h"
#include "sync/follower.h"

/* A status lists so many failures, and the catalog keeps so many. `failed` counts all. */
#define SOURCE_FAILURES_MAX 1000
#define SOURCE_FAILURES_SHARED 16
/* The gateway that runs a source renews its status in the catalog at least so often. */
#define SOURCE_HEARTBEAT_S 60U

/* A later state is a worse one. */
enum source_health {
    SOURCE_NONE,
    SOURCE_CURRENT,
    SOURCE_RUNNING, /* for a caller who is not told how far it is */
    SOURCE_SYNCING,
    SOURCE_WAITING,
    SOURCE_FAILING
};
extern const struct json_type source_state_type;

struct source_notes {
    struct arena *arena;
    struct follower_note *list;
    size_t len, cap;
    bool is_incomplete; /* Memory was short. */
};
extern const struct json_type source_note_type;
/* Copies a note into a struct source_notes. */
follower_note_fn source_notes_add;

struct source_status {
    struct slice collection, name, settings; /* They lie in the source's record. */
    char gateway[CATALOG_NAME_MAX + 1];
    enum source_health state;
    bool is_on_demand;
    struct follower_state of;
    uint64_t success_s, unread, bytes_left;
    struct source_notes failures;
    char warning[ERRBUF_TEXT_MAX]; /* of a rule for readers; may be empty */
    uint64_t stages; /* how many of enum follower_stage the present record has reached */
};
extern const struct json_type source_status_type;

/* Gives the status that the catalog has, which lives as long as the map and the arena. It is
 * SOURCE_WAITING if no gateway has told of this record lately. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err source_status_read(const struct catalog_map *m,
                                                   const struct catalog_record *source,
                                                   uint64_t now_s, struct arena *arena,
                                                   struct source_status *out);
/* Replaces what was read by the follower's own state, but for `stages`. */
void source_status_take(struct source_status *s, struct follower *f, size_t failures_max);
/* Warns of the first rule whose names before its first wildcard the follower has not found, or that
 * has the number `unmatched`, counted from 1. */
void source_status_check_rules(struct source_status *s, struct follower *f, size_t unmatched);
/* Initialises `out` with the value for the catalog. `revision` is that of the source's record. */
void source_status_print(const struct source_status *s, uint64_t revision, uint64_t now_s,
                         struct buf *out);
/* Sets the gauges of the source with this record name, or removes them if `s` is NULL. */
void source_status_observe(const struct source_status *s, const char *key, struct metrics *m);

#endif
