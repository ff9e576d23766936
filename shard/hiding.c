#include "shard/hiding.h"

#include "base/scope.h"
#include "shard/filter/filter_lookup.h"
#include "shard/row_set.h"
#include "shard/shard_private.h"
#include "shard/state/marks.h"

#include <string.h>

/* So many rows of a segment are ended one by one, and more by a bitmap. */
#define LISTED_MAX 4096U

SCOPE_POINTER(struct hidden_rows, hidden_rows_unref);
SCOPE_VALUE(struct postings, postings_end);

static _Thread_local bool thread_hides;

void hiding_init(struct hiding *h)
{
    *h = (struct hiding){ .last = NULL };
    mutex_init(&h->lock);
}

void hiding_release(struct hiding *h)
{
    hidden_rows_unref(h->last);
    mutex_release(&h->lock);
}

void hiding_set(bool hides)
{
    thread_hides = hides;
}

int64_t hiding_now_us(const struct shard *s)
{
    const struct expiry_clock *c = &s->hiding.clock;
    return c->now_us != NULL ? c->now_us(c->arg) : (int64_t)(clock_wall_ns(s->config.clock) / 1000);
}

static enum shoal_err needs_memory(enum shoal_err rc, struct errbuf *why)
{
    return rc == SHOAL_OK ? rc : err_set(why, rc, "out of memory for hidden points");
}

/* --- the rows --------------------------------------------------------------------------------- */

struct staging {
    struct shard *shard;
    const struct generation *g;
    struct postings *postings;
    struct rows_union all;
    enum shoal_err rc;
    struct errbuf *why;
};

/* Without the draft's row nobody knows what it hides, so a shard that has lost rows refuses. */
static enum shoal_err add_draft(struct staging *t, uint64_t row)
{
    struct row_place place;
    struct point_id id;
    if (!generation_find(t->g, row, &place)) {
        return shard__has_all_rows(t->shard) ? SHOAL_OK : shard__check_health(t->shard, t->why);
    }
    TRY_PREFIX(generation_id(t->g, &place, &id), t->why, "the id of a draft");
    return marks_add_hidden_by(t->postings, &id, &t->all, t->why);
}

static void see_draft(void *arg, uint64_t row)
{
    struct staging *t = arg;
    if (t->rc == SHOAL_OK) {
        t->rc = add_draft(t, row);
    }
}

static enum shoal_err find_staged(struct shard *s, const struct shard_view *v,
                                  struct hidden_rows *out, struct errbuf *why)
{
    SCOPED(arena_release) struct arena scratch;
    arena_init(&scratch, FILTER_LOOKUP_BYTES_MAX);
    SCOPED(postings_end)
    struct postings p = { .state = v->state, .txn = v->txn, .arena = &scratch };
    struct staging t = {
        .shard = s, .g = v->g, .postings = &p, .all.arena = &out->arena, .why = why
    };
    struct rows drafts = rows_none();
    TRY(marks_drafts(&p, &drafts, why));
    for (size_t i = 0; i < drafts.len; i++) {
        TRY(needs_memory(rows_union_add(&t.all, &drafts.blocks[i]), why));
    }
    rows_each_between(&drafts, 0, v->g->next_row, see_draft, &t);
    TRY(t.rc);
    return needs_memory(rows_union_finish(&t.all, &out->rows), why);
}

static enum shoal_err add_expired(struct postings *p, struct hidden_rows *h, struct errbuf *why)
{
    struct rows expired;
    TRY(marks_expired(p, h->from_us, &expired, why));
    TRY(marks_next_expiry(p, h->from_us, &h->until_us, why));
    return needs_memory(rows_or(&h->arena, &expired, &h->staged->rows, &h->rows), why);
}

/* `last` may be NULL. */
static enum shoal_err find_hidden(struct shard *s, const struct shard_view *v,
                                  const struct hidden_rows *last, struct hidden_rows *out,
                                  struct errbuf *why)
{
    if (last != NULL && last->of.staging == out->of.staging) {
        out->staged = hidden_rows_ref(last->staged);
    } else {
        out->staged = hidden_rows_new(out->of);
        TRY(needs_memory(out->staged == NULL ? SHOAL_ENOMEM : SHOAL_OK, why));
        TRY(find_staged(s, v, out->staged, why));
    }
    struct postings p = { .state = v->state, .txn = v->txn, .arena = &out->arena };
    const enum shoal_err rc = add_expired(&p, out, why);
    postings_end(&p);
    return rc;
}

static bool holds(const struct hidden_rows *h, const struct generation *g, int64_t now_us)
{
    return h != NULL && h->of.all == g->marks.all && h->from_us <= now_us && now_us < h->until_us;
}

static struct hidden_rows *take_last(struct hiding *h)
{
    SCOPED_LOCK(&h->lock);
    return hidden_rows_ref(h->last);
}

/* Returns the set that has lost its place. */
static struct hidden_rows *keep(struct hiding *h, struct hidden_rows *rows)
{
    SCOPED_LOCK(&h->lock);
    struct hidden_rows *former = h->last;
    if (former != NULL && former->of.all > rows->of.all) {
        return NULL;
    }
    h->last = hidden_rows_ref(rows);
    return former;
}

