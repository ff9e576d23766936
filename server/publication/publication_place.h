/* Publication place: the directory, the prefix of a bucket or the URL where one publication lies.
 * docs/publish.md lists its objects.
 *
 * Roots are the places that a server may use, one a line. That of a bucket may be followed by the
 * options of s3_config.h, which an address cannot have, so no request decides where credentials are
 * sent. PUBLICATION_ANYWHERE lifts both limits, for an engine that serves only its own user.
 *
 * Threads: any. Calls block, but opening for reading makes no request. */
#ifndef SHOAL_SERVER_PUBLICATION_PUBLICATION_PLACE_H
#define SHOAL_SERVER_PUBLICATION_PUBLICATION_PLACE_H

#include "base/master_keys.h"
#include "base/publication_address.h"
#include "server/backup/backup_store.h"

#define PUBLICATION_LEDGER "shoal.ledger"
#define PUBLICATION_OBJECTS "objects/"
#define PUBLICATION_ADDRESS_MAX 800U

/* What it points to outlives the places that are opened with it. */
struct publication_access {
    const char *roots; /* NULL: none */
    const struct clock *clock;
    const struct rand_source *rand;
    const atomic_bool *cancel;
    struct key_source keys; /* of the process, for encrypted publications */
};

/* SHOAL_EINVAL. */
SHOAL_MUST_CHECK enum shoal_err publication_roots_check(const char *roots, struct errbuf *why);

struct place_order {
    struct slice address;
    bool writes;       /* A directory is made, and is locked against other publishers. */
    bool only_removes; /* It is not made. */
    /* NAME=VALUE, in the place of the process's AWS_ variables. It needs PUBLICATION_ANYWHERE. */
    const char *const *environment;
    size_t environment_len;
};

struct publication_place {
    char address[PUBLICATION_ADDRESS_MAX + 1]; /* without options, or a slash at its end */
    struct range_source *ranges;
    /* The rest is private. */
    struct backup_store *bucket; /* NULL: it is none */
    int lock_fd;
    _Atomic uint64_t deadline_ns;
};

/* SHOAL_EINVAL, SHOAL_EDENIED (it lies in no root), SHOAL_ECONFLICT (the directory is locked). */
SHOAL_MUST_CHECK enum shoal_err publication_place_open(const struct publication_access *access,
                                                       const struct place_order *order,
                                                       struct publication_place **out,
                                                       struct errbuf *why);
void publication_place_free(struct publication_place *p); /* NULL is fine */
SCOPE_POINTER(struct publication_place, publication_place_free);

/* What an object was when it was read. A zeroed one stands for a missing object. */
struct place_version {
    char etag[RANGE_ETAG_MAX];
};

/* These are for a place that was opened for writing. This one leaves the empty `out` so if the
 * object is missing. */
SHOAL_MUST_CHECK enum shoal_err publication_place_get(struct publication_place *p, const char *name,
                                                      struct buf *out,
                                                      struct place_version *version,
                                                      struct errbuf *why);
/* Writes an object if it still has that version, and gives the new one. No other writer has the
 * same bytes. SHOAL_ECONFLICT. */
SHOAL_MUST_CHECK enum shoal_err publication_place_replace(struct publication_place *p,
                                                          const char *name, struct slice bytes,
                                                          struct place_version *version,
                                                          struct errbuf *why);
SHOAL_MUST_CHECK enum shoal_err publication_place_put(struct publication_place *p, const char *name,
                                                      struct slice bytes, struct errbuf *why);
/* SHOAL_ENOTFOUND. */
SHOAL_MUST_CHECK enum shoal_err publication_place_look(struct publication_place *p,
                                                       const char *name, struct stored_object *out,
                                                       struct errbuf *why);
/* One that is not there is fine. */
SHOAL_MUST_CHECK enum shoal_err publication_place_remove(struct publication_place *p,
                                                         const char *name, struct errbuf *why);

#endif
