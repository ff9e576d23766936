/* A shard with several replicas, each behind a channel of its own. What concerns the files of each
 * is asked of all (channel_each.h), and reads are answered by any (channel_read.h).
 *
 * A write goes to the replica that took the last one. When that does not answer, or says that it
 * does not lead, the next one is asked, on the waiter's thread, until the deadline: one of them
 * will lead, unless the shard is gone. A write may be repeated like this since it carries its
 * operation's id.
 *
 * One whose disk is full may not know that another one leads by now. So all others are asked once,
 * and it once more, before its refusal is the answer. An I/O error is the answer only once all
 * replicas have given one. */
#include "base/mem.h"
#include "query/channel_each.h"
#include "query/channel_read.h"

#include <assert.h>
#include <string.h>

/* A shard that was split is gone too, but its next leader still sends a write on to the parts. */
#define GONE_AFTER_NS UINT64_C(5000000000)

struct replicas {
    struct channel base;
    struct channel_readers readers;
    bool (*is_gone)(void *arg, uint64_t shard);
    void *arg;
    struct channel *list[];
};

/* --- writes ----------------------------------------------------------------------------------- */

struct replica_write {
    struct channel_call call;
    size_t at;
    size_t asked;
    uint64_t refused_ns; /* It was first refused then; 0: not yet. */
    replica_set full;    /* those that had no room */
    replica_set broken;  /* those whose disks have failed */
};

/* Passes over replicas that would not answer anyway, while there are others. */
static void ask(const struct replicas *r, struct channel_call *call)
{
    const size_t len = r->readers.len;
    struct replica_write *w = call->own;
    for (size_t i = 1; i < len && channel_is_silent(r->list[w->at]); i++) {
        w->at = (w->at + 1) % len;
    }
    w->asked++;
    channel_begin(r->list[w->at], call->clock, &call->request, &w->call);
}

static void begin_write(const struct replicas *r, struct channel_call *call)
{
    struct replica_write *w = arena_alloc(&call->arena, sizeof(*w));
    if (w == NULL) {
        call->result.rc = SHOAL_ENOMEM;
        channel__finish(call);
        return;
    }
    memset(w, 0, sizeof(*w));
    w->at = call->way;
    call->own = w;
    ask(r, call);
}

static bool is_in_vain(const struct replicas *r, struct replica_write *w, uint64_t now_ns)
{
    w->refused_ns = w->refused_ns == 0 ? now_ns : w->refused_ns;
    return now_ns >= w->refused_ns + GONE_AFTER_NS && r->is_gone != NULL &&
           r->is_gone(r->arg, r->readers.shard);
}

static bool ask_next(const struct replicas *r, struct channel_call *call)
{
    struct replica_write *w = call->own;
    const enum shoal_err rc = w->call.result.rc;
    w->broken |= (replica_set)(rc == SHOAL_EIO) << w->at;
    const bool may_differ = rc == SHOAL_EUNAVAILABLE || rc == SHOAL_ENOTLEADER ||
                            rc == SHOAL_ECANCELED ||
                            (rc == SHOAL_EIO && w->broken != (1U << r->readers.len) - 1) ||
                            (rc == SHOAL_EFULL && (w->full >> w->at & 1) == 0);
    w->full |= (replica_set)(rc == SHOAL_EFULL) << w->at;
    if (!may_differ || channel__timeout_ms(call) == 0 || atomic_load(r->readers.stopping)) {
        return false;
    }
    if (is_in_vain(r, w, clock_mono_ns(call->clock))) {
        err_clear(&w->call.result.why);
        w->call.result.rc = err_set(&w->call.result.why, SHOAL_EUNAVAILABLE,
                                    "it was dropped or replaced meanwhile; repeat the write");
        return false;
    }
    if (w->asked % r->readers.len == 0) {
        channel__pause(call);
    }
    channel_call_release(&w->call);
    w->at = (w->at + 1) % r->readers.len;
    ask(r, call);
    return true;
}

/* Reads by this process see it from now on, as far as it is visible. */
static void remember(struct replicas *r, const struct replica_write *w)
{
    const struct shard_answer *a = &w->call.result;
    const bool is_seen = a->written.visible || a->written.index < a->seen;
    atomic_store(&r->readers.leader, w->at);
    session_see(r->readers.written, r->readers.shard, is_seen ? a->written.index : a->seen, true);
}

