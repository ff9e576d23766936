/* Listed points, scored by a formula: the payload of each is read where it lies, so that none has
 * to travel to whoever asks. */
#include "base/work.h"
#include "shard/filter/filter_lookup.h"
#include "shard/filter/formula.h"
#include "shard/shard_search.h"

enum shoal_err search__formula_begin(struct search_formula *f, const struct search *s,
                                     const struct shard_view *view, struct errbuf *why)
{
    const struct shard_formula *q = &s->q->formula;
    *f = (struct search_formula){ .s = s, .view = view, .sources = q->sources };
    arena_init(&f->arena, FILTER_LOOKUP_BYTES_MAX);
    return formula_bind(q->tree, view->state, view->txn, &f->arena, &f->formula, why);
}

enum shoal_err search__formula_score(const struct search_formula *f, size_t i,
                                     const struct state_point *p, float *score, struct errbuf *why)
{
    const struct point_id *id = &f->s->q->ids[i];
    const struct schema *schema = &f->view->g->schema;
    struct formula_point point = {
        .point = { .id = *id,
                   .schema = schema,
                   .spaces = schema_spaces_at(schema, p->row, p->spaces) },
        .scores = f->s->q->formula.scores + i * f->sources,
        .scores_len = f->sources,
    };
    struct slice payload = slice_make(NULL, 0);
    struct json_doc *doc = NULL;
    struct json_value root;
    enum shoal_err rc = SHOAL_OK;
    if (formula_needs_payload(f->formula.formula)) {
        rc = state_payload_get(f->view->state, f->view->txn, id, &payload, why);
    }
    if (rc != SHOAL_OK) {
        goto done;
    }
    if (payload.len > 0) {
        rc = json_parse(payload, &doc, why);
        rc = rc == SHOAL_EPARSE ? err_prefix(why, SHOAL_ECORRUPT, "a payload") : rc;
    }
    if (rc != SHOAL_OK) {
        goto done;
    }
    if (doc != NULL) {
        root = json_root(doc);
        point.payload = &root;
    }
    rc = work_spend(FILTER_POINT_STEPS + payload.len)
             ? formula_score(&f->formula, &point, score, why)
             : work_status(why);
done:
    json_free(doc);
    return rc;
}

void search__formula_end(struct search_formula *f)
{
    arena_release(&f->arena);
    *f = (struct search_formula){ .s = NULL };
}
