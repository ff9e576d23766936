/* State tables: the tables of state.mdb, and the checksums of their values. A sealed value begins
 * with a checksum of itself and its key. Private to state*.c and postings*.c. */
#ifndef SHOAL_SHARD_STATE_TABLES_H
#define SHOAL_SHARD_STATE_TABLES_H

#include "base/disk.h"
#include "shard/state/state.h"

enum state_table {
    STATE_META,
    STATE_POINTS,
    STATE_ROWS,
    STATE_PAYLOADS,
    STATE_SEGMENTS,
    STATE_DEAD,
    STATE_OPS,
    STATE_OP_RING,
    STATE_FIELDS,
    STATE_POSTINGS,
    STATE_RECALL,
    STATE_CHECKED,
    STATE_TABLES_LEN
};

/* Names in the file: never rename. */
const char *state__table_name(enum state_table t);

struct state {
    struct store *store;
    store_table tables[STATE_TABLES_LEN];
    char attachments_dir[DISK_PATH_MAX];
    /* For shard/state/migrate/old_payloads.h. False is always safe for reading. */
    bool has_only_records;
    atomic_bool keeps_old_form;
};

/* Bytes of the checksum. */
#define STATE_SEAL_LEN 8

struct state_key {
    uint8_t bytes[POINT_ID_KEY_MAX];
    size_t len;
};

static inline struct slice state__key(const struct state_key *k)
{
    return slice_make(k->bytes, k->len);
}

struct state_key state__id_key(const struct point_id *id);
struct state_key state__u64_key(uint64_t n);
struct state_key state__dead_key(uint64_t segment, uint32_t ordinal);

/* Makes room for a value of `len` bytes. The caller writes them, and then calls state__seal. */
enum shoal_err state__reserve(const struct state *s, struct store_txn *txn, enum state_table t,
                              struct slice key, size_t len, uint8_t **room, struct errbuf *why);
void state__seal(struct slice key, uint8_t *room, size_t len);
uint64_t state__seal_of(struct slice key, struct slice value);
/* Whether the values of the table are sealed. Postings are not all: they are derived from the
 * payloads, and shard_verify compares the two. */
static inline bool state__is_sealed(enum state_table t)
{
    return t != STATE_POSTINGS;
}
/* Writes a sealed value. */
enum shoal_err state__put(const struct state *s, struct store_txn *txn, enum state_table t,
                          struct slice key, struct slice value, struct errbuf *why);
/* Checks the checksum and returns the value behind it. SHOAL_ECORRUPT. */
enum shoal_err state__open(enum state_table t, struct slice key, struct slice sealed,
                           struct slice *out, struct errbuf *why);
/* SHOAL_ENOTFOUND without touching `why`. */
enum shoal_err state__get(const struct state *s, struct store_txn *txn, enum state_table t,
                          struct slice key, struct slice *out, struct errbuf *why);

/* The key of a record in STATE_PAYLOADS is this byte and the row, big-endian. */
#define STATE_RECORD_MARK 'r'
struct state_key state__record_key(uint64_t row);
static inline bool state__is_record(struct slice key)
{
    return key.len == 1 + sizeof(uint64_t) && key.data[0] == STATE_RECORD_MARK;
}
/* Writes the record alone. */
enum shoal_err state__record_put(const struct state *s, struct store_txn *txn,
                                 const struct state_seen *seen, struct errbuf *why);

/* The entry of STATE_META with the counters. It begins with the format, u32. */
#define STATE_COUNTERS_KEY "shard"
#define STATE_COUNTERS_LEN 56
#define STATE_FORMAT 6U
/* It has the same tables. What else may differ is converted by shard/migrate/. */
#define STATE_FORMAT_MIN 4U

/* What a key of STATE_META is to the attachments. META_LOCAL is their bookkeeping. */
enum meta_key { META_OTHER, META_LOCAL, META_ATTACHMENT, META_ATTACHMENT_FILE };
/* Fills *id for the last two. */
enum meta_key state__meta_key(struct slice key, struct point_id *id);
/* `path` is that of state.mdb. */
void state__place_attachments(struct state *s, const char *path);

/* The entry of STATE_META that says whether the shard takes writes. */
#define STATE_CLOSING_KEY "closing"

#endif
