#include "shard/word_upkeep.h"

#include "base/log.h"
#include "base/mem.h"
#include "base/order.h"
#include "shard/migrate/old_postings.h"
#include "shard/shard_private.h"
#include "shard/shard_room.h"
#include "shard/state/word_index.h"

#include <stdio.h>
#include <stdlib.h>

#define RETRY_FIRST_NS UINT64_C(1000000000)
#define RETRY_MAX_NS UINT64_C(64000000000)

/* --- files that are not listed ---------------------------------------------------------------- */

struct word_sweep {
    const struct word_files *files;
    uint64_t *listed; /* ascending */
    size_t len;
    enum shoal_err rc;
    struct errbuf *why;
};

static bool sweep_file(void *arg, const char *name)
{
    struct word_sweep *w = arg;
    char path[DISK_PATH_MAX];
    char *suffix = NULL;
    const uint64_t file = strtoull(name, &suffix, 16);
    const bool is_stray = strcmp(suffix, WORD_FILE_SUFFIX) == 0
                              ? bsearch(&file, w->listed, w->len, sizeof(file), order_u64) == NULL
                              : strcmp(suffix, WORD_FILE_SUFFIX ".tmp") == 0;
    if (is_stray && disk_join(path, sizeof(path), w->files->dir, name) == SHOAL_OK) {
        w->rc = w->files->disk->remove_file(w->files->disk->arg, path, w->why);
    }
    return w->rc == SHOAL_OK;
}

/* Searches that still use a removed file keep its mapping. */
static enum shoal_err sweep(struct shard *s, struct errbuf *why)
{
    const struct word_files *files = &s->words.files;
    struct generation *g = shard__pin(s);
    const uint64_t dropped = g->words.dropped;
    struct word_sweep w = { .files = files,
                            .listed = mem_array(g->words.len + 1, sizeof(*w.listed)),
                            .why = why };
    for (; w.listed != NULL && w.len < g->words.len; w.len++) {
        w.listed[w.len] = g->words.items[w.len].file;
    }
    generation_unref(g);
    if (w.listed == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for the list of word segments");
    }
    qsort(w.listed, w.len, sizeof(*w.listed), order_u64);
    const enum shoal_err rc = files->disk->list_dir(files->disk->arg, files->dir, sweep_file, &w,
                                                    why);
    mem_free(w.listed);
    atomic_store(&s->words.swept, rc == SHOAL_OK && w.rc == SHOAL_OK ? dropped : UINT64_MAX);
    return rc != SHOAL_OK ? rc : w.rc;
}

/* --- a step ----------------------------------------------------------------------------------- */

struct word_step {
    struct shard *s;
    uint64_t compact_to; /* as in word_plan_upkeep; UINT64_MAX: up to the newest part */
    struct wipe_wait wait;
    struct arena arena;
    struct fields fields;
    struct word_plan plan;
    struct word_segment *segment;
    struct generation *next;
};

static enum shoal_err put_segment(void *arg, struct store_txn *txn, struct errbuf *why)
{
    struct word_step *t = arg;
    generation_unref(t->next); /* of an earlier run of the transaction */
    if (generation_copy(t->s->current.generation, &t->next) != SHOAL_OK ||
        !word_parts_replace(&t->next->words, t->plan.sources, t->plan.len, t->segment)) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for a generation");
    }
    return word_index_store(&(struct word_index){ t->s->state, txn, t->next, NULL }, why);
}

static enum shoal_err save(struct word_step *t, struct errbuf *why)
{
    struct shard *s = t->s;
    struct word_segment *made = t->segment;
    struct shard_room room;
    TRY(shard__room_begin(s, t->compact_to != 0 ? made->head.bytes : 0, &room, why));
    if (room.bytes < made->head.bytes) {
        shard__room_end(s, &room);
        return err_set(why, SHOAL_EFULL, "the disk has no room for a word segment of %u bytes",
                       (unsigned)made->head.bytes);
    }
    const enum shoal_err rc = word_segment_save(made, &s->words.files, &t->segment, why);
    shard__room_end(s, &room);
    word_segment_unref(made);
    /* Reading the file back spares the first search for each word its page faults and checks. */
    return rc != SHOAL_OK || word_segment_check(t->segment)
               ? rc
               : err_set(why, SHOAL_EIO, "a word segment was not read back as it was written");
}

