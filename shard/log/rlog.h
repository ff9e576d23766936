/* Rlog: one raft group's replicated log, from proposal to applied entry.
 *
 * Consensus is raft-rs behind raft_face.h; entries lie in log.mdb (log_store.h), which all groups
 * of a process share so that one sync serves all that have something to write. What a group does
 * next is decided by a step machine without threads (rlog_core.h); the threads around it are shared
 * by all groups (rlog_shell.c). Committed entries are applied in as few state-machine calls as
 * there is backlog, while the next ones are written.
 *
 * A proposal's callback comes after the entry is committed (synced by a majority), and, when
 * asked, applied. A callback with SHOAL_ETIMEOUT or SHOAL_EUNAVAILABLE means unknown: the entry
 * may still be applied later; the same operation id makes a repeat safe.
 *
 * When the log cannot be written (disk full) proposals fail with SHOAL_EFULL before anything is
 * acknowledged, and the group goes on by itself when there is room. When a sync fails with an I/O
 * error the group stops for good in this process (SHOAL_EIO): what the disk holds is unknown until
 * it is opened again. A disk that hangs gives neither: what is being written then lasts until the
 * deadlines of who waits, and is unknown to them; what comes later is refused at once
 * (SHOAL_EBUSY), until the disk answers.
 *
 * Threads: all calls from any thread, except from the state machine. */
#ifndef SHOAL_SHARD_RLOG_H
#define SHOAL_SHARD_RLOG_H

#include "base/clock.h"
#include "base/err.h"
#include "base/rand.h"
#include "base/slice.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define RLOG_MEMBERS_MAX 9
/* One proposal; larger batches are split by the caller. */
#define RLOG_ENTRY_MAX (32u << 20)
/* Proposals waiting in one group: beyond either bound rlog_propose answers SHOAL_EBUSY. */
#define RLOG_QUEUE_LEN_MAX 4096
#define RLOG_QUEUE_BYTES_MAX (128u << 20)
/* A write to the disk that lasts longer means that it hangs. */
#define RLOG_HANG_MS 5000u

struct log_store;
struct rlog;

struct rlog_entry {
    uint64_t index;
    uint64_t term;
    struct slice data; /* as proposed; empty: nothing to do but to advance the applied index */
};

/* Outcome of one applied entry, for whoever proposed it here. */
struct rlog_result {
    enum shoal_err rc; /* the operation was refused by the state machine (and changed nothing) */
    uint64_t value;    /* the state machine's own */
    bool is_repeat;    /* it was applied before, and this is what came of it then */
    char text[160];    /* why, when rc is not SHOAL_OK */
};

/* `data` is borrowed. */
typedef void rlog_described(void *arg, enum shoal_err rc, uint64_t index, struct slice data);
typedef void rlog_fetched(void *arg, enum shoal_err rc);

/* Called by one thread at a time, which may change from call to call. */
struct rlog_machine {
    /* Index of the last entry applied durably (after a crash: what the machine's own store says).
     * Asked once, at open. */
    uint64_t (*applied_index)(void *arg);
    /* Applies entries, in order, as one transaction that also records the last index. results[i]
     * belongs to entries[i]. An error means that none of them counts as applied: SHOAL_EFULL and
     * SHOAL_ENOMEM are tried again later; anything else stops the group. */
    enum shoal_err (*apply)(void *arg, const struct rlog_entry *entries, size_t len,
                            struct rlog_result *results, struct errbuf *why);
    /* Makes all that was applied durable and returns the index up to which the log may be cut. */
    enum shoal_err (*checkpoint)(void *arg, uint64_t *durable_index, struct errbuf *why);
    /* The following three bring a member up that misses more than the log has; NULL, all of them,
     * where nobody can. The log carries descriptions only. The first two begin what may take long,
     * and call `done` from any thread when it has ended; once rlog_close was called that is soon.
     *
     * Describes the state as it is, or as it was at an index >= first, so that the machine of
     * another member can fetch it. */
    void (*describe)(void *arg, uint64_t first, rlog_described *done, void *done_arg);
    /* Fetches what another member has described, to a place beside the own state, where it is all
     * there and synced in the end. What was fetched before, or is no newer than what is applied, is
     * of no use any more. */
    void (*fetch)(void *arg, uint64_t index, struct slice data, rlog_fetched *done, void *done_arg);
    /* Puts the fetched state of `index` in the place of the own one, for good. Also after a crash,
     * while the log is opened. SHOAL_ENOTFOUND: it is not there. SHOAL_ECANCELED: whoever opened
     * the log closes it and opens it again, with that state. */
    enum shoal_err (*restore)(void *arg, uint64_t index, struct errbuf *why);
    void *arg;
};

