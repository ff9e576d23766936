#include "shard/filter/filter_join.h"

#include "base/array.h"
#include "base/json/json_skim.h"
#include "base/order.h"
#include "base/point/hidden_members.h"
#include "base/point/shared_member.h"
#include "base/scope.h"
#include "base/work.h"
#include "shard/filter/filter_lookup.h"
#include "shard/filter/filter_tree.h"
#include "shard/filter/filter_verdict.h"
#include "shard/segment/generation.h"

#include <stdlib.h>

/* So many heads are remembered, each at the place of its hash. */
#define HEADS_MAX 64U

/* What a head says. Its lists keep their room for the next head at its place. */
struct known_head {
    struct point_id id;
    bool is_read;
    bool *answers;        /* to the joined conditions */
    struct point_id *ids; /* sorted */
    size_t ids_len, ids_cap;
    uint64_t *revisions; /* their hashes, sorted */
    size_t revisions_len, revisions_cap;
};

/* It stands in the place of a condition on the shared member. */
struct joined_condition {
    const struct filter_condition *original;
    struct filter_join *join;
    size_t number;
    struct joined_condition *next;
};

struct filter_join {
    const struct state *state;
    struct store_txn *txn;
    struct arena *arena;
    /* These are made for the first point that has only a part. */
    struct filter_clause root;
    struct joined_condition *conditions;
    size_t conditions_len;
    struct known_head *heads;
    bool is_used;
    /* These are about the point that is being asked. */
    struct slice text;
    struct point_id head_id;
    bool has_looked;
    const struct known_head *head; /* NULL: none names the point */
    enum shoal_err rc;
    struct errbuf *why;
};

static bool is_on_shared(const struct filter_condition *c)
{
    return c->path.len > 0 && slice_is(c->path.steps[0].key, SHARED_MEMBER);
}

static bool clause_may_join(const struct filter_clause *clause)
{
    const struct filter_conditions *lists[] = { &clause->must, &clause->should, &clause->must_not,
                                                &clause->min_should };
    for (size_t l = 0; l < sizeof(lists) / sizeof(lists[0]); l++) {
        for (size_t i = 0; i < lists[l]->len; i++) {
            const struct filter_condition *c = &lists[l]->items[i];
            if (c->kind == &filter_condition_clause ? clause_may_join(c->of) : is_on_shared(c)) {
                return true;
            }
        }
    }
    return false;
}

bool filter_may_join(const struct filter *f)
{
    return filter_needs_payload(f) && clause_may_join(&f->root);
}

enum shoal_err filter_join_make(const struct filter *f, const struct state *s,
                                struct store_txn *txn, struct arena *arena,
                                struct filter_join **out)
{
    *out = NULL;
    if (filter_may_join(f)) {
        TRY_ALLOC(*out = arena_alloc(arena, sizeof(**out)));
        **out = (struct filter_join){ .state = s, .txn = txn, .arena = arena };
    }
    return SHOAL_OK;
}

bool filter_join_is_used(const struct filter_join *j)
{
    return j != NULL && j->is_used;
}

/* --- heads ------------------------------------------------------------------------------------ */

static enum shoal_err skim(struct slice text, const struct slice *keys, size_t len,
                           struct json_doc **out, struct errbuf *why)
{
    if (!work_spend(FILTER_POINT_STEPS + text.len)) {
        return work_status(why);
    }
    const enum shoal_err rc = json_skim(text.len > 0 ? text : SLICE_LIT("{}"), keys, len, out, why);
    return rc == SHOAL_OK || rc == SHOAL_ENOMEM
               ? rc
               : err_prefix(why, SHOAL_ECORRUPT, "stored payload of a document");
}

