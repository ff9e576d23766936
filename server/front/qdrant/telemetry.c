/* What is counted, under the names that tools for the Qdrant API know: GET /telemetry, and the part
 * of /metrics that their dashboards read. Our own metrics say more. */
#include "base/clock.h"
#include "base/json/json_view.h"
#include "base/scope.h"
#include "server/background/health.h"
#include "server/collection/memory_use.h"
#include "server/front/http/call.h"
#include "server/front/http/routes.h"
#include "server/front/qdrant/schemas.h"
#include "server/front/qdrant/status.h"
#include "server/service/collection_counters.h"
#include "server/service/operation_counters.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* For what the shards of all collections have to say. */
#define COLLECTIONS_WAIT_NS UINT64_C(500000000)
#define ENDPOINT_MAX 128

/* "/collections/{c}/points" -> "/collections/{collection_name}/points" */
static void print_endpoint(const struct operation *route, char out[ENDPOINT_MAX])
{
    static const char ours[] = "/collections/{c}";
    const size_t len = sizeof(ours) - 1;
    const bool named = strncmp(route->path, ours, len) == 0;
    (void)snprintf(out, ENDPOINT_MAX, "%s%s", named ? "/collections/{collection_name}" : "",
                   route->path + (named ? len : 0));
}

static size_t count_collections(const struct catalog_map *m)
{
    size_t n = 0;
    for (size_t i = 0; i < m->collections_len; i++) {
        n += !catalog_is_pending(m->collections[i]);
    }
    return n;
}

/* --- telemetry -------------------------------------------------------------------------------- */

static const struct json_key app_keys[] = {
    { JSON_CONSTANT("name", &json_slice_type, "\"shoal\""), .description = "Always `shoal`." },
    { JSON_FIELD("version", struct rest_telemetry, version), .description = "Shoal's version." },
    { JSON_CONSTANT("features", JSON_MAP_OF(&json_bool_type),
                    "{\"debug\":false,\"service_debug_feature\":false,\"recovery_mode\":false,"
                    "\"gpu\":false,\"rocksdb\":false,\"staging\":false}"),
      JSON_IF(struct rest_telemetry, has_details),
      .description = "Build options of Qdrant; all are `false`." },
    { JSON_FIELD_AS("startup", struct rest_telemetry, started_s, json_time_type),
      .description = "When the process started." },
};

/* As an allocator would tell it of itself, but for what it keeps for its own lists. */
static const struct json_key memory_keys[] = {
    { JSON_FIELD("active_bytes", struct memory_use, allocated_bytes),
      .description = "The same as `allocated_bytes`." },
    { JSON_FIELD("allocated_bytes", struct memory_use, allocated_bytes),
      .description = "The heap that is in use." },
    { JSON_CONSTANT("metadata_bytes", &json_u64_type, "0"), .description = "Always 0." },
    { JSON_FIELD("resident_bytes", struct memory_use, resident_bytes),
      .description = "The process's memory in RAM." },
    { JSON_FIELD("retained_bytes", struct memory_use, retained_bytes),
      .description = "The heap that is free but not returned to the system." },
};
static const struct json_type memory_type = { JSON_KEYS(memory_keys) };

static const struct json_key hardware_keys[] = {
    { JSON_CONSTANT("collection_data", &json_object_type, "{}"), .description = "Always empty." },
};
static const struct json_key machine_keys[] = {
    { JSON_FIELD_POINTER("memory", struct rest_telemetry, memory, memory_type),
      .if_empty = JSON_AS_NULL,
      .description = "The memory of this process, from `details_level` 1." },
    { JSON_GROUP("hardware", hardware_keys), .description = "Hardware use is not measured." },
    { JSON_ALWAYS_NULL("search_pool") },
};

static void write_mean(struct json_writer *w, const void *count)
{
    const struct operation_count *t = count;
    json_put_f64(w, (double)t->total_us / (double)t->count);
}

static const struct json_key counts_keys[] = {
    { JSON_FIELD("count", struct operation_count, count),
      .description = "The number of responses since the start." },
    { JSON_COMPUTED("avg_duration_micros", &json_f64_type, write_mean),
      .description = "Their mean time." },
    { JSON_FIELD("total_duration_micros", struct operation_count, total_us),
      .description = "The sum of their times." },
    { JSON_FIELD_DESCRIBED("last_responded", struct operation_count, last_s, &json_time_type,
                           &json_slice_type),
      .description = "The time of the last one." },
};
static const struct json_type counts_type = { .name = "ResponseCounts", JSON_KEYS(counts_keys) };

struct responses {
    struct json_rows by_status;
    const struct operation *last; /* whose object is open; NULL: none */
};

