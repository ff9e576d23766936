/* Segment: sealed rows of a shard in one file that never changes. It has the point id of each row,
 * and for each space the vectors with their index. See docs/internals/segment-format.md.
 *
 * A segment has an id and a range of row numbers. Ranges do not overlap, so binary search finds the
 * segment of a row. There are three ways to name a row:
 *
 *     row number   1007 1008 1010 1011    in the whole shard; numbers of dead rows are missing
 *     ordinal         0    1    2    3    in the segment, ascending with the row number
 *     position        2    0    -    1    in one space, in the order of its index; row 1010 has no
 *                                         vector there
 *
 * Bitmaps go by ordinal. So one bitmap serves all spaces, and a set of row numbers becomes a bitmap
 * without sorting.
 *
 * Which rows are alive changes, so the generation and state.mdb keep that, not the segment.
 *
 * Threads: any thread uses an open segment. References are counted; the last one closes the segment
 * and, when it was retired, removes its file. */
#ifndef SHOAL_SHARD_SEGMENT_H
#define SHOAL_SHARD_SEGMENT_H

#include "base/disk.h"
#include "base/err.h"
#include "base/point/point_id.h"
#include "base/scope.h"
#include "base/slice.h"
#include "index/index.h"
#include "index/sparse/sparse.h"
#include "shard/field/schema.h"

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

/* In version 5 a part is one LMDB value, which bounds the rows of a segment: 1.4 million vectors of
 * 768 components. A segment with more rows is large, and has version 6. There this limit does not
 * hold for dense vectors, their index and their codes. */
#define SEGMENT_PART_BYTES_MAX 0xfffff000u
/* With fewer rows a scan is faster than any index. */
#define SEGMENT_INDEX_ROWS_MIN 256u
/* A point id in the file: its kind, then 16 bytes: a UUID, or a big-endian number and zeros. */
#define SEGMENT_ID_LEN 17
/* The position of a row without a vector in the space. */
#define SEGMENT_NO_POSITION UINT32_MAX

enum segment_part {
    SEGMENT_IDS,  /* rows x SEGMENT_ID_LEN bytes, by ordinal */
    SEGMENT_ROWS, /* rows x u64: row numbers, ascending */
    SEGMENT_PARTS_LEN
};

/* Parts of one space. The kind of the vectors decides their order:
 *
 *     dense    by position, in the order of the index
 *     sparse   by position, which ascends with the ordinal
 *     multi    by ordinal, all vectors of a row together. The index is over single vectors, in an
 *              order of its own, and has only their codes */
enum space_part {
    SPACE_VECTORS,   /* dense and multi: packed; sparse: what sparse_rows_open reads */
    SPACE_ORDINALS,  /* position -> ordinal, u32; empty when the two are always equal. multi: place
                        of a vector in the index -> the vector's number */
    SPACE_POSITIONS, /* ordinal -> position, u32; empty when SPACE_ORDINALS is. multi: the number of
                        the row's first vector, and one more entry at the end */
    SPACE_INDEX,     /* derived: the bytes of index/index.h or sparse_index_open */
    SPACE_CODES,     /* derived; empty without a codec */
    SPACE_TENANTS,   /* derived: graphs of large tenants (segment_tenants.h); empty without any */
    SPACE_PARTS_LEN
};

struct segment_part_info {
    uint64_t len;
    uint64_t checksum; /* hash64 */
};

struct segment_space {
    uint32_t number; /* in the schema */
    enum vector_kind kind;
    uint32_t rows;             /* 1..: that have a vector in the space */
    struct index_config index; /* as built; threads and seed are not stored */
    float graph_us, lists_us;  /* as in struct index_built */
    struct segment_part_info parts[SPACE_PARTS_LEN];
};

struct segment_manifest {
    uint64_t id;                 /* 1.. */
    uint64_t row_begin, row_end; /* its range of row numbers, without row_end */
    uint32_t rows;               /* 1..INDEX_ROWS_MAX: those of the range that were alive */
    uint64_t tenants;            /* tenants_since when it was built (tenants.h); 0: no tenants */
    bool is_large;               /* it has version 6 */
    struct segment_part_info parts[SEGMENT_PARTS_LEN];
    uint32_t spaces_len;                     /* spaces in which any row has a vector */
    struct segment_space spaces[SPACES_MAX]; /* ascending by number */
};

