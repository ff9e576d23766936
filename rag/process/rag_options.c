#include "rag/process/rag_options.h"

#include "base/scope.h"
#include "models/worker_facts.h"
#include "slm/generator.h"
#include "slm/gpu.h"

#include <string.h>

static const struct config_option sources[] = {
    { .key = "source-roots",
      .kind = CONFIG_STRING,
      .value = "ADDRESS",
      .section = "Sources",
      .repeats = true,
      .in_lines = true,
      .help = "Allows sources within /FOLDER, s3://BUCKET/PREFIX or rclone:REMOTE:PATH. May be "
              "given several times. Without it no source can be added." },
    { .key = "converter",
      .kind = CONFIG_STRING,
      .value = "'PATTERNS TARGET'",
      .section = "Sources",
      .repeats = true,
      .in_lines = true,
      .help = "A command or a server's URL that turns the matching files into Markdown, as in "
              "'*.pdf,*.docx /opt/bin/convert'. May be given several times." },
};

static const struct config_option models[] = {
    { .key = "models",
      .kind = CONFIG_STRING,
      .value = "DIR",
      .section = "Models",
      .help = "Directory with models.json and the model files of the generator; by default "
              "../models or ../share/shoal/models beside the program. \"off\" for no models." },
    { .key = "model",
      .kind = CONFIG_STRING,
      .value = "MODEL",
      .section = "Models",
      .help = "The language model that answers: ORG/NAME on huggingface.co, downloaded at the "
              "first start; a model on this machine by its name; or a GGUF file." },
    { .key = "writer",
      .kind = CONFIG_STRING,
      .fallback = "on",
      .value = "on|off",
      .section = "Models",
      .help = "Whether Granite 3.3 2B is the default language model, which is downloaded at its "
              "first use. That takes 4 GB of memory for models, and none of --model, --models and "
              "--model-keys." },
    { .key = "provider",
      .kind = CONFIG_STRING,
      .repeats = true,
      .value = "URL[,SETTING=VALUE...]",
      .section = "Models",
      .help = "A server with OpenAI's API whose models may be used, such as Ollama at "
              "http://localhost:11434; may be repeated. generator=, embedder= and reranker= make a "
              "model the default; key-env= or key-file= say where its key is." },
    { .key = "gpu",
      .kind = CONFIG_STRING,
      .fallback = "auto",
      .value = "DEVICES",
      .section = "Models",
      .help = "The GPUs of the models, in a build that has GPU support: auto, off, or names such "
              "as Vulkan0 or CUDA0,CUDA1." },
    { .key = "model-keys",
      .kind = CONFIG_STRING,
      .value = "FILE",
      .section = "Models",
      .help = "Public keys (ssh-ed25519), one a line. Only models that one of them has signed are "
              "used, by a gateway also at other workers." },
    { .key = "model-threads",
      .kind = CONFIG_U64,
      .fallback = "0",
      .value = "N",
      .section = "Models",
      .max = 256,
      .help = "Threads of each model; 0 means one per core that the process may use." },
    { .key = "model-idle",
      .kind = CONFIG_DURATION_MS,
      .fallback = "10m",
      .value = "TIME",
      .section = "Models",
      .help = "A model that is idle for this long is unloaded; the next request waits until it is "
              "loaded again. 0: never." },
    { .key = "model-memory",
      .kind = CONFIG_BYTES,
      .fallback = "0",
      .value = "BYTES",
      .section = "Models",
      .max = UINT64_MAX,
      .help = "Memory for model weights; language models that do not fit together are swapped in "
              "and out. 0: three quarters of what the process may use." },
    { .key = "labels",
      .kind = CONFIG_STRING,
      .value = "LIST",
      .section = "Models",
      .help = "Labels of this process's generator, separated by commas, for --pin." },
    { .key = "scheduler",
      .kind = CONFIG_STRING,
      .fallback = "dynamic",
      .value = "POLICY",
      .section = "Models",
      .help = "How a gateway schedules requests on generators. dynamic: the least expected time, "
              "with copies of models as demand needs them; static: the same, but pinned models "
              "stay loaded and no others are placed; round-robin; fewest-requests." },
    { .key = "pin",
      .kind = CONFIG_STRING,
      .repeats = true,
      .value = "MODEL=LABEL",
      .section = "Models",
      .help = "The model runs only at those generators of this gateway that have the label or the "
              "name; may be repeated." },
    { .key = "document-embedder",
      .kind = CONFIG_STRING,
      .value = "MODEL",
      .section = "Models",
      .help = "The embedder of new collections of documents that name none. fast: Granite's 97m in "
              "place of its 311m; best: a large one for English; best-multilingual: always 311m." },
    { .key = "worker-wait",
      .kind = CONFIG_DURATION_MS,
      .fallback = "0ms",
      .value = "TIME",
      .section = "Models",
      .max = 3600000,
      .help = "How long a request waits for a generator when none has its model, for example while "
              "an autoscaler starts one." },
    { .key = "model-context",
      .kind = CONFIG_U64,
      .fallback = "0",
      .value = "N",
      .section = "Models",
      .max = 1u << 24,
      .help = "Context size in tokens, shared by the chats of a language model; at least 256. 0: "
              "the model's own context length or 8192, whichever is larger." },
    { .key = "model-slots",
      .kind = CONFIG_U64,
      .fallback = "8",
      .value = "N",
      .section = "Models",
      .min = 1,
      .max = GENERATOR_SEQUENCES_MAX,
      .help = "Answers that a language model generates concurrently; further ones wait." },
    { .key = "model-draft",
      .kind = CONFIG_U64,
      .fallback = "7",
      .value = "N",
      .section = "Models",
      .max = GENERATOR_DRAFT_MAX,
      .help =
          "Draft tokens for speculative decoding where an answer repeats earlier text; 0: none." },
    { .key = "prompt-cache",
      .kind = CONFIG_BYTES,
      .fallback = "1GiB",
      .value = "BYTES",
      .section = "Models",
      .max = UINT64_MAX,
      .help = "Memory for a language model's cache of conversation prompts; 0: none." },
};

