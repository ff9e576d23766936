/* Shard: stores a part of a collection's points, with their vectors and payloads, and searches
 * them.
 *
 *     log.mdb                the log of all writes, shared by the shards of a process
 *     <dir>/state.mdb        the applied state: ids, payloads and their indexes, new vectors, the
 *                            list of segments and their dead rows
 *     <dir>/segments/N.mdb   older vectors with their index, read-only
 *
 * A write is logged and synced, then applied in one transaction of state.mdb, and then visible.
 * Applied vectors are growing rows, which every search compares one by one. In the background they
 * are sealed into segments with an index, and segments are merged, which drops dead rows.
 *
 * A read works on a generation: the growing rows, segments and dead rows of one moment, which never
 * change (segment/generation.h). Writers make the next generation and swap a pointer, so a search
 * never waits for a write. The file of a replaced segment is removed after its last reader has
 * left.
 *
 * Threads: any, for reads and writes. The log gives writes their order. */
#ifndef SHOAL_SHARD_SHARD_H
#define SHOAL_SHARD_SHARD_H

#include "base/arena.h"
#include "base/clock.h"
#include "base/disk.h"
#include "base/err.h"
#include "base/metrics.h"
#include "base/point/shard_request.h"
#include "base/pool.h"
#include "base/rand.h"
#include "index/index.h"
#include "shard/log/rlog.h"
#include "shard/state/op.h"
#include "shard/upkeep/options.h"

#include <stdbool.h>
#include <stdint.h>

struct shard;
struct log_store;
struct build_budget;
struct store_reserve;

/* How segments are checked for damage in the background (upkeep/scrubber.h). */
struct shard_scrub {
    uint64_t bytes_per_s; /* at most; 0: never */
    uint64_t every_ms;    /* between two checks of a segment; 0: a week */
};

/* Of a shard that has no group: the only member of its log. */
#define SHARD_ALONE_MEMBER 1u

/* A shard that has replicas elsewhere. */
struct shard_group {
    uint64_t member; /* this replica's */
    bool joins;      /* the group was there before it */
    const uint64_t *voters;
    size_t voters_len;
    /* As struct rlog_config has them. */
    void (*send)(void *arg, uint64_t to, struct slice message);
    rlog_link_epoch *link_epoch;
    void *send_arg; /* outlives the shard, as does the next */
    /* As struct rlog_machine has them. After SHOAL_ECANCELED of `restore`, which shard_open returns
     * as well, the shard is to be opened anew with the directory that was fetched. */
    void (*describe)(void *arg, struct shard *s, uint64_t first, rlog_described *done,
                     void *done_arg);
    void (*fetch)(void *arg, uint64_t index, struct slice data, rlog_fetched *done, void *done_arg);
    enum shoal_err (*restore)(void *arg, uint64_t index, struct errbuf *why);
    void *state_arg;
};

struct shard_config {
    uint64_t id;                     /* raft group; unique in this process, 1.. */
    const struct shard_group *group; /* outlives the shard; NULL: there is no other replica */
    const char *dir;                 /* created when missing; copied */
    struct schema schema; /* when the shard is created. Later the one in state.mdb counts, and it is
                             SHOAL_ECONFLICT if that belongs to another collection */
    struct shard_options options;
    struct shard_scrub scrub;
    struct log_store *log;         /* shared; outlives the shard, as do all below */
    struct pool *builders;         /* low priority; with up to two queued jobs for each shard */
    struct pool *awaited_builders; /* of ordinary priority, for shard_optimize; NULL: the same */
    struct build_budget *budget;   /* of the builders; NULL: no bounds */
    struct store_reserve *reserve; /* of disk space, shared with other shards; NULL: its own */
    const struct disk *disk;
    const struct clock *clock;
    const struct rand_source *rand;
    struct metrics *metrics; /* may be NULL */
    const char *collection;  /* label of metrics, copied; NULL: none */
    size_t map_bytes_max;    /* of state.mdb; 0: 256 GiB */
    size_t map_bytes;        /* of state.mdb at first; 0: 1 GiB. It grows by itself */
    uint64_t log_bytes_keep; /* the log is cut when it holds more of this shard; 0: 64 MiB */
    uint32_t flush_ms;       /* Small writes reach state.mdb so much later at most. 0: 30 s */
    uint32_t fill_rows;      /* of one piece of a new payload index (shard_fill.h); 0: 4,096 */
    /* Whether a process of the last release may have to read the shard or a copy. NULL: none. */
    bool (*has_earlier_peers)(void *arg);
    void *peers_arg;
};

