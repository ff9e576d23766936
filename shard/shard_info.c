/* What a shard says of itself: its size, its status, and what its builder has to do. */
#include "shard/shard_private.h"

#include <stdio.h>

static void count_indexes(const struct segment_manifest *m, struct shard_indexes *out)
{
    for (uint32_t i = 0; i < m->spaces_len; i++) {
        const struct segment_space *space = &m->spaces[i];
        const bool scanned = segment_space_is_plain(space) || space->index.kind == INDEX_FLAT;
        const bool lists = space->index.kind == INDEX_IVF_FLAT;
        *(scanned ? &out->scanned_vectors
          : lists ? &out->lists_vectors
                  : &out->graph_vectors) += space->rows;
        if (space->graph_us > 0) {
            out->tried_vectors += space->rows;
            out->tried_graph_ns += (uint64_t)((double)space->graph_us * 1e3 * space->rows);
            out->tried_lists_ns += (uint64_t)((double)space->lists_us * 1e3 * space->rows);
        }
    }
}

/* Whether an index is wanted and there in any space. Few vectors need no more than a scan. */
static bool is_indexed(const struct segment_view *v, const struct shard_options *options)
{
    const struct segment_manifest *m = segment_info(v->segment);
    bool indexed = false;
    for (uint32_t i = 0; i < m->spaces_len && !indexed; i++) {
        const struct segment_space *space = &m->spaces[i];
        const struct space_options o = build_space_options(options, v, 1, space->number);
        indexed = space->kind == VECTOR_SPARSE ||
                  (o.index == INDEX_FLAT
                       ? o.tenant_m != 0
                       : segment_space_is_plain(space) || space->index.kind != INDEX_FLAT);
    }
    return indexed;
}

static void count_segments(const struct generation *g, const struct shard_options *options,
                           struct shard_info *out)
{
    out->segments = g->segments_len;
    out->disk_bytes += word_parts_bytes(&g->words, true);
    for (size_t i = 0; i < g->segments_len; i++) {
        const struct segment_view *v = &g->segments[i];
        out->indexed += is_indexed(v, options) ? v->live : 0;
        out->dead_rows += segment_info(v->segment)->rows - v->live;
        out->disk_bytes += segment_bytes(v->segment);
        count_indexes(segment_info(v->segment), &out->indexes);
    }
}

/* A lack of memory leaves a zero: it is told for people and for limits that are about. */
static uint64_t payload_bytes(struct shard *s)
{
    struct store_txn *txn = NULL;
    uint64_t bytes = 0;
    if (store_read_begin(state_store(s->state), &txn, NULL) == SHOAL_OK) {
        (void)state_payload_bytes(s->state, txn, &bytes);
        store_read_end(txn);
    }
    return bytes;
}

/* What stopped the log has told its text already when it came from applying. */
static void tell_trouble(struct shard *s, struct shard_info *out)
{
    struct rlog_status status = { .stopped = SHOAL_OK };
    if (s->rlog != NULL) {
        rlog_status(s->rlog, &status);
    }
    out->pending_ops = status.last_index > out->applied_index
                           ? status.last_index - out->applied_index
                           : 0;
    const bool known = health_is_red(&s->health, out->trouble);
    out->paced_ms = pacer_held_ns(&s->pacer) / 1000000u;
    if (!known && status.stopped != SHOAL_OK) {
        (void)snprintf(out->trouble, sizeof(out->trouble), "the log has stopped: %s",
                       err_text(status.stopped));
    }
    if (known || status.stopped != SHOAL_OK) {
        out->status = SHARD_RED;
    }
}

/* --- what there is to build ------------------------------------------------------------------- */

static enum shard_status status_of(const struct builder_report *r)
{
    const bool has_work = r->plans[BUILDER_SEALS].kind != BUILD_NOTHING ||
                          r->plans[BUILDER_MERGES].kind != BUILD_NOTHING ||
                          r->plans[BUILDER_BEHIND].kind != BUILD_NOTHING;
    if (r->goes_on) {
        return SHARD_YELLOW;
    }
    return has_work ? SHARD_GREY : SHARD_GREEN;
}

/* `options`: those in force. */
static void report_of(struct shard *s, const struct generation *g, struct shard_options *options,
                      struct builder_report *out)
{
    shard__options(s, options);
    build_options_fit(options, g);
    *out = (struct builder_report){ .goes_on = false };
    if (s->sealed == NULL) {
        builder_report(&s->builder, g, options, out);
    }
}