/* The counts of one operation follow each other. */
static void put_response(void *arg, const struct operation_count *t)
{
    struct responses *r = arg;
    struct json_writer *w = r->by_status.w;
    char text[ENDPOINT_MAX + 16];
    char endpoint[ENDPOINT_MAX];
    if (r->last != t->operation) {
        if (r->last != NULL) {
            json_end_object(w);
        }
        print_endpoint(t->operation, endpoint);
        (void)snprintf(text, sizeof(text), "%s %s", t->operation->method, endpoint);
        json_key(w, text);
        json_begin_object(w);
        r->last = t->operation;
    }
    json_numbered_row(&r->by_status, t->status, t);
}

static void each_endpoint(const struct json_rows *out, const void *telemetry)
{
    const struct rest_telemetry *t = telemetry;
    struct responses r = { .by_status = { out->w, out->type->values } };
    operation_counters_each(t->call->base.service->by_operation, put_response, &r);
    if (r.last != NULL) {
        json_end_object(out->w);
    }
}

static const struct json_type responses_type = {
    JSON_MEMBERS({ JSON_FIELD_MAP("responses", each_endpoint, JSON_MAP_OF(&counts_type)),
                   .description = "By endpoint, then by status." }),
};
static const struct json_key requests_keys[] = {
    { JSON_FIELD_BY("rest", responses_type), .description = "HTTP and gRPC responses together." },
    { JSON_CONSTANT("grpc", &responses_type, "{\"responses\":{}}"),
      .description = "Always empty." },
};
static const struct json_key cluster_keys[] = {
    { JSON_FIELD("enabled", struct rest_telemetry, is_cluster),
      .description = "Whether it has more than one node." },
};
static const struct json_key telemetry_keys[] = {
    { JSON_FIELD("id", struct rest_telemetry, name), .description = "The name of this process." },
    { JSON_GROUP("app", app_keys), .description = "The program." },
    { JSON_FIELD_BY("collections", rest_collections_telemetry_type),
      .description = "The collections." },
    { JSON_GROUP("cluster", cluster_keys), .description = "The cluster." },
    { JSON_GROUP("requests", requests_keys), .description = "The responses of this process." },
    { JSON_GROUP(NULL, machine_keys), JSON_IF(struct rest_telemetry, has_details) },
    { JSON_FIELD_BY("quota", rest_quota_telemetry_type), .description = "The quotas of nodes." },
};
const struct json_type qdrant_telemetry_type = { JSON_KEYS(telemetry_keys) };

/* Whoever asks for that may pass the reply on. */
static enum shoal_err warn_of_anonymize(struct rest_call *call)
{
    for (size_t i = 0; call->req != NULL && i < call->req->args_len; i++) {
        const struct http_field *arg = &call->req->args[i];
        if (slice_is(arg->name, "anonymize") && !slice_is(arg->value, "false")) {
            return call_warn(&call->base, "anonymize has no effect: the reply has all names");
        }
    }
    return SHOAL_OK;
}

enum shoal_err rest_get_telemetry(struct rest_call *call)
{
    const struct service *service = call->base.service;
    const struct catalog_map *m = call_map(&call->base);
    TRY_ALLOC(m);
    const bool is_detailed = call->base.options.details_level > 0;
    struct memory_use use;
    enum shoal_err rc = SHOAL_OK;
    const struct rest_telemetry t = { .call = call,
                                      .map = m,
                                      .name = service->config.name,
                                      .version = service->config.version,
                                      .started_s = service->started_s,
                                      .collections_len = count_collections(m),
                                      .is_cluster = m->nodes_len > 1,
                                      .has_details = is_detailed,
                                      .memory = is_detailed && memory_use(&use) ? &use : NULL,
                                      .rc = &rc };
    json_type_write(&call->w, &qdrant_telemetry_type, &t);
    TRY(rc);
    return warn_of_anonymize(call);
}

/* --- metrics ---------------------------------------------------------------------------------- */

static void begin_family(struct buf *out, const char *name, const char *type, const char *help)
{
    (void)buf_printf(out, "# HELP %s %s\n# TYPE %s %s\n", name, help, name, type);
}

/* Names of collections may have any letters. */
static void print_label(struct buf *out, const char *value)
{
    for (; *value != '\0'; value++) {
        if (*value == '\\' || *value == '"') {
            (void)buf_append_char(out, '\\');
        }
        (void)buf_append_char(out, *value);
    }
}

