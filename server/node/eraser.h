/* Eraser: sees to it that deleted data leaves the files of this process in time.
 *
 * One job erases each shard (shard/shard_erase.h) whose oldest removal has waited for half the
 * allowed time. That may take minutes, so another job wipes the log's file and the catalog's
 * within seconds after a shard, a collection or a tenant has gone.
 *
 * A receipt asks each node by a call. For a node that does not finish, it leaves a record in the
 * catalog, named by the node's id. The node erases when it sees the record, and then deletes it.
 *
 * Threads: any. */
#ifndef SHOAL_SERVER_NODE_ERASER_H
#define SHOAL_SERVER_NODE_ERASER_H

#include "server/node/node.h"

#define ERASURE_OWED_KIND "erasure_owed"

struct eraser;

/* All outlive the eraser. */
struct eraser_config {
    struct node *node; /* NULL: this process holds no shards */
    struct directory *directory;
    struct log_store *log;
    const struct clock *clock;
    uint64_t within_ms; /* 0: a day */
};

/* SHOAL_ENOMEM, SHOAL_EBUSY. */
SHOAL_MUST_CHECK enum shoal_err eraser_start(const struct eraser_config *config,
                                             struct eraser **out, struct errbuf *why);
/* For a process that ends by itself, and may not run again for long. Deletes what has expired,
 * and erases what is due, and the text that it has deleted. Blocks for half a minute at most, and
 * logs a failure. */
void eraser_finish(struct eraser *e);
/* The directory and the node were stopped. NULL is fine. */
void eraser_free(struct eraser *e);

/* The paths of the files that may still have the data (stray_copies.h). */
struct kept_copies {
    const char **paths;
    size_t len;
};

/* Erases all that the cluster has removed from a collection. The request is its name, as a struct
 * slice (empty: any), and the reply is a struct kept_copies. Errors are those of directory_confirm
 * and shard_erase. SHOAL_EBUSY is also returned while a shard is being split. */
extern const struct rpc node_erase_rpc;

/* Erases the text, but not the vectors, that this process has removed from a collection. */
SHOAL_MUST_CHECK enum shoal_err node_erase_text(struct node *n, struct slice collection,
                                                uint64_t deadline_ns, struct errbuf *why);

#endif
