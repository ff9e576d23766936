/* The handlers of the routes by which operators steer the cluster. */
#ifndef SHOAL_SERVER_FRONT_V1_CLUSTER_HANDLERS_H
#define SHOAL_SERVER_FRONT_V1_CLUSTER_HANDLERS_H

#include "base/json/json.h"
#include "server/front/http/route.h"

/* cluster_state.c */
route_fn rest_get_cluster_state;

/* cluster_change.c */
route_fn rest_change_cluster;

/* cluster_recover.c */
route_fn rest_recover_cluster;
route_fn rest_remove_peer;
enum shoal_err cluster_recover(struct rest_call *call, struct json_value options, bool dry_run);

#endif
