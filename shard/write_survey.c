#include "shard/write_survey.h"

#include "base/json/json.h"
#include "base/point/hidden_members.h"
#include "base/work.h"
#include "shard/filter/filter_audit.h"
#include "shard/filter/filter_join.h"
#include "shard/filter_walk.h"
#include "shard/shard_view.h"
#include "shard/state/marks.h"

#include <inttypes.h>

/* A filter may take so many steps while other writes wait: about a tenth of a second. */
#define BRIEF_STEPS (UINT64_C(1) << 27)
/* A heavier filter is always resolved. Writes that reach the log before it could make it costly. */
#define PLAIN_WEIGHT_MAX 64u
/* So many UUIDs fit an entry of the log as text, with room for the rest of the op. */
#define RESOLVED_POINTS_MAX 500000u

/* Edits within these limits cost little more than the points that they change. */
#define PLAIN_PATCH_BYTES_MAX 4096u
#define PLAIN_KEYS_MAX 16u
/* Other edits get steps for the whole op, for each point, and for each byte of its payload. A byte
 * of a patch takes two steps. */
#define EDIT_STEPS (UINT64_C(1) << 28)
#define EDIT_POINT_STEPS (2 * PLAIN_PATCH_BYTES_MAX)
#define EDIT_BYTE_STEPS 32u

struct surveyed_point {
    struct point_id id;
    bool matches;
};

static struct surveyed_point *candidates_of(const struct write_survey *v, size_t *len)
{
    *len = v->candidates.len / sizeof(struct surveyed_point);
    return (struct surveyed_point *)(void *)v->candidates.data;
}

static enum shoal_err add_candidate(struct write_survey *v, const struct point_id *id, bool matches,
                                    struct errbuf *why)
{
    const struct surveyed_point c = { .id = *id, .matches = matches };
    const enum shoal_err rc = buf_append(&v->candidates, &c, sizeof(c));
    return rc == SHOAL_OK ? rc : err_set(why, rc, "out of memory for the points of a filter");
}

void write_survey_init(struct write_survey *v, struct shard *s, const struct op *op)
{
    *v = (struct write_survey){ .shard = s, .op = op, .edit_credit = EDIT_STEPS };
    arena_init(&v->arena, FILTER_LOOKUP_BYTES_MAX);
    buf_init(&v->candidates, RESOLVED_POINTS_MAX * sizeof(struct surveyed_point));
}

void write_survey_release(struct write_survey *v)
{
    buf_release(&v->candidates);
    arena_release(&v->arena);
}

/* --- edits ------------------------------------------------------------------------------------ */

static bool edits_payloads(const struct op *op)
{
    return op->kind == OP_SET_PAYLOAD || op->kind == OP_MERGE_PAYLOAD ||
           op->kind == OP_OVERWRITE_PAYLOAD || op->kind == OP_DELETE_PAYLOAD;
}

static bool is_costly(const struct op *op, const struct payload_edit *edit)
{
    if (op->kind == OP_DELETE_PAYLOAD) {
        return payload_keys_len(edit->keys) > PLAIN_KEYS_MAX;
    }
    for (size_t i = 0; i < edit->patch.path.len; i++) {
        if (edit->patch.path.steps[i].kind == JSON_STEP_EACH) {
            return true;
        }
    }
    return op->payloads[0].len > PLAIN_PATCH_BYTES_MAX;
}