/* The epoch of the link to a member's process, this member's own included. It is 0 while that
 * process is silent, and changes when it restarts or loses a link itself. Called with the log's
 * lock held: be short, and call no rlog. */
typedef uint64_t rlog_link_epoch(void *arg, uint64_t member);

struct rlog_config {
    uint64_t group;         /* 1.. */
    uint64_t node;          /* this replica's id in the group, 1.. */
    const uint64_t *voters; /* used only when the group has no stored state yet */
    size_t voters_len;
    bool joins; /* the group is there already, and gets this one by rlog_set_members */
    /* The machine was made from a snapshot: a group without stored state begins behind what it has
     * applied. Otherwise a machine that has applied something without a log is SHOAL_ECORRUPT. */
    bool restored;
    struct log_store *store;            /* shared; outlives the rlog, which goes by its clock */
    const struct rlog_machine *machine; /* outlives the rlog */
    const struct rand_source *rand;
    uint32_t tick_ms; /* 0: 100 */
    /* The log is cut when it holds more than this; 0: 64 MiB. With other members it holds up to
     * sixteen times as much when one of them misses it. */
    uint64_t log_bytes_keep;
    /* Sends a raft message to another member; NULL with a single voter. Must not block. Messages
     * may be lost or come twice. */
    void (*send)(void *arg, uint64_t to, struct slice message);
    /* With it an idle group stops its heartbeats, and rlog_check_links must follow each change of
     * an epoch. NULL: the group stays awake. */
    rlog_link_epoch *link_epoch;
    void *send_arg; /* of both */
};

/* Loads the group (or begins it) and replays what the machine has not applied.
 * With a single voter it returns as leader with everything committed applied. SHOAL_ECORRUPT when
 * the log has a hole or a bad checksum in what was acknowledged (a torn tail is cut). */
SHOAL_MUST_CHECK enum shoal_err rlog_open(const struct rlog_config *config, struct rlog **out,
                                          struct errbuf *why);
/* Waits for the write and the call of the state machine that are under way, ends proposals with
 * SHOAL_ECANCELED, frees. NULL is fine. */
void rlog_close(struct rlog *log);

enum rlog_until { RLOG_COMMITTED, RLOG_APPLIED };

/* rc SHOAL_OK: `index` is the entry's; `result` is set when RLOG_APPLIED was asked. Else NULL.
 * Nothing was done: SHOAL_EFULL, SHOAL_ENOTLEADER, SHOAL_EBUSY. Unknown: SHOAL_EUNAVAILABLE (it
 * leads no more), SHOAL_ECANCELED (closing), SHOAL_EIO and others that stop the group. Runs once,
 * on any thread that calls an rlog or belongs to the log store, also before rlog_propose returns:
 * be short, and call no rlog. */
typedef void rlog_done(void *arg, enum shoal_err rc, uint64_t index,
                       const struct rlog_result *result);

/* Copies `data`. On failure `done` never runs: SHOAL_EBUSY, SHOAL_ETOOBIG, SHOAL_ENOTLEADER,
 * SHOAL_EFULL, SHOAL_EIO (or what else stopped it), SHOAL_ECANCELED (closing), SHOAL_ENOMEM. Never
 * blocks on the disk. */
SHOAL_MUST_CHECK enum shoal_err rlog_propose(struct rlog *log, struct slice data,
                                             enum rlog_until until, rlog_done *done, void *arg);
/* Waits until the deadline. SHOAL_ETIMEOUT: unknown, or, when *index is not
 * 0, committed and not applied yet. A refusal by the state machine is returned as its rc with its
 * text in `why`. */
SHOAL_MUST_CHECK enum shoal_err rlog_propose_wait(struct rlog *log, struct slice data,
                                                  enum rlog_until until, uint64_t deadline_ns,
                                                  uint64_t *index, struct rlog_result *result,
                                                  struct errbuf *why);
/* Waits until the machine has applied all that was acknowledged, by any member, before the call.
 * What is read of it then is linearizable. SHOAL_ETIMEOUT, SHOAL_EUNAVAILABLE: no leader answered.
 */
