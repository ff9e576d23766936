#include "query/groups.h"

#include "base/hash_map.h"
#include "query/plan/plan_run.h"
#include "query/query_read.h"

#include <assert.h>
#include <stdlib.h>
#include <sys/param.h>

/* Rounds that look for groups, and then as many that fill the best of them. */
#define ROUNDS_MAX 5
/* A pass gives up to so many times the hits that the groups hold. */
#define PASS_HITS_MAX 32
/* A shard is expected to have up to so many times its share of a group's hits. */
#define SHARE_MARGIN 2
/* Keys are fetched for so many times the hits that the groups hold, and then for twice as many. */
#define FIRST_KEYS 4

/* A hit of any round. */
struct grouped_hit {
    struct query_hit hit;
    const struct scalar *keys; /* the groups that it is in, each once */
    size_t keys_len;
    float behind; /* less is better; 0 where the order of their coming is the order of the hits */
    size_t at;    /* of all that came; 0 where scores and ids give the order */
    bool wanted;  /* by one of the best groups */
};

struct hit_group {
    struct scalar key;
    size_t len; /* up to what is wanted */
    struct grouped_hit **hits;
};

struct group_gathering {
    const struct collection *collection;
    const struct query_context *ctx;
    const struct query_groups *q;
    struct errbuf *why;
    struct grouped_hit *found; /* once counted: best first */
    size_t found_len;
    struct hit_group *groups; /* by their best hits */
    size_t groups_len;
    struct hash_map places;      /* in groups, by key */
    const struct filter *filter; /* of the plan's answer */
    struct query_coverage coverage;
};

/* --- the groups of what was found ------------------------------------------------------------- */

static int compare_found(const void *a, const void *b)
{
    const struct grouped_hit *x = a;
    const struct grouped_hit *y = b;
    if (x->behind != y->behind) {
        return (x->behind > y->behind) - (x->behind < y->behind);
    }
    return x->at != y->at ? (x->at > y->at) - (x->at < y->at)
                          : point_id_compare(&x->hit.id, &y->hit.id);
}

static struct hit_group *group_of(struct group_gathering *g, const struct scalar *key)
{
    const uint64_t hash = scalar_hash(key);
    for (struct hash_cursor c = hash_map_find(&g->places, hash); hash_map_next(&c);) {
        if (scalar_compare(&g->groups[c.position].key, key) == 0) {
            return &g->groups[c.position];
        }
    }
    hash_map_add(&g->places, hash, g->groups_len);
    g->groups[g->groups_len] = (struct hit_group){ .key = *key };
    return &g->groups[g->groups_len++];
}

static enum shoal_err make_table(struct group_gathering *g)
{
    size_t keys = 0;
    for (size_t i = 0; i < g->found_len; i++) {
        keys += g->found[i].keys_len;
    }
    g->groups_len = 0;
    g->groups = arena_array(g->ctx->arena, keys, sizeof(*g->groups));
    return g->groups == NULL ? SHOAL_ENOMEM : hash_map_init(&g->places, g->ctx->arena, keys);
}

/* Puts the hits in their order and counts what each group has. */
static enum shoal_err count_groups(struct group_gathering *g)
{
    if (g->found_len > 0) {
        qsort(g->found, g->found_len, sizeof(*g->found), compare_found);
    }
    enum shoal_err rc = make_table(g);
    if (rc != SHOAL_OK) {
        return rc;
    }
    for (size_t i = 0; i < g->found_len; i++) {
        for (size_t k = 0; k < g->found[i].keys_len; k++) {
            struct hit_group *group = group_of(g, &g->found[i].keys[k]);
            group->len += group->len < g->q->size;
        }
    }
    return SHOAL_OK;
}

static size_t best_len(const struct group_gathering *g)
{
    const size_t limit = g->q->plan.root.limit;
    return g->groups_len < limit ? g->groups_len : limit;
}

static bool is_full(const struct group_gathering *g, const struct hit_group *group)
{
    return group->len == g->q->size;
}

static bool is_satisfied(const struct group_gathering *g)
{
    size_t full = 0;
    for (size_t i = 0; i < best_len(g); i++) {
        assert(g->groups[i].len <= g->q->size);
        full += is_full(g, &g->groups[i]);
    }
    return full == g->q->plan.root.limit;
}

/* --- a round's filter ------------------------------------------------------------------------- */

