/* Nearness to one vector: in each segment by its index, among the growing rows by a scan. One heap
 * has the k best of all. */
#include "shard/shard_search.h"

#include "base/mem.h"
#include "shard/segment/recall.h"

#include <math.h>

/* Up to so many matching rows of a segment no walk is cheaper than comparing them all
 * (index/hnsw/hnsw.c reckons the same way, from twice as many on). */
#define SCAN_ROWS_MAX 4096u
/* Beyond so many components in all, the matching rows are compared sooner by codes of four bits. */
#define SCAN_COMPONENTS_MAX (1u << 18)
/* With at most one dead row in so many, a segment is searched among all its rows for a few hits
 * more than asked, and the dead are left out afterwards: a filtered walk costs a quarter more, for
 * a single dead row too. */
#define FEW_DEAD 16u
#define SPARE_HITS(k) ((k) / 4 + 8)
/* Growing rows are few up to so many bytes of vectors: a search of indexed rows only has them, too.
 */
#define FEW_GROWING_BYTES (10000u * 1024)
/* A squared norm this near to one needs no normalising: vectors in float are no better. */
#define UNIT_NORM_SLACK 1e-5f

/* Vectors to be scaled for cosine, one of several in a multivector. */
static bool wants_scaling(const struct search *s, const float *vector)
{
    const uint32_t dim = s->space.dim;
    const size_t words = vector_bytes(s->space.kind, dim, s->q->vector_len) / sizeof(float);
    bool unit = true;
    if (s->space.kind == VECTOR_SPARSE || !distance_is_cosine(s->space.distance)) {
        return false;
    }
    for (size_t at = 0; at < words && unit; at += dim) {
        const struct packed own = { .at = vector + at, .dim = dim, .element = ELEMENT_F32 };
        unit = fabsf(scan_score(DISTANCE_DOT, vector + at, own) - 1) <= UNIT_NORM_SLACK;
    }
    return !unit;
}

void search__scale(const struct search *s, const float *vector, float *out)
{
    memcpy(out, vector, vector_bytes(s->space.kind, s->space.dim, s->q->vector_len));
    if (wants_scaling(s, vector)) {
        space_normalize(&s->space, out, s->q->vector_len);
    }
}

/* Whether search__rescore can stand in for the segment's own rescoring. Coarser codes need more
 * candidates than it keeps. */
static bool may_leave_rescoring(const struct search *s, const struct segment *segment)
{
    const struct segment_space *space = segment_manifest_space(segment_info(segment), s->q->space);
    return space != NULL && space->index.kind == INDEX_IVF_FLAT &&
           space->index.codec == INDEX_CODEC_RABITQ4;
}

/* Listed points are compared by their vectors at once, and need none. */
static size_t spare_candidates(const struct search *s)
{
    const size_t spare = s->q->ids == NULL ? search__spare_candidates(s) : 0;
    for (size_t i = 0; spare > 0 && i < s->g->segments_len; i++) {
        if (may_leave_rescoring(s, s->g->segments[i].segment)) {
            return spare;
        }
    }
    return 0;
}

enum shoal_err search__prepare(struct search *s, struct errbuf *why)
{
    const size_t size = vector_bytes(s->space.kind, s->space.dim, s->q->vector_len);
    const size_t k = s->k;
    const bool copied = wants_scaling(s, s->q->vector);
    const size_t spare = spare_candidates(s);
    const size_t candidates = spare == 0 ? 0 : k + spare;
    const size_t asked = k > SEARCH_PATIENT_K_MIN ? k : SEARCH_PATIENT_K_MIN;
    const size_t room = asked + SPARE_HITS(asked) + spare;
    const size_t hits_len = (k + candidates) * sizeof(struct scan_hit) +
                            room * sizeof(struct index_hit);
    s->scratch = mem_alloc(hits_len + (copied ? size : 0));
    if (s->scratch == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for %zu hits", k);
    }
    struct scan_hit *hits = s->scratch;
    s->room = (struct index_hit *)(void *)(hits + k + candidates);
    s->vector = s->q->vector;
    if (copied) {
        float *vector = (float *)(void *)(s->room + room);
        search__scale(s, s->q->vector, vector);
        s->vector = vector;
    }
    topk_init(&s->top, s->space.distance, hits, k);
    s->top.ties = s->ties;
    s->candidates = (struct topk){ .k = 0 };
    if (candidates > 0) {
        topk_init(&s->candidates, s->space.distance, hits + k, candidates);
        s->candidates.ties = s->ties;
    }
    return SHOAL_OK;
}

