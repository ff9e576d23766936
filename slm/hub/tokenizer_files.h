/* Tokenizer files: a model's tokenizer.json, or the same made of the two files that came before it.
 *
 * The first models with byte-level BPE (GPT-2, RoBERTa) came with vocab.json, which numbers the
 * tokens, and merges.txt, which lists the pairs that become one. Some still have only these.
 *
 * Private to the directory. Threads: any. */
#ifndef SHOAL_SLM_HUB_TOKENIZER_FILES_H
#define SHOAL_SLM_HUB_TOKENIZER_FILES_H

#include "base/err.h"
#include "base/json/json.h"

/* An empty object when `dir` has neither. The caller frees *out. SHOAL_ECORRUPT, SHOAL_EIO,
 * SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err tokenizer_files_load(const char *dir, struct json_doc **out,
                                                     struct errbuf *why);

#endif
