#include "shard/upkeep/builder.h"

#include "base/log.h"
#include "shard/upkeep/builder_lanes.h"

#include <assert.h>

#define AWAITED_THREADS_MAX 16u
#define RETRY_FIRST_NS 1000000000ull
#define RETRY_MAX_NS 60000000000ull
/* Between two seals of few rows (build_rules.few_rows) while more come: without it every write
 * would have a segment of its own, and wait for the disk behind it. */
#define FEW_PAUSE_NS 50000000ull
/* Rows pour in when one in so many of a sealing's come within this time. */
#define POURING_SHARE 4u
#define POURING_NS 1000000000ull
#define SEARCHED_NS 1000000000ull
/* A load has ended when a sealing's rows have not come for so long. The pacer holds a batch for
 * less. */
#define LOADING_NS 3000000000ull

/* --- the jobs of a lane ----------------------------------------------------------------------- */

/* Submits the lane's job for when it is due. Where the pool takes none, since it is closing or its
 * queue is too short for its shards, the lane is idle until it is woken. */
static void submit(struct build_lane *lane)
{
    assert(mutex_is_held(&lane->builder->lock));
    const struct builder_config *c = &lane->builder->config;
    const bool is_due = lane->due_ns <= clock_mono_ns(c->clock);
    const bool is_awaited = lane->builder->finishing > 0 || lane->builder->erasing_awaited > 0;
    lane->pool = is_awaited && c->awaited != NULL ? c->awaited : c->pool;
    const enum shoal_err rc = is_due ? pool_submit(lane->pool, &lane->job)
                                     : pool_submit_at(lane->pool, &lane->job, lane->due_ns);
    lane->active = rc == SHOAL_OK;
}

/* The lane may go on earlier than it was told before. */
static void make_due(struct build_lane *lane, uint64_t due_ns)
{
    assert(mutex_is_held(&lane->builder->lock));
    lane->due_ns = due_ns;
    if (lane->active && pool_withdraw(lane->pool, &lane->job)) {
        submit(lane);
    }
}

static void wake_locked(struct build_lane *lane, bool can_wait)
{
    assert(mutex_is_held(&lane->builder->lock));
    if (lane->puts_off && !can_wait) {
        lane->puts_off = false;
        make_due(lane, 0);
    }
    lane->again = lane->active;
    if (!lane->active && !lane->builder->stopping) {
        submit(lane);
    }
}

/* `can_wait`: the work is a tidying of the kind that the lane puts off. */
static void wake_lane(struct build_lane *lane, bool can_wait)
{
    mutex_lock(&lane->builder->lock);
    wake_locked(lane, can_wait);
    mutex_unlock(&lane->builder->lock);
}

/* There is work that makes room on the disk, with so many rows left. It does not wait for as long
 * as what failed before, unless that was much the same. */
static void hurry(struct build_lane *lane, uint64_t rows)
{
    struct builder *b = lane->builder;
    mutex_lock(&b->lock);
    const uint64_t soon_ns = clock_mono_ns(b->config.clock) + RETRY_FIRST_NS;
    if (lane->due_ns > soon_ns && (!b->freeing_failed || rows <= b->freeing_rows / 2)) {
        lane->failures = 0;
        make_due(lane, soon_ns);
    }
    mutex_unlock(&b->lock);
}

void builder__retry_full(struct builder *b)
{
    b->freeing_failed = false;
    for (int i = 0; i < BUILDER_LANES_LEN; i++) {
        if (b->lanes[i].rc == SHOAL_EFULL) {
            b->lanes[i].failures = 0;
            make_due(&b->lanes[i], 0);
        }
    }
}