SHOAL_MUST_CHECK enum shoal_err rlog_read_wait(struct rlog *log, uint64_t deadline_ns,
                                               struct errbuf *why);
/* The same without waiting: `done` runs then, as for a proposal, and with SHOAL_EUNAVAILABLE when
 * no leader answered. On failure it never runs. */
SHOAL_MUST_CHECK enum shoal_err rlog_read(struct rlog *log, rlog_done *done, void *arg);
/* Brings the group towards these voters and learners (each ascending) by a step; to be called again
 * until it answers SHOAL_OK: they are, and a majority of them has all that is committed.
 * SHOAL_EBUSY: on the way. SHOAL_ENOTLEADER. A new voter follows until it has caught up, and only
 * then others leave. */
SHOAL_MUST_CHECK enum shoal_err rlog_set_members(struct rlog *log, const uint64_t *voters,
                                                 size_t voters_len, const uint64_t *learners,
                                                 size_t learners_len);
/* The group has lost its majority for good: this member becomes its only voter, whatever it was
 * before, and leads in a higher term. All entries in its log count as committed; what only others
 * had is lost. Returns when that is durable and applied. A crash leaves the old group or the new
 * one.
 *
 * The former members are ignored from then on, and must not be added again under their numbers.
 * `former_max` is at least the greatest of these, and below that of every member to come. A group
 * that has a later member, or only this one, stays as it is, so a call may be repeated at any time.
 *
 * SHOAL_ETIMEOUT, SHOAL_EUNAVAILABLE: unknown; repeat it, after opening the log again if it has
 * stopped. SHOAL_EINVAL: this member's number is above `former_max`. */
SHOAL_MUST_CHECK enum shoal_err rlog_force_alone(struct rlog *log, uint64_t former_max,
                                                 uint64_t deadline_ns, struct errbuf *why);
/* If this member leads, it hands over to one of these (NULL: any voter) that answers and keeps up,
 * and to another one if that fails. Nobody misses a leader then, as they would for a second or two.
 * Does not wait. True: the handover is under way, and a caller that is about to close the log calls
 * again. False: this member does not lead, or nobody takes over. */
bool rlog_resign(struct rlog *log, const uint64_t *heirs, size_t len);
/* A raft message from another member; raft refuses what is malformed. SHOAL_EBUSY while the state
 * machine is behind (the sender repeats what matters); SHOAL_EFULL when it shows that another one
 * leads while this member has no room to follow; SHOAL_ETOOBIG, SHOAL_ECANCELED, or what stopped
 * the group. Also from another group's `send`. */
enum shoal_err rlog_receive(struct rlog *log, struct slice message);

/* Wakes a quiescent member if the epoch of a link that it relies on has changed. */
void rlog_check_links(struct rlog *log);

struct rlog_status {
    uint64_t term, leader, last_index, committed_index, applied_index, first_index;
    /* Of the last entry that is synced. The member with the greatest term, and of those with the
     * greatest index, has the most complete log. */
    uint64_t stored_index, stored_term;
    uint64_t log_bytes;
    uint64_t lead_index;    /* a leader that has applied this has applied all of earlier terms;
                               UINT64_MAX: this member does not lead */
    bool has_forgotten;     /* entries that it has acknowledged: its log is an older copy */
    bool has_diverged;      /* The others went on without entries that were committed here. */
    bool is_quiescent;      /* the group is idle, and this member has no ticks */
    bool is_sole_voter;     /* It commits entries without any other member. */
    enum shoal_err stopped; /* SHOAL_OK while it works */
    /* While voters are exchanged, an election also needs a majority of those from before. */
    uint64_t outgoing[RLOG_MEMBERS_MAX];
    size_t outgoing_len;
};
void rlog_status(struct rlog *log, struct rlog_status *out);

/* Whether the others can commit entries that a member never hears of. */
enum rlog_contact {
    RLOG_CONTACT_LED,      /* It leads, or hears its leader. */
    RLOG_CONTACT_NEEDED,   /* It hears no leader, but every majority includes it. */
    RLOG_CONTACT_ELECTING, /* It hears no leader, but the processes of a majority answer. */
    RLOG_CONTACT_CUT_OFF
};
/* A member notices a loss of contact within RLOG_CONTACT_MS. Sends nothing and wakes nobody. */
#define RLOG_CONTACT_MS 5000u
enum rlog_contact rlog_contact(struct rlog *log);

#endif
