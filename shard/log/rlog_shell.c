/* The shell: threads, a lock and a clock around the core of a group.
 *
 * The core is quick, so whoever brings an event steps it: the proposer, the log store when a write
 * has ended, the network with a message, an alarm. What may block, which is the state machine and
 * reading the log, is done by workers, which all groups of the process share. A group has one job
 * at most among them. It goes to the end of their queue after each piece of work, if others wait.
 *
 * The mutex is held for a few microseconds, or for as long as it takes to copy a batch. No call of
 * the state machine, the log store's reads, a callback or `send` is made with it. What is to be
 * called back is collected, and delivered by one thread at a time, so that answers come in order;
 * who finds another thread at it leaves its own to that one.
 *
 * Locks: the group's, then the log store's or the workers'. An idle group of one takes no thread's
 * time. Members of a larger one have an alarm at every tick, unless they are quiescent.
 *
 * A write takes three threads: proposer -> log store -> worker -> proposer. */
#include "shard/log/rlog_shell.h"

#include "base/log.h"
#include "base/mem.h"
#include "shard/log/log_history_store.h"

#include <assert.h>
#include <string.h>

uint64_t rlog__now_ns(const struct rlog *log)
{
    return clock_mono_ns(log->clock);
}

static void tell_rested(struct rlog *log)
{
    assert(mutex_is_held(&log->mutex));
    if (log->closing) {
        cond_signal(&log->rested);
    }
}

/* --- answers, messages, news ------------------------------------------------------------------ */

static void keep_answers(struct rlog *log, struct rlog_proposal *answered)
{
    *log->answered_end = answered;
    while (*log->answered_end != NULL) {
        log->answered_end = &(*log->answered_end)->next;
    }
}

/* Without memory a message is lost, which raft makes up for. */
static void keep_messages(struct rlog *log, const struct rlog_todo *todo)
{
    for (size_t i = 0; i < todo->messages_len; i++) {
        const struct raft_message *m = &todo->messages[i];
        char trailer[RAFT_HISTORY_FIELD_MAX];
        const size_t more = rlog_core_trailer(&log->core, m->bytes, trailer);
        size_t size = 0;
        struct rlog_letter *l = size_add(sizeof(*l) + more, m->bytes.len, &size) ? mem_alloc(size)
                                                                                 : NULL;
        if (l != NULL) {
            *l = (struct rlog_letter){ .to = m->to, .len = m->bytes.len + more };
            memcpy(l->bytes, m->bytes.data, m->bytes.len);
            memcpy(l->bytes + m->bytes.len, trailer, more);
            *log->letters_end = l;
            log->letters_end = &l->next;
        }
    }
}

static void call_back(struct rlog_proposal *p)
{
    while (p != NULL) {
        struct rlog_proposal *next = p->next;
        struct rlog_item *item = (struct rlog_item *)p;
        const bool has_result = p->rc == SHOAL_OK && p->until == RLOG_APPLIED;
        item->done(item->arg, p->rc, p->index, has_result ? &p->result : NULL);
        mem_free(item);
        p = next;
    }
}

static void send_letters(const struct rlog *log, struct rlog_letter *l)
{
    while (l != NULL) {
        struct rlog_letter *next = l->next;
        if (log->config.send != NULL) {
            log->config.send(log->config.send_arg, l->to, slice_make(l->bytes, l->len));
        }
        mem_free(l);
        l = next;
    }
}

static void tell_news(uint64_t group, unsigned news, const struct errbuf *why)
{
    if ((news & RLOG_LOG_IS_FULL) != 0) {
        log_warn("the log is full: writes are refused until there is room",
                 LOG_U64("group", group));
    }
    if ((news & RLOG_LOG_HAS_ROOM) != 0) {
        log_info("the log has room again", LOG_U64("group", group));
    }
    if ((news & RLOG_APPLYING_WAITS) != 0) {
        log_warn("applying the log waits", LOG_U64("group", group), LOG_ERR(why->code, why));
    }
    if ((news & RLOG_NOT_CUT) != 0) {
        log_warn("the log could not be cut", LOG_U64("group", group), LOG_ERR(why->code, why));
    }
    if ((news & RLOG_WAS_FORCED) != 0) {
        log_warn("the group was forced to go on with this member alone", LOG_U64("group", group));
    }
    if ((news & RLOG_STOPPED) != 0) {
        log_error("the group stops until it is opened again", LOG_U64("group", group),
                  LOG_ERR(why->code, why));
    }
}

/* This and the next run on a thread of the state machine. They leave delivering to a worker, or
 * that thread might be told to begin the next fetch or description, and wait for its own end. */
