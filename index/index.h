/* Index: a search structure over the vectors of one sealed segment.
 *
 * An index is built once and never changes. Building gives three things:
 *
 *     order   in which the vectors are to be stored, so that those which are searched together (the
 *             lists of an IVF, the neighbourhoods of a graph) lie together
 *     bytes   the graph, or the centroids and lists, perhaps with a bit for each component of the
 *             vectors (sketch/sketch.h)
 *     codes   with a codec: the vectors compressed, in the stored order
 *
 * The segment's file stores all of them. Opening borrows the mapped file and copies nothing:
 *
 *     index_build(config, vectors) -> struct index_built { order, bytes, codes }
 *     ... the segment writes vectors[order[i]], bytes and codes, and maps them read-only ...
 *     index_open(config, mapped vectors, mapped bytes) -> struct index
 *     index_add_codes(index, config, mapped codes)
 *
 * An index is built from floats; packed_open (base/point/element.h) makes them of stored vectors.
 * Searches read the vectors as they are stored.
 *
 * With codes, a search compares codes first, and then the best rows again by their vectors (it
 * rescores them). So it reads a fraction of the memory and still gives exact scores. Codes do not
 * depend on the other bytes: index_encode (spill.h) makes codes of another codec for the same
 * index, and an index that lost its codes works, only slower.
 *
 * Bytes and codes can be built again from the vectors at any time. The segment has compared them
 * with their checksum before they come here. Opening still checks their structure, since a checksum
 * proves only that they are what was written.
 *
 * FAISS trains, clusters and builds graphs. Only this room includes it.
 *
 * Threads: any number of threads search an open index at once, each search on its caller's thread.
 * Building uses config.threads threads. */
#ifndef SHOAL_INDEX_INDEX_H
#define SHOAL_INDEX_INDEX_H

#include "base/err.h"
#include "base/point/element.h"
#include "base/slice.h"
#include "index/tie_order.h"

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Stored in segment manifests: never renumber. INDEX_AUTO asks for whichever of HNSW and IVF is
 * faster over these rows (choose.h), and is never the kind of an index that was built. */
enum index_kind { INDEX_FLAT = 1, INDEX_HNSW = 2, INDEX_IVF_FLAT = 3, INDEX_AUTO = 4 };

/* How vectors are compressed to codes. Stored in segment manifests: never renumber.
 *
 *     SQ8      a byte for each component; finds as much as the vectors themselves
 *     RABITQ   a bit for each component; needs many rows rescored
 *     RABITQ4  four bits for each component
 *     PQ       four bits for two components; for scans (flat, IVF), not for graphs
 *
 * RaBitQ and PQ do not support manhattan. */
enum index_codec {
    INDEX_CODEC_NONE = 0,
    INDEX_CODEC_SQ8 = 1,
    INDEX_CODEC_RABITQ = 2,
    INDEX_CODEC_RABITQ4 = 3,
    INDEX_CODEC_PQ = 4,
    INDEX_CODEC_AUTO = 5 /* leaves the choice to index_codec_resolve */
};

/* Rows of one segment. Row numbers, and all offsets in the index's bytes, fit 32 bits. */
#define INDEX_ROWS_MAX 0x7fffffffu
#define INDEX_EF_MAX 65536u
/* Recall@10 of .95 on GloVe (340k x 100); MiniLM (117k x 384) has it from 16 on. */
#define INDEX_EF_DEFAULT 128u
#define INDEX_NLIST_MAX 65536u

struct index_config {
    enum index_kind kind;
    enum distance distance;   /* for cosine the vectors given to index_build have unit length */
    enum element element;     /* of the stored vectors; index_build ignores it */
    uint32_t dim;             /* 1..VECTOR_DIM_MAX */
    uint32_t m;               /* HNSW: links per node and layer (twice that on layer 0), 4..128 */
    uint32_t ef_construction; /* HNSW: 4..4096 */
    uint32_t nlist;           /* IVF: lists, 1..INDEX_NLIST_MAX; 0: chosen from the row count */
    enum index_codec codec;   /* for any kind */
    uint32_t threads;         /* build only, >= 1 */
    uint64_t seed;            /* build only: same seed, threads 1 and rows give the same bytes */
    bool saves_memory; /* build only: lists get fewer sketches and no links, and are slower */
    bool no_links;     /* build only: lists get none, so the build takes less memory */
    const uint32_t *group_of; /* build only: the group of each input row; NULL: no groups. Rows of a
                                 group are stored side by side if the kind allows it (groups.h) */
};

