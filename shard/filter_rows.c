#include "shard/filter_rows.h"

#include "base/json/json.h"
#include "base/mem.h"
#include "base/rand.h"
#include "base/work.h"
#include "shard/filter/filter_lookup.h"
#include "shard/shard_view.h"
#include "shard/state/state_announce.h"

#include <sys/param.h>

/* Points between two looks at the clock. A work meter looks sooner where points are costly. */
#define DEADLINE_POINTS 512
/* One point by its row costs as much as so many in a walk. */
#define WALK_COST 4
/* A sample ends at one in so many of the rows that it may spare. */
#define SAMPLE_SHARE 32
/* In a sealed shard each enlargement of a sample costs a round. So it begins with so many rows, and
 * grows by this factor. */
#define SEALED_SAMPLE_MIN 64
#define SEALED_SAMPLE_GROWTH 4
/* The records of so many rows are fetched from a store at a time. */
#define FETCHED_ROWS_MAX 1024

static const struct filter_forms bitmaps;

struct evaluation {
    struct shard *shard;
    const struct filter *filter;
    struct filter_bound bound;     /* the filter, as it is asked of points */
    const struct shard_view *view; /* NULL: the filter asks for ids alone */
    const struct generation *g;
    struct row_set *out;
    struct row_set *unasked; /* while ask_many runs */
    /* While ask_few runs in a sealed shard: the rows whose records are announced. Else NULL. */
    struct row_place *announced;
    size_t announced_len;
    const struct filter_forms *forms;
    struct filter_result *result;
    uint64_t deadline_ns;
    uint32_t until_look;
    uint64_t asked;          /* payloads that were read */
    uint64_t matches;        /* among these */
    uint64_t step;           /* mean distance between the rows of a sample; 0: all are asked */
    uint64_t skip;           /* rows before the next one of the sample */
    struct rand_seeded rand; /* of the sample */
    /* A long view has a map of its own, whose page faults would cost more than a sample. So that is
     * taken in a short one, and if it fails, all is done again in a long one. */
    enum { VIEW_ANY, VIEW_SHORT, VIEW_TOO_SHORT } view_kind;
};

static enum shoal_err look_at_clock(struct evaluation *e, struct errbuf *why)
{
    if (!work_spend(1)) {
        return work_status(why);
    }
    if (--e->until_look > 0) {
        return SHOAL_OK;
    }
    e->until_look = DEADLINE_POINTS;
    return shard__check_deadline(e->shard, e->deadline_ns, why);
}

/* --- ids alone -------------------------------------------------------------------------------- */

static enum shoal_err point_at(const struct evaluation *e, const struct row_place *place,
                               struct filter_point *out, struct errbuf *why)
{
    *out = (struct filter_point){ .schema = &e->g->schema,
                                  .spaces = generation_spaces(e->g, place) };
    enum shoal_err rc = generation_id(e->g, place, &out->id);
    return rc != SHOAL_OK ? err_set(why, rc, "an id of a segment is damaged") : SHOAL_OK;
}

