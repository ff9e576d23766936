#include "shard/upkeep/admission.h"

#include "shard/log/rlog.h"

#include <assert.h>
#include <inttypes.h>

/* Others write to the same disk, so no measure of it is good for ever. */
#define LEFT_MAX ((int64_t)1 << 30)
/* With less room than the log may hold in its queue, every write waits until it is applied. */
#define SCARCE_BYTES ((int64_t)RLOG_QUEUE_BYTES_MAX)

void admission_init(struct admission *a, const struct admission_config *config)
{
    *a = (struct admission){ .config = *config };
}

void admission_release(struct admission *a)
{
    assert(atomic_load(&a->under_way) == 0);
    build_budget_count_disk(a->config.budget, -(int64_t)atomic_exchange(&a->disk_counted, 0));
}

bool admission_take(struct admission *a, int64_t cost)
{
    assert(cost > 0);
    if (build_budget_refusal(a->config.budget) != NULL) {
        return false;
    }
    if (atomic_fetch_sub(&a->left, cost) >= cost) {
        return true;
    }
    atomic_fetch_add(&a->left, cost);
    return false;
}

void admission_expire(struct admission *a)
{
    atomic_store(&a->left, 0);
}

static int64_t as_bytes(uint64_t n)
{
    return n > INT64_MAX ? INT64_MAX : (int64_t)n;
}

/* What may still be written; negative when it is too much already. */
static int64_t room_of(const struct admission *a, const struct store_stats *state, int64_t on_disk)
{
    const uint64_t map_max = a->config.map_bytes_max;
    const uint64_t file_max = state->file_bytes_max < map_max ? state->file_bytes_max : map_max;
    const int64_t inside = as_bytes(state->free_bytes);
    const int64_t by_map = as_bytes(file_max) - as_bytes(state->used_bytes) + inside;
    const int64_t by_disk = on_disk / 2 + inside; /* the log writes as much to the same disk */
    const int64_t room = by_map < by_disk ? by_map : by_disk;
    return room - (int64_t)STORE_RESERVE_BYTES - atomic_load(&a->under_way);
}

enum shoal_err admission_measure(struct admission *a, const struct store_stats *state, int64_t cost,
                                 struct errbuf *why)
{
    const struct admission_config *c = &a->config;
    int64_t on_disk = 0;
    assert(cost > 0);
    const char *refusal = build_budget_refusal(c->budget);
    if (refusal != NULL) {
        return err_set(why, SHOAL_EFULL, "%s", refusal);
    }
    const enum shoal_err rc = build_budget_disk_room(c->budget, c->disk, c->dir, &on_disk, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const int64_t room = room_of(a, state, on_disk);
    if (room < cost) {
        return err_set(why, SHOAL_EFULL,
                       "shard %" PRIu64 " has no room for more; delete something, or make room",
                       c->shard);
    }
    const int64_t rest = room - cost;
    atomic_store(&a->scarce, rest < SCARCE_BYTES);
    atomic_store(&a->left, rest / 2 < LEFT_MAX ? rest / 2 : LEFT_MAX);
    return SHOAL_OK;
}

void admission_begin(struct admission *a, int64_t cost)
{
    atomic_fetch_add(&a->under_way, cost);
}

void admission_end(struct admission *a, int64_t cost)
{
    const int64_t before = atomic_fetch_sub(&a->under_way, cost);
    assert(before >= cost);
    (void)before;
}

bool admission_is_scarce(const struct admission *a)
{
    return atomic_load(&a->scarce);
}

void admission_count_disk(struct admission *a, uint64_t bytes)
{
    const uint64_t before = atomic_exchange(&a->disk_counted, bytes);
    build_budget_count_disk(a->config.budget, (int64_t)bytes - (int64_t)before);
}