void builder_wake(struct builder *b)
{
    uint64_t rows = 0;
    if (builder__look(b, BUILDER_SEALS, &rows).kind != BUILD_NOTHING || atomic_load(&b->trim)) {
        wake_lane(&b->lanes[BUILDER_SEALS], false);
    }
    const struct build_plan merge = builder__look(b, BUILDER_MERGES, &rows);
    if (merge.frees) {
        hurry(&b->lanes[BUILDER_MERGES], rows);
    }
    if (merge.kind != BUILD_NOTHING) {
        wake_lane(&b->lanes[BUILDER_MERGES], merge.may_wait);
    }
    const struct build_plan behind = builder__look(b, BUILDER_BEHIND, &rows);
    if (behind.kind != BUILD_NOTHING) {
        wake_lane(&b->lanes[BUILDER_BEHIND], behind.may_wait);
    }
}

/* It seldom writes, so that searches do not take the line from each other's caches. */
void builder_note_search(struct builder *b)
{
    const uint64_t until_ns = clock_mono_ns(b->config.clock) + SEARCHED_NS;
    if (atomic_load_explicit(&b->searched_ns, memory_order_relaxed) < until_ns) {
        atomic_store_explicit(&b->searched_ns, until_ns + SEARCHED_NS, memory_order_relaxed);
    }
}

bool builder_is_searched(const struct builder *b)
{
    const uint64_t until_ns = atomic_load_explicit(&b->searched_ns, memory_order_relaxed);
    return until_ns != 0 && clock_mono_ns(b->config.clock) < until_ns;
}

void builder_want_trim(struct builder *b)
{
    atomic_store(&b->trim, true);
}

uint64_t builder_segment_id(struct builder *b, uint64_t least)
{
    mutex_lock(&b->lock);
    const uint64_t id = least > b->next_segment ? least : b->next_segment;
    b->next_segment = id + 1;
    mutex_unlock(&b->lock);
    return id;
}

/* --- one piece of work ------------------------------------------------------------------------ */

/* STEP_OUTDATED: the plan was made around claims that have changed since, or before a removal that
 * is being erased. */
enum step { STEP_IDLE, STEP_WORKED, STEP_PARKED, STEP_PUT_OFF, STEP_OUTDATED };

/* What a job means to do. */
struct build_intent {
    uint64_t claims; /* of the builder, before the generation was pinned */
    struct generation *g;
    struct shard_options options;
    struct build_plan plan;
    struct build_cost cost;
};

/* NULL: the lane claims nothing. Returns whether it had a claim. */
static bool set_claim(struct build_lane *lane, const struct build_plan *plan)
{
    const bool had = builder__has_claim(lane);
    lane->builder->claims += had || plan != NULL;
    lane->claim = plan != NULL ? *plan : (struct build_plan){ .kind = BUILD_NOTHING };
    return had;
}

/* Notes what a lane has begun, or is parked with. */
static void note_intent(struct build_lane *lane, const struct build_intent *in)
{
    struct builder *b = lane->builder;
    const struct build_plan *plan = &in->plan;
    if (lane->number != BUILDER_SEALS) {
        (void)set_claim(lane, lane->building || plan->is_long ? plan : NULL);
    } else if (plan->row_end >= b->load_row + in->options.seal_rows) {
        const uint64_t now_ns = clock_mono_ns(b->config.clock);
        if (now_ns >= b->loaded_ns || atomic_load(&b->searched_ns) > b->unsearched_ns) {
            b->unsearched_row = plan->row_begin;
            b->unsearched_ns = now_ns;
        }
        b->load_row = plan->row_end;
        b->loaded_ns = now_ns + LOADING_NS;
    }
    if (plan->is_long && plan->first + plan->len + 1 < in->g->segments_len) {
        wake_locked(&b->lanes[BUILDER_BEHIND], true);
    }
}

/* Takes the lane's share of the budget, and claims its rows. After STEP_PARKED the generation is
 * released, and the lane's job may run again at once. */
