#include "server/catalog/refusals.h"

#include "base/err_cause.h"

#include <ctype.h>
#include <inttypes.h>

/* --- names ------------------------------------------------------------------------------------ */

enum shoal_err refuse_no_collection(struct errbuf *why, struct slice name)
{
    (void)err_set(why, SHOAL_ENOTFOUND, "Collection `%.*s` doesn't exist!", (int)name.len,
                  name.data);
    return err_because(why, ERR_CAUSE_COLLECTION_MISSING, SHOAL_ENOTFOUND);
}

enum shoal_err refuse_collection_taken(struct errbuf *why, struct slice name)
{
    return err_set(why, SHOAL_EEXISTS, "Collection `%.*s` already exists!", (int)name.len,
                   name.data);
}

enum shoal_err refuse_name_of_alias(struct errbuf *why, struct slice name)
{
    return err_set(why, SHOAL_EINVAL,
                   "Can't create collection with name %.*s. Alias with the same name already "
                   "exists",
                   (int)name.len, name.data);
}

enum shoal_err refuse_no_alias(struct errbuf *why, struct slice name)
{
    return err_set(why, SHOAL_ENOTFOUND, "Alias %.*s does not exists!", (int)name.len, name.data);
}

enum shoal_err refuse_key_taken(struct errbuf *why, const char *key)
{
    return err_set(why, SHOAL_EEXISTS, "Shard key %s already exists", key);
}

enum shoal_err refuse_no_key(struct errbuf *why, const char *key)
{
    return err_set(why, SHOAL_EINVAL, "Shard key %s does not exist", key);
}

enum shoal_err refuse_no_node(struct errbuf *why, uint64_t node)
{
    return err_set(why, SHOAL_EINVAL, "Peer %" PRIu64 " does not exist", node);
}

enum shoal_err refuse_no_shard(struct errbuf *why, uint64_t number, const char *collection)
{
    return err_set(why, SHOAL_EINVAL, "Shard %" PRIu64 " of %s does not exist", number, collection);
}

enum shoal_err refuse_no_replica(struct errbuf *why, uint64_t number, uint64_t node)
{
    return err_set(why, SHOAL_EINVAL, "Shard %" PRIu64 " is not active on peer %" PRIu64, number,
                   node);
}

enum shoal_err refuse_vector_name(struct errbuf *why, struct slice name)
{
    return err_set_about(why, ERR_ABOUT_SENTENCE, SHOAL_EINVAL,
                         "Not existing vector name error: %.*s", (int)name.len, name.data);
}

enum shoal_err refuse_vector_dim(struct errbuf *why, size_t expected, size_t got)
{
    (void)err_set_about(why, ERR_ABOUT_SENTENCE, SHOAL_EINVAL,
                        "Vector dimension error: expected dim: %zu, got %zu", expected, got);
    return err_because(why, ERR_CAUSE_VECTOR_DIM, SHOAL_EINVAL);
}

/* --- limits of a collection ------------------------------------------------------------------- */

enum shoal_err refuse_value(struct errbuf *why, const char *name, uint64_t value, uint64_t max)
{
    return err_refuse(why,
                      "Limit exceeded %" PRIu64 " > %" PRIu64 " for \"%s\". Help: "
                      "Reduce the \"%s\" parameter to or below %" PRIu64 ".",
                      value, max, name, name, max);
}

enum shoal_err refuse_oversampling(struct errbuf *why, double value, double max)
{
    return err_refuse(why,
                      "Limit exceeded %g > %g for \"oversampling\". Help: Reduce the "
                      "\"oversampling\" parameter to or below %g.",
                      value, max, max);
}

enum shoal_err refuse_exact_search(struct errbuf *why)
{
    return err_refuse(why, "Exact search disabled!. Help: Set exact=false.");
}

enum shoal_err refuse_scan(struct errbuf *why, const char *vector)
{
    const bool named = vector[0] != '\0';
    return err_refuse(why,
                      "Request is forbidden%s%s%s because global vector indexing is disabled "
                      "(hnsw_config.m = 0). Help: Use tenant-specific filter, enable global "
                      "vector indexing or enable strict mode `search_allow_exact` option",
                      named ? " on '" : "", vector, named ? "'" : "");
}

