/* Searches with several examples (scorers), and scores listed points.
 *
 * No index has the order of a scorer. When few rows count, each is compared with every example,
 * which is exact. In a large segment the index finds rows near each example that may lead to good
 * ones (scorer_leads), more than are wanted, and these are scored exactly. A weighted sum of dot
 * products equals the dot product with the weighted sum of the examples, so there the index
 * searches for that one vector.
 *
 * A scorer with negative examples only has its best rows far from all of them, where no index
 * leads. Then every row is compared.
 *
 * A context gives the best score to all rows of a region, and the lowest ids may lie anywhere in
 * it. So once one such row is found, every row counts. Once k are found, only those with lower ids
 * are compared.
 *
 * A random sample is the k rows with the highest random scores. Once it has k, it jumps to the next
 * row whose score would beat the last of them (Li's algorithm L for reservoirs, 1994). */
#include "base/mem.h"
#include "base/order.h"
#include "base/page_faults.h"
#include "shard/shard_search.h"

#include <assert.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

/* Products of components that a scan may take in one segment before its index is asked: about 10 ms
 * of one core. */
#define SCAN_WORK_MAX (64ull << 20)
/* Candidates near each example: so many times what is wanted, and at least so many. */
#define POOL_FACTOR 8u
#define POOL_MIN 256u

/* --- scoring a row ---------------------------------------------------------------------------- */

struct scoring {
    struct search *s;
    const struct scorer *scorer;
    float *similarities; /* room for one row's */
    float *row;          /* room for one, as floats */
    struct rand_seeded rand;
    size_t pool; /* candidates near an example */
    uint32_t *candidates;
    float plateau; /* scorer_plateau */
    bool has_met_plateau;
    float *sum; /* SUM over dot products: what the index is asked for; else NULL */
    uint32_t until_clock;
};

/* No random score up to this one gets into the sample. Listed points are all scored. */
static double random_floor(const struct scoring *c)
{
    const struct topk *top = &c->s->top;
    return c->scorer->kind == SCORER_RANDOM && top->len == top->k && c->s->q->ids == NULL
               ? (double)top->hits[0].score
               : 0;
}

/* The first of the rows from `at` to `end` that needs a score; `end` if none does. */
static uint32_t next_row(struct scoring *c, uint32_t at, uint32_t end)
{
    const double least = random_floor(c);
    if (least == 0) {
        return at;
    }
    return least >= 1 ? end
                      : (uint32_t)fmin(at + log(1 - rand_unit(&c->rand.source)) / log(least), end);
}

/* `len` as in struct vectors. */
static float score_row(struct scoring *c, const void *row, uint32_t len)
{
    const struct scorer *scorer = c->scorer;
    const struct space *space = &c->s->space;
    const float *example = c->s->vector;
    if (scorer->kind == SCORER_RANDOM) {
        return (float)(1 - (1 - random_floor(c)) * (1 - rand_unit(&c->rand.source)));
    }
    if (space->kind == VECTOR_DENSE) {
        const float *floats = row;
        if (!element_is_open(space->element, space->distance)) {
            packed_open(space_packed(space, row), 1, space->distance, c->row);
            floats = c->row;
        }
        scan_similarities(space->distance, floats, example, scorer->examples_len, space->dim,
                          c->similarities);
        return scorer_score(scorer, c->similarities);
    }
    for (uint32_t i = 0; i < scorer->examples_len; i++) {
        c->similarities[i] = space_similarity(space, example, scorer->lens[i], row, len);
        example += scorer->lens[i];
    }
    return scorer_score(scorer, c->similarities);
}

static enum shoal_err look_at_clock(struct scoring *c, struct errbuf *why)
{
    if (c->until_clock-- > 0) {
        return SHOAL_OK;
    }
    c->until_clock = SEARCH_DEADLINE_ROWS;
    return shard__check_deadline(c->s->shard, c->s->q->deadline_ns, why);
}

/* A row without a vector in the space is none for a scorer that compares. */
static bool is_scored(const struct scoring *c, const void *row, uint32_t len)
{
    return c->scorer->kind == SCORER_RANDOM ||
           (row != NULL && (c->s->space.kind != VECTOR_SPARSE || len > 0));
}

static void push_row(struct scoring *c, uint64_t code, const void *row, uint32_t len)
{
    if (is_scored(c, row, len)) {
        const float score = score_row(c, row, len);
        c->has_met_plateau = c->has_met_plateau || score == c->plateau;
        topk_push(&c->s->top, code, score);
    }
}

