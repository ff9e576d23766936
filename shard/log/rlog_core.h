/* The core of a replicated log: one member of one raft group as a step machine.
 *
 * In go proposals, messages of other members, time, and what came of what the core asked for. Out
 * comes what is to be done next:
 *
 *     RLOG_ANSWER    proposals and reads have their answer
 *     RLOG_SEND      messages to other members
 *     RLOG_WRITE     entries and hard state, to be synced          ends with rlog_core_written
 *     RLOG_APPLY     committed entries, for the state machine      ends with rlog_core_applied
 *     RLOG_CUT       a checkpoint, up to which the log is cut      ends with rlog_core_cut
 *     RLOG_LOAD      what is stored, to begin again from it        ends with rlog_core_loaded
 *     RLOG_DESCRIBE  the state, for a member that misses more      ends with rlog_core_described
 *                    than the log has
 *     RLOG_FETCH     a state that the leader describes, to a       ends with rlog_core_fetched
 *                    place beside this member's own
 *     RLOG_RESTORE   what was fetched takes the place of the own   ends with rlog_core_restored
 *                    state, and the log is empty behind it
 *     RLOG_FORCE     members and hard state are stored at once,    ends with rlog_core_forced
 *                    and what is stored is loaded
 *
 * There is no thread, lock, file or socket inside, and no time but what is told. So a test can run
 * any number of members in one thread, stop them between any two steps, and repeat all of it
 * (tests/shard/test_rlog_core.c). One thread at a time may call a core; rlog_shell.c sees to it.
 *
 * One write is under way at most. What is proposed meanwhile makes the next one, so batches grow
 * with the load, and a failed write has an end: what it held is known. Followers get a leader's
 * entries while it writes them itself. Describing and fetching a state take long; one of each is
 * under way at most. The same goes for applying, cutting, loading, restoring and forcing, together.
 * All else goes on beside them. So neither a slow disk nor a slow state machine keeps a member from
 * answering the others.
 *
 * A group of one that was just begun leads in a new term, which is written with the first proposal:
 * until then nobody else can know of it. So to open a group and to close it again writes nothing.
 *
 * A write that failed:
 *     SHOAL_ENOMEM   the same again, later
 *     SHOAL_EFULL    room is sought; see below
 *     anything else  the group stops: what the disk holds is unknown
 *
 * A full disk. What is applied is cut off the log, and the batch goes again at once; a small one,
 * as deletes are, out of the store's reserve. When that gives no room, the batch is taken back: the
 * raft node is thrown away and begun again from what is stored, which is what a crash at this
 * moment would do, and is correct as that is. The proposals of the batch are answered: with
 * SHOAL_EFULL in a group of one; in a larger group, where followers may have them, with
 * SHOAL_EUNAVAILABLE. Unless the batch was just too large for the reserve, new ones are refused
 * until a write succeeds.
 *
 * While the state machine is out of room or memory the core takes no messages, no proposals and no
 * ticks: a member that cannot apply should not lead.
 *
 * Members come and go by rlog_core_set_members. A new one follows until it has caught up, and votes
 * then. It begins with the whole state, always: entries alone do not tell who was there at the
 * beginning. What changes the members is stored before it counts.
 *
 *     rlog_core.c          life, proposals, messages, time, and what is next
 *     rlog_core_write.c    writing, and what a full disk means
 *     rlog_core_apply.c    all that a worker does
 *     rlog_core_members.c  changes of the members, and handing over the lead
 *     rlog_core_history.c  members whose logs differ, after an older disk was put back
 *     rlog_core_force.c    going on alone when the majority is lost
 *     rlog_core_quiesce.c  an idle group stops its ticks
 *     rlog_core_contact.c  whether a member is cut off from the others
 *     rlog_core_read.c     reads that see all that was acknowledged before */
#ifndef SHOAL_SHARD_RLOG_CORE_H
#define SHOAL_SHARD_RLOG_CORE_H

#include "shard/log/log_store.h"
#include "shard/log/raft_envelope.h"
#include "shard/log/raft_face.h"
#include "shard/log/rlog.h"
#include "shard/log/rlog_dispute.h"

#include <stdatomic.h>

/* One call of the state machine: what a transaction holds, and what closing may have to wait for.
 */
#define RLOG_APPLY_LEN_MAX 256
#define RLOG_APPLY_BYTES_MAX (16u << 20)
/* Of cut_through, and of the first index that a described state may have. */
#define RLOG_ALL UINT64_MAX

/* The proposer's, and the core's from rlog_core_propose to the answer. A read is one without data
 * and result. */