static enum shoal_err ask_id(struct evaluation *e, const struct row_place *place,
                             struct errbuf *why)
{
    struct filter_point point;
    enum shoal_err rc = point_at(e, place, &point, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (filter_matches(&e->bound, &point, NULL)) {
        row_set_add(e->out, place);
    }
    return look_at_clock(e, why);
}

static enum shoal_err ask_ids(struct evaluation *e, struct errbuf *why)
{
    const struct generation *g = e->g;
    enum shoal_err rc = row_set_init(e->out, g, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    for (size_t i = 0; i < g->segments_len; i++) {
        const struct segment_view *v = &g->segments[i];
        const uint32_t rows = segment_info(v->segment)->rows;
        struct row_place place = { .segment = i };
        for (; place.at < rows; place.at++) {
            if (v->alive != NULL && !bits_get(v->alive, place.at)) {
                continue;
            }
            rc = ask_id(e, &place, why);
            if (rc != SHOAL_OK) {
                return rc;
            }
        }
    }
    for (size_t i = 0; i < g->chunks_len; i++) {
        const struct chunk_view *v = &g->chunks[i];
        struct row_place place = { .segment = SIZE_MAX, .chunk = i };
        for (; v->chunk != NULL && place.at < v->rows; place.at++) {
            if (v->alive != NULL && !bits_get(v->alive, place.at)) {
                continue;
            }
            rc = ask_id(e, &place, why);
            if (rc != SHOAL_OK) {
                return rc;
            }
        }
    }
    return SHOAL_OK;
}

/* --- ids and payloads ------------------------------------------------------------------------- */

static enum shoal_err ask_point(struct evaluation *e, const struct row_place *place,
                                const struct filter_point *point, struct slice payload,
                                struct errbuf *why)
{
    bool matches = false;
    e->asked++;
    enum shoal_err rc = shard__matches(&e->bound, point, payload, &matches, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (matches) {
        row_set_add(e->out, place);
        e->matches++;
    }
    return look_at_clock(e, why);
}

static enum shoal_err ask_place(struct evaluation *e, const struct row_place *place,
                                struct errbuf *why)
{
    struct filter_point point;
    struct slice payload = slice_make(NULL, 0);
    enum shoal_err rc = point_at(e, place, &point, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (filter_needs_payload(e->filter) && e->unasked == NULL) {
        rc = state_payload_of(e->view->state, e->view->txn, &point.id, generation_row(e->g, place),
                              &payload, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return ask_point(e, place, &point, payload, why);
}

/* A record has the id too. */
static enum shoal_err ask_record(struct evaluation *e, const struct row_place *place,
                                 struct errbuf *why)
{
    const uint64_t rows[STATE_BATCH_MAX] = { generation_row(e->g, place) };
    struct state_batch b = { .len = 1 };
    TRY(state_batch_records(e->view->state, e->view->txn, rows, &b, why));
    if (!b.found[0]) {
        return ask_place(e, place, why);
    }
    const struct filter_point point = { b.seen[0].id, &e->g->schema,
                                        generation_spaces(e->g, place) };
    return ask_point(e, place, &point, b.seen[0].payload, why);
}

static enum shoal_err ask_announced(struct evaluation *e, struct errbuf *why)
{
    const size_t len = e->announced_len;
    e->announced_len = 0;
    for (size_t i = 0; i < len; i++) {
        TRY(ask_record(e, &e->announced[i], why));
    }
    return SHOAL_OK;
}

static enum shoal_err announce_place(struct evaluation *e, const struct row_place *place,
                                     struct errbuf *why)
{
    const uint64_t row = generation_row(e->g, place);
    state_announce_rows(e->view->state, e->view->txn, &row, 1);
    e->announced[e->announced_len++] = *place;
    return e->announced_len == FETCHED_ROWS_MAX ? ask_announced(e, why) : SHOAL_OK;
}

/* Random steps, since equal ones may keep time with the payloads. */
static uint64_t next_skip(struct evaluation *e)
{
    return e->step == 0 ? 0 : rand_below(&e->rand.source, 2 * e->step - 1);
}

/* The rows of one part of a set. */
static enum shoal_err ask_part(struct evaluation *e, const struct row_set_part *part,
                               struct row_place place, struct errbuf *why)
{
    const uint64_t *words = (const uint64_t *)(const void *)part->bits;
    for (uint32_t left = part->len, i = 0; left > 0; i++) {
        const uint32_t len = (uint32_t)__builtin_popcountll(words[i]);
        left -= len;
        if (len <= e->skip) {
            e->skip -= len;
            continue;
        }
        for (uint64_t w = words[i]; w != 0; w &= w - 1) {
            if (e->skip-- > 0) {
                continue;
            }
            e->skip = next_skip(e);
            place.at = i * 64 + (uint32_t)__builtin_ctzll(w);
            enum shoal_err rc = e->announced != NULL ? announce_place(e, &place, why)
                                                     : ask_place(e, &place, why);
            if (rc != SHOAL_OK) {
                return rc;
            }
        }
    }
    return SHOAL_OK;
}

static enum shoal_err ask_parts(struct evaluation *e, const struct row_set *open,
                                struct errbuf *why)
{
    for (size_t i = 0; i < e->g->segments_len; i++) {
        const struct row_place place = { .segment = i };
        enum shoal_err rc = ask_part(e, row_set_segment(open, i), place, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    for (size_t i = 0; i < e->g->chunks_len; i++) {
        const struct row_place place = { .segment = SIZE_MAX, .chunk = i };
        enum shoal_err rc = ask_part(e, row_set_chunk(open, i), place, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return SHOAL_OK;
}

static enum shoal_err ask_few(struct evaluation *e, const struct row_set *open, struct errbuf *why)
{
    if (!state_is_sealed(e->view->state) || !filter_needs_payload(e->filter) ||
        e->unasked != NULL) {
        return ask_parts(e, open, why);
    }
    e->announced = mem_array(FETCHED_ROWS_MAX, sizeof(*e->announced));
    TRY_ALLOC(e->announced);
    const enum shoal_err rc = ask_parts(e, open, why);
    const enum shoal_err last = rc == SHOAL_OK ? ask_announced(e, why) : rc;
    mem_free(TAKE(e->announced));
    return last;
}

static enum shoal_err ask_payload(void *arg, const struct state_seen *seen, struct errbuf *why)
{
    struct evaluation *e = arg;
    struct row_place place;
    if (!generation_find(e->g, seen->point.row, &place) || !row_set_has(e->unasked, &place)) {
        return look_at_clock(e, why);
    }
    const struct filter_point point = { .id = seen->id,
                                        .schema = &e->g->schema,
                                        .spaces = schema_spaces_at(&e->g->schema, seen->point.row,
                                                                   seen->point.spaces) };
    row_set_remove(e->unasked, &place);
    return ask_point(e, &place, &point, seen->payload, why);
}

/* Reads all payloads as they lie. The rows that are left then have none. */
static enum shoal_err ask_many(struct evaluation *e, struct row_set *open, struct errbuf *why)
{
    e->unasked = open;
    enum shoal_err rc = state_payloads_each(e->view->state, e->view->txn, ask_payload, e, why);
    rc = rc == SHOAL_OK ? ask_few(e, open, why) : rc;
    e->unasked = NULL;
    return rc;
}

/* Enlarges a sample of the rows that may match, until it has enough matches or costs too much. */
static enum shoal_err ask_sample(struct evaluation *e, const struct rows *maybe, uint64_t open,
                                 struct errbuf *why)
{
    const uint64_t wanted = e->forms->sample_matches;
    const uint64_t most = MIN(MIN(open / SAMPLE_SHARE, e->forms->sample_max), SHARD_LONG_POINTS);
    struct row_set rows;
    if (wanted == 0 || wanted > most || e->view_kind == VIEW_TOO_SHORT) {
        return SHOAL_OK;
    }
    enum shoal_err rc = row_set_init(&rows, e->g, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    row_set_fill(&rows, e->g, maybe);
    rand_seeded_init(&e->rand, 1);
    for (uint64_t len = 0; rc == SHOAL_OK && e->matches < wanted && len < most;) {
        const uint64_t more =
            state_is_sealed(e->view->state)
                ? MIN(MAX(wanted, SEALED_SAMPLE_MIN) + (len * (SEALED_SAMPLE_GROWTH - 1)), most)
                : wanted + len / 4;
        len += more;
        e->step = rows.len / more;
        e->skip = next_skip(e) / 2;
        rc = ask_few(e, &rows, why);
    }
    e->step = e->skip = 0;
    if (e->matches < wanted) {
        e->asked = 0; /* They are all read again. */
        row_set_release(&rows);
        return rc;
    }
    e->result->is_lazy = true;
    e->result->share = (float)e->matches / (float)e->asked;
    row_set_release(e->out);
    *e->out = rows;
    return rc;
}

/* Rows that may match and are not sure to. */
static enum shoal_err ask_open(struct evaluation *e, struct arena *arena,
                               const struct filter_found *found, struct errbuf *why)
{
    struct rows between;
    struct row_set open;
    if (rows_without(arena, &found->maybe, &found->sure, &between) != SHOAL_OK) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for the rows of a filter");
    }
    enum shoal_err rc = row_set_init(&open, e->g, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    row_set_fill(&open, e->g, &between);
    rc = ask_sample(e, &found->maybe, open.len, why);
    if (e->view_kind == VIEW_SHORT && open.len >= SHARD_LONG_POINTS && !e->result->is_lazy) {
        e->view_kind = VIEW_TOO_SHORT;
    } else if (rc == SHOAL_OK && open.len > 0 && !e->result->is_lazy) {
        rc = open.len > e->g->points / WALK_COST ? ask_many(e, &open, why) : ask_few(e, &open, why);
    }
    e->result->trace.asked = e->asked;
    row_set_release(&open);
    return rc;
}

/* --- filter rows ------------------------------------------------------------------------------ */

/* Asks the payload indexes, and the payloads of the points that these leave open. *g becomes the
 * generation that agrees with them. */
static enum shoal_err ask_state(struct evaluation *e, struct generation **g, struct errbuf *why)
{
    struct shard_view v;
    struct arena arena;
    struct filter_found found;
    enum shoal_err rc = e->view_kind == VIEW_SHORT
                            ? shard__view_begin(e->shard, &v, why)
                            : shard__view_begin_filtered(e->shard, e->filter, &v, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    generation_unref(*g);
    *g = generation_ref(v.g);
    e->view = &v;
    e->g = v.g;
    arena_init(&arena, FILTER_LOOKUP_BYTES_MAX);
    rc = filter_look_up(e->filter, v.state, v.txn, v.ranges, v.g, &arena, &found, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    e->bound = found.bound;
    if (found.exact) {
        const struct row_set_tenant tenant = { .since = found.tenants,
                                               .space = e->forms->space,
                                               .distance = e->forms->distance,
                                               .alone = found.tenant_alone,
                                               .value = field_value_slice(&found.tenant) };
        rc = row_set_make(e->out, v.g, &found.sure, e->forms->listed_max,
                          e->forms->by_tenant ? &tenant : NULL, why);
    } else {
        rc = row_set_init(e->out, v.g, why);
        if (rc != SHOAL_OK) {
            goto done;
        }
        row_set_fill(e->out, v.g, &found.sure);
        rc = ask_open(e, &arena, &found, why);
    }
    if (rc != SHOAL_OK) {
        goto done;
    }
    e->result->tenants = found.tenants;
    e->result->tenant = found.tenant;
    e->result->trace.unindexed = found.unindexed;
    (void)slice_put(e->result->trace.key, sizeof(e->result->trace.key), 0, found.first_key);
done:
    arena_release(&arena);
    shard__view_end(&v);
    return rc;
}

/* Whether to look its ids up takes less than to ask every row for its id. */
static bool names_few_ids(const struct filter *f, const struct generation *g)
{
    struct filter_ids candidates;
    const size_t excluded = filter_excluded_ids(f);
    return filter_candidates(f, &candidates) ||
           (excluded > 0 && excluded <= g->points / FILTER_POINT_STEPS);
}

enum shoal_err filter_rows(struct shard *s, const struct filter *f,
                           const struct filter_forms *forms, uint64_t deadline_ns,
                           struct generation **g, struct row_set *out, struct filter_result *result,
                           struct errbuf *why)
{
    *out = (struct row_set){ .parts = NULL };
    *result = (struct filter_result){ .is_lazy = false };
    struct evaluation e = {
        .shard = s,
        .filter = f,
        .bound = { .filter = f },
        .g = *g,
        .out = out,
        .forms = forms != NULL ? forms : &bitmaps,
        .result = result,
        .deadline_ns = deadline_ns,
        .until_look = DEADLINE_POINTS,
    };
    const bool by_state = filter_needs_payload(f) || names_few_ids(f, *g);
    if (e.forms->sample_matches > 0 && filter_weight(f) <= SHARD_LONG_WEIGHT) {
        e.view_kind = VIEW_SHORT;
    }
    enum shoal_err rc = by_state ? ask_state(&e, g, why) : ask_ids(&e, why);
    if (rc == SHOAL_OK && e.view_kind == VIEW_TOO_SHORT) {
        row_set_release(out);
        rc = ask_state(&e, g, why);
    }
    if (rc != SHOAL_OK) {
        row_set_release(out);
    }
    return rc;
}

/* --- row numbers ------------------------------------------------------------------------------ */

/* Those of the rows that were asked. */
static enum shoal_err ask_numbers(struct evaluation *e, const struct shard_view *v,
                                  struct arena *arena, const struct filter_found *found,
                                  struct rows *out, struct errbuf *why)
{
    struct row_set asked;
    struct rows matching;
    e->out = &asked;
    enum shoal_err rc = row_set_init(&asked, v->g, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = ask_open(e, arena, found, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    if (e->result->is_lazy) {
        *out = found->maybe;
    } else if (row_set_numbers(&asked, v->g, arena, &matching) != SHOAL_OK ||
               rows_or(arena, &found->sure, &matching, out) != SHOAL_OK) {
        rc = err_set(why, SHOAL_ENOMEM, "out of memory for the rows of a filter");
    }
done:
    row_set_release(&asked);
    e->out = NULL;
    return rc;
}

enum shoal_err filter_row_numbers(struct shard *s, const struct shard_view *v,
                                  const struct filter *f, uint64_t deadline_ns, struct arena *arena,
                                  struct rows *out, struct errbuf *why)
{
    struct filter_result result;
    return filter_row_numbers_lazy(s, v, f, &bitmaps, deadline_ns, arena, out, &result, why);
}

enum shoal_err filter_row_numbers_lazy(struct shard *s, const struct shard_view *v,
                                       const struct filter *f, const struct filter_forms *forms,
                                       uint64_t deadline_ns, struct arena *arena, struct rows *out,
                                       struct filter_result *result, struct errbuf *why)
{
    *result = (struct filter_result){ .is_lazy = false };
    struct evaluation e = {
        .shard = s,
        .filter = f,
        .view = v,
        .g = v->g,
        .forms = forms,
        .result = result,
        .deadline_ns = deadline_ns,
        .until_look = DEADLINE_POINTS,
    };
    struct filter_found found;
    *out = rows_all();
    if (filter_is_empty(f)) {
        return generation_drop_hidden(v->g, arena, out) == SHOAL_OK
                   ? SHOAL_OK
                   : err_set(why, SHOAL_ENOMEM, "out of memory for the rows of a filter");
    }
    enum shoal_err rc = filter_look_up(f, v->state, v->txn, v->ranges, v->g, arena, &found, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    e.bound = found.bound;
    *out = found.sure;
    return found.exact ? SHOAL_OK : ask_numbers(&e, v, arena, &found, out, why);
}
