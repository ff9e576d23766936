/* The state machine of the log: applies batches of entries, each in one transaction of state.mdb.
 *
 * The transaction also stores the index of the last entry. Beside it the next generation is made,
 * row by row (shard_apply.c), and published after the commit. The store may run a transaction again
 * (when its map has grown), and then a new copy of the generation is made. Rows that the abandoned
 * copy has written to a shared chunk lie behind the rows that any published generation knows, and
 * are overwritten.
 *
 * A full disk. A logged entry must be applied before any later one, so a batch that finds no room
 * uses the reserve that is kept for deletes. Writes that add data are refused before they are
 * logged (shard_write.c), so this is rarely more than a little. But an operation that removes data
 * can concern all points, and every page that it changes is copied before one becomes free. If it
 * does not fit one transaction, it is divided into several, each for some of the points. Pages that
 * one of them frees can be used by the next but one. Only the last transaction stores the entry as
 * applied. After a crash the operation runs again, and finds that the points of the earlier
 * transactions are done. */
#include "base/mem.h"
#include "shard/shard_apply.h"

#define MERGED_BYTES_MAX ((size_t)PAYLOAD_LENGTHENED_MAX * MERGE_BYTES_MAX)
/* Of the points that were changed when the room ended, one in so many are changed at a time: two
 * such transactions take new pages, before there are free ones. */
#define PARTS 4u

static void count_ops(const struct shard *s, const struct rlog_result *results, size_t len,
                      uint64_t begin_ns)
{
    uint64_t refused = 0;
    for (size_t i = 0; i < len; i++) {
        refused += results[i].rc != SHOAL_OK;
    }
    metric_add(s->metrics.applied_ops, len);
    metric_add(s->metrics.refused_ops, refused);
    metric_observe(s->metrics.apply_seconds,
                   (double)(clock_mono_ns(s->config.clock) - begin_ns) * 1e-9);
}

/* For whoever copies the shard. Of an operation that misses points the others are changed. */
static void copy_ops(struct applying *a)
{
    for (size_t i = 0; i < a->len; i++) {
        const struct rlog_result *r = &a->results[i];
        if (a->entries[i].data.len > 0 && !r->is_repeat &&
            (r->rc == SHOAL_OK || r->rc == SHOAL_ENOTFOUND)) {
            copy_queue_add(&a->s->copying, a->entries[i].index, a->entries[i].data);
        }
    }
}

/* What the transaction made is committed. */
static void publish(struct applying *a)
{
    const bool is_filling = a->g->filling != 0;
    shard__publish(a->s, a->g);
    a->g = NULL;
    if (is_filling) {
        job_wake(&a->s->filler);
    }
    if (a->fields.gone) {
        builder_want_trim(&a->s->builder);
    }
}

/* After a run that found no room. False: it changed too little to do less, or more than it was told
 * to, as an upsert does, which is not divided. */
static bool take_fewer(struct applying *a)
{
    const uint64_t changed = a->results[0].value - a->changed_before;
    if (a->len > 1 || changed < 2 || changed > a->part_max) {
        return false;
    }
    a->part_max = changed / PARTS > 0 ? changed / PARTS : 1;
    return true;
}

/* A batch that found no room is applied with the reserve; a single operation that does not fit that
 * either, to some of its points at a time. */
static enum shoal_err run_freeing(struct applying *a, struct errbuf *why)
{
    for (;;) {
        err_clear(why);
        enum shoal_err rc = store_write_freeing(state_store(a->s->state), applying__run, a, why);
        if (rc == SHOAL_EFULL && take_fewer(a)) {
            continue;
        }
        if (rc != SHOAL_OK || !a->is_part) {
            return rc;
        }
        a->changed_before = a->results[0].value;
        publish(a);
    }
}

static enum shoal_err apply(void *arg, const struct rlog_entry *entries, size_t len,
                            struct rlog_result *results, struct errbuf *why)
{
    struct shard *s = arg;
    const uint64_t begin_ns = clock_mono_ns(s->config.clock);
    struct applying a = {
        .s = s, .entries = entries, .len = len, .results = results, .part_max = UINT64_MAX
    };
    arena_init(&a.arena, SCRATCH_BYTES_MAX);
    arena_init(&a.scratch, SCRATCH_BYTES_MAX);
    buf_init(&a.text, MERGED_BYTES_MAX);
    field_index_init(&a.fields);
    atomic_store(&s->batch_waits, true);
    mutex_lock(&s->writer);
    atomic_store(&s->batch_waits, false);
    enum shoal_err rc = shard_overlay_write(&a, why);
    if (rc == SHOAL_EFULL) {
        rc = run_freeing(&a, why);
    }
    if (rc == SHOAL_OK) {
        copy_ops(&a);
        publish(&a);
    }
    mutex_unlock(&s->writer);
    generation_unref(a.g);
    mem_free(a.chosen);
    field_index_release(&a.fields);
    arena_release(&a.arena);
    arena_release(&a.scratch);
    buf_release(&a.text);
    if (rc != SHOAL_OK) {
        if (rc != SHOAL_EFULL && rc != SHOAL_ENOMEM && rc != SHOAL_ECANCELED) { /* which pass */
            health_report(&s->health, rc, why);
        }
        return rc;
    }
    count_ops(s, results, len, begin_ns);
    word_upkeep_wake(s);
    builder_wake(&s->builder);
    shard__attachments_wake(s);
    shard__tell_metrics(s);
    return SHOAL_OK;
}

static uint64_t applied_index(void *arg)
{
    struct shard *s = arg;
    struct generation *g = shard__pin(s);
    const uint64_t index = g->applied;
    generation_unref(g);
    return index;
}

static enum shoal_err checkpoint(void *arg, uint64_t *durable_index, struct errbuf *why)
{
    struct shard *s = arg;
    const uint64_t index = applied_index(s);
    enum shoal_err rc = store_sync(state_store(s->state), why);
    *durable_index = rc == SHOAL_OK ? index : 0;
    return rc;
}

/* --- whole states, from and to other replicas ------------------------------------------------- */

static void describe(void *arg, uint64_t first, rlog_described *done, void *done_arg)
{
    struct shard *s = arg;
    s->config.group->describe(s->config.group->state_arg, s, first, done, done_arg);
}

static void fetch(void *arg, uint64_t index, struct slice data, rlog_fetched *done, void *done_arg)
{
    const struct shard *s = arg;
    s->config.group->fetch(s->config.group->state_arg, index, data, done, done_arg);
}

static enum shoal_err restore(void *arg, uint64_t index, struct errbuf *why)
{
    const struct shard *s = arg;
    return s->config.group->restore(s->config.group->state_arg, index, why);
}

void shard__machine_init(struct shard *s)
{
    s->machine = (struct rlog_machine){
        .applied_index = applied_index, .apply = apply, .checkpoint = checkpoint, .arg = s
    };
    if (s->config.group != NULL) {
        s->machine.describe = describe;
        s->machine.fetch = fetch;
        s->machine.restore = restore;
    }
}
