#include "shard/shard_fill.h"

#include "base/pool_wait.h"
#include "shard/shard_private.h"
#include "shard/state/field_index.h"
#include "shard/store/store_doubt.h"

#define PIECES_MAX 8U /* of one transaction */
#define RETRY_MS 1000U
#define POLL_MS 5U

struct fill_step {
    struct shard *s;
    struct field_index fields;
    unsigned pieces_max;
};

static bool is_filling(struct shard *s)
{
    struct generation *g = shard__pin(s);
    const uint32_t filling = g->filling;
    generation_unref(g);
    return filling != 0;
}

static enum shoal_err fill_pieces(void *arg, struct store_txn *txn, struct errbuf *why)
{
    struct fill_step *f = arg;
    struct shard *s = f->s;
    struct field_index *x = &f->fields;
    generation_unref(x->g); /* of an earlier run of the transaction */
    TRY(generation_copy(s->current.generation, &x->g));
    x->published = x->g->words.serial;
    x->index = x->g->applied;
    TRY(field_index_begin(x, s->state, txn, why));
    for (unsigned i = 0; i < f->pieces_max && x->g->filling != 0; i++) {
        TRY(field_index_fill(x, s->config.fill_rows, why));
        TRY(field_index_finish(x, atomic_load(&s->words.claimed), why));
        if (atomic_load(&s->batch_waits) || job_is_cancelled(&s->filler)) {
            break;
        }
    }
    return SHOAL_OK;
}

/* The index was admitted before it was logged, so it may use the reserve, as its entry may. */
static enum shoal_err fill_once(struct shard *s, struct errbuf *why)
{
    struct fill_step f = { .s = s, .pieces_max = PIECES_MAX };
    field_index_init(&f.fields);
    SCOPED_LOCK(&s->writer);
    enum shoal_err rc = store_write(state_store(s->state), fill_pieces, &f, why);
    if (rc == SHOAL_EFULL) {
        err_clear(why);
        f.pieces_max = 1;
        rc = store_write_freeing(state_store(s->state), fill_pieces, &f, why);
    }
    if (rc == SHOAL_OK) {
        shard__publish(s, TAKE(f.fields.g));
    }
    generation_unref(f.fields.g);
    field_index_release(&f.fields);
    return rc;
}

/* Just after an opening, to check all pages once costs less than to check the way to each key. The
 * pause lets others have `writer`, which is not fair. */
static enum shoal_err fill(void *arg, struct errbuf *why)
{
    struct shard *s = arg;
    struct store *store = state_store(s->state);
    while (is_filling(s) && job_pause(&s->filler, 1)) {
        TRY(shard__check_health(s, why));
        if (!store_is_trusted(store)) {
            TRY(shard__note_damage(s, store_scrub(store, &s->closing, NULL, NULL, why), why));
        }
        TRY(shard__note_damage(s, fill_once(s, why), why));
        word_upkeep_wake(s);
        shard__tell_metrics(s);
    }
    return SHOAL_OK;
}

enum shoal_err shard_fill_start(struct shard *s, struct errbuf *why)
{
    s->filler = (struct job){ .name = "fill",
                              .run = fill,
                              .arg = s,
                              .first_ms = is_filling(s) ? 0 : JOB_WHEN_WOKEN,
                              .retry_ms = RETRY_MS,
                              .failure = "a payload index is not filled yet" };
    return job_start(&s->filler, why);
}

enum shoal_err shard_fill_wait(struct shard *s, uint64_t deadline_ns, const atomic_bool *cancel,
                               struct errbuf *why)
{
    const struct wipe_wait wait = { s->config.clock, deadline_ns, cancel };
    while (is_filling(s)) {
        POOL_IDLING();
        TRY(shard__check_health(s, why));
        TRY_PREFIX(job_last_error(&s->filler, why), why,
                   "a new payload index stays unfilled until this is mended, or it is deleted");
        const enum shoal_err rc = job_is_cancelled(&s->filler) ? SHOAL_ECANCELED
                                                               : wipe_pause(&wait, POLL_MS, NULL);
        TRY(rc == SHOAL_OK ? rc : err_set(why, rc, "a payload index is still being filled"));
    }
    return SHOAL_OK;
}
