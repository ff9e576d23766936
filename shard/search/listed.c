/* Ranks the points that a query lists, by their vectors or by a formula. Its filter is not asked.
 * A formula reads each payload where it lies, so that none has to travel to whoever asks. */
#include "base/mem.h"
#include "base/page_faults.h"
#include "base/work.h"
#include "shard/filter/filter_lookup.h"
#include "shard/filter/formula.h"
#include "shard/search/scoring.h"
#include "shard/state/state_announce.h"

#include <sys/param.h>

/* The disk is asked for the vectors of so many at once. */
#define READ_AHEAD_POINTS 128U

static int compare_listed(const void *ids, uint64_t a, uint64_t b)
{
    return point_id_compare((const struct point_id *)ids + a, (const struct point_id *)ids + b);
}

/* Looks the i-th point of the list up, and notes its version. */
static enum shoal_err find_point(struct search_step *step, size_t i, struct state_point *p,
                                 bool *is_found, struct errbuf *why)
{
    const struct search_scope *s = step->plan->scope;
    const enum shoal_err rc = state_point_get(s->view.state, s->view.txn, &s->q->ids[i], p, why);
    *is_found = rc == SHOAL_OK && !generation_hides(s->g, p->row);
    if (*is_found) {
        step->versions[i] = p->version;
        step->tally.scanned++;
    }
    return rc == SHOAL_ENOTFOUND ? SHOAL_OK : rc;
}

/* --- by vectors ------------------------------------------------------------------------------- */

/* A point that cannot be looked up is left to find_point, which reports the failure. */
static void read_vectors_ahead(const struct search_scope *s, size_t first)
{
    const struct shard_query *q = s->q;
    const size_t len = MIN(q->ids_len - first, READ_AHEAD_POINTS);
    if (!generation_is_on_disk(s->g, q->space) || !page_faults_are_recent(len)) {
        return;
    }
    for (size_t i = first; i < first + len; i++) {
        struct state_point p;
        struct row_place place;
        if (state_point_get(s->view.state, s->view.txn, &q->ids[i], &p, NULL) == SHOAL_OK &&
            generation_find(s->g, p.row, &place) && place.segment != SIZE_MAX) {
            segment_read_vector_ahead(s->g->segments[place.segment].segment, q->space, place.at);
        }
    }
}

/* Brings the vectors of all listed points from the store together. */
static enum shoal_err fetch_vectors_ahead(const struct search_scope *s, struct errbuf *why)
{
    SCOPED(mem_free) uint64_t *rows = mem_array(s->q->ids_len + 1, sizeof(*rows));
    size_t len = 0;
    TRY_ALLOC(rows);
    for (size_t i = 0; i < s->q->ids_len; i++) {
        struct state_point p;
        if (state_point_get(s->view.state, s->view.txn, &s->q->ids[i], &p, NULL) == SHOAL_OK) {
            rows[len++] = p.row;
        }
    }
    return generation_fetch_ahead(s->g, rows, len, 1U << s->q->space, why);
}

static enum shoal_err push_vector(struct search_step *step, struct search_scoring *c, size_t i,
                                  const struct state_point *p, struct errbuf *why)
{
    const struct search_scope *s = step->plan->scope;
    struct row_place place;
    struct vectors vectors;
    float score;
    SCOPED(arena_release) struct arena copy = arena_make(SIZE_MAX);
    if (!generation_find(s->g, p->row, &place)) {
        return err_set(why, SHOAL_ECORRUPT, "row %llu of a point is nowhere",
                       (unsigned long long)p->row);
    }
    TRY(generation_fetch_vectors(s->g, &place, 1U << s->q->space, &copy, &vectors));
    search__scoring_turn_to(c, place.segment);
    if (search__score_row(c, vectors.of[s->q->space], vectors.len[s->q->space], &score)) {
        topk_push(&step->top, i, score);
    }
    return SHOAL_OK;
}