/* Runs the edit on one payload and drops the result. */
static enum shoal_err try_edit(struct write_survey *v, const struct shard_view *view,
                               const struct point_id *id, struct errbuf *why)
{
    struct slice old;
    struct slice edited;
    struct arena scratch;
    struct buf text;
    TRY(state_payload_get(view->state, view->txn, id, &old, why));
    v->edit_credit += EDIT_POINT_STEPS + EDIT_BYTE_STEPS * old.len;
    struct work_meter meter = { .steps_max = v->edit_credit };
    arena_init(&scratch, FILTER_LOOKUP_BYTES_MAX);
    buf_init(&text, RLOG_ENTRY_MAX);
    work_begin(&meter);
    enum shoal_err rc = payload_edit_run(&v->edit, old, &scratch, &text, &edited, why);
    /* A payload that grows too large is refused when the op is applied. */
    rc = work_end(&meter, rc == SHOAL_ETOOBIG ? SHOAL_OK : rc, why);
    buf_release(&text);
    arena_release(&scratch);
    if (rc == SHOAL_ETOOBIG) {
        return err_set(why, rc,
                       "this change of payloads is too much work for one request, and nothing is "
                       "written; change fewer points at a time, or send a smaller payload or fewer "
                       "keys");
    }
    v->edit_credit -= rc == SHOAL_OK ? meter.steps : 0;
    return rc;
}

static enum shoal_err try_edits(struct write_survey *v, struct errbuf *why)
{
    struct shard_view view;
    size_t len = 0;
    const struct surveyed_point *list = candidates_of(v, &len);
    enum shoal_err rc = shard__view_begin_long(v->shard, &view, why);
    for (size_t i = 0; i < len && rc == SHOAL_OK; i++) {
        rc = try_edit(v, &view, &list[i].id, why);
    }
    shard__view_end(&view);
    return rc;
}

/* --- filters ---------------------------------------------------------------------------------- */

/* Evaluates a filter that chooses the points. Of too many matches only the number is kept. */
static enum shoal_err walk(struct write_survey *v, const struct shard_view *view,
                           struct errbuf *why)
{
    struct filter_walk walk;
    struct state_seen seen;
    v->matches = 0;
    buf_reset(&v->candidates);
    enum shoal_err rc = filter_walk_begin(&walk, view->state, view->txn, NULL, view->g,
                                          v->op->filter, NULL, false, why);
    while (rc == SHOAL_OK) {
        rc = filter_walk_next(&walk, &seen, why);
        if (rc == SHOAL_OK && ++v->matches <= RESOLVED_POINTS_MAX) {
            rc = add_candidate(v, &seen.id, true, why);
        }
    }
    v->is_joined = filter_join_is_used(walk.found.bound.join);
    filter_walk_end(&walk);
    return rc == SHOAL_ENOTFOUND ? SHOAL_OK : rc;
}

static enum shoal_err evaluate_changed(struct write_survey *v, const struct shard_view *view,
                                       struct errbuf *why)
{
    struct shard_test test = {
        .state = view->state, .schema = &view->g->schema, .txn = view->txn, .filter = v->op->filter
    };
    size_t len = 0;
    struct surveyed_point *list = candidates_of(v, &len);
    enum shoal_err rc = SHOAL_OK;
    for (size_t i = 0; i < len && rc == SHOAL_OK && view->g->applied > v->applied; i++) {
        struct state_point p;
        (void)work_spend(FILTER_POINT_STEPS);
        rc = state_point_get(view->state, view->txn, &list[i].id, &p, why);
        if (rc == SHOAL_ENOTFOUND) {
            list[i].matches = false;
            rc = SHOAL_OK;
        } else if (rc == SHOAL_OK && p.version > v->applied) {
            rc = shard__is_met(&test, &list[i].id, &p, &list[i].matches, why);
        }
    }
    v->is_joined = filter_join_is_used(test.bound.join);
    shard__test_end(&test);
    return rc;
}

struct marked_rows {
    struct write_survey *survey;
    const struct shard_view *view;
    struct shard_test test;
    enum shoal_err rc;
    struct errbuf *why;
};

