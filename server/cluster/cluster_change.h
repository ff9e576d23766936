/* Cluster change: what an operator asks of the cluster becomes one command for the catalog. A
 * preview of that command finds the steps that follow from it.
 *
 * Threads: any; the call blocks. */
#ifndef SHOAL_SERVER_CLUSTER_CLUSTER_CHANGE_H
#define SHOAL_SERVER_CLUSTER_CLUSTER_CHANGE_H

#include "server/cluster/cluster_steps.h"

enum cluster_action {
    CLUSTER_MOVE,
    CLUSTER_SPLIT,
    CLUSTER_DRAIN,
    CLUSTER_REMOVE,
    CLUSTER_REBALANCE,
    CLUSTER_CANCEL
};

/* A node is given by its name, or else by its id. */
struct cluster_change {
    enum cluster_action action;
    struct slice collection; /* for a move or a split, as is the shard */
    uint64_t shard;
    uint64_t parts;        /* for a split; 0: two */
    struct slice from, to; /* for a move */
    struct slice node;     /* to drain or to remove */
    bool dry_run;          /* Only the preview is made. */
};

struct cluster_preview {
    struct cluster_steps steps;
    struct cluster_splits splits; /* that the change asks for, or that a rebalance advises */
};

/* The view is measured. *out lies in the context's arena, and borrows from the view's map. */
SHOAL_MUST_CHECK enum shoal_err cluster_change_run(struct gateway *g,
                                                   const struct query_context *ctx,
                                                   struct cluster_view *v,
                                                   const struct cluster_change *change,
                                                   struct cluster_preview *out, struct errbuf *why);

#endif
