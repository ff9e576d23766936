/* The parts of one snapshot in a store: cut from a file and sent, or fetched and put together.
 * Calls that meet a store note in each part what they find (backup_checks.h). Private to
 * server/backup/.
 *
 * With a key, each part of a file is stored as an encrypted head (shard/blocks/block_cipher.h), and
 * is named by the sum of that. So only cutting, sending and fetching use the key, and equal parts
 * of a collection still have equal names. */
#ifndef SHOAL_SERVER_BACKUP_PARTS_H
#define SHOAL_SERVER_BACKUP_PARTS_H

#include "base/cipher.h"
#include "base/digest.h"
#include "server/backup/backup_store.h"
#include "server/snapshot/snapshots.h"

#include <stdatomic.h>

enum part_health {
    PART_UNCHECKED,
    PART_SOUND,   /* It was read back. */
    PART_BAD,     /* The store has lost it, has other bytes, or cannot read it. */
    PART_REPLACED /* It was bad, and was sent again. */
};

struct backup_part {
    char sha256[DIGEST_HEX_LEN + 1]; /* its name */
    char sum[DIGEST_HEX_LEN + 1];    /* of its bytes; empty: that is its name */
    uint64_t offset;                 /* in the file */
    uint64_t bytes;
    bool is_reused;    /* The file has a hole there. */
    bool is_encrypted; /* It is cut from a file, and has more than `bytes` in the store. */
    enum part_health health;
};

struct backup_parts {
    struct backup_part *list; /* in the order of the file; mem_free */
    size_t len;
    char sha256[DIGEST_HEX_LEN + 1]; /* of the whole file */
    uint64_t bytes;
    struct kept_member *members; /* that have a stamp, ascending by it; mem_free */
    size_t members_len;
    /* Some parts were not read, so `sha256` is not the file's. Each part has its own sum, and the
     * file's manifest has those of the members. */
    bool reuses;
    bool is_sealed;        /* They are no file, and `sha256` names their root (sealed_copy.h). */
    struct cipher_key key; /* of the collection; zeroed: they are plain */
    bool is_doubtful;      /* The list's own checksum does not fit `sha256` and `reuses`. */
};

/* Reads the snapshot's file, which has `sha256`. If it was taken with `reuse`, whose kept members
 * are those of `earlier`, they get the parts that they have there. Else both are NULL. `earlier`
 * has the same key. */
SHOAL_MUST_CHECK enum shoal_err backup_parts_cut(const char *path, const char *sha256,
                                                 const struct cipher_key *key,
                                                 const struct snapshot_reuse *reuse,
                                                 const struct backup_parts *earlier,
                                                 struct backup_parts *out, struct errbuf *why);
/* Calls `each` with every part until one call fails, from up to BACKUP_CALLS_MAX threads. Equal
 * parts never run at once. SHOAL_ECANCELED: `cancel`, which may be NULL, became true. */
typedef enum shoal_err backup_part_fn(void *arg, struct backup_part *part, struct errbuf *why);
SHOAL_MUST_CHECK enum shoal_err backup_parts_each(const struct backup_parts *parts,
                                                  const atomic_bool *cancel, backup_part_fn *each,
                                                  void *arg, struct errbuf *why);
/* Sends those that are PART_BAD, and those that the store lacks, has with another size, or has
 * archived; *sent grows by their bytes. SHOAL_ECANCELED: `cancel`. SHOAL_ECORRUPT: one of these is
 * reused, and nothing was sent. */
SHOAL_MUST_CHECK enum shoal_err backup_parts_send(const struct backup_parts *parts,
                                                  const char *path, struct backup_store *store,
                                                  const atomic_bool *cancel, uint64_t *sent,
                                                  struct errbuf *why);
/* Makes the file anew, and checks all bytes. A bad part is taken from `spare` if that is not NULL
 * and has it. SHOAL_ECORRUPT. */
SHOAL_MUST_CHECK enum shoal_err backup_parts_fetch(const struct backup_parts *parts,
                                                   struct backup_store *store,
                                                   struct backup_store *spare, const char *path,
                                                   const atomic_bool *cancel, struct errbuf *why);

/* The next three go on past a bad part, and then return SHOAL_ECORRUPT. */

/* Compares the size and the storage class of each, and reads none. */
SHOAL_MUST_CHECK enum shoal_err backup_parts_look(const struct backup_parts *parts,
                                                  struct backup_store *store,
                                                  const atomic_bool *cancel, struct errbuf *why);
/* Reads those back that are not PART_SOUND. */
SHOAL_MUST_CHECK enum shoal_err backup_parts_check(const struct backup_parts *parts,
                                                   struct backup_store *store,
                                                   const atomic_bool *cancel, struct errbuf *why);
/* Works as backup_parts_send, from another store. */
SHOAL_MUST_CHECK enum shoal_err backup_parts_copy(const struct backup_parts *parts,
                                                  struct backup_store *from,
                                                  struct backup_store *to,
                                                  const atomic_bool *cancel, uint64_t *sent,
                                                  struct errbuf *why);
SHOAL_MUST_CHECK enum shoal_err backup_parts_remove(const struct backup_parts *parts,
                                                    struct backup_store *store, struct errbuf *why);
void backup_parts_release(struct backup_parts *parts);
SCOPE_VALUE(struct backup_parts, backup_parts_release);

/* As the object <name>, and back. SHOAL_ENOTFOUND, SHOAL_ECORRUPT. */
SHOAL_MUST_CHECK enum shoal_err backup_parts_save(const struct backup_parts *parts,
                                                  struct backup_store *store, const char *name,
                                                  struct errbuf *why);
SHOAL_MUST_CHECK enum shoal_err backup_parts_load(struct backup_store *store, const char *name,
                                                  struct backup_parts *out, struct errbuf *why);

#define BACKUP_PART_NAME_MAX (DIGEST_HEX_LEN + 12)
void backup_part_name(const char *sha256, char out[BACKUP_PART_NAME_MAX]);
/* Returns its size in the store. */
uint64_t backup_part_stored_len(const struct backup_part *part);
bool backup_parts_have_key(const struct backup_parts *parts, const struct cipher_key *key);
/* Orders parts by their sums. */
int backup_part_order(const void *a, const void *b);

#endif
