#include "rag/process/worker_child.h"

#include "base/disk.h"
#include "server/process/supervisor.h"

#include <stdio.h>

/* The generator's process takes over those of these options that have a value. */
static const char *const passed[] = {
    "--model-threads",     "--model-idle",   "--model-context", "--model-slots", "--model-draft",
    "--prompt-cache",      "--model-memory", "--gpu",           "--models",      "--model",
    "--document-embedder", "--labels",       "--zone",          "--model-keys",  "--writer",
};

enum shoal_err worker_child_start(const struct worker_child_config *config, struct child **out,
                                  struct errbuf *why)
{
    const struct options *o = config->options;
    char url[DISK_PATH_MAX + CHILD_URL_MAX];
    if (slice_begins(slice_from_str(o->nng), "ipc://")) { /* A server without a port opens none. */
        (void)snprintf(url, sizeof(url), "ipc://%s/generator.sock", o->data);
    } else {
        child_url(o->data, "generator.sock", url);
    }
    const char *argv[CHILD_ARGS_MAX] = {
        config->program, "--roles",    "generator",    "--join",      config->join,
        "--nng",         url,          "--advertise", /* another may be in the environment or the
                                                         file */
        "off",           "--http",     "off",          "--name",      config->name,
        "--log-level",   o->log_level, "--log-format", o->log_format,
    };
    size_t n = 17;
    argv[n++] = "--provider=off";
    for (size_t i = 0; i < sizeof(passed) / sizeof(passed[0]); i++) {
        const char *value = config_string(o->config, passed[i] + 2);
        if (value != NULL) {
            argv[n++] = passed[i];
            argv[n++] = value;
        }
    }
    /* The server of folders or of a shared directory exists only for its users' calls. */
    const bool is_for_calls = supervisor_has_users_lock() && !config_is_set(o->config, "prefetch");
    argv[n++] = "--prefetch";
    argv[n++] = is_for_calls ? "none" : config_string(o->config, "prefetch");
    if (o->tls_ca != NULL) {
        argv[n++] = "--tls-cert";
        argv[n++] = o->tls_cert;
        argv[n++] = "--tls-key";
        argv[n++] = o->tls_key;
        argv[n++] = "--tls-ca";
        argv[n++] = o->tls_ca;
    }
    argv[n] = NULL;
    return child_start("generator", CHILD_SELF, argv, peer_secrets_bytes(config->secrets),
                       config->clock, out, why);
}
