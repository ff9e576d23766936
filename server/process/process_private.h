/* The parts of a process. Private to process*.c; process.c tells their order. */
#ifndef SHOAL_SERVER_PROCESS_PRIVATE_H
#define SHOAL_SERVER_PROCESS_PRIVATE_H

#include "models/routing/model_router.h"
#include "models/workers/model_fit.h"
#include "models/workers/models.h"
#include "rag/background/retention.h"
#include "server/process/process.h"
#include "slm/hub/signature.h"

struct process {
    const struct options *options;
    const struct clock *clock;
    struct activation *activation; /* NULL: no service manager has lent sockets */
    struct metrics *metrics;
    struct transport *transport;
    struct transport *breaker; /* over it: for calls to processes that may be silent */
    struct peers *peers;
    struct model_router *model_router;
    struct limiter *limiter;
    struct streams *streams;
    struct front_nng *front;
    struct engine *engine;
    struct model_discovery *finder;
    struct lease_client *lease_client;
    struct quota_client *quota_client;
    struct cost_tally *costs;
    struct backups *backups;
    struct source_registry *sources;
    struct service *service;
    struct retention retention;
    struct rest *rest;
    struct request_log *request_log;
    struct oidc *oidc;
    struct http_server *_Atomic http; /* asked for by its own threads before it is returned */
    struct grpc_server *_Atomic grpc; /* the NNG port listens before it is there */
    struct child *child;
    struct model_worker *role;     /* instead of all from `peers` on */
    _Atomic int64_t tls_expires_s; /* since 1970 */
    struct job expiry;
    struct trusted_keys model_keys;
    struct models models;
    struct model_fit fit;
    char name[MODEL_ROUTER_NAME_MAX + 1];
    char roles[64];
};

/* After a failure of these, process_close frees what they have opened. */

/* Opens a process with data, a gateway or both. */
SHOAL_MUST_CHECK enum shoal_err process__open_server(struct process *p, const char *program,
                                                     struct errbuf *why);
/* Opens a process with the generator role alone. */
SHOAL_MUST_CHECK enum shoal_err process_open_generator(struct process *p, struct errbuf *why);
/* Starts a server's generator as a child process, if it has that role and models. */
SHOAL_MUST_CHECK enum shoal_err process_start_generator(struct process *p, const char *program,
                                                        struct errbuf *why);

/* Returns when the first certificate of a PEM file expires, or `earliest_s` if that is sooner. */
int64_t process__read_expiry(const char *path, int64_t earliest_s);
/* The job that reports `tls_expires_s`. */
enum shoal_err process__check_expiry(void *process, struct errbuf *why);

#endif
