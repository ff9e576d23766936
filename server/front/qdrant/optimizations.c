/* GET /collections/{c}/optimizations: which segments the builders work on, which wait for it, and
 * which are as they should be. The rows that grow are told as a segment, too.
 *
 * No history is kept: "completed" is empty where it is asked for. How much was built is in the
 * metrics. */
#include "query/segments.h"
#include "server/front/http/call.h"
#include "server/front/http/routes.h"

#include <inttypes.h>
#include <stdio.h>

/* In the words of the Qdrant API. */
static const char *const optimizers[SHARD_TASKS_LEN] = {
    [SHARD_TASK_SEAL] = "indexing",
    [SHARD_TASK_MERGE] = "merge",
    [SHARD_TASK_REBUILD] = "config_mismatch",
};

struct segment_lists {
    const struct query_segments *shards;
    size_t len;
};

/* What is asked for beside the rest. */
struct optional_lists {
    bool queued, idle, completed;
};

static struct slice without_spaces(struct slice s)
{
    while (s.len > 0 && s.data[0] == ' ') {
        s = slice_make(s.data + 1, s.len - 1);
    }
    while (s.len > 0 && s.data[s.len - 1] == ' ') {
        s.len--;
    }
    return s;
}

static enum shoal_err take_names(struct rest_call *call, struct optional_lists *out)
{
    struct slice rest = call->base.options.with;
    *out = (struct optional_lists){ .queued = false };
    while (rest.len > 0) {
        const char *comma = memchr(rest.data, ',', rest.len);
        const size_t len = comma == NULL ? rest.len : (size_t)(comma - rest.data);
        const struct slice name = without_spaces(slice_make(rest.data, len));
        if (slice_is(name, "queued")) {
            out->queued = true;
        } else if (slice_is(name, "idle_segments")) {
            out->idle = true;
        } else if (slice_is(name, "completed")) {
            out->completed = true;
        } else {
            return err_refuse(&call->base.why, "query argument with: queued, completed and "
                                               "idle_segments are known, with commas between");
        }
        rest = comma == NULL ? slice_make(NULL, 0) : slice_make(comma + 1, rest.len - len - 1);
    }
    return SHOAL_OK;
}

/* --- segments --------------------------------------------------------------------------------- */

/* The same one for as long as there is the segment. */
static void put_uuid(struct json_writer *w, uint64_t shard, uint64_t segment)
{
    char text[40];
    (void)snprintf(text, sizeof(text), "%08" PRIx32 "-0000-8000-8000-%012" PRIx64, (uint32_t)shard,
                   segment & 0xffffffffffffu);
    json_member_str(w, "uuid", text);
}

static void put_segment(struct json_writer *w, uint64_t shard, const struct shard_segment *s)
{
    json_begin_object(w);
    put_uuid(w, shard, s->id);
    json_member_u64(w, "points_count", s->points);
    json_end_object(w);
}

/* Segments that are merged become one; each other task has a segment of its own. */
static size_t task_len(const struct query_segments *q, size_t first)
{
    const struct shard_segment *s = &q->list[first];
    size_t len = 1;
    while (s->task == SHARD_TASK_MERGE && first + len < q->len &&
           q->list[first + len].task == SHARD_TASK_MERGE) {
        len++;
    }
    return len;
}

static void put_task(struct json_writer *w, const struct query_segments *q, size_t first,
                     size_t len)
{
    const struct shard_segment *s = &q->list[first];
    json_begin_object(w);
    json_member_str(w, "optimizer", optimizers[s->task]);
    if (s->running) {
        put_uuid(w, q->shard, s->id);
        json_member_str(w, "status", "optimizing");
        json_key(w, "progress");
        json_begin_object(w);
        json_member_str(w, "name", optimizers[s->task]);
        json_end_object(w);
    }
    json_key(w, "segments");
    json_begin_array(w);
    for (size_t i = first; i < first + len; i++) {
        put_segment(w, q->shard, &q->list[i]);
    }
    json_end_array(w);
    json_end_object(w);
}

static void put_tasks(struct json_writer *w, const struct segment_lists *t, const char *key,
                      bool running)
{
    json_key(w, key);
    json_begin_array(w);
    for (size_t s = 0; s < t->len; s++) {
        const struct query_segments *q = &t->shards[s];
        for (size_t i = 0, len = 0; i < q->len; i += len) {
            len = task_len(q, i);
            if (q->list[i].task != SHARD_TASK_NONE && q->list[i].running == running) {
                put_task(w, q, i, len);
            }
        }
    }
    json_end_array(w);
}

static void put_idle(struct json_writer *w, const struct segment_lists *t)
{
    json_key(w, "idle_segments");
    json_begin_array(w);
    for (size_t s = 0; s < t->len; s++) {
        for (size_t i = 0; i < t->shards[s].len; i++) {
            if (t->shards[s].list[i].task == SHARD_TASK_NONE) {
                put_segment(w, t->shards[s].shard, &t->shards[s].list[i]);
            }
        }
    }
    json_end_array(w);
}

/* --- the whole -------------------------------------------------------------------------------- */

static void put_summary(struct json_writer *w, const struct segment_lists *t)
{
    uint64_t tasks = 0;
    uint64_t segments = 0;
    uint64_t points = 0;
    uint64_t idle = 0;
    for (size_t s = 0; s < t->len; s++) {
        const struct query_segments *q = &t->shards[s];
        for (size_t i = 0; i < q->len; i++) {
            const struct shard_segment *one = &q->list[i];
            const bool waits = one->task != SHARD_TASK_NONE && !one->running;
            const bool begins = one->task != SHARD_TASK_MERGE || i == 0 ||
                                q->list[i - 1].task != SHARD_TASK_MERGE;
            tasks += waits && begins;
            segments += waits;
            points += waits ? one->points : 0;
            idle += one->task == SHARD_TASK_NONE;
        }
    }
    const struct {
        const char *key;
        uint64_t n;
    } counts[] = { { "queued_optimizations", tasks },
                   { "queued_segments", segments },
                   { "queued_points", points },
                   { "idle_segments", idle } };
    json_key(w, "summary");
    json_begin_object(w);
    for (size_t i = 0; i < sizeof(counts) / sizeof(counts[0]); i++) {
        json_member_u64(w, counts[i].key, counts[i].n);
    }
    json_end_object(w);
}

enum shoal_err rest_get_optimizations(struct rest_call *call)
{
    struct json_writer *w = &call->w;
    struct query_segments *shards = NULL;
    struct optional_lists wanted;
    enum shoal_err rc = take_names(call, &wanted);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = call_collection(&call->base, &call->base.collection);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = query_segments(call->base.collection, &call->base.ctx, &shards, &call->base.why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const struct segment_lists t = { .shards = shards, .len = call->base.collection->shards_len };
    json_begin_object(w);
    put_summary(w, &t);
    put_tasks(w, &t, "running", true);
    if (wanted.queued) {
        put_tasks(w, &t, "queued", false);
    }
    if (wanted.completed) {
        json_key(w, "completed");
        json_begin_array(w);
        json_end_array(w);
    }
    if (wanted.idle) {
        put_idle(w, &t);
    }
    json_end_object(w);
    return SHOAL_OK;
}
