/* Word segment: the words of one text index in some rows of one block (rows.h). It never changes,
 * and has the same bytes in memory and in its file:
 *
 *     head       struct word_head
 *     lengths    u32 for each slot: the words of its row
 *     rows       u16 for each slot, ascending. Rows that lie close together get a slot for each
 *                number between them, so that a length is found without a search
 *     entries    one for each word, ascending by code (word_code.h)
 *     directory  struct word_bucket for each range of codes, and one that ends the last
 *
 * An entry consists of u16: three for the code, the bytes of the word, and the number of groups.
 * Then come the word, padded to an even length, the heads of the groups, and their rows. A group
 * has the rows that contain the word equally often. Its head says how often, its rows less one, and
 * the length of its shortest text, which bounds its scores. Its rows are ascending u16, or a bitmap
 * at a multiple of eight bytes. Searches use them in place.
 *
 * In version 2, which indexes with `phrase_matching` have, each entry ends with the positions of
 * its word: their number at a multiple of four bytes, then ascending u32, each a row in its upper
 * half and a position in that row in its lower half. Positions count the tokens that a phrase can
 * ask for, so no variants and no beginnings of words. One is left out before each text of a row, so
 * that no phrase spans two texts or two rows.
 *
 * A file is named after the checksum of its head and slots, which is compared when it is opened. A
 * bucket is checked when it is first read, so a start reads no entries.
 *
 * Threads: any. */
#ifndef SHOAL_SHARD_WORD_SEGMENT_H
#define SHOAL_SHARD_WORD_SEGMENT_H

#include "base/disk.h"
#include "shard/field/word_code.h"
#include "shard/segment/rows.h"

#include <stdatomic.h>

#define WORD_MAGIC "SHOALWRD"
#define WORD_VERSION 1U
#define WORD_VERSION_POSITIONS 2U
#define WORD_FILE_SUFFIX ".words"
/* A longer word is known by its code alone, as are different words with one code. */
#define WORD_TEXT_MAX 64U
/* A group with so many rows is a bitmap, in which a row is found in one step. */
#define WORD_BITMAP_ROWS 2048U
#define WORD_BITMAP_BYTES (ROWS_WORDS * sizeof(uint64_t))
#define WORD_ENTRY_HEAD 10U
#define WORD_GROUP_HEAD 6U
/* A row with more tokens may lack its last positions, since each token takes up to two. */
#define WORD_POSITIONS_LENGTH_MAX (UINT16_MAX / 2U)

struct word_head {
    char magic[8];
    uint32_t version;
    uint32_t field; /* number of the text index */
    uint64_t block;
    uint64_t sum;   /* of entries and directory; like the buckets' it is 0 outside of files */
    uint32_t bytes; /* of the whole segment */
    uint32_t rows;  /* that were indexed; some may have no word */
    uint32_t slots, buckets;
};

struct word_bucket {
    uint32_t begin; /* offset of its first entry */
    uint32_t sum;   /* of its entries */
};

struct word_segment;

/* Where a shard keeps its files. It outlives their segments. */
struct word_files {
    const char *dir;
    const struct disk *disk;
    void (*on_damage)(void *arg); /* is called once for a segment, by the thread that finds it */
    /* Whether the shard still has the segment. If not, its file may be gone under a reader. */
    bool (*is_current)(void *arg, const struct word_segment *segment);
    /* Takes the place of word_segment_open, for a shard without files. NULL: it has them. */
    enum shoal_err (*open)(void *arg, uint64_t file, struct word_segment **out, struct errbuf *why);
    void *arg;
};

void word_files_path(const struct word_files *files, uint64_t file, char path[DISK_PATH_MAX]);

#define WORD_TOTALS_MAX 256

/* What word_segment_count has found for a bitmap. `check` is the bitmap's hash xor `sums`, so that
 * the halves of two racing writes do not pass for an entry. */
struct word_totals {
    _Atomic uint64_t check, sums;
};

struct word_segment {
    struct word_head head; /* a copy, which later damage to the file cannot change */
    const char *bytes;
    const uint32_t *lengths;
    const uint16_t *rows;
    const struct word_bucket *directory;
    bool is_dense;                  /* Its slots are consecutive rows. */
    bool has_long_rows;             /* It has positions, and rows over WORD_POSITIONS_LENGTH_MAX. */
    uint64_t file;                  /* the checksum that names it; 0: it is in memory */
    const struct word_files *files; /* NULL if it is in memory, or borrowed */
    /* Of a sealed shard (word_remote.h). With the first it has only its head. With the second it is
     * an excerpt, which has only these entries, ascending by code. */
    const struct word_remote *remote;
    const struct word_entry *excerpt;
    size_t excerpt_len;
    struct word_totals totals[WORD_TOTALS_MAX]; /* by hash */
    atomic_size_t refs;
    atomic_bool is_damaged;
    atomic_bool is_checked[]; /* by bucket, for a file */
};

struct word_group {
    struct rows_block rows;
    float times, length_min;
};

