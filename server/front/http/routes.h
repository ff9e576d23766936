/* The operations that speak a dialect over HTTP, each with the function that decodes, calls and
 * encodes it, and the form of its reply. Any other operation goes through rest_by_types in the form
 * ROUTE_RESULT. The functions are in the directories of the APIs; server/front/routes.c makes the
 * table. */
#ifndef SHOAL_SERVER_FRONT_HTTP_ROUTES_H
#define SHOAL_SERVER_FRONT_HTTP_ROUTES_H

#include "server/front/http/route.h"

#define REST_ROUTES(X)                                                           \
    /* the process */                                                            \
    X("get_root", rest_get_root, ROUTE_BARE)                                     \
    X("get_health", rest_get_health, ROUTE_BARE)                                 \
    X("get_liveness", rest_get_health, ROUTE_BARE)                               \
    X("get_ready", rest_get_ready, ROUTE_BARE)                                   \
    X("get_metrics", rest_get_metrics, ROUTE_BARE)                               \
    X("get_telemetry", rest_get_telemetry, ROUTE_RESULT)                         \
    /* collections */                                                            \
    X("get_collection", rest_get_collection, ROUTE_RESULT)                       \
    X("collection_exists", rest_collection_exists, ROUTE_RESULT)                 \
    X("create_collection", rest_create_collection, ROUTE_RESULT)                 \
    X("delete_collection", rest_delete_collection, ROUTE_RESULT)                 \
    X("update_collection", rest_update_collection, ROUTE_RESULT)                 \
    X("create_index", rest_create_index, ROUTE_RESULT)                           \
    X("delete_index", rest_delete_index, ROUTE_RESULT)                           \
    X("create_vector", rest_create_vector, ROUTE_RESULT)                         \
    X("delete_vector", rest_delete_vector, ROUTE_RESULT)                         \
    X("list_aliases", rest_list_aliases, ROUTE_RESULT)                           \
    X("list_collection_aliases", rest_list_collection_aliases, ROUTE_RESULT)     \
    X("change_aliases", rest_change_aliases, ROUTE_RESULT)                       \
    /* points */                                                                 \
    X("upsert_points", rest_upsert_points, ROUTE_RESULT)                         \
    X("delete_points", rest_delete_points, ROUTE_RESULT)                         \
    X("set_payload", rest_set_payload, ROUTE_RESULT)                             \
    X("overwrite_payload", rest_overwrite_payload, ROUTE_RESULT)                 \
    X("delete_payload", rest_delete_payload, ROUTE_RESULT)                       \
    X("clear_payload", rest_clear_payload, ROUTE_RESULT)                         \
    X("update_batch", rest_update_batch, ROUTE_RESULT)                           \
    X("update_vectors", rest_update_vectors, ROUTE_RESULT)                       \
    X("delete_vectors", rest_delete_vectors, ROUTE_RESULT)                       \
    X("retrieve_points", rest_retrieve_points, ROUTE_RESULT)                     \
    X("get_point", rest_get_point, ROUTE_RESULT)                                 \
    X("scroll_points", rest_scroll_points, ROUTE_RESULT)                         \
    X("count_points", rest_count_points, ROUTE_RESULT)                           \
    /* searches */                                                               \
    X("query_points", rest_query_points, ROUTE_RESULT)                           \
    X("query_points_batch", rest_query_points_batch, ROUTE_RESULT)               \
    X("search_points", rest_search_points, ROUTE_RESULT)                         \
    X("search_points_batch", rest_search_points_batch, ROUTE_RESULT)             \
    X("query_groups", rest_query_groups, ROUTE_RESULT)                           \
    X("search_groups", rest_search_groups, ROUTE_RESULT)                         \
    X("matrix_pairs", rest_matrix_pairs, ROUTE_RESULT)                           \
    X("matrix_offsets", rest_matrix_offsets, ROUTE_RESULT)                       \
    X("recommend_points", rest_recommend_points, ROUTE_RESULT)                   \
    X("recommend_points_batch", rest_recommend_points_batch, ROUTE_RESULT)       \
    X("recommend_groups", rest_recommend_groups, ROUTE_RESULT)                   \
    X("discover_points", rest_discover_points, ROUTE_RESULT)                     \
    X("discover_points_batch", rest_discover_points_batch, ROUTE_RESULT)         \
    X("facet", rest_facet, ROUTE_RESULT)                                         \
    /* snapshots and the cluster */                                              \
    X("list_full_snapshots", rest_list_snapshots, ROUTE_RESULT)                  \
    X("create_full_snapshot", rest_create_snapshot, ROUTE_RESULT)                \
    X("get_full_snapshot", rest_get_snapshot, ROUTE_RESULT)                      \
    X("delete_full_snapshot", rest_delete_snapshot, ROUTE_RESULT)                \
    X("list_snapshots", rest_list_snapshots, ROUTE_RESULT)                       \
    X("create_snapshot", rest_create_snapshot, ROUTE_RESULT)                     \
    X("recover_snapshot", rest_recover_snapshot, ROUTE_RESULT)                   \
    X("upload_snapshot", rest_upload_snapshot, ROUTE_RESULT)                     \
    X("get_snapshot", rest_get_snapshot, ROUTE_RESULT)                           \
    X("delete_snapshot", rest_delete_snapshot, ROUTE_RESULT)                     \
    X("get_cluster", rest_get_cluster, ROUTE_RESULT)                             \
    X("get_cluster_telemetry", rest_get_cluster_telemetry, ROUTE_RESULT)         \
    X("get_shared_indexing", rest_get_shared_indexing, ROUTE_RESULT)             \
    X("put_shared_indexing", rest_put_shared_indexing, ROUTE_RESULT)             \
    X("recover_cluster", rest_recover_cluster, ROUTE_RESULT)                     \
    X("remove_peer", rest_remove_peer, ROUTE_RESULT)                             \
    X("get_collection_cluster", rest_get_collection_cluster, ROUTE_RESULT)       \
    X("change_collection_cluster", rest_change_collection_cluster, ROUTE_RESULT) \
    X("list_shard_keys", rest_list_shard_keys, ROUTE_RESULT)                     \
    X("create_shard_key", rest_create_shard_key, ROUTE_RESULT)                   \
    X("delete_shard_key", rest_delete_shard_key, ROUTE_RESULT)                   \
    X("stream_snapshot", rest_stream_snapshot, ROUTE_RESULT)                     \
    X("list_shard_snapshots", rest_list_snapshots, ROUTE_RESULT)                 \
    X("create_shard_snapshot", rest_create_snapshot, ROUTE_RESULT)               \
    X("recover_shard_snapshot", rest_recover_snapshot, ROUTE_RESULT)             \
    X("upload_shard_snapshot", rest_upload_snapshot, ROUTE_RESULT)               \
    X("get_shard_snapshot", rest_get_snapshot, ROUTE_RESULT)                     \
    X("delete_shard_snapshot", rest_delete_snapshot, ROUTE_RESULT)               \
    /* maintenance */                                                            \
    X("get_optimizations", rest_get_optimizations, ROUTE_RESULT)                 \
    X("list_issues", rest_list_issues, ROUTE_RESULT)                             \
    X("clear_issues", rest_clear_issues, ROUTE_RESULT)                           \
    X("get_quotas", rest_get_quotas, ROUTE_RESULT)                               \
    X("put_quotas", rest_put_quotas, ROUTE_RESULT)                               \
    /* Ollama's API */                                                           \
    X("ollama_pull", rest_by_types, ROUTE_OLLAMA)                                \
    /* documents and questions */                                                \
    X("create_documents", rest_create_documents, ROUTE_RESULT)

