/* Models: the list of files that this process's model worker may load, by its options.
 *
 * Threads: none; read at start-up. */
#ifndef SHOAL_MODELS_WORKERS_MODELS_H
#define SHOAL_MODELS_WORKERS_MODELS_H

#include "base/err.h"
#include "slm/hub/store.h"

/* `dir` as given by --models: NULL takes what comes with the program and what the user has pulled;
 * "off" takes none. A directory that was named must be there and well-formed.
 * `generator` as given by --model, or NULL: a GGUF file, a model of the lists by its name, or one
 * of the hub, which is pulled when it is first loaded and has no path until then. It comes first
 * and generates in the place of what is listed. */
SHOAL_MUST_CHECK enum shoal_err models_load(const char *dir, const char *generator,
                                            struct models *out, struct errbuf *why);
/* If `word`, as given by --document-embedder, stands for a model of best_embedder.h that the list
 * lacks, appends that model without a path. `word` may be NULL. SHOAL_EFULL. */
SHOAL_MUST_CHECK enum shoal_err models_add_embedder(const char *word, struct models *m,
                                                    struct errbuf *why);
/* Makes the model of default_writer.h the first language model. From now on each language model
 * that is missing is fetched only on demand. SHOAL_EFULL. */
SHOAL_MUST_CHECK enum shoal_err models_add_writer(struct models *m, struct errbuf *why);
/* Decides by the word of --prefetch which models are on demand. With "named" they stay as they are
 * listed. SHOAL_EINVAL. */
SHOAL_MUST_CHECK enum shoal_err models_set_prefetch(const char *word, struct models *m,
                                                    struct errbuf *why);

#endif