/* Points with one of the texts, or of the integers, among the groups' values; or, `except`, with
 * another value. Of the first `len` groups, those that are full or those that are not. */
static enum shoal_err match_groups(const struct group_gathering *g, enum scalar_kind kind,
                                   bool full, size_t len, const struct filter **out)
{
    struct scalar *values = arena_array(g->ctx->arena, len, sizeof(*values));
    size_t n = 0;
    if (values == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < len; i++) {
        if (g->groups[i].key.kind == kind && is_full(g, &g->groups[i]) == full) {
            values[n++] = g->groups[i].key;
        }
    }
    return filter_has_value(g->q->key, values, n, full, g->ctx->arena, out, g->why);
}

/* Points that may fill a group: with another value than those of full groups; or, `filling`, with
 * one of the best groups that are not. */
static enum shoal_err match_wanted(const struct group_gathering *g, bool filling,
                                   const struct filter **out)
{
    const struct filter *parts[2];
    const size_t len = filling ? best_len(g) : g->groups_len;
    enum shoal_err rc = match_groups(g, SCALAR_TEXT, !filling, len, &parts[0]);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = match_groups(g, SCALAR_INTEGER, !filling, len, &parts[1]);
    if (rc != SHOAL_OK) {
        return rc;
    }
    return filling ? filter_any(parts, 2, g->ctx->arena, out)
                   : filter_all(parts, 2, g->ctx->arena, out);
}