static enum shoal_err read_sharers(struct json_value payload, struct arena *arena,
                                   struct known_head *h)
{
    struct json_value v;
    struct slice text;
    struct point_id id;
    h->ids_len = h->revisions_len = 0;
    if (json_get(payload, SHARED_WITH_IDS, &v)) {
        for (struct json_iter it = json_iter(v); json_next(&it, NULL, &v);) {
            if (json_string(v, &text) && point_id_parse_uuid(text, &id) == SHOAL_OK) {
                TRY(ARRAY_PUSH(arena, h->ids, h->ids_len, &h->ids_cap, id));
            }
        }
        h->ids_len = filter__sort_ids(h->ids, h->ids_len);
    }
    if (json_get(payload, SHARED_WITH_REVISIONS, &v)) {
        for (struct json_iter it = json_iter(v); json_next(&it, NULL, &v);) {
            if (json_string(v, &text) && text.len > 0) {
                TRY(ARRAY_PUSH(arena, h->revisions, h->revisions_len, &h->revisions_cap,
                               hash64(text.data, text.len)));
            }
        }
    }
    if (h->revisions_len > 1) {
        qsort(h->revisions, h->revisions_len, sizeof(*h->revisions), order_u64);
    }
    return SHOAL_OK;
}

static enum shoal_err read_head(struct filter_join *j, const struct filter_bound *b,
                                const struct filter_point *point, struct known_head *h)
{
    const struct slice keys[] = { SLICE_LIT(SHARED_MEMBER), SLICE_LIT(SHARED_WITH_IDS),
                                  SLICE_LIT(SHARED_WITH_REVISIONS) };
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct slice text;
    h->is_read = false;
    if (h->answers == NULL) {
        TRY_ALLOC(h->answers = arena_array(j->arena, j->conditions_len, sizeof(*h->answers)));
    }
    TRY(state_payload_get(j->state, j->txn, &j->head_id, &text, j->why));
    TRY(skim(text, keys, sizeof(keys) / sizeof(keys[0]), &doc, j->why));
    const struct json_value payload = json_root(doc);
    TRY(read_sharers(payload, j->arena, h));
    for (const struct joined_condition *c = j->conditions; c != NULL; c = c->next) {
        h->answers[c->number] = work_spend(FILTER_STEPS) &&
                                c->original->kind->holds(b, c->original, point, &payload);
    }
    h->id = j->head_id;
    h->is_read = true;
    return SHOAL_OK;
}

static enum shoal_err find_head(struct filter_join *j, const struct filter_bound *b,
                                const struct filter_point *point)
{
    struct known_head *h = &j->heads[point_id_hash(&j->head_id) % HEADS_MAX];
    if (!h->is_read || point_id_compare(&h->id, &j->head_id) != 0) {
        TRY(read_head(j, b, point, h));
    }
    bool is_named = filter__list_has(h->ids, h->ids_len, sizeof(*h->ids), &point->id,
                                     filter_id_compare);
    if (!is_named && h->revisions_len > 0) {
        const struct slice key = SLICE_LIT(REVISION_MEMBER);
        SCOPED(json_free) struct json_doc *doc = NULL;
        struct slice revision = SLICE_LIT("");
        TRY(skim(j->text, &key, 1, &doc, j->why));
        (void)json_get_string(json_root(doc), REVISION_MEMBER, &revision);
        const uint64_t hash = hash64(revision.data, revision.len);
        is_named = filter__list_has(h->revisions, h->revisions_len, sizeof(hash), &hash, order_u64);
    }
    j->head = is_named ? h : NULL;
    return SHOAL_OK;
}

/* --- points ----------------------------------------------------------------------------------- */

static bool joined_holds(const struct filter_bound *b, const struct filter_condition *c,
                         const struct filter_point *point, const struct json_value *payload)
{
    const struct joined_condition *joined = c->of;
    const struct filter_condition *original = joined->original;
    struct filter_join *j = joined->join;
    struct point_id head;
    if (!field_lies_in_head(&original->path, *payload, &head)) {
        return original->kind->holds(b, original, point, payload);
    }
    if (!j->has_looked) {
        j->has_looked = j->is_used = true;
        j->rc = find_head(j, b, point);
    }
    return j->head != NULL ? j->head->answers[joined->number]
                           : original->kind->holds(b, original, point, payload);
}

