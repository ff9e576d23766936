#include "shard/segment/remote_search.h"

#include "base/mem.h"
#include "base/order.h"
#include "shard/segment/remote_rows.h"

#include <math.h>
#include <stdlib.h>

/* Fewer lists save too few bytes to be worth a risk. */
#define LISTS_MIN 8U
/* A segment whose entries have no more bytes is read whole, since a range costs about as much. */
#define WHOLE_BYTES_MAX (128U << 10)
/* So are so few allowed rows for each hit. */
#define WHOLE_ROWS_PER_HIT 4U
/* From this share of allowed rows on, most lists have some, and are fetched before the rows are
 * located. They are chosen for a smaller share, so that chance seldom costs a second round. */
#define GUESSED_SHARE_MIN (1.0F / 16)
#define GUESS_CAUTION 0.75F
/* If a filter excludes the nearest rows, its hits are the hardest of their depth, and lie in many
 * lists. So the curve is read at so many times that depth, and so many bytes are read at least. */
#define EXCLUDED_DEPTH 4
#define EXCLUDED_BYTES_MIN (4U << 20)
#define RARE_DEVIATIONS 5.0F
/* A patient search judges by so many rows that this number of them may come late. */
#define LATE_HITS_MAX 2
#define MISSES_OF_ONE 0.05F

struct code_search;

/* Of so many rows that were read, so many count. */
struct meeting {
    uint32_t read, allowed;
};

/* The search in one segment. */
struct list_probe {
    struct code_search *search;
    const struct remote_read *read;
    struct remote_rows rows;
    struct ranged_query *query;
    bool *is_read;                   /* for each list */
    uint32_t lists;                  /* that there are */
    uint32_t lists_min;              /* that are to be read */
    uint32_t lists_read;             /* so far */
    struct meeting met, met_nearest; /* in all lists that were read, and in the first */
};

struct code_search {
    const struct remote_query *q;
    struct list_probe *probes;
    size_t len;
    struct remote_round round;
    struct remote_hits *hits; /* with room for twice the query's hits_max */
    float bound;              /* A greater key is not among them. */
};

/* --- hits ------------------------------------------------------------------------------------- */

static int by_key(const void *a, const void *b)
{
    const struct remote_hit *x = a;
    const struct remote_hit *y = b;
    if (x->key != y->key) {
        return x->key < y->key ? -1 : 1;
    }
    return x->read != y->read ? order_u32(&x->read, &y->read) : order_u32(&x->ordinal, &y->ordinal);
}

static void trim(struct code_search *s)
{
    struct remote_hits *hits = s->hits;
    qsort(hits->items, hits->len, sizeof(*hits->items), by_key);
    if (hits->len >= s->q->hits_max) {
        hits->len = s->q->hits_max;
        s->bound = hits->items[hits->len - 1].key;
    }
}

static enum shoal_err take_entries(const struct remote_run *run, const void *items,
                                   struct errbuf *why)
{
    struct list_probe *p = run->arg;
    struct code_search *s = p->search;
    struct ranged_estimate estimates[REMOTE_RUN_ROWS];
    ranged_query_compare(p->query, items, run->len, estimates);
    const uint32_t met_before = p->met.allowed;
    for (uint32_t i = 0; i < run->len; i++) {
        const struct ranged_estimate *e = &estimates[i];
        bool counts = false;
        TRY(remote_rows_have(&p->rows, e->label, &counts, why));
        p->met.allowed += counts;
        if (!counts || e->key > s->bound) {
            continue;
        }
        s->hits->items[s->hits->len++] = (struct remote_hit){ .key = e->key,
                                                              .error = e->error,
                                                              .read = (uint32_t)(p - s->probes),
                                                              .ordinal = e->label,
                                                              .position = run->first + i,
                                                              .list_rank = run->tag };
        if (s->hits->len == 2 * s->q->hits_max) {
            trim(s);
        }
    }
    p->met.read += run->len;
    if (run->tag == 0) {
        p->met_nearest.read += run->len;
        p->met_nearest.allowed += p->met.allowed - met_before;
    }
    return SHOAL_OK;
}

/* --- choosing lists --------------------------------------------------------------------------- */

static bool is_read_whole(const struct list_probe *p)
{
    const struct remote_space *remote = p->rows.remote;
    return remote->curve == NULL || remote->notes.entries.len <= WHOLE_BYTES_MAX ||
           p->rows.len <= WHOLE_ROWS_PER_HIT * p->search->q->k ||
           p->read->misses < REMOTE_MISSES_MIN;
}

/* Whether chance gives so low a count once in 500 times at most. The root of a count has a standard
 * deviation of a half. */
static bool is_rare(float count, float expected)
{
    return sqrtf(expected) - sqrtf(count) > RARE_DEVIATIONS / 2;
}

