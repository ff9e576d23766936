#include "server/process/options.h"

#include "base/mem.h"
#include "server/front/http/http_origin.h"
#include "slm/generator.h"
#include "slm/gpu.h"
#include "wire/transport.h"

#include <stdio.h>
#include <string.h>

#define HELP_MAX (64u << 10)

static const struct config_option table[] = {
    { .key = "help",
      .kind = CONFIG_BOOL,
      .fallback = "false",
      .section = "General",
      .help = "Prints this text." },
    { .key = "version",
      .kind = CONFIG_BOOL,
      .fallback = "false",
      .section = "General",
      .help = "Prints the version." },
    { .key = "config",
      .kind = CONFIG_STRING,
      .value = "FILE",
      .section = "General",
      .help = "Reads options from a file of `key = value` lines first." },
    { .key = "data",
      .kind = CONFIG_STRING,
      .fallback = "./shoal-data",
      .value = "DIR",
      .section = "General",
      .help = "Directory of everything this process keeps. One process at a time." },
    { .key = "roles",
      .kind = CONFIG_STRING,
      .fallback = "gateway,node,catalog,generator",
      .value = "LIST",
      .section = "General",
      .help = "What this process does: gateway (answers clients), node (holds shards), catalog "
              "(knows all collections; one process of a cluster), generator (embeds and "
              "generates, always in a process of its own)." },
    { .key = "http",
      .kind = CONFIG_STRING,
      .fallback = "127.0.0.1:6333",
      .value = "HOST:PORT",
      .section = "Network",
      .help = "Address of the HTTP API; \"off\" for none. Port 0 takes a free one. "
              "http://HOST:PORT stays without TLS when there is a certificate." },
    { .key = "nng",
      .kind = CONFIG_STRING,
      .fallback = "tcp://127.0.0.1:6334",
      .value = "URL",
      .section = "Network",
      .help = "Address for clients and other processes: tcp://HOST:PORT or ipc://PATH." },
    { .key = "advertise",
      .kind = CONFIG_STRING,
      .value = "URL",
      .section = "Network",
      .help = "Where other processes reach this one, when it is not the --nng address: behind a "
              "translated address, or when that is 0.0.0.0; \"off\" for none." },
    { .key = "join",
      .kind = CONFIG_STRING,
      .value = "URL",
      .section = "Network",
      .help =
          "The --nng address of any process of the cluster, or up to 8 with commas between them. "
          "Without it this process begins a cluster, or goes on in its own. If the first address "
          "is its own, it begins one only when all the others answer and none has been in one." },
    { .key = "name",
      .kind = CONFIG_STRING,
      .value = "NAME",
      .section = "Network",
      .help = "Name of this node in its cluster; by default made from the data directory's "
              "identity." },
    { .key = "body-max",
      .kind = CONFIG_BYTES,
      .fallback = "32MiB",
      .value = "BYTES",
      .section = "Network",
      .min = 1024,
      .max = 1024u << 20,
      .help = "Largest HTTP body; a larger one is refused before it is read." },
    { .key = "connections",
      .kind = CONFIG_U64,
      .fallback = "16384",
      .value = "N",
      .section = "Network",
      .min = 2,
      .max = 1000000,
      .help = "HTTP connections at once; a client beyond it waits until another one goes. Fewer "
              "when the hard limit of open files (ulimit -Hn) is too low for it." },
    { .key = "connections-per-address",
      .kind = CONFIG_U64,
      .fallback = "8192",
      .value = "N",
      .section = "Network",
      .min = 1,
      .max = 1000000,
      .help = "HTTP connections at once from one address; one beyond it is hung up on." },
    { .key = "grpc",
      .kind = CONFIG_BOOL,
      .value = "[true|false]",
      .section = "Network",
      .help =
          "A process with an HTTP API also serves Qdrant's gRPC, on the --nng port. false turns "
          "that off." },
    { .key = "cors",
      .kind = CONFIG_BOOL,
      .value = "[true|false]",
      .section = "Network",
      .help = "true lets web pages of any origin use the HTTP API; with false no page of another "
              "origin can read its answers. Unset it is as true, but a loopback port without a key "
              "refuses each Origin and Host that is not this machine." },
    { .key = "allow-hosts",
      .kind = CONFIG_STRING,
      .value = "LIST",
      .section = "Network",
      .help = "Hosts that a loopback port without a key takes as Origin and Host beside this "
              "machine, as in app.example.com,*.example.org: your pages, or a proxy's name." },
    { .key = "drain",
      .kind = CONFIG_DURATION_MS,
      .fallback = "0ms",
      .value = "TIME",
      .section = "Network",
      .max = 600000,
      .help = "After SIGTERM /readyz fails at once, and requests are served for so long until the "
              "process ends: time for a balancer to notice." },
    { .key = "api-key",
      .kind = CONFIG_STRING,
      .value = "KEY",
      .section = "Access",
      .help =
          "HTTP requests need this key, in the field `api-key` or as `Authorization: Bearer "
          "KEY`; /, /healthz, /livez and /readyz stay open. Better in SHOALD_API_KEY or the "
          "file than on the command line. The --nng port needs it if --cluster-secret is set." },
    { .key = "read-only-api-key",
      .kind = CONFIG_STRING,
      .value = "KEY",
      .section = "Access",
      .help = "A second key, for requests that change nothing." },
    { .key = "cluster-secret",
      .kind = CONFIG_STRING,
      .value = "TEXT",
      .section = "Access",
      .help =
          "What the processes of a cluster know each other by, at least 16 characters, the same "
          "for all. The --nng port then takes nothing but requests of clients from others, who "
          "need a key as over HTTP. Better in SHOALD_CLUSTER_SECRET or the file than on the "
          "command line." },
    { .key = "tls-cert",
      .kind = CONFIG_STRING,
      .value = "FILE",
      .section = "Access",
      .help = "Certificate in PEM, with those between it and its signer. The HTTP port then speaks "
              "HTTPS. SIGHUP has the files of TLS read again." },
    { .key = "tls-key",
      .kind = CONFIG_STRING,
      .value = "FILE",
      .section = "Access",
      .help = "Its key in PEM, without a password." },
    { .key = "tls-ca",
      .kind = CONFIG_STRING,
      .value = "FILE",
      .section = "Access",
      .help = "Certificates of those who sign for this cluster, in PEM. The --nng port then speaks "
              "TLS, and lets in only who has a certificate of theirs: the same option for every "
              "process." },
    { .key = "limits",
      .kind = CONFIG_STRING,
      .value = "RULES",
      .section = "Limits",
      .help = "Rate limits, as in \"req=requests:100/s,burst=200; "
              "gen=generated_tokens:5000/min\". Each of the API keys has a budget of its own; "
              "without keys all requests share one." },
    { .key = "limits-store",
      .kind = CONFIG_STRING,
      .value = "URL",
      .section = "Limits",
      .help = "redis://[[USER]:PASSWORD@]HOST[:PORT][/DATABASE]: a Redis server that keeps the "
              "limits for all that name it. By default the processes of a cluster do." },
    { .key = "backup-to",
      .kind = CONFIG_STRING,
      .value = "URL",
      .section = "Backups",
      .help = "Where `shoal snapshot` keeps backups: /DIR or s3://BUCKET/PREFIX; by default the "
              "folder backups of the data directory. The processes of a cluster share a place "
              "that all of them reach." },
    { .key = "backup-every",
      .kind = CONFIG_DURATION_MS,
      .fallback = "0ms",
      .value = "TIME",
      .section = "Backups",
      .help = "Makes a backup of all collections so often; 0: when asked." },
    { .key = "backup-keep",
      .kind = CONFIG_U64,
      .fallback = "7",
      .value = "N",
      .section = "Backups",
      .max = 10000,
      .help = "Of the backups that are made by --backup-every, the last so many stay; 0: all." },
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
      .help = "The language model that answers: ORG/NAME on huggingface.co, fetched at the first "
              "start; a model on this machine by its name; or a GGUF file." },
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
    { .key = "model-threads",
      .kind = CONFIG_U64,
      .fallback = "0",
      .value = "N",
      .section = "Models",
      .max = 256,
      .help = "Threads of each model; 0 takes one per core that the process may use." },
    { .key = "model-idle",
      .kind = CONFIG_DURATION_MS,
      .fallback = "10m",
      .value = "TIME",
      .section = "Models",
      .help = "A model that nobody has asked for so long gives its memory back; the next request "
              "loads it, and waits for it. 0: never." },
    { .key = "model-context",
      .kind = CONFIG_U64,
      .fallback = "0",
      .value = "N",
      .section = "Models",
      .max = 1u << 24,
      .help = "Tokens that the chats of a language model may have together, at least 256; 0 takes "
              "the model's own length, or 8192 if that is more." },
    { .key = "model-slots",
      .kind = CONFIG_U64,
      .fallback = "8",
      .value = "N",
      .section = "Models",
      .min = 1,
      .max = GENERATOR_SEQUENCES_MAX,
      .help = "Answers that a language model writes at once; further ones wait." },
    { .key = "model-draft",
      .kind = CONFIG_U64,
      .fallback = "7",
      .value = "N",
      .section = "Models",
      .max = GENERATOR_DRAFT_MAX,
      .help = "Tokens that are guessed ahead where an answer repeats earlier text; 0: none." },
    { .key = "prompt-cache",
      .kind = CONFIG_BYTES,
      .fallback = "1GiB",
      .value = "BYTES",
      .section = "Models",
      .max = UINT64_MAX,
      .help =
          "Memory in which a language model keeps what it has read of conversations; 0: none." },
    { .key = "threads",
      .kind = CONFIG_U64,
      .fallback = "8",
      .value = "N",
      .section = "Resources",
      .min = 1,
      .max = 256,
      .help = "Threads that run requests." },
    { .key = "builders",
      .kind = CONFIG_U64,
      .fallback = "1",
      .value = "N",
      .section = "Resources",
      .min = 1,
      .max = 256,
      .help = "Merges of segments that may be under way at once in the background; one more "
              "thread seals new rows." },
    { .key = "scrub",
      .kind = CONFIG_BYTES,
      .fallback = "4MiB",
      .value = "BYTES",
      .section = "Resources",
      .help = "Sealed segments are read again in the background and compared with their checksums: "
              "so much a second for each shard; 0 for never." },
    { .key = "scrub-every",
      .kind = CONFIG_DURATION_MS,
      .fallback = "168h",
      .value = "TIME",
      .section = "Resources",
      .min = 1,
      .help = "How long a segment that was found sound is left alone." },
    { .key = "build-memory",
      .kind = CONFIG_BYTES,
      .fallback = "2GiB",
      .value = "BYTES",
      .section = "Resources",
      .max = UINT64_MAX,
      .help = "Memory of all builds under way; larger merges are split or wait. 0: no bound." },
    { .key = "disk-max",
      .kind = CONFIG_BYTES,
      .fallback = "0",
      .value = "BYTES",
      .section = "Resources",
      .max = UINT64_MAX,
      .help = "Disk that the shards of this process may take, without the log; beyond it writes "
              "that grow are refused and merges wait. 0: no bound." },
    { .key = "log-keep",
      .kind = CONFIG_BYTES,
      .fallback = "64MiB",
      .value = "BYTES",
      .section = "Resources",
      .min = 4096,
      .help = "Of the log of each shard so much is kept, and sixteen times as much while a replica "
              "is away; one that misses more gets the whole shard when it comes back." },
    { .key = "copy-rate",
      .kind = CONFIG_BYTES,
      .fallback = "0",
      .value = "BYTES",
      .section = "Resources",
      .max = UINT64_MAX,
      .help = "Bytes a second at most, for each shard that this process fetches from another one. "
              "0: no bound." },
    { .key = "replace-after",
      .kind = CONFIG_DURATION_MS,
      .fallback = "10m",
      .value = "TIME",
      .section = "Resources",
      .min = 1000,
      .help = "When a node of the cluster has not answered for so long, its replicas are made anew "
              "on others." },
    { .key = "disk-free",
      .kind = CONFIG_BYTES,
      .fallback = "0",
      .value = "BYTES",
      .section = "Resources",
      .max = UINT64_MAX,
      .help = "Space on the file system that is left to others." },
    { .key = "audit-log",
      .kind = CONFIG_STRING,
      .value = "FILE",
      .section = "Logging",
      .help = "Adds a line of JSON for each call that changes collections, tenants, limits or the "
              "cluster, and for each that was refused for its key or for a limit." },
    { .key = "request-log",
      .kind = CONFIG_STRING,
      .value = "FILE",
      .section = "Logging",
      .help = "Adds a line of JSON for each request: who, what, status, time and tokens." },
    { .key = "request-log-every",
      .kind = CONFIG_U64,
      .fallback = "1",
      .value = "N",
      .section = "Logging",
      .min = 1,
      .max = 1000000,
      .help = "Only one request of so many, by chance, gets into --request-log." },
    { .key = "log-level",
      .kind = CONFIG_STRING,
      .fallback = "info",
      .value = "LEVEL",
      .section = "Logging",
      .help = "debug, info, warn, error or off." },
    { .key = "log-format",
      .kind = CONFIG_STRING,
      .fallback = "logfmt",
      .value = "FORMAT",
      .section = "Logging",
      .help = "logfmt or json; one line an event on standard error." },
};