/* Rows of a segment are compared next; SIZE_MAX: those that grow. */
static void turn_to(struct search *s, const struct generation *g, size_t segment)
{
    if (s->q->scorer.kind == SCORER_RANDOM) {
        return; /* it looks at no vector, and the space may be none */
    }
    s->space.element = segment == SIZE_MAX
                           ? g->schema.spaces[s->q->space].element
                           : segment_element(g->segments[segment].segment, s->q->space);
}

/* --- segments --------------------------------------------------------------------------------- */

static bool allows(const struct index_filter *f, uint32_t bit)
{
    return f->allowed == NULL || (f->allowed[bit / 8] >> (bit % 8) & 1) != 0;
}

/* next_row in a segment. Once all hits have the best score, only a lower id can win. */
static uint32_t next_ordinal(struct scoring *c, const struct segment *segment, uint32_t at)
{
    const struct topk *top = &c->s->top;
    if (top->len == top->k && top->hits[0].score == c->plateau) {
        const struct row_place worst = search_place(top->hits[0].row);
        struct point_id id;
        if (generation_id(c->s->g, &worst, &id) == SHOAL_OK) { /* The winners report damage. */
            return segment_next_before(segment, at, &id);
        }
    }
    return next_row(c, at, segment_info(segment)->rows);
}

