/* A shard that is written to in steps, and a plain model of what it then holds. Step n follows from
 * the seed and the steps before it alone, so whoever knows how many were acknowledged knows what
 * must be there. Steps: upserts (some large, so that the map grows), deletes by id and by filter,
 * payloads set, replaced and cut down, vectors updated, payload indexes made and dropped, sealing
 * and merging, attachments that become files, closing and opening again; the log is cut and
 * segments are sealed on the way.
 *
 * What was acknowledged is kept in <dir>/acks, a file of no importance to the shard. */
#ifndef SHOAL_TESTS_DURABILITY_WORKLOAD_H
#define SHOAL_TESTS_DURABILITY_WORKLOAD_H

#include "base/disk.h"
#include "shard/shard.h"

#define WORK_POINTS 320u
#define WORK_BATCH 8u
#define WORK_DIM 4u
#define WORK_ACKS "acks"

struct work_point {
    bool there;
    uint64_t vector; /* the step that gave it */
    uint64_t n;      /* of the payload: the step that upserted it; 0: none */
    uint64_t tag;    /* of the payload; 0: none */
    uint64_t file;   /* the step that gave its attachment; 0: none */
    uint32_t pad;    /* bytes of the payload's filling */
};

struct work {
    char dir[DISK_PATH_MAX];
    char shard_dir[DISK_PATH_MAX];
    uint64_t seed;
    struct log_store *log;
    struct pool *builders;
    struct shard_config config;
    struct shard *shard; /* NULL: not open */
    uint64_t wait_ns;    /* for one step, at most */
    bool visible;        /* every step waits until it shows, not only until it is durable */
    uint64_t done;       /* steps that the model has made */
    struct work_point points[WORK_POINTS];
};

/* Opens nothing yet. */
void work_init(struct work *w, const char *dir, uint64_t seed);
enum shoal_err work_open(struct work *w, struct errbuf *why);
void work_close(struct work *w); /* open or not */

/* The model after so many steps. */
void work_model_to(struct work *w, uint64_t steps);
/* Step done + 1, in the shard and in the model. A lack of room is tried again for a while, as a
 * client would. On failure the model is as before. */
enum shoal_err work_step(struct work *w, struct errbuf *why);
/* Until nothing is left to seal or to merge, so that the next step begins where every run does. */
enum shoal_err work_settle(struct work *w, struct errbuf *why);

/* Of a shard just opened: what the first `acked` steps made is there whole, or that of acked + 1,
 * which may have been under way; the model is the one that fits. All of shard_verify, counts and a
 * search besides. SHOAL_ECORRUPT says what is wrong. */
enum shoal_err work_check(struct work *w, uint64_t acked, struct errbuf *why);

/* Steps acknowledged by earlier runs in this directory. */
uint64_t work_acked(const struct work *w);
enum shoal_err work_ack(const struct work *w, struct errbuf *why);

#endif
