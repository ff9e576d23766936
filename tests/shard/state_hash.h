/* A hash of all ids, versions, vectors and payloads of a shard. Shards with the same applied index
 * have the same hash, however their rows are divided into segments. */
#ifndef SHOAL_TESTS_SHARD_STATE_HASH_H
#define SHOAL_TESTS_SHARD_STATE_HASH_H

#include "base/hash.h"
#include "shard/shard_private.h"

/* The hash is a chain over the points in the order of their ids. */
static inline enum shoal_err state_hash_point(const struct shard_view *v,
                                              const struct state_seen *seen, uint64_t *hash,
                                              struct errbuf *why)
{
    struct row_place place;
    struct vectors vectors;
    struct arena arena;
    uint8_t head[POINT_ID_KEY_MAX + sizeof(seen->point.version)] = { 0 };
    if (!generation_find(v->g, seen->point.row, &place)) {
        return err_set(why, SHOAL_ECORRUPT, "the row of a point is not alive");
    }
    (void)point_id_key(&seen->id, head);
    memcpy(head + POINT_ID_KEY_MAX, &seen->point.version, sizeof(seen->point.version));
    *hash = hash64_seeded(head, sizeof(head), *hash);
    arena_init(&arena, SIZE_MAX);
    const enum shoal_err rc = generation_take_vectors(v->g, &place, SPACES_ALL, &arena, &vectors);
    for (uint32_t i = 0; i < v->g->schema.spaces_len && rc == SHOAL_OK; i++) {
        const size_t len = schema_packed_bytes(&v->g->schema, &vectors, i);
        *hash = hash64_seeded(vectors.of[i], len, *hash);
    }
    arena_release(&arena);
    *hash = hash64_seeded(seen->payload.data, seen->payload.len, *hash);
    return rc == SHOAL_OK ? rc : err_set(why, rc, "out of memory for a point's vectors");
}

static inline enum shoal_err state_hash_points(const struct shard *s, const struct shard_view *v,
                                               uint64_t *hash, struct errbuf *why)
{
    struct state_walk w;
    struct state_seen seen;
    enum shoal_err rc = state_walk_begin(&w, s->state, v->txn, NULL, true, why);
    while (rc == SHOAL_OK) {
        rc = state_walk_next(&w, &seen, why);
        if (rc != SHOAL_OK) {
            break;
        }
        rc = state_hash_point(v, &seen, hash, why);
    }
    state_walk_end(&w);
    return rc == SHOAL_ENOTFOUND ? SHOAL_OK : rc;
}

static inline enum shoal_err shard_state_hash(struct shard *s, uint64_t *out, struct errbuf *why)
{
    *out = 0;
    struct generation *g = shard__enter(s);
    struct shard_view v;
    enum shoal_err rc = shard__check_health(s, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = shard__view_begin_long(s, &v, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    uint64_t hash = v.g->points;
    rc = state_hash_points(s, &v, &hash, why);
    *out = rc == SHOAL_OK ? hash : 0;
    shard__view_end(&v);
done:
    shard__leave(s, g);
    return rc;
}

#endif
