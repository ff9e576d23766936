#include "shard/recall_sampler.h"

#include "base/hash.h"
#include "base/mem.h"
#include "shard/filter/filter.h"

#include <assert.h>
#include <string.h>

#define DEPTH 10u
#define INTERVAL_NS 1000000000ull
/* A scan may take one part in so many of the time. */
#define SCAN_SHARE 50u
#define SCAN_SHARE_ON_DISK 500u
#define SCAN_DEADLINE_NS 10000000000ull
/* Bytes of a filter as JSON; a longer one is not kept. */
#define FILTER_MAX 4096u
/* To print or parse such a filter. */
#define FILTER_ARENA_MAX (1u << 20)

struct recall_sample {
    struct pool_job job;
    struct recall_sampler *sampler;
    struct shard_query q; /* without its filter; the vector is in `bytes` */
    struct slice filter;  /* JSON, in `bytes`: the filter itself ends with its request */
    enum distance distance;
    uint64_t applied;
    bool gives_feedback;
    struct effort_sample feedback; /* until the trials: without number, neighbours and misses */
    uint32_t depth;                /* so many hits are compared */
    struct shard_hit hits[EFFORT_K_MAX];
    uint32_t len;
    char bytes[]; /* the vector, then the filter */
};

void recall_sampler_init(struct recall_sampler *r, const struct clock *clock, struct pool *pool,
                         const struct recall_host *host)
{
    *r = (struct recall_sampler){ .clock = clock, .pool = pool, .host = *host };
    mutex_init(&r->lock);
    cond_init(&r->idle);
}

void recall_sampler_release(struct recall_sampler *r)
{
    assert(!r->active);
    cond_release(&r->idle);
    mutex_release(&r->lock);
}

/* --- the other answer ------------------------------------------------------------------------- */

/* How many of the truth's first `len` hits the search found. One as good as the last counts. */
static uint32_t count_found(enum distance distance, const struct shard_hit *hits, size_t hits_len,
                            const struct shard_hit *truth, size_t len)
{
    uint32_t found = 0;
    const float worst = truth[len - 1].score;
    for (size_t i = 0; i < hits_len && i < len; i++) {
        found += !distance_better(distance, worst, hits[i].score);
    }
    return found;
}

static bool has_point(const struct recall_truth *truth, const struct point_id *id)
{
    for (size_t i = 0; i < truth->len; i++) {
        if (point_id_compare(&truth->hits[i].id, id) == 0) {
            return true;
        }
    }
    return false;
}

/* Leaves in both answers the points that have not changed between them. A hit that belongs into
 * the truth by its score and is not there has changed. Rows from behind the depth have moved up
 * into the places of such hits, and do not count. */
static void drop_changed(struct recall_sample *s, struct recall_truth *truth)
{
    const bool has_all_rows = truth->len < s->depth;
    const float worst = truth->hits[truth->len - 1].score;
    size_t kept = 0;
    for (size_t i = 0; i < truth->len; i++) {
        truth->hits[kept] = truth->hits[i];
        kept += truth->hits[i].version <= s->applied;
    }
    truth->len = kept;
    kept = 0;
    for (size_t i = 0; i < s->len; i++) {
        const struct shard_hit hit = s->hits[i];
        const bool belongs = has_all_rows || distance_better(s->distance, hit.score, worst);
        s->hits[kept] = hit;
        kept += !belongs || has_point(truth, &hit.id);
    }
    const size_t depth = s->depth - (s->len - kept);
    s->len = (uint32_t)kept;
    truth->len = truth->len < depth ? truth->len : depth;
}

static void count_recall(struct recall_sample *s, struct recall_truth *truth)
{
    const struct recall_host *host = &s->sampler->host;
    if (truth->applied != s->applied) {
        drop_changed(s, truth);
    }
    const size_t len = truth->len < DEPTH ? truth->len : DEPTH;
    if (len > 0) {
        host->count(host->arg, len, count_found(s->distance, s->hits, s->len, truth->hits, len));
    }
}

/* The trials follow the scan at once, so hardly a neighbour changes in between. If one fails, as
 * when the shard closes, there is no feedback. */
static void try_levels(const struct recall_sample *s, const struct recall_truth *truth)
{
    const struct recall_host *host = &s->sampler->host;
    struct effort_sample sample = s->feedback;
    const enum effort_class of = sample.kind.of;
    sample.number = host->begin_trials(host->arg);
    sample.neighbours = (uint8_t)truth->len;
    size_t missed = truth->len;
    for (unsigned level = of == EFFORT_PATIENT ? EFFORT_LEVEL_PLAIN : 0;
         level < EFFORT_LEVELS && missed > 0; level++) {
        struct shard_hit hits[EFFORT_K_MAX];
        size_t n = 0;
        if (host->try_effort(host->arg, &s->q, of, effort_level_factor(level), hits, &n) !=
            SHOAL_OK) {
            return;
        }
        missed = truth->len - count_found(s->distance, hits, n, truth->hits, truth->len);
        sample.missed[level] = (uint8_t)missed;
    }
    host->feed_back(host->arg, &sample);
}

