#include "server/process/options.h"

#include "base/cgroup.h"
#include "base/mem.h"
#include "base/pool.h"
#include "base/thread.h"
#include "server/front/http/http_origin.h"
#include "server/module.h"
#include "server/process/options_table.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>

#define SLOTS_MIN 8U

#define CLUSTER_SECRET_MIN 16
#define HELP_MAX (64u << 10)

/* In the order of their bits. */
static const char *const role_names[] = { "gateway", "node", "catalog", "generator" };

static enum shoal_err parse_roles(const char *text, unsigned *out, struct errbuf *why)
{
    *out = 0;
    for (const char *at = text; *at != '\0';) {
        size_t len = strcspn(at, ",");
        size_t i = 0;
        while (i < 4 && !slice_is(slice_make(at, len), role_names[i])) {
            i++;
        }
        if (i == 4) {
            return err_set(why, SHOAL_EINVAL,
                           "--roles: \"%.*s\" is no role; give gateway, node, catalog or "
                           "generator",
                           (int)len, at);
        }
        *out |= 1u << i;
        at += len + (at[len] == ',');
    }
    return *out != 0 ? SHOAL_OK : err_set(why, SHOAL_EINVAL, "--roles: give at least one role");
}

void options_print_roles(unsigned roles, char *out, size_t out_len)
{
    size_t at = 0;
    out[0] = '\0';
    for (unsigned i = 0; i < 4; i++) {
        if ((roles & 1u << i) != 0) {
            int n = snprintf(out + at, out_len - at, "%s%s", at == 0 ? "" : ",", role_names[i]);
            assert(n > 0 && (size_t)n < out_len - at);
            at += (size_t)n;
        }
    }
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
    const char *keys[] = { o->api_key, o->previous_api_key, o->read_only_api_key };
    for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++) {
        if (keys[i] != NULL && (keys[i][0] == '\0' || strpbrk(keys[i], " \t\r\n") != NULL)) {
            return err_set(why, SHOAL_EINVAL,
                           "an API key is empty or holds white space, which no header can carry");
        }
    }
    if (o->previous_api_key != NULL && o->api_key == NULL) {
        return err_set(why, SHOAL_EINVAL, "--previous-api-key needs --api-key");
    }
    if (o->cluster_secret != NULL && strlen(o->cluster_secret) < CLUSTER_SECRET_MIN) {
        return err_set(why, SHOAL_EINVAL, "--cluster-secret: give at least %d characters",
                       CLUSTER_SECRET_MIN);
    }
    if (o->sleep_after_ms > 0 && o->backup_to == NULL) {
        return err_set(why, SHOAL_EINVAL, "--sleep-after needs a store: give --backup-to");
    }
    return SHOAL_OK;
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
    TRY(check_keys(o, why));
    TRY(check_tls(o, why));
    TRY(read_http(o, why));
    TRY(check_advertise(o, why));
    const char *hosts = config_string(o->config, "allow-hosts");
    TRY_PREFIX(hosts == NULL ? SHOAL_OK : http_origin_check_list(hosts, why), why, "--allow-hosts");
    TRY(MODULE_HOOK(check_options, o, why));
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

static void read_memory(const struct config *c, struct options *o)
{
    const uint64_t usable = cgroup_usable_bytes();
    const uint64_t cache = config_u64(c, "cache-memory");
    o->cache_bytes = cache == 0 ? usable : cache;
    o->request_memory_bytes = config_u64(c, "request-memory");
    if (o->request_memory_bytes == 0) {
        struct rlimit data = { .rlim_cur = RLIM_INFINITY };
        (void)getrlimit(RLIMIT_DATA, &data); /* It cannot fail with these arguments. */
        o->request_memory_bytes = (data.rlim_cur < usable ? data.rlim_cur : usable) / 3;
    }
    o->build_memory_bytes_max = config_u64(c, "build-memory");
    if (!config_is_set(c, "build-memory") && o->build_memory_bytes_max > usable / 2) {
        o->build_memory_bytes_max = usable / 2;
    }
}

