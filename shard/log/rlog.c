/* Opening and closing a group, and what any thread may call. rlog_shell.h says where the rest is.
 */
#include "shard/log/rlog_shell.h"

#include "base/mem.h"
#include "base/pool_wait.h"

#include <assert.h>
#include <inttypes.h>
#include <stdatomic.h>
#include <string.h>

#define TICK_MS 100u
#define LOG_BYTES_KEEP (64u << 20)
/* An append message holds one entry, or several of 1 MiB together, and little else. */
#define MESSAGE_BYTES_MAX (RLOG_ENTRY_MAX + (2u << 20))

/* --- open and close --------------------------------------------------------------------------- */

static struct rlog *rlog_new(const struct rlog_config *config)
{
    struct rlog *log = mem_calloc(1, sizeof(*log));
    if (log == NULL) {
        return NULL;
    }
    log->config = *config;
    log->config.voters = NULL; /* borrowed during the opening only */
    log->config.voters_len = 0;
    log->workers = log_store_workers(config->store);
    log->clock = log_store_clock(config->store);
    log->answered_end = &log->answered;
    log->letters_end = &log->letters;
    mutex_init(&log->mutex);
    cond_init(&log->rested);
    return log;
}

static enum shoal_err open_core(struct rlog *log, const struct rlog_config *config,
                                struct errbuf *why)
{
    struct rlog_core_config core = {
        .group = config->group,
        .node = config->node,
        .applied = config->machine->applied_index(config->machine->arg),
        .tick_ns = (config->tick_ms == 0 ? TICK_MS : config->tick_ms) * UINT64_C(1000000),
        .log_bytes_keep = config->log_bytes_keep == 0 ? LOG_BYTES_KEEP : config->log_bytes_keep,
        .seed = rand_u64(config->rand),
        .sends_state = config->machine->describe != NULL,
        .read = rlog__read,
        .read_arg = log,
        .link_epoch = config->link_epoch,
        .link_arg = config->send_arg,
    };
    struct rlog_stored stored = { .runs = NULL };
    enum shoal_err rc = rlog__load(config, &core, &stored, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = rlog_core_init(&log->core, &core, &stored, why);
done:
    mem_free(stored.runs);
    return rc;
}

/* Brings the machine up to what is committed before anything new is written. */
static enum shoal_err start(struct rlog *log, struct errbuf *why)
{
    mutex_lock(&log->mutex);
    const enum shoal_err rc = rlog__replay(log, why);
    if (rc == SHOAL_OK) {
        rlog_core_start(&log->core, rlog__now_ns(log));
        rlog__run(log);
    }
    rlog__deliver(log);
    mutex_unlock(&log->mutex);
    return rc;
}

enum shoal_err rlog_open(const struct rlog_config *config, struct rlog **out, struct errbuf *why)
{
    *out = NULL;
    if (config->group == 0 || config->node == 0 || config->store == NULL ||
        config->machine == NULL || config->rand == NULL) {
        return err_set(why, SHOAL_EINVAL,
                       "a group needs its number, node, store, machine and randomness");
    }
    struct rlog *log = rlog_new(config);
    if (log == NULL) {
        return SHOAL_ENOMEM;
    }
    enum shoal_err rc = open_core(log, config, why);
    if (rc != SHOAL_OK) {
        goto fail;
    }
    rc = start(log, why);
    if (rc != SHOAL_OK) {
        goto fail;
    }
    *out = log;
    return SHOAL_OK;
fail:
    rlog_close(log);
    return rc;
}

void rlog_close(struct rlog *log)
{
    if (log == NULL) {
        return;
    }
    struct rlog_todo todo;
    mutex_lock(&log->mutex);
    rlog__rest(log);
    rlog_core_stop(&log->core, SHOAL_ECANCELED);
    if (rlog_core_next(&log->core, rlog__now_ns(log), &todo)) {
        *log->answered_end = todo.answered;
    }
    rlog__deliver(log);
    mutex_unlock(&log->mutex);
    rlog_core_release(&log->core);
    cond_release(&log->rested);
    mutex_release(&log->mutex);
    mem_free(log);
}

/* --- proposals -------------------------------------------------------------------------------- */

static struct rlog_item *item_new(struct slice data)
{
    size_t bytes = 0;
    struct rlog_item *item = size_add(sizeof(*item), data.len, &bytes) ? mem_alloc(bytes) : NULL;
    if (item == NULL) {
        return NULL;
    }
    *item = (struct rlog_item){ .p = { .data = slice_make(item->data, data.len) } };
    if (data.len > 0) {
        memcpy(item->data, data.data, data.len);
    }
    return item;
}

typedef enum shoal_err core_call(struct rlog_core *c, struct rlog_proposal *p, uint64_t now_ns);

/* Hands a proposal or a read to the core. */
static enum shoal_err hand_over(struct rlog *log, struct rlog_item *item, core_call *call)
{
    mutex_lock(&log->mutex);
    const enum shoal_err rc = log->closing ? SHOAL_ECANCELED
                                           : call(&log->core, &item->p, rlog__now_ns(log));
    rlog__run(log);
    rlog__deliver(log);
    mutex_unlock(&log->mutex);
    if (rc != SHOAL_OK) {
        mem_free(item);
    }
    return rc;
}

static enum shoal_err propose(struct rlog *log, struct slice data, enum rlog_until until,
                              rlog_done *done, void *arg, _Atomic uint64_t *committed)
{
    if (data.len > RLOG_ENTRY_MAX) {
        return SHOAL_ETOOBIG;
    }
    struct rlog_item *item = item_new(data);
    if (item == NULL) {
        return SHOAL_ENOMEM;
    }
    item->p.until = until;
    item->p.committed = committed;
    item->done = done;
    item->arg = arg;
    return hand_over(log, item, rlog_core_propose);
}

enum shoal_err rlog_propose(struct rlog *log, struct slice data, enum rlog_until until,
                            rlog_done *done, void *arg)
{
    return propose(log, data, until, done, arg, NULL);
}

/* Belongs to two: who waits, and the callback. The last one frees it. */
struct waiting {
    struct mutex mutex;
    struct cond answered;
    bool is_answered;
    enum shoal_err rc;
    uint64_t index;
    struct rlog_result result;
    _Atomic uint64_t committed; /* the entry's index, as soon as it is */
    _Atomic int owners;
};

static struct waiting *waiting_new(void)
{
    struct waiting *w = mem_calloc(1, sizeof(*w));
    if (w != NULL) {
        mutex_init(&w->mutex);
        cond_init(&w->answered);
        atomic_init(&w->owners, 2);
    }
    return w;
}

static void waiting_leave(struct waiting *w)
{
    if (atomic_fetch_sub(&w->owners, 1) == 1) {
        cond_release(&w->answered);
        mutex_release(&w->mutex);
        mem_free(w);
    }
}

static void waiting_answer(void *arg, enum shoal_err rc, uint64_t index,
                           const struct rlog_result *result)
{
    struct waiting *w = arg;
    mutex_lock(&w->mutex);
    w->is_answered = true;
    w->rc = rc;
    w->index = index;
    if (result != NULL) {
        w->result = *result;
    }
    cond_signal(&w->answered);
    mutex_unlock(&w->mutex);
    waiting_leave(w);
}

static enum shoal_err waiting_result(struct waiting *w, const struct clock *clock,
                                     uint64_t deadline_ns, uint64_t *index,
                                     struct rlog_result *result, struct errbuf *why)
{
    mutex_lock(&w->mutex);
    bool in_time = true;
    while (!w->is_answered && in_time) {
        POOL_WAITING();
        in_time = clock_wait_until(clock, &w->answered, &w->mutex, deadline_ns);
    }
    const bool is_answered = w->is_answered;
    mutex_unlock(&w->mutex);
    if (!is_answered) {
        *index = atomic_load(&w->committed);
        return SHOAL_ETIMEOUT;
    }
    if (w->rc != SHOAL_OK) { /* after the answer nobody writes here */
        return w->rc;
    }
    *index = w->index;
    *result = w->result;
    return result->rc == SHOAL_OK
               ? SHOAL_OK
               : err_set(why, result->rc, "%s",
                         result->text[0] == '\0' ? err_text(result->rc) : result->text);
}

static bool disk_hangs(struct rlog *log)
{
    mutex_lock(&log->mutex);
    const bool hangs = rlog_core_hangs(&log->core, rlog__now_ns(log));
    mutex_unlock(&log->mutex);
    return hangs;
}

/* Waits for the answer to a request, and lets go of `w`. `begun` is what handing the request over
 * returned. */
static enum shoal_err await_answer(struct rlog *log, struct waiting *w, enum shoal_err begun,
                                   uint64_t deadline_ns, uint64_t *index,
                                   struct rlog_result *result, struct errbuf *why)
{
    enum shoal_err rc = begun;
    if (rc != SHOAL_OK) {
        waiting_leave(w); /* There is no callback to do so. */
    } else {
        rc = waiting_result(w, log->clock, deadline_ns, index, result, why);
    }
    waiting_leave(w);
    return rc;
}

enum shoal_err rlog_propose_wait(struct rlog *log, struct slice data, enum rlog_until until,
                                 uint64_t deadline_ns, uint64_t *index, struct rlog_result *result,
                                 struct errbuf *why)
{
    *index = 0;
    *result = (struct rlog_result){ .rc = SHOAL_OK };
    struct waiting *w = waiting_new();
    if (w == NULL) {
        return SHOAL_ENOMEM;
    }
    enum shoal_err rc = propose(log, data, until, waiting_answer, w, &w->committed);
    rc = await_answer(log, w, rc, deadline_ns, index, result, why);
    if (rc == SHOAL_EBUSY && disk_hangs(log)) {
        return err_set(why, rc, "the disk of the log has not answered for %u s; repeat later",
                       RLOG_HANG_MS / 1000);
    }
    if (rc == SHOAL_EFULL && result->rc == SHOAL_OK) { /* not the state machine's own refusal */
        return err_set(why, rc, "the log of group %" PRIu64 " has no room on its disk; make room",
                       log->config.group);
    }
    return rc;
}

/* --- reads, members, messages ----------------------------------------------------------------- */

enum shoal_err rlog_read(struct rlog *log, rlog_done *done, void *arg)
{
    struct rlog_item *item = item_new(slice_make(NULL, 0));
    if (item == NULL) {
        return SHOAL_ENOMEM;
    }
    item->p.until = RLOG_COMMITTED;
    item->done = done;
    item->arg = arg;
    return hand_over(log, item, rlog_core_read);
}

enum shoal_err rlog_read_wait(struct rlog *log, uint64_t deadline_ns, struct errbuf *why)
{
    struct waiting *w = waiting_new();
    if (w == NULL) {
        return SHOAL_ENOMEM;
    }
    uint64_t index = 0;
    struct rlog_result result = { .rc = SHOAL_OK };
    const enum shoal_err rc = rlog_read(log, waiting_answer, w);
    return await_answer(log, w, rc, deadline_ns, &index, &result, why);
}

enum shoal_err rlog_set_members(struct rlog *log, const uint64_t *voters, size_t voters_len,
                                const uint64_t *learners, size_t learners_len)
{
    struct raft_members wanted = { .voters = { .len = voters_len },
                                   .learners = { .len = learners_len } };
    if (voters_len == 0 || voters_len > RAFT_MEMBERS_MAX || learners_len > RAFT_MEMBERS_MAX) {
        return SHOAL_EINVAL;
    }
    memcpy(wanted.voters.ids, voters, voters_len * sizeof(*voters));
    if (learners_len > 0) {
        memcpy(wanted.learners.ids, learners, learners_len * sizeof(*learners));
    }
    mutex_lock(&log->mutex);
    const enum shoal_err rc = log->closing ? SHOAL_ECANCELED
                                           : rlog_core_set_members(&log->core, &wanted);
    rlog__run(log);
    rlog__deliver(log);
    mutex_unlock(&log->mutex);
    return rc;
}

static enum shoal_err begin_force(struct rlog *log, uint64_t former_max, struct waiting *w)
{
    struct rlog_item *item = item_new(slice_make(NULL, 0));
    if (item == NULL) {
        return SHOAL_ENOMEM;
    }
    item->p.until = RLOG_COMMITTED;
    item->done = waiting_answer;
    item->arg = w;
    mutex_lock(&log->mutex);
    const enum shoal_err rc = log->closing ? SHOAL_ECANCELED
                                           : rlog_core_force_alone(&log->core, former_max, &item->p,
                                                                   rlog__now_ns(log));
    rlog__run(log);
    rlog__deliver(log);
    mutex_unlock(&log->mutex);
    if (rc != SHOAL_OK) {
        mem_free(item);
    }
    return rc;
}

enum shoal_err rlog_force_alone(struct rlog *log, uint64_t former_max, uint64_t deadline_ns,
                                struct errbuf *why)
{
    struct waiting *w = waiting_new();
    if (w == NULL) {
        return SHOAL_ENOMEM;
    }
    uint64_t index = 0;
    struct rlog_result result = { .rc = SHOAL_OK };
    enum shoal_err rc = begin_force(log, former_max, w);
    rc = await_answer(log, w, rc, deadline_ns, &index, &result, why);
    return rc == SHOAL_OK ? rc
                          : err_set(why, rc, "group %" PRIu64 " does not go on alone yet: %s",
                                    log->config.group, err_text(rc));
}

bool rlog_resign(struct rlog *log, const uint64_t *heirs, size_t len)
{
    mutex_lock(&log->mutex);
    const bool is_under_way = !log->closing && rlog_core_resign(&log->core, heirs, len);
    rlog__run(log);
    rlog__deliver(log);
    mutex_unlock(&log->mutex);
    return is_under_way;
}

enum shoal_err rlog_receive(struct rlog *log, struct slice message)
{
    if (message.len > MESSAGE_BYTES_MAX) {
        return SHOAL_ETOOBIG;
    }
    mutex_lock(&log->mutex);
    const enum shoal_err rc = log->closing ? SHOAL_ECANCELED
                                           : rlog_core_receive(&log->core, message);
    rlog__run(log);
    rlog__deliver_aside(log);
    mutex_unlock(&log->mutex);
    return rc;
}

void rlog_check_links(struct rlog *log)
{
    mutex_lock(&log->mutex);
    rlog_core_check_links(&log->core);
    rlog__run(log);
    rlog__deliver(log);
    mutex_unlock(&log->mutex);
}

struct rlog_dispute rlog_dispute(struct rlog *log)
{
    mutex_lock(&log->mutex);
    const struct rlog_dispute dispute = rlog_core_dispute(&log->core);
    mutex_unlock(&log->mutex);
    return dispute;
}

enum rlog_contact rlog_contact(struct rlog *log)
{
    mutex_lock(&log->mutex);
    const enum rlog_contact contact = rlog_core_contact(&log->core);
    mutex_unlock(&log->mutex);
    return contact;
}

void rlog_status(struct rlog *log, struct rlog_status *out)
{
    mutex_lock(&log->mutex);
    rlog_core_status(&log->core, out);
    mutex_unlock(&log->mutex);
}
