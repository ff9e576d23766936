/* Views of a shard, and the checks that all reads make. */
#include "shard/shard_view.h"

#include "base/json/json.h"
#include "shard/filter/filter_audit.h"
#include "shard/filter/filter_lookup.h"
#include "shard/shard_private.h"

#include <assert.h>

/* Attempts before writers are kept out. Nearly all views miss the short moment between a commit and
 * the publication of its generation. */
#define VIEW_TRIES 4

/* --- calls ------------------------------------------------------------------------------------ */

struct generation *shard__enter(struct shard *s)
{
    return current_enter(&s->current);
}

void shard__leave(struct shard *s, struct generation *g)
{
    current_leave(&s->current, g);
}

struct generation *shard__pin(struct shard *s)
{
    return current_pin(&s->current);
}

void shard__note_search(struct shard *s)
{
    builder_note_search(&s->builder);
}

enum shoal_err shard__note_damage(struct shard *s, enum shoal_err rc, const struct errbuf *why)
{
    if (rc == SHOAL_ECORRUPT && s->sealed == NULL && !health_is_red(&s->health, NULL)) {
        health_report(&s->health, rc, why);
    }
    return rc;
}

enum shoal_err shard__check_health(struct shard *s, struct errbuf *why)
{
    return health_check(&s->health, why);
}

enum shoal_err shard__check_deadline(const struct shard *s, uint64_t deadline_ns,
                                     struct errbuf *why)
{
    if (atomic_load_explicit(&s->closing, memory_order_relaxed)) {
        return err_set(why, SHOAL_ECANCELED, "the shard is closing");
    }
    if (deadline_ns == 0 || clock_mono_ns(s->config.clock) < deadline_ns) {
        return SHOAL_OK;
    }
    return err_set(why, SHOAL_ETIMEOUT, "the deadline passed");
}

static enum shoal_err check_work(const void *arg)
{
    const struct shard_work *w = arg;
    const uint64_t stop_ns = atomic_load_explicit(&w->shard->stop_ns, memory_order_relaxed);
    if (stop_ns != 0 && clock_mono_ns(w->shard->config.clock) >= stop_ns) {
        return SHOAL_ECANCELED;
    }
    return shard__check_deadline(w->shard, w->deadline_ns, NULL);
}

void shard__work_begin(const struct shard *s, uint64_t deadline_ns, struct shard_work *w)
{
    *w = (struct shard_work){ .meter = { .check = check_work, .arg = w },
                              .shard = s,
                              .deadline_ns = deadline_ns };
    work_begin(&w->meter);
}

bool shard__has_all_rows(const struct shard *s)
{
    return s->health.lost_segments == 0;
}

const struct shard_config *shard__config(const struct shard *s)
{
    return &s->config;
}

const struct sealed_calls *shard__sealed(const struct shard *s)
{
    return s->sealed;
}

struct state *shard__state(struct shard *s)
{
    return s->state;
}

uint64_t shard__points(const struct shard *s, const struct generation *g)
{
    return g->points + s->health.lost_points;
}

/* --- views ------------------------------------------------------------------------------------ */

/* The caller makes sure that the two halves are of one state. */
static enum shoal_err open_view(struct shard *s, bool is_long, struct shard_view *v,
                                struct errbuf *why)
{
    struct store *store = state_store(s->state);
    *v = (struct shard_view){ .g = current_pin(&s->current),
                              .state = s->state,
                              .ranges = &s->ranges };
    const enum shoal_err rc = is_long ? store_read_begin_long(store, &v->txn, why)
                                      : store_read_begin(store, &v->txn, why);
    if (rc != SHOAL_OK) {
        shard__view_end(v);
    }
    return rc;
}

