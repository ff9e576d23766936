/* The types of Qdrant's API, from which /openapi.json is made.
 *
 * A type stands beside the code that uses it. It is made of the table that reads the request or
 * prints the reply, so the two cannot differ; a key with a taker of its own names its `.type`. Only
 * points, hits and the values in schema_requests.c are handled by hand, and
 * tests/e2e/test_openapi.py holds their types to the code and to real requests and replies.
 *
 * Threads: all of this is constant. */
#ifndef SHOAL_SERVER_FRONT_QDRANT_SCHEMAS_H
#define SHOAL_SERVER_FRONT_QDRANT_SCHEMAS_H

#include "base/json/json_schema.h"
#include "server/front/http/call.h"
#include "server/service/filter_schema.h"
#include "server/service/request.h"

/* Writes the value as the reply of a route. */
static inline enum shoal_err rest_answer(struct rest_call *call, const struct json_type *t,
                                         const void *value)
{
    json_type_write(&call->w, t, value);
    return SHOAL_OK;
}

/* Made of the parsers' tables. */
extern const struct json_type qdrant_facet_type, qdrant_index_type, qdrant_matrix_type,
    qdrant_order_by_type, qdrant_query_groups_type, qdrant_search_groups_type,
    qdrant_recommend_groups_type, qdrant_context_type, qdrant_strategy_type,
    qdrant_lookup_from_type, qdrant_query_type, qdrant_search_vector_type, qdrant_search_type,
    qdrant_recommend_type, qdrant_discover_type, qdrant_update_batch_type, qdrant_params_type,
    qdrant_prefetches_type, qdrant_query_request_type, qdrant_retrieve_type, qdrant_scroll_type,
    qdrant_count_type, qdrant_upsert_type, qdrant_update_vectors_type, qdrant_selector_type,
    qdrant_delete_vectors_type, qdrant_set_payload_type, qdrant_delete_payload_type,
    qdrant_shard_key_body_type, qdrant_text_vector_type, qdrant_image_vector_type,
    qdrant_shared_indexing_type, qdrant_query_batch_type, qdrant_cluster_change_type,
    qdrant_quota_config_type;
#define QDRANT_SEARCHES "Up to 16,384 requests. Their results come in the same order."

/* Made of the tables of settings. */
extern const struct json_type qdrant_dense_type, qdrant_sparse_type, qdrant_settings_type,
    qdrant_settings_change_type, qdrant_documents_settings_type, qdrant_hnsw_type,
    qdrant_codes_type, qdrant_codes_or_none_type, qdrant_optimizers_type, qdrant_wal_type,
    qdrant_payload_config_type, qdrant_strict_type, qdrant_tuning_type;

/* Described by hand in schema_requests.c. */
extern const struct json_type qdrant_limit_type, qdrant_share_type, qdrant_ids_type,
    qdrant_payload_type, qdrant_with_payload_type, qdrant_with_vector_type, qdrant_vector_type,
    qdrant_vectors_type, qdrant_input_type, qdrant_expression_type, qdrant_field_kind_type,
    qdrant_field_params_type, qdrant_field_schema_type, qdrant_distance_type, qdrant_datatype_type,
    qdrant_memory_type, qdrant_vectors_config_type, qdrant_embedder_type, qdrant_new_vector_type,
    qdrant_alias_changes_type, qdrant_recover_type, qdrant_upload_type;

/* Of replies. */
extern const struct json_type qdrant_written_type, qdrant_point_type, qdrant_hit_type,
    qdrant_page_type, qdrant_counted_type, qdrant_hits_type, qdrant_groups_type, qdrant_pairs_type,
    qdrant_offsets_type, qdrant_facets_type, qdrant_exists_type, qdrant_alias_type,
    qdrant_aliases_type, qdrant_collection_type, qdrant_optimizations_type, qdrant_snapshot_type,
    qdrant_recovered_type, qdrant_cluster_type, qdrant_placement_type, qdrant_shard_keys_type,
    qdrant_root_type, qdrant_issues_type, qdrant_quotas_type, qdrant_telemetry_type,
    qdrant_cluster_telemetry_type, qdrant_shared_indexing_status_type;

#endif
