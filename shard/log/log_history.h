/* Log history: running hashes of the entries that a member has applied, one for each term.
 *
 * Raft takes two entries for equal when their indexes and terms are. That holds only while no
 * member forgets. One that is started from an older copy of its disk may vote twice in a term, or
 * elect a leader that lacks committed entries. Members find that out by comparing their histories.
 *
 * Each term's hash begins anew with its first entry. So members need no common starting point: one
 * that was upgraded, or was alone, has a partial hash of that term and whole ones from then on. A
 * history that lacks entries proves less, and never anything wrong. It reaches back beyond the log,
 * so it can also judge a member that is about to be overwritten by a snapshot.
 *
 * Threads: pure functions. */
#ifndef SHOAL_SHARD_LOG_HISTORY_H
#define SHOAL_SHARD_LOG_HISTORY_H

#include "shard/log/log_store.h"

/* The latest terms that are kept. A history travels with each heartbeat. */
#define LOG_HISTORY_TERMS_MAX 32u
#define LOG_HISTORY_EARLY 5u
/* Encoded: index and term, u64 each; then the terms as their struct has them. Little-endian. */
#define LOG_HISTORY_HEAD 16u
#define LOG_HISTORY_BYTES_MAX \
    (LOG_HISTORY_HEAD + LOG_HISTORY_TERMS_MAX * sizeof(struct log_term_hash))

struct log_term_hash {
    uint64_t term;
    uint64_t first, last; /* indexes */
    uint64_t hash;        /* of the entries from first to last */
    /* The hash as it was after each of the entries that follow the first. A term begins with an
     * empty one. These tell two leaders of one term apart, however far each of them has come. */
    uint32_t early[LOG_HISTORY_EARLY];
    uint32_t is_partial; /* 1: the term may have begun before `first` */
};

/* Zeros are the history of an empty log. */
struct log_history {
    uint64_t index, term; /* of the last entry, hashed or skipped */
    size_t len;
    struct log_term_hash terms[LOG_HISTORY_TERMS_MAX]; /* ascending */
};

/* Adds the committed entry that follows h->index. An earlier one is ignored. */
void log_history_add(struct log_history *h, const struct log_entry *e);
/* Moves on to a later entry without those before it. */
void log_history_skip(struct log_history *h, uint64_t index, uint64_t term);

/* Returns the hash that ends with h->index, or NULL if that entry was skipped. */
const struct log_term_hash *log_history_head(const struct log_history *h);
/* Returns whether the entry at `index` is known to have another term than this one. */
bool log_history_refutes(const struct log_history *h, uint64_t index, uint64_t term);
/* Returns whether the two are known to be of different logs. If one is merely further, they are
 * not. */
bool log_history_differs(const struct log_history *a, const struct log_history *b);
/* Returns the entry up to which the two agree, or 0 if they have no term in common before the first
 * that differs. */
uint64_t log_history_agreed(const struct log_history *a, const struct log_history *b);

/* Returns the length. */
size_t log_history_encode(const struct log_history *h, char out[LOG_HISTORY_BYTES_MAX]);
/* Returns false if the bytes are no history. */
bool log_history_decode(struct slice bytes, struct log_history *out);

#endif