static void on_fetched(void *arg, enum shoal_err rc)
{
    struct rlog *log = arg;
    mutex_lock(&log->mutex);
    log->fetching = false;
    rlog_core_fetched(&log->core, rc);
    rlog__run(log);
    rlog__deliver_aside(log);
    tell_rested(log);
    mutex_unlock(&log->mutex);
}

static void on_described(void *arg, enum shoal_err rc, uint64_t index, struct slice data)
{
    struct rlog *log = arg;
    mutex_lock(&log->mutex);
    log->describing = false;
    rlog_core_described(&log->core, rc, index, data, rlog__now_ns(log));
    rlog__run(log);
    rlog__deliver_aside(log);
    tell_rested(log);
    mutex_unlock(&log->mutex);
}

/* Without memory the leader offers it again. */
static void keep_fetch(struct rlog *log, const struct raft_snapshot *s)
{
    assert(!log->fetching && log->fetch_data == NULL);
    log->fetch_data = mem_strndup(s->data.data, s->data.len);
    if (log->fetch_data == NULL) {
        rlog_core_fetched(&log->core, SHOAL_ENOMEM);
        return;
    }
    log->fetch_index = s->index;
    log->fetch_len = s->data.len;
    log->fetching = true;
}

static void deliver_once(struct rlog *log)
{
    assert(mutex_is_held(&log->mutex));
    const struct rlog_machine *m = log->config.machine;
    char *fetch_data = log->fetch_data;
    const bool to_describe = log->to_describe;
    log->fetch_data = NULL;
    log->to_describe = false;
    struct rlog_proposal *answered = log->answered;
    struct rlog_letter *letters = log->letters;
    const unsigned news = log->core.news;
    struct errbuf why;
    log->answered = NULL;
    log->answered_end = &log->answered;
    log->letters = NULL;
    log->letters_end = &log->letters;
    log->core.news = 0;
    if (news != 0) {
        why = log->core.why;
    }
    mutex_unlock(&log->mutex);
    if (news != 0) {
        tell_news(log->config.group, news, &why);
    }
    send_letters(log, letters);
    call_back(answered);
    if (to_describe) {
        m->describe(m->arg, log->describe_first, on_described, log);
    }
    if (fetch_data != NULL) {
        m->fetch(m->arg, log->fetch_index, slice_make(fetch_data, log->fetch_len), on_fetched, log);
        mem_free(fetch_data);
    }
    mutex_lock(&log->mutex);
}

static bool has_news(const struct rlog *log)
{
    return log->answered != NULL || log->letters != NULL || log->core.news != 0 ||
           log->fetch_data != NULL || log->to_describe;
}

void rlog__deliver(struct rlog *log)
{
    assert(mutex_is_held(&log->mutex));
    if (log->delivering) {
        return;
    }
    log->delivering = true;
    while (has_news(log)) {
        deliver_once(log);
    }
    log->delivering = false;
    tell_rested(log);
}

/* --- the alarm -------------------------------------------------------------------------------- */

static void ring_alarm(void *arg)
{
    struct rlog *log = arg;
    mutex_lock(&log->mutex);
    log->alarm_ns = 0;
    if (!log->closing) {
        rlog_core_tick(&log->core, rlog__now_ns(log));
        rlog__run(log);
        rlog__deliver(log);
    }
    tell_rested(log);
    mutex_unlock(&log->mutex);
}

/* One that rings too early looks again. */
static void set_alarm(struct rlog *log, uint64_t due_ns)
{
    assert(mutex_is_held(&log->mutex));
    if ((log->alarm_ns != 0 && log->alarm_ns <= due_ns) ||
        (log->alarm_ns != 0 && !pool_withdraw(log->workers, &log->alarm))) {
        return;
    }
    log->alarm = (struct pool_job){ .run = ring_alarm, .arg = log };
    const enum shoal_err rc = due_ns <= rlog__now_ns(log)
                                  ? pool_submit(log->workers, &log->alarm)
                                  : pool_submit_at(log->workers, &log->alarm, due_ns);
    log->alarm_ns = rc == SHOAL_OK ? due_ns : 0; /* else the next event sets it */
}

void rlog__deliver_aside(struct rlog *log)
{
    assert(mutex_is_held(&log->mutex));
    if (!log->closing && !log->delivering && has_news(log)) {
        set_alarm(log, 1);
    }
}

/* --- what the core asks for ------------------------------------------------------------------- */

static void on_written(void *arg, enum shoal_err rc)
{
    struct rlog *log = arg;
    mutex_lock(&log->mutex);
    log->writing = false;
    rlog_core_written(&log->core, rc, rlog__now_ns(log));
    rlog__run(log);
    rlog__deliver(log);
    tell_rested(log);
    mutex_unlock(&log->mutex); /* the last touch: who closes may free all now */
}

