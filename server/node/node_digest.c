#include "server/node/node_digest.h"

#include "base/json/json_members.h"

#include <inttypes.h>
#include <stdio.h>

#define CALL_DIGEST "shard.digest"
#define CALL_OUTVOTE "shard.outvote"
#define ANSWER_MAX 256U

/* --- the node's side -------------------------------------------------------------------------- */

/* Without `out` the replica is outvoted. */
static enum shoal_err run_here(struct node *n, uint64_t shard, uint64_t deadline_ns,
                               struct shard_digest *out, struct errbuf *why)
{
    struct node_shard *h = NULL;
    enum shoal_err rc = node_shard_acquire(n, shard, deadline_ns, &h, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (out == NULL) {
        shard_outvote(node_shard_get(h));
    } else {
        rc = shard_digest(node_shard_get(h), deadline_ns, out, why);
    }
    node_shard_release(h);
    return rc;
}

bool node_is_digest_call(struct slice op)
{
    return slice_is(op, CALL_DIGEST) || slice_is(op, CALL_OUTVOTE);
}

enum shoal_err node_digest_answer(struct node *n, struct slice op, struct slice argument,
                                  uint64_t deadline_ns, struct buf *json, struct errbuf *why)
{
    struct json_doc *doc = NULL;
    struct shard_digest digest;
    uint64_t shard = 0;
    const bool is_read = json_parse(argument, &doc, NULL) == SHOAL_OK &&
                         json_get_u64(json_root(doc), "shard", &shard);
    json_free(doc);
    if (!is_read) {
        return err_set(why, SHOAL_EPROTO, "the call lacks its shard");
    }
    const bool outvotes = slice_is(op, CALL_OUTVOTE);
    const enum shoal_err rc = run_here(n, shard, deadline_ns, outvotes ? NULL : &digest, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (outvotes) {
        return buf_append_str(json, "{}");
    }
    return buf_printf(
        json, "{\"index\":%" PRIu64 ",\"points\":%" PRIu64 ",\"hash\":%" PRIu64 ",\"leads\":%s}",
        digest.index, digest.points, digest.hash, digest.leads ? "true" : "false");
}

/* --- the caller's side ------------------------------------------------------------------------ */

static enum shoal_err read_digest(struct slice json, struct shard_digest *out, struct errbuf *why)
{
    struct json_doc *doc = NULL;
    const bool is_read = json_parse(json, &doc, NULL) == SHOAL_OK &&
                         json_get_u64(json_root(doc), "index", &out->index) &&
                         json_get_u64(json_root(doc), "points", &out->points) &&
                         json_get_u64(json_root(doc), "hash", &out->hash) &&
                         json_get_bool(json_root(doc), "leads", &out->leads);
    json_free(doc);
    return is_read ? SHOAL_OK : err_set(why, SHOAL_EPROTO, "the reply is no digest");
}

/* As run_here, wherever the replica is. */
static enum shoal_err run(const struct replica_address *r, uint64_t deadline_ns,
                          struct shard_digest *out, struct errbuf *why)
{
    char argument[48];
    struct buf json;
    if (r->node != NULL) {
        return run_here(r->node, r->shard, deadline_ns, out, why);
    }
    const struct address address = directory_address(r->directory, r->on->url, r->on->identity);
    (void)snprintf(argument, sizeof(argument), "{\"shard\":%" PRIu64 "}", r->shard);
    buf_init(&json, ANSWER_MAX);
    enum shoal_err rc = directory_call(r->directory, address.text,
                                       out == NULL ? CALL_OUTVOTE : CALL_DIGEST,
                                       slice_from_str(argument), deadline_ns, &json, why);
    if (rc == SHOAL_EPROTO) {
        rc = err_set(why, SHOAL_EUNSUPPORTED, "it is of an earlier version");
    } else if (rc == SHOAL_OK && out != NULL) {
        rc = read_digest(buf_slice(&json), out, why);
    }
    buf_release(&json);
    return rc;
}

enum shoal_err node_digest_ask(const struct replica_address *replica, uint64_t deadline_ns,
                               struct shard_digest *out, struct errbuf *why)
{
    return run(replica, deadline_ns, out, why);
}

enum shoal_err node_digest_outvote(const struct replica_address *replica, uint64_t deadline_ns,
                                   struct errbuf *why)
{
    return run(replica, deadline_ns, NULL, why);
}
