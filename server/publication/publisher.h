/* Publisher: seals a collection into a place, and takes a publication away again.
 *
 * It sends the objects that the place lacks, and then replaces the head, on the condition that this
 * is still the one that it has found. So readers see the former publication or the new one,
 * wherever the publisher stops. Last it removes what no head has named for long enough.
 *
 * Threads: any. Calls block. */
#ifndef SHOAL_SERVER_PUBLICATION_PUBLISHER_H
#define SHOAL_SERVER_PUBLICATION_PUBLISHER_H

#include "server/publication/publication_place.h"
#include "server/snapshot/snapshots.h"

#define PUBLISH_GRACE_S 3600U

struct publish_order {
    const struct publication_access *access;
    struct publication_place *place; /* opened for writing */
    struct snapshots *snapshots;
    struct slice collection;
    struct key_source keys; /* If it is given, the publication is encrypted. */
    uint64_t grace_s;       /* Replaced objects stay so long, for readers of the former head. */
    /* May refuse the collection as it is now. It is asked when a shard has been sealed and before
     * that is sent, and a last time before the head. What was sent is then removed. */
    enum shoal_err (*allow)(void *arg, bool is_last, struct errbuf *why);
    void *arg;
    uint64_t deadline_ns;
};

struct publish_report {
    uint64_t points;
    uint64_t applied;        /* the sum of the sealed shards' applied indexes */
    uint64_t objects, bytes; /* of the publication, with its head */
    uint64_t sent_objects, sent_bytes;
    uint64_t removed_objects;
    uint64_t kept_objects; /* replaced ones, which wait for a later publish */
    bool encrypted;
    bool expires;          /* Some point has a time of expiry. */
    struct errbuf warning; /* It is published, but replaced objects could not be removed. */
};

/* SHOAL_ECONFLICT: another publisher is at work. The errors of snapshots_seal, of
 * publication_cipher_find, and of the place. */
SHOAL_MUST_CHECK enum shoal_err publisher_run(const struct publish_order *order,
                                              struct publish_report *out, struct errbuf *why);
/* Removes the head, and then all objects. *removed counts those. It may be repeated after a
 * failure. SHOAL_ENOTFOUND: nothing is there. */
SHOAL_MUST_CHECK enum shoal_err publisher_withdraw(const struct publication_access *access,
                                                   struct publication_place *place,
                                                   uint64_t *removed, struct errbuf *why);

#endif