static void read_disk(const struct config *c, struct options *o)
{
    o->disk_bytes_max = config_u64(c, "disk-max");
    o->disk_free_bytes_min = config_u64(c, "disk-free");
    o->log_bytes_keep = config_u64(c, "log-keep");
    o->erase_within_ms = config_u64(c, "erase-within");
}

/* Requests also wait for the disk, so a small machine gets more slots than it has cores. */
static uint64_t request_slots(uint64_t wanted)
{
    const unsigned cores = thread_cores() < POOL_THREADS_MAX ? thread_cores() : POOL_THREADS_MAX;
    const unsigned by_cores = cores > SLOTS_MIN ? cores : SLOTS_MIN;
    return wanted > 0 ? wanted : by_cores;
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
    o->threads = request_slots(config_u64(c, "threads"));
    o->builders = config_u64(c, "builders");
    read_memory(c, o);
    read_disk(c, o);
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
    o->exit_after_ms = config_u64(c, "exit-after");
    o->drain_ms = config_u64(c, "drain");
    o->api_key = config_string(c, "api-key");
    o->previous_api_key = config_string(c, "previous-api-key");
    o->read_only_api_key = config_string(c, "read-only-api-key");
    o->oidc_issuer = config_string(c, "oidc-issuer");
    o->head_bytes_max = o->oidc_issuer != NULL && !config_is_set(c, "header-max")
                            ? 80u << 10 /* A token has up to 64 KiB. */
                            : config_u64(c, "header-max");
    o->tls_cert = config_string(c, "tls-cert");
    o->tls_key = config_string(c, "tls-key");
    o->tls_ca = config_string(c, "tls-ca");
    o->backup_zone = config_string(c, "backup-zone");
    o->zone = config_string(c, "zone");
    o->cluster_secret = config_string(c, "cluster-secret");
    o->limits = config_string(c, "limits");
    o->limits_store = config_string(c, "limits-store");
    o->audit_log = config_string(c, "audit-log");
    o->request_log = config_string(c, "request-log");
    o->request_log_every = config_u64(c, "request-log-every");
    o->publication_roots = config_string(c, "publication-roots");
    o->backup_to = config_string(c, "backup-to");
    o->master_keys.file = config_string(c, "master-key-file");
    o->master_keys.command = config_string(c, "master-key-command");
    o->publication_keys.file = config_string(c, "publication-key-file");
    o->publication_keys.command = config_string(c, "publication-key-command");
    if (!key_source_is_given(&o->publication_keys)) {
        o->publication_keys = o->master_keys;
    }
    o->backup_every_ms = config_u64(c, "backup-every");
    o->sleep_after_ms = config_u64(c, "sleep-after");
    o->backup_keep = config_u64(c, "backup-keep");
    o->log_level = config_string(c, "log-level");
    o->log_format = config_string(c, "log-format");
}

static enum shoal_err load(int argc, char *const *argv, char *const *envp, struct options *o,
                           struct errbuf *why)
{
    const char *file = find_config_file(argc, argv, envp);
    size_t len = 0;
    const struct config_option *table = options_table(&len);
    TRY(config_new(table, len, "SHOALD_", &o->config));
    if (file != NULL) {
        TRY(config_load_file(o->config, disk_real(), file, why));
    }
    TRY(config_load_env(o->config, envp, why));
    TRY(config_load_args(o->config, argc, argv, why));
    take(o);
    TRY(parse_roles(config_string(o->config, "roles"), &o->roles, why));
    return o->help || o->version ? SHOAL_OK : check(o, why);
}

enum shoal_err options_read(int argc, char *const *argv, char *const *envp, struct options *out,
                            struct errbuf *why)
{
    *out = (struct options){ 0 };
    const enum shoal_err rc = load(argc, argv, envp, out, why);
    if (rc != SHOAL_OK) {
        options_release(out);
    }
    return rc;
}

void options_compare(const struct options *before, const struct options *o,
                     void (*tell)(const char *name))
{
    size_t len = 0;
    const struct config_option *table = options_table(&len);
    for (size_t i = 0; i < len; i++) {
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
