/* From state.mdb to a generation.
 *
 * What is read: the growing rows with their vectors, the segments' manifests, and the dead
 * rows. Of a segment's file only the manifest and the index's header are looked at, so a start
 * costs what grows, not what is sealed.
 *
 * Everything that the tables say of each other is checked on the way: ranges of rows that overlap,
 * a dead row beyond its segment, a number of living rows that is not the number of points. */
#include "base/array.h"
#include "shard/shard_private.h"
#include "shard/state/tenants_read.h"
#include "shard/state/word_index.h"

#include "base/log.h"
#include "base/mem.h"
#include "shard/migrate/old_postings.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

struct shard_loading {
    struct shard *shard;
    struct store_txn *txn;
    const struct state_meta *meta;
    struct schema schema;
    struct generation *g;
    struct segment_manifest *manifests;
    size_t manifests_len;
    /* The segment whose dead positions are being read: */
    struct segment_view view;
};

static enum shoal_err misfit(struct errbuf *why, const char *what, uint64_t of)
{
    return err_set(why, SHOAL_ECORRUPT, "state.mdb: %s %" PRIu64, what, of);
}

/* --- segments --------------------------------------------------------------------------------- */

/* Distance and element may be from before the schema changed. */
static bool spaces_fit(const struct schema *schema, const struct segment_manifest *m)
{
    for (uint32_t i = 0; i < m->spaces_len; i++) {
        const struct segment_space *s = &m->spaces[i];
        const struct space *space = &schema->spaces[s->number];
        if (s->number >= schema->spaces_len || s->kind != space->kind ||
            s->index.dim != space->dim || !element_may_become(s->index.element, space->element) ||
            (s->kind != VECTOR_SPARSE &&
             element_is_scaled(s->index.element, s->index.distance) != space_is_scaled(space))) {
            return false;
        }
    }
    return true;
}

static enum shoal_err take_manifest(void *arg, const struct segment_manifest *m, struct errbuf *why)
{
    struct shard_loading *l = arg;
    if (m->row_end > l->meta->growing_begin || m->id >= l->meta->next_segment ||
        !spaces_fit(&l->schema, m)) {
        return misfit(why, "meta and segments do not fit: segment", m->id);
    }
    const enum shoal_err rc = ARRAY_PUSH(NULL, l->manifests, l->manifests_len, NULL, *m);
    return rc == SHOAL_OK ? rc : err_set(why, rc, "out of memory for the list of segments");
}

static int by_rows(const void *a, const void *b)
{
    const struct segment_manifest *x = a;
    const struct segment_manifest *y = b;
    return (x->row_begin > y->row_begin) - (x->row_begin < y->row_begin);
}

static enum shoal_err take_dead(void *arg, uint32_t ordinal, struct errbuf *why)
{
    struct shard_loading *l = arg;
    const struct segment_manifest *m = segment_info(l->view.segment);
    if (ordinal >= m->rows || l->view.live == 0) {
        return misfit(why, "a dead row lies outside of segment", m->id);
    }
    if (!bits_own(&l->view.alive, m->rows)) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for the dead rows of a segment");
    }
    bits_clear(l->view.alive, ordinal); /* each is listed once: it is a key */
    l->view.live--;
    return SHOAL_OK;
}

