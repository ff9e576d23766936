#include "shard/shard_expiry.h"

#include "base/json/json_type.h"
#include "base/point/hidden_members.h"
#include "base/scope.h"
#include "shard/filter/filter_lookup.h"
#include "shard/filter/filter_term.h"
#include "shard/shard_private.h"
#include "shard/shard_write.h"
#include "shard/state/marks.h"

#include <stdio.h>
#include <string.h>

/* Points of one write, so that other writes get their turns. */
#define BATCH_MAX 4096U
#define US_PER_SECOND 1000000
#define FILTER_TEXT_MAX 128

void shard_set_expiry_clock(struct shard *s, struct expiry_clock clock)
{
    s->hiding.clock = clock;
}

/* --- when ------------------------------------------------------------------------------------- */

int64_t shard_expiry_bound(struct shard *s)
{
    SCOPED(generation_unref) struct generation *g = shard__pin(s);
    return atomic_load(&g->clear_until_us);
}

static enum shoal_err find_first(struct postings *p, struct generation *g, int64_t *out)
{
    struct rows drafts;
    TRY(marks_next_expiry(p, MARK_ALWAYS, out, NULL));
    TRY(marks_drafts(p, &drafts, NULL));
    if (rows_count(&drafts) == 0) {
        atomic_store(&g->clear_until_us, *out);
    }
    return SHOAL_OK;
}

int64_t shard_first_expiry(struct shard *s)
{
    struct shard_view v;
    int64_t first_us = 0;
    SCOPED(arena_release) struct arena arena = arena_make(FILTER_LOOKUP_BYTES_MAX);
    if (shard__view_begin(s, &v, NULL) != SHOAL_OK) {
        return 0;
    }
    struct postings p = { .state = v.state, .txn = v.txn, .arena = &arena };
    const bool is_found = find_first(&p, v.g, &first_us) == SHOAL_OK;
    postings_end(&p);
    shard__view_end(&v);
    return is_found ? first_us : 0;
}

/* --- the next write --------------------------------------------------------------------------- */

/* Either expired points; or an expired draft, as the first guard, and points that it hides. */
struct batch {
    const struct shard_view *view;
    struct point_id ids[BATCH_MAX];
    struct shard_guard guards[BATCH_MAX + 1];
    size_t len, guards_len;
    enum shoal_err rc;
};

static void name_row(void *arg, uint64_t row)
{
    struct batch *b = arg;
    struct row_place place;
    if (b->rc == SHOAL_OK && b->len < BATCH_MAX && generation_find(b->view->g, row, &place)) {
        b->rc = generation_id(b->view->g, &place, &b->ids[b->len++]);
    }
}

/* Block by block, since few of many rows may be needed. */
static enum shoal_err name_rows(struct batch *b, const struct rows *rows, struct errbuf *why)
{
    b->len = 0;
    for (size_t i = 0; i < rows->len && b->len < BATCH_MAX; i++) {
        const uint64_t first = rows->blocks[i].number << ROWS_BLOCK_BITS;
        rows_each_between(rows, first, first + ROWS_BLOCK, name_row, b);
    }
    return b->rc == SHOAL_OK ? SHOAL_OK : err_set(why, b->rc, "an id of a segment is damaged");
}

static enum shoal_err add_guard(struct batch *b, const struct point_id *id, struct errbuf *why)
{
    struct state_point p;
    TRY(state_point_get(b->view->state, b->view->txn, id, &p, why));
    b->guards[b->guards_len++] = (struct shard_guard){ *id, p.version };
    return SHOAL_OK;
}

/* Names the points that a draft hides, but for drafts: those may hide others. */
static enum shoal_err name_hidden_by(struct postings *p, struct point_id draft, struct batch *b,
                                     struct errbuf *why)
{
    struct rows_union all = { .arena = p->arena };
    struct rows drafts;
    struct rows listed;
    struct rows hidden;
    TRY(marks_drafts(p, &drafts, why));
    TRY(marks_add_hidden_by(p, &draft, &all, why));
    TRY(rows_union_finish(&all, &listed));
    TRY(rows_without(p->arena, &listed, &drafts, &hidden));
    return name_rows(b, &hidden, why);
}

static enum shoal_err choose(struct postings *p, int64_t until_us, struct batch *b,
                             struct errbuf *why)
{
    struct rows expired;
    struct rows drafts;
    struct rows chosen;
    TRY(marks_expired(p, until_us, &expired, why));
    TRY(marks_drafts(p, &drafts, why));
    TRY(rows_and(p->arena, &expired, &drafts, &chosen));
    TRY(name_rows(b, &chosen, why));
    if (b->len == 0) {
        return name_rows(b, &expired, why);
    }
    TRY(add_guard(b, &b->ids[0], why));
    TRY(name_hidden_by(p, b->ids[0], b, why));
    for (size_t i = 0; i < b->len; i++) {
        TRY(add_guard(b, &b->ids[i], why));
    }
    return SHOAL_OK;
}

