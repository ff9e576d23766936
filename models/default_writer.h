/* Default writer: the language model that writes answers and serves chats unless the operator has
 * chosen the models. It does not come with Shoal, so a worker fetches it at its first use. */
#ifndef SHOAL_MODELS_DEFAULT_WRITER_H
#define SHOAL_MODELS_DEFAULT_WRITER_H

#include "slm/hub/ready_files.h"
#include "slm/model_memory.h"

#define DEFAULT_WRITER_NAME "granite-3.3-2b-instruct"
#define DEFAULT_WRITER_SOURCE GRANITE_SOURCE
/* With less memory for all models together, a worker does without it. */
#define DEFAULT_WRITER_MEMORY_MIN UINT64_C(4000000000)
/* What it will take, while there is no file to tell. */
#define DEFAULT_WRITER_MEMORY                                   \
    ((struct model_memory){ .bytes = UINT64_C(2000000000),      \
                            .token_bytes = UINT64_C(80) * 1024, \
                            .context_tokens = 131072 })

/* It checks written sentences in other languages than English, and is fetched at its first use. */
#define MULTILINGUAL_CHECKER "mdeberta-v3-base-xnli-multilingual-nli-2mil7"
#define MULTILINGUAL_CHECKER_SOURCE                             \
    "MoritzLaurer/mDeBERTa-v3-base-xnli-multilingual-nli-2mil7" \
    "@b5113eb38ab63efdd7f280f8c144ea8b13f978ce"
#define MULTILINGUAL_CHECKER_SHA256 \
    "7c8e29f1115986d032e92b0fbaa0bdef1062a46f658b08705f237c05014a8541"

#endif