struct rlog_proposal {
    struct slice data;
    enum rlog_until until;
    _Atomic uint64_t *committed; /* told the entry's index as soon as it is; NULL: nobody asks */
    /* The answer: */
    enum shoal_err rc;
    uint64_t index;            /* the entry's, with SHOAL_OK */
    struct rlog_result result; /* with SHOAL_OK and RLOG_APPLIED */
    struct rlog_proposal *next;
};

struct rlog_list {
    struct rlog_proposal *head;
    struct rlog_proposal **tail;
    size_t len;
    size_t bytes;
};

/* What is stored of a group. */
struct rlog_stored {
    struct log_group_state state;
    struct log_term_run *runs; /* terms of the entries that are there */
    size_t runs_len;
    /* Only rlog_core_init reads these two. Zeros will do, but then nothing is known of the past. */
    struct log_history history;
    uint64_t unsaved_bytes; /* of the entries that were added to it since it was saved */
};

struct rlog_core_config {
    uint64_t group;
    uint64_t node; /* this member */
    struct raft_members members;
    uint64_t applied; /* by the state machine */
    uint64_t tick_ns;
    uint64_t log_bytes_keep; /* as in struct rlog_config */
    uint64_t seed;           /* of when elections begin, and of tickets: another at each start */
    bool sends_state;        /* the state machine can be described, fetched and restored */
    raft_read_fn *read;      /* reads stored entries */
    void *read_arg;
    rlog_link_epoch *link_epoch; /* as in struct rlog_config */
    void *link_arg;
};

enum rlog_what {
    RLOG_NOTHING,
    RLOG_ANSWER,
    RLOG_SEND,
    RLOG_WRITE,
    RLOG_APPLY,
    RLOG_CUT,
    RLOG_LOAD,
    RLOG_DESCRIBE,
    RLOG_FETCH,
    RLOG_RESTORE,
    RLOG_FORCE
};

struct rlog_todo {
    enum rlog_what what;
    struct rlog_proposal *answered;      /* a list; each belongs to its proposer again */
    const struct raft_message *messages; /* borrowed until the next rlog_core_next */
    size_t messages_len;
    struct log_batch write;   /* without `done`; what it points to lives until rlog_core_written */
    uint64_t cut_through;     /* RLOG_CUT: no further */
    uint64_t described_first; /* RLOG_DESCRIBE: a state of this index or a later one */
    struct raft_snapshot snapshot;    /* RLOG_FETCH, RLOG_RESTORE: borrowed until the next one */
    struct log_hard_state hard_state; /* RLOG_RESTORE, RLOG_FORCE */
    struct raft_members members;      /* RLOG_FORCE */
};

/* Entries under way to the state machine. Large: for a stack. */
struct rlog_applying {
    size_t len;
    struct rlog_entry entries[RLOG_APPLY_LEN_MAX]; /* their data lives until rlog_core_applied */
    struct rlog_result results[RLOG_APPLY_LEN_MAX];
    struct log_entry stored[RLOG_APPLY_LEN_MAX]; /* the same, as raft has them */
    bool changes_members; /* these are to be stored and synced before the entry, the only one */
    struct raft_members members;
    bool saves_history; /* It is to be stored before the entries are applied. */
    struct log_history history;
};

/* What people should hear of, as bits. */
enum rlog_news {
    RLOG_LOG_IS_FULL = 1,
    RLOG_LOG_HAS_ROOM = 2,
    RLOG_APPLYING_WAITS = 4,
    RLOG_NOT_CUT = 8,
    RLOG_STOPPED = 16,
    RLOG_WAS_FORCED = 32
};

/* Tries again after a failure, later each time. */
struct rlog_retry {
    uint64_t due_ns; /* 0: nothing failed */
    uint64_t wait_ns;
};

enum rlog_write_state {
    WRITE_NONE,
    WRITE_HELD,       /* to be written, perhaps again */
    WRITE_SENT,       /* under way */
    WRITE_NO_ROOM,    /* waits for the log to be cut */
    WRITE_TAKEN_BACK, /* given up: waits for the node to begin again */
    WRITE_RESTORE     /* a snapshot: waits for a worker */
};

/* Of what the leader offers. */
enum rlog_fetch_state { FETCH_NONE, FETCH_SENT, FETCH_HERE };

/* A leader that is to give up the lead. Times are in ticks. */
struct rlog_handover {
    struct raft_ids heirs;  /* who may take over; none: no handover was asked for */
    struct raft_ids failed; /* of them, those whose transfer failed */
    uint64_t heir;          /* of the transfer under way; 0: none */
    uint64_t called_tick;   /* of the last roll call */
    uint64_t until_tick;
};

struct rlog_leader {
    uint64_t member, term;
};

