/* The routes of the database's operations. Each decodes a request over HTTP, calls what lies
 * beneath, and encodes the reply. They are in the directories of their APIs. */
#ifndef SHOAL_SERVER_FRONT_HTTP_ROUTES_H
#define SHOAL_SERVER_FRONT_HTTP_ROUTES_H

#include "server/front/http/route.h"

/* These go by the types of the operation's handler. The second also sends an error as an event. */
route_fn rest_by_types, rest_in_dialect;

route_fn rest_get_root, rest_get_health, rest_get_ready, rest_get_metrics, rest_get_telemetry,
    rest_get_resource, rest_get_console, rest_get_openapi, rest_get_collection,
    rest_collection_exists, rest_create_collection, rest_delete_collection, rest_update_collection,
    rest_create_index, rest_delete_index, rest_create_vector, rest_delete_vector, rest_list_aliases,
    rest_list_collection_aliases, rest_change_aliases, rest_upsert_points, rest_delete_points,
    rest_set_payload, rest_overwrite_payload, rest_delete_payload, rest_clear_payload,
    rest_update_batch, rest_update_vectors, rest_delete_vectors, rest_retrieve_points,
    rest_get_point, rest_scroll_points, rest_count_points, rest_query_points,
    rest_query_points_batch, rest_search_points, rest_search_points_batch, rest_query_groups,
    rest_search_groups, rest_matrix_pairs, rest_matrix_offsets, rest_recommend_points,
    rest_recommend_points_batch, rest_recommend_groups, rest_discover_points,
    rest_discover_points_batch, rest_facet, rest_list_snapshots, rest_create_snapshot,
    rest_get_snapshot, rest_delete_snapshot, rest_recover_snapshot, rest_upload_snapshot,
    rest_get_cluster, rest_recover_cluster, rest_remove_peer, rest_get_cluster_telemetry,
    rest_get_shared_indexing, rest_put_shared_indexing, rest_get_collection_cluster,
    rest_change_collection_cluster, rest_list_shard_keys, rest_create_shard_key,
    rest_delete_shard_key, rest_stream_snapshot, rest_get_optimizations, rest_list_issues,
    rest_clear_issues, rest_get_quotas, rest_put_quotas;

#endif