bool search__nearness(const struct search *s, const void *row, uint32_t len, float *score)
{
    return space_score(&s->space, s->vector, s->q->vector_len, row, len, score);
}

bool search__may_ask(const struct search *s, size_t segment)
{
    return s->space.kind == VECTOR_SPARSE ||
           segment_is_of(s->g->segments[segment].segment, s->q->space, s->space.distance);
}

/* --- segments --------------------------------------------------------------------------------- */

/* Whether all that counts in a segment are the rows of a tenant's graph: then nothing lists them.
 */
static bool is_whole_tenant(const struct search *s, size_t i)
{
    const struct row_set_part *part = row_set_segment(&s->matched, i);
    return s->filtered && part->len > 0 && part->bits == NULL && part->listed == NULL;
}

bool search__segment_filter(const struct search *s, size_t i, struct index_filter *out)
{
    const struct bits *alive = s->g->segments[i].alive;
    *out = (struct index_filter){ .allowed = alive == NULL ? NULL : alive->bytes,
                                  .allowed_len = s->g->segments[i].live };
    if (!s->filtered) {
        return alive != NULL;
    }
    const struct row_set_part *part = row_set_segment(&s->matched, i);
    out->allowed_len = part->len;
    if (is_whole_tenant(s, i)) {
        return alive != NULL;
    }
    out->allowed = part->bits;
    out->listed = part->listed;
    out->listed_len = part->listed != NULL ? part->len : 0;
    return true;
}

static enum shoal_err search_sparse(struct search *s, const struct segment *segment,
                                    const struct index_query *iq, size_t *n_out, struct errbuf *why)
{
    const struct sparse_query q = { .vector = sparse_of_words(s->vector, s->q->vector_len),
                                    .k = iq->k,
                                    .filter = iq->filter,
                                    .has_threshold = s->q->has_threshold,
                                    .threshold = s->q->threshold,
                                    .exact = iq->exact,
                                    .deadline_ns = s->q->deadline_ns,
                                    .clock = shard__config(s->shard)->clock };
    return segment_search_sparse(segment, s->q->space, &q, s->room, n_out, why);
}

static enum shoal_err search_kind(struct search *s, const struct segment *segment,
                                  const struct index_query *iq, size_t *n_out, struct errbuf *why)
{
    switch (s->space.kind) {
    case VECTOR_SPARSE: return search_sparse(s, segment, iq, n_out, why);
    case VECTOR_MULTI:
        return segment_search_multi(segment, s->q->space, s->vector, s->q->vector_len, iq, s->room,
                                    n_out, why);
    case VECTOR_DENSE: break;
    }
    return s->q->shared_scan != NULL && iq->exact && !search_is_pass(s)
               ? search__scan_shared(s, segment, iq, n_out, why)
               : segment_search(segment, s->q->space, iq, s->room, n_out, why);
}

static bool has_few_dead(const struct segment_view *v, const struct index_query *iq)
{
    const uint32_t dead = segment_info(v->segment)->rows - v->live;
    return !iq->exact && dead <= v->live / FEW_DEAD && iq->k + SPARE_HITS(iq->k) <= SEARCH_K_MAX;
}