/* Tests are bound by their addresses, so the original conditions are asked where they lie. */
static bool original_holds(const struct filter_bound *b, const struct filter_condition *c,
                           const struct filter_point *point, const struct json_value *payload)
{
    const struct filter_condition *original = c->of;
    return original->kind->holds(b, original, point, payload);
}

static const struct filter_condition_kind joined_kind = { .holds = joined_holds };
static const struct filter_condition_kind original_kind = { .holds = original_holds };

static enum shoal_err join_clause(struct filter_join *j, struct filter_clause *clause);

static enum shoal_err join_condition(struct filter_join *j, const struct filter_condition *c,
                                     struct filter_condition *out)
{
    *out = (struct filter_condition){ .kind = &original_kind, .of = c };
    if (c->kind == &filter_condition_clause) {
        struct filter_clause *inner = arena_alloc(j->arena, sizeof(*inner));
        TRY_ALLOC(inner);
        *inner = *(const struct filter_clause *)c->of;
        *out = (struct filter_condition){ .kind = c->kind, .of = inner };
        return join_clause(j, inner);
    }
    if (is_on_shared(c)) {
        struct joined_condition *joined = arena_alloc(j->arena, sizeof(*joined));
        TRY_ALLOC(joined);
        *joined = (struct joined_condition){ c, j, j->conditions_len++, j->conditions };
        j->conditions = joined;
        *out = (struct filter_condition){ .kind = &joined_kind, .of = joined };
    }
    return SHOAL_OK;
}

/* Gives a copy of a clause lists of its own, which ask the heads. */
static enum shoal_err join_clause(struct filter_join *j, struct filter_clause *clause)
{
    struct filter_conditions *lists[] = { &clause->must, &clause->should, &clause->must_not,
                                          &clause->min_should };
    for (size_t l = 0; l < sizeof(lists) / sizeof(lists[0]); l++) {
        struct filter_condition *items = arena_array(j->arena, lists[l]->len, sizeof(*items));
        TRY_ALLOC(items);
        for (size_t i = 0; i < lists[l]->len; i++) {
            TRY(join_condition(j, &lists[l]->items[i], &items[i]));
        }
        lists[l]->items = items;
    }
    return SHOAL_OK;
}

enum shoal_err filter_join_matches(const struct filter_bound *b, const struct filter_point *point,
                                   struct slice text, struct json_value payload, bool *out,
                                   struct errbuf *why)
{
    struct filter_join *j = b->join;
    struct json_value shared;
    if (j == NULL || !json_get(payload, SHARED_MEMBER, &shared) ||
        !shared_is_partial(shared, &j->head_id)) {
        *out = filter_matches(b, point, &payload);
        return SHOAL_OK;
    }
    if (j->heads == NULL) {
        j->root = b->filter->root;
        TRY(join_clause(j, &j->root));
        TRY_ALLOC(j->heads = arena_array(j->arena, HEADS_MAX, sizeof(*j->heads)));
    }
    j->text = text;
    j->why = why;
    j->has_looked = false;
    j->head = NULL;
    *out = filter__clause_holds(b, &j->root, point, &payload);
    return j->rc;
}

/* --- indexes ---------------------------------------------------------------------------------- */

struct joining {
    struct postings *postings;
    const struct generation *g;
    uint32_t field;
    const struct verdict *verdict;
    struct rows_union may_match, may_fail; /* by their heads */
    uint64_t steps_left;                   /* over the heads */
    bool is_cut;
    enum shoal_err rc;
    struct errbuf *why;
};

