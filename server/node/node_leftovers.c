/* Leftovers: shards that were deleted, split or moved while this node was away. No map that it sees
 * names them again, so nothing else would remove their files.
 *
 * What the map does not have is no leftover by that alone: it may be of a catalog that was lost,
 * and then it is all that is left of a collection. So the data directory remembers the cluster by
 * its id. A map of that cluster is reliable: shard ids are never given twice, so a shard that the
 * map lacks, with an id below the next one, was deleted. A catalog with one copy may have been lost
 * and begun anew under the same id, so by that one only shards are removed that were closed to
 * sleep (node_sleep.h). */
#include "base/log.h"
#include "server/node/node_files.h"
#include "server/node/node_private.h"
#include "server/node/node_sleep.h"
#include "server/node/replica_copy.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define ID_FILE "cluster"
#define ID_MAX 32

struct leftovers {
    struct node *node;
    const struct catalog_map *map;
    bool only_marked;
    uint64_t shard; /* 0: there is none */
};

struct catalog_collection *node__collection_of(const struct catalog_map *m, uint64_t shard)
{
    for (size_t a = 0; a < m->active_len; a++) {
        const size_t i = m->active[a];
        for (size_t s = 0; s < m->collections[i]->shards_len; s++) {
            if (m->collections[i]->shards[s].id == shard) {
                return m->collections[i];
            }
        }
    }
    return NULL;
}

bool node__holds(struct node *n, uint64_t shard)
{
    SCOPED_LOCK(&n->mutex);
    return node_shards__find(&n->shards, shard) != NULL;
}

/* A shard that has moved to other nodes may come back at any time. So it leaves like one whose move
 * this node has seen (node_keeper.c). */
static void let_leave(struct node *n, const struct catalog_map *m, uint64_t id)
{
    SCOPED_LOCK(&n->mutex);
    struct catalog_collection *c = node__collection_of(m, id);
    const bool has_moved = c != NULL && m == n->map && node_shards__find(&n->shards, id) == NULL &&
                           catalog_shard_on(node__shard_of(c, id), n->id) == NULL;
    struct node_shard *h = has_moved ? node_shards__add(&n->shards, n, id) : NULL;
    if (h != NULL) {
        catalog_collection_ref(c);
        h->of = c;
        h->leaving = true;
        n->has_work = true;
    }
}

static bool look_at(void *arg, const char *name)
{
    struct leftovers *l = arg;
    char *end = NULL;
    const uint64_t id = strtoull(name, &end, 10);
    const bool is_left = *end == '\0' && id >= CATALOG_FIRST_SHARD && id < l->map->next_shard &&
                         !node__holds(l->node, id) &&
                         (!l->only_marked || node_sleep_is_marked(l->node, id)) &&
                         node__collection_of(l->map, id) == NULL;
    if (*end == '\0' && !l->only_marked) {
        let_leave(l->node, l->map, id);
    }
    l->shard = is_left ? id : 0;
    return !is_left;
}

static void remove_all(struct node *n, const struct catalog_map *m, bool only_marked)
{
    const struct disk *disk = n->config.disk;
    char shards[DISK_PATH_MAX];
    char dir[DISK_PATH_MAX + 24];
    enum shoal_err rc = disk_join(shards, sizeof(shards), n->config.dir, "shards");
    while (rc == SHOAL_OK) {
        struct errbuf why = { 0 };
        struct leftovers l = { .node = n, .map = m, .only_marked = only_marked };
        if (disk->list_dir(disk->arg, shards, look_at, &l, NULL) != SHOAL_OK || l.shard == 0) {
            return;
        }
        (void)snprintf(dir, sizeof(dir), "%s/%" PRIu64, shards, l.shard);
        const struct shard_config config = {
            .id = l.shard, .dir = dir, .log = n->config.log, .disk = disk
        };
        rc = shard_remove(&config, &why);
        rc = rc == SHOAL_OK ? replica_copy_remove(disk, n->config.dir, l.shard, &why) : rc;
        if (rc == SHOAL_OK) {
            log_info("a shard that was deleted while this node was away is removed",
                     LOG_U64("shard", l.shard));
        } else { /* with the next start again */
            log_warn("a shard that was deleted while this node was away could not be removed",
                     LOG_U64("shard", l.shard), LOG_ERR(rc, &why));
        }
    }
}

uint64_t node_read_cluster(const struct disk *disk, const char *dir)
{
    SCOPED(buf_release) struct buf text = buf_make(ID_MAX);
    const bool is_there = node_file_read(disk, dir, ID_FILE, &text, NULL) == SHOAL_OK;
    return is_there ? strtoull(text.data, NULL, 16) : 0;
}

static void write_cluster(const struct node *n, uint64_t cluster)
{
    struct errbuf why = { 0 };
    const enum shoal_err rc = node_file_print(n->config.disk, n->config.dir, ID_FILE, &why,
                                              "%016" PRIx64, cluster);
    if (rc != SHOAL_OK) { /* The next start tries again. */
        log_warn("the id of the cluster could not be kept", LOG_ERR(rc, &why));
    }
}

bool node__remove_leftovers(struct node *n, const struct catalog_map *m)
{
    if (m->cluster == 0 || (m->nodes_len < 2 && !directory_knows_others(n->config.directory))) {
        if (!n->has_removed_marked) {
            remove_all(n, m, true);
            n->has_removed_marked = true;
        }
        return false; /* A single server belongs to no cluster. */
    }
    if (node_read_cluster(n->config.disk, n->config.dir) != m->cluster) {
        write_cluster(n, m->cluster);
    } else {
        remove_all(n, m, m->group.cluster == 0);
    }
    return true;
}