static enum shoal_err fill_batch(struct shard *s, int64_t until_us, struct arena *arena,
                                 struct batch *b, struct errbuf *why)
{
    struct shard_view v;
    TRY(shard__view_begin(s, &v, why));
    struct postings p = { .state = v.state, .txn = v.txn, .arena = arena };
    b->view = &v;
    const enum shoal_err rc = choose(&p, until_us, b, why);
    b->view = NULL;
    postings_end(&p);
    shard__view_end(&v);
    return rc;
}

/* --- writes ----------------------------------------------------------------------------------- */

enum shoal_err shard__expired_filter(int64_t until_us, struct arena *arena,
                                     const struct filter **out, struct errbuf *why)
{
    char seconds[JSON_TIME_MAX];
    char text[FILTER_TEXT_MAX];
    json_print_time((uint64_t)until_us / US_PER_SECOND, seconds);
    (void)snprintf(text, sizeof(text),
                   "{\"must\":[{\"key\":\"" EXPIRES_MEMBER
                   "\",\"range\":{\"lte\":\"%.*s.%06uZ\"}}]}",
                   (int)strlen(seconds) - 1, seconds, (unsigned)(until_us % US_PER_SECOND));
    return filter_parse_text(slice_from_str(text), arena, out, why);
}

/* A filter, unlike guards, spares a point that was written anew without failing for the others. */
enum shoal_err shard__delete_expired(struct shard *s, const struct point_id *ids, size_t len,
                                     int64_t until_us, uint64_t deadline_ns, struct errbuf *why)
{
    SCOPED(arena_release) struct arena arena = arena_make(FILTER_BYTES_MAX);
    struct own_write w = { .op.kind = OP_DELETE, .deadline_ns = deadline_ns };
    const struct filter *expired = NULL;
    TRY(shard__expired_filter(until_us, &arena, &expired, why));
    TRY(filter_build(
        WHERE_ALL(WHERE_HAS_ID(ids, len), WHERE(expired), WHERE_EMPTY(HIDES_MEMBER "[]")), &arena,
        &w.op.filter));
    return shard__write_own(s, &w, why);
}

/* A writer may add points to a revision without changing the draft. */
static enum shoal_err check_hides_nothing(const struct own_write *w, const struct shard_view *v,
                                          struct errbuf *why)
{
    SCOPED(arena_release) struct arena arena = arena_make(FILTER_LOOKUP_BYTES_MAX);
    struct batch *b = arena_array(&arena, 1, sizeof(*b));
    TRY_ALLOC(b);
    struct postings p = { .state = v->state, .txn = v->txn, .arena = &arena };
    b->view = v;
    const enum shoal_err rc = name_hidden_by(&p, w->guards[0].id, b, why);
    postings_end(&p);
    TRY(rc);
    return b->len == 0 ? SHOAL_OK : err_set(why, SHOAL_EEXISTS, "the draft hides further points");
}

static enum shoal_err delete_guarded(struct shard *s, const struct batch *b, uint64_t deadline_ns,
                                     struct errbuf *why)
{
    const bool is_last = b->len == 0;
    const struct own_write w = { .op = { .kind = OP_DELETE,
                                         .points = is_last ? &b->guards[0].id : b->ids,
                                         .points_len = is_last ? 1 : (uint32_t)b->len },
                                 .guards = b->guards,
                                 .guards_len = b->guards_len,
                                 .check = is_last ? check_hides_nothing : NULL,
                                 .deadline_ns = deadline_ns };
    const enum shoal_err rc = shard__write_own(s, &w, why);
    if (rc == SHOAL_EEXISTS) { /* The next batch is chosen from what the other write has left. */
        err_clear(why);
        return SHOAL_OK;
    }
    return rc;
}

static enum shoal_err delete_batch(struct shard *s, int64_t until_us, uint64_t deadline_ns,
                                   bool *is_done, struct errbuf *why)
{
    SCOPED(arena_release) struct arena arena = arena_make(FILTER_LOOKUP_BYTES_MAX);
    struct batch *b = arena_array(&arena, 1, sizeof(*b));
    TRY_ALLOC(b);
    TRY(shard__check_deadline(s, deadline_ns, why));
    TRY(fill_batch(s, until_us, &arena, b, why));
    *is_done = b->len + b->guards_len == 0;
    if (b->guards_len > 0) {
        return delete_guarded(s, b, deadline_ns, why);
    }
    return *is_done ? SHOAL_OK
                    : shard__delete_expired(s, b->ids, b->len, until_us, deadline_ns, why);
}

enum shoal_err shard_expire(struct shard *s, int64_t until_us, uint64_t deadline_ns,
                            struct errbuf *why)
{
    bool is_done = false;
    generation_unref(shard__enter(s));
    enum shoal_err rc = shard__check_health(s, why);
    while (rc == SHOAL_OK && !is_done) {
        rc = delete_batch(s, until_us, deadline_ns, &is_done, why);
    }
    shard__leave(s, NULL);
    return rc;
}