static enum shoal_err parse_roles(const char *text, unsigned *out, struct errbuf *why)
{
    static const struct {
        const char *name;
        enum role role;
    } names[] = { { "gateway", ROLE_GATEWAY },
                  { "node", ROLE_NODE },
                  { "catalog", ROLE_CATALOG },
                  { "generator", MODEL_WORKER } };
    *out = 0;
    for (const char *at = text; *at != '\0';) {
        size_t len = strcspn(at, ",");
        size_t i = 0;
        while (i < 4 && !slice_is(slice_make(at, len), names[i].name)) {
            i++;
        }
        if (i == 4) {
            return err_set(why, SHOAL_EINVAL,
                           "--roles: \"%.*s\" is no role; give gateway, node, catalog or "
                           "generator",
                           (int)len, at);
        }
        *out |= names[i].role;
        at += len + (at[len] == ',');
    }
    return *out != 0 ? SHOAL_OK : err_set(why, SHOAL_EINVAL, "--roles: give at least one role");
}

/* The file named on the command line or in the environment, which is read before both. */
static const char *find_config_file(int argc, char *const *argv, char *const *envp)
{
    for (int i = 1; i < argc; i++) {
        if (strcmp(argv[i], "--config") == 0 && i + 1 < argc) {
            return argv[i + 1];
        }
        if (strncmp(argv[i], "--config=", 9) == 0) {
            return argv[i] + 9;
        }
    }
    for (char *const *e = envp; *e != NULL; e++) {
        if (strncmp(*e, "SHOALD_CONFIG=", 14) == 0) {
            return *e + 14;
        }
    }
    return NULL;
}