/* *out gets a reference, also after a failure. */
static enum shoal_err hidden_of(struct shard *s, const struct shard_view *v,
                                struct hidden_rows **out, struct errbuf *why)
{
    SCOPED(hidden_rows_unref) struct hidden_rows *last = take_last(&s->hiding);
    const int64_t now_us = hiding_now_us(s);
    if (holds(last, v->g, now_us)) {
        *out = TAKE(last);
        return SHOAL_OK;
    }
    *out = hidden_rows_new(v->g->marks);
    if (*out == NULL) {
        return needs_memory(SHOAL_ENOMEM, why);
    }
    (*out)->from_us = now_us;
    TRY(find_hidden(s, v, last, *out, why));
    hidden_rows_unref(keep(&s->hiding, *out));
    return SHOAL_OK;
}

/* --- the visible generation ------------------------------------------------------------------- */

static enum shoal_err end_part(const struct row_set_part *part, uint32_t rows, struct bits **alive,
                               uint32_t *live)
{
    if (part->len == 0) {
        return SHOAL_OK;
    }
    if (!bits_own(alive, rows)) {
        return SHOAL_ENOMEM;
    }
    uint8_t *bytes = (*alive)->bytes;
    for (uint32_t i = 0; part->listed != NULL && i < part->len; i++) {
        bits_clear(*alive, part->listed[i]);
    }
    for (uint32_t i = 0; part->listed == NULL && i < (rows + 7) / 8; i++) {
        bytes[i] &= (uint8_t)~part->bits[i];
    }
    *live -= part->len;
    return SHOAL_OK;
}

static enum shoal_err end_parts(struct generation *g, const struct row_set *set)
{
    for (size_t i = 0; i < g->segments_len; i++) {
        struct segment_view *v = &g->segments[i];
        TRY(end_part(row_set_segment(set, i), segment_info(v->segment)->rows, &v->alive, &v->live));
    }
    for (size_t i = 0; i < g->chunks_len; i++) {
        struct chunk_view *v = &g->chunks[i];
        TRY(end_part(row_set_chunk(set, i), CHUNK_ROWS, &v->alive, &v->live));
        g->growing_live -= row_set_chunk(set, i)->len;
    }
    g->points -= set->len;
    return SHOAL_OK;
}

/* *out gets a reference, also after a failure. */
static enum shoal_err make_visible(const struct generation *g, struct hidden_rows *hidden,
                                   struct generation **out, struct errbuf *why)
{
    struct row_set set;
    TRY(needs_memory(generation_copy(g, out), why));
    (*out)->hidden = hidden_rows_ref(hidden);
    TRY(row_set_make(&set, g, &hidden->rows, LISTED_MAX, NULL, why));
    const enum shoal_err rc = end_parts(*out, &set);
    row_set_release(&set);
    return needs_memory(rc, why);
}

/* Returns the copy that has lost its place. */
static struct generation *attach(struct hiding *h, struct generation *g, struct generation *visible)
{
    SCOPED_LOCK(&h->lock);
    struct generation *former = g->visible;
    g->visible = generation_ref(visible);
    return former;
}

static struct generation *take_visible(struct hiding *h, const struct generation *g, int64_t now_us)
{
    SCOPED_LOCK(&h->lock);
    const bool fits = g->visible != NULL && holds(g->visible->hidden, g, now_us);
    return fits ? generation_ref(g->visible) : NULL;
}

/* Returns whether *g is what the thread is to see, which needs no look at state.mdb. */
static bool narrow_at_once(struct shard *s, struct generation **g)
{
    const int64_t clear_until_us = atomic_load(&(*g)->clear_until_us);
    if (!thread_hides || clear_until_us == MARK_NEVER) {
        return true;
    }
    const int64_t now_us = hiding_now_us(s);
    if (now_us < clear_until_us) {
        return true;
    }
    struct generation *visible = take_visible(&s->hiding, *g, now_us);
    if (visible != NULL) {
        generation_unref(*g);
        *g = visible;
    }
    return visible != NULL;
}

enum shoal_err hiding_narrow_view(struct shard *s, struct shard_view *v, struct errbuf *why)
{
    if (narrow_at_once(s, &v->g)) {
        return SHOAL_OK;
    }
    SCOPED(hidden_rows_unref) struct hidden_rows *hidden = NULL;
    TRY(hidden_of(s, v, &hidden, why));
    if (rows_count(&hidden->rows) == 0) {
        atomic_store(&v->g->clear_until_us, hidden->until_us);
        return SHOAL_OK;
    }
    SCOPED(generation_unref) struct generation *visible = NULL;
    TRY(make_visible(v->g, hidden, &visible, why));
    generation_unref(attach(&s->hiding, v->g, visible));
    generation_unref(v->g);
    v->g = TAKE(visible);
    return SHOAL_OK;
}

enum shoal_err hiding_narrow(struct shard *s, struct generation **g, struct errbuf *why)
{
    struct shard_view v;
    if (narrow_at_once(s, g)) {
        return SHOAL_OK;
    }
    TRY(shard__view_begin(s, &v, why));
    generation_unref(*g);
    *g = generation_ref(v.g);
    shard__view_end(&v);
    return SHOAL_OK;
}
