#include "index/index.h"

#include "base/mem.h"
#include "base/scope.h"
#include "index/choose.h"
#include "index/copies.h"
#include "index/hnsw/hnsw_graph.h"
#include "index/index_ops.h"
#include "index/index_parts.h"
#include "index/ivf/ivf.h"
#include "index/plateau.h"
#include "index/prepared.h"
#include "index/progress.h"
#include "index/quantize/codec.h"
#include "index/quantize/rabitq.h"
#include "index/rescore.h"
#include "index/scan.h"
#include "index/sketch/sketch.h"
#include "index/spill.h"
#include "index/team.h"

#include <assert.h>
#include <inttypes.h>
#include <math.h>

/* Rows compared again by default beyond what the codec asks for: they matter when k is small. */
#define POOL_SPARE 16
#define POOL_LEN_MAX INDEX_EF_MAX
/* A pool that proves too small grows by this factor, so many times at most. */
#define POOL_GROWTH 6
#define POOL_GROWTHS_MAX 3
/* So many rows beyond those compared again, and it takes longer to prepare a query for the codes
 * than the floats take altogether: 10.5 us for 19 with 340 rows of GloVe. */
#define ROWS_BY_CODES_MIN 400
/* Queries of at most so many hits need no allocation for their heap. */
#define K_ON_STACK 128
/* The ratio between two steps of an index's size. */
#define SIZE_STEP 1.1
/* Repairs wear a structure out, so it is built anew once in so many steps down. */
#define REUSED_STEPS 4
/* What a search keeps on its way, and its hits. */
#define ROOM_LEN(k) (SHORTLIST_BYTES(k) + (k) * sizeof(struct scan_hit))

struct index {
    const struct index_ops *ops;
    void *state; /* the kind's own */
    struct index_rows rows;
    struct codes codes; /* ops is NULL: there are none */
    size_t bytes_len;
    size_t codes_len;
    size_t sketches_len;
    uint32_t version; /* of the bytes; 0: there are none */
};

static const struct index_ops *const kinds[] = { &index__flat, &index__hnsw, &index__ivf };

#define KINDS_LEN (sizeof(kinds) / sizeof(kinds[0]))

static const struct index_ops *ops_of(enum index_kind kind)
{
    for (size_t i = 0; i < KINDS_LEN; i++) {
        if (kinds[i]->kind == kind) {
            return kinds[i];
        }
    }
    return NULL;
}

const char *index_kind_name(enum index_kind kind)
{
    if (kind == INDEX_AUTO) {
        return "auto";
    }
    const struct index_ops *ops = ops_of(kind);
    return ops == NULL ? NULL : ops->name;
}

enum shoal_err index_kind_parse(struct slice name, enum index_kind *out)
{
    if (slice_is(name, "auto")) {
        *out = INDEX_AUTO;
        return SHOAL_OK;
    }
    for (size_t i = 0; i < KINDS_LEN; i++) {
        if (slice_is(name, kinds[i]->name)) {
            *out = kinds[i]->kind;
            return SHOAL_OK;
        }
    }
    return SHOAL_EPARSE;
}

static enum shoal_err check_range(const char *field, uint64_t value, uint64_t min, uint64_t max,
                                  struct errbuf *why)
{
    if (value >= min && value <= max) {
        return SHOAL_OK;
    }
    return err_set(why, SHOAL_EINVAL, "%s is %" PRIu64 ", not in %" PRIu64 "..%" PRIu64, field,
                   value, min, max);
}

