#include "server/node/node_quota.h"

#include "base/json/json_members.h"
#include "base/json/json_view.h"
#include "base/log.h"
#include "server/catalog/catalog_records.h"
#include "server/collection/memory_use.h"
#include "server/node/node_private.h"
#include "shard/upkeep/build_budget.h"

/* With less disk space, shards refuse a write of about a megabyte (shard/upkeep/admission.h). */
#define FULL_MIB 16

#define REFUSAL(limit) \
    "the node has reached the quota " limit "; delete whole points, or raise it with PUT /quotas"

static const struct {
    const char *limit;
    const char *refusal;
} resources[NODE_RESOURCES_LEN] = {
    [NODE_MEMORY] = { "max_resident_memory_percent", REFUSAL("max_resident_memory_percent") },
    [NODE_DISK] = { "max_disk_usage_percent", REFUSAL("max_disk_usage_percent") },
};

static void measure(const struct node *n, struct node_quota_state *out)
{
    struct disk_space space;
    *out = (struct node_quota_state){ 0 };
    out->of[NODE_MEMORY].is_known = memory_use_percent(&out->of[NODE_MEMORY].percent);
    if (n != NULL &&
        n->config.disk->space(n->config.disk->arg, n->config.dir, &space, NULL) == SHOAL_OK &&
        space.free_bytes <= space.total_bytes && space.total_bytes >= 100) {
        out->of[NODE_DISK].is_known = true;
        out->of[NODE_DISK].percent = (space.total_bytes - space.free_bytes) /
                                     (space.total_bytes / 100);
    }
}

/* The node's mutex is held. */
static void judge(struct node *n, uint64_t revision, struct json_value quotas,
                  struct node_quota_state *state)
{
    const uint64_t margin = json_u64_or(quotas, "release_margin_percent",
                                        NODE_QUOTA_MARGIN_DEFAULT);
    const char *refusal = NULL;
    for (size_t i = 0; i < NODE_RESOURCES_LEN; i++) {
        struct node_resource_use *use = &state->of[i];
        const uint64_t limit = json_u64_or(quotas, resources[i].limit, 0);
        const uint64_t release = limit > margin ? limit - margin : 1;
        const bool was_exceeded = n->quota.of[i].is_exceeded && revision == n->quota_revision;
        use->is_limited = use->is_known && limit > 0 && json_is_true(quotas, "enabled");
        use->is_exceeded = use->is_limited && use->percent >= (was_exceeded ? release : limit);
        refusal = use->is_exceeded ? resources[i].refusal : refusal;
        if (use->is_exceeded && !n->quota.of[i].is_exceeded) {
            log_warn("this node has reached a quota", LOG_STR("quota", resources[i].limit),
                     LOG_U64("percent", use->percent));
        } else if (!use->is_exceeded && n->quota.of[i].is_exceeded) {
            log_info("this node is within a quota again", LOG_STR("quota", resources[i].limit));
        }
    }
    n->quota = *state;
    n->quota_revision = revision;
    build_budget_set_refusal(n->config.budget, refusal);
}

void node_quota_check(struct node *n, struct node_quota_state *out)
{
    measure(n, out);
    if (n == NULL) {
        return;
    }
    SCOPED(json_free) struct json_doc *doc = NULL;
    SCOPED_LOCK(&n->mutex); /* Under it, no older map overrules a newer one. */
    SCOPED(catalog_map_unref) struct catalog_map *m = directory_map(n->config.directory);
    const struct catalog_record *r = catalog_records_find(m, NODE_QUOTA_KIND, NODE_QUOTA_NAME);
    if (json_parse(r != NULL ? r->value : SLICE_LIT("{}"), &doc, NULL) == SHOAL_OK) {
        judge(n, r != NULL ? r->revision : 0, json_root(doc), out);
    } else { /* Without memory the last verdict holds. */
        *out = n->quota;
    }
}

void node_quota_follow(struct node *n)
{
    struct node_quota_state state;
    SCOPED(catalog_map_unref) struct catalog_map *m = directory_map(n->config.directory);
    if (catalog_records_find(m, NODE_QUOTA_KIND, NODE_QUOTA_NAME) != NULL ||
        build_budget_refusal(n->config.budget) != NULL) {
        node_quota_check(n, &state);
    }
}

bool node_is_full(struct node *n, struct errbuf *why)
{
    if (n == NULL) {
        return false;
    }
    const struct node_config *c = &n->config;
    const char *refusal = build_budget_refusal(c->budget);
    int64_t room = 0;
    enum shoal_err rc = refusal != NULL
                            ? err_set(why, SHOAL_EFULL, "%s", refusal)
                            : build_budget_disk_room(c->budget, c->disk, c->dir, &room, why);
    if (rc == SHOAL_OK && room < (int64_t)FULL_MIB << 20) {
        rc = err_set(why, SHOAL_EFULL,
                     "less than %d MiB are left on the disk, or within --disk-max and --disk-free",
                     FULL_MIB);
    }
    return rc != SHOAL_OK;
}

static void write_exceeded(struct json_writer *w, const void *state)
{
    const struct node_resource_use *of = ((const struct node_quota_state *)state)->of;
    json_put_bool(w, of[NODE_MEMORY].is_exceeded || of[NODE_DISK].is_exceeded);
}

#define PERCENT(key, resource)                                      \
    JSON_FIELD(key, struct node_quota_state, of[resource].percent), \
        JSON_NULL_UNLESS(struct node_quota_state, of[resource].is_known)
static const struct json_key usage_keys[] = {
    { PERCENT("resident_memory_percent", NODE_MEMORY),
      .description = "The share of its memory that is in use, if it is known." },
    { PERCENT("disk_usage_percent", NODE_DISK),
      .description = "The share of its file system that is in use, if it holds shards." },
    { JSON_COMPUTED("exceeded", &json_bool_type, write_exceeded),
      .description = "Whether a quota makes it full." },
};
const struct json_type node_quota_type = { .name = "QuotaUsage", JSON_KEYS(usage_keys) };

static enum shoal_err answer_quota(void *node, struct rpc_call *call, struct errbuf *why)
{
    struct node *n = node;
    const uint64_t *epoch = call->request;
    SCOPED(buf_release) struct buf json = buf_make(WIRE_MESSAGE_MAX);
    struct node_quota_state state;
    struct json_writer w;
    (void)why;
    TRY(directory_wait(n->config.directory, *epoch - 1, call->deadline_ns));
    node_quota_check(n, &state);
    json_writer_init(&w, &json);
    json_type_write(&w, &node_quota_type, &state);
    return rpc_keep_text(call, &json);
}

static const struct json_key epoch_keys[] = {
    { JSON_FIELD_BY("epoch", json_u64_type), .required = true, .min = 1 },
};
static const struct json_type epoch_type = { JSON_OBJECT_TYPE(uint64_t, epoch_keys) };
const struct rpc node_quota_rpc = {
    .name = "shard.quota", .request = &epoch_type, .reply = &json_raw_type, .handler = answer_quota
};