/* Among all rows, without the dead ones; *is_enough unless too many of the nearest were dead. */
static enum shoal_err search_past_dead(struct search *s, const struct segment_view *v,
                                       struct index_query iq, size_t *n_out, bool *is_enough,
                                       struct errbuf *why)
{
    const size_t wanted = iq.k < v->live ? iq.k : v->live;
    size_t n = 0;
    size_t kept = 0;
    iq.k += SPARE_HITS(iq.k);
    iq.filter = NULL;
    enum shoal_err rc = search_kind(s, v->segment, &iq, &n, why);
    for (size_t i = 0; i < n; i++) {
        if (bits_get(v->alive, s->room[i].row)) {
            s->room[kept++] = s->room[i];
        }
    }
    *n_out = kept;
    *is_enough = kept >= wanted || (iq.has_worst && n < iq.k);
    return rc;
}

static enum shoal_err search_rows(struct search *s, const struct segment_view *v,
                                  const struct index_query *iq, size_t *n_out, struct errbuf *why)
{
    *n_out = 0;
    if (!s->filtered && v->alive != NULL && has_few_dead(v, iq)) {
        bool is_enough = false;
        enum shoal_err rc = search_past_dead(s, v, *iq, n_out, &is_enough, why);
        if (rc != SHOAL_OK || is_enough) {
            return rc;
        }
    }
    return search_kind(s, v->segment, iq, n_out, why);
}

/* Of the index over the space that is searched. */
static enum index_kind kind_of(const struct search *s, const struct segment *segment)
{
    const struct segment_space *space = segment_manifest_space(segment_info(segment), s->q->space);
    return space == NULL ? INDEX_FLAT : space->index.kind;
}

static uint64_t sealed_rows(const struct search *s)
{
    uint64_t rows = 0;
    for (size_t i = 0; i < s->g->segments_len; i++) {
        rows += s->g->segments[i].live;
    }
    return rows;
}

/* Whether the segment has a graph of the tenant whose rows the filter lets through, or some of
 * whose. */
static bool find_tenant(const struct search *s, const struct segment *segment,
                        const struct index_query *iq, uint32_t *out)
{
    return s->filtered && s->trace.tenants != 0 && s->space.kind == VECTOR_DENSE &&
           segment_info(segment)->tenants == s->trace.tenants && !iq->exact && !iq->ignore_codes &&
           (iq->filter == NULL || iq->filter->listed == NULL) &&
           segment_find_tenant(segment, s->q->space, s->space.distance,
                               field_value_slice(&s->trace.tenant), out);
}

/* Whether the matching rows of a segment are so few that their vectors are compared. The index
 * compares all listed rows by their codes, which loses next to nothing with four bits. */
static bool has_few_matches(const struct search *s, size_t i, const struct index_filter *filter)
{
    if (!s->filtered || s->space.kind != VECTOR_DENSE || is_whole_tenant(s, i) ||
        filter->allowed_len > SCAN_ROWS_MAX) {
        return false;
    }
    if (filter->listed == NULL || filter->allowed_len * s->space.dim <= SCAN_COMPONENTS_MAX) {
        return true;
    }
    const struct segment_manifest *m = segment_info(s->g->segments[i].segment);
    const struct segment_space *space = segment_manifest_space(m, s->q->space);
    return space == NULL || space->index.codec != INDEX_CODEC_RABITQ4;
}

