#include "shard/upkeep/pacer.h"

#include "shard/upkeep/build_plan.h"

#include <assert.h>
#include <inttypes.h>
#include <math.h>

/* The other lines, in units of the first. */
#define HARD 2u
#define MOST 64u /* 64 MiB of vectors, which a search compares in some 5 ms */
/* Small segments, of fewer rows than so many sealings: tiers keep fewer than the first number of
 * them; at the second, rows are taken at the least share of the rate. */
#define SMALL_SEALINGS 4u
#define SMALL_BEGIN 8u
#define SMALL_MOST 16u
/* A shard that nobody searches gathers many small segments for one merge (build_plan.h), and so
 * many of them count as one. */
#define GATHERED_PER_SMALL 8u
/* While lists are searched, the share is the least from so many pacer_load.last_lists on, and the
 * second line lies one part in so many beyond the first. */
#define SEARCHED_MOST 2u
#define SEARCHED_BEYOND 10u
#define SHARE_LEAST 0.05
#define WAIT_MAX_NS 2000000000ull
/* Until it is measured. */
#define ROWS_PER_S_GUESS 4000.0
/* Weight of the last sealing in the measured rate. */
#define LAST_WEIGHT 0.5

void pacer_init(struct pacer *p, const struct clock *clock)
{
    *p = (struct pacer){ .clock = clock, .load = { .begin_rows = UINT64_MAX / MOST } };
    mutex_init(&p->lock);
    cond_init(&p->relieved);
}

void pacer_release(struct pacer *p)
{
    cond_release(&p->relieved);
    mutex_release(&p->lock);
}

/* --- shares of the rate ----------------------------------------------------------------------- */

/* The share of the rate that small segments leave, up to 1. */
static double share_of_segments(const struct pacer_load *load)
{
    if (load->is_searched && load->last_lists >= SEARCHED_MOST) {
        return SHARE_LEAST;
    }
    const double share = ((double)SMALL_MOST - load->small_segments) / (SMALL_MOST - SMALL_BEGIN);
    return fmax(SHARE_LEAST, fmin(share, 1));
}

/* The share of twice the rate that may be written; 0: any number of rows may come. */
static double share_now(const struct pacer_load *load)
{
    const double of_segments = share_of_segments(load);
    if (load->growing_rows < load->begin_rows) {
        return of_segments < 1 ? of_segments / 2 : 0;
    }
    const uint64_t hard = load->is_searched
                              ? load->begin_rows + load->begin_rows / SEARCHED_BEYOND + 1
                              : load->begin_rows * HARD;
    const double left = load->growing_rows < hard ? (double)(hard - load->growing_rows) : 1;
    return left / (double)(hard - load->begin_rows) * of_segments;
}

/* A turn that was reckoned with one share comes sooner with a greater. */
static uint64_t sooner(uint64_t turn_ns, uint64_t now_ns, double was, double is)
{
    if (turn_ns <= now_ns || (is > 0 && is <= was)) {
        return turn_ns;
    }
    return now_ns + (is == 0 ? 0 : (uint64_t)((double)(turn_ns - now_ns) * was / is));
}

/* --- what the pacer is told ------------------------------------------------------------------- */

struct pacer_load pacer_load_of(const struct generation *g, uint32_t begin_rows, bool is_searched)
{
    struct pacer_load load = { .growing_rows = generation_growing_rows(g),
                               .begin_rows = begin_rows };
    const bool keeps_tidy = build_keeps_tidy(g, begin_rows);
    uint32_t gathered = 0;
    for (size_t i = 0; i < g->segments_len; i++) {
        const struct segment *segment = g->segments[i].segment;
        const bool has_lists = build_has_lists(segment);
        const bool is_small = g->segments[i].live < (uint64_t)begin_rows * SMALL_SEALINGS;
        const bool gathers = !is_searched && build_merges_by_levels(segment);
        gathered += is_small && gathers;
        load.small_segments += is_small && !gathers;
        load.last_lists = is_small && keeps_tidy ? load.last_lists + has_lists : 0;
        load.is_searched |= is_searched && has_lists;
    }
    load.small_segments += gathered / GATHERED_PER_SMALL;
    return load;
}

void pacer_set_load(struct pacer *p, const struct pacer_load *load)
{
    assert(load->begin_rows > 0);
    mutex_lock(&p->lock);
    const double was = share_now(&p->load);
    const uint64_t next_ns = sooner(p->next_ns, clock_mono_ns(p->clock), was, share_now(load));
    if (next_ns < p->next_ns) {
        cond_broadcast(&p->relieved);
    }
    p->next_ns = next_ns;
    p->load = *load;
    mutex_unlock(&p->lock);
}

void pacer_sealed(struct pacer *p, uint64_t rows, uint64_t took_ns)
{
    const double rate = (double)rows * 1e9 / (double)(took_ns + 1);
    mutex_lock(&p->lock);
    p->rows_per_s = p->rows_per_s == 0 ? rate
                                       : p->rows_per_s + (rate - p->rows_per_s) * LAST_WEIGHT;
    cond_broadcast(&p->relieved);
    mutex_unlock(&p->lock);
}

