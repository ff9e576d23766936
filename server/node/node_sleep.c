#include "server/node/node_sleep.h"

#include "base/log.h"
#include "server/node/node_files.h"
#include "server/node/node_private.h"
#include "shard/shard_copy.h"
#include "shard/shard_erase.h"
#include "shard/shard_fresh.h"

#include <inttypes.h>

#define MARK "closed"
/* An election takes as long as one or two tries. */
#define CATCH_UP_TIMES 4U
/* A picture waits so long for its shard's turn, and looks so often. */
#define TURN_WAIT_NS UINT64_C(10000000000)
#define TURN_LOOK_NS UINT64_C(5000000)

struct sleep_turn node_sleep_turn(const struct catalog_collection *c,
                                  const struct catalog_shard *shard)
{
    if (shard->parts != 0 || shard->id > c->sleep.turn) {
        return (struct sleep_turn){ .turn = 0 };
    }
    return (struct sleep_turn){ .turn = c->sleep.turn,
                                .is_closed = c->sleep.state == CATALOG_CLOSING };
}

static enum shoal_err find_mark(const struct node *n, uint64_t id, char path[DISK_PATH_MAX])
{
    return node_path(path, NULL, "%s/shards/%" PRIu64 "/" MARK, n->config.dir, id);
}

bool node_sleep_is_marked(const struct node *n, uint64_t id)
{
    char path[DISK_PATH_MAX];
    uint64_t bytes = 0;
    return find_mark(n, id, path) == SHOAL_OK &&
           n->config.disk->size(n->config.disk->arg, path, &bytes, NULL) == SHOAL_OK;
}

static void set_mark(const struct node *n, uint64_t id, bool is_set)
{
    const struct disk *disk = n->config.disk;
    char path[DISK_PATH_MAX];
    struct errbuf why = { 0 };
    if (node_sleep_is_marked(n, id) == is_set || find_mark(n, id, path) != SHOAL_OK) {
        return;
    }
    const enum shoal_err rc = is_set ? disk->write_whole(disk->arg, path, "", 0, &why)
                                     : disk->remove_file(disk->arg, path, &why);
    if (rc != SHOAL_OK && node_sleep_is_marked(n, id) != is_set) { /* Two threads may try. */
        log_warn("the mark of a closed shard could not be changed", LOG_U64("shard", id),
                 LOG_ERR(rc, &why));
    }
}

bool node_sleep_follow(const struct node *n, uint64_t id, struct shard *shard,
                       struct sleep_turn wanted)
{
    bool is_closed = false;
    if (wanted.turn == 0) {
        return true;
    }
    const uint64_t turn = shard_closing_turn(shard, &is_closed);
    set_mark(n, id, wanted.is_closed && turn <= wanted.turn);
    const uint64_t deadline_ns = clock_mono_ns(n->config.clock) + NODE_PROPOSE_WAIT_NS;
    return turn >= wanted.turn ||
           (shard_leads(shard) &&
            shard_set_closed(shard, wanted.turn, wanted.is_closed, deadline_ns, NULL) == SHOAL_OK);
}

/* Any replica may be asked for a picture, and it is to show all that was acknowledged. */
static enum shoal_err catch_up(struct node_shard *h, uint64_t deadline_ns, struct errbuf *why)
{
    struct shard *shard = node_shard_get(h);
    uint64_t seen = 0;
    enum shoal_err rc = SHOAL_ENOTLEADER;
    for (unsigned i = 0; i < CATCH_UP_TIMES && rc == SHOAL_ENOTLEADER; i++) {
        const struct shard_fresh fresh = { .latest = !shard_has_all_alone(shard) ||
                                                     shard_is_closed(shard) };
        err_clear(why);
        rc = shard_catch_up(shard, &fresh, deadline_ns, &seen, why);
    }
    return rc;
}

enum shoal_err node_sleep_catch_up(struct node_shard *h, struct sleep_turn wanted,
                                   uint64_t deadline_ns, struct errbuf *why)
{
    const struct clock *clock = h->node->config.clock;
    const uint64_t until_ns = clock_mono_ns(clock) + TURN_WAIT_NS;
    bool is_closed = false;
    while (!node_sleep_follow(h->node, h->id, node_shard_get(h), wanted)) {
        const uint64_t now_ns = clock_mono_ns(clock);
        if (now_ns >= until_ns || now_ns >= deadline_ns) {
            return err_set(why, SHOAL_EUNAVAILABLE,
                           "shard %" PRIu64 " takes no writes, so it cannot be closed or opened",
                           h->id);
        }
        clock_pause_until(clock, now_ns + TURN_LOOK_NS);
    }
    if (!wanted.is_closed) {
        return catch_up(h, deadline_ns, why);
    }
    /* A replica that has applied the closing has all that the shard took. Nothing erases a
     * snapshot in which it sleeps, so that must have no deleted points. */
    return shard_closing_turn(node_shard_get(h), &is_closed) == wanted.turn && is_closed
               ? shard_erase(node_shard_get(h), ERASE_SNAPSHOT, deadline_ns, why)
               : err_set(why, SHOAL_ECONFLICT, "shard %" PRIu64 " was opened again", h->id);
}
