/* Modules: the steps by which sentence-transformers makes one vector of a text, as the publisher's
 * files list them. After the transformer comes a pooling, then any dense layers, then perhaps the
 * scaling to unit length, which Shoal always does. A prompt goes before each text.
 *
 * A model without these files takes the mean of its tokens, as sentence-transformers does.
 *
 * Private to the directory. Threads: any. */
#ifndef SHOAL_SLM_HUB_MODULES_H
#define SHOAL_SLM_HUB_MODULES_H

#include "base/err.h"
#include "slm/embedder_prefixes.h"
#include "slm/model_keys.h"

#include <llama.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define MODULES_NAME "modules.json"
#define MODULE_PATH_MAX 64

struct dense_module {
    char path[MODULE_PATH_MAX]; /* of its directory, below the model's */
    uint32_t inputs;
    uint32_t outputs;
    bool has_bias;
    bool has_tanh;
};

struct modules {
    bool is_listed; /* There is a modules.json. */
    char pooling_path[MODULE_PATH_MAX];
    struct dense_module dense[MODEL_DENSE_LAYERS_MAX];
    size_t dense_len;
    bool normalizes;

    /* modules_read sets these. */
    enum llama_pooling_type pooling;
    uint32_t tokens_max; /* that the publisher has it read; 0: as many as it has positions */
    bool lowercases;     /* It wants texts in small letters before the tokenizer gets them. */
    struct embedder_prefixes prefixes;
};

/* Reads modules.json alone, which tells what further files the model has. SHOAL_EUNSUPPORTED a step
 * is not known; SHOAL_ECORRUPT, SHOAL_EIO, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err modules_list(const char *dir, struct modules *out,
                                             struct errbuf *why);
/* Reads the settings of the listed steps. `name` is the model's, and `dim` the width of its
 * transformer. The errors are those of modules_list. */
SHOAL_MUST_CHECK enum shoal_err modules_read(const char *dir, const char *name, uint32_t dim,
                                             struct modules *m, struct errbuf *why);

#endif