/* *v stays zeroed when a write was published between its two halves. */
static enum shoal_err try_view(struct shard *s, struct shard_view *v, struct errbuf *why)
{
    struct state_meta meta;
    enum shoal_err rc = open_view(s, false, v, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = state_meta_get(s->state, v->txn, &meta, why);
    /* A delete that takes several transactions changes the points, but not yet `applied`. */
    if (rc != SHOAL_OK || meta.applied != v->g->applied || meta.points != shard__points(s, v->g)) {
        shard__view_end(v);
    }
    return rc;
}

/* Keeps writers out meanwhile, which waits for a commit under way. */
static enum shoal_err take_view(struct shard *s, bool is_long, struct shard_view *v,
                                struct errbuf *why)
{
    mutex_lock(&s->writer);
    const enum shoal_err rc = open_view(s, is_long, v, why);
    mutex_unlock(&s->writer);
    return rc;
}

static enum shoal_err find_view(struct shard *s, struct shard_view *v, struct errbuf *why)
{
    for (int i = 0; i < VIEW_TRIES; i++) {
        const enum shoal_err rc = try_view(s, v, why);
        if (rc != SHOAL_OK || v->g != NULL) {
            return rc;
        }
    }
    return take_view(s, false, v, why);
}

static enum shoal_err narrow(struct shard *s, struct shard_view *v, struct errbuf *why)
{
    const enum shoal_err rc = hiding_narrow_view(s, v, why);
    if (rc != SHOAL_OK) {
        shard__view_end(v);
    }
    return rc;
}

enum shoal_err shard__view_begin(struct shard *s, struct shard_view *v, struct errbuf *why)
{
    TRY(find_view(s, v, why));
    return narrow(s, v, why);
}

enum shoal_err shard__view_begin_long(struct shard *s, struct shard_view *v, struct errbuf *why)
{
    TRY(take_view(s, true, v, why));
    return narrow(s, v, why);
}

/* Whether some condition of the filter has no index, so that payloads are read one by one. */
static enum shoal_err asks_payloads(const struct shard_view *v, const struct filter *f, bool *out,
                                    struct errbuf *why)
{
    struct arena arena;
    struct fields fields;
    struct filter_lack lack = { .path = { NULL, 0 } };
    arena_init(&arena, FILTER_LOOKUP_BYTES_MAX);
    enum shoal_err rc = state_fields_load(v->state, v->txn, &arena, &fields, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = filter_find_lack(f, fields.items, fields.len, &arena, &lack);
    *out = lack.path.len > 0 || v->g->filling != 0;
done:
    arena_release(&arena);
    return rc;
}

enum shoal_err shard__view_begin_filtered(struct shard *s, const struct filter *f,
                                          struct shard_view *v, struct errbuf *why)
{
    bool is_long = false;
    if (filter_weight(f) > SHARD_LONG_WEIGHT) {
        return shard__view_begin_long(s, v, why);
    }
    enum shoal_err rc = shard__view_begin(s, v, why);
    if (rc != SHOAL_OK || f == NULL || v->g->points < SHARD_LONG_POINTS ||
        !filter_needs_payload(f)) {
        return rc;
    }
    rc = asks_payloads(v, f, &is_long, why);
    if (rc == SHOAL_OK && !is_long) {
        return SHOAL_OK;
    }
    shard__view_end(v);
    return rc == SHOAL_OK ? shard__view_begin_long(s, v, why) : rc;
}

void shard__view_end(struct shard_view *v)
{
    store_read_end(v->txn);
    generation_unref(v->g);
    *v = (struct shard_view){ .g = NULL };
}

enum shoal_err shard__field(const struct shard_view *v, struct slice path, struct arena *arena,
                            struct field *out, struct errbuf *why)
{
    struct json_path steps;
    struct slice name;
    enum shoal_err rc = json_path_parse(path, arena, &steps, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = field_name(&steps, arena, &name);
    rc = rc == SHOAL_OK ? state_field_get(v->state, v->txn, name, arena, out, why) : rc;
    return rc == SHOAL_OK && v->g != NULL && !field_is_filled(out, v->g)
               ? err_set(why, SHOAL_EUNAVAILABLE, "the payload index of %.*s is still being filled",
                         (int)name.len, name.data)
               : rc;
}

enum shoal_err shard__view_values(const struct shard_view *v, uint64_t row,
                                  const struct json_path *path, json_path_found *found, void *arg,
                                  struct errbuf *why)
{
    struct slice payload;
    struct json_doc *doc = NULL;
    enum shoal_err rc = state_payload_at(v->state, v->txn, v->g, row, &payload, why);
    if (rc != SHOAL_OK || payload.len == 0) {
        return rc;
    }
    rc = json_parse(payload, &doc, why);
    if (rc != SHOAL_OK) { /* what is stored was parsed before */
        return rc == SHOAL_ENOMEM ? rc : SHOAL_ECORRUPT;
    }
    (void)(path == NULL ? found(arg, json_root(doc))
                        : json_path_walk(path, json_root(doc), found, arg));
    json_free(doc);
    return SHOAL_OK;
}
