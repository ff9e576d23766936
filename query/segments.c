#include "query/segments.h"

#include "base/json/json.h"
#include "query/fanout.h"

static enum shoal_err keep(const struct query_context *ctx, const struct fanout *f,
                           struct query_segments *out)
{
    for (size_t s = 0; s < f->len; s++) {
        const struct shard_answer *r = &f->calls[s].result;
        const size_t len = r->rc == SHOAL_OK ? r->len : 0;
        struct shard_segment *list = arena_array(ctx->arena, len, sizeof(*list));
        if (list == NULL) {
            return SHOAL_ENOMEM;
        }
        if (len > 0) {
            memcpy(list, r->segments, len * sizeof(*list));
        }
        out[s] = (struct query_segments){ .shard = f->collection->shards[s].id,
                                          .list = list,
                                          .len = len };
    }
    return SHOAL_OK;
}

enum shoal_err query_segments(const struct collection *c, const struct query_context *ctx,
                              struct query_segments **out, struct errbuf *why)
{
    const struct shard_request request = { .kind = SHARD_SEGMENTS,
                                           .deadline_ns = ctx->deadline_ns,
                                           .trace_id = ctx->trace_id };
    struct fanout f;
    *out = NULL;
    enum shoal_err rc = fanout_init(&f, c, ctx);
    if (rc != SHOAL_OK) {
        return rc;
    }
    fanout_run_same(&f, &request);
    struct query_segments *list = arena_array(ctx->arena, f.len, sizeof(*list));
    rc = list == NULL ? SHOAL_ENOMEM : keep(ctx, &f, list);
    if (rc != SHOAL_OK) {
        goto done;
    }
    size_t answered = 0;
    for (size_t s = 0; s < f.len; s++) {
        answered += list[s].len > 0;
    }
    rc = answered == 0 ? fanout_first_error(&f, why) : SHOAL_OK;
    *out = rc == SHOAL_OK ? list : NULL;
done:
    fanout_release(&f);
    return rc;
}

/* --- JSON ------------------------------------------------------------------------------------- */

enum shoal_err shard_segments_print(const struct shard_segment *list, size_t len, struct buf *out)
{
    struct json_writer w;
    json_writer_init(&w, out);
    json_begin_array(&w);
    for (size_t i = 0; i < len; i++) {
        json_begin_array(&w);
        json_put_u64(&w, list[i].id);
        json_put_u64(&w, list[i].points);
        json_put_u64(&w, (uint64_t)list[i].task);
        json_put_bool(&w, list[i].running);
        json_end_array(&w);
    }
    json_end_array(&w);
    return out->failed;
}

static bool parse_one(struct json_value v, struct shard_segment *out)
{
    struct json_value member[4];
    uint64_t task = 0;
    size_t n = 0;
    if (json_kind(v) != JSON_ARRAY || json_len(v) != 4) {
        return false;
    }
    for (struct json_iter it = json_iter(v); json_next(&it, NULL, &member[n]);) {
        n++;
        if (n == 4) {
            break;
        }
    }
    if (!json_u64(member[0], &out->id) || !json_u64(member[1], &out->points) ||
        !json_u64(member[2], &task) || task >= SHARD_TASKS_LEN ||
        !json_bool(member[3], &out->running)) {
        return false;
    }
    out->task = (enum shard_task)task;
    return true;
}

static enum shoal_err parse_list(struct json_value root, struct arena *arena,
                                 const struct shard_segment **out, size_t *len)
{
    struct json_value v;
    if (json_kind(root) != JSON_ARRAY) {
        return SHOAL_EPROTO;
    }
    struct shard_segment *list = arena_array(arena, json_len(root), sizeof(*list));
    if (list == NULL) {
        return SHOAL_ENOMEM;
    }
    size_t n = 0;
    for (struct json_iter it = json_iter(root); json_next(&it, NULL, &v); n++) {
        if (!parse_one(v, &list[n])) {
            return SHOAL_EPROTO;
        }
    }
    *out = list;
    *len = n;
    return SHOAL_OK;
}

enum shoal_err shard_segments_parse(struct slice json, struct arena *arena,
                                    const struct shard_segment **out, size_t *len,
                                    struct errbuf *why)
{
    struct json_doc *doc = NULL;
    *out = NULL;
    *len = 0;
    enum shoal_err rc = json_parse(json, &doc, why);
    rc = rc == SHOAL_OK ? parse_list(json_root(doc), arena, out, len) : rc;
    json_free(doc);
    return rc == SHOAL_EPROTO || rc == SHOAL_EPARSE
               ? err_set(why, SHOAL_EPROTO, "a shard's list of segments is malformed")
               : rc;
}