/* What is asked of a segment; the filter is the caller's. */
static void ask_segment(struct search *s, size_t i, const struct index_filter *filter,
                        struct index_query *iq)
{
    const struct shard_query *q = s->q;
    const struct space_options *options = &s->options;
    const bool few = has_few_matches(s, i, filter);
    *iq = (struct index_query){
        .vector = s->vector,
        .distance = s->space.distance,
        .k = s->k,
        .prepared = q->prepared,
        .progress = search_is_pass(s) && s->space.kind == VECTOR_DENSE ? &s->pass.indexes[i] : NULL,
        .ef = q->params.ef != 0 ? q->params.ef : options->ef,
        .nprobe = q->params.nprobe != 0 ? q->params.nprobe : options->nprobe,
        .filter = filter->allowed == NULL && filter->listed == NULL ? NULL : filter,
        .ignore_codes = q->params.ignore_codes,
        .no_rescore = q->params.no_rescore,
        .oversampling = q->params.oversampling,
        .exact = q->params.exact || few || segment_is_spoilt(s->g->segments[i].segment) ||
                 !search__may_ask(s, i),
        .codes_suffice = s->is_sample && !few && !segment_is_spoilt(s->g->segments[i].segment),
    };
    iq->nprobe = search__widen_effort(s, iq->nprobe, INDEX_NLIST_MAX);
    if (kind_of(s, s->g->segments[i].segment) == INDEX_HNSW) { /* Lists take ef for a recall. */
        iq->ef = search__widen_effort(s, iq->ef, INDEX_EF_MAX);
    }
    const float wanted = s->space.kind == VECTOR_SPARSE ? 0 : search__wanted_recall(q, options);
    if (wanted > 0 && !iq->exact) {
        search__stated_effort(s, s->g->segments[i].segment, wanted, iq);
    }
    if (s->is_patient) {
        search__be_patient(s, iq);
    }
}

/* By the effort that the segment's share of the rows asks for. Of the k best it has about the same
 * share, so where k are known already it is asked for two deviations more than that, at half the
 * effort; when all that it gives belongs to the best, it may have more, and is asked for k. */
static enum shoal_err search_share(struct search *s, const struct segment_view *v,
                                   struct index_query iq, size_t *n_out, struct errbuf *why)
{
    const uint64_t rows = sealed_rows(s);
    const double expected = (double)iq.k * (double)v->live / (double)rows;
    const uint32_t few = 1 + (uint32_t)ceil(expected + 2 * sqrt(expected));
    iq.ef = search__graph_effort(s, v->segment, v->live, rows);
    if (few < iq.k && s->top.len == s->top.k && !s->is_patient) {
        struct index_query less = iq;
        less.k = few;
        less.ef = iq.ef / 2 > few ? iq.ef / 2 : few;
        enum shoal_err rc = search_rows(s, v, &less, n_out, why);
        if (rc != SHOAL_OK || *n_out < few ||
            distance_better(s->top.distance, s->top.hits[0].score, s->room[few - 1].score)) {
            return rc;
        }
    }
    return search_rows(s, v, &iq, n_out, why);
}

/* By the effort that was asked for, or else by what the segment needs. */
static enum shoal_err search_index(struct search *s, const struct segment_view *v,
                                   struct index_query iq, size_t *n_out, struct errbuf *why)
{
    const enum index_kind kind = kind_of(s, v->segment);
    if (kind == INDEX_IVF_FLAT && iq.nprobe == 0) {
        search__lists_effort(s, v->segment, &iq);
    }
    /* Estimates may rule out a row that is just as good as the worst hit, and it may win a tie. */
    if (kind == INDEX_IVF_FLAT && s->space.kind == VECTOR_DENSE && s->top.len == s->top.k &&
        !s->is_patient && !topk_ends_in_tie(&s->top)) {
        iq.has_worst = true;
        iq.worst = s->top.hits[0].score;
    }
    if (s->candidates.k > 0 && may_leave_rescoring(s, v->segment)) {
        iq.no_rescore = true;
        iq.spare_hits = s->candidates.k - s->top.k;
    }
    if (kind != INDEX_HNSW || iq.ef != 0 || iq.exact) {
        return search_rows(s, v, &iq, n_out, why);
    }
    if (!s->filtered) {
        return search_share(s, v, iq, n_out, why);
    }
    iq.ef = search__graph_effort(s, v->segment, 1, 1);
    return search_rows(s, v, &iq, n_out, why);
}

/* Rows that a filter lists and those of a small tenant are all compared, whatever the effort is. */
static void note_judge(struct search *s, const struct segment *segment,
                       const struct index_filter *filter)
{
    if (filter->allowed_len > s->judge_rows && filter->listed == NULL &&
        (!s->filtered || filter->allowed_len > SCAN_ROWS_MAX) &&
        recall_is_measured(segment_recall(segment, s->q->space))) {
        s->judge = segment;
        s->judge_rows = filter->allowed_len;
    }
}

