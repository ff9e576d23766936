#include "shard/log/log_erase.h"

#include "shard/log/log_tables.h"
#include "shard/log/rlog_shell.h"

#include <inttypes.h>
#include <string.h>

#define LAG_POLLS (2000U / WIPE_POLL_MS)
#define CUT_POLLS (30000U / WIPE_POLL_MS)

enum shoal_err rlog_erase(struct rlog *log, uint64_t through, const struct wipe_wait *wait,
                          struct errbuf *why)
{
    for (unsigned polls = 0; polls < CUT_POLLS; polls++) {
        mutex_lock(&log->mutex);
        const enum shoal_err rc = rlog_core_erase(&log->core, through, polls < LAG_POLLS);
        rlog__run(log);
        rlog__deliver(log);
        mutex_unlock(&log->mutex);
        if (rc == SHOAL_OK) {
            log_want_wipe(log->config.store);
        }
        if (rc != SHOAL_EBUSY) {
            return rc;
        }
        TRY(wipe_pause(wait, WIPE_POLL_MS, why));
    }
    return err_set(why, SHOAL_EBUSY, "the log of group %" PRIu64 " could not be cut",
                   log->config.group);
}

void log_want_wipe(struct log_store *s)
{
    const struct log_tables *tables = NULL;
    store_want_wipe(log__store_file(s, &tables));
}

struct log_renewal {
    const struct log_tables *tables;
    struct store_txn *txn;
};

static enum shoal_err renew_record(void *arg, struct slice key, struct slice value,
                                   struct errbuf *why)
{
    const struct log_renewal *r = arg;
    char copy[LOG_HISTORY_KEY_LEN + LOG_GROUP_HEAD + LOG_MEMBERS_MAX]; /* A put moves both. */
    if (key.len + value.len > sizeof(copy)) {
        return SHOAL_OK; /* It is damaged, which its group finds. */
    }
    memcpy(copy, key.data, key.len);
    memcpy(copy + key.len, value.data, value.len);
    return store_put(r->txn, r->tables->groups, slice_make(copy, key.len),
                     slice_make(copy + key.len, value.len), why);
}

static enum shoal_err renew_records(void *arg, struct store_txn *txn, struct errbuf *why)
{
    struct log_renewal *r = arg;
    r->txn = txn;
    return store_each(txn, r->tables->groups, slice_make(NULL, 0), renew_record, r, why);
}

/* If a page with groups' records is damaged, log_rescue needs their copies in free pages. The wipe
 * has cleared those, so the records are written again. */
enum shoal_err log_wipe(struct log_store *s, const struct wipe_wait *wait, struct errbuf *why)
{
    struct log_renewal renewal = { .txn = NULL };
    struct store *file = log__store_file(s, &renewal.tables);
    if (!store_wants_wipe(file)) {
        return SHOAL_OK;
    }
    const enum shoal_err rc = store_wipe(file, wait, why);
    return rc == SHOAL_OK ? store_write_freeing(file, renew_records, &renewal, why) : rc;
}
