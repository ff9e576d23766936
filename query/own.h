/* Own: the points of one owner in a collection that many share.
 *
 * They are those whose payload has certain members, as {"tenant": "ada"}. A collection that is
 * confined to them (collection_confine) is a collection like any other to all code that runs on it:
 * every request that it sends to a shard has the condition in its filter (fanout.c), and every
 * write has the members in its payloads (query_write.c). Nothing else looks at who asks.
 *
 * Ids are shared. An upsert never changes a point of others; it is refused with SHOAL_ECONFLICT
 * when it names one, and with SHOAL_EDENIED when it names an id that is another owner's (own_id.h).
 *
 * A collection can also be restricted to what a caller may read (collection_restrict). That adds to
 * the condition, but names no owner: ids and payloads stay as they are.
 *
 * Threads: immutable. */
#ifndef SHOAL_QUERY_OWN_H
#define SHOAL_QUERY_OWN_H

#include "query/collection.h"
#include "shard/filter/filter.h"
#include "shard/state/op.h"

#define OWN_MEMBERS_MAX 8

struct collection_own;

/* Gives the part of the collection that has these members: a JSON object of texts, whole numbers
 * and booleans. Takes over the caller's reference to `whole` on success; *out is the caller's to
 * unref. SHOAL_EDENIED: it is restricted to the points without a tenant. SHOAL_EINVAL,
 * SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err collection_confine(struct collection *whole, struct slice members,
                                                   struct collection **out, struct errbuf *why);

struct own_restriction {
    struct slice filter; /* JSON; empty: none */
    bool without_tenant; /* Points that have a tenant are neither read nor written. */
    bool by_readers;     /* Points that have readers (readers.h) must list one of the names. */
    const struct slice *names;
    size_t names_len;
    const struct access_rules *rules; /* the collection's; they count with `by_readers` */
    bool has_joint_readers;           /* as the collection says */
};
/* As collection_confine, for the points that the restriction lets through. It is copied. */
SHOAL_MUST_CHECK enum shoal_err collection_restrict(struct collection *whole,
                                                    const struct own_restriction *r,
                                                    struct collection **out, struct errbuf *why);
/* Returns whether the access rules keep the caller from a document of this id. */
bool collection_closes_id(const struct collection *c, struct slice document);
/* Returns `own` if it is a list, or else the one that the access rules give to the document. */
struct slice collection_readers_of(const struct collection *c, struct slice document,
                                   struct slice own);
/* Returns whether an owner or a restriction may hide points of the collection. */
bool collection_is_confined(const struct collection *c);
/* Returns whether it is restricted to the points without a tenant. */
bool collection_hides_tenants(const struct collection *c);
/* The collection that this is a part of, or itself: for what the process asks for its own sake.
 * Borrowed. */
const struct collection *collection_whole(const struct collection *c);
/* The members, as they were given; empty: it has no owner. */
struct slice collection_owner(const struct collection *c);

/* --- for query/ alone ------------------------------------------------------------------------- */

void own__free(struct collection_own *own); /* NULL is fine */
/* Puts the condition into a request. SHOAL_EDENIED: the answer would tell of all points. */
SHOAL_MUST_CHECK enum shoal_err own__hold(const struct collection_own *own, struct shard_request *q,
                                          struct arena *arena);
/* The same operation for the owner's points. SHOAL_EDENIED: it is about the collection, or would
 * give points away. */
SHOAL_MUST_CHECK enum shoal_err own__hold_op(const struct collection_own *own, const struct op *op,
                                             struct arena *arena, struct op *out,
                                             struct errbuf *why);

#endif
