/* Quotas of nodes, as Qdrant's API shows them. server/node/node_quota.h enforces them. */
#include "base/json/json_literal.h"
#include "base/json/json_view.h"
#include "base/scope.h"
#include "server/directory/record_change.h"
#include "server/front/http/routes.h"
#include "server/front/qdrant/schemas.h"
#include "server/front/qdrant/status.h"
#include "server/gateway/gateway_config.h"
#include "server/node/node_quota.h"

#define ANSWER_NS UINT64_C(1000000000)
#define NO_QUOTAS SLICE_LIT("{\"enabled\":false}")

struct quota_config {
    bool is_enabled;
    uint32_t memory_percent, disk_percent, margin_percent;
};

static const struct json_key keys[] = {
    { JSON_FIELD_OPT("enabled", struct quota_config, is_enabled),
      .description = "With `true`, the limits apply to every node." },
    { JSON_FIELD_OPT("max_resident_memory_percent", struct quota_config, memory_percent), .min = 1,
      .max = 100, .description = "A node counts as full when it uses this share of its memory." },
    { JSON_FIELD_OPT("max_disk_usage_percent", struct quota_config, disk_percent), .min = 1,
      .max = 100,
      .description = "A node counts as full when this share of its file system is used." },
    { JSON_FIELD_OPT("release_margin_percent", struct quota_config, margin_percent), .max = 100,
      .description =
          "It stays full until it is this many percentage points below the limit; 5 by default." },
};
const struct json_type qdrant_quota_config_type = { .name = "QuotaConfig", JSON_KEYS(keys) };

static struct slice config_of(const struct catalog_map *m)
{
    const struct catalog_record *r = catalog_records_find(m, NODE_QUOTA_KIND, NODE_QUOTA_NAME);
    return r != NULL ? r->value : NO_QUOTAS;
}

/* --- reading ---------------------------------------------------------------------------------- */

/* The node is held to the quotas of this map before it answers. Returns false if it does not. */
static bool ask_node(struct call *call, const struct catalog_map *m, const struct catalog_node *n,
                     struct slice *answer)
{
    const struct gateway_config *g = gateway_parts(call->gateway);
    struct rpc_call rpc = { .rpc = &node_quota_rpc,
                            .request = &m->epoch,
                            .reply = answer,
                            .arena = call->arena,
                            .deadline_ns = clock_mono_ns(g->clock) + ANSWER_NS };
    return directory_rpc_node(g->directory, n, g->node, &rpc, NULL) == SHOAL_OK;
}

/* Gives each node's answer as a row, unless `out` is NULL. A node that does not answer is named in
 * the warning. */
static void ask_nodes(struct call *call, const struct catalog_map *m, const struct json_rows *out,
                      struct warning *warning)
{
    for (const struct catalog_node *n = m->nodes; n < m->nodes + m->nodes_len; n++) {
        struct slice answer;
        if (n->is_lost || !ask_node(call, m, n, &answer)) {
            warning_set(warning, "node %s does not answer", n->name);
        } else if (out != NULL) {
            json_numbered_row(&(struct json_rows){ out->w, &json_raw_type }, n->id, &answer);
        }
    }
}

static enum shoal_err tell(struct call *call, const struct warning *warning)
{
    return warning->text[0] == '\0' ? SHOAL_OK : call_warn(call, "%s", warning->text);
}

struct quota_report {
    struct call *call;
    const struct catalog_map *map;
    struct warning *warning;
    struct slice config;
    struct node_quota_state usage;
    bool has_peers;
};

static void each_peer(const struct json_rows *out, const void *report)
{
    const struct quota_report *r = report;
    ask_nodes(r->call, r->map, out, r->warning);
}

static const struct json_key report_keys[] = {
    { JSON_FIELD_DESCRIBED("config", struct quota_report, config, &json_raw_type,
                           &qdrant_quota_config_type),
      .description = "The quotas of all nodes." },
    { JSON_FIELD_AS("usage", struct quota_report, usage, node_quota_type),
      .description = "What this process uses." },
    { JSON_FIELD_MAP("peers", each_peer, &node_quota_type), JSON_IF(struct quota_report, has_peers),
      .description = "In a cluster, what each node that answers uses, by its id." },
};
const struct json_type qdrant_quotas_type = { JSON_KEYS(report_keys) };