/* What a member knows of others whose logs differ from its own. */
struct rlog_rivals {
    struct raft_ids differing; /* by the last history of each */
    struct rlog_leader banned; /* Its entries have contradicted what is committed here. */
    struct log_history claim;  /* a leader's, to be checked when this member gets there */
    bool adopts_claim;         /* It replaces the own history if it passes. */
    struct rlog_leader claimant;
    struct rlog_leader leader;      /* the rival whose heartbeats came last */
    uint64_t first_tick, last_tick; /* of its heartbeats, since their last long pause */
    bool is_outvoted;               /* That rival has a majority. */
    uint64_t agreed_index;          /* with its log */
    struct rlog_leader accuser; /* It says that this member has acknowledged more than it has, */
    uint64_t accused_tick;      /* and has led without its answers since then. */
    uint64_t accused_last_tick; /* of the accuser's last heartbeat */
    uint64_t quiet_tick;        /* From then on no rival was heard lately. */
};

struct rlog_core {
    struct rlog_core_config config;
    struct raft_node *node;
    struct raft_members members; /* as applied */
    enum shoal_err stopped;      /* SHOAL_OK while it works */
    unsigned news;               /* enum rlog_news; whoever tells them clears them */
    struct errbuf why;           /* of the last failure */

    struct rlog_list queue;   /* proposals that raft does not have yet */
    struct rlog_list pending; /* those that it has, ascending by index */
    struct rlog_list answered;
    uint64_t pending_term;
    uint64_t answered_commit; /* pending proposals up to it have heard that they are committed */

    struct rlog_list reads;       /* wait for the next question to the leader */
    struct rlog_list reads_asked; /* the question under way is for them */
    struct rlog_list reads_known; /* wait until what they have to see is applied */
    uint64_t read_ticket;
    uint64_t read_due_ns; /* then the question is asked again; 0: none is under way */
    bool asked_early;     /* this member leads, and had not committed anything in its term */
    bool leads;
    uint64_t lead_index; /* once this is committed, something of the term is */
    unsigned reads_again;

    struct rlog_list forcing; /* callers of rlog_core_force_alone, until the members are stored */
    struct rlog_retry force_retry;

    bool rests;               /* alone, and nothing was proposed since rlog_core_start */
    struct raft_news to_send; /* taken last */
    bool may_send;            /* its messages */
    size_t ahead_bytes;       /* proposed since the last write began */
    struct raft_write writing;
    enum rlog_write_state write;
    uint64_t write_begun_ns;
    uint64_t write_echo_ns; /* By then others with such a disk have synced their answers to it. */
    bool hung;              /* rlog_core_hangs, at the last step */
    bool made_room;         /* for this write */
    bool log_full;
    struct rlog_retry write_retry;

    enum rlog_fetch_state fetch;
    bool describing;
    enum rlog_what work; /* what a worker does now; RLOG_NOTHING: none is busy */
    uint64_t applied;
    uint64_t unapplied_bytes; /* of entries that are written, about */
    bool apply_one;           /* together they found no room */
    enum shoal_err apply_rc;  /* SHOAL_OK, or what it waits for: SHOAL_EFULL, SHOAL_ENOMEM */
    struct rlog_retry apply_retry;
    struct rlog_retry describe_retry;
    uint64_t first_index;               /* of what is stored, as are the next three */
    uint64_t stored_index, stored_term; /* of the last entry */
    uint64_t log_bytes;
    uint64_t cut_bytes;     /* the log is cut when it holds more */
    uint64_t cut_through;   /* with others in the group: up to where the last cut could have gone */
    bool must_cut;          /* once, for a member that is to come */
    uint64_t erase_through; /* The next cut takes these entries, whoever misses them. 0: none. */
    uint64_t once_had;      /* a leader says that this member has acknowledged so many entries */
    uint64_t tick_due_ns;
    uint64_t ticks;       /* since it started */
    uint64_t led_tick;    /* of the last append or heartbeat that it has taken */
    uint64_t grows_until; /* so many ticks new members wait for each other; 0: none is to come */
    struct rlog_handover handover;
    struct log_history history; /* of at least what is applied; it is saved before each cut */
    uint64_t unsaved_bytes;
    struct rlog_rivals rivals;
    uint64_t epochs[RAFT_MEMBERS_MAX]; /* of the links to the voters, when it became quiescent */
};

/* Begins a member from what is stored of it. SHOAL_ENOMEM. Afterwards committed entries are to be
 * applied; it takes part from rlog_core_start on. */
SHOAL_MUST_CHECK enum shoal_err rlog_core_init(struct rlog_core *c,
                                               const struct rlog_core_config *config,
                                               const struct rlog_stored *stored,
                                               struct errbuf *why);
/* The only voter of a group leads when it returns. */
void rlog_core_start(struct rlog_core *c, uint64_t now_ns);
/* Does nothing more, for this reason. Proposals are answered with it. */
void rlog_core_stop(struct rlog_core *c, enum shoal_err rc);
/* Nothing is under way, and all answers are taken. One of zeros is fine. */
void rlog_core_release(struct rlog_core *c);