/* But not those without a value, which are in no group, and those that were found before. */
static enum shoal_err leave_out_unwanted(const struct group_gathering *g, const struct filter **out)
{
    const struct filter *parts[2];
    struct arena *arena = g->ctx->arena;
    struct point_id *known = arena_array(arena, g->found_len, sizeof(*known));
    if (known == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < g->found_len; i++) {
        known[i] = g->found[i].hit.id;
    }
    enum shoal_err rc = filter_is_absent(g->q->key, arena, &parts[0], g->why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = filter_has_id(known, g->found_len, arena, &parts[1]);
    return rc == SHOAL_OK ? filter_none(parts, 2, arena, out) : rc;
}

static enum shoal_err make_filter(const struct group_gathering *g, bool filling,
                                  const struct filter **out)
{
    const struct filter *parts[3] = { g->q->plan.root.filter };
    enum shoal_err rc = g->groups_len > 0 ? match_wanted(g, filling, &parts[1]) : SHOAL_OK;
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = leave_out_unwanted(g, &parts[2]);
    return rc == SHOAL_OK ? filter_all(parts, 3, g->ctx->arena, out) : rc;
}

/* --- a round ---------------------------------------------------------------------------------- */

static int compare_keys(const void *a, const void *b)
{
    return scalar_compare(a, b);
}

static enum shoal_err take_keys(const struct group_gathering *g, struct json_value values,
                                struct grouped_hit *f)
{
    struct arena *arena = g->ctx->arena;
    struct scalar *keys = arena_array(arena, json_len(values), sizeof(*keys));
    struct json_value v;
    size_t n = 0;
    if (keys == NULL) {
        return SHOAL_ENOMEM;
    }
    for (struct json_iter it = json_iter(values); json_next(&it, NULL, &v); n++) {
        struct scalar *key = &keys[n];
        if (!scalar_from_json(v, key) || key->kind == SCALAR_BOOL) {
            return SHOAL_OK; /* in no group at all */
        }
        if (key->kind == SCALAR_TEXT) {
            key->text.data = arena_strndup(arena, key->text.data, key->text.len);
            if (key->text.data == NULL) {
                return SHOAL_ENOMEM;
            }
        }
    }
    if (n > 1) {
        qsort(keys, n, sizeof(*keys), compare_keys);
    }
    for (size_t i = 0; i < n; i++) {
        if (i == 0 || scalar_compare(&keys[i], &keys[f->keys_len - 1]) != 0) {
            keys[f->keys_len++] = keys[i];
        }
    }
    f->keys = keys;
    return SHOAL_OK;
}

static enum shoal_err parse_keys(const struct group_gathering *g, struct slice values,
                                 struct grouped_hit *f)
{
    struct json_doc *doc = NULL;
    if (values.len == 0) {
        return SHOAL_OK;
    }
    enum shoal_err rc = json_parse(values, &doc, g->why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = take_keys(g, json_root(doc), f);
    json_free(doc);
    return rc;
}

/* What each hit has in the field. Both lists are in the same order; records may lack some. */
static enum shoal_err fetch_keys(struct group_gathering *g, struct grouped_hit *news, size_t len)
{
    const struct shard_fetch what = { .with_payload = true,
                                      .path = g->q->key,
                                      .filter = g->filter };
    struct query_records records;
    struct query_points points;
    if (query__points_room(g->ctx, len, &points) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < len; i++) {
        points.rows[points.len] = news[i].hit.row;
        query__points_add(&points, &news[i].hit.id, news[i].hit.version, news[i].hit.shard);
    }
    enum shoal_err rc = query__fetch_partial(g->collection, g->ctx, &points, &what, &g->coverage,
                                             &records, g->why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    size_t at = 0;
    for (size_t i = 0; i < len && at < records.len; i++) {
        if (point_id_compare(&news[i].hit.id, &records.records[at].id) != 0) {
            continue;
        }
        rc = parse_keys(g, records.records[at++].payload, &news[i]);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return SHOAL_OK;
}

/* Whether scores of different rounds can be compared. Where they are ranks, or all the same, what
 * came first is better; and diversity is an order of its own. */
static bool is_ranked_by_score(const struct query_node *node)
{
    switch (node->kind) {
    case QUERY_BY_ID:
    case QUERY_ORDER_BY:
    case QUERY_SAMPLE:
    case QUERY_RRF:
    case QUERY_DBSF: return false;
    default: return !node->mmr.asked;
    }
}

static bool is_distance(const struct group_gathering *g, const struct query_node *node)
{
    return (node->kind == QUERY_NEAREST || node->kind == QUERY_RECOMMEND_AVERAGE) &&
           !distance_higher_is_better(g->collection->schema.spaces[node->space].distance);
}

/* Ordered by a field a point comes once for each value; the first of them counts. */
static enum shoal_err add(struct group_gathering *g, const struct query_answer *answer)
{
    const struct query_node *root = &g->q->plan.root;
    const bool ranked = is_ranked_by_score(root);
    struct arena *arena = g->ctx->arena;
    struct grouped_hit *all = arena_array(arena, g->found_len + answer->len, sizeof(*all));
    struct point_id *ids = arena_array(arena, answer->len, sizeof(*ids));
    size_t *places = arena_array(arena, answer->len, sizeof(*places));
    size_t len = answer->len;
    if (all == NULL || ids == NULL || places == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < len; i++) {
        ids[i] = answer->hits[i].id;
    }
    enum shoal_err rc = query__drop_repeats(g->ctx, ids, &len, places);
    if (rc != SHOAL_OK || len == 0) {
        return rc;
    }
    if (g->found_len > 0) {
        memcpy(all, g->found, g->found_len * sizeof(*all));
    }
    struct grouped_hit *news = all + g->found_len;
    for (size_t i = 0; i < len; i++) {
        const struct query_hit *hit = &answer->hits[places[i]];
        const float score = ranked ? hit->score : 0;
        news[i] = (struct grouped_hit){ .hit = *hit,
                                        .behind = is_distance(g, root) ? score : -score,
                                        .at = ranked ? 0 : g->found_len + i };
    }
    g->found = all;
    g->found_len += len;
    return fetch_keys(g, news, len);
}

/* What prefetches find is had at once, so all of it is taken. */
static struct query_plan plan_of(const struct group_gathering *g)
{
    struct query_plan plan = g->q->plan;
    const uint64_t wanted = (uint64_t)plan.root.limit * g->q->size;
    plan.root.limit = wanted < SEARCH_K_MAX && plan.root.prefetch_len == 0 ? (uint32_t)wanted
                                                                           : SEARCH_K_MAX;
    plan.widen = g->q->size;
    plan.what = (struct shard_fetch){ .with_payload = false };
    return plan;
}

/* *more: another round may find something. A pass fetches keys only until the groups are full. */
static enum shoal_err run_round(struct group_gathering *g, const struct query_plan *plan,
                                bool *more)
{
    struct query_answer answer;
    TRY(query_run(g->collection, g->ctx, plan, &answer, g->why));
    coverage_join(&g->coverage, &answer.coverage);
    const struct shard_groups *pass = plan->groups;
    size_t step = pass != NULL ? (size_t)FIRST_KEYS * pass->limit * pass->size : answer.len;
    size_t at = 0;
    do {
        const struct query_answer part = { .hits = answer.hits + at,
                                           .len = MIN(answer.len - at, step) };
        step = at += part.len;
        TRY(add(g, &part));
        TRY(count_groups(g));
    } while (at < answer.len && !is_satisfied(g));
    const bool may_have_more = plan->root.prefetch_len > 0 || answer.len == plan->root.limit;
    *more = (answer.is_cut || (answer.len > 0 && may_have_more)) && !is_satisfied(g);
    return SHOAL_OK;
}

/* Each shard goes through its ranking until its best groups have their share of hits. If that was
 * too little, it is asked once more for whole groups. */
static enum shoal_err run_pass(struct group_gathering *g, bool *more)
{
    const size_t shards = g->collection->shards_len;
    const uint32_t size = MIN(g->q->size, SEARCH_K_MAX);
    struct query_plan plan = plan_of(g);
    struct shard_groups pass = {
        .key = g->q->key,
        .limit = MIN(g->q->plan.root.limit, SEARCH_K_MAX),
        .size = size,
        .enough = (uint32_t)MIN(howmany((size_t)SHARE_MARGIN * size, shards), size),
        .has_all_points = shards == 1,
    };
    plan.groups = &pass;
    plan.root.limit = MIN(plan.root.limit * PASS_HITS_MAX, SEARCH_K_MAX);
    TRY(run_round(g, &plan, more));
    if (!*more || pass.enough == size) {
        return SHOAL_OK;
    }
    g->found_len = 0;
    pass.enough = size;
    return run_round(g, &plan, more);
}

static enum shoal_err gather(struct group_gathering *g)
{
    const struct query_node *root = &g->q->plan.root;
    /* Then a filter changes no ranks, and the groups that come first are the best. */
    const bool is_one_ranking = root->prefetch_len == 0 && is_ranked_by_score(root);
    bool more = true;
    enum shoal_err rc = is_one_ranking ? run_pass(g, &more) : SHOAL_OK;
    for (unsigned i = 0; rc == SHOAL_OK && i < 2 * ROUNDS_MAX && more; i++) {
        struct query_plan plan = plan_of(g);
        const bool filling = i >= ROUNDS_MAX || (is_one_ranking && g->groups_len >= root->limit);
        rc = make_filter(g, filling, &plan.root.filter);
        rc = rc == SHOAL_OK ? run_round(g, &plan, &more) : rc;
    }
    return rc;
}

/* --- the answer ------------------------------------------------------------------------------- */

/* The hits of the best groups; the others' are nowhere. */
static enum shoal_err fill_groups(struct group_gathering *g)
{
    const size_t best = best_len(g);
    for (size_t i = 0; i < best; i++) {
        g->groups[i].hits = arena_array(g->ctx->arena, g->groups[i].len,
                                        sizeof(struct grouped_hit *));
        g->groups[i].len = 0;
        if (g->groups[i].hits == NULL) {
            return SHOAL_ENOMEM;
        }
    }
    for (size_t i = 0; i < g->found_len; i++) {
        for (size_t k = 0; k < g->found[i].keys_len; k++) {
            struct hit_group *group = group_of(g, &g->found[i].keys[k]);
            if (group->hits != NULL && group->len < g->q->size) {
                group->hits[group->len++] = &g->found[i];
                g->found[i].wanted = true;
            }
        }
    }
    return SHOAL_OK;
}

/* The hits' records, each fetched once. */
static enum shoal_err fetch_hits(struct group_gathering *g)
{
    struct shard_fetch what = g->q->plan.what;
    struct query_points points;
    struct grouped_hit **of = arena_array(g->ctx->arena, g->found_len,
                                          sizeof(struct grouped_hit *));
    struct query_records records;
    if (query__points_room(g->ctx, g->found_len, &points) != SHOAL_OK || of == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < g->found_len; i++) {
        if (g->found[i].wanted) {
            of[points.len] = &g->found[i];
            points.rows[points.len] = g->found[i].hit.row;
            query__points_add(&points, &g->found[i].hit.id, g->found[i].hit.version,
                              g->found[i].hit.shard);
        }
    }
    what.filter = g->filter;
    enum shoal_err rc = query__fetch_partial(g->collection, g->ctx, &points, &what, &g->coverage,
                                             &records, g->why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    size_t at = 0; /* both lists are in the same order; records may lack some */
    for (size_t i = 0; i < points.len; i++) {
        of[i]->wanted = at < records.len &&
                        point_id_compare(&of[i]->hit.id, &records.records[at].id) == 0;
        if (of[i]->wanted) {
            of[i]->hit.payload = records.records[at].payload;
            of[i]->hit.vectors = records.records[at++].vectors;
        }
    }
    return SHOAL_OK;
}

static int compare_records(const void *a, const void *b)
{
    const struct shard_record *x = a;
    const struct shard_record *y = b;
    return point_id_compare(&x->id, &y->id);
}

/* The id that a group's value is; false when it is none. */
static bool id_of(const struct scalar *key, struct point_id *out)
{
    if (key->kind == SCALAR_TEXT) {
        return point_id_parse_uuid(key->text, out) == SHOAL_OK;
    }
    *out = point_id_num(key->bits);
    return !key->negative;
}

static enum shoal_err look_up(const struct group_gathering *g, struct query_grouped *out)
{
    struct query_records records;
    struct shard_record wanted;
    size_t len = 0;
    struct point_id *ids = arena_array(g->ctx->arena, out->len, sizeof(*ids));
    if (ids == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < out->len; i++) {
        len += id_of(&out->groups[i].id, &ids[len]);
    }
    enum shoal_err rc = query_fetch(g->q->lookup, g->ctx, ids, len, &g->q->lookup_what, &records,
                                    g->why);
    if (rc != SHOAL_OK || records.len == 0) {
        return rc;
    }
    qsort(records.records, records.len, sizeof(*records.records), compare_records);
    for (size_t i = 0; i < out->len; i++) {
        if (id_of(&out->groups[i].id, &wanted.id)) {
            out->groups[i].found = bsearch(&wanted, records.records, records.len,
                                           sizeof(*records.records), compare_records);
        }
    }
    return SHOAL_OK;
}

/* A group whose hits are all gone by now is left out. */
static enum shoal_err answer_with(const struct group_gathering *g, struct query_grouped *out)
{
    const size_t best = best_len(g);
    out->groups = arena_array(g->ctx->arena, best, sizeof(*out->groups));
    if (out->groups == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < best; i++) {
        const struct hit_group *from = &g->groups[i];
        struct query_group *to = &out->groups[out->len];
        *to = (struct query_group){ .id = from->key };
        to->hits = arena_array(g->ctx->arena, from->len, sizeof(struct query_hit *));
        if (to->hits == NULL) {
            return SHOAL_ENOMEM;
        }
        for (size_t k = 0; k < from->len; k++) {
            if (from->hits[k]->wanted) {
                to->hits[to->len++] = &from->hits[k]->hit;
            }
        }
        out->len += to->len > 0;
    }
    return SHOAL_OK;
}

static enum shoal_err find_groups(struct group_gathering *g, struct query_grouped *out)
{
    const struct query_groups *q = g->q;
    enum shoal_err rc = plan__filter_of_answer(g->ctx, &q->plan.root, &g->filter);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = gather(g);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = fill_groups(g);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (plan__wants_records(&q->plan.what)) {
        rc = fetch_hits(g);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    rc = answer_with(g, out);
    if (rc != SHOAL_OK || q->lookup == NULL || out->len == 0) {
        return rc;
    }
    return look_up(g, out);
}

enum shoal_err query_group(const struct collection *c, const struct query_context *ctx,
                           const struct query_groups *q, struct query_grouped *out,
                           struct errbuf *why)
{
    struct group_gathering g = { .collection = c, .ctx = ctx, .q = q, .why = why };
    *out = (struct query_grouped){ .len = 0 };
    assert(q->plan.offset == 0);
    if (q->size == 0 || q->plan.root.limit == 0) {
        return err_set(why, SHOAL_EVALIDATION, "%s: value 0 invalid, must be 1 or larger",
                       q->size == 0 ? "group_size" : "limit");
    }
    coverage_begin(&g.coverage, c);
    enum shoal_err rc = find_groups(&g, out);
    coverage_end(&g.coverage, c);
    out->coverage = g.coverage;
    assert(rc != SHOAL_OK || out->len <= q->plan.root.limit);
    return rc;
}
