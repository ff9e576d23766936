/* Spill: a build of lists that keeps its codes and sketches in scratch files (base/scratch.h).
 *
 * Rows are read in their given order, so their codes and sketches are written all over these files.
 * The system would write each page back many times. So a file is filled one window at a time: a
 * pass over the vectors fills the window in memory, and the window is then copied to its place.
 *
 * The bytes are those that a build in memory gives with index_config.no_links.
 *
 * Threads: a spill belongs to one build. */
#ifndef SHOAL_INDEX_SPILL_H
#define SHOAL_INDEX_SPILL_H

#include "base/scratch.h"
#include "index/prior.h"

enum spill_file { SPILL_INDEX, SPILL_CODES, SPILL_FILES_LEN };

/* NULL stands for a build in memory in all calls. */
struct index_spill {
    const char *path;                      /* that each file has for a moment */
    size_t window_bytes;                   /* 1.. */
    struct scratch files[SPILL_FILES_LEN]; /* start zeroed */
};

/* As index_build, from a prior. The results may lie in the files. Also
 * SHOAL_EFULL and SHOAL_EIO. */
SHOAL_MUST_CHECK enum shoal_err index_build_from(const struct index_config *config,
                                                 struct index_prior *prior,
                                                 struct index_spill *spill, const float *vectors,
                                                 size_t rows, const atomic_bool *cancel,
                                                 struct index_built *out, struct errbuf *why);
/* Makes only codes, for vectors in stored order. Uses the config's distance, dim and codec. Without
 * a spill (NULL), *codes_out is the caller's (mem_free). Errors as above. */
SHOAL_MUST_CHECK enum shoal_err index_encode(const struct index_config *config,
                                             struct index_spill *spill, const float *vectors,
                                             size_t rows, const atomic_bool *cancel,
                                             char **codes_out, size_t *codes_len_out,
                                             struct errbuf *why);
/* Takes the place of index_built_release for their results, and closes the files. */
void index_spill_release(struct index_spill *spill, struct index_built *built);

/* --- private to index/ ------------------------------------------------------------------------ */

/* Allocates `len` zero bytes, in a file that is not in use. SHOAL_ENOMEM, SHOAL_EFULL, SHOAL_EIO.
 */
enum shoal_err spill__alloc(struct index_spill *spill, enum spill_file file, size_t len, char **out,
                            struct errbuf *why);
/* Frees a block of a file or of the heap. NULL is fine. */
void spill__free(struct index_spill *spill, char *block);

/* Writes the units begin..end-1 to `window`, which is zero and starts with the first of them. */
typedef enum shoal_err spill_fill_fn(void *arg, char *window, size_t begin, size_t end,
                                     struct errbuf *why);
/* Fills a zero array of units. SHOAL_ENOMEM, and the errors of `fill`. */
enum shoal_err spill__fill(const struct index_spill *spill, char *array, size_t units,
                           size_t unit_bytes, spill_fill_fn *fill, void *arg, struct errbuf *why);

#endif