void pacer_set_failure(struct pacer *p, enum shoal_err rc, const struct errbuf *why)
{
    mutex_lock(&p->lock);
    p->fails = rc;
    p->why = *why;
    mutex_unlock(&p->lock);
}

uint64_t pacer_held_ns(struct pacer *p)
{
    mutex_lock(&p->lock);
    const uint64_t held_ns = p->held_ns;
    mutex_unlock(&p->lock);
    return held_ns;
}

void pacer_stop(struct pacer *p)
{
    mutex_lock(&p->lock);
    p->stopping = true;
    cond_broadcast(&p->relieved);
    mutex_unlock(&p->lock);
}

/* --- waiting, all of it under the lock -------------------------------------------------------- */

struct paced_write {
    uint64_t deadline_ns; /* 0: none */
    uint64_t held_ns;
    struct errbuf *why;
};

/* Until this moment, the deadline, a relief or the end of the pacer. */
static enum shoal_err wait_until(struct pacer *p, struct paced_write *w, uint64_t until_ns)
{
    assert(mutex_is_held(&p->lock));
    const uint64_t begin_ns = clock_mono_ns(p->clock);
    const bool is_last = w->deadline_ns != 0 && w->deadline_ns < until_ns;
    (void)clock_wait_until(p->clock, &p->relieved, &p->lock, is_last ? w->deadline_ns : until_ns);
    const uint64_t now_ns = clock_mono_ns(p->clock);
    w->held_ns += now_ns - begin_ns;
    p->held_ns += now_ns - begin_ns;
    if (p->stopping) {
        return err_set(w->why, SHOAL_ECANCELED, "the shard is closing");
    }
    if (w->deadline_ns != 0 && now_ns >= w->deadline_ns) {
        return err_set(w->why, SHOAL_ETIMEOUT,
                       "the deadline passed before the rows were taken: the builders are behind");
    }
    return SHOAL_OK;
}

/* Beyond the last line, until something is sealed. Every two seconds it is asked whether that can
 * be expected. */
static enum shoal_err wait_for_room(struct pacer *p, struct paced_write *w)
{
    assert(mutex_is_held(&p->lock));
    uint64_t ask_ns = clock_mono_ns(p->clock) + WAIT_MAX_NS;
    while (p->load.growing_rows >= p->load.begin_rows * MOST) {
        const enum shoal_err rc = wait_until(p, w, ask_ns);
        if (rc != SHOAL_OK) {
            return rc;
        }
        if (clock_mono_ns(p->clock) < ask_ns) {
            continue;
        }
        if (p->fails != SHOAL_OK) {
            return err_set(w->why, SHOAL_EBUSY,
                           "%" PRIu64 " rows wait to be indexed already, which fails: %s; repeat "
                           "later",
                           p->load.growing_rows, err_why(&p->why, p->fails));
        }
        ask_ns = clock_mono_ns(p->clock) + WAIT_MAX_NS;
    }
    return SHOAL_OK;
}

/* Writers take turns: each moves the next turn back by the time that its rows take at the rate of
 * now, and waits until then. */
static enum shoal_err wait_for_turn(struct pacer *p, struct paced_write *w, uint32_t rows)
{
    assert(mutex_is_held(&p->lock));
    double share = share_now(&p->load);
    if (share == 0) {
        p->next_ns = 0;
        return SHOAL_OK;
    }
    assert(share > 0 && share <= 1);
    const double sealed = p->rows_per_s > 0 ? p->rows_per_s : ROWS_PER_S_GUESS;
    const double took_ns = rows * 1e9 / (2 * sealed * share);
    const uint64_t now_ns = clock_mono_ns(p->clock);
    const uint64_t latest_ns = now_ns + WAIT_MAX_NS;
    p->next_ns = p->next_ns > now_ns ? p->next_ns : now_ns;
    p->next_ns += took_ns < (double)WAIT_MAX_NS ? (uint64_t)took_ns : WAIT_MAX_NS;
    p->next_ns = p->next_ns < latest_ns ? p->next_ns : latest_ns;
    uint64_t turn_ns = p->next_ns;
    while (clock_mono_ns(p->clock) < turn_ns) {
        const enum shoal_err rc = wait_until(p, w, turn_ns);
        if (rc != SHOAL_OK) {
            return rc;
        }
        turn_ns = sooner(turn_ns, clock_mono_ns(p->clock), share, share_now(&p->load));
        share = fmax(share, share_now(&p->load));
    }
    return SHOAL_OK;
}

enum shoal_err pacer_wait(struct pacer *p, uint32_t rows, uint64_t deadline_ns, uint64_t *held_ns,
                          struct errbuf *why)
{
    struct paced_write w = { .deadline_ns = deadline_ns, .why = why };
    assert(rows > 0);
    mutex_lock(&p->lock);
    enum shoal_err rc = wait_for_room(p, &w);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = wait_for_turn(p, &w, rows);
done:
    mutex_unlock(&p->lock);
    *held_ns = w.held_ns;
    return rc;
}
