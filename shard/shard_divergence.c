#include "shard/shard_divergence.h"

#include "base/bytes.h"
#include "base/hash.h"
#include "shard/log/rlog_dispute.h"
#include "shard/shard_private.h"

#include <inttypes.h>
#include <stdio.h>

/* For the vectors of one point. */
#define POINT_BYTES_MAX (256U << 20)

/* --- the digest ------------------------------------------------------------------------------- */

struct digesting {
    struct shard *shard;
    struct shard_view view;
    struct arena arena;
    struct buf attachment;
    uint64_t hash;
};

static void mix(struct digesting *d, const void *data, size_t len)
{
    d->hash = hash64_seeded(data, len, d->hash);
}

static enum shoal_err mix_vectors(struct digesting *d, uint64_t row, struct errbuf *why)
{
    const struct generation *g = d->view.g;
    struct row_place place;
    struct vectors vectors;
    if (!generation_find(g, row, &place)) {
        return err_set(why, SHOAL_ECORRUPT, "a point's row %" PRIu64 " is nowhere", row);
    }
    arena_reset(&d->arena);
    const enum shoal_err rc = generation_take_vectors(g, &place, SPACES_ALL, &d->arena, &vectors);
    for (uint32_t i = 0; rc == SHOAL_OK && i < g->schema.spaces_len; i++) {
        mix(d, vectors.of[i],
            vectors.of[i] == NULL ? 0 : schema_packed_bytes(&g->schema, &vectors, i));
    }
    return rc;
}

static enum shoal_err mix_point(struct digesting *d, const struct state_seen *seen,
                                struct errbuf *why)
{
    uint8_t key[POINT_ID_KEY_MAX];
    uint8_t version[8];
    struct slice attachment;
    TRY(state_attachment_get(d->view.state, d->view.txn, &seen->id, &d->attachment, &attachment,
                             why));
    bytes_put_le64(version, seen->point.version);
    mix(d, key, point_id_key(&seen->id, key));
    mix(d, version, sizeof(version));
    mix(d, seen->payload.data, seen->payload.len);
    mix(d, attachment.data, attachment.len);
    return mix_vectors(d, seen->point.row, why);
}

static enum shoal_err mix_points(struct digesting *d, uint64_t deadline_ns, struct errbuf *why)
{
    struct state_walk walk;
    struct state_seen seen;
    enum shoal_err rc = state_walk_begin(&walk, d->view.state, d->view.txn, NULL, true, why);
    while (rc == SHOAL_OK && (rc = state_walk_next(&walk, &seen, why)) == SHOAL_OK) {
        rc = mix_point(d, &seen, why);
        if (rc == SHOAL_OK) {
            rc = shard__check_deadline(d->shard, deadline_ns, why);
        }
    }
    state_walk_end(&walk);
    return rc == SHOAL_ENOTFOUND ? SHOAL_OK : rc;
}

static enum shoal_err take_digest(struct shard *s, uint64_t deadline_ns, struct shard_digest *out,
                                  struct errbuf *why)
{
    struct digesting d = { .shard = s };
    TRY(shard__view_begin_long(s, &d.view, why));
    arena_init(&d.arena, POINT_BYTES_MAX);
    const enum shoal_err rc = mix_points(&d, deadline_ns, why);
    out->index = d.view.g->applied;
    out->points = d.view.g->points;
    out->hash = d.hash;
    arena_release(&d.arena);
    buf_release(&d.attachment);
    shard__view_end(&d.view);
    return rc;
}

enum shoal_err shard_digest(struct shard *s, uint64_t deadline_ns, struct shard_digest *out,
                            struct errbuf *why)
{
    const struct shard_fresh latest = { .latest = true };
    struct rlog_status status;
    uint64_t seen = 0;
    *out = (struct shard_digest){ .index = 0 };
    TRY(shard__check_health(s, why));
    enum shoal_err rc = shard_catch_up(s, &latest, deadline_ns, &seen, why);
    if (shard_has_diverged(s, why)) {
        return SHOAL_ECORRUPT;
    }
    if (rc != SHOAL_OK && rc != SHOAL_ECONFLICT) { /* A closed shard has caught up all the same. */
        return rc;
    }
    err_clear(why);
    shard_log_status(s, &status);
    out->leads = status.lead_index != UINT64_MAX;
    struct generation *g = shard__enter(s);
    shard__attachments_pin(s);
    rc = take_digest(s, deadline_ns, out, why);
    shard__attachments_unpin(s);
    shard__leave(s, g);
    return rc;
}

/* --- who has lost ----------------------------------------------------------------------------- */

void shard_outvote(struct shard *s)
{
    atomic_store(&s->is_outvoted, true);
    shard__tell_metrics(s);
}

bool shard_has_diverged(struct shard *s, struct errbuf *why)
{
    struct rlog_status status;
    shard_log_status(s, &status);
    if (status.has_diverged) {
        err_set(why, SHOAL_ECORRUPT,
                "a replica has acknowledged writes that the others have lost: one of them was "
                "started from an older copy of its data directory");
        return true;
    }
    if (atomic_load(&s->is_outvoted)) {
        err_set(why, SHOAL_ECORRUPT, "a replica has other points than the others, as verify found");
        return true;
    }
    return false;
}

void shard_note_aside(struct shard *s, const char *node)
{
    atomic_store(&s->aside_on, node);
}

void shard__tell_divergence(struct shard *s, struct shard_info *out)
{
    const char *node = atomic_load(&s->aside_on);
    struct errbuf why = { 0 };
    if (shard_has_diverged(s, &why)) {
        out->status = SHARD_RED;
        (void)snprintf(out->trouble, sizeof(out->trouble), "%.200s", why.text);
    } else if (s->rlog != NULL && rlog_dispute(s->rlog).is_open) {
        out->status = SHARD_RED;
        (void)snprintf(out->trouble, sizeof(out->trouble),
                       "the logs of the replicas differ: one of them was started from an older "
                       "copy of its data directory");
    } else if (node != NULL && out->trouble[0] == '\0') {
        (void)snprintf(out->trouble, sizeof(out->trouble),
                       "a replica differed from the others and was replaced, so writes may be "
                       "lost; node %.64s keeps its files in <data>/diverged until you delete them",
                       node);
    }
}
