#include "server/front/routes.h"

#include "server/front/openai/handlers.h"
#include "server/front/process_routes.h"
#include "server/front/qdrant/handlers.h"

const struct route rest_routes[] = {
    /* the process */
    { "get_root", rest_get_root, ROUTE_BARE },
    { "get_health", rest_get_health, ROUTE_BARE },
    { "get_liveness", rest_get_health, ROUTE_BARE },
    { "get_ready", rest_get_ready, ROUTE_BARE },
    { "get_metrics", rest_get_metrics, ROUTE_BARE },
    { "get_telemetry", rest_get_telemetry, ROUTE_RESULT },

    /* collections */
    { "list_collections", rest_list_collections, ROUTE_RESULT },
    { "get_collection", rest_get_collection, ROUTE_RESULT },
    { "collection_exists", rest_collection_exists, ROUTE_RESULT },
    { "create_collection", rest_create_collection, ROUTE_RESULT },
    { "delete_collection", rest_delete_collection, ROUTE_RESULT },
    { "update_collection", rest_update_collection, ROUTE_RESULT },
    { "create_index", rest_create_index, ROUTE_RESULT },
    { "delete_index", rest_delete_index, ROUTE_RESULT },
    { "create_vector", rest_create_vector, ROUTE_RESULT },
    { "delete_vector", rest_delete_vector, ROUTE_RESULT },
    { "list_aliases", rest_list_aliases, ROUTE_RESULT },
    { "list_collection_aliases", rest_list_collection_aliases, ROUTE_RESULT },
    { "change_aliases", rest_change_aliases, ROUTE_RESULT },

    /* points */
    { "upsert_points", rest_upsert_points, ROUTE_RESULT },
    { "delete_points", rest_delete_points, ROUTE_RESULT },
    { "set_payload", rest_set_payload, ROUTE_RESULT },
    { "overwrite_payload", rest_overwrite_payload, ROUTE_RESULT },
    { "delete_payload", rest_delete_payload, ROUTE_RESULT },
    { "clear_payload", rest_clear_payload, ROUTE_RESULT },
    { "update_batch", rest_update_batch, ROUTE_RESULT },
    { "update_vectors", rest_update_vectors, ROUTE_RESULT },
    { "delete_vectors", rest_delete_vectors, ROUTE_RESULT },
    { "retrieve_points", rest_retrieve_points, ROUTE_RESULT },
    { "get_point", rest_get_point, ROUTE_RESULT },
    { "scroll_points", rest_scroll_points, ROUTE_RESULT },
    { "count_points", rest_count_points, ROUTE_RESULT },

    /* searches */
    { "query_points", rest_query_points, ROUTE_RESULT },
    { "query_points_batch", rest_query_points_batch, ROUTE_RESULT },
    { "search_points", rest_search_points, ROUTE_RESULT },
    { "search_points_batch", rest_search_points_batch, ROUTE_RESULT },
    { "query_groups", rest_query_groups, ROUTE_RESULT },
    { "search_groups", rest_search_groups, ROUTE_RESULT },
    { "matrix_pairs", rest_matrix_pairs, ROUTE_RESULT },
    { "matrix_offsets", rest_matrix_offsets, ROUTE_RESULT },
    { "recommend_points", rest_recommend_points, ROUTE_RESULT },
    { "recommend_points_batch", rest_recommend_points_batch, ROUTE_RESULT },
    { "recommend_groups", rest_recommend_groups, ROUTE_RESULT },
    { "discover_points", rest_discover_points, ROUTE_RESULT },
    { "discover_points_batch", rest_discover_points_batch, ROUTE_RESULT },
    { "facet", rest_facet, ROUTE_RESULT },

    /* snapshots and the cluster */
    { "list_full_snapshots", rest_list_snapshots, ROUTE_RESULT },
    { "create_full_snapshot", rest_create_snapshot, ROUTE_RESULT },
    { "get_full_snapshot", rest_get_snapshot, ROUTE_RESULT },
    { "delete_full_snapshot", rest_delete_snapshot, ROUTE_RESULT },
    { "list_snapshots", rest_list_snapshots, ROUTE_RESULT },
    { "create_snapshot", rest_create_snapshot, ROUTE_RESULT },
    { "recover_snapshot", rest_recover_snapshot, ROUTE_RESULT },
    { "upload_snapshot", rest_upload_snapshot, ROUTE_RESULT },
    { "get_snapshot", rest_get_snapshot, ROUTE_RESULT },
    { "delete_snapshot", rest_delete_snapshot, ROUTE_RESULT },
    { "get_cluster", rest_get_cluster, ROUTE_RESULT },
    { "recover_cluster", rest_recover_cluster, ROUTE_RESULT },
    { "remove_peer", rest_remove_peer, ROUTE_RESULT },
    { "get_collection_cluster", rest_get_collection_cluster, ROUTE_RESULT },
    { "change_collection_cluster", rest_change_collection_cluster, ROUTE_RESULT },
    { "list_shard_keys", rest_list_shard_keys, ROUTE_RESULT },
    { "create_shard_key", rest_create_shard_key, ROUTE_RESULT },
    { "delete_shard_key", rest_delete_shard_key, ROUTE_RESULT },
    { "stream_snapshot", rest_stream_snapshot, ROUTE_RESULT },
    { "list_shard_snapshots", rest_list_snapshots, ROUTE_RESULT },
    { "create_shard_snapshot", rest_create_snapshot, ROUTE_RESULT },
    { "recover_shard_snapshot", rest_recover_snapshot, ROUTE_RESULT },
    { "upload_shard_snapshot", rest_upload_snapshot, ROUTE_RESULT },
    { "get_shard_snapshot", rest_get_snapshot, ROUTE_RESULT },
    { "delete_shard_snapshot", rest_delete_snapshot, ROUTE_RESULT },

    /* maintenance */
    { "get_optimizations", rest_get_optimizations, ROUTE_RESULT },
    { "list_issues", rest_list_issues, ROUTE_RESULT },
    { "clear_issues", rest_clear_issues, ROUTE_RESULT },
    { "get_quotas", rest_get_quotas, ROUTE_RESULT },
    { "put_quotas", rest_put_quotas, ROUTE_RESULT },

    /* documents and questions */
    { "create_documents", rest_create_documents, ROUTE_RESULT },

    /* OpenAI's API */
    { "chat", rest_chat, ROUTE_OPENAI },
    { "embeddings", NULL, ROUTE_OPENAI },
    { "get_models", NULL, ROUTE_OPENAI },
    { "get_model", NULL, ROUTE_OPENAI },
    { "complete", NULL, ROUTE_OPENAI },
    { "respond", NULL, ROUTE_OPENAI },
};

const size_t rest_routes_len = sizeof(rest_routes) / sizeof(rest_routes[0]);
