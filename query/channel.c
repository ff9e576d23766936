#include "query/channel.h"

#include "base/mem.h"
#include "base/pool_wait.h"
#include "query/channel_ops.h"
#include "query/channel_round.h"

#include <assert.h>
#include <string.h>

/* What a call is expected to take before there was one of its kind. */
#define UNKNOWN_US 1000u
/* An election takes a second or two. */
#define ASK_AGAIN_NS UINT64_C(20000000)

static atomic_uint local_reads;

unsigned channel__local_reads(void)
{
    return atomic_load(&local_reads);
}

void channel__count_local_reads(int change)
{
    atomic_fetch_add(&local_reads, (unsigned)change);
}

unsigned channel__idle_cores(void)
{
    const unsigned taken = 1 + channel__local_reads();
    const unsigned cores = channel_rounds_are_crowded() ? 0 : thread_cores();
    return cores > taken ? cores - taken : 0;
}

void channel_free(struct channel *ch)
{
    if (ch != NULL) {
        ch->ops->free(ch);
    }
}

bool channel_is_remote(const struct channel *ch)
{
    return ch->ops->is_remote;
}

bool channel_is_silent(const struct channel *ch)
{
    return ch->ops->is_silent != NULL && ch->ops->is_silent(ch);
}

static void init(struct channel *ch, const struct clock *clock, const struct shard_request *request,
                 struct channel_call *call)
{
    assert(clock != NULL && request != NULL);
    memset(call, 0, sizeof(*call));
    call->channel = ch;
    call->is_remote = ch->ops->is_remote;
    call->clock = clock;
    call->request = *request;
    call->waiter = call;
    call->together = 1;
    arena_init(&call->arena, CHANNEL_ARENA_MAX);
    mutex_init(&call->mutex);
    cond_init(&call->cond);
}

void channel__prepare_in(struct channel *ch, const struct clock *clock,
                         const struct shard_request *request, struct channel_round *round,
                         struct channel_call *call)
{
    init(ch, clock, request, call);
    call->round = round;
    if (round != NULL) {
        call->lead = round->lead;
        call->together = round->together;
    }
    if (ch->ops->prepare != NULL) {
        ch->ops->prepare(call);
    }
}

void channel_prepare(struct channel *ch, const struct clock *clock,
                     const struct shard_request *request, struct channel_call *call)
{
    channel__prepare_in(ch, clock, request, NULL, call);
}

void channel_refuse(struct channel *ch, const struct clock *clock,
                    const struct shard_request *request, enum shoal_err rc,
                    struct channel_call *call)
{
    assert(rc != SHOAL_OK);
    init(ch, clock, request, call);
    call->refused = rc;
}

void channel_start(struct channel_call *call)
{
    assert(!call->begun);
    call->begun = true;
    call->begun_ns = clock_mono_ns(call->clock);
    if (call->refused != SHOAL_OK) {
        call->result.rc = call->refused;
        channel__finish(call);
        return;
    }
    if (call->is_remote || call->waiter != call || call->request.kind == SHARD_WRITE) {
        call->channel->ops->begin(call->channel, call);
        return;
    }
    channel__count_local_reads(1);
    call->channel->ops->begin(call->channel, call);
    channel__count_local_reads(-1);
}

void channel_begin(struct channel *ch, const struct clock *clock,
                   const struct shard_request *request, struct channel_call *call)
{
    channel_prepare(ch, clock, request, call);
    channel_start(call);
}

void channel__begin_for(struct channel *ch, struct channel_call *by, struct channel_call *call)
{
    channel_prepare(ch, by->clock, &by->request, call);
    call->waiter = by;
    call->together = by->together;
    channel_start(call);
}

void channel__finish(struct channel_call *call)
{
    struct channel_call *waiter = call->waiter;
    mutex_lock(&waiter->mutex);
    assert(!call->done);
    call->result.took_ns = clock_mono_ns(call->clock) - call->begun_ns;
    const uint64_t us = call->result.took_ns / call->together / 1000 + 1;
    atomic_store_explicit(&call->channel->took_us[call->request.kind],
                          us < UINT32_MAX ? (unsigned)us : UINT32_MAX, memory_order_relaxed);
    call->done = true;
    /* Signalled under the lock: the waiter may release the call as soon as it can take it. */
    cond_signal(&waiter->cond);
    mutex_unlock(&waiter->mutex);
}

unsigned channel__expected_us(const struct channel *ch, enum shard_request_kind kind)
{
    const unsigned us = atomic_load_explicit(&ch->took_us[kind], memory_order_relaxed);
    return us > 0 ? us : UNKNOWN_US;
}

void channel_wait(struct channel_call *call)
{
    assert(call->begun);
    if (call->channel->ops->wait != NULL && call->refused == SHOAL_OK) {
        call->channel->ops->wait(call);
    }
    mutex_lock(&call->waiter->mutex);
    while (!call->done) {
        POOL_WAITING();
        cond_wait(&call->waiter->cond, &call->waiter->mutex);
    }
    mutex_unlock(&call->waiter->mutex);
    channel__take(call);
}

void channel__take(struct channel_call *call)
{
    struct shard_answer *r = &call->result;
    if (r->rc == SHOAL_OK && call->reply != NULL) {
        r->rc = call->channel->ops->read(call);
    }
    assert(r->rc == SHOAL_OK || r->len == 0);
}

void channel_call_release(struct channel_call *call)
{
    if (!call->begun) {
        return;
    }
    if (call->channel->ops->release != NULL && call->refused == SHOAL_OK) {
        call->channel->ops->release(call);
    }
    transport_reply_free(call->reply);
    arena_release(&call->arena);
    cond_release(&call->cond);
    mutex_release(&call->mutex);
    call->begun = false;
}

void channel__pause(const struct channel_call *call)
{
    const uint64_t again_ns = clock_mono_ns(call->clock) + ASK_AGAIN_NS;
    POOL_WAITING();
    clock_pause_until(call->clock,
                      again_ns < call->request.deadline_ns ? again_ns : call->request.deadline_ns);
}

uint32_t channel__timeout_ms(const struct channel_call *call)
{
    const uint64_t deadline_ns = call->request.deadline_ns;
    const uint64_t now = clock_mono_ns(call->clock);
    if (now >= deadline_ns) {
        return 0;
    }
    uint64_t ms = (deadline_ns - now + 999999) / 1000000;
    return ms > UINT32_MAX ? UINT32_MAX : (uint32_t)ms;
}
