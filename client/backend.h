/* Backend: the way from a client handle to the data: over the network (remote.c) or in this
 * process (embedded.c). Private to the client.
 *
 * Threads: calls from any number of threads. Texts and results are the caller's on success. */
#ifndef SHOAL_CLIENT_BACKEND_H
#define SHOAL_CLIENT_BACKEND_H

#include "base/clock.h"
#include "base/err.h"
#include "base/slice.h"
#include "client/shoal.h"
#include "wire/points_message.h"

#include <stdatomic.h>
#include <stdint.h>

struct backend;

/* What a request gets from its handle. */
struct backend_terms {
    const char *key; /* the credential; NULL: none */
    uint32_t timeout_ms;
};

/* How a handle reads. */
struct backend_reading {
    bool latest;  /* shoal_read_latest */
    bool partial; /* shoal_partial */
};

struct backend_ops {
    /* A route of the HTTP API without HTTP. *json by mem_alloc, terminated. */
    enum shoal_err (*call)(struct backend *b, const char *method, const char *path,
                           struct slice body, struct backend_terms terms, char **json,
                           struct errbuf *why);
    /* In these two the name of the collection is terminated. The session and the credential are
     * empty, and the backend adds its own. */
    enum shoal_err (*upsert)(struct backend *b, const struct wire_upsert *upsert,
                             struct backend_terms terms, struct errbuf *why);
    enum shoal_err (*read)(struct backend *b, const struct wire_read *read,
                           struct backend_terms terms, struct shoal_result **out,
                           struct errbuf *why);
    /* A route whose answer comes in pieces; each goes to `piece`, which may end it. While the
     * server is silent, `piece` gets an empty one about once a second. */
    enum shoal_err (*stream)(struct backend *b, const char *method, const char *path,
                             struct slice body, struct backend_terms terms,
                             bool (*piece)(void *arg, struct slice json), void *arg,
                             struct errbuf *why);
    void (*close)(struct backend *b);
};

struct backend {
    const struct backend_ops *ops;
    atomic_uint shares;  /* handles beyond the first (shoal_share) */
    atomic_bool can_act; /* The server has shown that it obeys wire/acting.h. */
};

/* To be called before NNG is used. SHOAL_EUNSUPPORTED in a process that was forked after that: NNG
 * would abort there. */
enum shoal_err backend_claim_nng(struct errbuf *why);

/* `address` is what follows "shoal://", with the files of TLS (tls_files.h) where the server wants
 * that. */
enum shoal_err backend_remote_open(const char *address, const struct clock *clock,
                                   struct backend **out, struct errbuf *why);
/* `file` is what follows "ipc://". */
enum shoal_err backend_socket_open(const char *file, const struct clock *clock,
                                   struct backend **out, struct errbuf *why);
/* The same for any address of the transport. `tls`: NULL for none. */
struct transport_tls;
enum shoal_err backend_remote_dial(const char *url, const struct transport_tls *tls,
                                   const struct clock *clock, struct backend **out,
                                   struct errbuf *why);
/* `dir` is what follows "file://", or NULL for a temporary database. In libshoal this answers
 * SHOAL_EUNSUPPORTED; the library with the engine answers for real. */
enum shoal_err backend_embedded_open(const char *dir, const struct shoal_options *options,
                                     const struct clock *clock, struct backend **out,
                                     struct errbuf *why);
/* The same for a temporary database that has this publication, and takes no writes. */
enum shoal_err backend_publication_open(const char *address, const struct shoal_options *options,
                                        const struct clock *clock, struct backend **out,
                                        struct errbuf *why);
/* `url` is the whole address, http:// or https://, with the files of TLS, and is copied.
 * In libshoal this answers SHOAL_EUNSUPPORTED. */
enum shoal_err backend_http_open(const char *url, struct backend **out, struct errbuf *why);

#endif