/* It adds next to nothing to state.mdb, and may free much, so it may use the reserve. */
static enum shoal_err publish(struct word_step *t, struct errbuf *why)
{
    mutex_lock(&t->s->writer);
    const enum shoal_err rc = store_write_freeing(state_store(t->s->state), put_segment, t, why);
    if (rc == SHOAL_OK) {
        shard__publish(t->s, t->next);
        t->next = NULL;
    }
    mutex_unlock(&t->s->writer);
    return rc;
}

static enum shoal_err trim(struct word_step *t, struct errbuf *why)
{
    bool are_left = true;
    const enum shoal_err rc = old_postings_remove(t->s->state, &t->wait, &are_left, why);
    atomic_store(&t->s->words.has_old_postings, are_left);
    return rc;
}

/* Ends the view's transaction. */
static enum shoal_err carry_out(struct word_step *t, struct shard_view *v, struct errbuf *why)
{
    struct shard_work work;
    enum shoal_err rc = state_fields_load(v->state, v->txn, &t->arena, &t->fields, why);
    if (rc == SHOAL_OK && t->plan.len > 0) {
        const struct word_index x = { v->state, v->txn, v->g, &t->fields };
        shard__work_begin(t->s, t->wait.deadline_ns, &work);
        rc = work_end(&work.meter, word_index_build(&x, &t->plan, &t->segment, why), why);
    }
    store_read_end(v->txn);
    v->txn = NULL;
    if (rc == SHOAL_OK && t->plan.len == 0 && atomic_load(&t->s->words.has_old_postings)) {
        return trim(t, why);
    }
    if (rc != SHOAL_OK || t->segment == NULL) {
        return rc;
    }
    rc = t->plan.is_pending ? SHOAL_OK : save(t, why);
    return rc == SHOAL_OK ? publish(t, why) : rc;
}

static enum shoal_err step(struct word_step *t, struct errbuf *why)
{
    struct shard *s = t->s;
    struct shard_view v;
    struct errbuf unswept;
    atomic_store(&s->words.claimed, UINT64_MAX);
    enum shoal_err rc = shard__view_begin_long(s, &v, why);
    if (rc == SHOAL_OK) {
        atomic_store(&s->words.claimed, v.g->words.serial);
        t->compact_to = t->compact_to == UINT64_MAX ? v.g->words.serial : t->compact_to;
        word_plan_upkeep(&v.g->words, v.g->next_row, t->compact_to, &t->plan);
        arena_init(&t->arena, SIZE_MAX);
        rc = carry_out(t, &v, why);
        arena_release(&t->arena);
    }
    shard__view_end(&v);
    word_segment_unref(t->segment);
    generation_unref(t->next);
    t->segment = NULL;
    t->next = NULL;
    const enum shoal_err swept = sweep(s, rc == SHOAL_OK ? why : &unswept);
    atomic_store(&s->words.claimed, 0);
    shard__count_disk(s);
    return shard__note_damage(s, rc == SHOAL_OK ? swept : rc, why);
}

/* --- jobs ------------------------------------------------------------------------------------- */

/* Returns whether there is a segment to build. *has_pending: searches are reading payloads. */
static bool has_plan(struct shard *s, bool *has_pending)
{
    struct word_plan plan;
    struct generation *g = shard__pin(s);
    word_plan_upkeep(&g->words, g->next_row, 0, &plan);
    for (size_t i = 0; plan.len > 0 && i < g->words.len; i++) {
        *has_pending = *has_pending || word_part_is_pending(&g->words.items[i]);
    }
    generation_unref(g);
    return plan.len > 0;
}

/* Returns whether there are files or old postings to remove. */
static bool has_leftovers(struct shard *s)
{
    struct generation *g = shard__pin(s);
    const bool has_strays = g->words.dropped != atomic_load(&s->words.swept);
    generation_unref(g);
    return has_strays || atomic_load(&s->words.has_old_postings);
}

