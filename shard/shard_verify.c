/* Checking all that a shard holds.
 *
 * It reads the state in one transaction, beside the generation of the same applied index. Writers
 * go on meanwhile, and state.mdb may grow. */
#include "base/json/json.h"
#include "shard/shard_private.h"
#include "shard/state/field_index.h"
#include "shard/state/word_index.h"

#include <inttypes.h>

struct shard_check {
    const struct shard *s;
    const struct generation *g;
    struct store_txn *txn;
    const struct segment_view *segment; /* whose dead rows are read */
    uint64_t seen;
};

static enum shoal_err unfit(struct errbuf *why, const char *what, uint64_t number)
{
    return err_set(why, SHOAL_ECORRUPT, "state.mdb: %s (%" PRIu64 ")", what, number);
}

/* --- segments --------------------------------------------------------------------------------- */

/* A damaged segment is treated as if scrubbing had found it. One that is not in use is only named
 * (shard__open_offline). */
static enum shoal_err verify_segment(struct shard *s, struct segment *segment, struct errbuf *why)
{
    struct errbuf found;
    const bool spoilt_before = segment_is_spoilt(segment);
    enum shoal_err rc = segment_verify(segment, why);
    if (rc != SHOAL_ECORRUPT || s->rlog == NULL) {
        return rc;
    }
    err_clear(&found);
    const enum shoal_err truth = segment_verify_bytes(segment, &found);
    if (truth == SHOAL_OK && !segment_is_spoilt(segment)) {
        return shard__note_damage(s, rc, why); /* written so, by a fault of ours */
    }
    const bool newly_spoilt = segment_is_spoilt(segment) && !spoilt_before;
    shard__segment_checked(s, segment, newly_spoilt, truth, &found);
    return truth == SHOAL_OK
               ? err_set(why, rc, "%s; it is built anew from the vectors", err_why(why, rc))
               : rc;
}

