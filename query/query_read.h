/* What the reads share. Private to query/. */
#ifndef SHOAL_QUERY_QUERY_READ_H
#define SHOAL_QUERY_QUERY_READ_H

#include "query/fanout.h"
#include "query/query.h"

/* Copies a shard's record with its payload and vectors into ctx->arena. SHOAL_ENOMEM. */
enum shoal_err query__copy_record(const struct query_context *ctx, const struct collection *c,
                                  size_t shard, const struct shard_record *from,
                                  struct shard_record *to);

/* A point's vector, normalised if the distance is cosine: then it may be a copy in ctx->arena. NULL
 * when the point has none. SHOAL_ENOMEM. */
enum shoal_err query__comparable(const struct query_context *ctx, const struct schema *schema,
                                 uint32_t number, const struct vectors *of, const float **out);

/* Points to read. The shard of a hit is known; an id from a request is looked up in every group. */
struct query_points {
    struct point_id *ids;
    uint16_t *shards;   /* of each; NULL: not known */
    uint64_t *versions; /* when they were found; used to check a filter again */
    uint64_t *rows;     /* as in struct shard_hit; may be NULL */
    size_t len;
};
/* Room for so many, of known shards. SHOAL_ENOMEM. */
enum shoal_err query__points_room(const struct query_context *ctx, size_t len,
                                  struct query_points *out);
static inline void query__points_add(struct query_points *p, const struct point_id *id,
                                     uint64_t version, uint16_t shard)
{
    p->ids[p->len] = *id;
    p->versions[p->len] = version;
    p->shards[p->len++] = shard;
}

static inline void query__points_add_hit(struct query_points *p, const struct shard_hit *hit)
{
    p->rows[p->len] = hit->row;
    query__points_add(p, &hit->id, hit->version, hit->shard);
}

/* The ids of each shard, and where each stood in the caller's list. */
struct query_split {
    struct point_id *ids; /* of all shards, one shard after the other */
    uint64_t *rows;       /* of the same */
    size_t *place;        /* ids[i] stood at place[i] */
    size_t *first;        /* of shard s: ids[first[s]] .. ids[first[s + 1] - 1] */
};
/* SHOAL_ENOMEM. */
enum shoal_err query__split(const struct collection *c, const struct query_context *ctx,
                            const struct query_points *points, struct query_split *out);

/* As query_fetch, for points without repeats; a shard that does not answer is noted in `coverage`,
 * and its records are left out (fanout_judge). With a filter, points that changed since they were
 * found are left out unless they still match it. */
enum shoal_err query__fetch_partial(const struct collection *c, const struct query_context *ctx,
                                    const struct query_points *points,
                                    const struct shard_fetch *what, struct query_coverage *coverage,
                                    struct query_records *out, struct errbuf *why);

/* The same in steps, so that several fetches can be one round: begin, run the fan-out, take, and
 * release the fan-out whatever happened. A zeroed one may be released. */
struct query_fetching {
    struct fanout fanout;
    struct query_points points;
    struct shard_fetch what;
    struct query_split split;
};
/* SHOAL_ENOMEM. */
enum shoal_err query__fetch_begin(struct query_fetching *f, const struct collection *c,
                                  const struct query_context *ctx,
                                  const struct query_points *points, const struct shard_fetch *what,
                                  const struct query_coverage *coverage);
enum shoal_err query__fetch_take(const struct query_fetching *f, struct query_coverage *coverage,
                                 struct query_records *out, struct errbuf *why);

/* Leaves out every id that came before; places[i] (NULL: not wanted) is where the i-th that is left
 * stood. SHOAL_ENOMEM. */
enum shoal_err query__drop_repeats(const struct query_context *ctx, struct point_id *ids,
                                   size_t *len, size_t *places);

#endif
