#include "server/node/lost_replica.h"

#include "base/log.h"
#include "base/mem.h"
#include "server/catalog/catalog_command.h"
#include "server/catalog/catalog_replicas.h"

#include <inttypes.h>
#include <unistd.h>

/* For the catalog. Others may wait for this shard; it is tried again. */
#define ASK_NS UINT64_C(1000000000)

static bool has_log(const struct node *n, uint64_t shard)
{
    char *members = NULL;
    size_t len = 0;
    const enum shoal_err rc = log_store_members(n->config.log, shard, &members, &len, NULL);
    mem_free(members);
    return rc != SHOAL_ENOTFOUND;
}

/* One that came from another node has had a log since. Of the others only log.mdb tells. */
static bool had_log(const struct node *n, const struct catalog_shard *shard,
                    const struct catalog_replica *own)
{
    return !own->comes &&
           ((own->joined && !own->leaves) || shard->id < atomic_load(&n->lost_below));
}

enum shoal_err lost_replica_give_up(const struct node *n, const struct catalog_collection *of,
                                    const struct catalog_shard *shard)
{
    struct buf command;
    uint64_t value = 0;
    buf_init(&command, CATALOG_COMMAND_MAX);
    (void)catalog_command_lose(&command, slice_from_str(of->name), shard->id,
                               catalog_shard_on(shard, n->id)->member);
    return directory_propose_printed(n->config.directory, &command,
                                     clock_mono_ns(n->config.clock) + ASK_NS, &value, NULL);
}

/* Without its files it is not begun anew: it would be empty, and nobody would notice. */
static enum shoal_err check_only_one(const struct node *n, const struct catalog_shard *shard,
                                     const struct catalog_replica *own, const char *dir,
                                     struct errbuf *why)
{
    const bool lacks_log = had_log(n, shard, own) && !has_log(n, shard->id);
    if (!lacks_log && (!own->joined || own->comes || access(dir, F_OK) == 0)) {
        return SHOAL_OK;
    }
    return err_set(why, SHOAL_ECORRUPT,
                   "its files are missing (%s), and no other node has a copy; put them back, or "
                   "restore a snapshot",
                   lacks_log ? "log.mdb" : dir);
}

enum shoal_err lost_replica_check(const struct node *n, const struct catalog_collection *of,
                                  const struct catalog_shard *shard, const char *dir,
                                  struct errbuf *why)
{
    const struct catalog_replica *own = catalog_shard_on(shard, n->id);
    if (shard->replicas_len == 1) {
        return check_only_one(n, shard, own, dir, why);
    }
    if ((!own->is_gone && !had_log(n, shard, own)) || has_log(n, shard->id)) {
        return SHOAL_OK; /* one that is gone may still help the other one to part from it */
    }
    if (!own->is_gone && lost_replica_give_up(n, of, shard) == SHOAL_OK) {
        log_warn("a replica has lost its files; it is copied from another node",
                 LOG_U64("shard", shard->id));
    }
    return err_set(why, SHOAL_EUNAVAILABLE,
                   "the files of this replica are lost; it is to be copied from another node");
}
