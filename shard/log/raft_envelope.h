/* Raft envelope: what the core reads of a message before raft does, and the field that it adds.
 *
 * A message is a protocol buffer (deps/raft/messages). The sender's history (log_history.h) is
 * appended as a field that raft does not know, so that raft passes over it.
 *
 * Threads: pure functions. */
#ifndef SHOAL_SHARD_RAFT_ENVELOPE_H
#define SHOAL_SHARD_RAFT_ENVELOPE_H

#include "shard/log/log_history.h"

/* The field's key and its length take two bytes each. */
#define RAFT_HISTORY_FIELD_MAX (4u + LOG_HISTORY_BYTES_MAX)

enum { RAFT_APPEND = 3, RAFT_APPEND_RESPONSE = 4, RAFT_SNAPSHOT = 7, RAFT_HEARTBEAT = 8 };

struct raft_envelope {
    uint64_t type, to, from, term, commit;
    struct slice history; /* borrowed from the message; empty: it has none */
};

/* Returns false if the message is malformed. */
bool raft_envelope_read(struct slice message, struct raft_envelope *out);
/* Returns whether an append gives another term to an entry than the history does. */
bool raft_append_contradicts(struct slice message, const struct log_history *h);
/* Writes the field that is to follow a message, and returns its length. */
size_t raft_history_field(const struct log_history *h, char out[RAFT_HISTORY_FIELD_MAX]);

#endif