/* The next thing to do; each comes once. False: there is nothing now. */
bool rlog_core_next(struct rlog_core *c, uint64_t now_ns, struct rlog_todo *out);
/* When rlog_core_tick is to be called though nothing happens; 0: not at all. */
uint64_t rlog_core_due_ns(const struct rlog_core *c);
void rlog_core_tick(struct rlog_core *c, uint64_t now_ns);

/* As rlog_propose. On failure the proposal stays the caller's. */
SHOAL_MUST_CHECK enum shoal_err rlog_core_propose(struct rlog_core *c, struct rlog_proposal *p,
                                                  uint64_t now_ns);
/* As rlog_read_wait. */
SHOAL_MUST_CHECK enum shoal_err rlog_core_read(struct rlog_core *c, struct rlog_proposal *p,
                                               uint64_t now_ns);
/* As rlog_receive. SHOAL_ECONFLICT: it is dropped, since its sender's log differs. */
enum shoal_err rlog_core_receive(struct rlog_core *c, struct slice message);
/* Writes the bytes that are to be appended to a message of RLOG_SEND, and returns their number. */
size_t rlog_core_trailer(const struct rlog_core *c, struct slice message,
                         char out[RAFT_HISTORY_FIELD_MAX]);
/* As rlog_check_links. */
void rlog_core_check_links(struct rlog_core *c);
/* As rlog_set_members. */
SHOAL_MUST_CHECK enum shoal_err rlog_core_set_members(struct rlog_core *c,
                                                      const struct raft_members *wanted);

/* As rlog_force_alone. `p` is like a read, and is answered when it is done. */
SHOAL_MUST_CHECK enum shoal_err rlog_core_force_alone(struct rlog_core *c, uint64_t former_max,
                                                      struct rlog_proposal *p, uint64_t now_ns);
/* Asks for a cut of the applied entries up to `through`, and is called again until it returns
 * SHOAL_OK: they are gone. SHOAL_EBUSY: not yet. With `spares_lag` a leader does not ask while a
 * member lacks one of them. */
SHOAL_MUST_CHECK enum shoal_err rlog_core_erase(struct rlog_core *c, uint64_t through,
                                                bool spares_lag);
/* As rlog_resign. */
bool rlog_core_resign(struct rlog_core *c, const uint64_t *heirs, size_t len);

void rlog_core_written(struct rlog_core *c, enum shoal_err rc, uint64_t now_ns);
/* After RLOG_APPLY: the entries, with empty results. False: they cannot be applied, and the group
 * has stopped. */
bool rlog_core_take(struct rlog_core *c, struct rlog_applying *a);
/* `rc` as struct rlog_machine has it. */
void rlog_core_applied(struct rlog_core *c, const struct rlog_applying *a, enum shoal_err rc,
                       const struct errbuf *why, uint64_t now_ns);
/* `now`: what is stored after the cut; NULL when nothing could be cut. `durable`: the machine's
 * checkpoint, which may be beyond todo.cut_through. */
void rlog_core_cut(struct rlog_core *c, enum shoal_err rc, const struct errbuf *why,
                   const struct log_group_state *now, uint64_t durable, uint64_t now_ns);
void rlog_core_loaded(struct rlog_core *c, enum shoal_err rc, const struct errbuf *why,
                      const struct rlog_stored *stored, uint64_t now_ns);

/* `stored`: with SHOAL_OK. After SHOAL_EFULL and SHOAL_ENOMEM it is asked for again. */
void rlog_core_forced(struct rlog_core *c, enum shoal_err rc, const struct errbuf *why,
                      const struct rlog_stored *stored, uint64_t now_ns);

/* The state as it was at `index`. After a failure it is asked for again, later. */
void rlog_core_described(struct rlog_core *c, enum shoal_err rc, uint64_t index, struct slice data,
                         uint64_t now_ns);
void rlog_core_fetched(struct rlog_core *c, enum shoal_err rc);
/* SHOAL_ECANCELED: the state machine goes, and begins anew with what was fetched. Proposals are
 * refused with SHOAL_EUNAVAILABLE from now on. */
void rlog_core_restored(struct rlog_core *c, enum shoal_err rc, const struct errbuf *why,
                        uint64_t now_ns);

/* A write has lasted for longer than RLOG_HANG_MS. */
bool rlog_core_hangs(const struct rlog_core *c, uint64_t now_ns);
void rlog_core_status(const struct rlog_core *c, struct rlog_status *out);
enum rlog_contact rlog_core_contact(const struct rlog_core *c);
struct rlog_dispute rlog_core_dispute(const struct rlog_core *c);

#endif
