/* Segment file: names and lengths of the parts, and the struct of an open segment. Private to
 * segment*.c. */
#ifndef SHOAL_SHARD_SEGMENT_FILE_H
#define SHOAL_SHARD_SEGMENT_FILE_H

#include "shard/segment/disk_watch.h"
#include "shard/segment/filter_cache.h"
#include "shard/segment/segment.h"
#include "shard/segment/segment_remote.h"
#include "shard/segment/segment_tenants.h"
#include "shard/store/store.h"

/* The file's one table, and the manifest's key. The keys of parts are their names. */
#define SEGMENT_TABLE "parts"
#define SEGMENT_MANIFEST_KEY "manifest"
/* Shorter parts are padded with zeros to this length, because LMDB aligns only long values: those
 * over half a page begin at a multiple of 16, shorter ones at any even address. */
#define SEGMENT_PART_BYTES_MIN 4096u
#define SEGMENT_PART_NAME_MAX 24

/* Version 6: the offset of the part that follows bytes which end at `end`. As in LMDB it begins 16
 * bytes into a page, which puts the sketches of an index at cache lines (index/format.h). */
static inline uint64_t segment__offset_after(uint64_t end)
{
    return (end + 4095) / 4096 * 4096 + 16;
}

/* "ids", "rows". Stored: never rename. */
const char *segment__part_name(enum segment_part part);
/* "vectors.3" for the vectors of space 3. Returns `out`. */
const char *segment__space_part_name(enum space_part part, uint32_t space,
                                     char out[SEGMENT_PART_NAME_MAX]);

/* The length that a part must have for so many rows. Not for derived parts, which may have any. */
uint64_t segment__part_len(enum segment_part part, uint32_t rows);
/* `ordered`: positions differ from ordinals. */
uint64_t segment__space_part_len(enum space_part part, const struct segment_space *space,
                                 uint32_t segment_rows, bool ordered);

/* The limit of a space's index, and that of its codes. */
uint64_t segment__index_bytes_max(bool is_large, enum vector_kind kind);

/* Lets `write` write the file under a temporary name, syncs it and renames it, durably. On failure
 * nothing of it is left. */
typedef enum shoal_err segment_write_fn(void *arg, const char *path, struct errbuf *why);
enum shoal_err segment__write_aside(const struct disk *disk, const char *dir, uint64_t id,
                                    segment_write_fn *write, void *arg, struct errbuf *why);
static inline bool segment__is_canceled(const struct segment_build *b)
{
    return b->cancel != NULL && atomic_load_explicit(b->cancel, memory_order_relaxed);
}
/* The most bytes that the file of a build can take. Uses the rows and indexes of `m`. */
uint64_t segment__room_max(const struct segment_build *b, const struct segment_manifest *m);

/* For reading a mapped part in order: the piece that begins `at` bytes into it, which is empty at
 * its end. Asks the disk for the next piece. */
struct slice segment__piece_at(struct slice part, size_t at);
/* hash64 of a mapped part. */
uint64_t segment__checksum(struct slice part);

/* --- an open segment -------------------------------------------------------------------------- */

/* One space of an open segment. */
struct open_space {
    struct slice parts[SPACE_PARTS_LEN]; /* without padding */
    struct index *index;                 /* NULL: none, or damaged */
    struct sparse_rows sparse_rows;      /* sparse only */
    struct sparse_index *sparse;         /* sparse only; NULL as `index` */
    struct tenant_graphs *tenants;       /* NULL: none, or damaged */
    bool lacks_index;                    /* it is damaged; the same for codes and tenants */
    bool lacks_codes;
    bool lacks_tenants;
    struct recall_curve recall;
    _Atomic(struct segment_contrast *) contrast; /* owned; NULL until it is measured */
    atomic_bool walked; /* a search has used the index since it was opened */
    atomic_bool sifted; /* and its sketches */
    atomic_bool scanned;
    atomic_bool favoured; /* The system was told which parts to keep. */
    struct disk_watch vectors_watch;
    struct disk_watch codes_watch;
    struct filter_cache filters;
};

struct segment {
    /* Immutable once open. */
    struct segment_manifest m;
    struct slice parts[SEGMENT_PARTS_LEN]; /* without padding */
    struct open_space *spaces;             /* m.spaces_len */
    /* The parts lie in a transaction (version 5), a mapping (6), or else the caller's memory. */
    struct store *store;
    struct store_txn *txn;
    char *map;
    size_t map_len;
    const struct disk *disk;
    char *path;
    struct segment_remote *remote; /* NULL: it has its parts. Else it has its rows at most */