/* Leaves out the first `scored` candidates, which ascend. */
static enum shoal_err scan_segment(struct scoring *c, size_t i, const struct index_filter *f,
                                   size_t scored, struct errbuf *why)
{
    const struct segment *segment = c->s->g->segments[i].segment;
    const uint32_t rows = segment_info(segment)->rows;
    uint32_t len = 0;
    size_t next = 0;
    for (uint32_t at = 0; (at = next_ordinal(c, segment, at)) < rows; at++) {
        while (next < scored && c->candidates[next] < at) {
            next++;
        }
        if (!allows(f, at) || (next < scored && c->candidates[next] == at)) {
            continue;
        }
        enum shoal_err rc = look_at_clock(c, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
        const void *row = c->scorer->kind == SCORER_RANDOM
                              ? NULL
                              : segment_vector(segment, c->s->q->space, at, &len);
        push_row(c, search_code(i, at), row, len);
    }
    c->s->plan->scanned += f->allowed_len;
    return SHOAL_OK;
}

/* Appends what the index finds near a vector. */
static enum shoal_err add_candidates(struct scoring *c, size_t i, const struct index_filter *f,
                                     const float *vector, size_t *len, struct errbuf *why)
{
    const struct shard_query *q = c->s->q;
    const struct space_options *options = &c->s->options;
    const struct index_query iq = {
        .vector = vector,
        .distance = c->s->space.distance,
        .k = c->pool,
        .ef = q->params.ef != 0 ? q->params.ef : options->ef,
        .nprobe = q->params.nprobe != 0 ? q->params.nprobe : options->nprobe,
        .filter = f,
        .ignore_codes = q->params.ignore_codes,
        .no_rescore = true, /* they are compared exactly below */
        .oversampling = q->params.oversampling,
    };
    size_t n = 0;
    enum shoal_err rc = segment_search(c->s->g->segments[i].segment, q->space, &iq, c->s->room, &n,
                                       why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    for (size_t j = 0; j < n; j++) {
        c->candidates[(*len)++] = c->s->room[j].row;
    }
    return SHOAL_OK;
}

/* Scores the rows that the index finds. They are the first *scored candidates afterwards. */
static enum shoal_err walk_segment(struct scoring *c, size_t i, const struct index_filter *f,
                                   size_t *scored, struct errbuf *why)
{
    const struct segment *segment = c->s->g->segments[i].segment;
    const uint32_t dim = c->s->space.dim;
    size_t len = 0;
    if (c->sum != NULL) {
        enum shoal_err rc = add_candidates(c, i, f, c->sum, &len, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    for (uint32_t e = 0; c->sum == NULL && e < c->scorer->examples_len; e++) {
        if (!scorer_leads(c->scorer, e)) {
            continue;
        }
        enum shoal_err rc = shard__check_deadline(c->s->shard, c->s->q->deadline_ns, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
        rc = add_candidates(c, i, f, c->s->vector + (size_t)e * dim, &len, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    qsort(c->candidates, len, sizeof(*c->candidates), order_u32);
    for (size_t j = 0; j < len; j++) {
        const uint32_t at = c->candidates[j];
        uint32_t words;
        if (j == 0 || at != c->candidates[j - 1]) {
            push_row(c, search_code(i, at), segment_vector(segment, c->s->q->space, at, &words), 0);
        }
    }
    c->s->plan->segments++;
    *scored = len;
    return SHOAL_OK;
}

static bool few_rows(const struct scoring *c, size_t rows)
{
    const uint64_t work = (uint64_t)rows * scorer_words(c->scorer, c->s->space.dim);
    return work <= SCAN_WORK_MAX || rows <= c->pool;
}

static enum shoal_err score_segment(struct scoring *c, size_t i, struct errbuf *why)
{
    const struct segment *segment = c->s->g->segments[i].segment;
    struct index_filter filter;
    const bool some = search__segment_filter(c->s, i, &filter);
    if (filter.allowed_len == 0 || (c->scorer->kind != SCORER_RANDOM &&
                                    !generation_segment_counts(c->s->g, i, c->s->q->space))) {
        return SHOAL_OK;
    }
    turn_to(c->s, c->s->g, i);
    if (c->candidates == NULL || c->s->q->params.exact || segment_needs_rebuild(segment) ||
        !search__may_ask(c->s, i) || few_rows(c, filter.allowed_len) || c->has_met_plateau) {
        return scan_segment(c, i, &filter, 0, why);
    }
    size_t scored = 0;
    TRY(walk_segment(c, i, some ? &filter : NULL, &scored, why));
    return c->has_met_plateau ? scan_segment(c, i, &filter, scored, why) : SHOAL_OK;
}

/* --- growing rows ----------------------------------------------------------------------------- */

static enum shoal_err score_chunk(struct scoring *c, size_t i, struct errbuf *why)
{
    const struct search *s = c->s;
    const struct chunk_view *v = &s->g->chunks[i];
    struct index_filter filter;
    (void)search__chunk_filter(s, i, &filter);
    if (v->chunk == NULL || filter.allowed_len == 0) {
        return SHOAL_OK;
    }
    for (uint32_t at = next_row(c, 0, v->rows); at < v->rows; at = next_row(c, at + 1, v->rows)) {
        if (!allows(&filter, at)) {
            continue;
        }
        enum shoal_err rc = look_at_clock(c, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
        uint32_t len = 0;
        const void *row = c->scorer->kind == SCORER_RANDOM
                              ? NULL
                              : chunk_vector(v->chunk, &s->g->schema, s->q->space, at, &len);
        push_row(c, search_growing_code(i, at), row, len);
    }
    s->plan->scanned += filter.allowed_len;
    return SHOAL_OK;
}

/* --- all rows --------------------------------------------------------------------------------- */

static uint32_t leads_len(const struct scorer *scorer)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < scorer->examples_len; i++) {
        n += scorer_leads(scorer, i);
    }
    return n;
}

static void add_up(const struct scoring *c)
{
    const uint32_t dim = c->s->space.dim;
    memset(c->sum, 0, dim * sizeof(float));
    for (uint32_t i = 0; i < c->scorer->examples_len; i++) {
        for (uint32_t j = 0; j < dim; j++) {
            c->sum[j] += c->scorer->weights[i] * c->s->vector[(size_t)i * dim + j];
        }
    }
    if (distance_is_cosine(c->s->space.distance)) {
        vector_normalize(c->sum, dim);
    }
}

/* Whether any segment may be asked by its index. Only those over dense vectors are. */
static bool wants_candidates(const struct scoring *c)
{
    const struct generation *g = c->s->g;
    bool any = false;
    if (c->s->space.kind != VECTOR_DENSE) {
        return false;
    }
    for (size_t i = 0; i < g->segments_len && !any; i++) {
        any = !few_rows(c, g->segments[i].live);
    }
    return any && !c->s->q->params.exact && c->s->q->ids == NULL;
}

static void copy_examples(const struct scoring *c, float *to)
{
    const struct scorer *scorer = c->scorer;
    const struct space *space = &c->s->space;
    const size_t words = scorer_words(scorer, space->dim);
    if (words > 0) {
        memcpy(to, c->s->q->vector, words * sizeof(*to));
    }
    for (uint32_t i = 0; i < scorer->examples_len; i++) {
        const uint32_t len = scorer->lens != NULL ? scorer->lens[i] : 0;
        space_normalize(space, to, len);
        to += vector_bytes(space->kind, space->dim, len) / sizeof(*to);
    }
}

/* One block: hits; examples, their sum and a row; similarities; what the index finds; candidates.
 */
static enum shoal_err make_room(struct scoring *c, struct errbuf *why)
{
    struct search *s = c->s;
    const uint32_t dim = s->space.dim;
    const size_t k = s->q->k;
    const uint32_t examples = c->scorer->examples_len;
    const size_t words = scorer_words(c->scorer, dim);
    const bool sums = c->scorer->kind == SCORER_SUM &&
                      distance_higher_is_better(s->space.distance) && s->space.kind == VECTOR_DENSE;
    const uint32_t leads = sums ? 1 : leads_len(c->scorer);
    c->pool = k * POOL_FACTOR < POOL_MIN ? POOL_MIN : k * POOL_FACTOR;
    c->pool = c->pool < SEARCH_K_MAX ? c->pool : SEARCH_K_MAX;
    const size_t pools = leads > 0 && wants_candidates(c) ? leads * c->pool : 0;
    const size_t floats = words + 2 * (size_t)dim + examples;
    s->scratch = mem_aligned(k * sizeof(struct scan_hit) + floats * sizeof(float) +
                             (pools > 0 ? c->pool * sizeof(struct index_hit) : 0) +
                             pools * sizeof(uint32_t));
    if (s->scratch == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for %zu hits", k);
    }
    struct scan_hit *hits = s->scratch;
    float *vectors = (float *)(void *)(hits + k);
    copy_examples(c, vectors);
    s->vector = vectors;
    c->sum = sums ? vectors + words : NULL;
    c->row = vectors + words + dim;
    c->similarities = c->row + dim;
    s->room = (struct index_hit *)(void *)(c->similarities + examples);
    c->candidates = pools > 0 ? (uint32_t *)(void *)(s->room + c->pool) : NULL;
    topk_init(&s->top, DISTANCE_DOT, hits, k); /* a scorer's order: higher is better */
    s->top.ties = s->ties;
    c->plateau = scorer_plateau(c->scorer);
    return SHOAL_OK;
}

static void seed(struct scoring *c)
{
    if (c->scorer->kind == SCORER_RANDOM) {
        rand_seeded_init(&c->rand, rand_u64(shard__config(c->s->shard)->rand));
    }
}

enum shoal_err search__score(struct search *s, struct errbuf *why)
{
    struct scoring c = { .s = s, .scorer = &s->q->scorer };
    enum shoal_err rc = make_room(&c, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    seed(&c);
    if (c.sum != NULL) {
        add_up(&c);
    }
    for (size_t i = 0; i < s->g->segments_len; i++) {
        rc = score_segment(&c, i, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    turn_to(s, s->g, SIZE_MAX);
    const size_t chunks = search__wants_growing(s) ? s->g->chunks_len : 0;
    for (size_t i = 0; i < chunks; i++) {
        rc = score_chunk(&c, i, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return SHOAL_OK;
}

/* --- listed points ---------------------------------------------------------------------------- */

/* The disk is asked for the vectors of so many at once. */
#define READ_AHEAD_POINTS 128u

struct listed {
    struct scoring scoring;
    struct search_formula formula;
    struct shard_view view;
    uint64_t *versions; /* by place in the list */
};

/* Without a scorer: nearness. False when the row is no answer. */
static bool score_listed(struct scoring *c, const void *row, uint32_t len, float *score)
{
    if (c->scorer->kind == SCORER_NEAREST) {
        return row != NULL && search__nearness(c->s, row, len, score);
    }
    if (!is_scored(c, row, len)) {
        return false;
    }
    *score = score_row(c, row, len);
    return true;
}

static enum shoal_err push_vector(struct listed *l, size_t i, const struct state_point *p,
                                  struct errbuf *why)
{
    struct search *s = l->scoring.s;
    struct row_place place;
    struct vectors vectors;
    float score;
    if (!generation_find(l->view.g, p->row, &place)) {
        return err_set(why, SHOAL_ECORRUPT, "row %llu of a point is nowhere",
                       (unsigned long long)p->row);
    }
    generation_vectors(l->view.g, &place, &vectors);
    turn_to(s, l->view.g, place.segment);
    if (score_listed(&l->scoring, vectors.of[s->q->space], vectors.len[s->q->space], &score)) {
        topk_push(&s->top, i, score);
    }
    return SHOAL_OK;
}

static enum shoal_err push_formula(struct listed *l, size_t i, const struct state_point *p,
                                   struct errbuf *why)
{
    float score = 0;
    enum shoal_err rc = search__formula_score(&l->formula, i, p, &score, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    topk_push(&l->scoring.s->top, i, score);
    return SHOAL_OK;
}

static enum shoal_err push_listed(struct listed *l, size_t i, struct errbuf *why)
{
    struct search *s = l->scoring.s;
    struct state_point p;
    /* Payloads may be large. */
    enum shoal_err rc = s->q->formula.tree != NULL
                            ? shard__check_deadline(s->shard, s->q->deadline_ns, why)
                            : look_at_clock(&l->scoring, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = state_point_get(l->view.state, l->view.txn, &s->q->ids[i], &p, why);
    if (rc != SHOAL_OK) {
        return rc == SHOAL_ENOTFOUND ? SHOAL_OK : rc;
    }
    l->versions[i] = p.version;
    s->plan->scanned++;
    return s->q->formula.tree != NULL ? push_formula(l, i, &p, why) : push_vector(l, i, &p, why);
}

/* A point that cannot be looked up is left to push_listed, which reports the failure. */
static void read_listed_ahead(const struct listed *l, size_t first)
{
    const struct shard_query *q = l->scoring.s->q;
    const struct generation *g = l->view.g;
    const size_t len = q->ids_len - first < READ_AHEAD_POINTS ? q->ids_len - first
                                                              : READ_AHEAD_POINTS;
    if (q->formula.tree != NULL || !generation_is_on_disk(g, q->space) ||
        !page_faults_are_recent(len)) {
        return;
    }
    for (size_t i = first; i < first + len; i++) {
        struct state_point p;
        struct row_place place;
        if (state_point_get(l->view.state, l->view.txn, &q->ids[i], &p, NULL) == SHOAL_OK &&
            generation_find(g, p.row, &place) && place.segment != SIZE_MAX) {
            segment_read_vector_ahead(g->segments[place.segment].segment, q->space, place.at);
        }
    }
}

static void name_listed(const struct listed *l, size_t len, struct shard_hit *hits)
{
    const struct search *s = l->scoring.s;
    for (size_t i = 0; i < len; i++) {
        const size_t at = (size_t)s->top.hits[i].row;
        hits[i] = (struct shard_hit){ .id = s->q->ids[at],
                                      .version = l->versions[at],
                                      .score = s->top.hits[i].score };
    }
}

static int compare_listed(const void *ids, uint64_t a, uint64_t b)
{
    return point_id_compare((const struct point_id *)ids + a, (const struct point_id *)ids + b);
}

static enum shoal_err make_listed_room(struct scoring *c, struct errbuf *why)
{
    struct search *s = c->s;
    if (s->q->formula.tree == NULL) {
        return c->scorer->kind == SCORER_NEAREST ? search__prepare(s, why) : make_room(c, why);
    }
    s->scratch = mem_calloc(s->q->k, sizeof(struct scan_hit));
    if (s->scratch == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for %u hits", s->q->k);
    }
    topk_init(&s->top, DISTANCE_DOT, s->scratch, s->q->k); /* as with a scorer */
    return SHOAL_OK;
}

enum shoal_err search__listed(struct search *s, struct shard_hit *hits, size_t *n_out,
                              struct errbuf *why)
{
    struct listed l = { .scoring = { .s = s, .scorer = &s->q->scorer } };
    enum shoal_err rc = make_listed_room(&l.scoring, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    s->top.ties = (struct tie_order){ .compare = compare_listed, .arg = s->q->ids };
    seed(&l.scoring);
    l.versions = mem_calloc(s->q->ids_len + 1, sizeof(*l.versions));
    if (l.versions == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for %zu points", s->q->ids_len);
    }
    s->plan->matched = s->q->ids_len;
    rc = shard__view_begin(s->shard, &l.view, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    if (s->q->formula.tree != NULL) {
        rc = search__formula_begin(&l.formula, s, &l.view, why);
        if (rc != SHOAL_OK) {
            goto done;
        }
    }
    for (size_t i = 0; i < s->q->ids_len; i++) {
        if (i % READ_AHEAD_POINTS == 0) {
            read_listed_ahead(&l, i);
        }
        rc = push_listed(&l, i, why);
        if (rc != SHOAL_OK) {
            goto done;
        }
    }
    const size_t len = search__finish(s);
    name_listed(&l, len, hits);
    *n_out = len;
done:
    search__formula_end(&l.formula);
    shard__view_end(&l.view);
    mem_free(l.versions);
    (void)snprintf(s->plan->text, sizeof(s->plan->text), "%zu points compared", s->q->ids_len);
    return rc;
}
