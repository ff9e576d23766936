/* Sealed spool: a sealed shard on its way between a node and a gateway, since only gateways have a
 * store. It travels as the members of a picture (node_pictures.h):
 *
 *     SPOOL_HEAD      the shard's head
 *     SPOOL_OBJECTS   its objects, one behind the other
 *     SPOOL_LIST      a struct spooled_object for each, ascending by name
 *
 * On the way to a node the list is empty, and the objects are in the order of sealed_spool_list.
 *
 * Threads: any. Calls block. */
#ifndef SHOAL_SERVER_NODE_SEALED_SPOOL_H
#define SHOAL_SERVER_NODE_SEALED_SPOOL_H

#include "base/cipher.h"
#include "base/digest.h"
#include "shard/sealed/sealed.h"

enum { SPOOL_HEAD, SPOOL_OBJECTS, SPOOL_LIST, SPOOL_MEMBERS_LEN };
#define SPOOL_LIST_BYTES_MAX ((size_t)256 << 20)

/* It has no padding, and travels as it is. The texts have terminators. */
struct spooled_object {
    char name[BLOCK_NAME_HEX_LEN + 8];
    char sha256[DIGEST_HEX_LEN + 8]; /* of its bytes; empty on the way to a node */
    uint64_t offset;
    uint64_t bytes;
};
/* Orders objects by their names. It also compares a name with an object. */
int spooled_object_order(const void *a, const void *b);
/* Checks a list that has come from another process. SHOAL_EPROTO. */
SHOAL_MUST_CHECK enum shoal_err sealed_spool_check(struct slice list, struct errbuf *why);
/* Adds the objects that a shard's head names to a list, which stays sorted. SHOAL_ECORRUPT. */
SHOAL_MUST_CHECK enum shoal_err sealed_spool_list(struct slice head, struct buf *list,
                                                  struct errbuf *why);

struct sealed_spool;

/* Seals the shard; config->sink is ignored. `scratch` is a new file, which loses its name at once.
 * Errors are those of shard_seal. */
SHOAL_MUST_CHECK enum shoal_err sealed_spool_new(struct shard *shard,
                                                 const struct seal_config *config,
                                                 const char *scratch, struct sealed_spool **out,
                                                 struct errbuf *why);
void sealed_spool_free(struct sealed_spool *s); /* NULL is fine */
SCOPE_POINTER(struct sealed_spool, sealed_spool_free);
/* As shard_snapshot_info and shard_snapshot_read. */
void sealed_spool_info(const struct sealed_spool *s, struct snapshot_info *out);
SHOAL_MUST_CHECK enum shoal_err sealed_spool_read(const struct sealed_spool *s, size_t member,
                                                  uint64_t offset, void *buf, size_t len,
                                                  struct errbuf *why);

/* Calls `send` with the members of a spool, which are fetched while they are read. */
typedef enum shoal_err spool_send_fn(void *arg, const struct snapshot_source *members,
                                     struct errbuf *why);
SHOAL_MUST_CHECK enum shoal_err sealed_spool_send(const struct sealed_source *source,
                                                  spool_send_fn *send, void *arg,
                                                  struct errbuf *why);
/* Runs sealed_install for a new shard on the members of a spool. */
SHOAL_MUST_CHECK enum shoal_err sealed_spool_install(const struct shard_config *config,
                                                     const struct snapshot_source *members,
                                                     const struct cipher_key *key,
                                                     const atomic_bool *cancel,
                                                     struct snapshot_info *out, struct errbuf *why);

#endif
