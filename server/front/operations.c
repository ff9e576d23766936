/* The table of all operations. To add one, write its handler beside those of its subject, and give
 * it a row here. Every front then serves it, with its right, its limits, its metrics and its
 * schema.
 *
 * An operation without a handler belongs to the API of Qdrant or of a model server. Its bodies are
 * a dialect that only a front can read (server/front/http/routes.h), and that front calls the typed
 * functions beneath. The list of operations is also a front's, since it shows those dialects. */
#include "server/service/operation.h"

#include <string.h>

#define READS OPERATION_READS
#define SEARCHES (OPERATION_READS | OPERATION_COMPARES)
#define INLINE OPERATION_INLINE
#define SLOW OPERATION_SLOW
#define WAITS OPERATION_WAITS
#define FREE OPERATION_FREE
#define LISTS OPERATION_LISTS
#define UPLOAD OPERATION_UPLOAD
#define LETS_SLEEP OPERATION_LETS_SLEEP
#define CLUSTER OPERATION_CLUSTER
#define REPEATABLE OPERATION_REPEATABLE
#define GENERATES OPERATION_GENERATES
#define RIGHTS OPERATION_RIGHTS

extern const struct handler set_readers_handler;
extern const struct handler list_tenants_handler, get_tenant_handler, create_tenant_handler,
    change_tenant_handler, delete_tenant_handler, create_key_handler, rotate_key_handler,
    revoke_key_handler, erase_tenant_handler;
extern const struct handler get_caller_handler, list_own_limits_handler;
extern const struct handler sign_in_handler, sign_out_handler;
extern const struct handler list_limits_handler, check_limits_handler, settle_limits_handler;
extern const struct handler list_model_aliases_handler, put_model_alias_handler,
    delete_model_alias_handler, list_prices_handler, put_price_handler, delete_price_handler;
extern const struct handler list_model_checks_handler, check_model_handler, put_model_check_handler,
    delete_model_check_handler;
extern const struct handler list_costs_handler, list_costs_of_tenant_handler,
    list_own_costs_handler;
extern const struct handler list_backups_handler, create_backup_handler, restore_backup_handler,
    delete_backup_handler;
extern const struct handler get_status_handler, get_cluster_state_handler, change_cluster_handler;
extern const struct handler list_sources_handler, put_source_handler, sync_source_handler,
    delete_source_handler, get_sync_handler;
extern const struct handler get_fleet_handler;
extern const struct handler list_collections_handler;
extern const struct handler optimize_collection_handler, verify_collection_handler;
extern const struct handler sleep_collection_handler, wake_collection_handler;
extern const struct handler create_documents_handler, put_documents_handler,
    check_documents_handler, delete_documents_handler, get_documents_handler,
    list_documents_handler, get_document_handler, show_document_handler;
extern const struct handler erase_documents_handler;
extern const struct handler list_rollouts_handler, start_rollout_handler, roll_back_rollout_handler;
extern const struct handler get_backlog_handler, get_embedder_handler, change_embedder_handler;
extern const struct handler search_passages_handler, get_context_handler, grep_handler, ask_handler;
extern const struct handler list_tables_handler, sql_handler, browse_handler;
extern const struct handler outline_handler, read_handler;

const char *const option_names[OPTIONS_LEN] = {
    "wait", "ordering",      "timeout",        "consistency", "priority", "checksum", "trace",
    "with", "details_level", "per_collection", "limit",       "offset",   "force",    "tenant"
};

static const struct handler no_partial_snapshots = {
    .missing = "partial snapshots; a snapshot has everything"
};
static const struct handler no_pull = {
    .missing = "pulling a model by a request; run `shoal model pull` on the server"
};

