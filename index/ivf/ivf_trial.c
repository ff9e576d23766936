#include "index/ivf/ivf_trial.h"

#include "base/mem.h"
#include "index/kernel/row_prefetch.h"

#define K 10U
#define NPROBE_MAX 256U
/* All questions are compared with so many codes at a time, which stay in the cache meanwhile. */
#define BLOCK_ROWS 256U
/* To begin reading at another place takes as long as so many cache lines in a row. */
#define SEEK_LINES 3.0

/* The best rows for a question, which may find itself among them. */
struct trial_hits {
    struct shortlist best;
    _Alignas(float) char room[SHORTLIST_BYTES(K + 1)];
};

static uint32_t row_of(const struct ivf_trial *t, size_t question)
{
    return (uint32_t)(question * t->rows.rows / TRIAL_QUESTIONS);
}

static struct index_space space_of(const struct ivf_trial *t, size_t question)
{
    const size_t given = t->built->order[row_of(t, question)];
    return (struct index_space){ .rows = &t->rows,
                                 .query = t->a->vectors + given * t->codes.dim,
                                 .codes = &t->codes,
                                 .code_query = (void *)(t->queries + question * t->query_len) };
}

static enum shoal_err find_truth(struct ivf_trial *t, struct errbuf *why)
{
    const size_t rows = t->rows.rows;
    struct trial_hits *hits = mem_array(TRIAL_QUESTIONS, sizeof(*hits));
    if (hits == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory to try an index");
    }
    for (size_t i = 0; i < TRIAL_QUESTIONS; i++) {
        shortlist_init(&hits[i].best, K + 1, hits[i].room);
    }
    size_t at = 0;
    for (; at < rows && !index__canceled(t->a->cancel); at += BLOCK_ROWS) {
        for (size_t i = 0; i < TRIAL_QUESTIONS; i++) {
            const struct index_space space = space_of(t, i);
            space_scan_range(&space, at, at + BLOCK_ROWS < rows ? at + BLOCK_ROWS : rows,
                             &hits[i].best);
        }
    }
    for (size_t i = 0; i < TRIAL_QUESTIONS; i++) {
        shortlist_trim(&hits[i].best);
        t->truth[i] = -INFINITY;
        for (size_t j = 0; j < hits[i].best.len; j++) {
            t->truth[i] = fmaxf(t->truth[i], hits[i].best.keys[j]);
        }
    }
    mem_free(hits);
    return at < rows ? err_set(why, SHOAL_ECANCELED, "the build was cancelled") : SHOAL_OK;
}

enum shoal_err ivf_trial_init(struct ivf_trial *t, const struct ivf_assignment *a,
                              const struct index_built *built, struct errbuf *why)
{
    *t = (struct ivf_trial){ .a = a,
                             .built = built,
                             .rows = { .rows = a->len, .distance = a->config->distance } };
    TRY(codes_open(&t->codes, a->config, a->len, slice_make(built->codes, built->codes_len), why));
    t->query_len = code__round_up(t->codes.ops->query_len(t->codes.dim), CACHE_LINE);
    t->queries = mem_aligned(TRIAL_QUESTIONS * t->query_len);
    if (t->queries == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory to try an index");
    }
    for (size_t i = 0; i < TRIAL_QUESTIONS; i++) {
        t->codes.ops->prepare(&t->codes, space_of(t, i).query, t->queries + i * t->query_len);
    }
    return find_truth(t, why);
}

void ivf_trial_release(struct ivf_trial *t)
{
    mem_free(t->queries);
}

static double cost_of_seeking(size_t bytes)
{
    return SEEK_LINES + (double)bytes / CACHE_LINE;
}

double ivf_trial_links_cost(const struct ivf_trial *t, double links)
{
    const bool sketched = t->codes.dim >= IVF_LINK_SKETCHES_DIM_MIN;
    return links * cost_of_seeking(sketched ? t->codes.dim / 8 : t->codes.row_len);
}

/* Asks all questions with one effort. */
static enum shoal_err ask(const struct ivf_trial *t, const struct ivf *ivf, uint32_t nprobe,
                          struct ivf_outcome *out, struct errbuf *why)
{
    struct ivf_work work = { 0 };
    size_t found = 0;
    for (size_t i = 0; i < TRIAL_QUESTIONS; i++) {
        if (index__canceled(t->a->cancel)) {
            return err_set(why, SHOAL_ECANCELED, "the build was cancelled");
        }
        const struct index_space space = space_of(t, i);
        const struct index_query q = {
            .k = K + 1, .nprobe = nprobe, .has_left_out = true, .left_out = row_of(t, i)
        };
        struct trial_hits hits;
        shortlist_init(&hits.best, q.k, hits.room);
        TRY(ivf__search_counting(ivf, &space, &q, &hits.best, &work, why));
        shortlist_trim(&hits.best);
        for (size_t j = 0; j < hits.best.len; j++) {
            found += hits.best.keys[j] <= t->truth[i];
        }
    }
    const double each = 1.0 / TRIAL_QUESTIONS;
    *out = (struct ivf_outcome){
        .nprobe = nprobe,
        .recall = ((double)found * each - 1) / K,
        .sketches_cost = (double)(work.places * ivf->sketches.block_len) * each /
                         (PQ_BLOCK * CACHE_LINE),
        .codes_cost = (double)work.passed * each * cost_of_seeking(t->codes.row_len),
        .links_cost = ivf_trial_links_cost(t, (double)work.linked * each),
    };
    return SHOAL_OK;
}

/* Moves an outcome towards one with less effort, until it has just this recall. */
static void interpolate(struct ivf_outcome *more, const struct ivf_outcome *less, double recall)
{
    const double share = (more->recall - recall) / (more->recall - less->recall);
    more->recall = recall;
    more->nprobe -= share * (more->nprobe - less->nprobe);
    more->sketches_cost -= share * (more->sketches_cost - less->sketches_cost);
    more->codes_cost -= share * (more->codes_cost - less->codes_cost);
    more->links_cost -= share * (more->links_cost - less->links_cost);
}

enum shoal_err ivf_trial_run(const struct ivf_trial *t, double recall, struct ivf_outcome *out,
                             struct errbuf *why)
{
    void *ivf = NULL;
    enum shoal_err rc = index__ivf.open(
        t->a->config, &t->rows, slice_make(t->built->bytes, t->built->bytes_len), &ivf, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    struct ivf_outcome less = { 0 };
    *out = less;
    for (uint32_t n = 1; n <= NPROBE_MAX && out->recall < recall; n += (n + 1) / 2) {
        struct ivf_outcome more = { 0 };
        rc = ask(t, ivf, n, &more, why);
        if (rc != SHOAL_OK ||
            more.sketches_cost == 0) { /* So much effort is a scan of the codes. */
            break;
        }
        less = *out;
        *out = more;
    }
    if (out->recall > recall && less.nprobe > 0) {
        interpolate(out, &less, recall);
    }
    index__ivf.close(ivf);
    return rc;
}
