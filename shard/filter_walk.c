#include "shard/filter_walk.h"

#include "base/json/json_skim.h"
#include "base/work.h"
#include "shard/filter/filter_join.h"
#include "shard/segment/segment_remote.h"
#include "shard/shard_view.h"
#include "shard/state/state_announce.h"

#include <assert.h>
#include <stdlib.h>
#include <sys/param.h>

/* A point that is looked up costs as much as so many that are walked over. */
#define LOOKUP_COST 4

enum shoal_err shard__matches(const struct filter_bound *f, const struct filter_point *point,
                              struct slice payload, bool *out, struct errbuf *why)
{
    *out = false;
    if (!work_spend(FILTER_POINT_STEPS + payload.len)) {
        return work_status(why);
    }
    if (payload.len == 0 || !filter_needs_payload(f->filter)) {
        *out = filter_matches(f, point, NULL);
        return work_status(why);
    }
    struct json_doc *doc = NULL;
    struct slice keys[JSON_SKIM_KEYS_MAX];
    const size_t keys_len = filter_members(f->filter, keys, JSON_SKIM_KEYS_MAX);
    enum shoal_err rc = keys_len > 0 ? json_skim(payload, keys, keys_len, &doc, why)
                                     : json_parse(payload, &doc, why);
    if (rc != SHOAL_OK) {
        char text[POINT_ID_TEXT_MAX];
        (void)point_id_print(&point->id, text);
        rc = rc == SHOAL_ENOMEM ? rc : SHOAL_ECORRUPT;
        return err_prefix(why, rc, "stored payload of point %s", text);
    }
    rc = filter_join_matches(f, point, payload, json_root(doc), out, why);
    json_free(doc);
    return rc == SHOAL_OK ? work_status(why) : rc;
}

/* --- candidates ------------------------------------------------------------------------------- */

/* A set of row numbers as the ids of the points that live there. */
struct naming {
    const struct generation *g;
    struct point_id *ids;
    size_t len;
};

static enum shoal_err name_row(struct naming *n, uint64_t row, struct errbuf *why)
{
    struct row_place place;
    if (!generation_find(n->g, row, &place)) {
        return SHOAL_OK;
    }
    enum shoal_err rc = generation_id(n->g, &place, &n->ids[n->len]);
    n->len += rc == SHOAL_OK;
    return rc == SHOAL_OK ? rc : err_set(why, rc, "an id of a segment is damaged");
}

static void announce_row(void *naming, uint64_t row)
{
    const struct generation *g = ((const struct naming *)naming)->g;
    struct row_place place;
    if (generation_find(g, row, &place) && place.segment != SIZE_MAX) {
        segment_announce_id(g->segments[place.segment].segment, place.at);
    }
}

