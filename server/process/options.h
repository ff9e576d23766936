/* Options of shoald: one table, read from --config FILE, the environment (SHOALD_*) and the command
 * line. SIGHUP has them read again, and the files of TLS: the keys and the log's level then change,
 * the others with the next start. */
#ifndef SHOAL_SERVER_OPTIONS_H
#define SHOAL_SERVER_OPTIONS_H

#include "base/config.h"
#include "base/err.h"
#include "base/master_keys.h"

#include <stdbool.h>
#include <stdint.h>

enum role { ROLE_GATEWAY = 1, ROLE_NODE = 2, ROLE_CATALOG = 4, MODEL_WORKER = 8 };

struct options {
    struct config *config; /* owns the strings below, and has the module's options */
    bool help;
    bool version;
    unsigned roles;
    const char *data;
    const char *http; /* without a scheme; NULL: off */
    bool http_tls;
    const char *nng;
    const char *advertise; /* NULL: as --nng */
    const char *join;      /* NULL: the catalog is here */
    const char *name;      /* NULL: from the data directory's identity */
    uint64_t threads;
    uint64_t builders;
    uint64_t cache_bytes, request_memory_bytes;
    uint64_t build_memory_bytes_max; /* 0: no bound, here and in the next */
    uint64_t disk_bytes_max;
    uint64_t disk_free_bytes_min;
    uint64_t log_bytes_keep;
    uint64_t erase_within_ms;
    uint64_t copy_bytes_per_s;
    uint64_t replace_after_ms;
    uint64_t scrub_bytes_per_s; /* 0: off */
    uint64_t scrub_every_ms;
    uint64_t head_bytes_max;
    uint64_t body_bytes_max;
    uint64_t connections_max;
    uint64_t connections_per_address_max;
    bool grpc;
    bool cors;
    const char *allow_hosts; /* NULL: none; "*" when --cors is given as true */
    uint64_t drain_ms;
    uint64_t exit_after_ms;        /* 0: never */
    const char *api_key;           /* NULL: everything is open */
    const char *previous_api_key;  /* NULL: none */
    const char *read_only_api_key; /* NULL: none */
    const char *oidc_issuer;       /* NULL: none; oidc_setup.c reads the other options for it */
    const char *tls_cert;          /* NULL: no TLS, as is tls_key */
    const char *tls_key;
    const char *backup_zone;    /* NULL: none */
    const char *zone;           /* NULL: as the certificate says, or none */
    const char *tls_ca;         /* NULL: none on the NNG port */
    const char *cluster_secret; /* NULL: none; peer_setup.h says what stands in for it */
    const char *limits;         /* NULL: none */
    const char *limits_store;   /* NULL: this process, or those of its cluster */
    const char *audit_log;      /* NULL: none */
    const char *request_log;    /* the same */
    uint64_t request_log_every;
    const char *publication_roots; /* one a line; NULL: none */
    const char *backup_to;         /* NULL: <data>/backups */
    uint64_t backup_every_ms;      /* 0: when asked */
    struct key_source master_keys;
    struct key_source publication_keys; /* by default the same */
    uint64_t backup_keep;
    uint64_t sleep_after_ms; /* 0: when asked */
    const char *log_level;
    const char *log_format;
};

/* Reads all sources and checks them against each other. SHOAL_EINVAL says what to change. */
SHOAL_MUST_CHECK enum shoal_err options_read(int argc, char *const *argv, char *const *envp,
                                             struct options *out, struct errbuf *why);
/* Calls `tell` with the name of each option that has another value than in `before`. */
void options_compare(const struct options *before, const struct options *o,
                     void (*tell)(const char *name));
/* Prints the roles as --roles takes them. `out` has room for all. */
void options_print_roles(unsigned roles, char *out, size_t out_len);
void options_release(struct options *o);
/* The text of --help, on standard output. */
enum shoal_err options_print_help(const struct options *o);

#endif