/* An entry, and an iterator over its groups. It is borrowed from the segment. */
struct word_entry {
    uint64_t code;
    struct slice word;   /* empty: the rows have some word with this code */
    uint32_t groups_len; /* that are left */
    const char *base;
    size_t head_at, rows_at; /* of the next group */
};

/* The positions of an entry that are left to read. They are borrowed from the segment. */
struct word_positions {
    const uint32_t *at;
    size_t len;
};

/* Takes over `bytes` (mem_alloc) if it succeeds. Only head and slots are checked. The caller has
 * one reference, here and below. SHOAL_ECORRUPT, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err word_segment_adopt(const char *bytes, size_t len,
                                                   struct word_segment **out, struct errbuf *why);
/* Checks all of a file's bytes, which begin at a multiple of 8 and outlive the segment. */
SHOAL_MUST_CHECK enum shoal_err word_segment_borrow(struct slice bytes, uint64_t file,
                                                    struct word_segment **out, struct errbuf *why);
/* SHOAL_ENOTFOUND, SHOAL_ECORRUPT, SHOAL_EIO, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err word_segment_open(const struct word_files *files, uint64_t file,
                                                  struct word_segment **out, struct errbuf *why);
/* Writes a segment that is in memory and not shared to a durable file, and opens that. SHOAL_EFULL
 * and the errors of opening. */
SHOAL_MUST_CHECK enum shoal_err word_segment_save(struct word_segment *s,
                                                  const struct word_files *files,
                                                  struct word_segment **out, struct errbuf *why);
struct word_segment *word_segment_ref(struct word_segment *s); /* NULL stays NULL */
void word_segment_unref(struct word_segment *s);               /* NULL is fine */

/* Reads all of it. Returns false if it is damaged. */
bool word_segment_check(struct word_segment *s);
void word_segment_mark_damaged(struct word_segment *s);

/* Returns false if the segment is damaged. A word that it lacks has no groups. */
bool word_segment_find(struct word_segment *s, uint64_t code, struct word_entry *out);
/* Does the same for several words, which takes less time. out[i] is for codes[i]. */
bool word_segment_find_all(struct word_segment *s, const uint64_t *codes, size_t len,
                           struct word_entry *out);
/* The entry at an offset of a checked segment. Entries lie between the directory's first and last
 * `begin`. */
struct word_entry word_segment_entry(const struct word_segment *s, size_t at);
/* The same in a copy of some bytes, which lie as far from a multiple of 8 as in the segment. */
struct word_entry word_entry_at(const char *base, size_t at);
/* These check an entry that begins WORD_ENTRY_HEAD bytes or more before `end`, and advance it as
 * word_entry_finish does: first its groups, then its positions. They may read 8 bytes beyond `end`.
 */
bool word_entry_check_groups(struct word_entry *e, size_t end);
bool word_entry_check_positions(const struct word_segment *s, struct word_entry *e, size_t end);
/* Whether a segment of `len` bytes can have this head. */
bool word_head_is_valid(const struct word_head *h, size_t len);
/* Skips the groups that are left, and returns the positions, if the segment has any. Afterwards
 * e->rows_at is the offset of the next entry. */
struct word_positions word_entry_finish(const struct word_segment *s, struct word_entry *e);
/* Counts the texts with any word among some of its rows, and their words. */
void word_segment_count(struct word_segment *s, const struct rows_block *rows, uint64_t *texts,
                        uint64_t *tokens);

static inline bool word_segment_has_positions(const struct word_segment *s)
{
    return s->head.version == WORD_VERSION_POSITIONS;
}

static inline uint32_t word_bucket_of(uint64_t code, uint32_t buckets)
{
    return (uint32_t)((code >> 31 & UINT32_MAX) * buckets >> 32);
}

/* The words of one of its rows. */
static inline uint32_t word_segment_length(const struct word_segment *s, uint32_t row)
{
    uint32_t slot = s->is_dense ? row - s->rows[0] : 0;
    for (uint32_t len = s->is_dense ? 1 : s->head.slots; len > 1; len -= len / 2) {
        slot += s->rows[slot + len / 2] <= row ? len / 2 : 0;
    }
    return slot < s->head.slots ? s->lengths[slot] : 0;
}

/* Returns false behind the last group. Groups ascend by `times`. */
static inline bool word_entry_next(struct word_entry *e, struct word_group *out)
{
    if (e->groups_len == 0) {
        return false;
    }
    const uint16_t *head = (const void *)(e->base + e->head_at);
    const uint32_t len = head[1] + 1U;
    const bool dense = len >= WORD_BITMAP_ROWS;
    const size_t at = dense ? (e->rows_at + 7) / 8 * 8 : e->rows_at;
    *out = (struct word_group){ .rows = { .len = len, .dense = dense, .data = e->base + at },
                                .times = head[0],
                                .length_min = head[2] };
    e->groups_len--;
    e->head_at += WORD_GROUP_HEAD;
    e->rows_at = at + (dense ? WORD_BITMAP_BYTES : len * sizeof(uint16_t));
    return true;
}

#endif
