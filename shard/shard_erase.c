#include "shard/shard_erase.h"

#include "base/scope.h"
#include "shard/log/log_erase.h"
#include "shard/shard_apply.h"
#include "shard/shard_attachments.h"
#include "shard/upkeep/builder_erase.h"

#include <string.h>

#define LEADER_WAIT_NS (10 * NS_PER_S)

/* --- the note in state.mdb -------------------------------------------------------------------- */

static uint32_t now_s(const struct shard *s)
{
    const uint64_t now = clock_wall_ns(s->config.clock) / NS_PER_S;
    return now > ERASURE_BEGUN ? (uint32_t)now : ERASURE_BEGUN + 1;
}

void applying__note_removal(struct applying *a)
{
    atomic_store_explicit(&a->s->removed_index, a->index, memory_order_relaxed);
    if (a->meta.unerased_s == ERASURE_DONE) {
        a->meta.unerased_s = now_s(a->s);
    }
}

uint32_t shard_unerased_since(struct shard *s)
{
    struct store_txn *txn = NULL;
    struct state_meta meta;
    const bool is_read = store_read_begin(state_store(s->state), &txn, NULL) == SHOAL_OK &&
                         state_meta_get(s->state, txn, &meta, NULL) == SHOAL_OK;
    store_read_end(txn);
    return is_read ? meta.unerased_s : ERASURE_UNKNOWN;
}

struct erasure_note {
    struct shard *s;
    uint64_t through;    /* What was removed up to this log index is erased. */
    uint32_t unerased_s; /* It is noted if anything was removed later. */
    bool has_ended;
};

static enum shoal_err put_note(void *arg, struct store_txn *txn, struct errbuf *why)
{
    const struct erasure_note *n = arg;
    struct state_meta meta;
    TRY(state_meta_get(n->s->state, txn, &meta, why));
    const bool is_done = atomic_load(&n->s->removed_index) <= n->through;
    meta.unerased_s = !n->has_ended ? ERASURE_BEGUN : is_done ? ERASURE_DONE : n->unerased_s;
    return state_meta_put(n->s->state, txn, &meta, why);
}

/* --- the steps -------------------------------------------------------------------------------- */

static bool count_segment_file(void *count, const char *name)
{
    *(size_t *)count += strcmp(name + strspn(name, "0123456789"), ".mdb") == 0;
    return true;
}

/* The file of a replaced segment goes with its last reader. */
static enum shoal_err await_replaced(struct shard *s, const struct wipe_wait *wait,
                                     struct errbuf *why)
{
    const struct disk *disk = s->config.disk;
    for (unsigned polls = 0; polls < WIPE_READER_POLLS; polls++) {
        size_t files = 0;
        struct generation *g = shard__pin(s);
        enum shoal_err rc = disk->list_dir(disk->arg, s->segments_dir, count_segment_file, &files,
                                           why);
        const bool are_gone = files <= g->segments_len;
        generation_unref(g);
        rc = rc == SHOAL_OK && !are_gone ? wipe_pause(wait, WIPE_POLL_MS, why) : rc;
        if (rc != SHOAL_OK || are_gone) {
            return rc;
        }
    }
    return err_set(why, SHOAL_EBUSY, "a snapshot still reads a segment with deleted points");
}

/* The log comes last. If it were cut by attempts that fail, a new replica might never catch up. */
static enum shoal_err erase_text(struct shard *s, uint64_t applied, const struct wipe_wait *wait,
                                 struct errbuf *why)
{
    const uint64_t removed = atomic_load(&s->removed_index);
    TRY(word_upkeep_has_dead(s) ? word_upkeep_compact(s, wait, why) : SHOAL_OK);
    TRY(shard_overlay_flush(s, why));
    TRY(s->config.disk->sync_dir(s->config.disk->arg, s->dir, why)); /* The journal is gone. */
    TRY(state_trim(s->state, why));
    TRY(store_wipe(state_store(s->state), wait, why));
    return rlog_erase(s->rlog, removed != 0 && removed < applied ? removed : applied, wait, why);
}

static enum shoal_err erase(struct shard *s, enum erase_scope scope, const struct wipe_wait *wait,
                            struct errbuf *why)
{
    struct erasure_note note = { .s = s, .unerased_s = now_s(s), .through = shard_applied(s) };
    if (scope == ERASE_SNAPSHOT) {
        return builder_erase(&s->builder, note.through, true, wait, why);
    }
    if (scope == ERASE_TEXT && atomic_load(&s->removed_index) == 0) {
        return SHOAL_OK;
    }
    enum shoal_err rc = shard_attachments_have_dead(s)
                            ? shard_attachments_erase(s, wait->deadline_ns, why)
                            : SHOAL_OK;
    if (rc != SHOAL_OK || scope == ERASE_TEXT) {
        return rc == SHOAL_OK ? erase_text(s, note.through, wait, why) : rc;
    }
    rc = store_write_freeing(state_store(s->state), put_note, &note, why);
    if (rc == SHOAL_OK) {
        rc = builder_erase(&s->builder, note.through, scope == ERASE_ASKED, wait, why);
    }
    rc = rc == SHOAL_OK ? await_replaced(s, wait, why) : rc;
    rc = rc == SHOAL_OK ? erase_text(s, note.through, wait, why) : rc;
    note.has_ended = true;
    return rc == SHOAL_OK ? store_write_freeing(state_store(s->state), put_note, &note, why) : rc;
}

static enum shoal_err catch_up(struct shard *s, uint64_t deadline_ns, struct errbuf *why)
{
    const uint64_t soon_ns = clock_mono_ns(s->config.clock) + LEADER_WAIT_NS;
    const bool is_soon = deadline_ns == 0 || deadline_ns > soon_ns;
    return s->rlog != NULL &&
                   rlog_read_wait(s->rlog, is_soon ? soon_ns : deadline_ns, NULL) == SHOAL_OK
               ? SHOAL_OK
               : err_set(why, SHOAL_EUNAVAILABLE, "this replica has not applied all writes yet");
}

enum shoal_err shard_erase(struct shard *s, enum erase_scope scope, uint64_t deadline_ns,
                           struct errbuf *why)
{
    const struct wipe_wait wait = { s->config.clock, deadline_ns, &s->interrupts_erasure };
    generation_unref(shard__enter(s)); /* A generation would keep replaced segments. */
    atomic_store(&s->interrupts_erasure, false);
    enum shoal_err rc = shard__check_health(s, why);
    if (rc == SHOAL_OK && atomic_load(&s->builder.cancel)) {
        rc = err_set(why, SHOAL_ECANCELED, "the shard is closing");
    }
    if (rc == SHOAL_OK && scope == ERASE_ASKED) {
        rc = catch_up(s, deadline_ns, why);
    }
    if (rc == SHOAL_OK && shard_unerased_since(s) != ERASURE_DONE) {
        rc = erase(s, scope, &wait, why);
    }
    shard__leave(s, NULL);
    return rc;
}

void shard_interrupt_erasure(struct shard *s)
{
    atomic_store(&s->interrupts_erasure, true);
}

enum shoal_err shard__optimize_and_erase(struct shard *s, uint64_t deadline_ns, struct errbuf *why)
{
    const struct wipe_wait wait = { s->config.clock, deadline_ns, &s->builder.cancel };
    TRY(shard__check_health(s, why));
    TRY(catch_up(s, deadline_ns, why));
    TRY(shard_optimize(s, deadline_ns, why));
    TRY(shard_erase(s, ERASE_ASKED, deadline_ns, why));
    return log_wipe(s->config.log, &wait, why);
}