static enum shoal_err search_segment(struct search *s, size_t i, struct errbuf *why)
{
    const struct segment_view *v = &s->g->segments[i];
    struct index_filter filter;
    struct index_query iq;
    uint32_t tenant = 0;
    size_t n = 0;
    enum shoal_err rc;
    (void)search__segment_filter(s, i, &filter);
    if (filter.allowed_len == 0 || !generation_segment_counts(s->g, i, s->q->space)) {
        return SHOAL_OK;
    }
    ask_segment(s, i, &filter, &iq);
    if (find_tenant(s, v->segment, &iq, &tenant)) {
        if (iq.ef == 0) {
            iq.ef = search__graph_effort(s, NULL, filter.allowed_len, s->matched.len);
        }
        rc = segment_search_tenant(v->segment, s->q->space, tenant, &iq, s->room, &n, why);
        s->tenant_graphs++;
    } else if (is_whole_tenant(s, i)) { /* found damaged since, and nothing else lists its rows */
        s->lost++;
        return SHOAL_OK;
    } else {
        rc = search_index(s, v, iq, &n, why);
    }
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (iq.exact || segment_needs_rebuild(v->segment)) {
        s->plan->scanned += filter.allowed_len;
    } else {
        s->plan->segments++;
        s->plan->lists += kind_of(s, v->segment) == INDEX_IVF_FLAT;
        note_judge(s, v->segment, &filter);
    }
    for (size_t j = n; j-- > 0;) { /* the worst first: then the heap moves none */
        topk_push(&s->top, search_code(i, s->room[j].row), s->room[j].score);
        if (s->candidates.k > 0) {
            topk_push(&s->candidates, search_code(i, s->room[j].row), s->room[j].score);
        }
    }
    return SHOAL_OK;
}

/* --- growing rows ----------------------------------------------------------------------------- */

/* Of the rows that are allowed (NULL: all) those that have a vector in the space. */
static const uint8_t *with_vectors(const struct search *s, const struct chunk_view *v,
                                   const uint8_t *allowed, uint8_t room[CHUNK_ROWS / 8])
{
    const uint16_t *spaces = v->chunk->spaces;
    const uint32_t space = s->q->space;
    if ((atomic_load_explicit(&v->chunk->lacking, memory_order_relaxed) >> space & 1) == 0) {
        return allowed;
    }
    memset(room, 0, CHUNK_ROWS / 8);
    for (uint32_t at = 0; at < v->rows; at++) {
        room[at / 8] = (uint8_t)(room[at / 8] | (spaces[at] >> space & 1) << (at % 8));
    }
    for (size_t byte = 0; allowed != NULL && byte < CHUNK_ROWS / 8; byte++) {
        room[byte] = (uint8_t)(room[byte] & allowed[byte]);
    }
    return room;
}

static void scan_dense(struct search *s, const struct chunk_view *v, const uint8_t *allowed,
                       uint64_t first)
{
    const struct packed from = space_packed(&s->space, v->chunk->vectors[s->q->space]);
    const struct screen *screen = atomic_load_explicit(&v->chunk->screens[s->q->space],
                                                       memory_order_acquire);
    if (screen != NULL) {
        screen_scan(screen, &s->top, s->vector, from, v->rows, first, allowed);
    } else {
        scan_rows(&s->top, s->vector, from, v->rows, first, allowed);
    }
}

/* Vectors that differ in length, one by one. */
static void scan_open(struct search *s, const struct chunk_view *v, const uint8_t *allowed,
                      uint64_t first)
{
    const struct chunk_open *rows = v->chunk->open[s->q->space];
    for (uint32_t at = 0; at < v->rows; at++) {
        float score;
        if ((allowed == NULL || (allowed[at / 8] >> (at % 8) & 1) != 0) &&
            search__nearness(s, rows->at[at], rows->len[at], &score)) {
            topk_push(&s->top, first + at, score);
        }
    }
}