static enum shoal_err take_budget(struct build_lane *lane, const struct build_intent *in,
                                  enum step *step, struct errbuf *why)
{
    struct builder *b = lane->builder;
    const struct builder_config *c = &b->config;
    mutex_lock(&b->lock);
    assert(lane->active && !lane->building);
    if ((lane->number != BUILDER_SEALS && in->claims != b->claims) ||
        in->g->applied < b->erase_index) {
        *step = STEP_OUTDATED;
        mutex_unlock(&b->lock);
        return SHOAL_OK;
    }
    const enum shoal_err rc = b->stopping ? err_set(why, SHOAL_ECANCELED, "the shard is closing")
                                          : build_budget_take(c->budget, &in->cost, lane->pool,
                                                              &lane->job, why);
    lane->waits = rc == SHOAL_EBUSY;
    lane->building = rc == SHOAL_OK;
    lane->applied = in->g->applied;
    *step = lane->waits ? STEP_PARKED : STEP_WORKED;
    if (lane->waits || lane->building) {
        note_intent(lane, in);
    }
    if (lane->waits) {
        lane->why = *why;
        lane->rc = rc;
        generation_unref(in->g); /* once the lock is free, the shard may be gone */
    }
    mutex_unlock(&b->lock);
    return rc;
}

/* The lane builds and claims nothing any more. Returns whether it had a claim. */
static bool let_go(struct build_lane *lane)
{
    struct builder *b = lane->builder;
    mutex_lock(&b->lock);
    lane->building = false;
    const bool had = set_claim(lane, NULL);
    mutex_unlock(&b->lock);
    return had;
}

/* In the background a build leaves the other cores to searches. */
static uint32_t threads_for(struct build_lane *lane)
{
    struct builder *b = lane->builder;
    mutex_lock(&b->lock);
    const bool awaited = lane->pool == b->config.awaited;
    mutex_unlock(&b->lock);
    const unsigned cores = thread_cores();
    return !awaited ? 1 : cores < AWAITED_THREADS_MAX ? cores : AWAITED_THREADS_MAX;
}

/* Whether a tidying is to wait. A long one also waits for the segments that the other lanes are
 * building, which would otherwise be left over behind it. */
static bool is_loading(struct build_lane *lane, const struct build_intent *in)
{
    struct builder *b = lane->builder;
    const uint64_t now_ns = clock_mono_ns(b->config.clock);
    if (in->plan.is_long) {
        mutex_lock(&b->lock);
        const bool loading = now_ns < b->loaded_ns || b->lanes[BUILDER_SEALS].building ||
                             b->lanes[BUILDER_BEHIND].building;
        mutex_unlock(&b->lock);
        return loading;
    }
    if (now_ns >= lane->pours_until_ns) { /* A shorter look may fall between two batches. */
        const bool pours = in->g->next_row > lane->next_row + in->options.seal_rows / POURING_SHARE;
        lane->next_row = in->g->next_row;
        lane->pours_until_ns = pours ? now_ns + POURING_NS : 0;
    }
    return lane->pours_until_ns != 0;
}

/* A merge publishes before it gives up its claim. So while builder.claims stays as it was before
 * the look, the generation has every segment that no lane has claimed. */
static void intend(const struct build_lane *lane, struct build_intent *out)
{
    struct builder *b = lane->builder;
    mutex_lock(&b->lock);
    out->claims = b->claims;
    mutex_unlock(&b->lock);
    out->plan = builder__plan(b, lane->number, &out->g, &out->options);
    const uint64_t rows = build_plan_rows(out->g, &out->plan);
    out->cost = (struct build_cost){ .merge = out->plan.kind != BUILD_SEAL,
                                     .is_long = out->plan.is_long,
                                     .memory_bytes = build_memory_bytes(out->g, &out->options,
                                                                        b->config.budget, rows) };
}

static enum shoal_err build(struct build_lane *lane, struct build_intent *in, struct errbuf *why)
{
    const struct builder_host *host = &lane->builder->config.host;
    lane->rows = build_plan_rows(in->g, &in->plan);
    lane->few = in->plan.kind == BUILD_SEAL && lane->rows < in->options.seal_rows;
    if (in->options.build_threads == 0) {
        in->options.build_threads = threads_for(lane);
    }
    return host->build(host->arg, in->g, &in->plan, &in->options, why);
}

