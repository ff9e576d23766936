#include "shard/shard_attachments.h"

#include "base/log.h"
#include "shard/shard_private.h"
#include "shard/store/store_wipe.h"

/* A conversion leaves this much of the disk to writes. LMDB keeps the pages that it frees. */
#define SPARE_BYTES ((int64_t)128 << 20)
#define SCRUB_STEP_BYTES (1U << 20)

/* A failure leaves zeros. Whoever reads or writes the state next meets it too, and reports it. */
static struct attachment_stats stats_of(const struct shard *s)
{
    struct attachment_stats stats;
    (void)state_attachments_stats(s->state, &stats, NULL);
    return stats;
}

uint64_t shard__attachments_bytes(struct shard *s)
{
    return stats_of(s).file_bytes;
}

void shard__attachments_pin(struct shard *s)
{
    atomic_fetch_add(&s->attachments.readers, 1);
}

void shard__attachments_unpin(struct shard *s)
{
    atomic_fetch_sub(&s->attachments.readers, 1);
    shard__attachments_wake(s);
}

/* --- in the background ------------------------------------------------------------------------ */

void shard__attachments_open(struct shard *s)
{
    atomic_store(&s->attachments.is_converting, stats_of(s).has_any);
    shard__attachments_wake(s);
}

void shard__attachments_wake(struct shard *s)
{
    const struct attachment_upkeep *u = &s->attachments;
    if (atomic_load(&u->is_converting) || (atomic_load(&u->readers) == 0 && stats_of(s).has_dead)) {
        builder_want_trim(&s->builder);
        builder_wake(&s->builder);
    }
}

static void convert_one(struct shard *s)
{
    struct errbuf why = { 0 };
    int64_t room = 0;
    enum shoal_err rc = build_budget_disk_room(s->config.budget, s->config.disk, s->dir, &room,
                                               &why);
    if (rc == SHOAL_OK) {
        rc = state_attachment_convert(s->state, &s->attachments.converting, room - SPARE_BYTES,
                                      &why);
    }
    if (shard__note_damage(s, rc, &why) != SHOAL_OK) {
        atomic_store(&s->attachments.is_converting, false);
    }
    if (rc != SHOAL_OK && rc != SHOAL_ENOTFOUND) {
        log_warn("originals stay in state.mdb until the shard is next opened",
                 LOG_U64("shard", s->config.id), LOG_ERR(rc, &why));
    }
}

void shard__attachments_tidy(struct shard *s)
{
    struct errbuf why = { 0 };
    if (atomic_load(&s->attachments.is_converting)) {
        convert_one(s);
    }
    const enum shoal_err rc = state_attachments_sweep(s->state, &s->attachments.readers, &why);
    if (rc == SHOAL_OK) {
        shard__attachments_wake(s);
    } else {
        log_warn("the files of deleted originals stay until the next write",
                 LOG_U64("shard", s->config.id), LOG_ERR(rc, &why));
    }
}

/* A round that has met damage is not noted in state.mdb, so that a restart finds it again. */
size_t shard__attachments_scrub(void *arg, uint64_t every_ms)
{
    struct shard *s = arg;
    struct attachment_upkeep *u = &s->attachments;
    const struct attachment_stats stats = stats_of(s);
    const uint64_t now_ms = clock_wall_ns(s->config.clock) / 1000000U;
    const uint64_t last_ms = u->scrubbed_ms != 0 ? u->scrubbed_ms : stats.scrubbed_ms;
    if (stats.file_bytes == 0 || (last_ms + every_ms > now_ms && last_ms <= now_ms + every_ms)) {
        return 0;
    }
    struct errbuf why = { 0 };
    struct store_txn *txn = NULL;
    uint64_t bytes = 0;
    shard__attachments_pin(s);
    enum shoal_err rc = store_read_begin(state_store(s->state), &txn, &why);
    while (rc == SHOAL_OK && bytes < SCRUB_STEP_BYTES) {
        rc = state_attachment_check(s->state, txn, &u->scrubbing, &bytes, &why);
    }
    store_read_end(txn);
    shard__attachments_unpin(s);
    metric_add(s->metrics.scrub_bytes, bytes);
    if (rc == SHOAL_OK) {
        return (size_t)bytes;
    }
    u->scrubbing = (struct attachment_cursor){ .len = 0 };
    u->scrubbed_ms = now_ms;
    metric_add(s->metrics.scrub_damaged, shard__note_damage(s, rc, &why) == SHOAL_ECORRUPT);
    rc = rc == SHOAL_ENOTFOUND ? state_attachments_set_scrubbed(s->state, now_ms, &why) : rc;
    if (rc != SHOAL_OK) {
        log_warn("the originals were not all scrubbed", LOG_U64("shard", s->config.id),
                 LOG_ERR(rc, &why));
    }
    return 0;
}

/* --- erasure ---------------------------------------------------------------------------------- */

bool shard_attachments_have_dead(struct shard *s)
{
    struct attachment_stats stats;
    bool has_strays = false;
    struct generation *inside = shard__enter(s);
    const bool is_clean = state_attachments_stats(s->state, &stats, NULL) == SHOAL_OK &&
                          !stats.has_dead &&
                          state_attachments_find_strays(s->state, false, &has_strays, NULL) ==
                              SHOAL_OK &&
                          !has_strays;
    shard__leave(s, inside);
    return !is_clean;
}

enum shoal_err shard_attachments_erase(struct shard *s, uint64_t deadline_ns, struct errbuf *why)
{
    const struct wipe_wait wait = { s->config.clock, deadline_ns, &s->interrupts_erasure };
    struct attachment_stats stats = { .has_dead = true };
    bool had_strays = false;
    generation_unref(shard__enter(s));
    enum shoal_err rc = state_attachments_find_strays(s->state, true, &had_strays, why);
    for (unsigned polls = 1; rc == SHOAL_OK && stats.has_dead; polls++) {
        rc = state_attachments_sweep(s->state, &s->attachments.readers, why);
        rc = rc != SHOAL_OK ? rc : state_attachments_stats(s->state, &stats, why);
        if (rc == SHOAL_OK && stats.has_dead) {
            rc = polls < WIPE_READER_POLLS
                     ? wipe_pause(&wait, WIPE_POLL_MS, why)
                     : err_set(why, SHOAL_EBUSY, "a snapshot still reads a deleted original");
        }
    }
    shard__leave(s, NULL);
    return rc;
}