bool search__chunk_filter(const struct search *s, size_t i, struct index_filter *out)
{
    const struct chunk_view *v = &s->g->chunks[i];
    if (s->filtered) {
        const struct row_set_part *part = row_set_chunk(&s->matched, i);
        *out = (struct index_filter){ .allowed = part->bits, .allowed_len = part->len };
        return true;
    }
    *out = (struct index_filter){ .allowed = v->alive == NULL ? NULL : v->alive->bytes,
                                  .allowed_len = v->live };
    return v->alive != NULL;
}

static void scan_chunk(struct search *s, size_t i)
{
    uint8_t room[CHUNK_ROWS / 8];
    const struct chunk_view *v = &s->g->chunks[i];
    struct index_filter filter;
    (void)search__chunk_filter(s, i, &filter);
    if (!generation_chunk_counts(s->g, i, s->q->space) || filter.allowed_len == 0) {
        return;
    }
    const uint8_t *allowed = with_vectors(s, v, filter.allowed, room);
    if (s->space.kind == VECTOR_DENSE) {
        scan_dense(s, v, allowed, search_growing_code(i, 0));
    } else {
        scan_open(s, v, allowed, search_growing_code(i, 0));
    }
    s->plan->scanned += filter.allowed_len;
}

bool search__wants_growing(const struct search *s)
{
    const uint64_t row = s->space.kind == VECTOR_SPARSE
                             ? 0
                             : s->space.dim * element_size(s->space.element);
    uint64_t bytes = 0;
    for (size_t i = 0; i < s->g->chunks_len && s->q->params.indexed_only; i++) {
        struct index_filter filter;
        (void)search__chunk_filter(s, i, &filter);
        bytes += filter.allowed_len * row;
    }
    return bytes <= FEW_GROWING_BYTES;
}

/* --- both ------------------------------------------------------------------------------------- */

static enum shoal_err search_segments(struct search *s, struct errbuf *why)
{
    for (size_t i = 0; i < s->g->segments_len; i++) {
        enum shoal_err rc = shard__check_deadline(s->shard, s->q->deadline_ns, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
        rc = search_segment(s, i, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return SHOAL_OK;
}

/* Where the codes cannot tell the best rows apart, each segment rescores its own after all. */
static enum shoal_err search_and_rescore(struct search *s, struct errbuf *why)
{
    const struct shard_plan before = *s->plan;
    const enum shoal_err rc = search_segments(s, why);
    if (rc != SHOAL_OK || s->candidates.len == 0 || search__rescore(s)) {
        return rc;
    }
    *s->plan = before;
    s->candidates = (struct topk){ .k = 0 };
    topk_clear(&s->top);
    return search_segments(s, why);
}

static enum shoal_err search_all(struct search *s, struct errbuf *why)
{
    TRY(search_and_rescore(s, why));
    const size_t chunks = s->g->growing_live > 0 && search__wants_growing(s) ? s->g->chunks_len : 0;
    for (size_t i = 0; i < chunks; i++) {
        if (i % (SEARCH_DEADLINE_ROWS / CHUNK_ROWS) == 0) {
            TRY(shard__check_deadline(s->shard, s->q->deadline_ns, why));
        }
        scan_chunk(s, i);
    }
    return SHOAL_OK;
}

enum shoal_err search__nearest(struct search *s, struct errbuf *why)
{
    search__take_share(s);
    TRY(search__prepare(s, why));
    if (s->plan->matched == 0) {
        return SHOAL_OK;
    }
    s->is_patient = s->is_patient || search__begins_patient(s);
    TRY(search_all(s, why));
    bool is_repeated = false;
    TRY(search__needs_patience(s, &is_repeated, why));
    if (!is_repeated) {
        return SHOAL_OK;
    }
    s->is_patient = true;
    s->tenant_graphs = 0;
    *s->plan = (struct shard_plan){ .matched = s->plan->matched };
    topk_clear(&s->top);
    topk_clear(&s->candidates);
    return search_all(s, why);
}
