/* Refusals: what clients are told when a request asks for something that is not there, or for more
 * than its collection allows.
 *
 * Clients know these sentences to the letter from Qdrant's API, so they stand with the rest of it
 * (server/front/qdrant/refusals.c), whichever front the request came by. Each function records one
 * and returns its code.
 *
 * Threads: any. */
#ifndef SHOAL_SERVER_REFUSALS_H
#define SHOAL_SERVER_REFUSALS_H

#include "base/err.h"
#include "base/slice.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* --- names ------------------------------------------------------------------------------------ */

enum shoal_err refuse_no_collection(struct errbuf *why, struct slice name);    /* SHOAL_ENOTFOUND */
enum shoal_err refuse_collection_taken(struct errbuf *why, struct slice name); /* SHOAL_EEXISTS */
/* An alias has the name that a collection is to have. SHOAL_EINVAL. */
enum shoal_err refuse_name_of_alias(struct errbuf *why, struct slice name);
enum shoal_err refuse_no_alias(struct errbuf *why, struct slice name); /* SHOAL_ENOTFOUND */
enum shoal_err refuse_no_node(struct errbuf *why, uint64_t node);      /* SHOAL_EINVAL */
enum shoal_err refuse_no_shard(struct errbuf *why, uint64_t number,
                               const char *collection); /* SHOAL_EINVAL */
enum shoal_err refuse_no_replica(struct errbuf *why, uint64_t number,
                                 uint64_t node);                          /* SHOAL_EINVAL */
enum shoal_err refuse_vector_name(struct errbuf *why, struct slice name); /* SHOAL_EINVAL */
enum shoal_err refuse_vector_dim(struct errbuf *why, size_t expected,
                                 size_t got); /* SHOAL_EINVAL */
/* Keys as their JSON. */
enum shoal_err refuse_key_taken(struct errbuf *why, const char *key); /* SHOAL_EEXISTS */
enum shoal_err refuse_no_key(struct errbuf *why, const char *key);    /* SHOAL_EINVAL */

/* --- limits of a collection ------------------------------------------------------------------- */

/* All are SHOAL_EINVAL, but for rates. */

/* `name` as the API calls the parameter. */
enum shoal_err refuse_value(struct errbuf *why, const char *name, uint64_t value, uint64_t max);
enum shoal_err refuse_oversampling(struct errbuf *why, double value, double max);
enum shoal_err refuse_exact_search(struct errbuf *why);
/* Of a vector without a graph. */
enum shoal_err refuse_scan(struct errbuf *why, const char *vector);
enum shoal_err refuse_conditions(struct errbuf *why, size_t len, uint64_t max);
enum shoal_err refuse_condition_values(struct errbuf *why, size_t len, uint64_t max);
/* `key` is a field that names tenants. */
enum shoal_err refuse_no_tenant(struct errbuf *why, struct slice key);
/* No payload index of one of these types. `of` names what needs it, such as "filter". */
enum shoal_err refuse_unindexed(struct errbuf *why, struct slice path, const char *types,
                                const char *of);
/* `type` of the index that is there; NULL: there is none. */
enum shoal_err refuse_grouping(struct errbuf *why, struct slice path, const char *type);
/* `what` is "vector" or "payload". */
enum shoal_err refuse_bytes(struct errbuf *why, const char *what, uint64_t max);
enum shoal_err refuse_points(struct errbuf *why, uint64_t max);
enum shoal_err refuse_memory(struct errbuf *why, uint64_t percent, uint64_t percent_max);
/* So many vectors of a multivector, or indices of a sparse one. */
enum shoal_err refuse_length(struct errbuf *why, bool sparse, const char *vector, uint64_t len,
                             uint64_t max);
enum shoal_err refuse_payload_index(struct errbuf *why, uint64_t max);

/* SHOAL_ELIMITED. `left` of the minute's operations; wait_s 0: it costs more than a minute has. */
enum shoal_err refuse_rate(struct errbuf *why, bool writes, uint64_t cost, double left,
                           uint64_t wait_s);

#endif