static void wait_for_write(struct replicas *r, struct channel_call *call)
{
    struct replica_write *w = call->own;
    if (w == NULL || call->done) {
        return;
    }
    do {
        channel_wait(&w->call);
    } while (ask_next(r, call));
    if (w->call.result.rc == SHOAL_OK) {
        remember(r, w);
    }
    call->result = w->call.result;
    channel__finish(call);
}

static void release_write(struct channel_call *call)
{
    struct replica_write *w = call->own;
    if (w != NULL) {
        channel_call_release(&w->call);
    }
}

/* --- the channel ------------------------------------------------------------------------------ */

static void replicas_prepare(struct channel_call *call)
{
    struct replicas *r = (struct replicas *)call->channel;
    const enum shard_request_kind kind = call->request.kind;
    if (kind == SHARD_WRITE) {
        const size_t leader = atomic_load(&r->readers.leader);
        call->way = leader < r->readers.len ? leader : 0;
        call->is_remote = channel_is_remote(r->list[call->way]);
    } else if (!channel_each__concerns(kind)) {
        channel_read__prepare(&r->readers, call);
    }
}

static void replicas_begin(struct channel *ch, struct channel_call *call)
{
    struct replicas *r = (struct replicas *)ch;
    if (channel_each__concerns(call->request.kind)) {
        channel_each__begin(r->list, r->readers.len, call);
    } else if (call->request.kind == SHARD_WRITE) {
        begin_write(r, call);
    } else {
        channel_read__begin(&r->readers, call);
    }
}

static void replicas_wait(struct channel_call *call)
{
    struct replicas *r = (struct replicas *)call->channel;
    if (channel_each__concerns(call->request.kind)) {
        channel_each__wait(call);
    } else if (call->request.kind == SHARD_WRITE) {
        wait_for_write(r, call);
    } else {
        channel_read__wait(&r->readers, call);
    }
}

static void replicas_release(struct channel_call *call)
{
    if (channel_each__concerns(call->request.kind)) {
        channel_each__release(call);
    } else if (call->request.kind == SHARD_WRITE) {
        release_write(call);
    } else {
        channel_read__release(call);
    }
}

static void replicas_free(struct channel *ch)
{
    struct replicas *r = (struct replicas *)ch;
    for (size_t i = 0; i < r->readers.len; i++) {
        channel_free(r->list[i]);
    }
    mutex_release(&r->readers.mutex);
    mem_free(r);
}

static bool replicas_are_silent(const struct channel *ch)
{
    const struct replicas *r = (const struct replicas *)ch;
    bool silent = true;
    for (size_t i = 0; i < r->readers.len && silent; i++) {
        silent = channel_is_silent(r->list[i]);
    }
    return silent;
}

#define OPS(remote)                                                                  \
    {                                                                                \
        .is_remote = (remote), .prepare = replicas_prepare, .begin = replicas_begin, \
        .wait = replicas_wait, .release = replicas_release, .free = replicas_free,   \
        .is_silent = replicas_are_silent,                                            \
    }
static const struct channel_ops with_local = OPS(false);
static const struct channel_ops all_remote = OPS(true);

enum shoal_err channel_replicas_new(const struct channel_replicas_config *config,
                                    struct channel *const *list, size_t len, struct channel **out)
{
    assert(len > 0 && len <= REPLICA_PICK_MAX);
    *out = NULL;
    struct replicas *r = mem_calloc(1, sizeof(*r) + len * sizeof(r->list[0]));
    if (r == NULL) {
        return SHOAL_ENOMEM;
    }
    size_t own = len;
    for (size_t i = 0; i < len; i++) {
        r->list[i] = list[i];
        own = channel_is_remote(list[i]) ? own : i;
    }
    r->base.ops = own < len ? &with_local : &all_remote;
    r->is_gone = config->is_gone;
    r->arg = config->arg;
    r->readers.list = r->list;
    r->readers.len = len;
    r->readers.shard = config->shard;
    r->readers.coming = config->coming;
    r->readers.written = config->written;
    r->readers.stopping = config->stopping;
    atomic_init(&r->readers.leader, own);
    mutex_init(&r->readers.mutex);
    replica_pick_init(&r->readers.pick, len, own, thread_cores(), rand_u64(config->rand));
    *out = &r->base;
    return SHOAL_OK;
}
