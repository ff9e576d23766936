/* The handlers of the routes that Qdrant's API has, and of those that look after its collections.
 */
#ifndef SHOAL_SERVER_FRONT_QDRANT_HANDLERS_H
#define SHOAL_SERVER_FRONT_QDRANT_HANDLERS_H

#include "server/front/http/route.h"

/* documents.c */
route_fn rest_create_documents;

/* cluster.c */
route_fn rest_get_cluster;
route_fn rest_recover_cluster;
route_fn rest_remove_peer;
route_fn rest_get_collection_cluster;

/* collections.c */
route_fn rest_list_collections;
route_fn rest_get_collection;
route_fn rest_collection_exists;
route_fn rest_create_collection;
route_fn rest_update_collection;
route_fn rest_change_aliases;
route_fn rest_list_aliases;
route_fn rest_list_collection_aliases;
route_fn rest_delete_collection;

/* optimizations.c */
route_fn rest_get_optimizations;

/* admin.c */
route_fn rest_list_issues;
route_fn rest_clear_issues;
route_fn rest_get_quotas;
route_fn rest_put_quotas;

/* shard_keys.c */
route_fn rest_list_shard_keys;
route_fn rest_create_shard_key;
route_fn rest_delete_shard_key;
route_fn rest_change_collection_cluster;

/* vectors.c */
route_fn rest_create_vector;
route_fn rest_delete_vector;

/* snapshots.c */
route_fn rest_create_snapshot;
route_fn rest_list_snapshots;
route_fn rest_get_snapshot;
route_fn rest_delete_snapshot;
route_fn rest_recover_snapshot;
route_fn rest_upload_snapshot;
route_fn rest_stream_snapshot;

/* telemetry.c */
route_fn rest_get_telemetry;

/* points_write.c */
route_fn rest_upsert_points;
route_fn rest_delete_points;
route_fn rest_create_index;
route_fn rest_delete_index;
route_fn rest_set_payload;
route_fn rest_overwrite_payload;
route_fn rest_delete_payload;
route_fn rest_clear_payload;
route_fn rest_update_vectors;
route_fn rest_delete_vectors;
route_fn rest_update_batch;

/* points_read.c */
route_fn rest_get_point;
route_fn rest_retrieve_points;
route_fn rest_scroll_points;
route_fn rest_count_points;
route_fn rest_facet;

/* search.c */
route_fn rest_query_points;
route_fn rest_query_points_batch;
route_fn rest_search_points;
route_fn rest_search_points_batch;
route_fn rest_recommend_points;
route_fn rest_recommend_points_batch;
route_fn rest_discover_points;
route_fn rest_discover_points_batch;

/* groups.c */
route_fn rest_query_groups;
route_fn rest_search_groups;
route_fn rest_recommend_groups;

/* matrix.c */
route_fn rest_matrix_pairs;
route_fn rest_matrix_offsets;

#endif