static const char *unless_off(const char *value)
{
    return value == NULL || strcmp(value, "off") == 0 ? NULL : value;
}

static enum shoal_err check_keys(const struct options *o, struct errbuf *why)
{
    const char *keys[] = { o->api_key, o->read_only_api_key };
    for (size_t i = 0; i < 2; i++) {
        if (keys[i] != NULL && (keys[i][0] == '\0' || strpbrk(keys[i], " \t\r\n") != NULL)) {
            return err_set(why, SHOAL_EINVAL,
                           "an API key is empty or holds white space, which no header can carry");
        }
    }
    if (o->cluster_secret != NULL && strlen(o->cluster_secret) < TRANSPORT_SECRET_MIN) {
        return err_set(why, SHOAL_EINVAL, "--cluster-secret: give at least %d characters",
                       TRANSPORT_SECRET_MIN);
    }
    return o->providers == NULL || (o->roles & ROLE_GATEWAY) != 0
               ? SHOAL_OK
               : err_set(why, SHOAL_EINVAL,
                         "--provider needs the role gateway; give this process --provider off");
}

/* With a certificate the port speaks HTTPS, unless the address says otherwise. */
static enum shoal_err read_http(struct options *o, struct errbuf *why)
{
    o->http_tls = o->tls_cert != NULL;
    if (o->http != NULL && strncmp(o->http, "http://", 7) == 0) {
        o->http += 7;
        o->http_tls = false;
    } else if (o->http != NULL && strncmp(o->http, "https://", 8) == 0) {
        o->http += 8;
        return o->http_tls ? SHOAL_OK
                           : err_set(why, SHOAL_EINVAL,
                                     "--http https://%s needs --tls-cert and --tls-key", o->http);
    }
    return SHOAL_OK;
}