/* Returns how many of the nearest lists are to be read, by what is known of the rows by now. */
static uint32_t lists_wanted(const struct list_probe *p)
{
    if (is_read_whole(p)) {
        return p->lists;
    }
    const struct ranged_lists *lists = p->rows.remote->lists;
    const struct remote_needs needs = remote_curve_needs(p->rows.remote->curve, p->read->misses);
    const bool is_guess = p->rows.by_position == NULL && remote_rows_are_selective(&p->rows);
    const float k = (float)p->search->q->k;
    float rows = 0;
    float allowed = 0;
    float excluded = 0; /* nearest rows that have too few allowed ones to be chance */
    size_t bytes = 0;   /* of the lists that have allowed rows */
    for (uint32_t len = 1; len < p->lists; len++) {
        const uint32_t *list = &ranged_lists_begins(lists)[ranged_query_list(p->query, len - 1)];
        const float own = remote_rows_count(&p->rows, list[0], list[1]);
        rows += (float)(list[1] - list[0]);
        allowed += own * (is_guess ? GUESS_CAUTION : 1);
        bytes += own > 0 ? (list[1] - list[0]) * ranged_lists_entry_bytes(lists) : 0;
        excluded = allowed < k && is_rare(allowed, rows * remote_rows_share(&p->rows)) ? rows
                                                                                       : excluded;
        if (len < p->lists_min || allowed < k || (excluded > 0 && bytes < EXCLUDED_BYTES_MIN)) {
            continue;
        }
        const float depth = fmaxf(k * rows / allowed, EXCLUDED_DEPTH * excluded);
        if ((float)len >= remote_needs_at(&needs, depth)) {
            return len;
        }
    }
    return p->lists;
}

static enum shoal_err add_entries(struct list_probe *p, uint32_t begin, uint32_t end, uint32_t rank,
                                  struct errbuf *why)
{
    struct remote_run run = { .stream = p->rows.remote->notes.entries,
                              .item_bytes = ranged_lists_entry_bytes(p->rows.remote->lists),
                              .take = take_entries,
                              .arg = p,
                              .tag = rank };
    for (uint32_t at = begin; remote_rows_next(&p->rows, &at, end, &run);) {
        TRY(remote_round_add(&p->search->round, run, why));
    }
    return SHOAL_OK;
}

static enum shoal_err add_list(struct list_probe *p, uint32_t list, uint32_t rank,
                               struct errbuf *why)
{
    const uint32_t *begins = ranged_lists_begins(p->rows.remote->lists);
    if (p->is_read[list]) {
        return SHOAL_OK;
    }
    p->is_read[list] = true;
    return add_entries(p, begins[list], begins[list + 1], rank, why);
}

/* The reader fetches short gaps along, so their lists cost no bytes. */
static enum shoal_err add_gaps(struct list_probe *p, struct errbuf *why)
{
    const uint32_t *begins = ranged_lists_begins(p->rows.remote->lists);
    const size_t rows_max = (BLOCK_GAP_MAX - BLOCK_BYTES) /
                            ranged_lists_entry_bytes(p->rows.remote->lists);
    uint32_t gap = 0; /* the list behind the last one that is read; 0: none is so far */
    for (uint32_t list = 0; list < p->lists; list++) {
        if (!p->is_read[list]) {
            continue;
        }
        const bool is_short = gap > 0 && begins[list] - begins[gap] <= rows_max;
        for (; is_short && gap < list; gap++) {
            TRY(add_list(p, gap, p->lists, why));
        }
        gap = list + 1;
    }
    return SHOAL_OK;
}

static enum shoal_err add_lists(struct list_probe *p, struct errbuf *why)
{
    const uint32_t *begins = ranged_lists_begins(p->rows.remote->lists);
    const uint32_t wanted = lists_wanted(p);
    if (p->lists_read == 0 && wanted == p->lists) {
        p->lists_read = wanted;
        return add_entries(p, 0, begins[wanted], 0, why);
    }
    for (; p->lists_read < wanted; p->lists_read++) {
        TRY(add_list(p, ranged_query_list(p->query, p->lists_read), p->lists_read, why));
    }
    /* A patient search judges by the ranks of its lists, and located rows leave other gaps. */
    return p->search->q->missed_max > 0 || p->rows.by_position != NULL ? SHOAL_OK
                                                                       : add_gaps(p, why);
}

/* Whether rows that were taken to be spread evenly have proved to be rare near the query. */
static bool has_met_few(const struct list_probe *p)
{
    const float least = GUESS_CAUTION * remote_rows_share(&p->rows);
    return p->met.allowed < p->search->q->k || (float)p->met.allowed < least * (float)p->met.read ||
           (float)p->met_nearest.allowed < least / 2 * (float)p->met_nearest.read;
}

static bool must_locate(const struct list_probe *p)
{
    return p->rows.by_ordinal != NULL && p->rows.by_position == NULL &&
           p->rows.remote->notes.entries.len > WHOLE_BYTES_MAX &&
           (remote_rows_are_selective(&p->rows) || (p->lists_read > 0 && has_met_few(p)));
}