/* If the pool takes no job, the next change tries again. */
static void submit(struct shard *s)
{
    struct word_upkeep *u = &s->words;
    bool has_pending = false;
    assert(mutex_is_held(&u->lock));
    if (!u->is_open || atomic_load(&s->builder.cancel) || u->pool != NULL || u->is_stepping ||
        !(has_plan(s, &has_pending) || has_leftovers(s))) {
        return;
    }
    const struct shard_config *c = &s->config;
    struct pool *pool = has_pending && c->awaited_builders != NULL ? c->awaited_builders
                                                                   : c->builders;
    const uint64_t due_ns = clock_mono_ns(c->clock) + u->retry_ns;
    const enum shoal_err rc = u->retry_ns == 0 ? pool_submit(pool, &u->job)
                                               : pool_submit_at(pool, &u->job, due_ns);
    u->pool = rc == SHOAL_OK ? pool : NULL;
}

static void end_steps(struct shard *s, enum shoal_err rc, const struct errbuf *why)
{
    struct word_upkeep *u = &s->words;
    const bool has_failed = rc != SHOAL_OK && rc != SHOAL_ECANCELED && rc != SHOAL_ETIMEOUT;
    if (has_failed) {
        log_warn("a word segment could not be built; it is tried again",
                 LOG_U64("shard", s->config.id), LOG_ERR(rc, why));
    }
    mutex_lock(&u->lock);
    u->is_stepping = false;
    if (!has_failed) {
        u->retry_ns = 0;
        u->pool = u->pool != NULL && pool_withdraw(u->pool, &u->job) ? NULL : u->pool;
    } else {
        u->retry_ns += u->retry_ns == 0             ? RETRY_FIRST_NS
                       : u->retry_ns < RETRY_MAX_NS ? u->retry_ns
                                                    : 0;
        (void)err_set(&u->why, rc, "%s", err_why(why, rc));
    }
    submit(s);
    cond_broadcast(&u->ended);
    mutex_unlock(&u->lock);
    shard__tell_metrics(s);
}

static void run_job(void *arg)
{
    struct shard *s = arg;
    struct word_upkeep *u = &s->words;
    struct word_step t = { .s = s, .wait = { s->config.clock, 0, &s->builder.cancel } };
    struct errbuf why = { 0 };
    mutex_lock(&u->lock);
    const bool has_turn = u->is_open && !u->is_stepping;
    u->is_stepping = u->is_stepping || has_turn;
    mutex_unlock(&u->lock);
    if (has_turn) {
        end_steps(s, step(&t, &why), &why);
    }
    mutex_lock(&u->lock);
    u->pool = NULL;
    submit(s);
    cond_broadcast(&u->ended); /* Afterwards the shard may be gone. */
    mutex_unlock(&u->lock);
}

void word_upkeep_wake(struct shard *s)
{
    mutex_lock(&s->words.lock);
    submit(s);
    mutex_unlock(&s->words.lock);
}

/* Waits for the step that runs. */
static enum shoal_err take_turn(struct word_upkeep *u, const struct wipe_wait *wait,
                                struct errbuf *why)
{
    const uint64_t until_ns = wait->deadline_ns == 0 ? UINT64_MAX : wait->deadline_ns;
    bool is_in_time = true;
    mutex_lock(&u->lock);
    while (u->is_stepping && is_in_time) {
        is_in_time = clock_wait_until(wait->clock, &u->ended, &u->lock, until_ns);
    }
    const bool has_turn = !u->is_stepping;
    u->is_stepping = true;
    mutex_unlock(&u->lock);
    return has_turn ? SHOAL_OK : err_set(why, SHOAL_ETIMEOUT, "words are still being indexed");
}