static enum shoal_err check_tls(const struct options *o, struct errbuf *why)
{
    if ((o->tls_cert == NULL) != (o->tls_key == NULL)) {
        return err_set(why, SHOAL_EINVAL, "--tls-cert and --tls-key go together");
    }
    return o->tls_ca == NULL || o->tls_cert != NULL
               ? SHOAL_OK
               : err_set(why, SHOAL_EINVAL,
                         "--tls-ca: this process needs a certificate of its own, too: --tls-cert "
                         "and --tls-key");
}

/* What other processes are told is checked here, and not found out by them. */
static enum shoal_err check_advertise(const struct options *o, struct errbuf *why)
{
    const char *url = o->advertise;
    if (url != NULL && strncmp(url, "tcp://", 6) != 0 && strncmp(url, "ipc://", 6) != 0 &&
        strncmp(url, "tls+tcp://", 10) != 0) {
        return err_set(why, SHOAL_EINVAL,
                       "--advertise: \"%s\" is not a URL of the form tcp://HOST:PORT or ipc://PATH",
                       url);
    }
    const bool anywhere = strncmp(o->nng, "tcp://0.0.0.0:", 14) == 0 ||
                          strncmp(o->nng, "tcp://[::]:", 11) == 0;
    return url != NULL || o->join == NULL || !anywhere
               ? SHOAL_OK
               : err_set(why, SHOAL_EINVAL,
                         "--nng %s: others cannot reach this process there; say by --advertise "
                         "where they can",
                         o->nng);
}