static enum shoal_err work_once(struct build_lane *lane, enum step *step, struct errbuf *why)
{
    struct build_intent in;
    enum shoal_err rc = SHOAL_OK;
    intend(lane, &in);
    lane->frees = in.plan.frees;
    *step = in.plan.may_wait && is_loading(lane, &in) ? STEP_PUT_OFF : STEP_IDLE;
    if (in.plan.kind != BUILD_NOTHING && *step != STEP_PUT_OFF) {
        rc = take_budget(lane, &in, step, why);
    }
    if (*step == STEP_PARKED) {
        return rc;
    }
    const bool has_share = *step == STEP_WORKED && rc == SHOAL_OK;
    if (has_share) {
        rc = build(lane, &in, why);
    }
    generation_unref(in.g);
    if (has_share) {
        build_budget_give(lane->builder->config.budget, &in.cost);
    }
    if (*step != STEP_OUTDATED && let_go(lane) && *step != STEP_WORKED) {
        *step = STEP_OUTDATED; /* the plan saw no further than the lane's own claim */
    }
    return rc;
}

/* A build found no room on the disk. True when dead rows can go before it is tried again, unless
 * there was no room for that either. */
static bool make_room_first(struct build_lane *lane, const struct errbuf *why)
{
    struct builder *b = lane->builder;
    uint64_t rows = 0;
    mutex_lock(&b->lock);
    b->short_of_room = true;
    const bool hopeless = lane->frees || b->freeing_failed;
    mutex_unlock(&b->lock);
    if (hopeless || !builder__look(b, BUILDER_MERGES, &rows).frees) {
        return false;
    }
    log_info("no room for a segment; dead rows go first", LOG_U64("shard", b->config.shard),
             LOG_ERR(SHOAL_EFULL, why));
    return true;
}

/* --- what comes of it, under the lock --------------------------------------------------------- */

/* What the end of a merge says about room on the disk. */
static void note_room(const struct build_lane *lane, enum shoal_err rc)
{
    assert(mutex_is_held(&lane->builder->lock));
    struct builder *b = lane->builder;
    b->freeing_failed = lane->frees && rc == SHOAL_EFULL;
    b->freeing_rows = lane->rows;
    if (rc == SHOAL_OK && lane->frees) {
        make_due(&b->lanes[BUILDER_SEALS], 0); /* a sealing may have waited for this */
    } else if (rc == SHOAL_OK && !lane->yields) {
        b->short_of_room = false;
    }
}

static void note_end(struct build_lane *lane, enum shoal_err rc, const struct errbuf *why)
{
    assert(mutex_is_held(&lane->builder->lock));
    if (rc == SHOAL_OK) {
        lane->failures = 0;
    } else if (rc != SHOAL_ECANCELED) {
        lane->failures++;
    }
    lane->waits = rc == SHOAL_EFULL;
    lane->why = *why;
    lane->rc = rc;
}

/* Afterwards those who wait for the end of a job go on. */
static void announce_end(const struct build_lane *lane, enum shoal_err rc, const struct errbuf *why)
{
    struct builder *b = lane->builder;
    mutex_lock(&b->lock);
    if (rc == SHOAL_ECORRUPT && lane->number != BUILDER_SEALS) {
        (void)err_set(&b->unfit, rc, "%s", err_why(why, rc));
    }
    b->why = *why;
    b->rc = rc;
    b->rounds++;
    cond_broadcast(&b->ended);
    mutex_unlock(&b->lock);
}

/* When a lane may go on. */
static uint64_t next_due_ns(const struct build_lane *lane)
{
    assert(mutex_is_held(&lane->builder->lock));
    const struct builder *b = lane->builder;
    const uint64_t now_ns = clock_mono_ns(b->config.clock);
    if (lane->failures > 0) {
        uint64_t wait_ns = RETRY_FIRST_NS;
        for (uint32_t i = 1; i < lane->failures && wait_ns < RETRY_MAX_NS; i++) {
            wait_ns *= 2;
        }
        return now_ns + (wait_ns < RETRY_MAX_NS ? wait_ns : RETRY_MAX_NS);
    }
    if (lane->yields) { /* to the other lane, or to a plan of its own that makes room */
        return lane->number == BUILDER_MERGES ? 0 : now_ns + RETRY_FIRST_NS;
    }
    if (lane->puts_off) {
        return now_ns + POURING_NS;
    }
    return lane->few && lane->again && b->finishing == 0 ? now_ns + FEW_PAUSE_NS : 0;
}