    atomic_size_t refs;
    atomic_bool retired;
    _Atomic uint64_t retired_inode;    /* of the file that is to be removed */
    atomic_bool spoilt;                /* a derived part is damaged */
    _Atomic uint64_t checked_ms;       /* segment_checked */
    _Atomic uint32_t first_sample;     /* recall_first_sample */
    _Atomic(struct row_map *) row_map; /* NULL until segment_row_map is called */
};

/* Returns a segment without parts, or NULL when out of memory. */
struct segment *segment__new(const struct segment_manifest *m);

/* SHOAL_ECORRUPT with the text "segment 3: vectors.0: <what>". */
enum shoal_err segment__unfit(const struct segment *s, struct errbuf *why, const char *part,
                              const char *what);
enum shoal_err segment__unfit_space(const struct segment *s, struct errbuf *why, uint32_t i,
                                    enum space_part part, const char *what);

/* Bytes of one dense vector. */
static inline size_t segment__vector_size(const struct index_config *index)
{
    return index->dim * element_size(index->element);
}

/* Single vectors of the space; a row of a multivector space has several. */
static inline uint32_t segment__space_items(const struct segment_space *space)
{
    return space->kind == VECTOR_MULTI
               ? (uint32_t)(space->parts[SPACE_VECTORS].len / segment__vector_size(&space->index))
               : space->rows;
}

/* Opens space i of the manifest. Damaged derived parts are left out (segment__do_without); damaged
 * vectors are SHOAL_ECORRUPT. */
enum shoal_err segment__open_sparse(struct segment *s, uint32_t i, struct errbuf *why);
enum shoal_err segment__open_multi(struct segment *s, uint32_t i, struct errbuf *why);
void segment__close_sparse(struct open_space *space);
/* A row's vector; NULL when it has none. */
const void *segment__sparse_vector(const struct segment *s, uint32_t i, uint32_t ordinal,
                                   uint32_t *len);
const void *segment__multi_vector(const struct segment *s, uint32_t i, uint32_t ordinal,
                                  uint32_t *len);
/* Reads and checks all parts of the space. */
enum shoal_err segment__verify_sparse(const struct segment *s, uint32_t i, struct errbuf *why);
enum shoal_err segment__verify_multi(const struct segment *s, uint32_t i, struct errbuf *why);

/* Called when a derived part could not be opened. SHOAL_OK: the segment is used without it. */
enum shoal_err segment__do_without(const struct segment *s, uint32_t i, enum space_part part,
                                   enum shoal_err rc, const struct errbuf *part_why,
                                   struct errbuf *why);
/* The place of a space in the manifest; false when no row has a vector in it. */
bool segment__find_space(const struct segment *s, uint32_t number, uint32_t *out);
/* False when the row has no vector in a dense or sparse space. */
bool segment__position_of(const struct segment *s, uint32_t i, uint32_t ordinal,
                          uint32_t *position);
/* Turns a filter by ordinal into one by position, for a dense or sparse space. */
struct index_filter segment__filter_in(const struct segment *s, uint32_t i,
                                       const struct index_filter *filter);
/* Turns the positions of hits into ordinals. */
enum shoal_err segment__name_hits(const struct segment *s, uint32_t i, struct index_hit *hits,
                                  size_t n, struct errbuf *why);

/* Returns the bytes of a row's id, which may lie in `room`. NULL: they could not be fetched. */
static inline const char *segment__id_key(const struct segment *s, uint32_t ordinal,
                                          char room[SEGMENT_ID_LEN])
{
    return s->remote == NULL ? s->parts[SEGMENT_IDS].data + ((size_t)ordinal * SEGMENT_ID_LEN)
                             : segment__remote_id(s, ordinal, room);
}

/* The rows of a search, as segment__tie_order needs to know them. */
struct segment_ties {
    const struct segment *segment;
    const uint32_t *ordinals; /* of the rows; NULL: the rows are ordinals */
};

/* Orders rows by their ids. `ties` outlives the order. */
struct tie_order segment__tie_order(const struct segment_ties *ties);

/* The vectors of a dense or multivector space; `i` is its place in the manifest. */
static inline struct packed segment__vectors(const struct segment *s, uint32_t i)
{
    const struct index_config *index = &s->m.spaces[i].index;
    return (struct packed){ .at = s->spaces[i].parts[SPACE_VECTORS].data,
                            .dim = index->dim,
                            .element = index->element };
}

/* SPACE_ORDINALS or SPACE_POSITIONS as an array; NULL when ordinals and positions are equal. */
static inline const uint32_t *segment__places(const struct segment *s, uint32_t i,
                                              enum space_part part)
{
    const struct slice bytes = s->spaces[i].parts[part];
    return bytes.len == 0 ? NULL : (const uint32_t *)(const void *)bytes.data;
}

#endif
