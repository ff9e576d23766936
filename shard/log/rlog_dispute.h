/* Dispute: what a member knows of others whose logs differ from its own (rlog_core_history.c).
 *
 * Threads: any, except the state machine's. */
#ifndef SHOAL_SHARD_RLOG_DISPUTE_H
#define SHOAL_SHARD_RLOG_DISPUTE_H

#include <stdbool.h>
#include <stdint.h>

struct rlog;

struct rlog_dispute {
    /* Such a member was heard lately, and this one may be the loser: the other one leads, or nobody
     * does. */
    bool is_open;
    /* The log of the rival that led last is the same up to this entry. 0: that is not known. */
    uint64_t agreed_index;
};

struct rlog_dispute rlog_dispute(struct rlog *log);

#endif