static enum shoal_err join_block(void *arg, struct slice head, const struct rows_block *block,
                                 bool *enough, struct errbuf *why)
{
    struct joining *j = arg;
    struct point_id id = { .kind = POINT_ID_UUID };
    struct state_point p;
    *enough = j->is_cut = j->steps_left-- == 0;
    if (j->is_cut) {
        return SHOAL_OK;
    }
    if (head.len != sizeof(id.value.uuid)) {
        return err_set(why, SHOAL_ECORRUPT, "state.mdb: a posting names no head");
    }
    memcpy(id.value.uuid, head.data, head.len);
    const enum shoal_err found = state_point_get(j->postings->state, j->postings->txn, &id, &p,
                                                 why);
    if (found != SHOAL_OK) {
        return found == SHOAL_ENOTFOUND ? SHOAL_OK : found;
    }
    TRY(rows_has(&j->verdict->maybe, p.row) ? rows_union_add(&j->may_match, block) : SHOAL_OK);
    return rows_has(&j->verdict->sure, p.row) ? SHOAL_OK : rows_union_add(&j->may_fail, block);
}

static enum shoal_err add_sharers(struct joining *j, uint64_t row)
{
    struct row_place place;
    struct point_id id;
    struct rows sharers = rows_none();
    if (!generation_find(j->g, row, &place)) {
        return SHOAL_OK;
    }
    TRY(generation_id(j->g, &place, &id));
    if (id.kind == POINT_ID_UUID) {
        TRY(postings_head(j->postings, j->field, slice_make(id.value.uuid, sizeof(id.value.uuid)),
                          &sharers, j->why));
    }
    for (size_t i = 0; i < sharers.len; i++) {
        TRY(rows_union_add(&j->may_match, &sharers.blocks[i]));
    }
    return SHOAL_OK;
}

static void join_row(void *arg, uint64_t row)
{
    struct joining *j = arg;
    j->rc = j->rc == SHOAL_OK ? add_sharers(j, row) : j->rc;
}

/* If a point without the field fails the condition, only the heads that may match count. */
static enum shoal_err ask_heads(struct lookup *l, const struct filter_condition *c,
                                struct joining *j)
{
    static const struct filter_point nobody;
    const bool may_go_by_rows = l->g != NULL && !c->kind->holds(l->bound, c, &nobody, NULL);
    j->steps_left = may_go_by_rows ? rows_count(&j->verdict->maybe) : UINT64_MAX;
    TRY(postings_heads(&l->postings, j->field, join_block, j, j->why));
    if (j->is_cut) {
        rows_each_between(&j->verdict->maybe, 0, l->rows, join_row, j);
    }
    return j->rc;
}

/* The index cannot tell whether a head names a point. So a row is decided only where the point by
 * itself and its head agree. */
enum shoal_err filter__join_verdict(struct lookup *l, const struct filter_condition *c,
                                    const struct field *field, struct verdict *v,
                                    struct errbuf *why)
{
    struct arena *arena = l->postings.arena;
    struct joining j = { &l->postings,       l->g,      field->number, v, { .arena = arena },
                         { .arena = arena }, .why = why };
    struct rows may_match;
    struct rows may_fail;
    struct rows open;
    if (!slice_is(field->path.steps[0].key, SHARED_MEMBER) || verdict_is_unknown(v)) {
        return SHOAL_OK;
    }
    TRY(ask_heads(l, c, &j));
    if (j.may_match.len + j.may_fail.len == 0) {
        return SHOAL_OK;
    }
    l->has_joined_tenants = l->has_joined_tenants || field->tenant;
    TRY(rows_union_finish(&j.may_match, &may_match));
    TRY(rows_union_finish(&j.may_fail, &may_fail));
    const struct verdict own = *v;
    TRY(rows_or(arena, &own.maybe, &may_match, &v->maybe));
    TRY(rows_without(arena, &own.sure, &may_fail, &v->sure));
    TRY(rows_without(arena, &v->maybe, &v->sure, &open));
    v->exact = rows_count(&open) == 0;
    v->maybe = v->exact ? v->sure : v->maybe;
    return SHOAL_OK;
}
