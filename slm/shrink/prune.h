/* Prune: finds the layers that a model misses least. Private to the directory.
 *
 * The model is run without each layer, and its outputs are held against those of the whole model.
 * Layers stand in for each other, so they go one at a time, and the best few candidates are tried
 * again after each removal (as in SLEB: Song and others, 2024).
 *
 * Threads: one. */
#ifndef SHOAL_SLM_SHRINK_PRUNE_H
#define SHOAL_SLM_SHRINK_PRUNE_H

#include "slm/shrink/measure.h"

/* SHOAL_EUNSUPPORTED the model's layers are not alike; SHOAL_EINVAL config->prune does not suit
 * it. */
SHOAL_MUST_CHECK enum shoal_err prune__check(const struct shrink_config *config,
                                             const struct tensor_file *source, struct errbuf *why);
/* Marks config->prune layers. `whole` is a run of the whole model on the texts that guide the work.
 * Trials of an encoder are written to the path `scratch`. */
SHOAL_MUST_CHECK enum shoal_err prune__choose(const struct measure_run *whole, const char *scratch,
                                              bool removed[SHRINK_LAYERS_MAX], struct errbuf *why);

#endif