struct index_built {
    enum index_kind kind; /* what was built: never INDEX_AUTO */
    enum index_codec codec;
    /* INDEX_AUTO: microseconds that a search takes with either kind, as samples tell (choose.h); 0:
     * not tried. */
    float graph_us, lists_us;
    uint32_t *order; /* owned (mem_free); order[i]: the input row to store at i; NULL: as given */
    char *bytes;     /* owned (mem_free) */
    size_t bytes_len;
    char *codes; /* owned (mem_free); NULL without a codec */
    size_t codes_len;
};

/* The rows that a search may return: a bit for each, bit b % 8 of byte b / 8. All is borrowed
 * during the search.
 *
 * Bits are in stored order, unless there are maps between bits and rows. With these the caller can
 * use one bitmap for several indexes, each of which stores its rows in another order, and perhaps
 * not all of them. Map entries beyond the last bit or row allow nothing. Hits are always numbered
 * in stored order. */
struct index_filter {
    const uint8_t *allowed;
    const uint32_t *listed; /* instead of `allowed`, for few rows: the numbers of the set bits,
                               ascending; NULL: not listed */
    size_t listed_len;      /* counts bits without a row as well */
    size_t bits_len;        /* of `allowed`, with maps; 0: one bit for each row */
    size_t allowed_len;     /* rows whose bit is set */
    const uint32_t *bit_of; /* map from a row to its bit; NULL: the row's number */
    const uint32_t *row_of; /* map from a bit to its row. Needs bit_of. May be NULL, but makes scans
                               of few rows faster */
};

struct index_prepared;
struct index_progress;

struct index_query {
    const float *vector;    /* dim floats, normalised for cosine; borrowed */
    enum distance distance; /* 0: the index's own. With another one the search compares every
                               allowed row, whatever the settings below say */
    size_t k;               /* 1..SEARCH_K_MAX */
    uint32_t ef;            /* HNSW: k..INDEX_EF_MAX; less is raised to k; 0: the default */
    uint32_t nprobe;        /* IVF: 1..nlist; 0: the default */
    /* IVF: nprobe may be too few. The search reads on until twice the rows have brought at most
     * this share of its hits. 0: nprobe is trusted. */
    float late_hits_max;
    /* Above 0: ef and nprobe are only the least effort. The search goes on until it is unlikely to
     * miss more than this share of its hits (patience.h). Not with has_worst or progress. */
    float missed_max;
    const struct index_filter *filter; /* NULL: all rows */
    struct tie_order ties;             /* of rows in stored order */
    bool exact;                        /* compare every allowed row by its vector */
    /* To measure recall: the search enters a graph as if this row were not in it, and follows no
     * links of lists. The row may still be among the hits. */
    bool has_left_out;
    uint32_t left_out;
    /* The caller has k hits with this score or better. The search may leave out what is worse, and
     * find fewer than k. */
    bool has_worst;
    float worst;
    /* Without codes these have no effect. */
    bool ignore_codes;  /* compare vectors only */
    bool no_rescore;    /* compare codes only: hits and scores are estimates */
    size_t spare_hits;  /* With no_rescore, so many of the next best rows may follow the hits. */
    float oversampling; /* 1..: the best k x oversampling rows by their codes are rescored; 0: as
                           many as the codec needs */
    /* The search would have to wait for the disk to read many of these. It then asks for several at
     * once, which costs a system call for each. */
    bool vectors_on_disk;
    bool codes_on_disk;
    /* An exact search of vectors on the disk compares all codes instead, and rescores the best. */
    bool codes_suffice;
    const struct index_prepared *prepared; /* of `vector` (prepared.h); may be NULL */
    /* Continues the search of the same vector and filter that has left *progress (NULL at first),
     * with a larger k or effort. The hits are the best of both. NULL: nothing is kept. */
    struct index_progress **progress;
    /* An exact search may have several vectors, one after the other, and then reads each row once.
     * It writes equally many hits for each, in their order. 0: one. */
    size_t vectors_len;
};

struct index_hit {
    uint32_t row; /* 0..rows-1 in stored order */
    float score;  /* as base/point/distance.h defines it (euclid: the root is taken) */
};

struct index;