enum shoal_err word_upkeep_compact(struct shard *s, const struct wipe_wait *wait,
                                   struct errbuf *why)
{
    struct word_step t = { .s = s, .compact_to = UINT64_MAX, .wait = *wait };
    struct generation *g = shard__pin(s);
    const bool has_parts = g->words.len > 0;
    generation_unref(g);
    if (!has_parts && !word_upkeep_has_dead(s)) {
        return SHOAL_OK;
    }
    enum shoal_err rc = take_turn(&s->words, wait, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    do {
        rc = wait->cancel != NULL && atomic_load(wait->cancel)
                 ? err_set(why, SHOAL_ECANCELED, "the indexing of words was interrupted")
                 : shard__check_deadline(s, wait->deadline_ns, why);
        rc = rc == SHOAL_OK ? step(&t, why) : rc;
        t.compact_to = t.plan.is_pending ? UINT64_MAX : t.compact_to; /* to seal that as well */
    } while (rc == SHOAL_OK && (t.plan.len > 0 || atomic_load(&s->words.has_old_postings)));
    end_steps(s, rc, why);
    return rc;
}

/* --- what the shard asks ---------------------------------------------------------------------- */

bool word_upkeep_has_dead(struct shard *s)
{
    struct generation *g = shard__pin(s);
    bool has_dead = atomic_load(&s->words.claimed) != 0;
    for (size_t i = 0; i < g->words.len; i++) {
        has_dead = has_dead || word_part_has_dead(&g->words.items[i]);
    }
    generation_unref(g);
    return has_dead || has_leftovers(s);
}

void word_upkeep_report(struct shard *s, struct shard_info *out)
{
    struct word_upkeep *u = &s->words;
    bool has_pending = false;
    mutex_lock(&u->lock);
    if (u->is_open && has_plan(s, &has_pending)) {
        out->status = u->retry_ns == 0 || out->status == SHARD_YELLOW ? SHARD_YELLOW : SHARD_GREY;
        if (u->retry_ns > 0 && out->trouble[0] == '\0') {
            (void)snprintf(out->trouble, sizeof(out->trouble), "indexing words: %.200s",
                           u->why.text);
        }
    }
    mutex_unlock(&u->lock);
}

size_t word_upkeep_scrub(struct shard *s, uint64_t every_ms)
{
    struct word_upkeep *u = &s->words;
    const uint64_t now_ns = clock_mono_ns(s->config.clock);
    if (now_ns < u->scrub_due_ns) {
        return 0;
    }
    struct generation *g = shard__pin(s);
    const struct word_part *next = NULL;
    for (size_t i = 0; i < g->words.len; i++) {
        const struct word_part *part = &g->words.items[i];
        if (part->file != 0 && !word_part_is_pending(part) && part->serial > u->scrubbed &&
            (next == NULL || part->serial < next->serial)) {
            next = part;
        }
    }
    struct word_segment *segment = next == NULL ? NULL : word_segment_ref(next->segment);
    u->scrubbed = next == NULL ? 0 : next->serial;
    generation_unref(g);
    if (segment == NULL) {
        u->scrub_due_ns = now_ns + every_ms * 1000000;
        return 0;
    }
    const size_t bytes = segment->head.bytes;
    (void)word_segment_check(segment); /* on_damage does what follows. */
    word_segment_unref(segment);
    metric_add(s->metrics.scrub_bytes, bytes);
    return bytes;
}

/* --- life ------------------------------------------------------------------------------------- */

static void on_damage(void *arg)
{
    struct shard *s = arg;
    metric_add(s->metrics.scrub_damaged, 1);
    word_upkeep_wake(s);
}

static bool is_current(void *arg, const struct word_segment *segment)
{
    struct generation *g = shard__pin(arg);
    bool is_listed = false;
    for (size_t i = 0; i < g->words.len && !is_listed; i++) {
        is_listed = g->words.items[i].segment == segment;
    }
    generation_unref(g);
    return is_listed;
}

void word_upkeep_init(struct shard *s)
{
    s->words = (struct word_upkeep){
        .files = { .on_damage = on_damage, .is_current = is_current, .arg = s },
        .job = { .run = run_job, .arg = s }
    };
    mutex_init(&s->words.lock);
    cond_init(&s->words.ended);
}

enum shoal_err word_upkeep_start(struct shard *s, struct errbuf *why)
{
    const enum shoal_err rc = sweep(s, why);
    mutex_lock(&s->words.lock);
    s->words.is_open = rc == SHOAL_OK;
    submit(s);
    mutex_unlock(&s->words.lock);
    return rc;
}

void word_upkeep_stop(struct shard *s)
{
    struct word_upkeep *u = &s->words;
    mutex_lock(&u->lock);
    u->is_open = false;
    if (u->pool != NULL && pool_withdraw(u->pool, &u->job)) {
        u->pool = NULL;
    }
    while (u->pool != NULL) {
        cond_wait(&u->ended, &u->lock);
    }
    mutex_unlock(&u->lock);
}

void word_upkeep_release(struct shard *s)
{
    cond_release(&s->words.ended);
    mutex_release(&s->words.lock);
}