/* Opens or creates a shard, and replays its log. Does not read whole segments. SHOAL_ECORRUPT names
 * what is damaged; nothing is deleted.
 *
 * When the file of a segment is missing or damaged, the shard opens all the same, red and
 * read-only, until the file is back. Fetch, scroll and count then work, unless a crash has left
 * writes to be applied again. Whatever needs the lost
 * vectors is SHOAL_ECORRUPT, and so is every search, since it would leave points out. */
SHOAL_MUST_CHECK enum shoal_err shard_open(const struct shard_config *config, struct shard **out,
                                           struct errbuf *why);
/* Ends builds early and begins no more, so that shard_close waits for none. Writes that wait for
 * them end with SHOAL_ECANCELED, and so do filters a second later. Does not wait itself. */
void shard_cancel_builds(struct shard *s);
/* As rlog_resign: another replica is to lead, one of these members; NULL: any. */
bool shard_resign(struct shard *s, const uint64_t *heirs, size_t len);
/* Which replicas refuse writes that grow. Each knows only its own disk, so the node tells. */
enum shard_admitter {
    SHARD_LEADER_ADMITS, /* Most replicas have room. A shard is opened with this. */
    SHARD_ANY_ADMITS, /* Most are short of room, and so is this one: it refuses without leading. */
    SHARD_OTHER_ADMITS, /* Most are short of room, but not this one: it says SHOAL_ENOTLEADER. */
};
void shard_set_admitter(struct shard *s, enum shard_admitter admitter);
/* False: its log works, and no replica leads the group, as far as this one knows. */
bool shard_is_led(struct shard *s);
/* Returns whether a write is acknowledged without any other replica. */
bool shard_is_sole_voter(struct shard *s);
/* Whether a copy from another replica would serve better: stored data was found damaged, or is
 * older than what this replica has acknowledged. `why` says so then. */
bool shard_is_damaged(struct shard *s, struct errbuf *why);
/* As rlog_force_alone; afterwards it answers reads. SHOAL_ECORRUPT: a segment is missing, so its
 * log is not open. */
SHOAL_MUST_CHECK enum shoal_err shard_force_alone(struct shard *s, uint64_t former_max,
                                                  uint64_t deadline_ns, struct errbuf *why);
/* As rlog_status: how far this replica is, which needs no leader. While a segment is missing only
 * the applied index is told, and `stopped` is SHOAL_ECORRUPT. */
void shard_log_status(struct shard *s, struct rlog_status *out);
/* Cancels builds and searches, waits for running calls, and frees. NULL is fine. */
void shard_close(struct shard *s);
/* Whether closing it would interrupt nothing: no operation waits to be applied, no segment to be
 * built, and none to be read again. */
bool shard_rests(struct shard *s);
/* Closes it for longer: what its log no longer needs is given back first. */
void shard_shelve(struct shard *s);
/* Changes the options. New searches use them at once. Segments with another index or codec are
 * built again in the background, and are searched as they are until then; shard_info is yellow
 * meanwhile. When only the codec changes, graphs and lists are kept. */
void shard_set_options(struct shard *s, const struct shard_options *options);
/* Removes the log and the directory of a closed shard. */
SHOAL_MUST_CHECK enum shoal_err shard_remove(const struct shard_config *config, struct errbuf *why);

/* Waits until reads see what they are to see; shard_answer does so before it reads. *seen is the
 * entry up to which they do. The first time after the opening, it is all that was acknowledged
 * before: a replica that was away may lack some of it.
 *
 *     SHOAL_ENOTLEADER     this replica is behind, and no leader answered: ask another one, or
 *                          this one again
 *     SHOAL_ECONFLICT      the latest is wanted, and the shard was closed since it is split: others
 *                          may have taken over (shard_copy.h)
 *     SHOAL_ESESSION       nobody was ever told that there is such an entry: its shard was another,
 *                          or was put back to an earlier state */
