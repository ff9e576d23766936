#include "base/array.h"
#include "base/patience.h"
#include "query/fanout.h"
#include "query/query.h"

#include <inttypes.h>
#include <stdio.h>

static void add_indexes(struct shard_indexes *sum, const struct shard_indexes *one)
{
    sum->graph_vectors += one->graph_vectors;
    sum->lists_vectors += one->lists_vectors;
    sum->scanned_vectors += one->scanned_vectors;
    sum->tried_vectors += one->tried_vectors;
    sum->tried_graph_ns += one->tried_graph_ns;
    sum->tried_lists_ns += one->tried_lists_ns;
}

static void add(struct shard_info *sum, const struct shard_info *one)
{
    if (one->trouble[0] != '\0' && (one->status > sum->status || sum->trouble[0] == '\0')) {
        memcpy(sum->trouble, one->trouble, sizeof(sum->trouble));
    }
    sum->status = one->status > sum->status ? one->status : sum->status;
    sum->points += one->points;
    sum->indexed += one->indexed;
    sum->segments += one->segments;
    sum->growing_rows += one->growing_rows;
    sum->dead_rows += one->dead_rows;
    sum->disk_bytes += one->disk_bytes;
    sum->vector_bytes += one->vector_bytes;
    sum->payload_bytes += one->payload_bytes;
    add_indexes(&sum->indexes, &one->indexes);
    sum->pending_rows += one->pending_rows;
    sum->pending_segments += one->pending_segments;
    sum->pending_indexes += one->pending_indexes;
    sum->pending_ops += one->pending_ops;
    sum->paced_ms += one->paced_ms;
    sum->revision = one->revision < sum->revision ? one->revision : sum->revision;
    if (one->applied_index > sum->applied_index) {
        sum->applied_index = one->applied_index;
    }
}

static struct shard_field *find_field(const struct query_info *info, struct slice name)
{
    for (size_t i = 0; i < info->fields_len; i++) {
        if (slice_equal(info->fields[i].name, name)) {
            return &info->fields[i];
        }
    }
    return NULL;
}

/* The first shard to name a field says what it is: all have it from the same operation. */
static enum shoal_err add_fields(struct query_info *info, const struct shard_answer *r,
                                 struct arena *arena)
{
    if (ARRAY_RESERVE(arena, info->fields, info->fields_len, NULL, r->fields_len) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < r->fields_len; i++) {
        const struct shard_field *one = &r->fields[i];
        struct shard_field *known = find_field(info, one->name);
        if (known != NULL) {
            known->points += one->points;
            continue;
        }
        const char *name = arena_strndup(arena, one->name.data, one->name.len);
        const char *schema = arena_strndup(arena, one->schema.data, one->schema.len);
        const char *type = arena_strndup(arena, one->type, strlen(one->type));
        if (name == NULL || schema == NULL || type == NULL) {
            return SHOAL_ENOMEM;
        }
        info->fields[info->fields_len++] = (struct shard_field){
            .name = slice_make(name, one->name.len),
            .schema = slice_make(schema, one->schema.len),
            .type = type,
            .points = one->points,
        };
    }
    return SHOAL_OK;
}

enum shoal_err query_info(const struct collection *c, const struct query_context *ctx,
                          struct query_info *out, struct errbuf *why)
{
    *out = (struct query_info){ 0 };
    const struct shard_request request = { .kind = SHARD_INFO,
                                           .deadline_ns = ctx->deadline_ns,
                                           .trace_id = ctx->trace_id };
    struct query_shard_info *shards = arena_array(ctx->arena, c->shards_len, sizeof(*shards));
    if (shards == NULL) {
        return SHOAL_ENOMEM;
    }
    SCOPED(fanout_release) struct fanout f = { 0 };
    TRY(fanout_ask_all(&f, c, ctx, &request));
    out->shards = shards;
    coverage_begin(&out->coverage, c);
    out->sum.revision = UINT64_MAX;
    size_t worst = f.len; /* of those without an answer */
    for (size_t s = 0; s < f.len; s++) {
        const struct shard_answer *r = &f.calls[s].result;
        shards[s] = (struct query_shard_info){ .id = c->shards[s].id,
                                               .answered = r->rc == SHOAL_OK };
        if (r->rc == SHOAL_OK) {
            shards[s].info = r->info;
            add(&out->sum, &r->info);
            if (add_fields(out, r, ctx->arena) != SHOAL_OK) {
                return SHOAL_ENOMEM;
            }
            continue;
        }
        coverage_lose(&out->coverage, s);
        shards[s].info.status = patience_helps((int)r->rc) ? SHARD_GREEN : SHARD_RED;
        if (worst == f.len || shards[s].info.status > shards[worst].info.status) {
            worst = s;
        }
    }
    coverage_end(&out->coverage, c);
    if (worst == f.len || out->sum.status == SHARD_RED) {
        return SHOAL_OK;
    }
    out->sum.status = SHARD_RED;
    snprintf(out->sum.trouble, sizeof(out->sum.trouble), "shard %zu: %.200s", worst,
             fanout_reason(&f, worst));
    if (out->coverage.answered > 0) {
        return SHOAL_OK;
    }
    /* A part of a collection does not know the numbers of its shards. */
    return c->whole != NULL ? fanout_error(&f, worst, why)
                            : err_set(why, fanout_error(&f, worst, NULL), "shard %zu: %s", worst,
                                      fanout_reason(&f, worst));
}

/* --- maintenance ------------------------------------------------------------------------------ */

enum shoal_err query_maintain(const struct collection *c, const struct query_context *ctx,
                              enum query_maintenance what, struct errbuf *why)
{
    const struct shard_request request = { .kind = what == QUERY_OPTIMIZE ? SHARD_OPTIMIZE
                                                                          : SHARD_VERIFY,
                                           .deadline_ns = ctx->deadline_ns,
                                           .trace_id = ctx->trace_id };
    SCOPED(fanout_release) struct fanout f = { 0 };
    TRY(fanout_ask_all(&f, c, ctx, &request));
    for (size_t s = 0; s < f.len; s++) {
        const struct shard_answer *r = &f.calls[s].result;
        if (r->rc != SHOAL_OK) {
            return err_set(why, r->rc, "shard %" PRIu64 ": %s", c->shards[s].id,
                           fanout_reason(&f, s));
        }
    }
    return SHOAL_OK;
}
