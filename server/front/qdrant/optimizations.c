/* GET /collections/{c}/optimizations: which segments the builders work on, which wait for it, and
 * which are as they should be. The rows that grow are told as a segment, too.
 *
 * No history is kept: "completed" is empty where it is asked for. How much was built is in the
 * metrics. */
#include "base/json/json_view.h"
#include "base/scan.h"
#include "base/scope.h"
#include "query/segments.h"
#include "server/front/http/call.h"
#include "server/front/http/routes.h"
#include "server/front/qdrant/schemas.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>

struct optimizations {
    const struct query_segments *shards;
    size_t shards_len;
    bool with_queued, with_idle, with_completed;
    uint64_t queued_tasks, queued_segments, queued_points, idle_segments;
};

static enum shoal_err take_names(struct rest_call *call, struct optimizations *out)
{
    struct slice rest = call->base.options.with;
    while (rest.len > 0) {
        const struct slice name = line_strip(line_take(&rest, ','), " ");
        if (slice_is(name, "queued")) {
            out->with_queued = true;
        } else if (slice_is(name, "idle_segments")) {
            out->with_idle = true;
        } else if (slice_is(name, "completed")) {
            out->with_completed = true;
        } else {
            return err_refuse(&call->base.why, "query argument with: queued, completed and "
                                               "idle_segments are known, with commas between");
        }
    }
    return SHOAL_OK;
}

/* --- segments --------------------------------------------------------------------------------- */

/* Segments of one shard that follow each other: one, or those of a task. */
struct shown_segments {
    uint64_t shard;
    const struct shard_segment *first;
    size_t len;
    unsigned optimizer; /* of a task: an index of optimizer_type's words */
    bool is_running;
};

/* These stand in the order of enum shard_task, from SHARD_TASK_SEAL on. */
static const struct json_type optimizer_type = { JSON_WORD_TYPE(
    JSON_NAMES("indexing", "merge", "config_mismatch")) };
static_assert(SHARD_TASK_SEAL + 3 == SHARD_TASKS_LEN, "each task has a word");

/* The same one for as long as there is the segment. */
static void write_uuid(struct json_writer *w, const void *run)
{
    const struct shown_segments *r = run;
    char text[40];
    (void)snprintf(text, sizeof(text), "%08" PRIx32 "-0000-8000-8000-%012" PRIx64,
                   (uint32_t)r->shard, r->first->id & 0xffffffffffffu);
    json_put_str(w, text);
}

static const struct json_type points_type = {
    JSON_MEMBERS({ JSON_FIELD("points_count", struct shard_segment, points),
                   .description = "The number of its points." }),
};
static const struct json_key segment_keys[] = {
    { JSON_COMPUTED("uuid", &json_slice_type, write_uuid),
      .description = "It stays the same while the segment exists." },
    { JSON_FIELD_POINTER(NULL, struct shown_segments, first, points_type) },
};
static const struct json_type segment_type = { .name = "Segment", JSON_KEYS(segment_keys) };

static void each_segment(const struct json_rows *out, const void *run)
{
    const struct shown_segments *r = run;
    for (size_t i = 0; i < r->len; i++) {
        json_row(out, &(struct shown_segments){ .shard = r->shard, .first = r->first + i });
    }
}

static const struct json_key progress_keys[] = {
    { JSON_FIELD_DESCRIBED("name", struct shown_segments, optimizer, &optimizer_type,
                           &json_slice_type),
      .description = "The same as `optimizer`." },
};
static const struct json_key running_keys[] = {
    { JSON_COMPUTED("uuid", &json_slice_type, write_uuid),
      .description = "The UUID of its first segment, while it runs." },
    { JSON_CONSTANT("status", JSON_ENUM("optimizing"), "\"optimizing\""),
      .description = "Only a running task has it." },
    { JSON_GROUP("progress", progress_keys), .description = "Only a running task has it." },
};
static const struct json_key task_keys[] = {
    { JSON_FIELD_AS("optimizer", struct shown_segments, optimizer, optimizer_type),
      .description = "The task seals new points, merges segments, or rebuilds an index." },
    { JSON_GROUP(NULL, running_keys), JSON_IF(struct shown_segments, is_running) },
    { JSON_FIELD_ROWS("segments", each_segment, &segment_type),
      .description = "The segments that it works on." },
};
static const struct json_type task_type = { .name = "Optimization", JSON_KEYS(task_keys) };