SHOAL_MUST_CHECK enum shoal_err shard_catch_up(struct shard *s, const struct shard_fresh *fresh,
                                               uint64_t deadline_ns, uint64_t *seen,
                                               struct errbuf *why);
/* Whether it has caught up since the opening. If not, it begins to while there is a leader, so that
 * its first read needs none. Does not wait. */
bool shard_follow(struct shard *s);
/* The entry up to which reads see all, without waiting. */
uint64_t shard_applied(struct shard *s);
/* Brings the group towards these members, as rlog_set_members. */
enum shoal_err shard_set_members(struct shard *s, const uint64_t *voters, size_t len);
/* A message from another replica, as rlog_receive. SHOAL_EUNAVAILABLE: it is out of service. */
enum shoal_err shard_receive(struct shard *s, struct slice message);
/* As rlog_check_links. */
void shard_check_links(struct shard *s);

/* --- writes --------------------------------------------------------------------------------- */

/* Usually a write is visible one sync after it is durable. Large batches and long queues take
 * longer, up to some tenths of a second on a busy machine. */
#define SHARD_SOON_MS 1000u

/* Applies an op that op_encode has encoded. The deadline, here and below, goes by config.clock.
 *
 *     SHOAL_EINVAL, SHOAL_EVALIDATION   refused, nothing was written
 *     SHOAL_ESCHEMA                     the request has the tag of another schema
 *     SHOAL_ENOTFOUND                   a payload op names a point that does not exist
 *     SHOAL_ETOOBIG                     too much work for one entry (write_survey.h)
 *     SHOAL_EFULL                       no room on the disk
 *     SHOAL_EBUSY                       too many writes wait, or rows cannot be indexed (pacer.h)
 *     SHOAL_ENOTLEADER                  another replica takes the writes
 *     SHOAL_ETIMEOUT                    it may still happen; repeat it with the same op id */
SHOAL_MUST_CHECK enum shoal_err shard_write(struct shard *s, struct slice op,
                                            enum shard_until until, uint64_t deadline_ns,
                                            struct shard_written *out, struct errbuf *why);

/* Writes a new version of the schema, and returns when it is applied. The shard's own version or an
 * earlier one changes nothing. Errors as shard_write. */
SHOAL_MUST_CHECK enum shoal_err shard_set_schema(struct shard *s, const struct schema *schema,
                                                 uint64_t deadline_ns, struct errbuf *why);

/* --- requests ------------------------------------------------------------------------------- */

/* Executes a request of any kind by the function for it. Of the request the deadline of the kind's
 * own struct is set. What the answer lists is in the arena. Returns out->rc: what the function
 * does, SHOAL_ENOMEM, and SHOAL_EVALIDATION for a limit that is out of range. */
SHOAL_MUST_CHECK enum shoal_err shard_answer(struct shard *s, struct shard_request *q,
                                             struct arena *arena, struct shard_answer *out);

/* --- reads ---------------------------------------------------------------------------------- */

/* Writes up to k hits, best first, equal scores by id; `hits` has room for k. With a scorer or a
 * formula, higher scores are better for every distance. A scorer compares all rows of small
 * segments, and in others the rows that the index finds near the examples. */
SHOAL_MUST_CHECK enum shoal_err shard_search(struct shard *s, const struct shard_query *q,
                                             struct shard_hit *hits, size_t *n_out,
                                             struct shard_plan *plan, struct errbuf *why);

/* records[i] for ids[i], found or not. */
SHOAL_MUST_CHECK enum shoal_err shard_fetch(struct shard *s, const struct point_id *ids, size_t len,
                                            const struct shard_fetch *what, struct arena *arena,
                                            struct shard_record *records, struct errbuf *why);

/* The same for points that a search of this shard has found at these rows, which spares the lookup
 * of their ids. A row may be 0 or outdated, and `rows` may be NULL. */
SHOAL_MUST_CHECK enum shoal_err shard_fetch_at(struct shard *s, const struct point_id *ids,
                                               const uint64_t *rows, size_t len,
                                               const struct shard_fetch *what, struct arena *arena,
                                               struct shard_record *records, struct errbuf *why);

/* Fetches the points of hits. A hit that was deleted since the search, or no longer matches the
 * filter, is removed from both lists; *len is how many are left. */