static enum shoal_err check(struct options *o, struct errbuf *why)
{
    enum shoal_err rc = check_keys(o, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = check_tls(o, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = read_http(o, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = check_advertise(o, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const char *hosts = config_string(o->config, "allow-hosts");
    rc = hosts == NULL ? SHOAL_OK : http_origin_check_list(hosts, why);
    if (rc != SHOAL_OK) {
        return err_prefix(why, rc, "--allow-hosts");
    }
    rc = gpu_check(o->gpu, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (o->model_context != 0 && o->model_context < GENERATOR_CONTEXT_MIN) {
        return err_set(why, SHOAL_EINVAL, "--model-context: at least %d, or 0 for the model's own",
                       GENERATOR_CONTEXT_MIN);
    }
    if (o->name != NULL && o->name[0] == '\0') {
        return err_set(why, SHOAL_EINVAL, "--name: it is empty; leave it out for a made one");
    }
    if (o->join == NULL && (o->roles & ROLE_CATALOG) == 0) {
        return err_set(why, SHOAL_EINVAL,
                       "without the catalog role this process needs --join URL, the --nng "
                       "address of the process that has it");
    }
    if (o->join != NULL && (o->roles & ROLE_CATALOG) != 0) {
        if (config_is_set(o->config, "roles")) {
            return err_set(why, SHOAL_EINVAL,
                           "--join and the catalog role exclude each other: a cluster has one "
                           "catalog");
        }
        o->roles &= ~(unsigned)ROLE_CATALOG;
    }
    size_t words = config_args(o->config, NULL);
    return words == 0 ? SHOAL_OK
                      : err_set(why, SHOAL_EINVAL,
                                "unexpected word on the command line; see "
                                "--help");
}

static void take(struct options *o)
{
    const struct config *c = o->config;
    o->help = config_bool(c, "help");
    o->version = config_bool(c, "version");
    o->data = config_string(c, "data");
    o->http = unless_off(config_string(c, "http"));
    o->nng = config_string(c, "nng");
    o->advertise = unless_off(config_string(c, "advertise"));
    o->join = config_string(c, "join");
    o->name = config_string(c, "name");
    o->models = config_string(c, "models");
    o->model = config_string(c, "model");
    o->providers = unless_off(config_string(c, "provider"));
    o->gpu = config_string(c, "gpu");
    o->model_threads = config_u64(c, "model-threads");
    o->model_idle_ms = config_u64(c, "model-idle");
    o->model_context = config_u64(c, "model-context");
    o->model_slots = config_u64(c, "model-slots");
    o->model_draft = config_u64(c, "model-draft");
    o->prompt_cache_bytes = config_u64(c, "prompt-cache");
    o->threads = config_u64(c, "threads");
    o->builders = config_u64(c, "builders");
    o->build_memory_bytes_max = config_u64(c, "build-memory");
    o->disk_bytes_max = config_u64(c, "disk-max");
    o->disk_free_bytes_min = config_u64(c, "disk-free");
    o->log_bytes_keep = config_u64(c, "log-keep");
    o->copy_bytes_per_s = config_u64(c, "copy-rate");
    o->replace_after_ms = config_u64(c, "replace-after");
    o->scrub_bytes_per_s = config_u64(c, "scrub");
    o->scrub_every_ms = config_u64(c, "scrub-every");
    o->body_bytes_max = config_u64(c, "body-max");
    o->connections_max = config_u64(c, "connections");
    o->connections_per_address_max = config_u64(c, "connections-per-address");
    o->grpc = config_bool(c, "grpc") || !config_is_set(c, "grpc");
    o->cors = config_bool(c, "cors") || !config_is_set(c, "cors");
    o->allow_hosts = config_bool(c, "cors") ? "*" : config_string(c, "allow-hosts");
    o->drain_ms = config_u64(c, "drain");
    o->api_key = config_string(c, "api-key");
    o->read_only_api_key = config_string(c, "read-only-api-key");
    o->tls_cert = config_string(c, "tls-cert");
    o->tls_key = config_string(c, "tls-key");
    o->tls_ca = config_string(c, "tls-ca");
    o->cluster_secret = config_string(c, "cluster-secret");
    o->limits = config_string(c, "limits");
    o->limits_store = config_string(c, "limits-store");
    o->audit_log = config_string(c, "audit-log");
    o->request_log = config_string(c, "request-log");
    o->request_log_every = config_u64(c, "request-log-every");
    o->backup_to = config_string(c, "backup-to");
    o->backup_every_ms = config_u64(c, "backup-every");
    o->backup_keep = config_u64(c, "backup-keep");
    o->log_level = config_string(c, "log-level");
    o->log_format = config_string(c, "log-format");
}

enum shoal_err options_read(int argc, char *const *argv, char *const *envp, struct options *out,
                            struct errbuf *why)
{
    *out = (struct options){ 0 };
    enum shoal_err rc = config_new(table, sizeof(table) / sizeof(table[0]), "SHOALD_",
                                   &out->config);
    const char *file = find_config_file(argc, argv, envp);
    if (rc != SHOAL_OK) {
        goto done;
    }
    if (file != NULL) {
        rc = config_load_file(out->config, disk_real(), file, why);
        if (rc != SHOAL_OK) {
            goto done;
        }
    }
    rc = config_load_env(out->config, envp, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = config_load_args(out->config, argc, argv, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    take(out);
    rc = parse_roles(config_string(out->config, "roles"), &out->roles, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    if (!out->help && !out->version) {
        rc = check(out, why);
    }
done:
    if (rc != SHOAL_OK) {
        options_release(out);
    }
    return rc;
}

void options_compare(const struct options *before, const struct options *o,
                     void (*tell)(const char *name))
{
    for (size_t i = 0; i < sizeof(table) / sizeof(table[0]); i++) {
        const struct slice old = slice_from_str(config_string(before->config, table[i].key));
        if (!slice_is(old, config_string(o->config, table[i].key))) {
            tell(table[i].key);
        }
    }
}

void options_release(struct options *o)
{
    config_free(o->config);
    *o = (struct options){ 0 };
}

enum shoal_err options_print_help(const struct options *o)
{
    struct buf text;
    buf_init(&text, HELP_MAX);
    (void)buf_append_str(&text,
                         "Usage: shoald [OPTIONS]\n\n"
                         "The server of Shoal, a distributed vector search engine. Without "
                         "options it runs every\nrole in one process over ./shoal-data, answers "
                         "HTTP on 127.0.0.1:6333, and prints one line\nwith its addresses when "
                         "it is ready. SIGTERM ends it cleanly.\n\n");
    enum shoal_err rc = config_print_help(o->config, &text);
    if (rc == SHOAL_OK) {
        fwrite(text.data, 1, text.len, stdout);
    }
    buf_release(&text);
    return rc;
}
