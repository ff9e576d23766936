/* The inside of an rlog: the shell around its core (rlog_core.h). Private to
 *     rlog.c        opening, closing, and what any thread may call
 *     rlog_shell.c  what the core asks for, and who does it
 *     rlog_load.c   what is stored of a group
 *     log_erase.c   cutting entries for an erasure */
#ifndef SHOAL_SHARD_RLOG_SHELL_H
#define SHOAL_SHARD_RLOG_SHELL_H

#include "base/pool.h"
#include "base/thread.h"
#include "shard/log/rlog_core.h"

/* A proposal with whom to call back. */
struct rlog_item {
    struct rlog_proposal p;
    rlog_done *done;
    void *arg;
    char data[];
};

/* A message to another member. */
struct rlog_letter {
    struct rlog_letter *next;
    uint64_t to;
    size_t len;
    char bytes[];
};

struct rlog {
    /* Immutable once open. */
    struct rlog_config config;
    struct pool *workers;      /* the log store's, */
    const struct clock *clock; /* and its clock */

    struct mutex mutex; /* guards what follows */
    struct rlog_core core;
    struct log_batch batch; /* the write under way */
    bool writing;
    struct rlog_todo work; /* for the worker, which has not begun with it; RLOG_NOTHING: none */
    struct pool_job worker;
    bool working; /* it waits for a thread, or runs */
    struct pool_job alarm;
    uint64_t alarm_ns; /* 0: it is not set, nor does it ring */
    /* To be told, called back and sent, by one thread at a time. */
    struct rlog_proposal *answered;
    struct rlog_proposal **answered_end;
    struct rlog_letter *letters;
    struct rlog_letter **letters_end;
    bool delivering;
    /* What the machine is to fetch, until it is told. */
    uint64_t fetch_index;
    char *fetch_data;
    size_t fetch_len;
    bool fetching;
    bool to_describe; /* the machine is to be told, with the first index that will do */
    uint64_t describe_first;
    bool describing;
    bool closing;
    struct cond rested; /* for closing: something above has ended */
};

/* --- rlog_shell.c ----------------------------------------------------------------------------- */

uint64_t rlog__now_ns(const struct rlog *log);
/* Mutex held, as for all below: after each event. Does what the core asks for; what may block goes
 * to a worker. */
void rlog__run(struct rlog *log);
/* Calls back and sends what rlog__run has left. Gives the mutex away meanwhile. */
void rlog__deliver(struct rlog *log);
/* The same by a worker: for whoever may hold locks that a callback or `send` takes. */
void rlog__deliver_aside(struct rlog *log);
/* Applies what is committed, on this thread. For opening. SHOAL_ENOMEM, or what stopped it. */
SHOAL_MUST_CHECK enum shoal_err rlog__replay(struct rlog *log, struct errbuf *why);
/* Waits until nothing is under way; from then on nothing begins. */
void rlog__rest(struct rlog *log);

/* --- rlog_load.c ------------------------------------------------------------------------------ */

/* Reads what is stored of the group, or begins it with config's voters when nothing is, and checks
 * that it fits `out->applied`. Fills the voters. The runs are the caller's (mem_free). */
SHOAL_MUST_CHECK enum shoal_err rlog__load(const struct rlog_config *config,
                                           struct rlog_core_config *out, struct rlog_stored *stored,
                                           struct errbuf *why);
#define RLOG_MEMBERS_BYTES_MAX (8 * (2 + 4 * (1 + RAFT_MEMBERS_MAX)))
/* As the group's record has them. */
size_t rlog__encode_members(const struct raft_members *m, char room[RLOG_MEMBERS_BYTES_MAX]);
/* The same once it has begun: after `known`. */
SHOAL_MUST_CHECK enum shoal_err rlog__load_again(const struct rlog_config *config, uint64_t known,
                                                 struct rlog_stored *stored, struct errbuf *why);
/* A raft_read_fn; arg: the rlog. */
bool rlog__read(void *arg, uint64_t lo, uint64_t hi, uint64_t bytes_max, struct raft_sink *sink);

#endif
