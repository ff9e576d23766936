/* Convert: a model as its publisher stores it (safetensors, config.json, tokenizer.json) to one
 * GGUF file.
 *
 * Llama, SmolLM3 and Granite generate. BERT, RoBERTa, XLM-RoBERTa and DistilBERT embed, find
 * answers or judge passages, by the last step that the file has. DeBERTa-v3 judges entailment.
 * Other families, and settings that are not understood, are refused by name before anything is
 * written. Matrices are quantized on the way, a few rows at a time, so that memory does not grow
 * with the model.
 *
 * Threads: any. Blocks for as long as it takes to read the model. */
#ifndef SHOAL_SLM_HUB_CONVERT_H
#define SHOAL_SLM_HUB_CONVERT_H

#include "base/err.h"
#include "slm/hub/modules.h"
#include "slm/inference.h"

#include <stdint.h>

/* Says whether a model of this config.json and modules.json can be converted, before its other
 * files are fetched. *modules names those of an embedder. SHOAL_EUNSUPPORTED says what is not
 * known. */
SHOAL_MUST_CHECK enum shoal_err convert_check(const char *dir, enum model_kind *kind,
                                              struct modules *modules, struct errbuf *why);

/* Finds the errors of convert_model that lie in other files than the weights. */
SHOAL_MUST_CHECK enum shoal_err convert_check_settings(const char *dir, const char *name,
                                                       struct errbuf *why);

/* Writes the model in `dir` to the new file `to`. What a failure leaves there is worth nothing.
 * SHOAL_EUNSUPPORTED; SHOAL_ECORRUPT the files do not fit together; SHOAL_ENOTFOUND one is missing;
 * SHOAL_EFULL, SHOAL_EIO, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err convert_model(const char *dir, const char *name, const char *to,
                                              struct errbuf *why);

#endif
