/* Two readings of the damaged file (store_rescue.h). The first finds the latest record of each
 * group and where its entries are; the second copies those that are wanted.
 *
 * Which are the latest. Of two records of a group the later one has the greater term, commit, cut
 * or end, compared in this order: none of them ever falls within a term. Of two entries of one
 * index the one of the greater term has replaced the other. A record may be older than the last
 * entries, when the page of the latest is the damaged one: so entries that follow its end without a
 * gap, and whose terms do not fall, are taken to belong to it. They were written, whether
 * acknowledged or not.
 *
 * A log has no holes. So what comes before the last hole is left out, as if it had been cut: a
 * group that still needs it finds that its state ends before its log begins. */
#include "shard/log/log_rescue.h"

#include "base/array.h"
#include "base/bytes.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/order.h"
#include "shard/log/log_format.h"
#include "shard/log/log_tables.h"
#include "shard/store/store.h"
#include "shard/store/store_rescue.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define MAP_BYTES ((size_t)1 << 28)
#define MAP_BYTES_MAX ((size_t)64 << 30)
#define PATH_MAX_BYTES 1100

struct found_entry {
    uint64_t group, index, term;
    uint64_t bytes;
    bool wanted, copied;
};

struct found_group {
    uint64_t id;
    struct log_record record;
};

struct rescue {
    struct found_entry *entries;
    size_t entries_len, entries_cap;
    struct found_group **groups; /* each is allocated alone */
    size_t groups_len, groups_cap;
    struct store *store; /* the new one */
    struct log_tables tables;
};

/* --- the first reading ------------------------------------------------------------------------ */

static bool is_later(const struct log_group *a, const struct log_group *than)
{
    const uint64_t x[] = { a->hard_state.term, a->hard_state.commit, a->cut_index, a->last_index };
    const uint64_t y[] = { than->hard_state.term, than->hard_state.commit, than->cut_index,
                           than->last_index };
    size_t i = 0;
    while (i < 3 && x[i] == y[i]) {
        i++;
    }
    return x[i] > y[i];
}

static void record_set(struct log_record *r, const struct log_group *g, struct slice value)
{
    r->group = *g;
    memcpy(r->bytes, value.data, value.len);
    r->group.members = slice_make(r->bytes + LOG_GROUP_HEAD, g->members.len);
}

static enum shoal_err find_group(struct rescue *r, uint64_t id, struct slice value,
                                 struct errbuf *why)
{
    struct log_group g;
    if (log__group_is_later(value, id)) {
        return err_set(why, SHOAL_EUNSUPPORTED, "a later version of Shoal wrote it");
    }
    if (value.len > LOG_GROUP_HEAD + LOG_MEMBERS_MAX ||
        log__group_decode(value, id, &g, NULL) != SHOAL_OK) {
        return SHOAL_OK;
    }
    for (size_t i = 0; i < r->groups_len; i++) {
        if (r->groups[i]->id == id) {
            if (is_later(&g, &r->groups[i]->record.group)) {
                record_set(&r->groups[i]->record, &g, value);
            }
            return SHOAL_OK;
        }
    }
    if (ARRAY_RESERVE(NULL, r->groups, r->groups_len, &r->groups_cap, 1) != SHOAL_OK) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for the rescue of a log");
    }
    struct found_group *new = mem_calloc(1, sizeof(*new));
    if (new == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for a group");
    }
    new->id = id;
    record_set(&new->record, &g, value);
    r->groups[r->groups_len++] = new;
    return SHOAL_OK;
}

static bool entry_from(struct slice key, struct slice value, uint64_t *group, struct log_entry *e)
{
    if (key.len != LOG_KEY_LEN || value.len < LOG_ENTRY_HEAD) {
        return false;
    }
    *group = bytes_get_be64(key.data);
    return log__entry_decode(value, *group, bytes_get_be64(key.data + 8), e, NULL) == SHOAL_OK;
}

static enum shoal_err find_one(void *arg, struct slice key, struct slice value, struct errbuf *why)
{
    struct rescue *r = arg;
    struct log_entry e;
    uint64_t group = 0;
    if (key.len == sizeof(uint64_t)) {
        return find_group(r, bytes_get_be64(key.data), value, why);
    }
    if (!entry_from(key, value, &group, &e)) {
        return SHOAL_OK;
    }
    if (ARRAY_RESERVE(NULL, r->entries, r->entries_len, &r->entries_cap, 1) != SHOAL_OK) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for the rescue of a log");
    }
    r->entries[r->entries_len++] = (struct found_entry){
        .group = group, .index = e.index, .term = e.term, .bytes = log__entry_bytes(e.data.len)
    };
    return SHOAL_OK;
}

