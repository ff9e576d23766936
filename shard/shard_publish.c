/* One build: from a plan to a published segment.
 *
 *     make_segment   gathers the rows, builds the segment and measures its recall; takes long, and
 *                    holds no lock
 *     publish        holds `writer`: one small transaction of state.mdb, and a new generation
 *     then           sync state.mdb, and retire the segments that were replaced
 *
 * Rows that die while the segment is built are found at publication, by comparing the generation of
 * the plan with the current one. They are marked dead in the new segment. Writers wait only for the
 * publication, which looks at no row of a chunk or segment in which nothing died.
 *
 * If only the codec of a segment changes, the segment is copied row by row, dead rows included, so
 * that its graph and lists stay valid (segment_build.recode).
 *
 * A sealing and a merge of a shard may run at the same time. The sealing takes the first growing
 * rows and adds its segment behind all others; the merge replaces segments in their place. So
 * neither moves the rows of the other.
 *
 * If the transaction fails, the new file is removed and nothing has changed. After SHOAL_EIO it is
 * unknown whether it committed. The file then stays, and the next opening of the shard removes it
 * unless it is listed. Damaged segments are never copied into new ones.
 *
 * state.mdb is synced before old files are removed, because a power loss can undo its last commit:
 * the old list of segments must not come back without their files. */
#include "base/log.h"
#include "base/mem.h"
#include "base/scope.h"
#include "shard/segment/contrast.h"
#include "shard/segment/segment_prior.h"
#include "shard/shard_private.h"
#include "shard/shard_room.h"
#include "shard/state/tenants_read.h"
#include "shard/upkeep/build_plan.h"

#include <assert.h>
#include <inttypes.h>

/* Tables, and parts that are rounded up to pages. */
#define FILE_BYTES_LEAST (256u << 10)

struct segment_job {
    struct shard *s;
    const struct generation *from; /* pinned */
    struct build_plan plan;
    struct shard_options options; /* as they were when it was planned */
    struct segment_row *rows;
    size_t rows_len;
    void *repacked;         /* room for the vector that vector_of gave last; NULL: none needs it */
    struct tenants tenants; /* of them */
    struct segment_prior prior;
    struct segment_manifest m;
    struct segment *segment; /* NULL: no row of the plan lives */
    uint64_t id;
    /* Of one run of the publishing transaction. */
    const struct generation *now;
    struct generation *next;
    struct segment_view view;
};

static uint64_t now_ns(const struct segment_job *b)
{
    return clock_mono_ns(b->s->config.clock);
}

/* --- the new segment -------------------------------------------------------------------------- */

/* The largest source is the prior. A damaged graph must not come to have the right checksum: where
 * one would be copied or reused, the segment is built anew. */
static enum shoal_err check_sources(struct segment_job *b, struct errbuf *why)
{
    const struct segment_view *views = b->from->segments;
    size_t prior = b->plan.first;
    for (size_t i = b->plan.first; i < b->plan.first + b->plan.len; i++) {
        prior = views[i].live > views[prior].live ? i : prior;
    }
    for (size_t i = b->plan.first; i < b->plan.first + b->plan.len; i++) {
        if (atomic_load_explicit(&b->s->builder.cancel, memory_order_relaxed)) {
            return err_set(why, SHOAL_ECANCELED, "the build was canceled");
        }
        TRY(i == prior ? segment_verify_bytes(views[i].segment, why)
                       : segment_verify_truth(views[i].segment, why));
    }
    if (b->plan.kind == BUILD_RECODE && segment_is_spoilt(views[prior].segment)) {
        b->plan.kind = BUILD_MERGE;
    }
    if (b->plan.len > 0 && build_fit_of(b->from, prior, &b->options) != BUILD_MISFIT) {
        b->prior.segment = views[prior].segment;
    }
    return SHOAL_OK;
}