static void tell_work(struct shard *s, const struct generation *g, struct shard_info *out)
{
    struct shard_options options;
    struct builder_report r;
    report_of(s, g, &options, &r);
    out->status = status_of(&r);
    out->pending_rows = r.plans[BUILDER_SEALS].kind != BUILD_NOTHING ? g->growing_live : 0;
    out->pending_segments = r.plans[BUILDER_MERGES].len + r.plans[BUILDER_BEHIND].len;
    for (size_t i = 0; i < g->segments_len; i++) {
        out->pending_indexes += build_fit_of(g, i, &options) != BUILD_FITS;
    }
    (void)snprintf(out->trouble, sizeof(out->trouble), "%s", r.trouble);
    word_upkeep_report(s, out);
    struct errbuf why = { 0 };
    if (g->filling != 0 && job_last_error(&s->filler, &why) != SHOAL_OK) {
        (void)snprintf(out->trouble, sizeof(out->trouble), "filling an index: %.200s", why.text);
        out->status = SHARD_GREY;
    } else if (g->filling != 0) {
        out->status = SHARD_YELLOW;
    }
}

static enum shard_task task_of(const struct generation *g, size_t segment, bool is_next,
                               size_t merge_len, const struct shard_options *options)
{
    if (is_next && merge_len > 1) {
        return SHARD_TASK_MERGE;
    }
    return is_next || build_fit_of(g, segment, options) != BUILD_FITS ? SHARD_TASK_REBUILD
                                                                      : SHARD_TASK_NONE;
}

static bool replaces(const struct build_plan *plan, size_t segment)
{
    return segment >= plan->first && segment - plan->first < plan->len;
}

enum shoal_err shard_segments(struct shard *s, struct arena *arena, struct shard_segment **out,
                              size_t *len)
{
    struct shard_options options;
    struct builder_report r;
    struct generation *g = shard__enter(s);
    struct shard_segment *list = arena_array(arena, g->segments_len + 1, sizeof(*list));
    *out = list;
    *len = list == NULL ? 0 : g->segments_len + 1;
    if (list == NULL) {
        shard__leave(s, g);
        return SHOAL_ENOMEM;
    }
    report_of(s, g, &options, &r);
    const bool seals = r.plans[BUILDER_SEALS].kind != BUILD_NOTHING;
    list[0] = (struct shard_segment){ .points = g->growing_live,
                                      .task = seals ? SHARD_TASK_SEAL : SHARD_TASK_NONE,
                                      .running = r.building[BUILDER_SEALS] };
    for (size_t i = 0; i < g->segments_len; i++) {
        const int lane = replaces(&r.plans[BUILDER_BEHIND], i) ? BUILDER_BEHIND : BUILDER_MERGES;
        const bool is_next = replaces(&r.plans[lane], i);
        list[i + 1] = (struct shard_segment){
            .id = segment_info(g->segments[i].segment)->id,
            .points = g->segments[i].live,
            .task = task_of(g, i, is_next, r.plans[lane].len, &options),
            .running = is_next && r.building[lane],
        };
    }
    shard__leave(s, g);
    return SHOAL_OK;
}

void shard__tell_metrics(struct shard *s)
{
    struct shard_info info = { .status = SHARD_GREEN };
    struct generation *g = shard__pin(s);
    tell_work(s, g, &info);
    generation_unref(g);
    const bool is_red = health_is_red(&s->health, NULL) || atomic_load(&s->is_outvoted);
    metric_set(s->metrics.status, is_red ? SHARD_RED : info.status);
    metric_set(s->metrics.pending_rows, (double)info.pending_rows);
    metric_set(s->metrics.pending_segments, (double)info.pending_segments);
}

/* --- all of it -------------------------------------------------------------------------------- */

/* Over ten minutes at least: a few reads just after the opening are no load. */
static uint64_t reads_per_hour(const struct shard *s)
{
    const uint64_t open_s = (clock_mono_ns(s->config.clock) - s->opened_ns) / 1000000000u;
    return atomic_load(&s->reads) * 3600 / (open_s < 600 ? 600 : open_s);
}

void shard_info(struct shard *s, struct shard_info *out)
{
    *out = (struct shard_info){ .status = SHARD_GREEN };
    struct generation *g = shard__enter(s);
    struct shard_options options;
    shard__options(s, &options);
    count_segments(g, &options, out);
    out->revision = options.revision;
    out->points = g->points + s->health.lost_points;
    out->growing_rows = g->growing_live;
    out->applied_index = g->applied;
    struct store_stats stats = { .used_bytes = 0 };
    if (s->sealed == NULL) {
        store_stats(state_store(s->state), &stats);
    }
    out->disk_bytes += stats.used_bytes + shard__attachments_bytes(s);
    out->vector_bytes = generation_vector_bytes(g);
    out->payload_bytes = payload_bytes(s);
    out->reads_per_hour = reads_per_hour(s);
    tell_work(s, g, out);
    tell_trouble(s, out);
    shard__tell_divergence(s, out);
    shard__leave(s, g);
}

void shard_schema(struct shard *s, struct schema *out)
{
    struct generation *g = shard__enter(s);
    *out = g->schema;
    shard__leave(s, g);
}