SHOAL_MUST_CHECK enum shoal_err shard_fetch_hits(struct shard *s, struct shard_hit *hits,
                                                 size_t *len, const struct shard_fetch *what,
                                                 struct arena *arena, struct shard_record *records,
                                                 struct errbuf *why);

/* Lists points in the order of their ids; `records` has room for q->limit. *next is the first id of
 * the next page, in the arena; NULL at the end. */
SHOAL_MUST_CHECK enum shoal_err shard_scroll(struct shard *s, const struct shard_scroll *q,
                                             struct arena *arena, struct shard_record *records,
                                             size_t *n_out, const struct point_id **next,
                                             struct errbuf *why);
/* Exact. */
SHOAL_MUST_CHECK enum shoal_err shard_count(struct shard *s, const struct filter *filter,
                                            uint64_t *out, struct errbuf *why);
/* From a sample, with a standard error of 5 % at most, if many payloads would have to be read. */
SHOAL_MUST_CHECK enum shoal_err shard_estimate_count(struct shard *s, const struct filter *filter,
                                                     uint64_t *out, struct errbuf *why);

/* Lists points in the order of a payload field; `records` and `values` have room for q->limit. A
 * point with several values is listed once for each, one without any not at all. Equal values go by
 * id, which descends as well when the order does. SHOAL_EINVAL (the field has no such index),
 * SHOAL_ETIMEOUT, SHOAL_ECORRUPT, SHOAL_ENOMEM, SHOAL_EIO. */
SHOAL_MUST_CHECK enum shoal_err shard_order(struct shard *s, const struct shard_order *q,
                                            struct arena *arena, struct shard_record *records,
                                            struct order_value *values, size_t *n_out,
                                            struct errbuf *why);

/* A page of facet values ends when their texts have so many bytes. */
#define SHARD_FACET_BYTES_MAX (4u << 20)

/* Lists the values of a field in the order of their places; `values` has room for q->limit, and
 * texts are in the arena. *more: there is another page. SHOAL_EINVAL (the field has no such index),
 * SHOAL_ETIMEOUT, SHOAL_ECORRUPT, SHOAL_ENOMEM, SHOAL_EIO. */
SHOAL_MUST_CHECK enum shoal_err shard_facet(struct shard *s, const struct shard_facet *q,
                                            struct arena *arena, struct shard_facet_value *values,
                                            size_t *n_out, bool *more, struct errbuf *why);

/* Counts the rows that have each term. Without a filter the count may include dead rows of
 * segments. SHOAL_EINVAL (no sparse space), SHOAL_ETIMEOUT. */
SHOAL_MUST_CHECK enum shoal_err shard_terms(struct shard *s, const struct shard_count_terms *q,
                                            struct shard_terms *out, struct errbuf *why);

/* Counts the texts that have each word; the lists are in the arena. SHOAL_EINVAL (the field has no
 * such index), SHOAL_ETOOBIG, SHOAL_ETIMEOUT. */
SHOAL_MUST_CHECK enum shoal_err shard_words(struct shard *s, const struct shard_ask_words *q,
                                            struct arena *arena, struct shard_words *out,
                                            struct errbuf *why);

/* Lists the payload indexes by name, in the arena. SHOAL_ECORRUPT, SHOAL_ENOMEM, SHOAL_EIO. */
SHOAL_MUST_CHECK enum shoal_err shard_fields(struct shard *s, struct arena *arena,
                                             struct shard_field **fields, size_t *len,
                                             struct errbuf *why);

/* --- state ---------------------------------------------------------------------------------- */

void shard_info(struct shard *s, struct shard_info *out);

/* Lists the segments, in the arena. The first entry stands for the growing rows. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err shard_segments(struct shard *s, struct arena *arena,
                                               struct shard_segment **out, size_t *len);

/* The schema in force. */
void shard_schema(struct shard *s, struct schema *out);

/* Seals all growing rows and merges segments, and returns when nothing is left to do, or at the
 * deadline. */
SHOAL_MUST_CHECK enum shoal_err shard_optimize(struct shard *s, uint64_t deadline_ns,
                                               struct errbuf *why);
/* Reads and checks every segment and all of state.mdb. SHOAL_ECORRUPT names what is damaged. */
SHOAL_MUST_CHECK enum shoal_err shard_verify(struct shard *s, struct errbuf *why);

#endif
