/* Rewrite: the plan of a GGUF file that is made of another. It begins as a copy, is changed, and is
 * then written a few rows at a time, so that memory does not grow with the model. Private to the
 * directory.
 *
 * Threads: one. */
#ifndef SHOAL_SLM_SHRINK_REWRITE_H
#define SHOAL_SLM_SHRINK_REWRITE_H

#include "slm/shrink/shrink.h"
#include "slm/tensor_file.h"

struct rewrite {
    const struct shrink_config *config;
    const struct tensor_file *source;
    struct gguf_context *head;      /* the new file's keys */
    struct planned_tensor *tensors; /* in the order of the source's */
    size_t len;
};

/* The config and the source outlive the plan. The caller releases it after a failure, too.
 * SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err rewrite__init(struct rewrite *r, const struct shrink_config *config,
                                              const struct tensor_file *source);
void rewrite__release(struct rewrite *r);

/* Returns the type of about so many bits that rows of this length can have. */
enum ggml_type rewrite__type(uint32_t bits, size_t cols);
/* Gives the large matrices so many bits, unless they have no more. Returns how many it changed. */
size_t rewrite__quantize(struct rewrite *r, uint32_t bits);
/* Leaves out the layers that are marked, and numbers the others anew. */
void rewrite__remove_layers(struct rewrite *r, const bool removed[SHRINK_LAYERS_MAX]);

/* Writes the file; a plan can do so once. `step` is for the config's progress, or NULL.
 * SHOAL_ENOMEM and the errors of err_errno(). */
SHOAL_MUST_CHECK enum shoal_err rewrite__write(struct rewrite *r, const char *path,
                                               const char *step, struct errbuf *why);

static inline void shrink__progress(const struct shrink_config *config, const char *step,
                                    size_t done, size_t total)
{
    if (config->progress != NULL && step != NULL) {
        config->progress(config->arg, step, done, total);
    }
}

#endif
