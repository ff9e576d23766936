/* Shrink: makes a new model of one that is in a store, and lists it under a name of its own.
 *
 *     quantization   gives the matrices fewer bits
 *     pruning        removes the layers whose loss changes the model's outputs least
 *     distillation   turns an embedder into a static one
 *     adaptation     adds a LoRA adapter to a generator's weights
 *
 * The result is always one ordinary GGUF file, so that servers need to know nothing of its origin.
 * Some of the user's texts guide the work, and both models are then measured on the others.
 *
 * Threads: any. The calls block for minutes, and count the whole process's CPU time as theirs. */
#ifndef SHOAL_SLM_SHRINK_SHRINK_H
#define SHOAL_SLM_SHRINK_SHRINK_H

#include "base/clock.h"
#include "slm/hub/store.h"

#define SHRINK_TEXTS_MIN 20
#define SHRINK_LAYERS_MAX 256
#define SHRINK_FIGURES_MAX 8

struct shrink_config {
    const struct listed_model *base;
    const char *name;        /* of the new model */
    const char *dir;         /* the store that gets it; it is made if it is not there */
    const char *signing_key; /* the file of a private key that signs it; may be NULL */
    bool is_dry_run;         /* The new model is measured, but not kept. */

    uint32_t bits;  /* 8, 5 or 4; 0 leaves the matrices as they are */
    uint32_t prune; /* how many layers go */
    bool is_static;

    /* These are distinct passages in random order. Up to a fifth, from the first on, are held out.
     */
    const struct slice *texts;
    size_t texts_len;
    float overlap_weight; /* what shared words count beside the cosine in a hybrid search */

    uint32_t threads; /* 0: as many as the machine has cores */
    const struct clock *clock;
    /* Is told the step and how far it is. It may be NULL. */
    void (*progress)(void *arg, const char *step, size_t done, size_t total);
    void *arg;
};

enum figure_kind {
    FIGURE_BYTES,
    FIGURE_SPEED,      /* a rate in CPU time */
    FIGURE_SHARE,      /* of right results, from 0 to 1 */
    FIGURE_AGREEMENT,  /* the share of results that equal the first model's */
    FIGURE_PERPLEXITY, /* Lower is better. */
};

struct shrink_figure {
    enum figure_kind kind;
    const char *key;   /* static; a name for programs */
    const char *label; /* static; words for people */
    double before;
    double after;
};

struct shrink_report {
    struct listed_model model;
    size_t measured_len; /* of held-out passages */
    uint32_t layers_len; /* of the first model, if it was pruned */
    bool removed[SHRINK_LAYERS_MAX];
    struct shrink_figure figures[SHRINK_FIGURES_MAX];
    size_t figures_len;
    /* Each is a static sentence about a way in which the shrinking does not pay. */
    const char *warnings[SHRINK_FIGURES_MAX];
    size_t warnings_len;
};

/* Finds the errors that need no texts. SHOAL_EINVAL the methods or the name; SHOAL_EEXISTS the name
 * is taken; SHOAL_EUNSUPPORTED the model cannot be shrunk so; the errors of opening its file, and
 * of signature_make. */
SHOAL_MUST_CHECK enum shoal_err shrink_check(const struct shrink_config *config,
                                             struct errbuf *why);
/* A failure leaves nothing behind. The errors are those above; SHOAL_EINVAL too few texts;
 * SHOAL_EBUSY somebody is making a model of this name; SHOAL_EFULL, SHOAL_EIO, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err shrink_model(const struct shrink_config *config,
                                             struct shrink_report *out, struct errbuf *why);

/* Makes a generator of the base and the adapter, which is PEFT's folder or a GGUF file. The methods
 * and texts of the config do not count. SHOAL_EUNSUPPORTED the adapter is no plain LoRA;
 * SHOAL_EINVAL it does not fit the base; the other errors as above. */
SHOAL_MUST_CHECK enum shoal_err shrink_adapt(const struct shrink_config *config,
                                             const char *adapter, struct listed_model *out,
                                             struct errbuf *why);

#endif