/* Afterwards the shard may be gone. */
static void go_on_or_idle(struct build_lane *lane, enum step step)
{
    struct builder *b = lane->builder;
    mutex_lock(&b->lock);
    assert(lane->active && !lane->building);
    lane->puts_off = step == STEP_PUT_OFF && b->finishing == 0;
    if (lane->failures == 0) {
        lane->due_ns = next_due_ns(lane);
    }
    lane->active = false;
    if ((step != STEP_IDLE || lane->again) && !b->stopping) {
        submit(lane);
    }
    if (!lane->active) {
        (void)set_claim(lane, NULL);
    }
    lane->again = false;
    cond_broadcast(&b->ended);
    mutex_unlock(&b->lock);
}

static void run_job(void *arg)
{
    struct build_lane *lane = arg;
    struct builder *b = lane->builder;
    const struct builder_host *host = &b->config.host;
    struct errbuf why;
    enum step step = STEP_IDLE;
    err_clear(&why);
    if (!atomic_load(&b->cancel) && atomic_exchange(&b->trim, false)) {
        host->trim(host->arg);
    }
    enum shoal_err rc = work_once(lane, &step, &why);
    if (step == STEP_PARKED) {
        return; /* the lane is no longer this job's to touch */
    }
    lane->yields = rc == SHOAL_EFULL && make_room_first(lane, &why);
    if (lane->yields) {
        err_clear(&why);
        rc = SHOAL_OK;
    }
    if (rc != SHOAL_OK && rc != SHOAL_ECANCELED) {
        log_warn("a segment could not be built; it is tried again",
                 LOG_U64("shard", b->config.shard), LOG_ERR(rc, &why));
    }
    mutex_lock(&b->lock);
    note_end(lane, rc, &why);
    if (step == STEP_WORKED && lane->number == BUILDER_MERGES) {
        note_room(lane, rc);
    }
    if (lane->failures > 0) { /* before it is told: who hears of it may want the next try at once */
        lane->due_ns = next_due_ns(lane);
    }
    mutex_unlock(&b->lock);
    host->ended(host->arg, lane->number, rc, &why);
    announce_end(lane, rc, &why);
    if (step == STEP_WORKED && (rc == SHOAL_OK || lane->number == BUILDER_BEHIND)) {
        builder_wake(b); /* what one lane did, or had claimed, may be work for another */
    }
    go_on_or_idle(lane, step);
}

/* --- finishing -------------------------------------------------------------------------------- */

/* Under the lock. */
static bool is_active(const struct builder *b)
{
    return b->lanes[BUILDER_SEALS].active || b->lanes[BUILDER_MERGES].active ||
           b->lanes[BUILDER_BEHIND].active;
}

/* Waits until a job ends, or for less. */
static enum shoal_err await_end(struct builder *b, uint64_t deadline_ns, struct errbuf *why)
{
    assert(mutex_is_held(&b->lock));
    if (b->stopping) {
        return err_set(why, SHOAL_ECANCELED, "the shard is closing");
    }
    if (deadline_ns == 0) {
        cond_wait(&b->ended, &b->lock);
        return SHOAL_OK;
    }
    return clock_wait_until(b->config.clock, &b->ended, &b->lock, deadline_ns)
               ? SHOAL_OK
               : err_set(why, SHOAL_ETIMEOUT, "the shard is still being optimized");
}

