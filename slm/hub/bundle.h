/* Bundle: models in one file, for a machine without a network. It is a tar archive of a store:
 * models.json first, with sums and signatures, and then the files in the order of that list.
 *
 * Threads: any. Both calls block for as long as it takes to read the models. */
#ifndef SHOAL_SLM_HUB_BUNDLE_H
#define SHOAL_SLM_HUB_BUNDLE_H

#include "base/clock.h"
#include "slm/hub/signature.h"

struct bundle_config {
    const char *path; /* of the bundle */
    /* Told now and then how many of a model's bytes are copied. May be NULL. */
    void (*progress)(void *arg, const char *model, uint64_t done, uint64_t total);
    void *arg;
    /* These are for bundle_install alone. */
    const char *dir;                 /* the store; made when it is not there */
    const struct trusted_keys *keys; /* may be NULL */
    const struct clock *clock;
};

/* Writes the models, which all have a file, and compares each with its sum on the way. The same
 * models give the same bytes. A failure leaves what was at the path. SHOAL_EEXISTS a file that is
 * no bundle is there; SHOAL_ECORRUPT; the errors of base/disk.h. */
SHOAL_MUST_CHECK enum shoal_err bundle_write(const struct bundle_config *config,
                                             const struct models *models, struct errbuf *why);

/* Puts the bundle's models into the store, and lists them in *out. It changes the store only after
 * all have passed: signature, sum, and a trial as that of a pull. A model takes the place of one of
 * its name, but an embedder only if it makes the same vectors. SHOAL_EINVAL no bundle, or a model
 * that does not work; SHOAL_ECORRUPT; SHOAL_EDENIED a signature; SHOAL_EEXISTS the embedder;
 * SHOAL_EBUSY another bundle is being installed; the errors of store_add. */
SHOAL_MUST_CHECK enum shoal_err bundle_install(const struct bundle_config *config,
                                               struct models *out, struct errbuf *why);

#endif