/* --- what is wanted --------------------------------------------------------------------------- */

static int by_place(const void *a, const void *b)
{
    const struct found_entry *x = a;
    const struct found_entry *y = b;
    if (x->group != y->group) {
        return x->group < y->group ? -1 : 1;
    }
    if (x->index != y->index) {
        return x->index < y->index ? -1 : 1;
    }
    return x->term == y->term ? 0 : (x->term > y->term ? -1 : 1); /* the latest first */
}

/* Sorts them, and leaves one of each index. */
static void sort_entries(struct rescue *r)
{
    size_t kept = 0;
    if (r->entries_len == 0) {
        return;
    }
    qsort(r->entries, r->entries_len, sizeof(*r->entries), by_place);
    for (size_t i = 0; i < r->entries_len; i++) {
        if (kept == 0 || r->entries[kept - 1].group != r->entries[i].group ||
            r->entries[kept - 1].index != r->entries[i].index) {
            r->entries[kept++] = r->entries[i];
        }
    }
    r->entries_len = kept;
}

/* The first entry of the group at or after `index`; entries_len when there is none. */
static size_t find_from(const struct rescue *r, uint64_t group, uint64_t index)
{
    const struct found_entry *e = r->entries;
    size_t at = 0;
    LOWER_BOUND(at, r->entries_len,
                e[at].group < group || (e[at].group == group && e[at].index < index));
    return at;
}

static struct found_entry *find_entry(const struct rescue *r, uint64_t group, uint64_t index)
{
    const size_t at = find_from(r, group, index);
    const bool found = at < r->entries_len && r->entries[at].group == group &&
                       r->entries[at].index == index;
    return found ? &r->entries[at] : NULL;
}

/* Moves the end of the record to the last entry, and its cut to the last hole. */
static void want_entries(struct rescue *r, struct found_group *of)
{
    struct log_group *g = &of->record.group;
    struct found_entry *last = find_entry(r, of->id, g->last_index);
    uint64_t term = last != NULL ? last->term : g->cut_term;
    for (struct found_entry *next = find_entry(r, of->id, g->last_index + 1);
         next != NULL && next->term >= term; next = find_entry(r, of->id, g->last_index + 1)) {
        term = next->term;
        g->last_index++;
    }
    uint64_t cut = g->last_index;
    struct found_entry *e = NULL;
    g->bytes = 0;
    while (cut > g->cut_index && (e = find_entry(r, of->id, cut)) != NULL && e->term <= term) {
        e->wanted = true;
        term = e->term;
        g->bytes += e->bytes;
        cut--;
    }
    if (cut > g->cut_index) { /* the term of a lost entry is not known; no later one is smaller */
        g->cut_term = cut == g->last_index ? g->hard_state.term : term;
        g->cut_index = cut;
    }
}

/* --- the second reading ----------------------------------------------------------------------- */

struct putting {
    const struct rescue *r;
    struct slice key, value;
};

static enum shoal_err put_entry(void *arg, struct store_txn *txn, struct errbuf *why)
{
    const struct putting *p = arg;
    return store_put(txn, p->r->tables.entries, p->key, p->value, why);
}

static enum shoal_err copy_one(void *arg, struct slice key, struct slice value, struct errbuf *why)
{
    struct rescue *r = arg;
    struct log_entry e;
    uint64_t group = 0;
    if (!entry_from(key, value, &group, &e)) {
        return SHOAL_OK;
    }
    struct found_entry *found = find_entry(r, group, e.index);
    if (found == NULL || !found->wanted || found->copied || found->term != e.term) {
        return SHOAL_OK;
    }
    struct putting p = { .r = r, .key = key, .value = value };
    const enum shoal_err rc = store_write(r->store, put_entry, &p, why);
    found->copied = rc == SHOAL_OK;
    return rc;
}