static enum shoal_err take_marked(struct marked_rows *m, uint64_t row)
{
    struct row_place place;
    struct point_id id;
    struct state_point p;
    bool matches = false;
    if (!generation_find(m->view->g, row, &place)) {
        return SHOAL_OK;
    }
    TRY_PREFIX(generation_id(m->view->g, &place, &id), m->why, "the id of a row");
    TRY(state_point_get(m->view->state, m->view->txn, &id, &p, m->why));
    TRY(shard__is_met(&m->test, &id, &p, &matches, m->why));
    return matches && ++m->survey->matches <= RESOLVED_POINTS_MAX
               ? add_candidate(m->survey, &id, true, m->why)
               : SHOAL_OK;
}

static void see_marked(void *arg, uint64_t row)
{
    struct marked_rows *m = arg;
    if (m->rc == SHOAL_OK) {
        m->rc = take_marked(m, row);
    }
}

static enum shoal_err find_revisions(const struct write_survey *v, struct postings *p,
                                     struct rows *out, struct errbuf *why)
{
    struct rows_union all = { .arena = p->arena };
    for (size_t i = 0; i < v->revisions_len; i++) {
        TRY(marks_add_revision(p, v->revisions[i], &all, why));
    }
    return rows_union_finish(&all, out);
}

/* Adds the rows of the revisions that have come since the last pass. */
static enum shoal_err walk_revisions(struct write_survey *v, const struct shard_view *view,
                                     struct errbuf *why)
{
    SCOPED(arena_release) struct arena arena = arena_make(FILTER_LOOKUP_BYTES_MAX);
    struct postings p = { .state = view->state, .txn = view->txn, .arena = &arena };
    struct rows rows = rows_none();
    struct marked_rows m = { .survey = v,
                             .view = view,
                             .test = { .state = view->state,
                                       .schema = &view->g->schema,
                                       .txn = view->txn,
                                       .filter = v->op->filter },
                             .why = why };
    m.rc = v->next_row > 0 ? evaluate_changed(v, view, why) : SHOAL_OK;
    m.rc = m.rc == SHOAL_OK ? find_revisions(v, &p, &rows, why) : m.rc;
    rows_each_between(&rows, v->next_row, view->g->next_row, see_marked, &m);
    v->next_row = m.rc == SHOAL_OK ? view->g->next_row : v->next_row;
    shard__test_end(&m.test);
    postings_end(&p);
    return m.rc;
}

typedef enum shoal_err pass_fn(struct write_survey *v, const struct shard_view *view,
                               struct errbuf *why);

static enum shoal_err run_pass(struct write_survey *v, pass_fn *pass, bool is_brief, bool *is_done,
                               struct errbuf *why)
{
    struct shard_view view;
    struct work_meter meter = { .steps_max = is_brief ? BRIEF_STEPS : 0 };
    *is_done = false;
    TRY(is_brief ? shard__view_begin(v->shard, &view, why)
                 : shard__view_begin_long(v->shard, &view, why));
    work_begin(&meter);
    const enum shoal_err rc = work_end(&meter, pass(v, &view, why), why);
    if (rc == SHOAL_OK) {
        v->applied = view.g->applied;
        *is_done = true;
    }
    shard__view_end(&view);
    if (meter.stopped != SHOAL_ETOOBIG) {
        return rc;
    }
    err_clear(why);
    return SHOAL_OK;
}

enum shoal_err write_survey_refresh(struct write_survey *v, bool is_brief, bool *is_done,
                                    struct errbuf *why)
{
    return run_pass(v, v->revisions_len > 0 ? walk_revisions : evaluate_changed, is_brief, is_done,
                    why);
}

/* --- the whole -------------------------------------------------------------------------------- */

bool write_survey_is_needed(const struct write_survey *v)
{
    const struct op *op = v->op;
    struct filter_ids ids;
    if (op->kind == OP_MERGE_PAYLOAD || op->kind == OP_DELETE_PAYLOAD ||
        (edits_payloads(op) && op->payloads[0].len > PLAIN_PATCH_BYTES_MAX)) {
        return true;
    }
    return op->filter != NULL &&
           (filter_weight(op->filter) > FILTER_LIGHT_WEIGHT_MAX || filter_may_join(op->filter) ||
            (op->points_len == 0 && !filter_candidates(op->filter, &ids)));
}

