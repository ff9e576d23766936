/* Keys and values of postings, for postings*.c and the dump alone. */
#ifndef SHOAL_SHARD_POSTINGS_KEY_H
#define SHOAL_SHARD_POSTINGS_KEY_H

#include "base/bytes.h"
#include "shard/state/postings.h"
#include "shard/state/state_tables.h"

#define POSTING_BLOCK_LEN 6 /* row numbers stay below 2^64: 48 bits above the low 16 */
#define POSTING_HEAD_LEN 6  /* field, kind, zero */
#define POSTING_KEY_MAX (POSTING_HEAD_LEN + POSTING_VALUE_MAX + POSTING_BLOCK_LEN)
/* No shard has so many. Walks count one block further, which must not wrap around. */
#define POSTING_BLOCKS_MAX (UINT64_C(1) << 47)
/* Kind 'o': block, code, row. */
#define POSTING_RUN_KEY_LEN (POSTING_HEAD_LEN + POSTING_BLOCK_LEN + 8 + 2)

/* Rows of a block as a list, at most: a longer list takes as many bytes as the bitmap. */
#define POSTING_LIST_MAX 4095u
/* A bitmap with fewer becomes a list again: not at the same number, or it might go to and fro. */
#define POSTING_LIST_AGAIN 3072u
#define POSTING_BITS_LEN (ROWS_WORDS * sizeof(uint64_t) + sizeof(uint32_t))

/* Pairs of a run: with key, seal and LMDB's heads just below a page. */
#define POSTING_RUN_MAX 400u
#define POSTING_PAIR_LEN 10u
#define POSTING_RUN_HEAD_LEN 16

struct posting_key {
    uint8_t bytes[POSTING_KEY_MAX];
    size_t len;
};

static inline struct slice posting__key(const struct posting_key *k)
{
    return slice_make(k->bytes, k->len);
}

static inline bool posting__is_file(struct slice key)
{
    return key.len > POSTING_HEAD_LEN && key.data[sizeof(uint32_t)] == POSTING_FILE;
}

/* Field and kind, then `value`. Keys have an even length: LMDB puts a short value right behind its
 * key, and ours are read as 16-bit numbers where they lie. */
struct posting_key posting__head(uint32_t field, enum posting_kind kind, struct slice value);
void posting__put_block(struct posting_key *k, uint64_t block);
/* A block as it stands in a key. */
uint64_t posting__block_at(const char *bytes);
/* The block in a key of a value or a trait: its last bytes. */
uint64_t posting__block_of(struct slice key);
struct posting_key posting__run_key(uint32_t field, uint64_t block, uint64_t code, uint16_t row);

/* A stored block. `data` is borrowed; aligned for words when it is dense, or copied to the arena.
 * SHOAL_ECORRUPT, SHOAL_ENOMEM. */
enum shoal_err posting__open_block(struct slice key, struct slice sealed, struct arena *arena,
                                   struct rows_block *out, struct errbuf *why);

/* A stored run: hash of the codes u64, last code u64, the rows, the codes. The seal goes as far as
 * the rows: what a range takes as a whole is read without its codes, which are four fifths. */
struct posting_run {
    uint64_t block;
    uint64_t first, last; /* codes */
    size_t len;
    const uint16_t *rows;
    const char *codes; /* for posting__code, after posting__check_codes */
};

static inline uint64_t posting__code(const struct posting_run *r, size_t i)
{
    return bytes_get_le64(r->codes + i * sizeof(uint64_t));
}

/* Each SHOAL_OK or SHOAL_ECORRUPT. */
enum shoal_err posting__open_run(struct slice key, struct slice sealed, struct posting_run *out,
                                 struct errbuf *why);
enum shoal_err posting__check_codes(const struct posting_run *r, struct errbuf *why);
/* Both of these. */
enum shoal_err posting__open_run_whole(struct slice key, struct slice sealed,
                                       struct posting_run *out, struct errbuf *why);
/* SHOAL_ECORRUPT with its text. */
enum shoal_err posting__unfit(struct errbuf *why);

/* --- walking ---------------------------------------------------------------------------------- */

/* Entries whose keys begin with `head`; the cursor is the postings' one. */
struct posting_walk {
    struct store_cursor *cursor;
    struct slice head;
    struct slice key, sealed;
};

/* For a remote store: the keys that begin with `head` will be read; the runs of a field with codes
 * from `low` to `high` will be, in each block. */
void posting__expect(const struct postings *p, const struct posting_key *head);
void posting__expect_codes(const struct postings *p, uint32_t field, uint64_t low, uint64_t high);

enum shoal_err posting__walk_open(struct postings *p, struct slice head, struct posting_walk *w,
                                  struct errbuf *why);
/* Each SHOAL_ENOTFOUND behind the last one, without touching `why`. */
enum shoal_err posting__walk_seek(struct posting_walk *w, struct slice from, struct errbuf *why);
enum shoal_err posting__walk_next(struct posting_walk *w, struct errbuf *why);
/* The same for what the cursor gave into w->key and w->sealed. */
enum shoal_err posting__walk_came(const struct posting_walk *w, enum shoal_err rc,
                                  struct errbuf *why);
bool posting__begins(struct slice key, struct slice head);

#endif
