/* Trial: what a search of an IVF has to read for a good recall.
 *
 * Some of its rows are the questions, each as if it were not among them. A scan of the codes gives
 * the true answers, so no other vector is read. Work is counted and not timed: the same rows get
 * the same index on a busy machine as on an idle one.
 *
 * Threads: belongs to one build. Private to index/. */
#ifndef SHOAL_INDEX_IVF_TRIAL_H
#define SHOAL_INDEX_IVF_TRIAL_H

#include "index/ivf/ivf_assign.h"

#define TRIAL_QUESTIONS 256U

struct ivf_trial {
    const struct ivf_assignment *a;
    const struct index_built *built;
    struct index_rows rows;
    struct codes codes;
    char *queries; /* Each question has query_len bytes, in which it is prepared for the codes. */
    size_t query_len;
    float truth[TRIAL_QUESTIONS]; /* the key of each one's last true neighbour */
};

/* An effort, and the means of a search with it. Costs are in cache lines that are read in a row. */
struct ivf_outcome {
    double nprobe;
    double recall;
    double sketches_cost;
    double codes_cost; /* of the rows that the sketches let pass */
    double links_cost;
};

/* `a` and `built` outlive the trial. The codes of `built` stay, and its bytes may change between
 * runs. The trial is released after a failure, too. SHOAL_ENOMEM, SHOAL_ECANCELED. */
enum shoal_err ivf_trial_init(struct ivf_trial *t, const struct ivf_assignment *a,
                              const struct index_built *built, struct errbuf *why);
void ivf_trial_release(struct ivf_trial *t);
/* Finds the least effort with this recall, or else the greatest that was tried.
 * SHOAL_ENOMEM, SHOAL_ECANCELED. */
enum shoal_err ivf_trial_run(const struct ivf_trial *t, double recall, struct ivf_outcome *out,
                             struct errbuf *why);
/* Returns the cost of following so many links. */
double ivf_trial_links_cost(const struct ivf_trial *t, double links);

#endif