static enum shoal_err take_op(struct write_survey *v, struct errbuf *why)
{
    const struct op *op = v->op;
    enum shoal_err rc = SHOAL_OK;
    if (edits_payloads(op)) {
        rc = payload_edit_parse(op, &v->arena, &v->edit, why);
        v->has_costly_edit = rc == SHOAL_OK && is_costly(op, &v->edit);
    }
    for (uint32_t i = 0; i < op->points_len && rc == SHOAL_OK; i++) {
        rc = add_candidate(v, &op->points[i], false, why);
    }
    return rc;
}

enum shoal_err write_survey_run(struct write_survey *v, uint64_t deadline_ns, struct errbuf *why)
{
    static const struct shard_fresh acknowledged = { .latest = true };
    const struct op *op = v->op;
    if (v->is_guarded && op->points_len == 0) {
        v->revisions = filter_required_texts(op->filter, SLICE_LIT(REVISION_MEMBER),
                                             &v->revisions_len);
    }
    pass_fn *const pass = v->revisions_len > 0  ? walk_revisions
                          : op->points_len == 0 ? walk
                                                : evaluate_changed;
    uint64_t seen = 0;
    bool is_done = op->filter == NULL;
    TRY(take_op(v, why));
    const bool is_plain = !v->has_costly_edit && filter_weight(op->filter) <= PLAIN_WEIGHT_MAX;
    v->is_counted = op->points_len == 0;
    if (is_plain && !is_done && v->revisions_len == 0) {
        TRY(run_pass(v, pass, true, &is_done, why));
    }
    /* A split repeats the entry on a copy, which may have a point before it has its head. */
    if (is_plain && is_done && !v->is_joined) {
        return SHOAL_OK;
    }
    /* The entry will not see the writes that were acknowledged before it, so the survey must. */
    TRY(shard_catch_up(v->shard, &acknowledged, deadline_ns, &seen, why));
    if (op->filter != NULL) {
        TRY(run_pass(v, pass, false, &is_done, why));
    }
    v->is_resolved = op->filter != NULL && v->matches <= RESOLVED_POINTS_MAX;
    if (v->matches > RESOLVED_POINTS_MAX && !is_plain) {
        return err_set(why, SHOAL_ETOOBIG,
                       "the filter chooses %" PRIu64 " points of one shard, and a write with so "
                       "many conditions or so large a payload may choose %u; nothing is written. "
                       "Divide it, for example by the condition \"slice\"",
                       v->matches, RESOLVED_POINTS_MAX);
    }
    return v->has_costly_edit ? try_edits(v, why) : SHOAL_OK;
}

enum shoal_err write_survey_encode(const struct write_survey *v, struct buf *out,
                                   struct errbuf *why)
{
    struct op op = *v->op;
    struct buf text;
    struct json_writer w;
    size_t len = 0;
    const struct surveyed_point *list = candidates_of(v, &len);
    buf_init(&text, RLOG_ENTRY_MAX);
    (void)buf_append_str(&text, "{\"must\":[{\"has_id\":");
    json_writer_init(&w, &text);
    json_begin_array(&w);
    for (size_t i = 0; i < len; i++) {
        if (list[i].matches) {
            point_id_put(&w, &list[i].id);
        }
    }
    json_end_array(&w);
    (void)buf_append_str(&text, "}]}");
    op.filter_json = buf_slice(&text);
    const enum shoal_err rc = text.failed != SHOAL_OK ? text.failed : op_encode(out, &op);
    buf_release(&text);
    return rc != SHOAL_ETOOBIG ? rc
                               : err_set(why, rc,
                                         "with the ids of its points the write is larger than one "
                                         "log entry may be; write fewer points at a time");
}
