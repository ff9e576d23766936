/* What the files of the core share (rlog_core.h lists them). */
#ifndef SHOAL_SHARD_RLOG_CORE_PARTS_H
#define SHOAL_SHARD_RLOG_CORE_PARTS_H

#include "shard/log/rlog_core.h"

/* Ticks are of config.tick_ms: at 100 ms a leader is heard of every 0.2 s, and missed after one to
 * two seconds. */
#define ELECTION_TICKS 10
#define HEARTBEAT_TICKS 2

/* --- lists of proposals ----------------------------------------------------------------------- */

static inline void list_init(struct rlog_list *l)
{
    *l = (struct rlog_list){ .tail = &l->head };
}

static inline void list_push(struct rlog_list *l, struct rlog_proposal *p)
{
    p->next = NULL;
    *l->tail = p;
    l->tail = &p->next;
    l->len++;
    l->bytes += p->data.len;
}

static inline struct rlog_proposal *list_pop(struct rlog_list *l)
{
    struct rlog_proposal *p = l->head;
    if (p == NULL) {
        return NULL;
    }
    l->head = p->next;
    if (l->head == NULL) {
        l->tail = &l->head;
    }
    l->len--;
    l->bytes -= p->data.len;
    return p;
}

static inline void list_move(struct rlog_list *to, struct rlog_list *from)
{
    for (struct rlog_proposal *p = list_pop(from); p != NULL; p = list_pop(from)) {
        list_push(to, p);
    }
}

/* --- tries again after a failure, later each time --------------------------------------------- */

bool rlog__retry_is_due(const struct rlog_retry *r, uint64_t now_ns);
void rlog__retry_later(struct rlog_retry *r, uint64_t now_ns);
static inline void retry_over(struct rlog_retry *r)
{
    *r = (struct rlog_retry){ 0 };
}

/* --- the whole -------------------------------------------------------------------------------- */

/* No other member is there, not even one that only follows. One that has left is not alone: the
 * last that stays may still need its vote. */
static inline bool is_alone(const struct rlog_core *c)
{
    const struct raft_members *m = &c->members;
    return m->voters.len + m->learners.len + m->voters_before.len == 1 &&
           raft_ids_have(&m->voters, c->config.node);
}

/* What this member has synced is committed. */
static inline bool decides_alone(const struct rlog_core *c)
{
    const struct raft_members *m = &c->members;
    return m->voters.len == 1 && m->voters_before.len == 0 && m->voters.ids[0] == c->config.node;
}

/* The raft node is about to be replaced, and is left alone. */
static inline bool is_forcing(const struct rlog_core *c)
{
    return c->forcing.head != NULL;
}

/* On the disk, for the log or for the state machine. */
static inline bool lacks_room(const struct rlog_core *c)
{
    return c->log_full || c->apply_rc == SHOAL_EFULL;
}

void rlog__answer(struct rlog_core *c, struct rlog_proposal *p, enum shoal_err rc);
void rlog__answer_all(struct rlog_core *c, struct rlog_list *l, enum shoal_err rc);
void rlog__tell(struct rlog_core *c, enum rlog_news news, enum shoal_err rc,
                const struct errbuf *why);
/* Returns the error that a proposal would be refused with now, or SHOAL_OK. */
enum shoal_err rlog__refusal(const struct rlog_core *c, const struct raft_node_status *s);
/* The group does nothing more. */
void rlog__fail(struct rlog_core *c, enum shoal_err rc, const struct errbuf *why);
/* Replaces the node by one begun from what is stored. SHOAL_ENOMEM changes nothing. */
SHOAL_MUST_CHECK enum shoal_err rlog__begin_node(struct rlog_core *c,
                                                 const struct rlog_stored *stored,
                                                 struct errbuf *why);

/* --- rlog_core_write.c ------------------------------------------------------------------------ */

/* Looks whether there is something to write. */
void rlog__hold_write(struct rlog_core *c);
/* What is held begins. */
void rlog__begin_write(struct rlog_core *c, uint64_t now_ns, struct log_batch *out);
/* The log was cut, for a write that found no room, or could not be. */
void rlog__write_after_cut(struct rlog_core *c, bool was_cut, uint64_t now_ns);

/* --- rlog_core_apply.c ------------------------------------------------------------------------ */

/* What a worker does next, or a fetch. False: nothing. */
bool rlog__next_work(struct rlog_core *c, uint64_t now_ns, struct rlog_todo *out);
/* Gives a worker its next task, or returns false if there is none. */
bool rlog__next_of_worker(struct rlog_core *c, uint64_t now_ns, struct rlog_todo *out);

/* --- rlog_core_members.c ---------------------------------------------------------------------- */

/* Takes the next step of a handover, if one was asked for. */
void rlog__hand_over(struct rlog_core *c);

/* --- rlog_core_history.c ---------------------------------------------------------------------- */

void rlog__history_init(struct rlog_core *c, const struct rlog_stored *stored);
/* Hashes the entries that are about to be applied, and says in `a` whether to save the history. */
void rlog__history_add(struct rlog_core *c, struct rlog_applying *a);
/* Returns whether raft may see the message: its sender's log is not known to differ. */
bool rlog__agrees(struct rlog_core *c, struct slice message, const struct raft_envelope *m);
/* Takes a heartbeat that counts on entries which this member lacks. */
void rlog__note_forgotten(struct rlog_core *c, const struct raft_envelope *m);
/* Takes an append that this member answers. */
void rlog__note_append(struct rlog_core *c, const struct raft_envelope *m);

/* --- rlog_core_force.c ------------------------------------------------------------------------ */

/* RLOG_FORCE, once nothing else is under way. False: not yet. */
bool rlog__next_force(struct rlog_core *c, uint64_t now_ns, struct rlog_todo *out);

/* --- rlog_core_quiesce.c ---------------------------------------------------------------------- */

/* After a tick: stops the ticks if the group is idle. */
void rlog__quiesce(struct rlog_core *c);

/* --- rlog_core_read.c ------------------------------------------------------------------------- */

/* Asks the leader, if somebody waits for that. */
void rlog__ask_reads(struct rlog_core *c, uint64_t now_ns);
void rlog__hear_reads(struct rlog_core *c, const struct raft_read *reads, size_t len);
/* Answers those that may see the state machine as it is. */
void rlog__answer_reads(struct rlog_core *c);

#endif