static enum shoal_err verify_segments(struct shard *s, const struct generation *g,
                                      struct errbuf *why)
{
    uint64_t row = 0;
    for (size_t i = 0; i < g->segments_len; i++) {
        const struct segment_manifest *m = segment_info(g->segments[i].segment);
        enum shoal_err rc = verify_segment(s, g->segments[i].segment, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
        if (m->row_begin < row || m->row_end > g->growing_begin) {
            return unfit(why, "the rows of a segment overlap others", m->id);
        }
        row = m->row_end;
    }
    return SHOAL_OK;
}

static enum shoal_err listed_segment(void *arg, const struct segment_manifest *m,
                                     struct errbuf *why)
{
    struct shard_check *c = arg;
    uint8_t listed[SEGMENT_MANIFEST_MAX];
    uint8_t open[SEGMENT_MANIFEST_MAX];
    c->seen++;
    const size_t len = segment_manifest_encode(m, listed);
    for (size_t i = 0; i < c->g->segments_len; i++) {
        const struct segment_manifest *of = segment_info(c->g->segments[i].segment);
        if (segment_manifest_encode(of, open) == len && memcmp(listed, open, len) == 0) {
            return SHOAL_OK;
        }
    }
    return unfit(why, "a listed segment is not the one that is searched", m->id);
}

static enum shoal_err dead_row(void *arg, uint32_t ordinal, struct errbuf *why)
{
    struct shard_check *c = arg;
    const struct segment_view *v = c->segment;
    c->seen++;
    if (ordinal >= segment_info(v->segment)->rows || v->alive == NULL ||
        bits_get(v->alive, ordinal)) {
        return unfit(why, "a row that is marked dead is alive in segment",
                     segment_info(v->segment)->id);
    }
    return SHOAL_OK;
}

static enum shoal_err verify_lists(struct shard_check *c, struct errbuf *why)
{
    c->seen = 0;
    enum shoal_err rc = state_segments_each(c->s->state, c->txn, listed_segment, c, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (c->seen != c->g->segments_len) {
        return unfit(why, "segments are searched that are not listed", c->g->segments_len);
    }
    for (size_t i = 0; i < c->g->segments_len; i++) {
        const struct segment_manifest *m = segment_info(c->g->segments[i].segment);
        c->segment = &c->g->segments[i];
        c->seen = 0;
        rc = state_dead_each(c->s->state, c->txn, m->id, dead_row, c, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
        if (c->seen != m->rows - c->segment->live) {
            return unfit(why, "dead rows are not marked in segment", m->id);
        }
    }
    return SHOAL_OK;
}

/* --- rows and points -------------------------------------------------------------------------- */

static bool vectors_equal(const struct schema *schema, const struct vectors *a,
                          const struct vectors *b)
{
    bool equal = vectors_spaces(a) == vectors_spaces(b);
    for (uint32_t i = 0; i < schema->spaces_len && equal; i++) {
        equal = a->of[i] == NULL ||
                (a->len[i] == b->len[i] &&
                 memcmp(a->of[i], b->of[i], schema_packed_bytes(schema, a, i)) == 0);
    }
    return equal;
}

static enum shoal_err growing_row(void *arg, uint64_t row, const struct point_id *id,
                                  const struct vectors *vectors, struct errbuf *why)
{
    struct shard_check *c = arg;
    struct row_place place;
    struct vectors grown;
    struct point_id here;
    c->seen++;
    if (!generation_find(c->g, row, &place) || place.segment != SIZE_MAX) {
        return unfit(why, "a stored row does not grow", row);
    }
    enum shoal_err rc = generation_id(c->g, &place, &here);
    generation_vectors(c->g, &place, &grown);
    if (rc != SHOAL_OK || point_id_compare(id, &here) != 0 ||
        !vectors_equal(&c->g->schema, vectors, &grown)) {
        return unfit(why, "a growing row is not as it was stored", row);
    }
    return SHOAL_OK;
}

static enum shoal_err verify_growing(struct shard_check *c, struct errbuf *why)
{
    c->seen = 0;
    enum shoal_err rc = state_rows_each(c->s->state, c->txn, &c->g->schema, c->g->growing_begin,
                                        growing_row, c, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    return c->seen == c->g->growing_live
               ? SHOAL_OK
               : unfit(why, "growing rows are not stored", c->g->growing_live);
}

static enum shoal_err verify_payload(struct slice payload, struct errbuf *why)
{
    struct json_doc *doc = NULL;
    if (payload.len == 0) {
        return SHOAL_OK;
    }
    enum shoal_err rc = json_parse(payload, &doc, why);
    if (rc == SHOAL_OK && json_kind(json_root(doc)) != JSON_OBJECT) {
        rc = SHOAL_EPARSE;
    }
    json_free(doc);
    return rc == SHOAL_EPARSE ? err_set(why, SHOAL_ECORRUPT, "its payload is no JSON object") : rc;
}

/* Each point's row is alive and is its own. As many points as rows: so each row is of one point. */
static enum shoal_err verify_point(const struct shard_check *c, const struct state_seen *seen,
                                   struct errbuf *why)
{
    struct row_place place;
    struct point_id here;
    struct vectors vectors;
    if (!generation_find(c->g, seen->point.row, &place)) {
        return err_set(why, SHOAL_ECORRUPT, "its row is not alive");
    }
    enum shoal_err rc = generation_id(c->g, &place, &here);
    if (rc != SHOAL_OK || point_id_compare(&seen->id, &here) != 0) {
        return err_set(why, SHOAL_ECORRUPT, "its row is another's");
    }
    generation_vectors(c->g, &place, &vectors);
    if (vectors_spaces(&vectors) !=
        schema_spaces_at(&c->g->schema, seen->point.row, seen->point.spaces)) {
        return err_set(why, SHOAL_ECORRUPT, "its row has vectors in other spaces");
    }
    if (seen->point.version > c->g->applied) {
        return err_set(why, SHOAL_ECORRUPT, "it is newer than what was applied");
    }
    return verify_payload(seen->payload, why);
}

static enum shoal_err verify_points(struct shard_check *c, struct errbuf *why)
{
    struct state_walk w;
    struct state_seen seen;
    uint64_t payloads = 0; /* less those that were seen: of no point */
    c->seen = 0;
    enum shoal_err rc = state_payload_count(c->s->state, c->txn, &payloads);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = state_walk_begin(&w, c->s->state, c->txn, NULL, true, why);
    while (rc == SHOAL_OK) {
        rc = state_walk_next(&w, &seen, why);
        if (rc != SHOAL_OK) {
            break;
        }
        c->seen++;
        payloads -= seen.payload.len > 0;
        rc = verify_point(c, &seen, why);
        if (rc != SHOAL_OK) {
            char text[POINT_ID_TEXT_MAX];
            (void)point_id_print(&seen.id, text);
            rc = err_prefix(why, rc, "state.mdb: point %s", text);
        }
    }
    state_walk_end(&w);
    if (rc != SHOAL_ENOTFOUND) {
        return rc;
    }
    if (c->seen != c->g->points) {
        return unfit(why, "points are missing", c->seen);
    }
    return payloads == 0 ? SHOAL_OK : unfit(why, "payloads are of no point", payloads);
}

static enum shoal_err verify_attachments(struct shard *s, struct store_txn *txn, struct errbuf *why)
{
    struct attachment_cursor at = { .len = 0 };
    uint64_t bytes = 0;
    enum shoal_err rc = SHOAL_OK;
    while (rc == SHOAL_OK) {
        rc = state_attachment_check(s->state, txn, &at, &bytes, why);
    }
    if (rc == SHOAL_ENOTFOUND) {
        return SHOAL_OK;
    }
    return s->rlog == NULL ? rc : shard__note_damage(s, rc, why);
}

static enum shoal_err verify_counters(struct shard_check *c, struct errbuf *why)
{
    struct state_meta m;
    enum shoal_err rc = state_meta_get(c->s->state, c->txn, &m, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (m.points != c->g->points) {
        return unfit(why, "another number of points is counted", m.points);
    }
    if (m.growing_begin != c->g->growing_begin || m.next_row != c->g->next_row) {
        return unfit(why, "other rows are counted as growing", m.growing_begin);
    }
    return SHOAL_OK;
}

static enum shoal_err verify_indexes(const struct shard_view *v, struct errbuf *why)
{
    struct arena arena;
    struct fields fields;
    enum shoal_err rc = field_index_verify(v->state, v->txn, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    arena_init(&arena, SIZE_MAX);
    rc = state_fields_load(v->state, v->txn, &arena, &fields, why);
    if (rc == SHOAL_OK) {
        rc = word_index_verify(&(struct word_index){ v->state, v->txn, v->g, &fields }, why);
    }
    arena_release(&arena);
    return rc;
}

static enum shoal_err verify_state(struct shard *s, struct errbuf *why)
{
    struct shard_view v;
    enum shoal_err rc = shard__view_begin_long(s, &v, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    struct shard_check c = { .s = s, .g = v.g, .txn = v.txn };
    rc = verify_counters(&c, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = verify_lists(&c, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = verify_growing(&c, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = verify_points(&c, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = verify_attachments(s, v.txn, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = verify_indexes(&v, why);
done:
    shard__view_end(&v);
    return rc;
}

enum shoal_err shard_verify(struct shard *s, struct errbuf *why)
{
    struct generation *g = shard__enter(s);
    enum shoal_err rc = shard__check_health(s, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = verify_segments(s, g, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    shard__attachments_pin(s);
    rc = verify_state(s, why);
    shard__attachments_unpin(s);
done:
    shard__leave(s, g);
    return rc;
}
