/* The value is a checksum, u64, and then the encoded history. */
#include "shard/log/log_history_store.h"

#include "base/bytes.h"
#include "base/hash.h"
#include "base/log.h"
#include "base/scope.h"
#include "shard/log/log_tables.h"

#define CHECKSUM_LEN 8u

struct history_write {
    const struct log_tables *tables;
    uint64_t group;
    struct slice value;
};

static bool decode(struct slice value, uint64_t group, struct log_history *out)
{
    if (value.len < CHECKSUM_LEN) {
        return false;
    }
    const struct slice bytes = slice_make(value.data + CHECKSUM_LEN, value.len - CHECKSUM_LEN);
    return bytes_get_le64(value.data) == hash64_seeded(bytes.data, bytes.len, group) &&
           log_history_decode(bytes, out);
}

enum shoal_err log_history_load(struct log_store *s, uint64_t group, struct log_history *out,
                                struct errbuf *why)
{
    const struct log_tables *tables = NULL;
    struct store_txn *txn = NULL;
    char key[LOG_HISTORY_KEY_LEN];
    struct slice value;
    *out = (struct log_history){ .index = 0 };
    TRY(store_read_begin(log__store_file(s, &tables), &txn, why));
    const enum shoal_err rc = store_get(txn, tables->groups, log__history_key(key, group), &value);
    if (rc == SHOAL_OK && !decode(value, group, out)) {
        log_warn("the hashes of a log are damaged, and begin anew", LOG_U64("group", group));
        *out = (struct log_history){ .index = 0 };
    }
    store_read_end(txn);
    return rc == SHOAL_ENOTFOUND ? SHOAL_OK : rc;
}

static enum shoal_err save_in_txn(void *arg, struct store_txn *txn, struct errbuf *why)
{
    const struct history_write *w = arg;
    char key[LOG_HISTORY_KEY_LEN];
    return store_put(txn, w->tables->groups, log__history_key(key, w->group), w->value, why);
}

enum shoal_err log_history_save(struct log_store *s, uint64_t group, const struct log_history *h,
                                struct errbuf *why)
{
    char value[CHECKSUM_LEN + LOG_HISTORY_BYTES_MAX];
    const size_t len = log_history_encode(h, value + CHECKSUM_LEN);
    bytes_put_le64(value, hash64_seeded(value + CHECKSUM_LEN, len, group));
    struct history_write w = { .group = group, .value = slice_make(value, CHECKSUM_LEN + len) };
    struct store *file = log__store_file(s, &w.tables);
    return store_write_freeing(file, save_in_txn, &w, why);
}