#define SEGMENT_MANIFEST_LEN(spaces) (96u + (size_t)(spaces)*152u)
#define SEGMENT_MANIFEST_MAX SEGMENT_MANIFEST_LEN(SPACES_MAX)

/* Returns the length, SEGMENT_MANIFEST_LEN(m->spaces_len). */
size_t segment_manifest_encode(const struct segment_manifest *m, uint8_t out[SEGMENT_MANIFEST_MAX]);
/* SHOAL_ECORRUPT, SHOAL_EUNSUPPORTED (another version). */
SHOAL_MUST_CHECK enum shoal_err segment_manifest_decode(struct slice bytes,
                                                        struct segment_manifest *out,
                                                        struct errbuf *why);
/* Whether the space has no choice of an index: it has few rows, or its kind has only one. */
bool segment_space_is_plain(const struct segment_space *space);
/* NULL when no row has a vector in the space. */
const struct segment_space *segment_manifest_space(const struct segment_manifest *m,
                                                   uint32_t number);

/* The most rows of any segment. */
#define SEGMENT_ROWS_MAX (SEGMENT_PART_BYTES_MAX / SEGMENT_ID_LEN)
/* The number of rows above which a new segment is large, if its largest vectors have this dimension
 * (0: no vectors). Tests lower it with the environment variable SHOAL_TEST_SEGMENT_ROWS. */
uint64_t segment_large_above(uint32_t dim);
/* "<dir>/<id>.mdb". SHOAL_ETOOBIG. */
enum shoal_err segment_path(const char *dir, uint64_t id, char out[DISK_PATH_MAX]);

/* --- recall ----------------------------------------------------------------------------------- */

/* The efforts (ef or nprobe) that are measured, ascending, and the numbers of hits. */
#define RECALL_STEPS 16
#define RECALL_DEPTHS 2

struct recall_curve {
    /* The share of true neighbours found, times 65535, for 10 and for 100 hits and for each effort.
     * Zero for efforts that were not measured; all zero when there was nothing to measure. */
    uint16_t found[RECALL_DEPTHS][RECALL_STEPS];
};

/* --- building --------------------------------------------------------------------------------- */

struct segment_row {
    uint64_t row;
    struct point_id id;
    uint64_t origin; /* where the row comes from, for vector_of */
};

struct tenants;

struct segment_build {
    const char *dir; /* of the segments */
    const struct disk *disk;
    uint64_t disk_bytes_max; /* SHOAL_EFULL at once if the file may need more; 0: no bound */
    uint64_t file_bytes; /* expected size of the file; 0: take the most that such rows may need */
    uint64_t id;
    uint64_t row_begin, row_end;
    uint32_t spaces_len;
    const enum vector_kind *kinds;      /* of each space; NULL: all dense */
    const struct index_config *indexes; /* of each space; always flat below SEGMENT_INDEX_ROWS_MIN
                                           rows */
    const struct segment_row *rows;     /* ascending by row number, all inside the range */
    size_t rows_len;                    /* 1..SEGMENT_ROWS_MAX */
    /* Returns a row's vector in a space, packed as `indexes` say, with len as in struct vectors;
     * NULL when it has none. Called several times for a vector, which is valid until the next call.
     */
    const void *(*vector_of)(const void *arg, uint64_t origin, uint32_t space, uint32_t *len);
    const void *arg;
    /* Instead of rows and vector_of: a segment to copy with all its rows, and with other codes as
     * `indexes` say. Ids, vectors, their order and indexes stay. NULL: build from rows. */
    const struct segment *recode;
    uint32_t recode_spaces;            /* a bit for each space to copy */
    const struct tenants *tenants;     /* of the rows; NULL: none */
    const struct index_config *graphs; /* of large tenants, for each space; flat: none */
    uint32_t tenant_rows;              /* rows from which on a tenant is large */
    bool spills; /* keeps the vectors in files while it works (segment_spill.h) */
    /* If it spills: the memory for codes and sketches, which then lie in files too (index/spill.h).
     * 0: they stay in memory. */
    size_t window_bytes;
    const atomic_bool *cancel;
};

/* Writes the segment's file. It is durable on success, and nothing of it is left on failure. Takes
 * about twice the memory of one space's vectors, unless it spills. SHOAL_ECANCELED, SHOAL_EFULL,
 * SHOAL_EIO, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err segment_build(const struct segment_build *b,
                                              struct segment_manifest *out, struct errbuf *why);

/* --- use -------------------------------------------------------------------------------------- */

