/* Readers: the users and groups that may read a point.
 *
 * A payload lists them in its member "_readers", as "user:NAME" and "group:NAME". A point without
 * that member is open to everybody who may read the collection. Filters cannot tell an empty list
 * from a missing one, so an empty list is stored as ["nobody"], a name that no caller can have.
 *
 * A payload that is written with further lists in "_rule_readers" gets a joint list instead of both
 * members: its own names begin with "and1:", those that all further lists have with "and2:", and a
 * reader needs one of each.
 *
 * This file checks what is written, and makes the condition that own.h enforces.
 *
 * Threads: pure functions. */
#ifndef SHOAL_QUERY_READERS_H
#define SHOAL_QUERY_READERS_H

#include "base/point/readers_member.h"
#include "shard/filter/filter.h"
#include "shard/state/op.h"

#define READERS_USER "user:"
#define READERS_GROUP "group:"
#define READERS_OF_RULES "_rule_readers"
#define READERS_FIRST "and1:"
#define READERS_SECOND "and2:"
#define READERS_TENANT "tenant" /* the member that names a point's tenant */
#define READERS_NOBODY "[\"nobody\"]"
#define READERS_MAX 1000     /* in one list */
#define READERS_NAME_MAX 512 /* bytes, with the prefix */
/* A list has at most so many bytes of JSON, since each passage of a document has a copy. */
#define READERS_BYTES_MAX (64u << 10)

/* SHOAL_EVALIDATION: it is neither a user's name nor a group's. */
SHOAL_MUST_CHECK enum shoal_err readers_check_name(struct slice name, struct errbuf *why);
/* Checks a list of names. SHOAL_EVALIDATION. */
SHOAL_MUST_CHECK enum shoal_err readers_check(struct json_value list, struct errbuf *why);
/* Makes the condition for the points that a caller with these names may read. It borrows the
 * names. Without `has_joint` it is cheaper, and closes points with joint lists. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err readers_filter(const struct slice *names, size_t len,
                                               bool has_joint, struct arena *arena,
                                               const struct filter **out);

struct readers_written {
    bool some, joint;
};
/* Checks the readers that an op writes, and gives it their stored form, in the arena.
 * SHOAL_EVALIDATION, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err readers_prepare_op(struct op *op, struct arena *arena,
                                                   struct readers_written *out, struct errbuf *why);

#endif