/* A literal path stands before a pattern that it would fit as well. */
const struct operation operation_table[] = {
    /* the process */
    { "get_root", "GET", "/", NEEDS_NOTHING, 0, READS | INLINE, NULL },
    { "get_health", "GET", "/healthz", NEEDS_NOTHING, 0, READS | INLINE, NULL },
    { "get_liveness", "GET", "/livez", NEEDS_NOTHING, 0, READS | INLINE, NULL },
    { "get_ready", "GET", "/readyz", NEEDS_NOTHING, 0, READS | INLINE, NULL },
    { "get_metrics", "GET", "/metrics", NEEDS_OPERATOR, OPTION_PER_COLLECTION, READS | FREE, NULL },
    { "get_telemetry", "GET", "/telemetry", NEEDS_OPERATOR, OPTION_DETAILS, READS | FREE, NULL },
    { "get_status", "GET", "/v1/status", NEEDS_OPERATOR, OPTION_TIMEOUT, READS | FREE,
      &get_status_handler },
    { "get_fleet", "GET", "/v1/fleet", NEEDS_OPERATOR, OPTION_TIMEOUT, READS | WAITS | FREE,
      &get_fleet_handler },
    { "get_caller", "GET", "/v1/caller", NEEDS_READ, 0, READS | FREE, &get_caller_handler },
    { "get_resource", "GET", "/.well-known/oauth-protected-resource", NEEDS_NOTHING, 0,
      READS | FREE, NULL },
    { "get_mcp_resource", "GET", "/.well-known/oauth-protected-resource/mcp", NEEDS_NOTHING, 0,
      READS | FREE, NULL },
    { "sign_in", "POST", "/.well-known/shoal/sign-in", NEEDS_NOTHING, 0, READS | WAITS | FREE,
      &sign_in_handler },
    { "sign_out", "POST", "/.well-known/shoal/sign-out", NEEDS_NOTHING, 0, READS | WAITS | FREE,
      &sign_out_handler },
    { "get_console", "GET", "/dashboard", NEEDS_NOTHING, 0, READS | FREE, NULL },
    { "get_console_file", "GET", "/dashboard/{name}", NEEDS_NOTHING, 0, READS | FREE, NULL },
    { "list_operations", "GET", "/v1/operations", NEEDS_READ, 0, READS | FREE, NULL },
    { "get_openapi", "GET", "/openapi.json", NEEDS_READ, 0, READS | FREE, NULL },

    /* collections */
    { "list_collections", "GET", "/collections", NEEDS_READ, OPTION_TIMEOUT, READS | LISTS,
      &list_collections_handler },
    { "get_collection", "GET", "/collections/{c}", NEEDS_READ, OPTION_TIMEOUT, READS, NULL },
    { "collection_exists", "GET", "/collections/{c}/exists", NEEDS_READ, OPTION_TIMEOUT,
      READS | LISTS | LETS_SLEEP, NULL },
    { "create_collection", "PUT", "/collections/{c}", NEEDS_MANAGE, OPTION_TIMEOUT,
      WAITS | LETS_SLEEP, NULL },
    { "delete_collection", "DELETE", "/collections/{c}", NEEDS_MANAGE, OPTION_TIMEOUT,
      WAITS | LETS_SLEEP, NULL },
    { "update_collection", "PATCH", "/collections/{c}", NEEDS_MANAGE, OPTION_TIMEOUT, WAITS, NULL },
    { "create_index", "PUT", "/collections/{c}/index", NEEDS_INDEX, OPTIONS_WRITE, WAITS, NULL },
    { "delete_index", "DELETE", "/collections/{c}/index/{field}", NEEDS_INDEX, OPTIONS_WRITE, WAITS,
      NULL },
    { "create_vector", "PUT", "/collections/{c}/vectors/{name}", NEEDS_MANAGE, OPTIONS_WRITE, WAITS,
      NULL },
    { "delete_vector", "DELETE", "/collections/{c}/vectors/{name}", NEEDS_MANAGE, OPTIONS_WRITE,
      WAITS, NULL },
    { "list_aliases", "GET", "/aliases", NEEDS_READ, OPTION_TIMEOUT, READS | LISTS, NULL },
    { "list_collection_aliases", "GET", "/collections/{c}/aliases", NEEDS_READ, OPTION_TIMEOUT,
      READS | LETS_SLEEP, NULL },
    { "change_aliases", "POST", "/collections/aliases", NEEDS_OPERATOR, OPTION_TIMEOUT, WAITS,
      NULL },

    /* points */
    { "upsert_points", "PUT", "/collections/{c}/points", NEEDS_WRITE, OPTIONS_WRITE, SLOW, NULL },
    { "delete_points", "POST", "/collections/{c}/points/delete", NEEDS_WRITE, OPTIONS_WRITE, 0,
      NULL },
    { "set_payload", "POST", "/collections/{c}/points/payload", NEEDS_WRITE, OPTIONS_WRITE, 0,
      NULL },
    { "overwrite_payload", "PUT", "/collections/{c}/points/payload", NEEDS_WRITE, OPTIONS_WRITE, 0,
      NULL },
    { "delete_payload", "POST", "/collections/{c}/points/payload/delete", NEEDS_WRITE,
      OPTIONS_WRITE, 0, NULL },
    { "clear_payload", "POST", "/collections/{c}/points/payload/clear", NEEDS_WRITE, OPTIONS_WRITE,
      0, NULL },
    { "update_batch", "POST", "/collections/{c}/points/batch", NEEDS_WRITE, OPTIONS_WRITE, SLOW,
      NULL },
    { "update_vectors", "PUT", "/collections/{c}/points/vectors", NEEDS_WRITE, OPTIONS_WRITE, SLOW,
      NULL },
    { "delete_vectors", "POST", "/collections/{c}/points/vectors/delete", NEEDS_WRITE,
      OPTIONS_WRITE, SLOW, NULL },
    { "retrieve_points", "POST", "/collections/{c}/points", NEEDS_READ, OPTIONS_READ, READS, NULL },
    { "get_point", "GET", "/collections/{c}/points/{id}", NEEDS_READ, OPTIONS_READ, READS, NULL },
    { "scroll_points", "POST", "/collections/{c}/points/scroll", NEEDS_READ, OPTIONS_READ, READS,
      NULL },
    { "count_points", "POST", "/collections/{c}/points/count", NEEDS_READ, OPTIONS_READ, READS,
      NULL },

    /* searches */
    { "query_points", "POST", "/collections/{c}/points/query", NEEDS_READ, OPTIONS_SEARCH, SEARCHES,
      NULL },
    { "query_points_batch", "POST", "/collections/{c}/points/query/batch", NEEDS_READ,
      OPTIONS_SEARCH, SEARCHES, NULL },
    { "search_points", "POST", "/collections/{c}/points/search", NEEDS_READ, OPTIONS_SEARCH,
      SEARCHES, NULL },
    { "search_points_batch", "POST", "/collections/{c}/points/search/batch", NEEDS_READ,
      OPTIONS_SEARCH, SEARCHES, NULL },
    { "query_groups", "POST", "/collections/{c}/points/query/groups", NEEDS_READ, OPTIONS_READ,
      SEARCHES, NULL },
    { "search_groups", "POST", "/collections/{c}/points/search/groups", NEEDS_READ, OPTIONS_READ,
      SEARCHES, NULL },
    { "matrix_pairs", "POST", "/collections/{c}/points/search/matrix/pairs", NEEDS_READ,
      OPTIONS_READ, SEARCHES, NULL },
    { "matrix_offsets", "POST", "/collections/{c}/points/search/matrix/offsets", NEEDS_READ,
      OPTIONS_READ, SEARCHES, NULL },
    { "recommend_points", "POST", "/collections/{c}/points/recommend", NEEDS_READ, OPTIONS_SEARCH,
      SEARCHES, NULL },
    { "recommend_points_batch", "POST", "/collections/{c}/points/recommend/batch", NEEDS_READ,
      OPTIONS_SEARCH, SEARCHES, NULL },
    { "recommend_groups", "POST", "/collections/{c}/points/recommend/groups", NEEDS_READ,
      OPTIONS_READ, SEARCHES, NULL },
    { "discover_points", "POST", "/collections/{c}/points/discover", NEEDS_READ, OPTIONS_SEARCH,
      SEARCHES, NULL },
    { "discover_points_batch", "POST", "/collections/{c}/points/discover/batch", NEEDS_READ,
      OPTIONS_SEARCH, SEARCHES, NULL },
    { "facet", "POST", "/collections/{c}/facet", NEEDS_READ, OPTIONS_READ, READS, NULL },

    /* snapshots and the cluster */
    { "list_full_snapshots", "GET", "/snapshots", NEEDS_OPERATOR, OPTION_TIMEOUT, READS, NULL },
    { "create_full_snapshot", "POST", "/snapshots", NEEDS_OPERATOR, OPTION_WAIT | OPTION_TIMEOUT,
      SLOW, NULL },
    { "get_full_snapshot", "GET", "/snapshots/{s}", NEEDS_OPERATOR, OPTION_TIMEOUT, READS, NULL },
    { "delete_full_snapshot", "DELETE", "/snapshots/{s}", NEEDS_OPERATOR,
      OPTION_WAIT | OPTION_TIMEOUT, 0, NULL },
    { "list_snapshots", "GET", "/collections/{c}/snapshots", NEEDS_OPERATOR, OPTION_TIMEOUT,
      READS | LETS_SLEEP, NULL },
    { "create_snapshot", "POST", "/collections/{c}/snapshots", NEEDS_OPERATOR,
      OPTION_WAIT | OPTION_TIMEOUT, SLOW, NULL },
    { "recover_snapshot", "PUT", "/collections/{c}/snapshots/recover", NEEDS_OPERATOR,
      OPTION_WAIT | OPTION_TIMEOUT | OPTION_PRIORITY, SLOW | LETS_SLEEP, NULL },
    { "upload_snapshot", "POST", "/collections/{c}/snapshots/upload", NEEDS_OPERATOR,
      OPTION_WAIT | OPTION_TIMEOUT | OPTION_PRIORITY | OPTION_CHECKSUM, SLOW | UPLOAD | LETS_SLEEP,
      NULL },
    { "get_snapshot", "GET", "/collections/{c}/snapshots/{s}", NEEDS_OPERATOR, OPTION_TIMEOUT,
      READS | LETS_SLEEP, NULL },
    { "delete_snapshot", "DELETE", "/collections/{c}/snapshots/{s}", NEEDS_OPERATOR,
      OPTION_WAIT | OPTION_TIMEOUT, LETS_SLEEP, NULL },
    { "list_backups", "GET", "/v1/snapshots", NEEDS_OPERATOR, OPTION_TIMEOUT, READS | SLOW,
      &list_backups_handler },
    { "create_backup", "POST", "/v1/snapshots", NEEDS_OPERATOR, OPTION_TIMEOUT, SLOW,
      &create_backup_handler },
    { "restore_backup", "POST", "/v1/snapshots/{s}/restore", NEEDS_OPERATOR, OPTION_TIMEOUT, SLOW,
      &restore_backup_handler },
    { "delete_backup", "DELETE", "/v1/snapshots/{s}", NEEDS_OPERATOR, OPTION_TIMEOUT, SLOW,
      &delete_backup_handler },
    { "get_cluster", "GET", "/cluster", NEEDS_OPERATOR, OPTION_TIMEOUT, READS | FREE, NULL },
    { "get_cluster_state", "GET", "/v1/cluster", NEEDS_OPERATOR, OPTION_TIMEOUT, READS | FREE,
      &get_cluster_state_handler },
    { "change_cluster", "POST", "/v1/cluster", NEEDS_OPERATOR, OPTION_TIMEOUT, SLOW,
      &change_cluster_handler },
    { "recover_cluster", "POST", "/cluster/recover", NEEDS_OPERATOR, OPTION_TIMEOUT, CLUSTER | SLOW,
      NULL },
    { "remove_peer", "DELETE", "/cluster/peer/{p}", NEEDS_OPERATOR, OPTION_TIMEOUT | OPTION_FORCE,
      CLUSTER | SLOW, NULL },
    { "get_cluster_telemetry", "GET", "/cluster/telemetry", NEEDS_OPERATOR, OPTION_TIMEOUT,
      READS | FREE, NULL },
    { "get_shared_indexing", "GET", "/cluster/settings/shared_indexing", NEEDS_OPERATOR, 0,
      READS | FREE, NULL },
    { "put_shared_indexing", "PUT", "/cluster/settings/shared_indexing", NEEDS_OPERATOR, 0, FREE,
      NULL },
    { "get_collection_cluster", "GET", "/collections/{c}/cluster", NEEDS_OPERATOR, OPTION_TIMEOUT,
      READS | LETS_SLEEP, NULL },
    { "change_collection_cluster", "POST", "/collections/{c}/cluster", NEEDS_OPERATOR,
      OPTION_TIMEOUT, SLOW, NULL },
    { "list_shard_keys", "GET", "/collections/{c}/shards", NEEDS_WHOLE, OPTION_TIMEOUT, READS,
      NULL },
    { "create_shard_key", "PUT", "/collections/{c}/shards", NEEDS_MANAGE, OPTION_TIMEOUT, SLOW,
      NULL },
    { "delete_shard_key", "POST", "/collections/{c}/shards/delete", NEEDS_MANAGE, OPTION_TIMEOUT,
      SLOW, NULL },
    { "stream_snapshot", "GET", "/collections/{c}/shards/{s}/snapshot", NEEDS_OPERATOR,
      OPTION_TIMEOUT, READS | SLOW, NULL },
    { "list_shard_snapshots", "GET", "/collections/{c}/shards/{s}/snapshots", NEEDS_OPERATOR,
      OPTION_TIMEOUT, READS, NULL },
    { "create_shard_snapshot", "POST", "/collections/{c}/shards/{s}/snapshots", NEEDS_OPERATOR,
      OPTION_WAIT | OPTION_TIMEOUT, SLOW, NULL },
    { "recover_shard_snapshot", "PUT", "/collections/{c}/shards/{s}/snapshots/recover",
      NEEDS_OPERATOR, OPTION_WAIT | OPTION_TIMEOUT | OPTION_PRIORITY, SLOW, NULL },
    { "upload_shard_snapshot", "POST", "/collections/{c}/shards/{s}/snapshots/upload",
      NEEDS_OPERATOR, OPTION_WAIT | OPTION_TIMEOUT | OPTION_PRIORITY | OPTION_CHECKSUM,
      SLOW | UPLOAD, NULL },
    { "get_shard_snapshot", "GET", "/collections/{c}/shards/{s}/snapshots/{n}", NEEDS_OPERATOR,
      OPTION_TIMEOUT, READS, NULL },
    { "delete_shard_snapshot", "DELETE", "/collections/{c}/shards/{s}/snapshots/{n}",
      NEEDS_OPERATOR, OPTION_WAIT | OPTION_TIMEOUT, 0, NULL },
    { "partial_snapshot_create", "POST", "/collections/{c}/shards/{s}/snapshot/partial/create",
      NEEDS_OPERATOR, 0, 0, &no_partial_snapshots },
    { "partial_snapshot_recover", "POST", "/collections/{c}/shards/{s}/snapshot/partial/recover",
      NEEDS_OPERATOR, 0, 0, &no_partial_snapshots },
    { "partial_snapshot_recover_from", "POST",
      "/collections/{c}/shards/{s}/snapshot/partial/recover_from", NEEDS_OPERATOR, 0, 0,
      &no_partial_snapshots },
    { "partial_snapshot_manifest", "GET", "/collections/{c}/shards/{s}/snapshot/partial/manifest",
      NEEDS_OPERATOR, 0, READS, &no_partial_snapshots },

    /* rate limits, also for other programs */
    { "list_limits", "GET", "/v1/limits", NEEDS_OPERATOR, OPTION_TIMEOUT | OPTION_LIMIT,
      READS | FREE | WAITS, &list_limits_handler },
    { "list_limits_of_tenant", "GET", "/v1/tenants/{t}/limits", NEEDS_OPERATOR,
      OPTION_TIMEOUT | OPTION_LIMIT, READS | FREE | WAITS, &list_limits_handler },
    { "list_own_limits", "GET", "/v1/caller/limits", NEEDS_READ, OPTION_TIMEOUT, READS | WAITS,
      &list_own_limits_handler },
    { "check_limits", "POST", "/v1/limits/check", NEEDS_READ, OPTION_TIMEOUT, READS | FREE,
      &check_limits_handler },
    { "settle_limits", "POST", "/v1/limits/settle", NEEDS_READ, OPTION_TIMEOUT, READS | FREE,
      &settle_limits_handler },

    /* aliases, prices and costs of models */
    { "list_model_aliases", "GET", "/v1/model-aliases", NEEDS_OPERATOR, OPTION_TIMEOUT,
      READS | FREE | LISTS, &list_model_aliases_handler },
    { "put_model_alias", "PUT", "/v1/model-aliases/{m}", NEEDS_OPERATOR, OPTION_TIMEOUT, WAITS,
      &put_model_alias_handler },
    { "delete_model_alias", "DELETE", "/v1/model-aliases/{m}", NEEDS_OPERATOR, OPTION_TIMEOUT,
      WAITS, &delete_model_alias_handler },
    { "list_prices", "GET", "/v1/prices", NEEDS_READ, OPTION_TIMEOUT, READS | FREE | LISTS,
      &list_prices_handler },
    { "put_price", "PUT", "/v1/prices/{m}", NEEDS_OPERATOR, OPTION_TIMEOUT, WAITS,
      &put_price_handler },
    { "delete_price", "DELETE", "/v1/prices/{m}", NEEDS_OPERATOR, OPTION_TIMEOUT, WAITS,
      &delete_price_handler },
    { "list_costs", "GET", "/v1/costs", NEEDS_OPERATOR, OPTIONS_PAGE, READS | FREE | WAITS,
      &list_costs_handler },
    { "list_costs_of_tenant", "GET", "/v1/tenants/{t}/costs", NEEDS_OPERATOR, OPTION_TIMEOUT,
      READS | FREE | WAITS, &list_costs_of_tenant_handler },
    { "list_own_costs", "GET", "/v1/caller/costs", NEEDS_READ, OPTION_TIMEOUT, READS | WAITS,
      &list_own_costs_handler },

    /* tenants and their keys */
    { "list_tenants", "GET", "/v1/tenants", NEEDS_OPERATOR, OPTIONS_PAGE, READS | FREE | LISTS,
      &list_tenants_handler },
    { "get_tenant", "GET", "/v1/tenants/{t}", NEEDS_OPERATOR, OPTION_TIMEOUT, READS | FREE,
      &get_tenant_handler },
    { "create_tenant", "PUT", "/v1/tenants/{t}", NEEDS_OPERATOR, OPTION_TIMEOUT, WAITS | RIGHTS,
      &create_tenant_handler },
    { "change_tenant", "PATCH", "/v1/tenants/{t}", NEEDS_OPERATOR, OPTION_TIMEOUT, WAITS | RIGHTS,
      &change_tenant_handler },
    { "delete_tenant", "DELETE", "/v1/tenants/{t}", NEEDS_OPERATOR, OPTION_TIMEOUT, WAITS | RIGHTS,
      &delete_tenant_handler },
    { "erase_tenant", "POST", "/v1/tenants/{t}/erase", NEEDS_OPERATOR, OPTION_TIMEOUT, SLOW,
      &erase_tenant_handler },
    { "create_key", "POST", "/v1/tenants/{t}/keys", NEEDS_OPERATOR, OPTION_TIMEOUT, WAITS | RIGHTS,
      &create_key_handler },
    { "rotate_key", "POST", "/v1/tenants/{t}/keys/{k}/rotate", NEEDS_OPERATOR, OPTION_TIMEOUT,
      WAITS | RIGHTS, &rotate_key_handler },
    { "revoke_key", "DELETE", "/v1/tenants/{t}/keys/{k}", NEEDS_OPERATOR, OPTION_TIMEOUT,
      WAITS | RIGHTS, &revoke_key_handler },

    /* sources */
    { "list_sources", "GET", "/v1/sources", NEEDS_OPERATOR, OPTION_TIMEOUT, READS | FREE | LISTS,
      &list_sources_handler },
    { "put_source", "PUT", "/v1/collections/{c}/sources/{name}", NEEDS_OPERATOR, OPTION_TIMEOUT,
      SLOW | RIGHTS, &put_source_handler },
    { "sync_source", "POST", "/v1/collections/{c}/sources/{name}/sync", NEEDS_OPERATOR,
      OPTION_TIMEOUT, SLOW, &sync_source_handler },
    { "delete_source", "DELETE", "/v1/collections/{c}/sources/{name}", NEEDS_OPERATOR,
      OPTION_TIMEOUT | OPTION_WITH, SLOW | LETS_SLEEP, &delete_source_handler },
    { "get_sync", "GET", "/v1/collections/{c}/sync", NEEDS_READ, OPTION_TIMEOUT, READS,
      &get_sync_handler },

    /* maintenance */
    { "get_optimizations", "GET", "/collections/{c}/optimizations", NEEDS_WHOLE, OPTION_WITH, READS,
      NULL },
    { "list_issues", "GET", "/issues", NEEDS_OPERATOR, 0, READS | FREE, NULL },
    { "clear_issues", "DELETE", "/issues", NEEDS_OPERATOR, 0, FREE, NULL },
    { "get_quotas", "GET", "/quotas", NEEDS_OPERATOR, 0, READS | FREE | WAITS, NULL },
    { "put_quotas", "PUT", "/quotas", NEEDS_OPERATOR, 0, FREE | WAITS, NULL },
    { "optimize_collection", "POST", "/v1/collections/{c}/optimize", NEEDS_MANAGE, OPTION_TIMEOUT,
      SLOW, &optimize_collection_handler },
    { "verify_collection", "POST", "/v1/collections/{c}/verify", NEEDS_MANAGE, OPTION_TIMEOUT, SLOW,
      &verify_collection_handler },
    { "sleep_collection", "POST", "/v1/collections/{c}/sleep", NEEDS_OPERATOR, OPTION_TIMEOUT,
      SLOW | LETS_SLEEP, &sleep_collection_handler },
    { "wake_collection", "POST", "/v1/collections/{c}/wake", NEEDS_MANAGE, OPTION_TIMEOUT, SLOW,
      &wake_collection_handler },

    /* documents and questions */
    { "create_documents", "PUT", "/v1/collections/{c}", NEEDS_MANAGE, OPTION_TIMEOUT, SLOW,
      &create_documents_handler },
    { "put_documents", "PUT", "/v1/collections/{c}/documents", NEEDS_WRITE, OPTION_TIMEOUT,
      SLOW | REPEATABLE, &put_documents_handler },
    { "check_documents", "POST", "/v1/collections/{c}/documents/check", NEEDS_READ, OPTION_TIMEOUT,
      READS, &check_documents_handler },
    { "delete_documents", "POST", "/v1/collections/{c}/documents/delete", NEEDS_WRITE,
      OPTION_TIMEOUT | OPTION_TENANT, REPEATABLE, &delete_documents_handler },
    { "set_readers", "POST", "/v1/collections/{c}/documents/readers", NEEDS_WRITE,
      OPTION_TIMEOUT | OPTION_TENANT, SLOW | REPEATABLE | RIGHTS, &set_readers_handler },
    { "erase_documents", "POST", "/v1/collections/{c}/documents/erase", NEEDS_OPERATOR,
      OPTION_TIMEOUT | OPTION_TENANT, SLOW | REPEATABLE, &erase_documents_handler },
    { "get_documents", "GET", "/v1/collections/{c}/documents", NEEDS_READ,
      OPTIONS_PAGE | OPTION_CONSISTENCY | OPTION_TENANT, READS, &get_documents_handler },
    { "list_documents", "POST", "/v1/collections/{c}/documents/list", NEEDS_READ,
      OPTIONS_READ | OPTION_TENANT, READS, &list_documents_handler },
    { "get_document", "GET", "/v1/collections/{c}/documents/{id}", NEEDS_READ,
      OPTIONS_READ | OPTION_OFFSET | OPTION_TENANT, READS, &get_document_handler },
    { "show_document", "POST", "/v1/collections/{c}/documents/show", NEEDS_READ,
      OPTIONS_READ | OPTION_TENANT, READS, &show_document_handler },
    { "put_file", "PUT", "/v1/collections/{c}/files/{id}", NEEDS_WRITE, OPTION_TIMEOUT,
      SLOW | REPEATABLE, NULL },
    { "get_file", "GET", "/v1/collections/{c}/files/{id}", NEEDS_READ, OPTIONS_READ | OPTION_TENANT,
      READS | SLOW, NULL },
    { "get_page", "GET", "/v1/collections/{c}/files/{id}/pages/{page}", NEEDS_READ,
      OPTIONS_READ | OPTION_TENANT, READS | SLOW, NULL },
    { "get_backlog", "GET", "/v1/collections/{c}/backlog", NEEDS_READ,
      OPTION_TIMEOUT | OPTION_TENANT, READS | WAITS, &get_backlog_handler },
    { "get_embedder", "GET", "/v1/collections/{c}/embedder", NEEDS_WHOLE, OPTION_TIMEOUT,
      READS | WAITS, &get_embedder_handler },
    { "change_embedder", "POST", "/v1/collections/{c}/embedder", NEEDS_OPERATOR, OPTION_TIMEOUT,
      SLOW, &change_embedder_handler },
    { "search_passages", "POST", "/v1/collections/{c}/search", NEEDS_READ,
      OPTIONS_READ | OPTION_TENANT, READS | SLOW, &search_passages_handler },
    { "get_context", "POST", "/v1/collections/{c}/context", NEEDS_READ,
      OPTIONS_READ | OPTION_TENANT, READS | SLOW, &get_context_handler },
    { "grep", "POST", "/v1/collections/{c}/grep", NEEDS_READ, OPTIONS_READ | OPTION_TENANT,
      READS | SLOW, &grep_handler },
    { "browse", "POST", "/v1/collections/{c}/browse", NEEDS_READ, OPTIONS_READ | OPTION_TENANT,
      READS | SLOW, &browse_handler },
    { "outline", "POST", "/v1/collections/{c}/outline", NEEDS_READ, OPTIONS_READ | OPTION_TENANT,
      READS | SLOW, &outline_handler },
    { "read", "POST", "/v1/collections/{c}/read", NEEDS_READ, OPTIONS_READ | OPTION_TENANT,
      READS | SLOW, &read_handler },
    { "list_tables", "POST", "/v1/collections/{c}/tables", NEEDS_READ, OPTIONS_READ | OPTION_TENANT,
      READS | SLOW, &list_tables_handler },
    { "sql", "POST", "/v1/collections/{c}/sql", NEEDS_READ, OPTIONS_READ | OPTION_TENANT,
      READS | SLOW, &sql_handler },
    { "ask", "POST", "/v1/collections/{c}/ask", NEEDS_READ, OPTIONS_SEARCH | OPTION_TENANT,
      READS | SLOW | GENERATES, &ask_handler },

    /* rollouts of language models */
    { "list_rollouts", "GET", "/v1/rollouts", NEEDS_OPERATOR, OPTION_TIMEOUT, READS | FREE | LISTS,
      &list_rollouts_handler },
    { "start_rollout", "POST", "/v1/rollouts", NEEDS_OPERATOR, OPTION_TIMEOUT, SLOW | GENERATES,
      &start_rollout_handler },
    { "roll_back_rollout", "POST", "/v1/rollouts/rollback", NEEDS_OPERATOR, OPTION_TIMEOUT, WAITS,
      &roll_back_rollout_handler },

    /* checks of language models */
    { "list_model_checks", "GET", "/v1/model-checks", NEEDS_OPERATOR, OPTION_TIMEOUT,
      READS | FREE | LISTS, &list_model_checks_handler },
    { "check_model", "POST", "/v1/model-checks/{m}", NEEDS_OPERATOR, OPTION_TIMEOUT,
      SLOW | GENERATES, &check_model_handler },
    { "put_model_check", "PUT", "/v1/model-checks/{m}", NEEDS_OPERATOR, OPTION_TIMEOUT, WAITS,
      &put_model_check_handler },
    { "delete_model_check", "DELETE", "/v1/model-checks/{m}", NEEDS_OPERATOR, OPTION_TIMEOUT, WAITS,
      &delete_model_check_handler },

    /* MCP. A tool is a call of its own operation, with that one's right and limits. */
    { "mcp", "POST", "/mcp", NEEDS_READ, OPTION_TIMEOUT, READS | FREE | SLOW | GENERATES, NULL },

    /* OpenAI's API */
    { "chat", "POST", "/v1/chat/completions", NEEDS_READ, OPTION_TIMEOUT, READS | SLOW | GENERATES,
      NULL },
    { "complete", "POST", "/v1/completions", NEEDS_READ, OPTION_TIMEOUT, READS | SLOW | GENERATES,
      NULL },
    { "respond", "POST", "/v1/responses", NEEDS_READ, OPTION_TIMEOUT, READS | SLOW | GENERATES,
      NULL },
    { "embeddings", "POST", "/v1/embeddings", NEEDS_READ, OPTION_TIMEOUT, READS | SLOW, NULL },
    { "get_models", "GET", "/v1/models", NEEDS_READ, 0, READS | FREE, NULL },
    { "get_model", "GET", "/v1/models/{m}", NEEDS_READ, 0, READS | FREE, NULL },
    { "get_response", "GET", "/v1/responses/{id}", NEEDS_READ, 0, READS | SLOW | LISTS, NULL },
    { "delete_response", "DELETE", "/v1/responses/{id}", NEEDS_READ, 0, SLOW | LISTS, NULL },

    /* OpenAI's files and vector stores. A collection is checked by the operations beneath. */
    { "create_upload", "POST", "/v1/files", NEEDS_WRITE, 0, SLOW | LISTS, NULL },
    { "list_uploads", "GET", "/v1/files", NEEDS_READ, 0, READS | SLOW | LISTS, NULL },
    { "get_upload", "GET", "/v1/files/{id}", NEEDS_READ, 0, READS | SLOW | LISTS, NULL },
    { "read_upload", "GET", "/v1/files/{id}/content", NEEDS_READ, 0, READS | SLOW | LISTS, NULL },
    { "delete_upload", "DELETE", "/v1/files/{id}", NEEDS_WRITE, 0, SLOW | LISTS, NULL },
    { "create_store", "POST", "/v1/vector_stores", NEEDS_MANAGE, 0, SLOW | LISTS, NULL },
    { "list_stores", "GET", "/v1/vector_stores", NEEDS_READ, 0, READS | SLOW | LISTS, NULL },
    { "get_store", "GET", "/v1/vector_stores/{v}", NEEDS_READ, 0, READS | SLOW | LISTS, NULL },
    { "update_store", "POST", "/v1/vector_stores/{v}", NEEDS_MANAGE, 0, SLOW | LISTS, NULL },
    { "delete_store", "DELETE", "/v1/vector_stores/{v}", NEEDS_MANAGE, 0, SLOW | LISTS, NULL },
    { "search_store", "POST", "/v1/vector_stores/{v}/search", NEEDS_READ, 0, READS | SLOW | LISTS,
      NULL },
    { "add_store_file", "POST", "/v1/vector_stores/{v}/files", NEEDS_WRITE, 0, SLOW | LISTS, NULL },
    { "list_store_files", "GET", "/v1/vector_stores/{v}/files", NEEDS_READ, 0, READS | SLOW | LISTS,
      NULL },
    { "get_store_file", "GET", "/v1/vector_stores/{v}/files/{id}", NEEDS_READ, 0,
      READS | SLOW | LISTS, NULL },
    { "update_store_file", "POST", "/v1/vector_stores/{v}/files/{id}", NEEDS_WRITE, 0, SLOW | LISTS,
      NULL },
    { "remove_store_file", "DELETE", "/v1/vector_stores/{v}/files/{id}", NEEDS_WRITE, 0,
      SLOW | LISTS, NULL },
    { "read_store_file", "GET", "/v1/vector_stores/{v}/files/{id}/content", NEEDS_READ, 0,
      READS | SLOW | LISTS, NULL },
    { "create_file_batch", "POST", "/v1/vector_stores/{v}/file_batches", NEEDS_WRITE, 0,
      SLOW | LISTS, NULL },
    { "get_file_batch", "GET", "/v1/vector_stores/{v}/file_batches/{b}", NEEDS_READ, 0,
      READS | SLOW | LISTS, NULL },
    { "cancel_file_batch", "POST", "/v1/vector_stores/{v}/file_batches/{b}/cancel", NEEDS_WRITE, 0,
      SLOW | LISTS, NULL },
    { "list_batch_files", "GET", "/v1/vector_stores/{v}/file_batches/{b}/files", NEEDS_READ, 0,
      READS | SLOW | LISTS, NULL },

    /* Cohere's and Jina's API */
    { "rerank", "POST", "/v1/rerank", NEEDS_READ, OPTION_TIMEOUT, READS | SLOW, NULL },
    { "rerank_v2", "POST", "/v2/rerank", NEEDS_READ, OPTION_TIMEOUT, READS | SLOW, NULL },

    /* Ollama's API */
    { "ollama_chat", "POST", "/api/chat", NEEDS_READ, OPTION_TIMEOUT, READS | SLOW | GENERATES,
      NULL },
    { "ollama_generate", "POST", "/api/generate", NEEDS_READ, OPTION_TIMEOUT,
      READS | SLOW | GENERATES, NULL },
    { "ollama_embed", "POST", "/api/embed", NEEDS_READ, OPTION_TIMEOUT, READS | SLOW, NULL },
    { "ollama_embeddings", "POST", "/api/embeddings", NEEDS_READ, OPTION_TIMEOUT, READS | SLOW,
      NULL },
    { "ollama_tags", "GET", "/api/tags", NEEDS_READ, 0, READS | FREE, NULL },
    { "ollama_ps", "GET", "/api/ps", NEEDS_READ, 0, READS | FREE, NULL },
    { "ollama_show", "POST", "/api/show", NEEDS_READ, 0, READS | FREE, NULL },
    { "ollama_version", "GET", "/api/version", NEEDS_READ, 0, READS | FREE, NULL },
    { "ollama_pull", "POST", "/api/pull", NEEDS_READ, 0, READS, &no_pull },
};

const size_t operation_table_len = sizeof(operation_table) / sizeof(operation_table[0]);

const struct operation *operation_named(const char *name)
{
    for (size_t i = 0; i < operation_table_len; i++) {
        if (strcmp(operation_table[i].name, name) == 0) {
            return &operation_table[i];
        }
    }
    return NULL;
}