static enum shoal_err rank_by_vectors(struct search_step *step, struct errbuf *why)
{
    const struct search_scope *s = step->plan->scope;
    SCOPED(search__scoring_end) struct search_scoring scoring = { .row = NULL };
    const bool is_remote = generation_is_remote(s->g);
    TRY(search__scoring_begin(&scoring, step, why));
    TRY(is_remote ? fetch_vectors_ahead(s, why) : SHOAL_OK);
    for (size_t i = 0; i < s->q->ids_len; i++) {
        struct state_point p;
        bool is_found = false;
        if (i % READ_AHEAD_POINTS == 0 && !is_remote) {
            read_vectors_ahead(s, i);
        }
        TRY(search__look_at_clock(&scoring, why));
        TRY(find_point(step, i, &p, &is_found, why));
        if (is_found) {
            TRY(push_vector(step, &scoring, i, &p, why));
        }
    }
    return SHOAL_OK;
}

/* --- by a formula ----------------------------------------------------------------------------- */

static enum shoal_err push_formula(struct search_step *step, const struct formula_bound *formula,
                                   size_t i, const struct state_point *p, struct errbuf *why)
{
    const struct search_scope *s = step->plan->scope;
    const struct shard_query *q = s->q;
    struct formula_point point = {
        .point = { .id = q->ids[i],
                   .schema = &s->g->schema,
                   .spaces = schema_spaces_at(&s->g->schema, p->row, p->spaces) },
        .scores = q->formula.scores + (i * q->formula.sources),
        .scores_len = q->formula.sources,
    };
    struct slice payload = slice_make(NULL, 0);
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct json_value root;
    if (step->plan->reads_payloads) {
        TRY(state_payload_of(s->view.state, s->view.txn, &q->ids[i], p->row, &payload, why));
    }
    if (payload.len > 0) {
        const enum shoal_err rc = json_parse(payload, &doc, why);
        if (rc != SHOAL_OK) {
            return rc == SHOAL_EPARSE ? err_prefix(why, SHOAL_ECORRUPT, "a payload") : rc;
        }
        root = json_root(doc);
        point.payload = &root;
    }
    if (!work_spend(FILTER_POINT_STEPS + payload.len)) {
        return work_status(why);
    }
    float score = 0;
    TRY(formula_score(formula, &point, &score, why));
    topk_push(&step->top, i, score);
    return SHOAL_OK;
}

static enum shoal_err rank_by_formula(struct search_step *step, struct errbuf *why)
{
    const struct search_scope *s = step->plan->scope;
    struct formula_bound formula;
    SCOPED(arena_release) struct arena arena;
    arena_init(&arena, FILTER_LOOKUP_BYTES_MAX);
    TRY(formula_bind(s->q->formula.tree, s->view.state, s->view.txn, &arena, &formula, why));
    for (size_t i = 0; i < s->q->ids_len; i++) {
        struct state_point p;
        bool is_found = false;
        TRY(shard__check_deadline(s->shard, s->q->deadline_ns, why)); /* Payloads may be large. */
        TRY(find_point(step, i, &p, &is_found, why));
        if (is_found) {
            TRY(push_formula(step, &formula, i, &p, why));
        }
    }
    return SHOAL_OK;
}

/* --- both ------------------------------------------------------------------------------------- */

enum shoal_err search__rank_listed(struct search_step *step, struct errbuf *why)
{
    const struct search_scope *s = step->plan->scope;
    step->top.ties = (struct tie_order){ .compare = compare_listed, .arg = s->q->ids };
    TRY(state_announce_ids(s->view.state, s->view.txn, s->q->ids, sizeof(*s->q->ids), s->q->ids_len,
                           step->plan->reads_payloads, why));
    return s->ranking == SEARCH_BY_FORMULA ? rank_by_formula(step, why)
                                           : rank_by_vectors(step, why);
}

void search__name_listed(const struct search_step *step, struct shard_hit *hits)
{
    for (size_t i = 0; i < step->ranked; i++) {
        const size_t at = (size_t)step->top.hits[i].row;
        hits[i] = (struct shard_hit){ .id = step->plan->scope->q->ids[at],
                                      .version = step->versions[at],
                                      .score = step->top.hits[i].score };
    }
}