/* Given out once, whoever builds beside; a number that comes to nothing is left out. */
static enum shoal_err next_id(const struct segment_job *b, uint64_t *out, struct errbuf *why)
{
    struct shard *s = b->s;
    struct store_txn *txn = NULL;
    struct state_meta meta;
    *out = 0;
    enum shoal_err rc = store_read_begin(state_store(s->state), &txn, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = state_meta_get(s->state, txn, &meta, why);
    store_read_end(txn);
    if (rc != SHOAL_OK) {
        return rc;
    }
    *out = builder_segment_id(&s->builder, meta.next_segment);
    return SHOAL_OK;
}

/* Packed as the schema says, wherever it comes from. */
static const void *vector_of(const void *arg, uint64_t origin, uint32_t space, uint32_t *len)
{
    const struct segment_job *b = arg;
    const struct space *of = &b->from->schema.spaces[space];
    const void *vector = build_row_vector(b->from, origin, space, len);
    const enum element is = build_row_element(b->from, origin, space);
    if (vector == NULL || is == of->element) {
        return vector;
    }
    element_repack(is, vector, vector_bytes(of->kind, of->dim, *len) / sizeof(float), of->element,
                   b->repacked);
    return b->repacked;
}

static enum shoal_err make_repacked(struct segment_job *b, struct errbuf *why)
{
    size_t words = 0;
    for (size_t i = b->plan.first; i < b->plan.first + b->plan.len; i++) {
        const struct segment_manifest *m = segment_info(b->from->segments[i].segment);
        for (uint32_t s = 0; s < m->spaces_len; s++) {
            const struct space *of = &b->from->schema.spaces[m->spaces[s].number];
            const size_t most = of->kind == VECTOR_DENSE ? of->dim : VECTOR_WORDS_MAX;
            words = m->spaces[s].index.element != of->element && most > words ? most : words;
        }
    }
    b->repacked = words == 0 ? NULL : mem_aligned(words * sizeof(float));
    return words == 0 || b->repacked != NULL
               ? SHOAL_OK
               : err_set(why, SHOAL_ENOMEM, "out of memory for a vector");
}

static struct index_config index_of(const struct segment_job *b, uint32_t space)
{
    const struct space *of = &b->from->schema.spaces[space];
    const struct space_options *o = &b->options.spaces[space];
    const bool links = build_affords_links(b->from, &b->options, b->s->config.budget, b->rows_len);
    return (struct index_config){ .kind = o->index,
                                  .distance = of->distance,
                                  .dim = of->dim,
                                  .element = of->element,
                                  .m = o->m,
                                  .ef_construction = o->ef_construction,
                                  .nlist = o->nlist,
                                  .codec = build_codec(o, of->distance),
                                  .threads = b->options.build_threads,
                                  .saves_memory = build_budget_lacks_cache(b->s->config.budget),
                                  .no_links = !links,
                                  .seed = b->id };
}

/* Of large tenants. Where all rows have no graph, those of tenants must be asked for. */
static struct index_config graph_of(const struct segment_job *b, const struct index_config *all,
                                    uint32_t space)
{
    const uint32_t m = b->options.spaces[space].tenant_m;
    struct index_config c = *all;
    c.kind = all->kind != INDEX_FLAT || m != 0 ? INDEX_HNSW : INDEX_FLAT;
    c.m = m != 0 ? m : all->m;
    if (c.codec == INDEX_CODEC_NONE || c.codec == INDEX_CODEC_PQ) {
        c.codec = INDEX_CODEC_AUTO;
    }
    c.codec = index_codec_resolve(c.codec, INDEX_HNSW, c.distance, c.dim);
    c.codec = c.codec == INDEX_CODEC_NONE ? INDEX_CODEC_SQ8 : c.codec;
    return c;
}

static uint64_t with_margin(uint64_t file_bytes)
{
    return file_bytes + file_bytes / 8 + FILE_BYTES_LEAST;
}

/* What is left of one segment takes its share of the file, and what does not shrink with the rows,
 * when its indexes are as they should be. 0: not known. */
static uint64_t file_bytes_of(const struct segment_job *b)
{
    const size_t i = b->plan.first;
    if (b->plan.kind != BUILD_MERGE || b->plan.len != 1 ||
        build_fit_of(b->from, i, &b->options) != BUILD_FITS) {
        return 0;
    }
    const struct segment *segment = b->from->segments[i].segment;
    const double share = (double)b->rows_len / segment_info(segment)->rows;
    return with_margin((uint64_t)(share * (double)segment_bytes(segment)));
}

static enum shoal_err build_segment(struct segment_job *b, struct errbuf *why)
{
    struct shard *s = b->s;
    struct index_config indexes[SPACES_MAX];
    struct index_config graphs[SPACES_MAX];
    enum vector_kind kinds[SPACES_MAX];
    struct shard_room room;
    if (b->rows_len == 0) {
        return SHOAL_OK;
    }
    enum shoal_err rc = next_id(b, &b->id, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = shard__room_begin(s, b->plan.frees ? file_bytes_of(b) : 0, &room, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const struct schema *schema = &b->from->schema;
    for (uint32_t i = 0; i < schema->spaces_len; i++) {
        indexes[i] = index_of(b, i);
        graphs[i] = graph_of(b, &indexes[i], i);
        kinds[i] = schema->spaces[i].kind;
    }
    const struct segment_build build = {
        .dir = s->segments_dir,
        .disk = s->config.disk,
        .disk_bytes_max = room.bytes > 0 ? (uint64_t)room.bytes : 1,
        .file_bytes = file_bytes_of(b),
        .id = b->id,
        .row_begin = b->plan.row_begin,
        .row_end = b->plan.row_end,
        .spaces_len = schema->spaces_len,
        .kinds = kinds,
        .indexes = indexes,
        .rows = b->rows,
        .rows_len = b->rows_len,
        .vector_of = vector_of,
        .arg = b,
        .recode = b->plan.kind == BUILD_RECODE ? b->from->segments[b->plan.first].segment : NULL,
        .recode_spaces = schema_spaces_at(schema, b->plan.row_end - 1, UINT32_MAX),
        .tenants = &b->tenants,
        .graphs = graphs,
        .tenant_rows = b->options.tenant_rows,
        .spills = build_spills(b->from, &b->options, s->config.budget, b->rows_len),
        .window_bytes = build_window_bytes(b->from, &b->options, s->config.budget, b->rows_len),
        .cancel = &s->builder.cancel,
    };
    rc = segment_build_from(&build, &b->prior, &b->m, why);
    shard__room_end(s, &room);
    if (rc != SHOAL_OK) {
        return rc;
    }
    return segment_open(s->segments_dir, s->config.disk, &b->m, &b->segment, why);
}

static enum shoal_err measure_recall(struct segment_job *b, struct errbuf *why)
{
    for (uint32_t i = 0; i < b->m.spaces_len; i++) {
        struct recall_curve c;
        const uint32_t space = b->m.spaces[i].number;
        if (b->prior.keeps_recall[space] &&
            recall_is_measured(segment_recall(b->prior.segment, space))) {
            c = *segment_recall(b->prior.segment, space);
        } else {
            TRY(recall_measure(b->segment, space, &b->s->builder.cancel, &c, why));
        }
        segment_set_recall(b->segment, space, &c);
        if (recall_is_measured(&c)) { /* Otherwise the first search would measure the contrast. */
            const struct segment_contrast *contrast = NULL;
            TRY(contrast_of(b->segment, space, &contrast, why));
        }
    }
    return SHOAL_OK;
}

/* --- publication ------------------------------------------------------------------------------ */

static void mark_died(void *arg, uint64_t row)
{
    struct segment_job *b = arg;
    uint32_t at;
    if (segment_find(b->segment, row, &at) && bits_get(b->view.alive, at)) {
        bits_clear(b->view.alive, at);
        b->view.live--;
    }
}

/* Rows that were dead already are in a segment with other codes as they were before. */
static void copy_alive(struct segment_job *b)
{
    const struct segment_view *from = &b->from->segments[b->plan.first];
    for (uint32_t at = 0; from->alive != NULL && at < b->m.rows; at++) {
        if (!bits_get(from->alive, at)) {
            bits_clear(b->view.alive, at);
        }
    }
    b->view.live = from->live;
}

/* The new segment as the current generation sees it. */
static enum shoal_err make_view(struct segment_job *b, struct errbuf *why)
{
    b->view = (struct segment_view){ .segment = NULL };
    if (b->segment == NULL) {
        return SHOAL_OK;
    }
    b->view.alive = bits_new(b->m.rows, true);
    if (b->view.alive == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for the living rows of a segment");
    }
    b->view.segment = segment_ref(b->segment);
    b->view.live = b->m.rows;
    if (b->plan.kind == BUILD_RECODE) {
        copy_alive(b);
    }
    build_rows_died(b->from, b->now, &b->plan, mark_died, b);
    if (b->view.live == b->m.rows) {
        bits_unref(b->view.alive);
        b->view.alive = NULL;
    }
    return SHOAL_OK;
}

static void drop_view(struct segment_job *b)
{
    segment_unref(b->view.segment);
    bits_unref(b->view.alive);
    b->view = (struct segment_view){ .segment = NULL };
}

static enum shoal_err make_next(struct segment_job *b, struct errbuf *why)
{
    generation_unref(b->next); /* of an earlier run of the transaction */
    b->next = NULL;
    enum shoal_err rc = make_view(b, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = generation_copy(b->now, &b->next);
    if (rc != SHOAL_OK) {
        goto fail;
    }
    if (b->plan.kind != BUILD_SEAL) {
        /* Another merge may have replaced segments before these meanwhile. */
        const struct build_plan moved = build_plan_in(b->now, &b->plan);
        generation_replace(b->next, moved.first, moved.len, b->view); /* takes the view */
        return SHOAL_OK;
    }
    rc = generation_drop_growing(b->next, b->plan.row_end);
    if (rc != SHOAL_OK) {
        goto fail;
    }
    if (b->view.segment != NULL) {
        rc = generation_add_segment(b->next, b->view); /* likewise */
        if (rc != SHOAL_OK) {
            goto fail;
        }
    }
    return SHOAL_OK;
fail:
    drop_view(b);
    return err_set(why, rc, "out of memory for a generation");
}

static enum shoal_err put_segment(const struct segment_job *b, struct store_txn *txn,
                                  struct errbuf *why)
{
    const struct state *state = b->s->state;
    enum shoal_err rc = state_segment_put(state, txn, &b->m, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = state_checked_put(state, txn, b->id, segment_checked(b->segment), why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    for (uint32_t i = 0; i < b->m.spaces_len; i++) {
        const uint32_t space = b->m.spaces[i].number;
        const struct recall_curve *c = segment_recall(b->segment, space);
        if (!recall_is_measured(c)) {
            continue;
        }
        rc = state_recall_put(state, txn, b->id, space, c, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    for (uint32_t at = 0; b->view.alive != NULL && at < b->m.rows; at++) {
        if (bits_get(b->view.alive, at)) {
            continue;
        }
        rc = state_dead_put(state, txn, b->id, at, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return SHOAL_OK;
}

static enum shoal_err put_all(void *arg, struct store_txn *txn, struct errbuf *why)
{
    struct segment_job *b = arg;
    const struct state *state = b->s->state;
    struct state_meta meta;
    enum shoal_err rc = make_next(b, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = state_meta_get(state, txn, &meta, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (b->segment != NULL) {
        rc = put_segment(b, txn, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    for (size_t i = b->plan.first; i < b->plan.first + b->plan.len; i++) {
        rc = state_segment_delete(state, txn, segment_info(b->from->segments[i].segment)->id, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    meta.growing_begin = b->next->growing_begin;
    if (b->segment != NULL && meta.next_segment <= b->id) {
        meta.next_segment = b->id + 1;
    }
    return state_meta_put(state, txn, &meta, why);
}

static enum shoal_err publish(struct segment_job *b, struct errbuf *why)
{
    struct shard *s = b->s;
    mutex_lock(&s->writer);
    struct generation *now = shard__pin(s);
    b->now = now;
    /* Without a new segment the transaction only takes away, and works on a full disk; with one
     * that is there to make room it adds next to nothing. */
    enum shoal_err rc = b->segment == NULL || b->plan.frees
                            ? store_write_freeing(state_store(s->state), put_all, b, why)
                            : store_write(state_store(s->state), put_all, b, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    assert(b->next->points == now->points);
    shard__publish(s, b->next);
    b->next = NULL;
done:
    mutex_unlock(&s->writer);
    generation_unref(now);
    generation_unref(b->next);
    return rc;
}

/* --- afterwards ------------------------------------------------------------------------------- */

/* What the new segment replaces goes with its last reader. When the state cannot be synced, the
 * files stay until the next opening, which knows which list is the durable one. */
static void retire_replaced(const struct segment_job *b)
{
    struct errbuf why;
    err_clear(&why);
    enum shoal_err rc = store_sync(state_store(b->s->state), &why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    for (size_t i = b->plan.first; i < b->plan.first + b->plan.len; i++) {
        segment_retire(b->from->segments[i].segment);
    }
    rc = state_trim(b->s->state, &why);
done:
    if (rc != SHOAL_OK) {
        log_warn("what a new segment replaced is still there", LOG_U64("shard", b->s->config.id),
                 LOG_ERR(rc, &why));
    }
}

static void log_built(const struct segment_job *b, uint64_t begun_ns)
{
    static const char *const done[] = { [BUILD_SEAL] = "growing rows sealed",
                                        [BUILD_MERGE] = "segments merged",
                                        [BUILD_RECODE] = "codes of a segment made anew" };
    log_info(done[b->plan.kind], LOG_U64("shard", b->s->config.id),
             LOG_U64("segment", b->segment == NULL ? 0 : b->id), LOG_U64("rows", b->rows_len),
             LOG_U64("replaced", b->plan.len), LOG_U64("ms", (now_ns(b) - begun_ns) / 1000000u));
}

static enum shoal_err gather(struct segment_job *b, struct errbuf *why)
{
    if (b->plan.kind == BUILD_RECODE) {
        b->rows_len = segment_info(b->from->segments[b->plan.first].segment)->rows;
        return SHOAL_OK;
    }
    enum shoal_err rc = make_repacked(b, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = build_rows_gather(b->from, &b->plan, &b->rows, &b->rows_len, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    return tenants_read(b->s->state, b->rows, b->rows_len, &b->s->builder.cancel, &b->tenants, why);
}

/* b->segment is the new segment, or NULL when no row of the plan is alive. */
static enum shoal_err make_segment(struct segment_job *b, struct errbuf *why)
{
    enum shoal_err rc = check_sources(b, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = gather(b, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = build_segment(b, why);
    if (rc != SHOAL_OK || b->segment == NULL) {
        return rc;
    }
    segment_set_checked(b->segment, clock_wall_ns(b->s->config.clock) / 1000000u);
    rc = measure_recall(b, why);
    if (rc != SHOAL_OK) {
        segment_retire(b->segment);
    }
    return rc;
}

void shard__count_disk(struct shard *s)
{
    struct store_stats stats;
    struct generation *g = shard__pin(s);
    store_stats(state_store(s->state), &stats);
    uint64_t largest = word_parts_bytes(&g->words, true);
    uint64_t bytes = stats.used_bytes + shard__attachments_bytes(s) + largest;
    for (size_t i = 0; i < g->segments_len; i++) {
        const uint64_t file_bytes = segment_bytes(g->segments[i].segment);
        largest = file_bytes > largest ? file_bytes : largest;
        bytes += file_bytes;
    }
    generation_unref(g);
    shard__room_reserve(s, with_margin(largest));
    admission_count_disk(&s->admission, bytes);
    metric_set(s->metrics.disk_bytes, (double)bytes);
}

enum shoal_err shard__build_run(void *arg, const struct generation *from,
                                const struct build_plan *plan, const struct shard_options *options,
                                struct errbuf *why)
{
    struct shard *s = arg;
    struct segment_job b = { .s = s, .from = from, .plan = *plan, .options = *options };
    const struct segment_view *sources = plan->len == 0 ? NULL : &from->segments[plan->first];
    b.options.index_kb = plan->defers ? BUILD_KB_PAUSED : options->index_kb;
    for (uint32_t i = 0; i < from->schema.spaces_len; i++) {
        b.options.spaces[i] = build_space_options(&b.options, sources, plan->len, i);
    }
    const uint64_t begun_ns = now_ns(&b);
    enum shoal_err rc = make_segment(&b, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = publish(&b, why);
    if (rc != SHOAL_OK) {
        /* After these two state.mdb may list the file all the same. */
        if (b.segment != NULL && rc != SHOAL_EIO && rc != SHOAL_ECORRUPT) {
            segment_retire(b.segment);
        }
        goto done;
    }
    if (b.plan.kind == BUILD_SEAL) {
        pacer_sealed(&s->pacer, b.plan.row_end - b.plan.row_begin, now_ns(&b) - begun_ns);
    }
    log_built(&b, begun_ns);
    retire_replaced(&b);
done:
    segment_unref(b.segment);
    mem_free(b.rows);
    mem_free(b.repacked);
    tenants_release(&b.tenants);
    shard__count_disk(s);
    return rc;
}
