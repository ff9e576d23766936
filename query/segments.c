#include "query/segments.h"

#include "base/array.h"
#include "base/json/json_literal.h"
#include "query/fanout.h"

enum shoal_err query_segments(const struct collection *c, const struct query_context *ctx,
                              struct query_segments **out, struct errbuf *why)
{
    const struct shard_request request = { .kind = SHARD_SEGMENTS,
                                           .deadline_ns = ctx->deadline_ns,
                                           .trace_id = ctx->trace_id };
    *out = NULL;
    SCOPED(fanout_release) struct fanout f = { 0 };
    TRY(fanout_ask_all(&f, c, ctx, &request));
    struct query_segments *all = arena_array(ctx->arena, f.len, sizeof(*all));
    size_t answered = 0;
    TRY_ALLOC(all);
    for (size_t s = 0; s < f.len; s++) {
        const struct shard_answer *r = &f.calls[s].result;
        all[s].shard = c->shards[s].id;
        TRY(ARRAY_SPLICE(ctx->arena, all[s].list, all[s].len, NULL, 0, r->segments,
                         r->rc == SHOAL_OK ? r->len : 0));
        answered += all[s].len > 0;
    }
    TRY(answered == 0 ? fanout_first_error(&f, why) : SHOAL_OK);
    *out = all;
    return SHOAL_OK;
}

/* --- JSON ------------------------------------------------------------------------------------- */

static void write_segment(struct json_writer *w, const void *value)
{
    const struct shard_segment *s = value;
    JSON_ADD(w, KV_ARRAY(NULL, KV(NULL, s->id), KV(NULL, s->points), KV(NULL, (uint64_t)s->task),
                         KV(NULL, s->running)));
}

static enum shoal_err read_segment(struct json_reader *r, const struct json_key *key,
                                   struct json_value v, void *value)
{
    struct shard_segment *out = value;
    struct json_value member[4];
    uint64_t task = 0;
    (void)key;
    if (json_kind(v) != JSON_ARRAY || json_len(v) != 4) {
        return json_wrong(r, v, "an array of four");
    }
    struct json_iter it = json_iter(v);
    for (size_t i = 0; i < 4; i++) {
        (void)json_next(&it, NULL, &member[i]);
    }
    if (!json_u64(member[0], &out->id) || !json_u64(member[1], &out->points) ||
        !json_u64(member[2], &task) || task >= SHARD_TASKS_LEN ||
        !json_bool(member[3], &out->running)) {
        return json_wrong(r, v, "a segment");
    }
    out->task = (enum shard_task)task;
    return SHOAL_OK;
}

static const struct json_type segment_type = { .size = sizeof(struct shard_segment),
                                               .write = write_segment,
                                               .read = read_segment };
static const struct json_key segments_key = { JSON_FIELD_LIST(NULL, struct shard_answer, segments,
                                                              len, segment_type) };
const struct json_type shard_segments_type = { JSON_BARE_TYPE(struct shard_answer, segments_key) };
