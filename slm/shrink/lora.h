/* LoRA: an adapter adds the product of two thin matrices to some of a generator's own (Hu and
 * others, 2021). Here the sum is computed once, so the result runs as fast as its base, and is one
 * file with one checksum. Private to the directory.
 *
 * An adapter's changes are often smaller than a step of a quantized weight, and rounding to the
 * nearest step would undo them. So changed matrices get 8 bits and are rounded stochastically,
 * which keeps each change on average.
 *
 * Threads: one. */
#ifndef SHOAL_SLM_SHRINK_LORA_H
#define SHOAL_SLM_SHRINK_LORA_H

#include "slm/shrink/rewrite.h"

/* Changes the plan by the adapter at `adapter`, and writes it to `path`. The errors are those of
 * shrink_adapt. */
SHOAL_MUST_CHECK enum shoal_err lora__write(struct rewrite *plan, const char *adapter,
                                            const char *path, struct errbuf *why);

#endif