struct segment;
struct row_map;

/* Opens <dir>/<id>.mdb, which must have exactly this manifest. The caller has one reference. Reads
 * only the manifest and the headers of the indexes. Damaged derived parts are left out: the segment
 * is searched without them, and segment_needs_rebuild is true. SHOAL_ECORRUPT, SHOAL_ENOTFOUND,
 * SHOAL_EIO, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err segment_open(const char *dir, const struct disk *disk,
                                             const struct segment_manifest *m, struct segment **out,
                                             struct errbuf *why);
/* Parts in memory instead of a file. They stay valid until the last reference is gone. */
struct segment_parts {
    struct slice parts[SEGMENT_PARTS_LEN];
    struct slice spaces[SPACES_MAX][SPACE_PARTS_LEN]; /* as the manifest lists them */
};
SHOAL_MUST_CHECK enum shoal_err segment_open_parts(const struct segment_manifest *m,
                                                   const struct segment_parts *parts,
                                                   struct segment **out, struct errbuf *why);
struct segment *segment_ref(struct segment *s); /* returns s */
void segment_unref(struct segment *s);          /* NULL is fine */
SCOPE_POINTER(struct segment, segment_unref);
/* Removes the file when the last reference is gone. */
void segment_retire(struct segment *s);

const struct segment_manifest *segment_info(const struct segment *s);
/* Whether its parts lie in a store, which limits the calls below (segment_remote.h). */
bool segment_is_remote(const struct segment *s);
uint64_t segment_bytes(const struct segment *s);
bool segment_needs_rebuild(const struct segment *s);
/* Whether the index of a dense space would be faster with this codec if it were built again. */
bool segment_lacks_sketches(const struct segment *s, uint32_t space, enum index_codec codec);
/* The measured recall of a space's index (recall.h); zeros until it is set. */
const struct recall_curve *segment_recall(const struct segment *s, uint32_t space);
/* Called before other threads see the segment. */
void segment_set_recall(struct segment *s, uint32_t space, const struct recall_curve *c);
/* When all of the file was last read and found intact, in ms since 1970. 0: rows, ids or vectors
 * are damaged; 1: never read. */
uint64_t segment_checked(const struct segment *s);
void segment_set_checked(struct segment *s, uint64_t ms);
/* Ordinal of a row number; false when it is not here. */
bool segment_find(const struct segment *s, uint64_t row, uint32_t *ordinal);
/* Whether the index of a space is for this distance; true when there is no such space. */
bool segment_is_of(const struct segment *s, uint32_t space, enum distance distance);
/* The element of a space's vectors; floats when there is no such space. */
enum element segment_element(const struct segment *s, uint32_t space);
bool segment_has_vector(const struct segment *s, uint32_t space, uint32_t ordinal);
/* A row's packed vector in a space, and its len as in struct vectors; NULL when it has none. Valid
 * while the segment is referenced. */
const void *segment_vector(const struct segment *s, uint32_t space, uint32_t ordinal,
                           uint32_t *len);
/* All vectors of a dense space that the segment has, by position. Valid as segment_vector's. */
struct packed segment_dense_vectors(const struct segment *s, uint32_t space);
/* All of a row's vectors. */
void segment_vectors(const struct segment *s, uint32_t ordinal, struct vectors *out);
/* SHOAL_ECORRUPT when the bytes are no id. */
enum shoal_err segment_id(const struct segment *s, uint32_t ordinal, struct point_id *out);
/* Asks the system for the page with that id. */
void segment_read_id_ahead(const struct segment *s, uint32_t ordinal);
/* The same for a row's dense vector, if it has one. */
void segment_read_vector_ahead(const struct segment *s, uint32_t space, uint32_t ordinal);
/* Drops the pages of that vector from memory, if the last searches have missed some of the codes. A
 * page of codes serves many searches, and one of vectors hardly a second one. */
void segment_yield_vector(const struct segment *s, uint32_t space, uint32_t ordinal);
/* Whether the last searches of a space had to wait for the disk (disk_watch.h), or a store. */
bool segment_is_on_disk(const struct segment *s, uint32_t space);
uint64_t segment_row(const struct segment *s, uint32_t ordinal);
/* Row numbers by ordinal. NULL for a remote segment that has all numbers of its range. */
const uint64_t *segment_rows(const struct segment *s);
/* Whether row numbers are missing between the first and the last one. */
bool segment_has_gaps(const struct segment *s);
/* A map from row numbers to ordinals, made at the first call. NULL when out of memory. */
const struct row_map *segment_row_map(struct segment *s);

