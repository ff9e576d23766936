/* Build plan: decides which rows of a shard become the next segment. A plan depends only on a
 * generation and a few rules; nothing here reads or writes a file.
 *
 * Sealing takes all growing rows below a line.
 *
 * Merging takes adjacent segments, so that the row ranges of segments never overlap. Graphs and
 * plain segments need BUILD_MERGE_WIDTH segments of which the largest is no larger than the others
 * together. So a row is written again only when its segment at least doubles, log2(rows /
 * seal_rows) times at most, and a few segments of each size remain.
 *
 * Lists are built far sooner than graphs are, and each segment costs a search its own nearest
 * ones. So they are tidied: merged until each has over BUILD_TIDY_TIMES the rows of those behind
 * it. Flat segments are tidied when one would grow BUILD_MERGE_WIDTH times.
 *
 * During a load a tidying would write the largest segment again for each quarter that is added. So
 * the builder puts it off, unless the shard is searched and small. Meanwhile these segments are
 * merged by levels: sizes that lie 8 times apart in a shard that is searched, and 16 times in
 * another. A row is written once for each level at most.
 *
 * A load that nobody searches builds once. Its rows are sealed and merged without an index, and all
 * of them are then indexed by one merge, which takes in the segments that a tidying would. Rows
 * that came while indexing was paused are indexed in the same way.
 *
 * A merge of over build_rules.short_rows is long. While rows are loaded, a long tidying comes after
 * all other work. Afterwards it comes first, as it saves the merges of its parts.
 *
 * A single segment is built again when a derived part is damaged or no longer as the options and
 * the schema want it, when tenants have changed (tenants.h), or when over a third of its rows are
 * dead.
 *
 * With build_rules.few_rows small segments are made as well, and between large ones they would
 * never be merged. So only the last segments may be small, up to BUILD_SMALL_MAX. When there are
 * more, or when a larger one comes behind them, they are merged into one.
 *
 * Threads: any. The caller has pinned the generations. */
#ifndef SHOAL_SHARD_BUILD_PLAN_H
#define SHOAL_SHARD_BUILD_PLAN_H

#include "shard/upkeep/build_cost.h"
#include "shard/upkeep/build_fit.h"

#define BUILD_MERGE_WIDTH 4u
#define BUILD_TIDY_TIMES 4u
/* A shard that is searched stays tidy during a load until it has the rows of so many sealings. */
#define BUILD_TIDY_SEALINGS_MAX 128u
/* How many of the last segments may have fewer than seal_rows. */
#define BUILD_SMALL_MAX 8u

struct build_rules {
    uint64_t seal_rows; /* growing rows that are always sealed; 1.. */
    uint64_t few_rows; /* growing rows that are sealed while there are few small segments; seal_rows
                          or more: no small segments */
    uint64_t seal_to;  /* seal the rows below, however few; 0: none */
    uint64_t rows_max; /* of one segment */
    uint64_t short_rows;  /* the most rows of a short merge; 0: no merge is long */
    uint64_t merge_to;    /* merges leave the segments from this row on alone; 0: none */
    uint64_t erase_below; /* segments with lower ids are to have no dead rows */
    bool loading;         /* rows have poured in lately */
    bool searched;        /* the segments were searched lately */
    bool defers;          /* new rows get no index yet */
    bool merge_all;       /* leave as few segments as possible, and no dead rows */
    bool short_of_room;   /* the disk is full: drop dead rows first */
    const struct shard_options *options; /* how segments should be built */
};

enum build_kind {
    BUILD_NOTHING,
    BUILD_SEAL,
    BUILD_MERGE,
    BUILD_RECODE /* copies one segment with new codes, and without removed spaces */
};

struct build_plan {
    enum build_kind kind;
    uint64_t row_begin, row_end; /* row range of the new segment */
    size_t first, len;           /* BUILD_MERGE, BUILD_RECODE: the segments that it replaces */
    bool frees;                  /* BUILD_MERGE of one segment to free the room of its dead rows */
    bool tidies;                 /* BUILD_MERGE that only makes searches faster */
    bool may_wait;               /* a merge that the builder puts off while rows pour in */
    bool defers;                 /* rows that have no index get none */
    bool is_long;                /* it is no sealing, and has over short_rows */
};

/* Whether a segment has lists, and no graph. */
bool build_has_lists(const struct segment *s);
/* Whether a segment has enough vectors for an index, and no graph. */
bool build_merges_by_levels(const struct segment *s);
/* Whether a shard is small enough to be tidied during a load, if it is searched. */
bool build_keeps_tidy(const struct generation *g, uint64_t pace_rows);

/* build_rules.few_rows for shard_options.index_kb. */
uint64_t build_few_rows(const struct schema *schema, uint32_t kilobytes);

/* What to seal or to merge next; BUILD_NOTHING when there is no need. */
struct build_plan build_plan_seal(const struct generation *g, const struct build_rules *rules);
struct build_plan build_plan_merge(const struct generation *g, const struct build_rules *rules);
/* A short merge of segments from this row on, where a long merge ends. */
struct build_plan build_plan_behind(const struct generation *g, const struct build_rules *rules,
                                    uint64_t row);
/* The plan with the places that its segments have in another generation. */
struct build_plan build_plan_in(const struct generation *g, const struct build_plan *plan);
/* The most rows that the new segment can have: counts growing rows that are dead. */
uint64_t build_plan_rows(const struct generation *g, const struct build_plan *plan);

/* Lists the living rows of a plan, ascending. There may be none. *rows is the caller's (mem_free).
 * The vectors stay in the generation, where build_row_vector finds them. SHOAL_ENOMEM,
 * SHOAL_ECORRUPT (a damaged id). */
SHOAL_MUST_CHECK enum shoal_err build_rows_gather(const struct generation *g,
                                                  const struct build_plan *plan,
                                                  struct segment_row **rows, size_t *len,
                                                  struct errbuf *why);

/* A row's vector as the generation (`arg`) stores it, and its element. For segment_build.vector_of.
 */
const void *build_row_vector(const void *arg, uint64_t origin, uint32_t space, uint32_t *len);
enum element build_row_element(const struct generation *g, uint64_t origin, uint32_t space);

/* Calls `died` for each row of a plan that was alive in `then`, for which the plan was made, and is
 * dead in the later generation `now`. Looks only at chunks and segments in which rows have died.
 * For a sealing both have the same growing_begin, and for a merge both have its segments. */
typedef void build_died_fn(void *arg, uint64_t row);
void build_rows_died(const struct generation *then, const struct generation *now,
                     const struct build_plan *plan, build_died_fn *died, void *arg);

#endif
