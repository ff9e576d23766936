/* Move step: one guarded step of a move (unit_move.h, part_move.h), and the reads and writes that
 * it is made of. A step that returns SHOAL_EEXISTS has met another write, and is taken anew.
 *
 * Private to these two. Threads: any; blocks. Results lie in the step's arena. */
#ifndef SHOAL_RAG_MIGRATE_MOVE_STEP_H
#define SHOAL_RAG_MIGRATE_MOVE_STEP_H

#include "rag/migrate/unit_move.h"

#define MOVE_PAGE_LEN 128 /* points in one op */
#define MOVE_STEP_BYTES_MAX (1U << 30)

/* A head as one step has read it. */
struct move_head {
    struct shard_guard guard;
    struct shard_record record;
    struct json_doc *doc;
    struct named_points points;
};

struct move_step;
typedef enum shoal_err move_step_fn(struct move_step *s);

struct move_step {
    struct gateway *gateway;
    const struct unit_move *move;
    const struct collection *c; /* the owner's part under one shard key */
    struct query_context ctx;
    struct errbuf *why;
    struct move_head head, former;
    bool is_done;
    bool has_advanced;       /* It has done what no later step does again. */
    move_step_fn *unit_step; /* gives today's ids to a part */
};

/* Takes steps until one is the last. Each begins with `start`, and an arena of its own.
 * SHOAL_ECONFLICT: they do not advance. */
SHOAL_MUST_CHECK enum shoal_err move_run(struct move_step start, move_step_fn *step);

SHOAL_MUST_CHECK enum shoal_err move_write_op(struct move_step *s, struct op op,
                                              const struct shard_guard *guards, size_t len);
/* These two write only if the step's head is unchanged. The second takes up to MOVE_PAGE_LEN. */
SHOAL_MUST_CHECK enum shoal_err move_write_head(struct move_step *s, enum op_kind kind,
                                                struct slice payload);
SHOAL_MUST_CHECK enum shoal_err move_upsert(struct move_step *s, const struct shard_record *records,
                                            size_t len);
SHOAL_MUST_CHECK enum shoal_err move_delete_unchanged(struct move_step *s,
                                                      const struct shard_guard *points, size_t len);

/* Asks for the payload and all vectors. */
struct shard_fetch move_everything(const struct collection *c);
/* out->doc is the caller's to free, unless `out` is one of the step's heads. */
SHOAL_MUST_CHECK enum shoal_err move_read_head(struct move_step *s, struct point_id id,
                                               struct move_head *out);
/* Anybody who writes a head can name any point in it. So this tells whether a point is a chunk of
 * the document, and of the same tenant as the head that names it. */
bool move_is_chunk(const struct move_step *s, const struct move_head *head,
                   const struct point_id *id, struct json_value payload);
/* Fetches those of the points that are such chunks. */
SHOAL_MUST_CHECK enum shoal_err move_fetch_chunks(struct move_step *s, const struct move_head *head,
                                                  const struct point_id *ids, size_t len,
                                                  struct shard_fetch what,
                                                  struct query_records *out);

/* Returns the id of a chunk's copy in the slot of the step's head. It depends only on the two ids,
 * so every process moves a chunk to the same place. */
struct point_id move_new_id(const struct move_step *s, const struct point_id *old);
/* Writes the ids of a struct named_points as an array. */
void move_put_ids(struct json_writer *w, const void *points);

#endif