/* Waits for the end of a job after `*rounds`, and says what came of it. */
static enum shoal_err await_round(struct builder *b, uint64_t *rounds, uint64_t deadline_ns,
                                  struct errbuf *why)
{
    enum shoal_err rc = SHOAL_OK;
    mutex_lock(&b->lock);
    while (rc == SHOAL_OK && b->rounds == *rounds) {
        rc = is_active(b) ? await_end(b, deadline_ns, why)
                          : err_set(why, SHOAL_EBUSY, "the builders' queue is full");
    }
    if (rc == SHOAL_OK && b->rc != SHOAL_OK) {
        rc = err_set(why, b->rc, "%s", err_why(&b->why, b->rc));
    }
    *rounds = b->rounds;
    mutex_unlock(&b->lock);
    return rc;
}

/* Waits until all lanes are idle: a job may look for more work than there is. */
static enum shoal_err await_idle(struct builder *b, uint64_t deadline_ns, struct errbuf *why)
{
    enum shoal_err rc = SHOAL_OK;
    mutex_lock(&b->lock);
    while (rc == SHOAL_OK && is_active(b)) {
        rc = await_end(b, deadline_ns, why);
    }
    mutex_unlock(&b->lock);
    return rc;
}

/* A job may end between two looks, so the count is taken before the look. */
static enum shoal_err finish_all(struct builder *b, uint64_t rounds, uint64_t deadline_ns,
                                 struct errbuf *why)
{
    while (builder__has_work(b)) {
        builder_wake(b);
        const enum shoal_err rc = await_round(b, &rounds, deadline_ns, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return await_idle(b, deadline_ns, why);
}

enum shoal_err builder_finish(struct builder *b, uint64_t seal_to, uint64_t deadline_ns,
                              struct errbuf *why)
{
    mutex_lock(&b->lock);
    const uint64_t rounds = b->rounds;
    b->finishing++;
    b->seal_to = seal_to > b->seal_to ? seal_to : b->seal_to;
    b->freeing_failed = false;
    for (int i = 0; i < BUILDER_LANES_LEN; i++) {
        make_due(&b->lanes[i], 0);
    }
    mutex_unlock(&b->lock);
    enum shoal_err rc = finish_all(b, rounds, deadline_ns, why);
    mutex_lock(&b->lock);
    b->finishing--;
    if (rc == SHOAL_OK && b->unfit.text[0] != '\0') {
        rc = err_set(why, SHOAL_ECORRUPT, "nothing can be merged: %s", b->unfit.text);
    }
    mutex_unlock(&b->lock);
    return rc;
}

/* --- life ------------------------------------------------------------------------------------- */

void builder_init(struct builder *b, const struct builder_config *config)
{
    *b = (struct builder){ .config = *config };
    for (int i = 0; i < BUILDER_LANES_LEN; i++) {
        struct build_lane *lane = &b->lanes[i];
        *lane = (struct build_lane){ .builder = b, .number = i };
        lane->job = (struct pool_job){ .run = run_job, .arg = lane };
    }
    mutex_init(&b->lock);
    cond_init(&b->ended);
}

void builder_release(struct builder *b)
{
    assert(!is_active(b) && b->finishing == 0);
    cond_release(&b->ended);
    mutex_release(&b->lock);
}

void builder_cancel(struct builder *b)
{
    atomic_store(&b->cancel, true);
    mutex_lock(&b->lock);
    b->stopping = true;
    for (int i = 0; i < BUILDER_LANES_LEN; i++) {
        struct build_lane *lane = &b->lanes[i];
        if (lane->active && (pool_withdraw(lane->pool, &lane->job) ||
                             build_budget_unpark(b->config.budget, &lane->job))) {
            lane->active = false;
            (void)set_claim(lane, NULL);
        }
    }
    cond_broadcast(&b->ended);
    mutex_unlock(&b->lock);
}

void builder_stop(struct builder *b)
{
    builder_cancel(b);
    mutex_lock(&b->lock);
    while (is_active(b)) {
        cond_wait(&b->ended, &b->lock);
    }
    mutex_unlock(&b->lock);
}
