/* Publication ledger: the publishers' list of all objects that may lie in a place. Readers ignore
 * it. An object is entered before it is sent, so one that a killed publisher has left is removed
 * later too, and no store need be listed.
 *
 *     "SHOALPL1"   a random number   removes_before_s   removes_until_s
 *     for each object, ascending: its name in hex, and unused_s
 *
 * Each number has 8 bytes. Every write is conditional, so a publisher that begins makes the next
 * write of an earlier one fail. Only a removal that is under way cannot be stopped so. The ledger
 * announces it, and a later publisher does not rely on such an object while it exists.
 *
 * Threads: one at a time. Calls that take `why` block. */
#ifndef SHOAL_SERVER_PUBLICATION_PUBLICATION_LEDGER_H
#define SHOAL_SERVER_PUBLICATION_PUBLICATION_LEDGER_H

#include "server/publication/publication_place.h"
#include "shard/blocks/block.h"

struct ledger_object {
    char name[BLOCK_NAME_HEX_LEN + 1];
    uint64_t unused_s; /* since when no head names it; 0: it may be in use */
    bool is_used;      /* by this publisher's head; not stored, nor is the next */
    bool is_sent;      /* This publisher has found it missing, and sent it. */
};

/* Begin with the first two members. */
struct publication_ledger {
    const struct publication_access *access;
    struct publication_place *place;
    struct ledger_object *objects; /* ascending by name */
    size_t len, cap;
    /* What was unused at the first time may be removed until the second. */
    uint64_t removes_before_s, removes_until_s;
    struct place_version version;
};
void publication_ledger_release(struct publication_ledger *l);
SCOPE_VALUE(struct publication_ledger, publication_ledger_release);

#define LEDGER_PATH_MAX (sizeof(PUBLICATION_OBJECTS) + BLOCK_NAME_HEX_LEN)
/* Returns `out`, with the name of an object in its place. */
const char *publication_ledger_path(const char *name, char out[LEDGER_PATH_MAX]);

/* Takes the bytes, which may be foreign, into an empty ledger. SHOAL_ECORRUPT. */
SHOAL_MUST_CHECK enum shoal_err publication_ledger_decode(struct publication_ledger *l,
                                                          struct slice bytes);
/* Reads it, and takes it over from any other publisher. SHOAL_ECONFLICT, as in all below. */
SHOAL_MUST_CHECK enum shoal_err publication_ledger_claim(struct publication_ledger *l,
                                                         struct errbuf *why);
SHOAL_MUST_CHECK enum shoal_err publication_ledger_write(struct publication_ledger *l,
                                                         struct errbuf *why);
/* Returns NULL if it is not listed. The result lasts until the next entry. */
struct ledger_object *publication_ledger_find(const struct publication_ledger *l, const char *name);
/* Lists an object as possibly in use, and sets *has_changed if that is news. */
SHOAL_MUST_CHECK enum shoal_err publication_ledger_enter(struct publication_ledger *l,
                                                         const char *name, bool *has_changed,
                                                         struct errbuf *why);
/* Writes the ledger, and removes the objects that were unused at that time. It adds them to
 * *removed. SHOAL_ETIMEOUT: some are left for the next time. */
SHOAL_MUST_CHECK enum shoal_err publication_ledger_sweep(struct publication_ledger *l,
                                                         uint64_t before_s, uint64_t *removed,
                                                         struct errbuf *why);

#endif