static const struct config_option retention[] = {
    { .key = "keep-responses",
      .kind = CONFIG_DURATION_MS,
      .fallback = "30d",
      .value = "TIME",
      .section = "Resources",
      .max = UINT64_C(3650) * 24 * 3600 * 1000,
      .help = "How long /v1/responses stores a conversation. With 0s it stores none." },
    { .key = "keep-uploads",
      .kind = CONFIG_DURATION_MS,
      .fallback = "30d",
      .value = "TIME",
      .section = "Resources",
      .max = UINT64_C(3650) * 24 * 3600 * 1000,
      .help = "How long /v1/files keeps an upload. With 0s it accepts none." },
    { .key = "keep-bytes",
      .kind = CONFIG_BYTES,
      .fallback = "2GiB",
      .value = "SIZE",
      .section = "Resources",
      .min = 128U << 10,
      .max = UINT64_C(8) << 30,
      .help = "Each owner's storage quota for uploads, and separately for stored responses." },
};

const struct module_rows rag_options[] = {
    { "limits-store", MODULE_ROWS(sources) },
    { "sleep-after", MODULE_ROWS(models) },
    { "erase-within", MODULE_ROWS(retention) },
    { .rows = NULL },
};

const char *rag_options_providers(const struct options *o)
{
    const char *given = config_string(o->config, "provider");
    return given == NULL || strcmp(given, "off") == 0 ? NULL : given;
}

enum shoal_err rag_options_check(struct options *o, struct errbuf *why)
{
    const uint64_t context = config_u64(o->config, "model-context");
    if (slice_from_str(config_string(o->config, "labels")).len > WORKER_LABELS_MAX) {
        return err_set(why, SHOAL_EINVAL, "--labels: at most %d characters", WORKER_LABELS_MAX);
    }
    if (rag_options_providers(o) != NULL && (o->roles & ROLE_GATEWAY) == 0) {
        return err_set(why, SHOAL_EINVAL,
                       "--provider needs the role gateway; give this process --provider off");
    }
    if (context != 0 && context < GENERATOR_CONTEXT_MIN) {
        return err_set(why, SHOAL_EINVAL, "--model-context: at least %d, or 0 for the model's own",
                       GENERATOR_CONTEXT_MIN);
    }
    return gpu_check(config_string(o->config, "gpu"), why);
}