/* Adds what the segment needs in the next round, and sets *is_open if it may need more. */
static enum shoal_err plan_round(struct list_probe *p, bool *is_open, struct errbuf *why)
{
    const uint32_t before = p->lists_read;
    if (before == p->lists) {
        return SHOAL_OK;
    }
    if (!must_locate(p)) {
        TRY(add_lists(p, why));
        *is_open = *is_open || (p->lists_read > before && p->rows.by_ordinal != NULL);
        return SHOAL_OK;
    }
    *is_open = true;
    if (before == 0 && remote_rows_share(&p->rows) >= GUESSED_SHARE_MIN &&
        lists_wanted(p) < p->lists) {
        TRY(add_lists(p, why));
    }
    return remote_rows_locate(&p->rows, &p->search->round, why);
}

static enum shoal_err read_lists(struct code_search *s, struct errbuf *why)
{
    for (bool is_open = true; is_open;) {
        is_open = false;
        for (size_t i = 0; i < s->len; i++) {
            TRY(plan_round(&s->probes[i], &is_open, why));
        }
        TRY(remote_round_fetch(&s->round, why));
    }
    trim(s);
    return SHOAL_OK;
}

/* --- patience --------------------------------------------------------------------------------- */

static bool has_late_hits(const struct code_search *s)
{
    const float enough = fmaxf((float)s->q->k, LATE_HITS_MAX / s->q->missed_max);
    const size_t judged = (size_t)fminf(enough, (float)s->hits->len);
    size_t late = 0;
    for (const struct remote_hit *h = s->hits->items; h < s->hits->items + judged; h++) {
        const struct list_probe *p = &s->probes[h->read];
        late += p->lists_read < p->lists && h->list_rank >= p->lists_read / 2;
    }
    return (float)late > s->q->missed_max * (float)judged;
}

static void double_lists(struct code_search *s)
{
    for (struct list_probe *p = s->probes; p < s->probes + s->len; p++) {
        if (p->lists_read < p->lists) {
            p->lists_min = 2 * (p->lists_read > 0 ? p->lists_read : lists_wanted(p));
        }
    }
}

static enum shoal_err read_patiently(struct code_search *s, struct errbuf *why)
{
    do {
        double_lists(s);
        TRY(read_lists(s, why));
    } while (has_late_hits(s));
    return SHOAL_OK;
}

/* --- the search ------------------------------------------------------------------------------- */

static void code_search_release(struct code_search *s)
{
    for (size_t i = 0; i < s->len; i++) {
        remote_rows_release(&s->probes[i].rows);
        ranged_query_free(s->probes[i].query);
        mem_free(s->probes[i].is_read);
    }
    mem_free(s->probes);
    remote_round_release(&s->round);
}
SCOPE_VALUE(struct code_search, code_search_release);

/* A segment in which no row counts is left without lists. */
static enum shoal_err add_probe(struct code_search *s, const struct remote_read *read)
{
    struct list_probe *p = &s->probes[s->len++];
    *p = (struct list_probe){ .search = s,
                              .read = read,
                              .lists_min = (uint32_t)max_u64(read->lists_min, LISTS_MIN) };
    TRY(remote_rows_init(&p->rows, read->segment, s->q->space, read->filter));
    if (p->rows.len == 0) {
        return SHOAL_OK;
    }
    p->lists = ranged_lists_len(p->rows.remote->lists);
    p->is_read = mem_calloc(p->lists, sizeof(*p->is_read));
    TRY_ALLOC(p->is_read);
    return ranged_query_new(p->rows.remote->lists, s->q->vector, &p->query);
}

enum shoal_err remote_search(const struct remote_query *q, const struct remote_read *reads,
                             size_t len, struct remote_hits *out, struct errbuf *why)
{
    assert(len > 0 && q->k > 0 && q->hits_max >= q->k);
    *out = (struct remote_hits){ .items = mem_array(2 * q->hits_max, sizeof(*out->items)) };
    SCOPED(code_search_release)
    struct code_search s = {
        .q = q,
        .probes = mem_array(len, sizeof(*s.probes)),
        .round = { .reader = segment__reader(reads->segment), .use = BLOCK_LOOKUP },
        .hits = out,
        .bound = INFINITY,
    };
    TRY_ALLOC(out->items);
    TRY_ALLOC(s.probes);
    for (size_t i = 0; i < len; i++) {
        TRY(add_probe(&s, &reads[i]));
    }
    return q->missed_max > 0 ? read_patiently(&s, why) : read_lists(&s, why);
}

void remote_hits_release(struct remote_hits *h)
{
    mem_free(TAKE(h->items));
}

enum shoal_err remote_search_one(const struct segment *s, uint32_t space,
                                 const struct index_query *q, struct index_hit *hits, size_t *n_out,
                                 struct errbuf *why)
{
    const enum distance distance = segment_manifest_space(segment_info(s), space)->index.distance;
    const struct remote_read read = { s, q->filter, MISSES_OF_ONE, q->nprobe };
    const struct remote_query query = { space, q->vector, .k = q->k, .hits_max = q->k };
    SCOPED(remote_hits_release) struct remote_hits found = { .len = 0 };
    TRY(remote_search(&query, &read, 1, &found, why));
    for (*n_out = 0; *n_out < found.len; ++*n_out) {
        const struct remote_hit *h = &found.items[*n_out];
        hits[*n_out] = (struct index_hit){ h->ordinal, ranged_score(distance, h->key) };
    }
    return SHOAL_OK;
}