static enum shoal_err name_block(struct naming *n, const struct rows_block *b, struct errbuf *why)
{
    const uint64_t first = b->number << ROWS_BLOCK_BITS;
    const uint16_t *list = b->data;
    const uint64_t *words = b->data;
    for (uint32_t i = 0; !b->dense && i < b->len; i++) {
        enum shoal_err rc = name_row(n, first + list[i], why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    for (uint32_t i = 0; b->dense && i < ROWS_WORDS; i++) {
        for (uint64_t w = words[i]; w != 0; w &= w - 1) {
            enum shoal_err rc = name_row(n, first + i * 64 + (uint32_t)__builtin_ctzll(w), why);
            if (rc != SHOAL_OK) {
                return rc;
            }
        }
    }
    return SHOAL_OK;
}

/* From an id on, in order. */
static void cut_before(struct filter_ids *ids, const struct point_id *from)
{
    while (from != NULL && ids->len > 0 && point_id_compare(&ids->ids[0], from) < 0) {
        ids->ids++;
        ids->len--;
    }
}

static enum shoal_err name_candidates(struct filter_walk *w, const struct generation *g,
                                      const struct point_id *from, struct errbuf *why)
{
    const struct rows *rows = &w->found.maybe;
    const uint64_t len = rows_count(rows);
    struct naming n = { .g = g, .ids = arena_array(&w->arena, len, sizeof(*n.ids)) };
    if (n.ids == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for the points of a filter");
    }
    if (generation_is_remote(g)) {
        rows_each_between(rows, 0, g->next_row, announce_row, &n);
    }
    for (size_t i = 0; i < rows->len; i++) {
        enum shoal_err rc = name_block(&n, &rows->blocks[i], why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    assert(n.len <= len);
    qsort(n.ids, n.len, sizeof(*n.ids), filter_id_compare);
    w->ids = (struct filter_ids){ .ids = n.ids, .len = n.len };
    w->by_ids = true;
    cut_before(&w->ids, from);
    return SHOAL_OK;
}

/* --- walk ------------------------------------------------------------------------------------- */

enum shoal_err filter_walk_begin(struct filter_walk *w, const struct state *state,
                                 struct store_txn *txn, struct range_cache *ranges,
                                 const struct generation *g, const struct filter *filter,
                                 const struct point_id *from, bool payloads, struct errbuf *why)
{
    *w = (struct filter_walk){ .state = state, .txn = txn, .payloads = payloads };
    arena_init(&w->arena, FILTER_LOOKUP_BYTES_MAX);
    if (filter_is_empty(filter)) {
        return state_walk_begin(&w->all, state, txn, from, payloads, why);
    }
    w->filter = filter;
    enum shoal_err rc = state_schema_get(state, txn, &w->schema, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = filter_look_up(filter, state, txn, ranges, g, &w->arena, &w->found, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    w->payloads = payloads || (filter_needs_payload(filter) && !w->found.exact);
    if (g == NULL || rows_count(&w->found.maybe) > g->points / LOOKUP_COST) {
        return state_walk_begin(&w->all, state, txn, from, w->payloads, why);
    }
    if (from == NULL || state_is_sealed(state)) { /* There a walk takes a round for each match. */
        return name_candidates(w, g, from, why);
    }
    w->g = g;
    w->steps_left = rows_count(&w->found.maybe);
    return state_walk_begin(&w->all, state, txn, from, false, why);
}

void filter_walk_end(struct filter_walk *w)
{
    state_walk_end(&w->all);
    arena_release(&w->arena);
}

static enum shoal_err announce_candidates(struct filter_walk *w, struct errbuf *why)
{
    const size_t wanted = state_window_pass(&w->window, 1);
    return state_announce_ids(w->state, w->txn, w->ids.ids, sizeof(*w->ids.ids),
                              MIN(wanted, w->ids.len), w->payloads, why);
}

static enum shoal_err next_candidate(struct filter_walk *w, struct state_seen *out,
                                     struct errbuf *why)
{
    enum shoal_err rc = SHOAL_ENOTFOUND;
    *out = (struct state_seen){ .payload = slice_make(NULL, 0) };
    while (w->ids.len > 0 && rc == SHOAL_ENOTFOUND) {
        rc = announce_candidates(w, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
        out->id = w->ids.ids[0];
        w->ids.ids++;
        w->ids.len--;
        rc = state_point_get(w->state, w->txn, &out->id, &out->point, why);
    }
    if (rc != SHOAL_OK || !w->payloads) {
        return rc;
    }
    return state_payload_of(w->state, w->txn, &out->id, out->point.row, &out->payload, why);
}

/* Among few candidates, only these get their payloads. */
static enum shoal_err next_point(struct filter_walk *w, struct state_seen *out, struct errbuf *why)
{
    enum shoal_err rc = state_walk_next(&w->all, out, why);
    if (rc != SHOAL_OK || w->g == NULL) {
        return rc;
    }
    if (w->steps_left == 0) {
        rc = name_candidates(w, w->g, &out->id, why);
        return rc == SHOAL_OK ? next_candidate(w, out, why) : rc;
    }
    w->steps_left--;
    if (!w->payloads || !rows_has(&w->found.maybe, out->point.row)) {
        return SHOAL_OK;
    }
    return state_payload_of(w->state, w->txn, &out->id, out->point.row, &out->payload, why);
}

enum shoal_err filter_walk_next(struct filter_walk *w, struct state_seen *out, struct errbuf *why)
{
    for (;;) {
        if (!work_spend(FILTER_POINT_STEPS)) {
            return work_status(why);
        }
        enum shoal_err rc = w->by_ids ? next_candidate(w, out, why) : next_point(w, out, why);
        if (rc != SHOAL_OK || w->filter == NULL || rows_has(&w->found.sure, out->point.row)) {
            return rc;
        }
        bool matches = false;
        if (!w->found.exact && rows_has(&w->found.maybe, out->point.row)) {
            const struct filter_point point = {
                .id = out->id,
                .schema = &w->schema,
                .spaces = schema_spaces_at(&w->schema, out->point.row, out->point.spaces)
            };
            rc = shard__matches(&w->found.bound, &point, out->payload, &matches, why);
        }
        if (rc != SHOAL_OK || matches) {
            return rc;
        }
    }
}