enum shoal_err rest_get_quotas(struct rest_call *call)
{
    struct warning warning = { .text = "" };
    struct node *node = gateway_parts(call->base.gateway)->node;
    const struct catalog_map *m = call_map(&call->base);
    TRY_ALLOC(m);
    struct quota_report report = { .call = &call->base,
                                   .map = m,
                                   .warning = &warning,
                                   .config = config_of(m),
                                   .has_peers = m->nodes_len > 1 || node == NULL };
    node_quota_check(node, &report.usage);
    json_type_write(&call->w, &qdrant_quotas_type, &report);
    return tell(&call->base, &warning);
}

static void write_config(struct json_writer *w, const void *telemetry)
{
    json_put_raw(w, config_of(((const struct rest_telemetry *)telemetry)->map));
}

static void write_exceeded(struct json_writer *w, const void *telemetry)
{
    const struct rest_telemetry *t = telemetry;
    struct node_quota_state state;
    node_quota_check(gateway_parts(t->call->base.gateway)->node, &state);
    const struct node_resource_use *memory = &state.of[NODE_MEMORY];
    const struct node_resource_use *disk = &state.of[NODE_DISK];
    JSON_PUT(w, KV_IF(memory->is_limited, KV("resident_memory", memory->is_exceeded)),
             KV_IF(disk->is_limited, KV("disk_usage", disk->is_exceeded)));
}

static const struct json_key telemetry_keys[] = {
    { JSON_COMPUTED("config", &qdrant_quota_config_type, write_config),
      .description = "The limits." },
    { JSON_COMPUTED("exceeded", &json_object_type, write_exceeded),
      .description = "For `resident_memory` and `disk_usage`, if they are limited: whether this "
                     "node is over the limit." },
};
const struct json_type rest_quota_telemetry_type = { JSON_KEYS(telemetry_keys) };

/* --- changing --------------------------------------------------------------------------------- */

static void write_limits(struct json_writer *w, const void *body)
{
    struct json_value v;
    for (size_t i = 1; i < sizeof(keys) / sizeof(keys[0]); i++) {
        if (json_given(*(const struct json_value *)body, keys[i].name, &v)) {
            json_member_value(w, keys[i].name, v);
        }
    }
}

static enum shoal_err read_config(struct rest_call *call, struct json_value body, struct slice *out,
                                  struct warning *warning)
{
    struct quota_config config = { .is_enabled = false };
    struct json_reader r = { .why = &call->base.why,
                             .manner = JSON_OF_SETTINGS,
                             .ignored = &call->ignored };
    TRY(JSON_READ(&r, body, keys, &config));
    struct json_value v;
    if (config.memory_percent + config.disk_percent > 0 && !json_given(body, "enabled", &v)) {
        warning_set(warning, "quotas are off: the limits hold only with \"enabled\": true");
    }
    return JSON_BUILD_IN(call->base.arena, out, KV("enabled", config.is_enabled),
                         KV_BY(NULL, write_limits, &body));
}

enum shoal_err rest_put_quotas(struct rest_call *call)
{
    struct call *base = &call->base;
    struct directory *d = gateway_parts(base->gateway)->directory;
    struct json_value body;
    struct slice config;
    struct warning warning = { .text = "" };
    TRY(rest_body(call, &body));
    TRY(read_config(call, body, &config, &warning));
    json_put_bool(&call->w, true);
    const enum shoal_err rc = slice_equal(config, NO_QUOTAS)
                                  ? record_delete(d, NODE_QUOTA_KIND, NODE_QUOTA_NAME, RECORD_ANY,
                                                  base->ctx.deadline_ns, &base->why)
                                  : record_put(d, NODE_QUOTA_KIND, NODE_QUOTA_NAME, config,
                                               RECORD_ANY, base->ctx.deadline_ns, &base->why);
    if (rc == SHOAL_ENOTFOUND) { /* There were none to turn off. */
        err_clear(&base->why);
        return tell(base, &warning);
    }
    TRY(rc);
    const struct catalog_map *m = call_map(base);
    TRY_ALLOC(m);
    ask_nodes(base, m, NULL, &warning);
    return tell(base, &warning);
}
