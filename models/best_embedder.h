/* Best embedders: what `--document-embedder best` and `best-multilingual` stand for. A worker
 * whose list lacks the one that is asked for fetches it. docs/BENCHMARK.md has the measurements by
 * which they were chosen.
 *
 * Threads: pure functions. */
#ifndef SHOAL_MODELS_BEST_EMBEDDER_H
#define SHOAL_MODELS_BEST_EMBEDDER_H

#include <stdint.h>

struct best_embedder {
    const char *word; /* the option's value */
    const char *name; /* Collections keep this, since the word may get another meaning. */
    const char *source;
    const char *weights_sha256;
    uint32_t dim;
    const char *fingerprint; /* for a collection that is made during the download */
};

/* Both return NULL if there is none, or if the argument is NULL. */
const struct best_embedder *best_embedder_of_word(const char *word);
const struct best_embedder *best_embedder_of_name(const char *name);
/* Returns the name that a word stands for. Any other text, and NULL, is returned as it is. */
const char *best_embedder_resolve(const char *word);

#endif