/* What all that reads rows relies on. */
static enum shoal_err check_rows(const struct index_config *config, struct packed vectors,
                                 size_t rows, struct errbuf *why)
{
    const size_t aligned = element_size(vectors.element);
    const struct codec_ops *codec = codec__ops(config->codec);
    if (codec == NULL && index_codec_name(config->codec) == NULL) {
        return err_set(why, SHOAL_EINVAL, "codec is %d, which is none", (int)config->codec);
    }
    if (distance_name(config->distance) == NULL) {
        return err_set(why, SHOAL_EINVAL, "distance is %d, which is none", (int)config->distance);
    }
    if (codec != NULL && !codec->fits(config->distance)) {
        return err_set(why, SHOAL_EINVAL, "codec %s does not fit distance %s", codec->name,
                       distance_name(config->distance));
    }
    if ((uintptr_t)vectors.at % aligned != 0) {
        return err_set(why, SHOAL_EINVAL, "vectors must start at a multiple of %zu", aligned);
    }
    enum shoal_err rc = check_range("dim", config->dim, 1, VECTOR_DIM_MAX, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    return check_range("rows", rows, 1, INDEX_ROWS_MAX, why);
}

/* What both build and open rely on. */
static enum shoal_err check_config(const struct index_config *config, struct packed vectors,
                                   size_t rows, struct errbuf *why)
{
    if (ops_of(config->kind) == NULL) {
        return err_set(why, SHOAL_EINVAL, "kind is %d, which is no index", (int)config->kind);
    }
    return check_rows(config, vectors, rows, why);
}

/* What a build relies on beyond that: only what its kind looks at. */
static enum shoal_err check_build(const struct index_config *config, struct errbuf *why)
{
    const bool graph = config->kind == INDEX_HNSW || config->kind == INDEX_AUTO;
    const bool lists = config->kind == INDEX_IVF_FLAT || config->kind == INDEX_AUTO;
    enum shoal_err rc = check_range("threads", config->threads, 1, TEAM_THREADS_MAX, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (graph) {
        rc = check_range("m", config->m, HNSW_M_MIN, HNSW_M_MAX, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
        rc = check_range("ef_construction", config->ef_construction, HNSW_EF_CONSTRUCTION_MIN,
                         HNSW_EF_CONSTRUCTION_MAX, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return lists ? check_range("nlist", config->nlist, 0, INDEX_NLIST_MAX, why) : SHOAL_OK;
}

/* As what it is built from lies. Of vectors that are scaled only when they are compared the derived
 * parts are the same as of scaled ones. */
struct index_config index__config_of_floats(const struct index_config *config)
{
    struct index_config own = *config;
    own.element = ELEMENT_F32;
    own.distance = distance_is_cosine(own.distance) ? DISTANCE_COSINE : own.distance;
    return own;
}

/* Small losses add up, so an index is measured again whenever its rows pass one of these steps. */
static int size_step(size_t rows)
{
    return (int)(log((double)rows) / log(SIZE_STEP));
}

/* The state is NULL if the prior is of no use. */
static struct reuse reuse_of(const struct index_prior *prior, size_t rows)
{
    const struct index *ix = prior->index;
    size_t kept = 0;
    for (size_t i = 0; ix != NULL && i < ix->rows.rows; i++) {
        kept += prior->row_of[i] != INDEX_ROW_GONE;
    }
    if (ix == NULL || ix->ops->rebuild == NULL || 2 * kept < rows ||
        size_step(kept) / REUSED_STEPS != size_step(ix->rows.rows) / REUSED_STEPS ||
        ix->ops->validate(ix->state, &ix->rows, NULL) != SHOAL_OK) {
        return (struct reuse){ .state = NULL };
    }
    return (struct reuse){ .state = ix->state,
                           .row_of = prior->row_of,
                           .adds_rows = kept < rows,
                           .is_close = kept == rows &&
                                       size_step(rows) == size_step(ix->rows.rows) };
}

/* On failure *out may be half filled. */
static enum shoal_err build(struct index_config config, struct index_prior *prior,
                            struct index_spill *spill, const float *vectors, size_t rows,
                            const atomic_bool *cancel, struct index_built *out, struct errbuf *why)
{
    struct reuse from = reuse_of(prior, rows);
    from.spill = spill;
    config.no_links = config.no_links || spill != NULL;
    const bool was_tried = from.state != NULL && prior->graph_us > 0 && rows >= CHOOSE_ROWS_MIN;
    if (config.kind == INDEX_AUTO && was_tried && !from.adds_rows && config.group_of == NULL) {
        config.kind = prior->index->ops->kind;
        out->graph_us = prior->graph_us;
        out->lists_us = prior->lists_us;
    } else if (config.kind == INDEX_AUTO) {
        TRY(index__choose(&config, vectors, rows, cancel, out, why));
    }
    config.codec = index_codec_resolve(config.codec, config.kind, config.distance, config.dim);
    out->kind = config.kind;
    out->codec = config.codec;
    const struct index_ops *ops = ops_of(config.kind);
    if (from.state != NULL && prior->index->ops == ops) {
        from.is_close = from.is_close && prior->index->codes.ops == codec__ops(config.codec);
        TRY(ops->rebuild(&config, &from, vectors, rows, cancel, out, why));
        prior->keeps_recall = from.is_close && out->bytes != NULL;
    }
    if (out->bytes == NULL) {
        TRY(ops->build(&config, spill, vectors, rows, cancel, out, why));
    }
    if (config.codec == INDEX_CODEC_NONE || out->codes != NULL) {
        return SHOAL_OK;
    }
    return codes_build(&config, spill, vectors, rows, out->order, cancel, &out->codes,
                       &out->codes_len, why);
}

enum shoal_err index_build_from(const struct index_config *config, struct index_prior *prior,
                                struct index_spill *spill, const float *vectors, size_t rows,
                                const atomic_bool *cancel, struct index_built *out,
                                struct errbuf *why)
{
    *out = (struct index_built){ 0 };
    prior->keeps_recall = false;
    const struct packed floats = packed_floats(vectors, config->dim);
    TRY(config->kind == INDEX_AUTO ? check_rows(config, floats, rows, why)
                                   : check_config(config, floats, rows, why));
    TRY(check_build(config, why));
    if (index__canceled(cancel)) {
        return err_set(why, SHOAL_ECANCELED, "the build was cancelled");
    }
    const enum shoal_err rc = build(index__config_of_floats(config), prior, spill, vectors, rows,
                                    cancel, out, why);
    assert(rc != SHOAL_OK || (out->kind != INDEX_AUTO && out->codec != INDEX_CODEC_AUTO));
    assert(rc != SHOAL_OK || (out->codes == NULL) == (out->codec == INDEX_CODEC_NONE));
    if (rc != SHOAL_OK) {
        index_spill_release(spill, out);
    }
    return rc;
}

enum shoal_err index_build(const struct index_config *config, const float *vectors, size_t rows,
                           const atomic_bool *cancel, struct index_built *out, struct errbuf *why)
{
    struct index_prior none = { .index = NULL };
    return index_build_from(config, &none, NULL, vectors, rows, cancel, out, why);
}

void index_built_release(struct index_built *built)
{
    mem_free(built->order);
    mem_free(built->bytes);
    mem_free(built->codes);
    *built = (struct index_built){ 0 };
}

void index_spill_release(struct index_spill *spill, struct index_built *built)
{
    spill__free(spill, TAKE(built->bytes));
    spill__free(spill, TAKE(built->codes));
    index_built_release(built);
}

bool index_builds_in_passes(const struct index_config *config, size_t rows)
{
    const enum index_codec codec = index_codec_resolve(config->codec, INDEX_IVF_FLAT,
                                                       config->distance, config->dim);
    const bool lists = config->kind == INDEX_IVF_FLAT ||
                       (config->kind == INDEX_AUTO && config->group_of == NULL);
    return lists && config->nlist == 0 && sketch_suits(INDEX_IVF_FLAT, codec, config->dim) &&
           ivf__gets_groups(rows, config->dim);
}

enum shoal_err index_encode(const struct index_config *config, struct index_spill *spill,
                            const float *vectors, size_t rows, const atomic_bool *cancel,
                            char **codes_out, size_t *codes_len_out, struct errbuf *why)
{
    *codes_out = NULL;
    *codes_len_out = 0;
    struct index_config own = index__config_of_floats(config);
    own.codec = index_codec_resolve(own.codec, own.kind, own.distance, own.dim);
    enum shoal_err rc = check_rows(&own, packed_floats(vectors, own.dim), rows, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (own.codec == INDEX_CODEC_NONE) {
        return err_set(why, SHOAL_EINVAL, "codec is none: there is nothing to encode");
    }
    return codes_build(&own, spill, vectors, rows, NULL, cancel, codes_out, codes_len_out, why);
}

/* Vectors as the config says that they lie. */
static struct packed packed_by(const struct index_config *config, const void *vectors)
{
    return (struct packed){ .at = vectors, .dim = config->dim, .element = config->element };
}

enum shoal_err index_open(const struct index_config *config, const void *vectors, size_t rows,
                          struct slice bytes, struct index **out, struct errbuf *why)
{
    *out = NULL;
    if (element_name(config->element) == NULL) {
        return err_set(why, SHOAL_EINVAL, "element is %d, which is none", (int)config->element);
    }
    enum shoal_err rc = check_config(config, packed_by(config, vectors), rows, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    struct index *ix = mem_calloc(1, sizeof(*ix));
    if (ix == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for an index");
    }
    ix->ops = ops_of(config->kind);
    ix->rows = (struct index_rows){ .vectors = packed_by(config, vectors),
                                    .rows = rows,
                                    .distance = config->distance };
    ix->bytes_len = bytes.len;
    const struct index_config own = index__config_of_floats(config);
    rc = ix->ops->open(&own, &ix->rows, bytes, &ix->state, why);
    if (rc != SHOAL_OK) {
        mem_free(ix);
        return rc;
    }
    const struct format_header *h = (const void *)bytes.data;
    ix->sketches_len = h->sketches_len;
    ix->version = h->version;
    *out = ix;
    return SHOAL_OK;
}

enum shoal_err index_add_codes(struct index *ix, const struct index_config *config,
                               struct slice codes, struct errbuf *why)
{
    const struct codec_ops *codec = codec__ops(config->codec);
    if (codec == NULL || !codec->fits(ix->rows.distance)) {
        return err_set(why, SHOAL_EINVAL, "codec is %d, which fits no index of distance %s",
                       (int)config->codec, distance_name(ix->rows.distance));
    }
    const struct index_config rows = { .distance = ix->rows.distance,
                                       .dim = ix->rows.vectors.dim,
                                       .codec = config->codec };
    const struct index_config own = index__config_of_floats(&rows);
    struct codes opened;
    enum shoal_err rc = codes_open(&opened, &own, ix->rows.rows, codes, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    ix->codes = opened;
    ix->codes_len = codes.len;
    return SHOAL_OK;
}

struct index_parts index__parts(const struct index *ix)
{
    return (struct index_parts){ &ix->rows, &ix->codes, ix->ops == &index__ivf ? ix->state : NULL };
}

size_t index_sketches_len(const struct index *ix)
{
    return ix->sketches_len;
}

bool index_lacks_sketches(const struct index *ix, enum index_codec codec)
{
    const uint32_t dim = ix->rows.vectors.dim;
    const uint32_t newest = ix->ops->kind == INDEX_IVF_FLAT
                                ? ivf__sketches_version(ix->rows.rows, dim)
                                : FORMAT_SKETCHES_VERSION;
    return ix->version < newest && sketch_suits(ix->ops->kind, codec, dim);
}

void index_close(struct index *ix)
{
    if (ix == NULL) {
        return;
    }
    ix->ops->close(ix->state);
    mem_free(ix);
}

static bool goes_by_codes(const struct index *ix, const struct index_query *q)
{
    return ix->codes.ops != NULL && !q->ignore_codes &&
           (!q->exact || (q->codes_suffice && q->vectors_on_disk));
}

static enum shoal_err check_query(const struct index *ix, const struct index_query *q,
                                  struct errbuf *why)
{
    const struct index_filter *f = q->filter;
    enum shoal_err rc = check_range("k", q->k, 1, SEARCH_K_MAX, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = check_range("ef", q->ef, 0, INDEX_EF_MAX, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = check_range("nprobe", q->nprobe, 0, INDEX_NLIST_MAX, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (f != NULL) {
        rc = check_range("the filter's allowed rows", f->allowed_len, 0, ix->rows.rows, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
        if (f->row_of != NULL && f->bit_of == NULL) {
            return err_set(why, SHOAL_EINVAL, "the filter has row_of without bit_of");
        }
    }
    if (ix->rows.vectors.at == NULL && !(goes_by_codes(ix, q) && q->no_rescore)) {
        return err_set(why, SHOAL_EINVAL, "the index has no vectors, only their codes");
    }
    /* Written so that what is not a number is refused. */
    if (q->oversampling != 0 && !(q->oversampling >= 1)) {
        return err_set(why, SHOAL_EINVAL, "oversampling is %g, below 1", (double)q->oversampling);
    }
    return SHOAL_OK;
}

/* Such a query gives all rows the same score, so the index cannot lead to the first of them. */
static bool is_blank(const struct index *ix, const struct index_query *q)
{
    if (!distance_higher_is_better(ix->rows.distance)) {
        return false;
    }
    for (size_t i = 0; i < ix->rows.vectors.dim; i++) {
        if (q->vector[i] != 0) {
            return false;
        }
    }
    return true;
}

/* Whether all allowed rows are compared, without asking the kind. */
static bool scans(const struct index *ix, const struct index_query *q)
{
    return q->exact || (q->filter != NULL && q->filter->listed != NULL) || is_blank(ix, q);
}

static enum shoal_err ask_kind(const struct index *ix, const struct index_space *space,
                               const struct index_query *q, struct shortlist *best,
                               struct errbuf *why)
{
    if (scans(ix, q)) {
        space_scan(space, q->filter, best);
        return SHOAL_OK;
    }
    return ix->ops->search(ix->state, space, q, best, why);
}

static enum shoal_err continue_kind(const struct index *ix, const struct index_space *space,
                                    const struct index_query *q, struct shortlist *best,
                                    struct errbuf *why)
{
    TRY(progress_prepare(ix->ops, ix->state, space, q, best->k, why));
    struct index_space continued = *space;
    struct index_progress *p = continued.progress = *q->progress;
    TRY(p->is_complete ? SHOAL_OK : ask_kind(ix, &continued, q, &p->compared, why));
    shortlist_push_listed(best, p->compared.rows, p->compared.keys, p->compared.len);
    return SHOAL_OK;
}

/* Fills `best`, which is empty, and trims it. */
static enum shoal_err search_kind(const struct index *ix, const struct index_space *space,
                                  const struct index_query *q, struct shortlist *best,
                                  struct errbuf *why)
{
    space_set_order(space, q->ties, best);
    TRY((q->progress == NULL ? ask_kind : continue_kind)(ix, space, q, best, why));
    if (q->has_worst && space_takes_sketches(space)) {
        rescore_drop_worse(space, q->worst, best);
    }
    shortlist_trim(best);
    return space_takes_sketches(space) && ix->ops->home_of != NULL && !scans(ix, q)
               ? copies_complete(ix->ops, ix->state, space, q, best, why)
               : SHOAL_OK;
}

/* Moves what a search kept to `top`, with the scores that its keys stand for. */
static void take_keys(const struct shortlist *best, struct topk *top)
{
    for (size_t i = 0; i < best->len; i++) {
        topk_push(top, best->rows[i], kernel_score(top->distance, best->keys[i]));
    }
    if (best->cut_len > 0) {
        const struct scan_hit last = { best->cut_row, kernel_score(top->distance, best->bound) };
        top->dropped = (struct topk_dropped){ .len = best->cut_len, .last = last };
    }
}

static struct index_space space_of_vectors(const struct index *ix, const struct index_query *q)
{
    return (struct index_space){
        .rows = &ix->rows,
        .kernel = kernel_for(ix->rows.distance, ix->rows.vectors.element),
        .query = q->vector,
        .vectors_on_disk = q->vectors_on_disk,
    };
}

/* Answers by the vectors themselves. */
static enum shoal_err search_vectors(const struct index *ix, const struct index_query *q,
                                     struct shortlist *best, struct topk *top, struct errbuf *why)
{
    const struct index_space space = space_of_vectors(ix, q);
    TRY(search_kind(ix, &space, q, best, why));
    take_keys(best, top);
    return SHOAL_OK;
}

size_t index_pool_len(const struct index *ix, const struct index_query *q)
{
    if (q->no_rescore) {
        return q->k + q->spare_hits;
    }
    double len = q->oversampling == 0
                     ? (double)q->k * (double)ix->codes.ops->oversampling(ix->rows.vectors.dim) +
                           POOL_SPARE
                     : ceil((double)q->k * (double)q->oversampling);
    double most = ix->rows.rows < POOL_LEN_MAX ? (double)ix->rows.rows : POOL_LEN_MAX;
    return (size_t)fmin(len, most);
}

/* Whether all allowed rows may as well be compared as those that the codes name. */
static bool has_few_rows(const struct index *ix, const struct index_query *q)
{
    size_t rows = q->filter == NULL ? ix->rows.rows : q->filter->allowed_len;
    return rows <= index_pool_len(ix, q) + ROWS_BY_CODES_MIN;
}

/* Answers by the codes. One block holds the prepared query and what is to be compared again. */
static enum shoal_err search_pool(const struct index *ix, const struct index_query *q,
                                  struct topk *top, bool *was_enough, struct errbuf *why)
{
    const size_t pool = index_pool_len(ix, q);
    struct index_query by_codes = *q;
    if (q->oversampling != 0 || ix->codes.ops->is_coarse) {
        by_codes.k = pool;
    }
    size_t query_len = ix->codes.ops->query_len(ix->rows.vectors.dim);
    query_len = (query_len + 63) / 64 * 64;
    SCOPED(mem_free) char *room = mem_aligned(query_len + SHORTLIST_BYTES(pool));
    if (room == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for a search");
    }
    struct shortlist best;
    shortlist_init(&best, pool, room + query_len);
    const struct index_prepared *given = q->prepared;
    if (!index_prepared_fits(given, &ix->codes) ||
        !rabitq_borrow(&ix->codes, q->vector, &given->codes, given->query, (void *)room)) {
        by_codes.prepared = NULL;
        ix->codes.ops->prepare(&ix->codes, q->vector, room);
    }
    const struct index_space space = {
        .rows = &ix->rows,
        .query = q->vector,
        .codes = &ix->codes,
        .code_query = (void *)room,
        .vectors_on_disk = q->vectors_on_disk,
        .codes_on_disk = q->codes_on_disk,
    };
    TRY(search_kind(ix, &space, &by_codes, &best, why));
    if (q->no_rescore) {
        take_keys(&best, top);
    } else if (best.len > 0) {
        *was_enough = rescore(&space, &best, top);
    }
    return SHOAL_OK;
}

/* Behind a filter that excludes the nearest rows, many are about equally far. Their codes cannot
 * tell them apart, so the pool grows. That of coarse codes is large from the start. */
static enum shoal_err search_codes(const struct index *ix, const struct index_query *q,
                                   struct topk *top, struct errbuf *why)
{
    struct index_query wider = *q;
    for (int growths = 0;; growths++) {
        bool was_enough = true;
        const enum shoal_err rc = search_pool(ix, &wider, top, &was_enough, why);
        if (rc != SHOAL_OK || was_enough || q->filter == NULL || q->oversampling != 0 ||
            ix->codes.ops->is_coarse || growths == POOL_GROWTHS_MAX) {
            return rc;
        }
        wider.oversampling = (float)(POOL_GROWTH * index_pool_len(ix, &wider)) / (float)q->k;
        topk_clear(top);
    }
}

/* The search of plateau.h. */
static enum shoal_err search_wider(const void *index, const struct index_query *q, struct topk *top,
                                   struct errbuf *why)
{
    const struct index *ix = index;
    if (goes_by_codes(ix, q)) {
        return search_codes(ix, q, top, why);
    }
    SCOPED(mem_free) char *room = mem_aligned(SHORTLIST_BYTES(q->k));
    if (room == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for %zu hits", q->k);
    }
    struct shortlist best;
    shortlist_init(&best, q->k, room);
    return search_vectors(ix, q, &best, top, why);
}

/* Estimates have no ties to complete, and a scan of vectors has met all of them. */
static enum shoal_err complete_ties(const struct index *ix, const struct index_query *q,
                                    struct topk *top, struct errbuf *why)
{
    const bool by_codes = goes_by_codes(ix, q);
    if (q->exact || (by_codes ? q->no_rescore : scans(ix, q) || ix->ops->kind == INDEX_FLAT)) {
        return SHOAL_OK;
    }
    const struct plateau_search search = { .run = search_wider,
                                           .arg = ix,
                                           .vectors = ix->rows.vectors,
                                           .rows = ix->rows.rows,
                                           .pool = by_codes ? index_pool_len(ix, q) : SIZE_MAX };
    return plateau_complete(&search, q, top, why);
}

/* Returns how many they are. */
static size_t write_hits(const struct index *ix, struct topk *top, struct index_hit *hits)
{
    topk_finish(top);
    for (size_t i = 0; i < top->len; i++) {
        const struct scan_hit *hit = &top->hits[i];
        assert(hit->row < ix->rows.rows);
        assert(i == 0 || !distance_better(top->distance, hit->score, hit[-1].score));
        hits[i] = (struct index_hit){ .row = (uint32_t)hit->row, .score = hit->score };
    }
    return top->len;
}

/* Answers into `room`, which holds ROOM_LEN(k + spare_hits) bytes, and copies what was found. */
static enum shoal_err search_in(const struct index *ix, const struct index_query *q, char *room,
                                struct index_hit *hits, size_t *n_out, struct errbuf *why)
{
    struct topk top;
    struct shortlist best;
    const size_t most = q->k + q->spare_hits;
    shortlist_init(&best, q->k, room);
    topk_init(&top, ix->rows.distance, (void *)(room + SHORTLIST_BYTES(most)), most);
    top.ties = q->ties;
    TRY(goes_by_codes(ix, q) ? search_codes(ix, q, &top, why)
                             : search_vectors(ix, q, &best, &top, why));
    TRY(complete_ties(ix, q, &top, why));
    *n_out = write_hits(ix, &top, hits);
    return SHOAL_OK;
}

static enum shoal_err scan_together(const struct index *ix, const struct index_query *q,
                                    struct index_hit *hits, size_t *n_out, struct errbuf *why)
{
    assert(q->exact);
    const struct index_space space = space_of_vectors(ix, q);
    SCOPED(mem_free) struct shortlist *best = mem_array(q->vectors_len, sizeof(*best));
    SCOPED(mem_free) char *room = mem_array(q->vectors_len, ROOM_LEN(q->k));
    if (best == NULL || room == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for %zu hits", q->k);
    }
    for (size_t i = 0; i < q->vectors_len; i++) {
        shortlist_init(&best[i], q->k, room + (i * SHORTLIST_BYTES(q->k)));
        space_set_order(&space, q->ties, &best[i]);
    }
    space_scan_together(&space, q->filter, q->vectors_len, best);
    for (size_t i = 0; i < q->vectors_len; i++) {
        struct topk top;
        topk_init(&top, ix->rows.distance,
                  (void *)(room + (q->vectors_len * SHORTLIST_BYTES(q->k))), q->k);
        top.ties = q->ties;
        shortlist_trim(&best[i]);
        take_keys(&best[i], &top);
        *n_out += write_hits(ix, &top, hits + *n_out);
    }
    return SHOAL_OK;
}

enum shoal_err index_search(const struct index *ix, const struct index_query *q,
                            struct index_hit *hits, size_t *n_out, struct errbuf *why)
{
    *n_out = 0;
    struct index_query clamped = *q;
    struct index rows = { .rows = ix->rows };
    if (q->distance != 0 && !distance_equal(q->distance, ix->rows.distance)) {
        rows.rows.distance = q->distance;
        ix = &rows;
        clamped.exact = true; /* no kind is asked, and no codes */
    }
    enum shoal_err rc = check_query(ix, &clamped, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (q->filter != NULL && q->filter->allowed_len == 0) {
        return SHOAL_OK;
    }
    clamped.spare_hits = q->no_rescore ? q->spare_hits : 0;
    if (clamped.k > ix->rows.rows) {
        clamped.k = ix->rows.rows;
    }
    if (clamped.filter != NULL && clamped.filter->allowed_len == ix->rows.rows) {
        clamped.filter = NULL;
    }
    if (q->vectors_len > 1) {
        return scan_together(ix, &clamped, hits, n_out, why);
    }
    if (goes_by_codes(ix, &clamped) && !clamped.no_rescore && has_few_rows(ix, &clamped)) {
        clamped.exact = true;
    }
    _Alignas(64) char few[ROOM_LEN(K_ON_STACK)];
    if (clamped.k + clamped.spare_hits <= K_ON_STACK) {
        return search_in(ix, &clamped, few, hits, n_out, why);
    }
    char *room = mem_aligned(ROOM_LEN(clamped.k + clamped.spare_hits));
    if (room == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for %zu hits", clamped.k);
    }
    rc = search_in(ix, &clamped, room, hits, n_out, why);
    mem_free(room);
    return rc;
}

enum shoal_err index_scan(const struct index_config *config, const void *vectors, size_t rows,
                          const struct index_query *q, struct index_hit *hits, size_t *n_out,
                          struct errbuf *why)
{
    const struct index ix = {
        .rows = { .vectors = packed_by(config, vectors),
                  .rows = rows,
                  .distance = config->distance },
    };
    struct index_query exact = *q;
    exact.exact = true; /* no kind is asked */
    return index_search(&ix, &exact, hits, n_out, why);
}

enum shoal_err index_validate(const struct index *ix, struct errbuf *why)
{
    enum shoal_err rc = ix->ops->validate(ix->state, &ix->rows, why);
    if (rc != SHOAL_OK || ix->codes.ops == NULL) {
        return rc;
    }
    return codes_validate(&ix->codes, why);
}

void index_stats(const struct index *ix, struct index_stats *out)
{
    *out = (struct index_stats){
        .rows = ix->rows.rows,
        .derived_bytes = ix->bytes_len,
        .codes_bytes = ix->codes_len,
        .private_bytes = sizeof(*ix) + ix->ops->private_bytes(ix->state),
    };
}
