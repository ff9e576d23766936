/* A shard in this process: every call is a plain function call on the caller's thread, so a
 * laptop's single process pays for no message at all. */
#include "query/channel_local.h"

#include "base/fetch_budget.h"
#include "base/mem.h"
#include "query/channel_ops.h"
#include "shard/shard_batch.h"

#include <assert.h>

struct local {
    struct channel base;
    struct channel_source source;
    uint64_t id;
};

static enum shoal_err local_call(const struct local *l, struct channel_call *call)
{
    struct errbuf *why = &call->result.why;
    uint64_t deadline_ns = call->request.deadline_ns;
    if (channel__timeout_ms(call) == 0) {
        return err_set(why, SHOAL_ETIMEOUT, "the deadline has passed");
    }
    if (call->request.kind == SHARD_INFO &&
        l->source.recall(l->source.arg, l->id, &call->arena, &call->result)) {
        return SHOAL_OK;
    }
    FETCHING_FOR(call->fetch_budget);
    struct shard *shard = NULL;
    void *handle = NULL;
    enum shoal_err rc = l->source.acquire(l->source.arg, l->id, deadline_ns, &handle, &shard, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = l->source.answer != NULL
             ? l->source.answer(handle, &call->request, &call->arena, &call->result)
             : shard_answer(shard, &call->request, &call->arena, &call->result);
    if (l->source.note_use != NULL && call->request.kind != SHARD_INFO) {
        l->source.note_use(handle);
    }
    l->source.release(l->source.arg, handle);
    return rc;
}

static void local_begin(struct channel *ch, struct channel_call *call)
{
    struct channel_group *g = call->waiter->group;
    if (g != NULL) {
        assert(g->len < CHANNEL_GROUP_MAX && (g->len == 0 || g->calls[0]->channel == ch));
        g->calls[g->len++] = call;
        return;
    }
    call->result.rc = local_call((const struct local *)ch, call);
    channel__finish(call);
}

/* An error is that of all calls. The last one has the latest deadline. */
static enum shoal_err answer_together(const struct channel_group *g, struct errbuf *why)
{
    const struct channel_call *last = g->calls[g->len - 1];
    const struct local *l = (const struct local *)last->channel;
    struct shard_job jobs[CHANNEL_GROUP_MAX];
    struct shard *shard = NULL;
    void *handle = NULL;
    if (channel__timeout_ms(last) == 0) {
        return err_set(why, SHOAL_ETIMEOUT, "the deadline has passed");
    }
    FETCHING_FOR(last->fetch_budget);
    TRY(l->source.acquire(l->source.arg, l->id, last->request.deadline_ns, &handle, &shard, why));
    for (size_t i = 0; i < g->len; i++) {
        struct channel_call *call = g->calls[i];
        jobs[i] = (struct shard_job){ &call->request, &call->arena, &call->result };
    }
    if (l->source.answer_all != NULL) {
        l->source.answer_all(handle, jobs, g->len);
    } else {
        shard_answer_all(shard, jobs, g->len);
    }
    if (l->source.note_use != NULL) {
        l->source.note_use(handle);
    }
    l->source.release(l->source.arg, handle);
    return SHOAL_OK;
}

void channel_group_answer(struct channel_group *g)
{
    struct errbuf why = { 0 };
    if (g->len == 0) {
        return;
    }
    channel__count_local_reads(1);
    const enum shoal_err rc = answer_together(g, &why);
    channel__count_local_reads(-1);
    for (size_t i = 0; i < g->len; i++) {
        if (rc != SHOAL_OK) {
            g->calls[i]->result.rc = rc;
            g->calls[i]->result.why = why;
        }
        channel__finish(g->calls[i]);
    }
}

static void local_free(struct channel *ch)
{
    const struct channel_source *source = &((struct local *)ch)->source;
    if (source->free != NULL) {
        source->free(source->arg);
    }
    mem_free(ch);
}

static const struct channel_ops local_ops = {
    .is_remote = false,
    .begin = local_begin,
    .read = NULL, /* a local call has no reply to read */
    .free = local_free,
};

enum shoal_err channel_local_new(const struct channel_source *source, uint64_t shard,
                                 struct channel **out)
{
    *out = NULL;
    assert(source->acquire != NULL && source->release != NULL && source->recall != NULL);
    struct local *l = mem_calloc(1, sizeof(*l));
    if (l == NULL) {
        return SHOAL_ENOMEM;
    }
    l->base.ops = &local_ops;
    l->source = *source;
    l->id = shard;
    *out = &l->base;
    return SHOAL_OK;
}
