#include "server/cluster/replica_comparison.h"

#include "base/job.h"
#include "server/gateway/gateway.h"
#include "server/gateway/gateway_config.h"
#include "server/node/node_calls.h"
#include "shard/shard_divergence.h"

#include <inttypes.h>

/* Each attempt reads all points again. Three of them also outlast an election. */
#define ATTEMPTS 3

struct digest_call {
    const struct gateway_config *gateway;
    const struct catalog_node *on;
    uint64_t shard;
    uint64_t deadline_ns;
    enum shoal_err rc;
    struct errbuf why;
    struct shard_digest digest;
};

struct shard_comparison {
    uint64_t shard;
    struct digest_call calls[CATALOG_REPLICAS_MAX];
    size_t len;
};

static enum shoal_err call_replica(const struct digest_call *to, const struct rpc *rpc, void *reply,
                                   struct errbuf *why)
{
    struct rpc_call call = {
        .rpc = rpc, .request = &to->shard, .reply = reply, .deadline_ns = to->deadline_ns
    };
    return directory_rpc_node(to->gateway->directory, to->on, to->gateway->node, &call, why);
}

static void ask(void *comparison, size_t i)
{
    struct digest_call *call = &((struct shard_comparison *)comparison)->calls[i];
    err_clear(&call->why);
    call->rc = call_replica(call, &node_digest_rpc, &call->digest, &call->why);
}

/* All are asked at the same time, so that they are likely to be at the same entry. Returns the
 * first failure. */
static enum shoal_err ask_all(struct shard_comparison *c, struct errbuf *why)
{
    job_each("digest", c->len, ask, c);
    for (size_t i = 0; i < c->len; i++) {
        const struct digest_call *call = &c->calls[i];
        if (call->rc != SHOAL_OK) {
            return err_set(why, call->rc, "shard %" PRIu64 " on node %s cannot be compared: %s",
                           c->shard, call->on->name, err_why(&call->why, call->rc));
        }
    }
    return SHOAL_OK;
}

static bool are_comparable(const struct digest_call *a, const struct digest_call *b)
{
    return a->rc == SHOAL_OK && b->rc == SHOAL_OK && a->digest.index == b->digest.index;
}

static bool differ(const struct digest_call *a, const struct digest_call *b)
{
    return are_comparable(a, b) && a->digest.hash != b->digest.hash;
}

struct digest_votes {
    size_t equal, different; /* The replica itself is among the equal ones. */
};

static struct digest_votes count_votes(const struct shard_comparison *c,
                                       const struct digest_call *call)
{
    struct digest_votes votes = { 0, 0 };
    for (size_t i = 0; i < c->len; i++) {
        if (differ(call, &c->calls[i])) {
            votes.different++;
        } else if (are_comparable(call, &c->calls[i])) {
            votes.equal++;
        }
    }
    return votes;
}

/* Returns a replica whose digest counts, or NULL. The leader's does only if all have had a say. */
static const struct digest_call *find_winner(const struct shard_comparison *c)
{
    const struct digest_call *leader = NULL;
    for (size_t i = 0; i < c->len; i++) {
        const struct digest_votes votes = count_votes(c, &c->calls[i]);
        if (2 * votes.equal > c->len) {
            return &c->calls[i];
        }
        if (votes.equal + votes.different == c->len && c->calls[i].digest.leads) {
            leader = &c->calls[i];
        }
    }
    return leader;
}

/* Returns SHOAL_OK if none differs from the winner. */
static enum shoal_err outvote_losers(const struct shard_comparison *c,
                                     const struct digest_call *winner, struct errbuf *why)
{
    enum shoal_err rc = SHOAL_OK;
    for (size_t i = 0; i < c->len; i++) {
        const struct digest_call *loser = &c->calls[i];
        if (!differ(winner, loser)) {
            continue;
        }
        const bool is_told = call_replica(loser, &node_outvote_rpc, NULL, NULL) == SHOAL_OK;
        rc = err_set(why, SHOAL_ECORRUPT,
                     "shard %" PRIu64 ": the replica on node %s (%" PRIu64 " points) differs from "
                     "that on %s (%" PRIu64 " points); %s",
                     c->shard, loser->on->name, loser->digest.points, winner->on->name,
                     winner->digest.points,
                     is_told ? "it is put aside and copied anew" : "verify again to replace it");
    }
    return rc;
}

static bool some_differ(const struct shard_comparison *c)
{
    bool found = false;
    for (size_t i = 0; i < c->len; i++) {
        found = found || count_votes(c, &c->calls[i]).different > 0;
    }
    return found;
}

static enum shoal_err compare_shard(struct shard_comparison *c, size_t *unmet, struct errbuf *why)
{
    enum shoal_err rc = SHOAL_OK;
    bool have_differed = false;
    for (int attempt = 0; attempt < ATTEMPTS && (rc == SHOAL_OK || rc == SHOAL_ENOTLEADER);
         attempt++) {
        err_clear(why);
        rc = ask_all(c, why);
        const struct digest_call *winner = rc == SHOAL_OK ? find_winner(c) : NULL;
        if (winner != NULL) {
            rc = outvote_losers(c, winner, why);
            if (count_votes(c, winner).equal == c->len) {
                return SHOAL_OK;
            }
        }
        have_differed = have_differed || some_differ(c);
    }
    if (rc != SHOAL_OK) {
        return rc == SHOAL_ENOTLEADER ? err_prefix(why, SHOAL_EUNAVAILABLE, "no leader") : rc;
    }
    if (have_differed) {
        return err_set(why, SHOAL_ECORRUPT,
                       "shard %" PRIu64 ": its replicas differ; to have that mended, verify again "
                       "without writes, when all nodes have this version",
                       c->shard);
    }
    (*unmet)++;
    return SHOAL_OK;
}

/* A replica that is still being copied, or was given up, has no say. */
static void list_replicas(const struct gateway_config *config, const struct catalog_map *m,
                          const struct catalog_shard *shard, uint64_t deadline_ns,
                          struct shard_comparison *out)
{
    *out = (struct shard_comparison){ .shard = shard->id };
    for (size_t i = 0; i < shard->replicas_len; i++) {
        const struct catalog_replica *r = &shard->replicas[i];
        const struct catalog_node *on = catalog_map_node(m, r->node);
        if (!r->comes && !r->is_gone) {
            out->calls[out->len++] = (struct digest_call){
                .gateway = config, .on = on, .shard = shard->id, .deadline_ns = deadline_ns
            };
        }
    }
}

static bool has_shard(const struct collection *c, uint64_t id)
{
    for (size_t i = 0; i < c->shards_len; i++) {
        if (c->shards[i].id == id) {
            return true;
        }
    }
    return false;
}

enum shoal_err replicas_compare(struct gateway *g, const struct collection *c,
                                const struct query_context *ctx, size_t *unmet, struct errbuf *why)
{
    const struct gateway_config *config = gateway_parts(g);
    SCOPED(catalog_map_unref) struct catalog_map *m = directory_map(config->directory);
    const struct catalog_collection *of = catalog_map_find(m, slice_from_str(c->name));
    *unmet = 0;
    for (size_t i = 0; of != NULL && i < of->shards_len; i++) {
        struct shard_comparison comparison;
        list_replicas(config, m, &of->shards[i], ctx->deadline_ns, &comparison);
        if (comparison.len > 1 && has_shard(c, comparison.shard)) {
            TRY(compare_shard(&comparison, unmet, why));
        }
    }
    return SHOAL_OK;
}