/* --- the whole -------------------------------------------------------------------------------- */

enum run_state { RUN_IDLE, RUN_QUEUED, RUN_RUNNING };

static enum run_state state_of(const struct shard_segment *s)
{
    if (s->task == SHARD_TASK_NONE) {
        return RUN_IDLE;
    }
    return s->running ? RUN_RUNNING : RUN_QUEUED;
}

/* Segments that are merged become one; each other task has a segment of its own. */
static bool joins_last(const struct query_segments *q, size_t i)
{
    return i > 0 && q->list[i].task == SHARD_TASK_MERGE && q->list[i - 1].task == SHARD_TASK_MERGE;
}

static void each_run(const struct json_rows *out, const struct optimizations *o,
                     enum run_state state)
{
    for (const struct query_segments *q = o->shards; q < o->shards + o->shards_len; q++) {
        for (size_t i = 0; i < q->len;) {
            const struct shard_segment *s = &q->list[i];
            struct shown_segments run = { q->shard, s, 1, s->task - SHARD_TASK_SEAL, s->running };
            for (i++; i < q->len && joins_last(q, i); i++) {
                run.len++;
            }
            if (state_of(s) == state) {
                json_row(out, &run);
            }
        }
    }
}

static void each_running(const struct json_rows *out, const void *optimizations)
{
    each_run(out, optimizations, RUN_RUNNING);
}

static void each_queued(const struct json_rows *out, const void *optimizations)
{
    each_run(out, optimizations, RUN_QUEUED);
}

static void each_idle(const struct json_rows *out, const void *optimizations)
{
    each_run(out, optimizations, RUN_IDLE);
}

static void sum_up(struct optimizations *o)
{
    for (const struct query_segments *q = o->shards; q < o->shards + o->shards_len; q++) {
        for (size_t i = 0; i < q->len; i++) {
            const bool waits = state_of(&q->list[i]) == RUN_QUEUED;
            o->queued_tasks += waits && !joins_last(q, i);
            o->queued_segments += waits;
            o->queued_points += waits ? q->list[i].points : 0;
            o->idle_segments += state_of(&q->list[i]) == RUN_IDLE;
        }
    }
}

static const struct json_key summary_keys[] = {
    { JSON_FIELD("queued_optimizations", struct optimizations, queued_tasks),
      .description = "The number of queued tasks." },
    { JSON_FIELD("queued_segments", struct optimizations, queued_segments),
      .description = "The segments of those tasks." },
    { JSON_FIELD("queued_points", struct optimizations, queued_points),
      .description = "The points in those segments." },
    { JSON_FIELD("idle_segments", struct optimizations, idle_segments),
      .description = "Segments that need no work." },
};
static const struct json_key keys[] = {
    { JSON_GROUP("summary", summary_keys), .description = "Counts of the queued work." },
    { JSON_FIELD_ROWS("running", each_running, &task_type),
      .description = "The tasks that run now." },
    { JSON_FIELD_ROWS("queued", each_queued, &task_type),
      JSON_IF(struct optimizations, with_queued),
      .description = "The queued tasks, if `with` asks for them." },
    { JSON_CONSTANT("completed", JSON_ARRAY_OF(&task_type), "[]"),
      JSON_IF(struct optimizations, with_completed),
      .description = "Always empty: no history is kept." },
    { JSON_FIELD_ROWS("idle_segments", each_idle, &segment_type),
      JSON_IF(struct optimizations, with_idle),
      .description = "The segments that need no work, if `with` asks for them." },
};
const struct json_type qdrant_optimizations_type = { JSON_KEYS(keys) };

enum shoal_err rest_get_optimizations(struct rest_call *call)
{
    struct optimizations o = { .shards = NULL };
    struct collection *c = NULL;
    struct query_segments *shards = NULL;
    TRY(take_names(call, &o));
    TRY(call_collection(&call->base, &c));
    TRY(query_segments(c, &call->base.ctx, &shards, &call->base.why));
    o.shards = shards;
    o.shards_len = c->shards_len;
    sum_up(&o);
    return rest_answer(call, &qdrant_optimizations_type, &o);
}