struct index_stats {
    uint64_t rows;
    uint64_t derived_bytes; /* without the codes */
    uint64_t codes_bytes;
    uint64_t private_bytes; /* memory that is not the mapped file */
};

/* `vectors` is rows x dim, borrowed during the call, which takes seconds to hours. On failure *out
 * is all zero. SHOAL_EINVAL (`why` names the field of the config), SHOAL_ENOMEM, SHOAL_ECANCELED
 * (soon after `cancel`, which may be NULL, became true). */
SHOAL_MUST_CHECK enum shoal_err index_build(const struct index_config *config, const float *vectors,
                                            size_t rows, const atomic_bool *cancel,
                                            struct index_built *out, struct errbuf *why);
void index_built_release(struct index_built *built);
/* Whether index_build reads so many vectors only from the first to the last, a few times over. They
 * may then lie in a mapped file that is larger than memory. If true, it is true for more rows. */
bool index_builds_in_passes(const struct index_config *config, size_t rows);

/* Opens an index over memory that stays valid and unchanged until index_close. `bytes` come from
 * index_build, with the same config and rows. `vectors` is rows x dim in stored order, of the
 * config's element and aligned to it; NULL: searches compare codes only, with no_rescore. Reads
 * little of either. SHOAL_ECORRUPT, SHOAL_EINVAL, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err index_open(const struct index_config *config, const void *vectors,
                                           size_t rows, struct slice bytes, struct index **out,
                                           struct errbuf *why);
/* Adds codes to an index that no one searches yet. They come from index_build or index_encode, with
 * the config's codec and the same rows, and stay valid and unchanged until index_close. On failure
 * the index is as before. SHOAL_ECORRUPT, SHOAL_EINVAL. */
SHOAL_MUST_CHECK enum shoal_err index_add_codes(struct index *ix, const struct index_config *config,
                                                struct slice codes, struct errbuf *why);
/* How many of its bytes are sketches: the last ones. */
size_t index_sketches_len(const struct index *ix);
/* Whether building it again for this codec, which is not INDEX_CODEC_AUTO, would give it sketches
 * that it does not have, or more of them. */
bool index_lacks_sketches(const struct index *ix, enum index_codec codec);
void index_close(struct index *ix); /* NULL is fine */

/* Writes up to k hits, best first, equal scores by q->ties; *n_out says how many. `hits` has room
 * for k. With a filter every hit is an allowed row. SHOAL_EINVAL, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err index_search(const struct index *ix, const struct index_query *q,
                                             struct index_hit *hits, size_t *n_out,
                                             struct errbuf *why);
/* Before its index is closed. NULL is fine. */
void index_progress_free(struct index_progress *p);
/* How many rows index_search rescores for this query. A caller that opened the index without
 * vectors asks for so many hits with no_rescore, and rescores them itself. */
size_t index_pool_len(const struct index *ix, const struct index_query *q);
/* Searches vectors without an index, by comparing every allowed one. Uses the config's distance,
 * dim and element. */
SHOAL_MUST_CHECK enum shoal_err index_scan(const struct index_config *config, const void *vectors,
                                           size_t rows, const struct index_query *q,
                                           struct index_hit *hits, size_t *n_out,
                                           struct errbuf *why);
/* Reads all bytes and codes, and checks every offset and row number in them. */
SHOAL_MUST_CHECK enum shoal_err index_validate(const struct index *ix, struct errbuf *why);
void index_stats(const struct index *ix, struct index_stats *out);

/* "flat", "hnsw", "ivf_flat", "auto". */
const char *index_kind_name(enum index_kind kind);
enum shoal_err index_kind_parse(struct slice name, enum index_kind *out);
/* "none", "sq8", "rabitq", "rabitq4", "pq", "auto". */
const char *index_codec_name(enum index_codec codec);
enum shoal_err index_codec_parse(struct slice name, enum index_codec *out);
/* Whether the codec supports the distance. */
bool index_codec_fits(enum index_codec codec, enum distance distance);
/* For INDEX_CODEC_AUTO the codec with which searches are fastest at the same recall: RABITQ4, SQ8
 * where vectors are too short for that or the distance does not fit, none
 * for flat indexes and the shortest vectors. Any other codec is returned as it is. */
enum index_codec index_codec_resolve(enum index_codec codec, enum index_kind kind,
                                     enum distance distance, uint32_t dim);

#endif