static enum shoal_err load_recall(const struct shard_loading *l, const struct segment_manifest *m,
                                  struct errbuf *why)
{
    for (uint32_t i = 0; i < m->spaces_len; i++) {
        struct recall_curve c;
        const uint32_t space = m->spaces[i].number;
        enum shoal_err rc = state_recall_get(l->shard->state, l->txn, m->id, space, &c, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
        segment_set_recall(l->view.segment, space, &c);
    }
    return SHOAL_OK;
}

/* One that was found damaged is read whole. */
static enum shoal_err open_segment(struct shard_loading *l, const struct segment_manifest *m,
                                   uint64_t checked_ms, struct errbuf *why)
{
    const struct shard *s = l->shard;
    enum shoal_err rc = segment_open(s->segments_dir, s->config.disk, m, &l->view.segment, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (checked_ms == 0) {
        rc = segment_verify_truth(l->view.segment, why);
        checked_ms = 1;
    }
    if (rc != SHOAL_OK) {
        segment_unref(l->view.segment);
        l->view.segment = NULL;
        return rc;
    }
    segment_set_checked(l->view.segment, checked_ms);
    return SHOAL_OK;
}

static enum shoal_err load_segment(struct shard_loading *l, const struct segment_manifest *m,
                                   struct errbuf *why)
{
    struct shard *s = l->shard;
    struct errbuf lost;
    uint64_t checked_ms = 0;
    err_clear(&lost);
    l->view = (struct segment_view){ .live = m->rows };
    enum shoal_err rc = state_checked_get(s->state, l->txn, m->id, &checked_ms, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = s->sealed != NULL ? s->sealed->open_segment(s, m, &l->view.segment, why)
                           : open_segment(l, m, checked_ms, &lost);
    if (rc == SHOAL_ENOMEM || (rc != SHOAL_OK && s->sealed != NULL)) {
        return err_prefix(why, rc, "segment %" PRIu64, m->id);
    }
    if (rc != SHOAL_OK) { /* the file's trouble, not the shard's: the others may be served */
        s->health.lost_segments++;
        health_report(&s->health, rc, &lost);
        return SHOAL_OK;
    }
    rc = load_recall(l, m, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = state_dead_each(s->state, l->txn, m->id, take_dead, l, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = generation_add_segment(l->g, l->view);
done:
    if (rc != SHOAL_OK) {
        segment_unref(l->view.segment);
        bits_unref(l->view.alive);
    }
    return rc;
}

static enum shoal_err load_segments(struct shard_loading *l, struct errbuf *why)
{
    enum shoal_err rc = state_segments_each(l->shard->state, l->txn, take_manifest, l, why);
    if (rc != SHOAL_OK || l->manifests_len == 0) {
        return rc;
    }
    qsort(l->manifests, l->manifests_len, sizeof(*l->manifests), by_rows);
    for (size_t i = 1; i < l->manifests_len; i++) {
        if (l->manifests[i].row_begin < l->manifests[i - 1].row_end) {
            return misfit(why, "segments overlap at row", l->manifests[i].row_begin);
        }
    }
    for (size_t i = 0; i < l->manifests_len; i++) {
        rc = load_segment(l, &l->manifests[i], why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return SHOAL_OK;
}

/* --- growing rows ----------------------------------------------------------------------------- */

static enum shoal_err take_row(void *arg, uint64_t row, const struct point_id *id,
                               const struct vectors *vectors, struct errbuf *why)
{
    struct shard_loading *l = arg;
    if (row < l->g->next_row || row >= l->meta->next_row) {
        return misfit(why, "meta and rows do not fit: row", row);
    }
    for (uint32_t i = 0; i < l->schema.spaces_len; i++) {
        if (vectors->of[i] != NULL && row - row % CHUNK_ROWS < l->schema.spaces[i].first_row) {
            return misfit(why, "schema and rows do not fit: row", row);
        }
    }
    uint64_t given = 0;
    if (generation_skip_to(l->g, row) != SHOAL_OK ||
        generation_append(l->g, id, vectors, &given) != SHOAL_OK) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for growing rows");
    }
    assert(given == row);
    return SHOAL_OK;
}

static enum shoal_err load_rows(struct shard_loading *l, struct errbuf *why)
{
    enum shoal_err rc = state_rows_each(l->shard->state, l->txn, &l->schema, l->meta->growing_begin,
                                        take_row, l, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = generation_skip_to(l->g, l->meta->next_row);
    return rc == SHOAL_OK ? rc : err_set(why, rc, "out of memory for growing rows");
}

/* --- all of it -------------------------------------------------------------------------------- */

static enum shoal_err check_points(const struct shard_loading *l, struct errbuf *why)
{
    struct shard *s = l->shard;
    const uint64_t points = l->meta->points;
    if (points == l->g->points || (s->health.lost_segments > 0 && points > l->g->points)) {
        s->health.lost_points = points - l->g->points;
        return SHOAL_OK;
    }
    return err_set(why, SHOAL_ECORRUPT,
                   "state.mdb: %" PRIu64 " points, but %" PRIu64 " rows are alive", points,
                   l->g->points);
}

/* What was in memory when the shard was closed is indexed here. More is left to the upkeep. */
static enum shoal_err load_words(struct shard_loading *l, const struct fields *fields,
                                 struct errbuf *why)
{
    struct shard *s = l->shard;
    const struct word_index x = { s->state, l->txn, l->g, fields };
    bool has_old_postings = false;
    s->words.files.dir = s->segments_dir;
    s->words.files.disk = s->config.disk;
    enum shoal_err rc = word_index_load(&x, &s->words.files, why);
    if (rc == SHOAL_OK && s->sealed == NULL) {
        rc = old_postings_find(x.state, x.txn, x.fields, &has_old_postings, why);
    }
    atomic_store(&s->words.has_old_postings, has_old_postings);
    return rc == SHOAL_OK && shard__has_all_rows(s)
               ? word_index_catch_up(&x, 0, WORD_SEAL_BYTES, 0, why)
               : rc;
}

static enum shoal_err load_fields(struct shard_loading *l, struct errbuf *why)
{
    struct arena arena;
    struct fields fields;
    arena_init(&arena, SIZE_MAX);
    enum shoal_err rc = state_fields_load(l->shard->state, l->txn, &arena, &fields, why);
    l->g->tenants = rc == SHOAL_OK ? tenants_since(tenants_field(&fields)) : 0;
    const struct field *unfilled = rc == SHOAL_OK ? fields_unfilled(&fields) : NULL;
    l->g->filling = unfilled != NULL ? unfilled->number : 0;
    rc = rc == SHOAL_OK ? load_words(l, &fields, why) : rc;
    arena_release(&arena);
    return rc;
}

enum shoal_err shard__load(struct shard *s, const struct state_meta *meta, struct errbuf *why)
{
    struct shard_loading l = { .shard = s, .meta = meta };
    enum shoal_err rc = store_read_begin(state_store(s->state), &l.txn, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = state_schema_get(s->state, l.txn, &l.schema, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = generation_new(&l.schema, meta->growing_begin, &l.g);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = state_closing_get(s->state, l.txn, s->config.id, &l.g->closing, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = load_segments(&l, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = load_rows(&l, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = load_fields(&l, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = check_points(&l, why);
done:
    store_read_end(l.txn);
    mem_free(l.manifests);
    if (rc != SHOAL_OK) {
        generation_unref(l.g);
        return rc;
    }
    l.g->applied = meta->applied;
    current_replace(&s->current, l.g);
    return SHOAL_OK;
}

/* --- strays ----------------------------------------------------------------------------------- */

struct strays {
    const struct shard *shard;
    struct generation *g;
    char path[DISK_PATH_MAX]; /* one that was found; empty: none */
};

static bool is_listed(const struct generation *g, const char *name)
{
    for (size_t i = 0; i < g->segments_len; i++) {
        char expected[32];
        (void)snprintf(expected, sizeof(expected), "%" PRIu64 ".mdb",
                       segment_info(g->segments[i].segment)->id);
        if (strcmp(name, expected) == 0) {
            return true;
        }
    }
    return false;
}

/* Names that building gives; whatever else lies there is somebody's. */
static bool is_ours(const char *name)
{
    static const char *const endings[] = { ".mdb", ".mdb.tmp", ".mdb.tmp-lock", ".mdb.scratch" };
    const char *end = name + strspn(name, "0123456789");
    for (size_t i = 0; i < sizeof(endings) / sizeof(endings[0]) && end != name; i++) {
        if (strcmp(end, endings[i]) == 0) {
            return true;
        }
    }
    return false;
}

static bool find_stray(void *arg, const char *name)
{
    struct strays *f = arg;
    if (!is_ours(name) || is_listed(f->g, name)) {
        return true;
    }
    if (disk_join(f->path, sizeof(f->path), f->shard->segments_dir, name) != SHOAL_OK) {
        f->path[0] = '\0';
        return true;
    }
    return false;
}

/* One at a time: a directory is not changed while it is listed. */
enum shoal_err shard__remove_strays(struct shard *s, struct errbuf *why)
{
    assert(s->health.lost_segments == 0); /* their files are named by no generation */
    const struct disk *disk = s->config.disk;
    for (bool synced = false;;) {
        struct strays f = { .shard = s, .g = shard__pin(s) };
        enum shoal_err rc = disk->list_dir(disk->arg, s->segments_dir, find_stray, &f, why);
        generation_unref(f.g);
        if (rc != SHOAL_OK || f.path[0] == '\0') {
            return rc;
        }
        if (!synced) {
            /* What this state does not name, the one that a power loss would bring back might. */
            rc = store_sync(state_store(s->state), why);
            if (rc != SHOAL_OK) {
                return rc;
            }
            synced = true;
        }
        rc = disk->remove_file(disk->arg, f.path, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
        log_info("removed a file that no segment has", LOG_U64("shard", s->config.id),
                 LOG_STR("path", f.path));
    }
}