/* The operations whose handler belongs to a front, because its types are a dialect. */
#define REST_DIALECTS(X)                                                           \
    X("list_operations", rest_by_types, ROUTE_RESULT, list_operations_handler)     \
    X("get_openapi", rest_get_openapi, ROUTE_BARE, openapi_handler)                \
    X("get_resource", rest_get_resource, ROUTE_BARE, resource_handler)             \
    X("get_mcp_resource", rest_get_resource, ROUTE_BARE, resource_handler)         \
    X("get_console", rest_get_console, ROUTE_BARE, console_handler)                \
    X("get_console_file", rest_get_console, ROUTE_BARE, console_file_handler)      \
    X("put_file", rest_put_file, ROUTE_RESULT, put_file_handler)                   \
    X("get_file", rest_get_file, ROUTE_BARE, get_file_handler)                     \
    X("get_page", rest_get_page, ROUTE_BARE, get_page_handler)                     \
    X("mcp", rest_mcp, ROUTE_BARE, mcp_handler)                                    \
    /* OpenAI's API */                                                             \
    X("chat", rest_openai_chunks, ROUTE_OPENAI, openai_chat_handler)               \
    X("complete", rest_openai_chunks, ROUTE_OPENAI, openai_completions_handler)    \
    X("respond", rest_in_dialect, ROUTE_OPENAI, openai_responses_handler)          \
    X("get_response", rest_by_query, ROUTE_OPENAI, get_response_handler)           \
    X("delete_response", rest_by_types, ROUTE_OPENAI, delete_response_handler)     \
    X("create_upload", rest_upload_file, ROUTE_OPENAI, create_upload_handler)      \
    X("list_uploads", rest_by_query, ROUTE_OPENAI, list_uploads_handler)           \
    X("get_upload", rest_by_types, ROUTE_OPENAI, get_upload_handler)               \
    X("read_upload", rest_read_upload, ROUTE_OPENAI, read_upload_handler)          \
    X("delete_upload", rest_by_types, ROUTE_OPENAI, delete_upload_handler)         \
    X("create_store", rest_by_types, ROUTE_OPENAI, create_store_handler)           \
    X("list_stores", rest_by_query, ROUTE_OPENAI, list_stores_handler)             \
    X("get_store", rest_by_types, ROUTE_OPENAI, get_store_handler)                 \
    X("update_store", rest_by_types, ROUTE_OPENAI, update_store_handler)           \
    X("delete_store", rest_by_types, ROUTE_OPENAI, delete_store_handler)           \
    X("search_store", rest_by_types, ROUTE_OPENAI, search_store_handler)           \
    X("add_store_file", rest_by_types, ROUTE_OPENAI, add_store_file_handler)       \
    X("list_store_files", rest_by_query, ROUTE_OPENAI, list_store_files_handler)   \
    X("get_store_file", rest_by_types, ROUTE_OPENAI, get_store_file_handler)       \
    X("update_store_file", rest_by_types, ROUTE_OPENAI, update_store_file_handler) \
    X("remove_store_file", rest_by_types, ROUTE_OPENAI, remove_store_file_handler) \
    X("read_store_file", rest_by_types, ROUTE_OPENAI, read_store_file_handler)     \
    X("create_file_batch", rest_by_types, ROUTE_OPENAI, create_batch_handler)      \
    X("get_file_batch", rest_by_types, ROUTE_OPENAI, get_batch_handler)            \
    X("cancel_file_batch", rest_by_types, ROUTE_OPENAI, cancel_batch_handler)      \
    X("list_batch_files", rest_by_query, ROUTE_OPENAI, list_store_files_handler)   \
    X("embeddings", rest_by_types, ROUTE_OPENAI, openai_embeddings_handler)        \
    X("get_models", rest_by_types, ROUTE_OPENAI, openai_get_models_handler)        \
    X("get_model", rest_by_types, ROUTE_OPENAI, openai_get_model_handler)          \
    /* Ollama's API */                                                             \
    X("ollama_chat", rest_in_dialect, ROUTE_OLLAMA, ollama_chat_handler)           \
    X("ollama_generate", rest_in_dialect, ROUTE_OLLAMA, ollama_generate_handler)   \
    X("ollama_embed", rest_by_types, ROUTE_OLLAMA, ollama_embed_handler)           \
    X("ollama_embeddings", rest_by_types, ROUTE_OLLAMA, ollama_embeddings_handler) \
    X("ollama_tags", rest_by_types, ROUTE_OLLAMA, ollama_tags_handler)             \
    X("ollama_ps", rest_by_types, ROUTE_OLLAMA, ollama_ps_handler)                 \
    X("ollama_show", rest_by_types, ROUTE_OLLAMA, ollama_show_handler)             \
    X("ollama_version", rest_by_types, ROUTE_OLLAMA, ollama_version_handler)       \
    /* Cohere's and Jina's API */                                                  \
    X("rerank", rest_by_types, ROUTE_OPENAI, cohere_rerank_handler)                \
    X("rerank_v2", rest_by_types, ROUTE_OPENAI, cohere_rerank_handler)

#define REST_DECLARE(operation, handle, form) route_fn handle;
REST_ROUTES(REST_DECLARE)
#undef REST_DECLARE
#define REST_DECLARE(operation, handle, form, types) \
    route_fn handle;                                 \
    extern const struct handler types;
REST_DIALECTS(REST_DECLARE)
#undef REST_DECLARE

/* Returns the route of an operation. server/front/routes.c defines it above all APIs. */
typedef struct route route_of_fn(const struct operation *operation);
route_of_fn rest_route_of;

#endif
