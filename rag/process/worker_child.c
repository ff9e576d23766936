#include "rag/process/worker_child.h"

#include <inttypes.h>
#include <stdio.h>

#define MODEL_OPTIONS_LEN 7
#define MODEL_OPTION_MAX 48

/* Prints the numbers that the generator's process takes over, as words of its command line. */
static void print_model_options(const struct options *o, char words[][MODEL_OPTION_MAX])
{
    const struct {
        const char *key;
        uint64_t value;
        const char *unit;
    } all[MODEL_OPTIONS_LEN] = {
        { "model-threads", o->model_threads, "" },
        { "model-idle", o->model_idle_ms, "ms" },
        { "model-context", o->model_context, "" },
        { "model-slots", o->model_slots, "" },
        { "model-draft", o->model_draft, "" },
        { "prompt-cache", o->prompt_cache_bytes, "" },
        { "model-memory", o->model_memory_bytes, "" },
    };
    for (size_t i = 0; i < MODEL_OPTIONS_LEN; i++) {
        (void)snprintf(words[i], MODEL_OPTION_MAX, "--%s=%" PRIu64 "%s", all[i].key, all[i].value,
                       all[i].unit);
    }
}

enum shoal_err worker_child_start(const struct worker_child_config *config, struct child **out,
                                  struct errbuf *why)
{
    const struct options *o = config->options;
    char url[CHILD_URL_MAX];
    char words[MODEL_OPTIONS_LEN][MODEL_OPTION_MAX];
    child_url(o->data, "generator.sock", url);
    print_model_options(o, words);
    const char *argv[CHILD_ARGS_MAX] = {
        config->program, "--roles",    "generator",    "--join",      config->join,
        "--nng",         url,          "--advertise", /* another may be in the environment or the
                                                         file */
        "off",           "--http",     "off",          "--name",      config->name,
        "--log-level",   o->log_level, "--log-format", o->log_format,
    };
    size_t n = 17;
    for (size_t i = 0; i < MODEL_OPTIONS_LEN; i++) {
        argv[n++] = words[i];
    }
    argv[n++] = "--provider=off";
    argv[n++] = "--gpu";
    argv[n++] = o->gpu;
    if (o->models != NULL) {
        argv[n++] = "--models";
        argv[n++] = o->models;
    }
    if (o->model != NULL) {
        argv[n++] = "--model";
        argv[n++] = o->model;
    }
    if (o->document_embedder != NULL) {
        argv[n++] = "--document-embedder";
        argv[n++] = o->document_embedder;
    }
    if (o->labels != NULL) {
        argv[n++] = "--labels";
        argv[n++] = o->labels;
    }
    if (o->zone != NULL) {
        argv[n++] = "--zone";
        argv[n++] = o->zone;
    }
    if (o->model_keys != NULL) {
        argv[n++] = "--model-keys";
        argv[n++] = o->model_keys;
    }
    if (o->tls_ca != NULL) {
        argv[n++] = "--tls-cert";
        argv[n++] = o->tls_cert;
        argv[n++] = "--tls-key";
        argv[n++] = o->tls_key;
        argv[n++] = "--tls-ca";
        argv[n++] = o->tls_ca;
    }
    argv[n] = NULL;
    return child_start("generator", CHILD_SELF, argv, config->clock, out, why);
}
