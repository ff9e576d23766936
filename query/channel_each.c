#include "query/channel_each.h"

#include <string.h>

struct each {
    size_t len;
    struct channel_call calls[];
};

bool channel_each__concerns(enum shard_request_kind kind)
{
    return kind == SHARD_INFO || kind == SHARD_OPTIMIZE || kind == SHARD_VERIFY;
}

/* A local channel does its work when the call begins, so the others begin before it. */
void channel_each__begin(struct channel *const *list, size_t len, struct channel_call *call)
{
    struct each *e = arena_alloc(&call->arena, sizeof(*e) + len * sizeof(e->calls[0]));
    if (e == NULL) {
        call->result.rc = SHOAL_ENOMEM;
        channel__finish(call);
        return;
    }
    e->len = len;
    call->own = e;
    for (int local = 0; local <= 1; local++) {
        for (size_t i = 0; i < len; i++) {
            if (channel_is_remote(list[i]) != (local == 1)) {
                channel_begin(list[i], call->clock, &call->request, &e->calls[i]);
            }
        }
    }
}

static void add_info(struct shard_info *sum, const struct shard_info *one)
{
    if (one->trouble[0] != '\0' && (one->status > sum->status || sum->trouble[0] == '\0')) {
        memcpy(sum->trouble, one->trouble, sizeof(sum->trouble));
    }
    sum->status = one->status > sum->status ? one->status : sum->status;
    sum->reads_per_hour += one->reads_per_hour;
    sum->indexed = one->indexed < sum->indexed ? one->indexed : sum->indexed;
    sum->revision = one->revision < sum->revision ? one->revision : sum->revision;
    if (one->pending_rows > sum->pending_rows) {
        sum->pending_rows = one->pending_rows;
    }
    if (one->pending_segments > sum->pending_segments) {
        sum->pending_segments = one->pending_segments;
    }
    if (one->pending_indexes > sum->pending_indexes) {
        sum->pending_indexes = one->pending_indexes;
    }
}

/* Those that do not answer are passed over while there are others. */
static void sum_up(const struct each *e, struct shard_answer *out)
{
    *out = e->calls[0].result;
    for (size_t i = 1; i < e->len; i++) {
        const struct shard_answer *one = &e->calls[i].result;
        if (one->rc == SHOAL_OK &&
            (out->rc != SHOAL_OK || one->info.applied_index > out->info.applied_index)) {
            *out = *one;
        }
    }
    out->info.reads_per_hour = 0;
    for (size_t i = 0; i < e->len && out->rc == SHOAL_OK; i++) {
        if (e->calls[i].result.rc == SHOAL_OK) {
            add_info(&out->info, &e->calls[i].result.info);
        }
    }
}

void channel_each__wait(struct channel_call *call)
{
    struct each *e = call->own;
    if (e == NULL || call->done) {
        return;
    }
    const struct shard_answer *failed = NULL;
    for (size_t i = 0; i < e->len; i++) {
        channel_wait(&e->calls[i]);
        if (failed == NULL && e->calls[i].result.rc != SHOAL_OK) {
            failed = &e->calls[i].result;
        }
    }
    if (call->request.kind == SHARD_INFO) {
        sum_up(e, &call->result);
    } else {
        call->result = failed != NULL ? *failed : e->calls[0].result;
    }
    channel__finish(call);
}

void channel_each__release(struct channel_call *call)
{
    struct each *e = call->own;
    for (size_t i = 0; e != NULL && i < e->len; i++) {
        channel_call_release(&e->calls[i]);
    }
}