static void begin_write(struct rlog *log, const struct log_batch *batch)
{
    assert(mutex_is_held(&log->mutex));
    assert(!log->writing);
    log->batch = *batch;
    log->batch.done = on_written;
    log->batch.arg = log;
    log->writing = true;
    log_store_submit(log->config.store, &log->batch);
}

static enum shoal_err store_members(const struct rlog_config *c, const struct raft_members *m,
                                    struct errbuf *why)
{
    char bytes[RLOG_MEMBERS_BYTES_MAX];
    const size_t len = rlog__encode_members(m, bytes);
    return log_store_set_members(c->store, c->group, slice_make(bytes, len), why);
}

static void apply(struct rlog *log)
{
    const struct rlog_machine *m = log->config.machine;
    struct rlog_applying a;
    struct errbuf why;
    err_clear(&why);
    if (!rlog_core_take(&log->core, &a)) {
        return;
    }
    mutex_unlock(&log->mutex);
    enum shoal_err rc = a.changes_members ? store_members(&log->config, &a.members, &why)
                                          : SHOAL_OK;
    if (rc == SHOAL_OK && a.saves_history) {
        rc = log_history_save(log->config.store, log->config.group, &a.history, &why);
    }
    if (rc == SHOAL_OK) {
        rc = m->apply(m->arg, a.entries, a.len, a.results, &why);
    }
    mutex_lock(&log->mutex);
    rlog_core_applied(&log->core, &a, rc, &why, rlog__now_ns(log));
}

struct log_cutting {
    uint64_t first_index; /* before */
    uint64_t through;
    uint64_t durable;
    struct log_history history;
    struct log_group_state now; /* what is there afterwards, if it was looked at */
    bool is_cut;
};