/* Returns whether the rows were on the disk. */
static bool compare(struct recall_sample *s)
{
    const struct recall_sampler *r = s->sampler;
    struct recall_truth truth = { .len = 0 };
    s->q.deadline_ns = clock_mono_ns(r->clock) + SCAN_DEADLINE_NS;
    struct shard_query q = s->q;
    struct arena arena;
    arena_init(&arena, FILTER_ARENA_MAX);
    if (s->filter.len > 0 && filter_parse_text(s->filter, &arena, &q.filter, NULL) != SHOAL_OK) {
        arena_release(&arena); /* out of memory */
        return false;
    }
    q.params.exact = true;
    q.k = s->depth;
    if (r->host.scan(r->host.arg, &q, &truth) == SHOAL_OK && truth.len > 0) {
        if (s->gives_feedback) {
            try_levels(s, &truth);
        }
        count_recall(s, &truth);
    }
    arena_release(&arena);
    return truth.on_disk;
}

static void go_idle(struct recall_sampler *r)
{
    mutex_lock(&r->lock);
    assert(r->active);
    r->active = false;
    cond_broadcast(&r->idle); /* afterwards the shard may be gone */
    mutex_unlock(&r->lock);
}

static void run_job(void *arg)
{
    struct recall_sample *s = arg;
    struct recall_sampler *r = s->sampler;
    const uint64_t begun_ns = clock_mono_ns(r->clock);
    mutex_lock(&r->lock);
    const bool stopping = r->stopping;
    mutex_unlock(&r->lock);
    const bool on_disk = !stopping && compare(s);
    mem_free(s);
    const uint64_t now_ns = clock_mono_ns(r->clock);
    const uint64_t pause_ns = (now_ns - begun_ns) * (on_disk ? SCAN_SHARE_ON_DISK : SCAN_SHARE);
    atomic_store(&r->next_ns, now_ns + (pause_ns > INTERVAL_NS ? pause_ns : INTERVAL_NS));
    go_idle(r);
}

/* --- keeping a search ------------------------------------------------------------------------- */

static struct recall_sample *copy(struct recall_sampler *r, const struct recall_answer *a,
                                  struct slice filter)
{
    const size_t vector_len = a->vector_bytes;
    struct recall_sample *s = mem_alloc(sizeof(*s) + vector_len + filter.len);
    if (s == NULL) {
        return NULL;
    }
    *s = (struct recall_sample){ .job = { .run = run_job, .arg = s },
                                 .sampler = r,
                                 .q = *a->q,
                                 .distance = a->distance,
                                 .applied = a->applied,
                                 .gives_feedback = a->gives_feedback,
                                 .feedback = { .kind = a->kind,
                                               .query = (uint32_t)hash64(a->q->vector, vector_len),
                                               .hardness = a->hardness },
                                 .depth = a->gives_feedback ? a->q->k : DEPTH };
    assert(s->depth <= EFFORT_K_MAX);
    s->depth = a->depth_max > 0 && a->depth_max < s->depth ? a->depth_max : s->depth;
    memcpy(s->bytes, a->q->vector, vector_len);
    if (filter.len > 0) {
        memcpy(s->bytes + vector_len, filter.data, filter.len);
    }
    s->q.vector = (const float *)(const void *)s->bytes;
    s->q.filter = NULL;
    s->q.prepared = NULL;
    s->q.shared_scan = NULL;
    s->filter = slice_make(s->bytes + vector_len, filter.len);
    s->len = a->len < s->depth ? (uint32_t)a->len : s->depth;
    for (uint32_t i = 0; i < s->len; i++) {
        s->hits[i] = a->hits[i];
    }
    return s;
}

/* NULL when the filter is too long, or no memory is left. */
static struct recall_sample *keep(struct recall_sampler *r, const struct recall_answer *a)
{
    struct arena arena;
    struct slice filter;
    struct recall_sample *s = NULL;
    arena_init(&arena, FILTER_ARENA_MAX);
    if (filter_print(a->q->filter, &arena, &filter, NULL) == SHOAL_OK && filter.len <= FILTER_MAX) {
        s = copy(r, a, filter);
    }
    arena_release(&arena);
    return s;
}

/* Only what an exact search of the same query would answer in the same way. */
static bool is_comparable(const struct recall_answer *a)
{
    const struct shard_query *q = a->q;
    return (q->k >= DEPTH || a->gives_feedback) && !q->has_threshold && !q->params.no_rescore &&
           !q->params.indexed_only;
}

void recall_sampler_offer(struct recall_sampler *r, const struct recall_answer *answer)
{
    if (!is_comparable(answer) ||
        clock_mono_ns(r->clock) < atomic_load_explicit(&r->next_ns, memory_order_relaxed)) {
        return;
    }
    mutex_lock(&r->lock);
    const bool takes = !r->active && !r->stopping;
    r->active = r->active || takes;
    mutex_unlock(&r->lock);
    if (!takes) {
        return;
    }
    struct recall_sample *s = keep(r, answer);
    if (s == NULL) { /* the next one may be as long */
        atomic_store(&r->next_ns, clock_mono_ns(r->clock) + INTERVAL_NS);
    }
    if (s == NULL || pool_submit(r->pool, &s->job) != SHOAL_OK) {
        mem_free(s);
        go_idle(r);
    }
}

void recall_sampler_wait(struct recall_sampler *r)
{
    mutex_lock(&r->lock);
    while (r->active) {
        cond_wait(&r->idle, &r->lock);
    }
    mutex_unlock(&r->lock);
}

void recall_sampler_stop(struct recall_sampler *r)
{
    mutex_lock(&r->lock);
    r->stopping = true;
    mutex_unlock(&r->lock);
    recall_sampler_wait(r);
}
