/* Replica pick: which replica of a shard a read goes to, and when another one is asked as well.
 *
 *     Two are drawn, and the one with the least expected latency is asked (Mitzenmacher, The Power
 *     of Two Choices, 2001). The one of this process is always among them: it costs no message.
 *     Nor do those whose nodes are asked for other shards anyway: they are drawn first, and another
 *     one must be twice as fast. So a search asks few nodes. The reads of all shards of this
 *     process count against its own replica, so a busy gateway passes work on.
 *     If both are expected to be late, and another one is far better, that one is asked.
 *
 *     When the answer takes longer than 95 of 100 did, the next best is asked as well, and the
 *     first answer counts (Dean and Barroso, The Tail at Scale, 2013). That may be one more call
 *     for every twenty, and never more. A read that finds none left waits ten times as long, and
 * then takes one in advance: chance must not spend what a replica that has fallen sick would need.
 *
 *     Who fails or is late is left out, and tried again after some seconds: what is known of a
 *     replica counts for half with every two seconds in which nothing new is heard.
 *
 * Threads: one at a time. It knows no clock and no replica: all is told. */
#ifndef SHOAL_QUERY_REPLICA_PICK_H
#define SHOAL_QUERY_REPLICA_PICK_H

#include "base/point/shard_request.h"
#include "base/rand.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define REPLICA_PICK_MAX 8
/* Times are kept for each `kind` of read: an enum shard_request_kind, or one of several reads that
 * a shard answers together, which is given its share of their time. */
#define REPLICA_PICK_TOGETHER SHARD_REQUEST_KINDS
#define REPLICA_PICK_KINDS (REPLICA_PICK_TOGETHER + 1)
/* Second calls: one for so many first ones, and so many at once that were saved up. */
#define REPLICA_PICK_CALLS 20u
#define REPLICA_PICK_SAVED_MAX 10u
/* So many are taken in advance, by reads that have waited so many times their patience. */
#define REPLICA_PICK_OWED_MAX 10u
#define REPLICA_PICK_OVERDUE 10u

struct replica_record {
    uint64_t took_ns[REPLICA_PICK_KINDS]; /* smoothed; 0: nothing was asked yet */
    uint64_t bad_ns;                      /* more, since it failed or was late */
    uint64_t heard_ns;                    /* when that changed last */
    uint32_t under_way;
};

struct replica_pick {
    size_t len;
    size_t own; /* the replica of this process; len: there is none */
    unsigned cores;
    unsigned own_reads; /* set by the caller: under way in all shards of this process */
    struct rand_seeded draws;
    uint32_t saved;                       /* first calls that no second one was made for */
    uint32_t owed;                        /* first calls that are still to come for second ones */
    uint64_t late_ns[REPLICA_PICK_KINDS]; /* 95 of 100 answers come earlier; 0: not known */
    struct replica_record list[REPLICA_PICK_MAX];
};

/* A set of replicas, a bit each. */
typedef uint32_t replica_set;

/* cores: of a process; what is asked of it beyond them waits. */
void replica_pick_init(struct replica_pick *p, size_t len, size_t own, unsigned cores,
                       uint64_t seed);

/* The one to ask first; those that are left out only if there are no others. `asked` are
 * those whose nodes get a message anyway. */
size_t replica_pick_first(struct replica_pick *p, unsigned kind, replica_set left_out,
                          replica_set asked, uint64_t now_ns);
/* The best of the rest. p->len: all are left out. */
size_t replica_pick_next(const struct replica_pick *p, unsigned kind, replica_set left_out,
                         uint64_t now_ns);
/* How long the first one has until another is asked as well. UINT64_MAX: nobody knows yet. */
uint64_t replica_pick_patience(const struct replica_pick *p, unsigned kind);
/* The same for so many reads that are answered together. The first such go by single searches. */
uint64_t replica_pick_patience_for(const struct replica_pick *p, unsigned kind, uint32_t reads);
/* Whether a second call may be made now, which counts from here on. */
bool replica_pick_may_repeat(struct replica_pick *p);
/* The same for a read that is overdue. */
bool replica_pick_may_borrow(struct replica_pick *p);

/* A call to a replica begins, and ends in one of three ways. */
void replica_pick_begin(struct replica_pick *p, size_t i);
void replica_pick_answered(struct replica_pick *p, size_t i, unsigned kind, uint64_t took_ns,
                           uint64_t now_ns);
void replica_pick_failed(struct replica_pick *p, size_t i, uint64_t now_ns);
void replica_pick_dropped(struct replica_pick *p, size_t i);
/* It is under way for so long, and others are asked meanwhile. */
void replica_pick_late(struct replica_pick *p, size_t i, uint64_t waited_ns, uint64_t now_ns);
/* A read has ended: how long the replica that was asked first took, or until it was dropped. */
void replica_pick_learn(struct replica_pick *p, unsigned kind, uint64_t first_ns);

#endif