static enum shoal_err put_runs(const struct rescue *r, struct store_txn *txn, uint64_t group,
                               const struct log_group *g, struct errbuf *why)
{
    uint64_t term = 0;
    for (uint64_t i = g->cut_index + 1; i <= g->last_index; i++) {
        const struct found_entry *e = find_entry(r, group, i);
        assert(e != NULL && e->wanted);
        if (!e->copied) {
            return err_set(why, SHOAL_EIO, "entry %" PRIu64 " cannot be read any more", i);
        }
        if (i == g->cut_index + 1 || e->term != term) {
            const struct log_term_run run = { .first_index = i, .term = e->term };
            char key[LOG_KEY_LEN];
            char value[LOG_RUN_LEN];
            log__key(key, group, i);
            log__run_encode(value, group, &run);
            const enum shoal_err rc = store_put(txn, r->tables.terms, slice_make(key, sizeof(key)),
                                                slice_make(value, sizeof(value)), why);
            if (rc != SHOAL_OK) {
                return rc;
            }
        }
        term = e->term;
    }
    return SHOAL_OK;
}

static enum shoal_err put_groups(void *arg, struct store_txn *txn, struct errbuf *why)
{
    const struct rescue *r = arg;
    for (size_t i = 0; i < r->groups_len; i++) {
        const struct found_group *g = r->groups[i];
        enum shoal_err rc = put_runs(r, txn, g->id, &g->record.group, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
        rc = log__group_put(txn, &r->tables, g->id, &g->record.group, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return SHOAL_OK;
}

/* --- all of it -------------------------------------------------------------------------------- */

static void remove_new(const char *path)
{
    char lock[PATH_MAX_BYTES + 8];
    (void)snprintf(lock, sizeof(lock), "%s-lock", path);
    (void)unlink(lock);
    (void)unlink(path);
}

static enum shoal_err open_new(struct rescue *r, const char *path, struct errbuf *why)
{
    const struct store_config config = { .path = path,
                                         .map_bytes = MAP_BYTES,
                                         .map_bytes_max = MAP_BYTES_MAX,
                                         .sync = STORE_SYNC_BUILD,
                                         .tables_max = LOG_TABLES };
    remove_new(path); /* of a process that was killed here */
    const enum shoal_err rc = store_open(&config, &r->store, why);
    return rc == SHOAL_OK ? log__tables_open(r->store, &r->tables, why) : rc;
}

/* Fills the new store, which the caller closes. */
static enum shoal_err write_new(struct rescue *r, struct store_rescue *from, const char *path,
                                struct errbuf *why)
{
    enum shoal_err rc = open_new(r, path, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = store_rescue_each(from, copy_one, r, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = store_write(r->store, put_groups, r, why);
    return rc == SHOAL_OK ? store_sync(r->store, why) : rc;
}

static enum shoal_err rescue_to(struct rescue *r, struct store_rescue *from, const char *path,
                                struct errbuf *why)
{
    enum shoal_err rc = store_rescue_each(from, find_one, r, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (r->groups_len == 0) {
        return err_set(why, SHOAL_ECORRUPT, "no group can be found in it");
    }
    sort_entries(r);
    for (size_t i = 0; i < r->groups_len; i++) {
        want_entries(r, r->groups[i]);
    }
    rc = write_new(r, from, path, why);
    store_close(r->store);
    return rc;
}

static void release(struct rescue *r)
{
    for (size_t i = 0; i < r->groups_len; i++) {
        mem_free(r->groups[i]);
    }
    mem_free(r->groups);
    mem_free(r->entries);
}

enum shoal_err log_rescue(const char *path, struct errbuf *why)
{
    struct store_rescue *from = NULL;
    struct rescue r = { .entries = NULL };
    char new[PATH_MAX_BYTES];
    char kept[PATH_MAX_BYTES];
    const int len = snprintf(new, sizeof(new), "%s-rescued", path);
    if (len < 0 || (size_t)len >= sizeof(new)) {
        return err_set(why, SHOAL_ETOOBIG, "the path of %s is too long", path);
    }
    enum shoal_err rc = store_rescue_open(path, &from, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = rescue_to(&r, from, new, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = store_rescue_replace(from, new, kept, sizeof(kept), why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    log_warn("a damaged log was written anew from what could be read of it", LOG_STR("path", path),
             LOG_STR("kept", kept), LOG_U64("groups", r.groups_len));
done:
    remove_new(new);
    store_rescue_close(from);
    release(&r);
    return rc;
}