static enum shoal_err cut_store(const struct rlog_config *c, struct log_cutting *cut,
                                struct errbuf *why)
{
    enum shoal_err rc = c->machine->checkpoint(c->machine->arg, &cut->durable, why);
    if (rc != SHOAL_OK) {
        return err_prefix(why, rc, "checkpoint");
    }
    const uint64_t through = cut->durable < cut->through ? cut->durable : cut->through;
    if (through < cut->first_index) {
        return SHOAL_OK;
    }
    rc = cut->history.len > 0 ? log_history_save(c->store, c->group, &cut->history, why) : SHOAL_OK;
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = log_store_cut(c->store, c->group, through, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = log_store_load(c->store, c->group, cut->durable, &cut->now, why);
    cut->is_cut = rc == SHOAL_OK;
    return rc;
}

static void cut(struct rlog *log, const struct rlog_todo *todo)
{
    struct log_cutting cut = { .first_index = log->core.first_index,
                               .through = todo->cut_through,
                               .history = log->core.history };
    struct errbuf why;
    err_clear(&why);
    mutex_unlock(&log->mutex);
    const enum shoal_err rc = cut_store(&log->config, &cut, &why);
    mutex_lock(&log->mutex);
    rlog_core_cut(&log->core, rc, &why, cut.is_cut ? &cut.now : NULL, cut.durable,
                  rlog__now_ns(log));
}

/* The log's new beginning comes first: rlog_open brings the state after it, should this end in
 * between. */
static enum shoal_err restore_store(const struct rlog_config *c, uint64_t applied,
                                    const struct rlog_todo *todo, struct errbuf *why)
{
    char members[RLOG_MEMBERS_BYTES_MAX];
    const struct raft_snapshot *s = &todo->snapshot;
    const struct log_restored restored = {
        .applied = applied,
        .index = s->index,
        .term = s->term,
        .hard_state = todo->hard_state,
        .members = slice_make(members, rlog__encode_members(&s->members, members)),
    };
    const enum shoal_err rc = log_store_restore(c->store, c->group, &restored, why);
    return rc != SHOAL_OK ? rc : c->machine->restore(c->machine->arg, s->index, why);
}

static void restore(struct rlog *log, const struct rlog_todo *todo)
{
    const uint64_t applied = log->core.applied;
    struct errbuf why;
    err_clear(&why);
    mutex_unlock(&log->mutex);
    const enum shoal_err rc = restore_store(&log->config, applied, todo, &why);
    mutex_lock(&log->mutex);
    rlog_core_restored(&log->core, rc, &why, rlog__now_ns(log));
}

static void load(struct rlog *log)
{
    const uint64_t applied = log->core.applied;
    struct rlog_stored stored = { .runs = NULL };
    struct errbuf why;
    err_clear(&why);
    mutex_unlock(&log->mutex);
    const enum shoal_err rc = rlog__load_again(&log->config, applied, &stored, &why);
    mutex_lock(&log->mutex);
    rlog_core_loaded(&log->core, rc, &why, &stored, rlog__now_ns(log));
    mem_free(stored.runs);
}

static void force(struct rlog *log, const struct rlog_todo *todo)
{
    const struct rlog_config *c = &log->config;
    const uint64_t applied = log->core.applied;
    char members[RLOG_MEMBERS_BYTES_MAX];
    const size_t len = rlog__encode_members(&todo->members, members);
    struct rlog_stored stored = { .runs = NULL };
    struct errbuf why;
    err_clear(&why);
    mutex_unlock(&log->mutex);
    enum shoal_err rc = log_store_force(c->store, c->group, slice_make(members, len),
                                        &todo->hard_state, &why);
    if (rc == SHOAL_OK) {
        rc = rlog__load_again(c, applied, &stored, &why);
    }
    mutex_lock(&log->mutex);
    rlog_core_forced(&log->core, rc, &why, &stored, rlog__now_ns(log));
    mem_free(stored.runs);
}

static void work_once(struct rlog *log)
{
    const struct rlog_todo todo = log->work;
    log->work.what = RLOG_NOTHING;
    switch (todo.what) {
    case RLOG_APPLY: apply(log); break;
    case RLOG_CUT: cut(log, &todo); break;
    case RLOG_LOAD: load(log); break;
    case RLOG_RESTORE: restore(log, &todo); break;
    case RLOG_FORCE: force(log, &todo); break;
    default: assert(false && "nothing for a worker"); break;
    }
    rlog__run(log);
}

static void submit_worker(struct rlog *log);

static void run_worker(void *arg)
{
    struct rlog *log = arg;
    bool others_wait = false;
    mutex_lock(&log->mutex);
    while (log->work.what != RLOG_NOTHING && !log->closing && !others_wait) {
        work_once(log);
        rlog__deliver(log);
        others_wait = pool_queue_len(log->workers) > 0;
    }
    log->working = false;
    if (log->work.what != RLOG_NOTHING && !log->closing) {
        submit_worker(log);
    }
    tell_rested(log);
    mutex_unlock(&log->mutex);
}

static void submit_worker(struct rlog *log)
{
    assert(mutex_is_held(&log->mutex));
    log->worker = (struct pool_job){ .run = run_worker, .arg = log };
    const enum shoal_err rc = pool_submit(log->workers, &log->worker);
    assert(rc == SHOAL_OK); /* there is a place for each group, until the log store closes */
    log->working = rc == SHOAL_OK;
}

void rlog__run(struct rlog *log)
{
    assert(mutex_is_held(&log->mutex));
    struct rlog_todo todo;
    while (!log->closing && rlog_core_next(&log->core, rlog__now_ns(log), &todo)) {
        switch (todo.what) {
        case RLOG_ANSWER: keep_answers(log, todo.answered); break;
        case RLOG_SEND: keep_messages(log, &todo); break;
        case RLOG_WRITE: begin_write(log, &todo.write); break;
        case RLOG_FETCH: keep_fetch(log, &todo.snapshot); break;
        case RLOG_DESCRIBE:
            log->describe_first = todo.described_first;
            log->to_describe = true;
            log->describing = true;
            break;
        default: log->work = todo; break;
        }
    }
    if (log->closing) {
        return;
    }
    if (log->work.what != RLOG_NOTHING && !log->working) {
        submit_worker(log);
    }
    const uint64_t due_ns = rlog_core_due_ns(&log->core);
    if (due_ns != 0) {
        set_alarm(log, due_ns);
    }
}

enum shoal_err rlog__replay(struct rlog *log, struct errbuf *why)
{
    assert(mutex_is_held(&log->mutex));
    log->working = true; /* this thread is the worker */
    rlog__run(log);
    while (log->work.what == RLOG_APPLY) {
        work_once(log);
    }
    assert(!log->writing); /* a node that was just begun has nothing to write */
    log->working = false;
    const struct rlog_core *c = &log->core;
    if (c->stopped == SHOAL_OK && c->apply_rc != SHOAL_ENOMEM) {
        return SHOAL_OK; /* without room on the disk a worker goes on with it */
    }
    return err_set(why, c->why.code, "%s", c->why.text);
}

/* --- closing ---------------------------------------------------------------------------------- */

void rlog__rest(struct rlog *log)
{
    assert(mutex_is_held(&log->mutex));
    log->closing = true;
    if (log->alarm_ns != 0 && pool_withdraw(log->workers, &log->alarm)) {
        log->alarm_ns = 0;
    }
    if (log->working && pool_withdraw(log->workers, &log->worker)) {
        log->working = false;
    }
    /* Work that the state machine has not been given yet would never end, so it is dropped. */
    log->describing = log->describing && !log->to_describe;
    log->to_describe = false;
    log->fetching = log->fetching && log->fetch_data == NULL;
    mem_free(log->fetch_data);
    log->fetch_data = NULL;
    while (log->writing || log->working || log->delivering || log->fetching || log->describing ||
           log->alarm_ns != 0) {
        cond_wait(&log->rested, &log->mutex);
    }
}