enum shoal_err refuse_conditions(struct errbuf *why, size_t len, uint64_t max)
{
    return err_refuse(why,
                      "Filter condition limit reached (%zu > %" PRIu64 "). Help: Reduce "
                      "the amount of conditions of your filter.",
                      len, max);
}

enum shoal_err refuse_condition_values(struct errbuf *why, size_t len, uint64_t max)
{
    return err_refuse(why,
                      "Condition size limit reached (%zu > %" PRIu64 "). Help: Reduce "
                      "the size of your condition.",
                      len, max);
}

enum shoal_err refuse_no_tenant(struct errbuf *why, struct slice key)
{
    return err_refuse(why,
                      "The filter names no tenant, as `require_tenant_filter` demands. Help: Add a "
                      "`match` of a `value` or of `any` on \"%.*s\" to its `must`.",
                      (int)key.len, key.data);
}

enum shoal_err refuse_unindexed(struct errbuf *why, struct slice path, const char *types,
                                const char *of)
{
    return err_refuse(why,
                      "Index required but not found for \"%.*s\" of one of the "
                      "following types: [%s]. Help: Create an index for this key or "
                      "use a different %s.",
                      (int)path.len, path.data, types, of);
}

enum shoal_err refuse_grouping(struct errbuf *why, struct slice path, const char *type)
{
    if (type != NULL) {
        return err_refuse(why,
                          "Index of type \"%c%s\" found for \"%.*s\". Help: Create an "
                          "index supporting `match` for this key.",
                          toupper(type[0]), type + 1, (int)path.len, path.data);
    }
    return err_refuse(why,
                      "Index required but not found for \"%.*s\". Help: Create an index supporting "
                      "`match` for this key.",
                      (int)path.len, path.data);
}

enum shoal_err refuse_bytes(struct errbuf *why, const char *what, uint64_t max)
{
    return err_refuse(why, "Max %s storage size limit of %gMB reached!", what,
                      (double)max / (1 << 20));
}

enum shoal_err refuse_points(struct errbuf *why, uint64_t max)
{
    return err_refuse(why, "Max points count limit of %" PRIu64 " reached!", max);
}

enum shoal_err refuse_memory(struct errbuf *why, uint64_t percent, uint64_t percent_max)
{
    return err_refuse(why,
                      "Resident memory usage is at %" PRIu64 "%% of total memory, exceeding the "
                      "configured limit of %" PRIu64 "%%. Help: Delete points or collections, or "
                      "raise `max_resident_memory_percent`.",
                      percent, percent_max);
}

enum shoal_err refuse_length(struct errbuf *why, bool sparse, const char *vector, uint64_t len,
                             uint64_t max)
{
    return err_refuse(why, "%s '%s' has a limit of %" PRIu64 " %s, but %" PRIu64 " were provided!",
                      sparse ? "Sparse vector" : "Multivector", vector, max,
                      sparse ? "indices" : "vectors", len);
}

enum shoal_err refuse_payload_index(struct errbuf *why, uint64_t max)
{
    return err_refuse(why,
                      "Collection already has the maximum number of payload indices (%" PRIu64
                      "). Help: Please delete an existing index before creating a new one.",
                      max);
}

enum shoal_err refuse_rate(struct errbuf *why, bool writes, uint64_t cost, double left,
                           uint64_t wait_s)
{
    const char *name = writes ? "Write" : "Read";
    if (wait_s == 0) {
        return err_set(why, SHOAL_ELIMITED,
                       "%s rate limit exceeded, request larger than rate limiter capacity, please "
                       "try to split your request",
                       name);
    }
    (void)err_set(why, SHOAL_ELIMITED,
                  "%s rate limit exceeded: Operation requires %" PRIu64 " tokens but only %.1f "
                  "were available. Retry after %" PRIu64 "s",
                  name, cost, left, wait_s);
    return err_retry_after(why, wait_s, SHOAL_ELIMITED);
}
