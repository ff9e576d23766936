#include "shard/segment/remote_round.h"

#include "base/array.h"
#include "base/mem.h"
#include "base/work.h"
#include "index/ranged_lists.h"

#define RUNS_MAX 65536U
#define RUN_ALIGN 16U
/* To compare so many bytes takes about one step of a work meter. */
#define STEP_BYTES 16U

static size_t room_for(const struct remote_run *run)
{
    return ((run->len * run->item_bytes) + RUN_ALIGN - 1) / RUN_ALIGN * RUN_ALIGN;
}

enum shoal_err remote_round_add(struct remote_round *r, struct remote_run run, struct errbuf *why)
{
    if (r->len == RUNS_MAX || r->bytes + room_for(&run) > REMOTE_ROUND_BYTES) {
        TRY(remote_round_fetch(r, why));
    }
    TRY(ARRAY_PUSH(NULL, r->runs, r->len, &r->cap, run));
    r->bytes += room_for(&run);
    return SHOAL_OK;
}

enum shoal_err remote_round_fetch(struct remote_round *r, struct errbuf *why)
{
    const size_t len = r->len;
    if (len == 0) {
        return SHOAL_OK;
    }
    SCOPED(mem_free) char *bytes = mem_aligned(r->bytes + RANGED_ENTRIES_PAD);
    SCOPED(mem_free) struct pack_range *ranges = mem_array(len, sizeof(*ranges));
    TRY_ALLOC(bytes);
    TRY_ALLOC(ranges);
    char *at = bytes;
    for (size_t i = 0; i < len; i++) {
        const struct remote_run *run = &r->runs[i];
        ranges[i] = (struct pack_range){ run->stream, (uint64_t)run->first * run->item_bytes,
                                         run->len * run->item_bytes, at };
        at += room_for(run);
    }
    r->len = 0;
    r->bytes = 0;
    TRY(sealed_reader_read(r->reader, ranges, len, r->use, why));
    for (size_t i = 0; i < len; i++) {
        TRY(work_spend(ranges[i].len / STEP_BYTES)
                ? r->runs[i].take(&r->runs[i], ranges[i].out, why)
                : work_status(why));
    }
    return SHOAL_OK;
}

void remote_round_release(struct remote_round *r)
{
    mem_free(TAKE(r->runs));
}
