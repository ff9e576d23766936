/* The parts of a process. Private to process*.c and the module; process.c tells their order. */
#ifndef SHOAL_SERVER_PROCESS_PRIVATE_H
#define SHOAL_SERVER_PROCESS_PRIVATE_H

#include "base/job.h"
#include "server/process/process.h"
#include "wire/peer_proof.h"

struct process {
    const struct options *options;
    const struct clock *clock;
    struct activation *activation; /* NULL: no service manager has lent sockets */
    struct metrics *metrics;
    struct transport *transport;
    struct peer_secrets secrets; /* as the transport has them */
    struct transport *breaker;   /* over it: for calls to processes that may be silent */
    struct peers *peers;
    void *module; /* the state of server/module.h */
    struct limiter *limiter;
    struct streams *streams;
    struct front_nng *front;
    struct engine *engine;
    struct lease_client *lease_client;
    struct quota_client *quota_client;
    struct cost_tally *costs;
    struct backups *backups;
    struct service *service;
    struct rest *rest;
    struct request_log *request_log;
    struct oidc *oidc;
    struct http_server *_Atomic http; /* asked for by its own threads before it is returned */
    struct grpc_server *_Atomic grpc; /* the NNG port listens before it is there */
    struct child *child;              /* the module starts it */
    const char *worker_url;           /* of a model worker, which has no front */
    _Atomic int64_t tls_expires_s;    /* since 1970 */
    struct job expiry;
    char name[128];
    char roles[64];
};

/* Opens a process with data, a gateway or both. After a failure, process_close frees its parts. */
SHOAL_MUST_CHECK enum shoal_err process__open_server(struct process *p, const char *program,
                                                     struct errbuf *why);

/* Returns when the first certificate of a PEM file expires, or `earliest_s` if that is sooner. */
int64_t process__read_expiry(const char *path, int64_t earliest_s);
/* The job that reports `tls_expires_s`. */
enum shoal_err process__check_expiry(void *process, struct errbuf *why);

#endif