/* The first row from `ordinal` on whose id sorts before `id`, or the number of rows. */
uint32_t segment_next_before(const struct segment *s, uint32_t ordinal, const struct point_id *id);

/* index_search over the vectors of a space. Filter and hits go by ordinal. A query by another
 * distance than the index's is answered by a scan. No hits when there is no such space. Here and in
 * the searches below, equal scores rank by the rows' ids, whatever the query's `ties` say. */
SHOAL_MUST_CHECK enum shoal_err segment_search(const struct segment *s, uint32_t space,
                                               const struct index_query *q, struct index_hit *hits,
                                               size_t *n_out, struct errbuf *why);
/* Finds the graph of a tenant in a space, for this distance; `value` as in field_keys.h. False when
 * it has none. */
bool segment_find_tenant(const struct segment *s, uint32_t space, enum distance distance,
                         struct slice value, uint32_t *out);
/* segment_search with the graph of a tenant. A filter may allow only the tenant's rows. Ignores
 * ignore_codes. */
SHOAL_MUST_CHECK enum shoal_err segment_search_tenant(const struct segment *s, uint32_t space,
                                                      uint32_t tenant, const struct index_query *q,
                                                      struct index_hit *hits, size_t *n_out,
                                                      struct errbuf *why);
/* sparse_search over a sparse space. Filter and hits go by ordinal. */
SHOAL_MUST_CHECK enum shoal_err segment_search_sparse(const struct segment *s, uint32_t space,
                                                      const struct sparse_query *q,
                                                      struct index_hit *hits, size_t *n_out,
                                                      struct errbuf *why);
/* Search of a multivector space (max sim): for each vector of the query the best score among the
 * row's vectors counts, and a row's score is their sum. The query is `len` floats at `vectors`; `q`
 * says the rest. Codes may make the search miss a row, but every score is exact. */
SHOAL_MUST_CHECK enum shoal_err segment_search_multi(const struct segment *s, uint32_t space,
                                                     const float *vectors, uint32_t len,
                                                     const struct index_query *q,
                                                     struct index_hit *hits, size_t *n_out,
                                                     struct errbuf *why);
/* Adds to counts[i] how many rows of a sparse space have terms[i], which ascend. Returns how many
 * rows have any entry. Counts dead rows as well. */
uint64_t segment_sparse_terms(const struct segment *s, uint32_t space, const uint32_t *terms,
                              size_t len, uint64_t *counts);

/* Reads everything and checks the checksums, rows, positions, ids, vectors and indexes.
 * SHOAL_ECORRUPT names the part. */
SHOAL_MUST_CHECK enum shoal_err segment_verify(const struct segment *s, struct errbuf *why);
/* Checks the checksums of all parts but the derived ones, before these are copied to another
 * segment. */
SHOAL_MUST_CHECK enum shoal_err segment_verify_truth(const struct segment *s, struct errbuf *why);

/* Compares all parts of a segment with their checksums, a piece at a time. */
struct segment_scrub;
/* Holds a reference to the segment until segment_scrub_end. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err segment_scrub_begin(struct segment *s, struct segment_scrub **out);
struct segment *segment_scrub_of(const struct segment_scrub *r);
/* Reads the next piece. *bytes is its length; 0: all was read. A damaged derived part is logged and
 * makes the segment spoilt: searches scan it until it is built again. Any other damaged part is
 * SHOAL_ECORRUPT, which names it. SHOAL_ECANCELED: the segment was retired. Not called again after
 * a failure. */
SHOAL_MUST_CHECK enum shoal_err segment_scrub_next(struct segment_scrub *r, size_t *bytes,
                                                   struct errbuf *why);
void segment_scrub_end(struct segment_scrub *r); /* NULL is fine */

/* Whether a derived part was found damaged since the segment was opened. */
bool segment_is_spoilt(const struct segment *s);
/* Checks the checksums of all parts at once, as segment_scrub_next does: a damaged derived part
 * makes the segment spoilt. */
SHOAL_MUST_CHECK enum shoal_err segment_verify_bytes(struct segment *s, struct errbuf *why);

#endif