static void print_points(struct rest_call *call, const struct catalog_map *m, struct buf *out)
{
    const uint64_t deadline_ns = clock_mono_ns(call->base.ctx.clock) + COLLECTIONS_WAIT_NS;
    begin_family(out, "collection_points", "gauge", "approximate amount of points per collection");
    for (size_t i = 0; i < m->collections_len; i++) {
        const char *name = m->collections[i]->name;
        struct query_info info;
        struct errbuf why = { 0 };
        if (catalog_is_pending(m->collections[i]) || catalog_is_asleep(m->collections[i])) {
            continue;
        }
        const enum shoal_err rc = gateway_collection_info(
            call->base.gateway, slice_from_str(name), deadline_ns, call->base.arena, &info, &why);
        /* All collections share the deadline, so missing it is no fault of this one. */
        if (clock_mono_ns(call->base.ctx.clock) < deadline_ns ||
            (rc == SHOAL_OK && info.coverage.answered == info.coverage.asked)) {
            health_note_shards(&call->base, name, rc, &info, &why);
        }
        if (rc != SHOAL_OK) {
            continue; /* what does not answer has no number */
        }
        (void)buf_append_str(out, "collection_points{id=\"");
        print_label(out, name);
        (void)buf_printf(out, "\"} %" PRIu64 "\n", info.sum.points);
    }
}

/* One series, up to its value. */
static void print_series(struct buf *out, const char *name, const struct operation *route,
                         unsigned status, const char *collection)
{
    char endpoint[ENDPOINT_MAX];
    print_endpoint(route, endpoint);
    (void)buf_printf(out, "%s{method=\"%s\",endpoint=\"%s\",status=\"%u\"", name, route->method,
                     endpoint, status);
    if (collection != NULL) {
        (void)buf_append_str(out, ",collection=\"");
        print_label(out, collection);
        (void)buf_append_char(out, '"');
    }
    (void)buf_append_str(out, "} ");
}

#define TOTAL "rest_responses_total"
#define MEAN "rest_responses_avg_duration_seconds"

static void print_total(void *arg, const struct operation_count *t)
{
    print_series(arg, TOTAL, t->operation, t->status, NULL);
    (void)buf_printf(arg, "%" PRIu64 "\n", t->count);
}

static void print_mean(void *arg, const struct operation_count *t)
{
    print_series(arg, MEAN, t->operation, t->status, NULL);
    (void)buf_printf(arg, "%.17g\n", (double)t->total_us * 1e-6 / (double)t->count);
}

struct by_collection {
    const struct catalog_map *map;
    struct buf *out;
};

/* What is gone is dropped. */
static bool print_total_of(void *arg, const struct collection_count *t)
{
    const struct by_collection *b = arg;
    if (catalog_map_resolve(b->map, slice_from_str(t->collection)) == NULL) {
        return false;
    }
    print_series(b->out, TOTAL, t->operation, t->status, t->collection);
    (void)buf_printf(b->out, "%" PRIu64 "\n", t->count);
    return true;
}

static bool print_mean_of(void *arg, const struct collection_count *t)
{
    const struct by_collection *b = arg;
    print_series(b->out, MEAN, t->operation, t->status, t->collection);
    (void)buf_printf(b->out, "%.17g\n", (double)t->total_us * 1e-6 / (double)t->count);
    return true;
}

static void print_responses(struct rest_call *call, const struct catalog_map *m, struct buf *out)
{
    struct by_collection b = { .map = m, .out = out };
    const bool by_collection = call->base.options.per_collection;
    begin_family(out, TOTAL, "counter", "total number of responses");
    if (by_collection) {
        collection_counters_each(call->base.service->by_collection, print_total_of, &b);
    } else {
        operation_counters_each(call->base.service->by_operation, print_total, out);
    }
    begin_family(out, MEAN, "gauge", "average response duration");
    if (by_collection) {
        collection_counters_each(call->base.service->by_collection, print_mean_of, &b);
    } else {
        operation_counters_each(call->base.service->by_operation, print_mean, out);
    }
}

enum shoal_err rest_print_known_metrics(struct rest_call *call, struct buf *out)
{
    struct catalog_map *m = gateway_map(call->base.gateway);
    begin_family(out, "app_info", "gauge", "information about the server");
    (void)buf_printf(out, "app_info{name=\"shoal\",version=\"%s\"} 1\n",
                     call->base.service->config.version);
    begin_family(out, "collections_total", "gauge", "number of collections");
    (void)buf_printf(out, "collections_total %zu\n", count_collections(m));
    begin_family(out, "cluster_enabled", "gauge", "is cluster support enabled");
    (void)buf_printf(out, "cluster_enabled %d\n", m->nodes_len > 1);
    print_points(call, m, out);
    print_responses(call, m, out);
    catalog_map_unref(m);
    return out->failed;
}
