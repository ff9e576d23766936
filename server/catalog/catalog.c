/* The catalog's state machine.
 *
 * Each batch of entries is applied to a copy of the map, which shares what does not change. What
 * does is written to the catalog's file with the index of the last entry, in one transaction; then
 * the copy is published by swapping a pointer.
 *
 * A member that misses more than the log has gets the whole map. It is small, so what describes the
 * state to the other member is the state: its index, a line feed, and the map as a text. That waits
 * in a file, <dir>/catalog.incoming, until the log says that it counts. */
#include "server/catalog/catalog.h"

#include "base/disk.h"
#include "base/json/json_members.h"
#include "base/mem.h"
#include "base/thread.h"
#include "server/catalog/catalog_command.h"
#include "server/catalog/catalog_done.h"
#include "server/catalog/catalog_file.h"
#include "server/catalog/catalog_group.h"
#include "server/catalog/catalog_ledger.h"
#include "server/catalog/catalog_map.h"
#include "shard/log/log_erase.h"
#include "shard/log/log_store.h"
#include "shard/log/rlog.h"
#include "shard/log/rlog_dispute.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define INCOMING "catalog.incoming"
/* The log of a catalog that begins anew starts behind this, so others get the whole map. */
#define FOUNDING_INDEX 1u
#define STATE_BYTES_MAX (CATALOG_TEXT_MAX + CATALOG_LEDGER_TEXT_MAX + (1u << 20))

struct catalog {
    struct catalog_file *file; /* the log's thread, as the next */
    struct rlog *log;
    struct log_store *store;
    uint64_t log_group;
    struct rlog_machine machine;
    size_t text_len_max;
    uint64_t member;
    char incoming[DISK_PATH_MAX];
    struct mutex mutex;
    /* mutex; replaced by the log's thread only, which reads them without */
    struct catalog_map *map;
    uint64_t applied;
    struct mutex listener_mutex;
    void (*changed)(void *arg); /* listener_mutex */
    void *changed_arg;
};

static void publish(struct catalog *c, struct catalog_map *m, uint64_t applied)
{
    mutex_lock(&c->mutex);
    struct catalog_map *old = c->map;
    c->map = m;
    c->applied = applied;
    mutex_unlock(&c->mutex);
    catalog_map_unref(old);
}

/* A command that makes the map too large to be sent is refused: in the log it would stand in the
 * way of all that follow. */
static enum shoal_err check_length(const struct catalog *c, const struct catalog_map *m,
                                   struct errbuf *why)
{
    SCOPED(buf_release) struct buf rest = buf_make(c->text_len_max);
    const enum shoal_err rc = catalog_map_print_rest(m, &rest);
    const bool fits = rc == SHOAL_OK && rest.len + m->text_len <= c->text_len_max;
    return fits || rc == SHOAL_ENOMEM
               ? rc
               : err_set(why, SHOAL_EFULL,
                         "the catalog would be longer than %zu bytes: delete collections, or some "
                         "of their metadata",
                         c->text_len_max);
}

/* Applies one entry to *m, replacing it by a changed copy. */
static enum shoal_err apply_entry(const struct catalog *c, struct catalog_map **m,
                                  const struct rlog_entry *e, struct rlog_result *result)
{
    *result = (struct rlog_result){ .rc = SHOAL_OK };
    if (e->data.len == 0) {
        return SHOAL_OK;
    }
    SCOPED(catalog_map_unref) struct catalog_map *copy = NULL;
    struct errbuf why = { 0 };
    TRY(catalog_map_copy(*m, &copy));
    result->rc = catalog_command_apply(copy, e->data, &result->value, &why);
    if (result->rc == SHOAL_OK) {
        result->rc = check_length(c, copy, &why);
    }
    if (result->rc == SHOAL_ENOMEM) {
        return SHOAL_ENOMEM; /* this machine's trouble, not the command's: tried again */
    }
    if (result->rc != SHOAL_OK) {
        snprintf(result->text, sizeof(result->text), "%s", err_why(&why, result->rc));
        return SHOAL_OK;
    }
    catalog_map_unref(*m);
    *m = TAKE(copy);
    return SHOAL_OK;
}

/* The lock is the listener's alone and is held over the call, so that who stops listening knows
 * that none is under way any more. */
static void tell_listener(struct catalog *c)
{
    mutex_lock(&c->listener_mutex);
    if (c->changed != NULL) {
        c->changed(c->changed_arg);
    }
    mutex_unlock(&c->listener_mutex);
}

static enum shoal_err machine_apply(void *arg, const struct rlog_entry *entries, size_t len,
                                    struct rlog_result *results, struct errbuf *why)
{
    struct catalog *c = arg;
    assert(len > 0);
    SCOPED(catalog_map_unref) struct catalog_map *m = catalog_map_get(c);
    bool has_dropped = false;
    for (size_t i = 0; i < len; i++) {
        const size_t had = m->collections_len + m->tenants_len;
        assert(entries[i].index == c->applied + 1 + i);
        TRY(apply_entry(c, &m, &entries[i], &results[i]));
        has_dropped = has_dropped || m->collections_len + m->tenants_len < had;
    }
    TRY(catalog_file_save(c->file, m, entries[len - 1].index, why));
    publish(c, TAKE(m), entries[len - 1].index);
    if (has_dropped) {
        store_want_wipe(catalog_file_store(c->file));
    }
    tell_listener(c);
    return SHOAL_OK;
}

static uint64_t machine_applied(void *arg)
{
    const struct catalog *c = arg;
    return c->applied;
}

static enum shoal_err machine_checkpoint(void *arg, uint64_t *durable_index, struct errbuf *why)
{
    (void)why;
    const struct catalog *c = arg;
    *durable_index = c->applied; /* every apply is under full sync */
    return SHOAL_OK;
}

/* --- whole states ----------------------------------------------------------------------------- */

static void machine_describe(void *arg, uint64_t first, rlog_described *done, void *done_arg)
{
    struct catalog *c = arg;
    SCOPED(buf_release) struct buf text = buf_make(STATE_BYTES_MAX);
    mutex_lock(&c->mutex);
    const uint64_t index = c->applied;
    struct catalog_map *m = c->map;
    catalog_map_ref(m);
    mutex_unlock(&c->mutex);
    assert(index >= first);
    (void)first;
    (void)buf_printf(&text, "%" PRIu64 "\n", index);
    const enum shoal_err rc = catalog_map_print_state(m, &text);
    catalog_map_unref(m);
    done(done_arg, rc, index, buf_slice(&text));
}

static void machine_fetch(void *arg, uint64_t index, struct slice data, rlog_fetched *done,
                          void *done_arg)
{
    const struct catalog *c = arg;
    const struct disk *disk = disk_real();
    (void)index; /* the text has it */
    done(done_arg, disk->write_whole(disk->arg, c->incoming, data.data, data.len, NULL));
}

static enum shoal_err read_incoming(const struct catalog *c, uint64_t index,
                                    struct catalog_map **out, struct errbuf *why)
{
    const struct disk *disk = disk_real();
    SCOPED(buf_release) struct buf text = buf_make(STATE_BYTES_MAX);
    TRY(disk->read_whole(disk->arg, c->incoming, &text, why));
    const char *end = memchr(text.data, '\n', text.len);
    if (end == NULL || strtoull(text.data, NULL, 10) != index) {
        return err_set(why, SHOAL_ENOTFOUND, "no state of entry %" PRIu64 " was fetched", index);
    }
    const size_t head = (size_t)(end - text.data) + 1;
    return catalog_map_parse(buf_part(&text, head, text.len - head), out, why);
}

static enum shoal_err machine_restore(void *arg, uint64_t index, struct errbuf *why)
{
    struct catalog *c = arg;
    const struct disk *disk = disk_real();
    SCOPED(catalog_map_unref) struct catalog_map *m = NULL;
    TRY(read_incoming(c, index, &m, why));
    TRY(catalog_file_save(c->file, m, index, why));
    publish(c, TAKE(m), index);
    store_want_wipe(catalog_file_store(c->file));
    (void)disk->remove_file(disk->arg, c->incoming, NULL); /* the next one replaces it */
    tell_listener(c);
    return SHOAL_OK;
}

/* --- life ------------------------------------------------------------------------------------- */

/* Without its log a member does not know what it has promised to the others. It is to come anew. */
static bool has_lost_log(const struct catalog_config *config, uint64_t log_group)
{
    char *members = NULL;
    size_t len = 0;
    const enum shoal_err rc = log_store_members(config->log, log_group, &members, &len, NULL);
    mem_free(members);
    return rc == SHOAL_ENOTFOUND;
}

static enum shoal_err open_log(struct catalog *c, const struct catalog_config *config,
                               struct errbuf *why)
{
    const uint64_t log_group = config->log_group == 0 ? CATALOG_GROUP : config->log_group;
    uint64_t voters[CATALOG_REPLICAS_MAX] = { CATALOG_FIRST_MEMBER };
    const struct catalog_map *m = config->joins == NULL ? c->map : config->joins;
    const struct catalog_replica *own = m->group.cluster == 0
                                            ? NULL
                                            : catalog_group_seat(m, config->identity);
    if (own == NULL && (m->group.cluster != 0 || config->needs_others)) {
        return err_set(why, SHOAL_ENOTFOUND, "this process is not among those with the catalog");
    }
    if (own != NULL && config->joins == NULL && config->founds == NULL &&
        has_lost_log(config, log_group)) {
        return err_set(why, SHOAL_ENOTFOUND, "the log of this copy of the catalog is lost");
    }
    c->member = own == NULL ? CATALOG_FIRST_MEMBER : own->member;
    c->store = config->log;
    c->log_group = log_group;
    voters[0] = c->member;
    c->machine = (struct rlog_machine){
        .applied_index = machine_applied,
        .apply = machine_apply,
        .checkpoint = machine_checkpoint,
        .describe = machine_describe,
        .fetch = machine_fetch,
        .restore = machine_restore,
        .arg = c,
    };
    const struct rlog_config log = {
        .group = log_group,
        .node = c->member,
        .voters = voters,
        .voters_len = config->joins == NULL ? 1 : catalog_group_voters(m, voters),
        .joins = config->joins != NULL,
        .restored = config->founds != NULL,
        .store = config->log,
        .machine = &c->machine,
        .rand = config->rand,
        .send = config->send,
        .send_arg = config->send_arg,
    };
    return rlog_open(&log, &c->log, why);
}

enum shoal_err catalog_open(const struct catalog_config *config, struct catalog **out,
                            struct errbuf *why)
{
    *out = NULL;
    SCOPED(catalog_close) struct catalog *c = mem_calloc(1, sizeof(*c));
    TRY_ALLOC(c);
    mutex_init(&c->mutex);
    mutex_init(&c->listener_mutex);
    c->text_len_max = config->text_len_max == 0 ? CATALOG_TEXT_MAX : config->text_len_max;
    TRY_PREFIX(disk_join(c->incoming, sizeof(c->incoming), config->dir, INCOMING), why, "catalog");
    TRY_PREFIX(catalog_file_open(config->dir, &c->file, &c->map, &c->applied, why), why, "catalog");
    if (config->founds != NULL) {
        TRY_PREFIX(catalog_file_save(c->file, config->founds, FOUNDING_INDEX, why), why, "catalog");
        catalog_map_ref(config->founds);
        publish(c, config->founds, FOUNDING_INDEX);
    }
    if (c->map->cluster == 0 && config->identity != NULL && !config->needs_others) {
        c->map->cluster = catalog_cluster_id(config->identity);
    }
    TRY_PREFIX(open_log(c, config, why), why, "catalog");
    *out = TAKE(c);
    return SHOAL_OK;
}

void catalog_close(struct catalog *c)
{
    if (c == NULL) {
        return;
    }
    rlog_close(c->log);
    catalog_file_close(c->file);
    catalog_map_unref(c->map);
    mutex_release(&c->listener_mutex);
    mutex_release(&c->mutex);
    mem_free(c);
}

struct catalog_map *catalog_map_get(struct catalog *c)
{
    mutex_lock(&c->mutex);
    struct catalog_map *m = c->map;
    catalog_map_ref(m);
    mutex_unlock(&c->mutex);
    return m;
}

void catalog_listen(struct catalog *c, void (*changed)(void *arg), void *arg)
{
    mutex_lock(&c->listener_mutex);
    c->changed_arg = arg;
    c->changed = changed;
    mutex_unlock(&c->listener_mutex);
}

enum shoal_err catalog_propose(struct catalog *c, struct slice command, uint64_t deadline_ns,
                               uint64_t *value, struct errbuf *why)
{
    *value = 0;
    if (command.len == 0 || command.len > CATALOG_COMMAND_MAX + CATALOG_NUMBER_MAX) {
        return err_set(why, SHOAL_ETOOBIG, "a catalog command has 1 to %u bytes",
                       CATALOG_COMMAND_MAX);
    }
    uint64_t index = 0;
    struct rlog_result result;
    enum shoal_err rc = rlog_propose_wait(c->log, command, RLOG_APPLIED, deadline_ns, &index,
                                          &result, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    *value = result.value;
    return SHOAL_OK;
}

enum shoal_err catalog_read(struct catalog *c, uint64_t deadline_ns, struct errbuf *why)
{
    return catalog_leader(c) != 0 && rlog_read_wait(c->log, deadline_ns, NULL) == SHOAL_OK
               ? SHOAL_OK
               : err_set(why, SHOAL_ENOTLEADER, "this copy of the catalog hears no leader");
}

/* --- between the copies ----------------------------------------------------------------------- */

uint64_t catalog_member(const struct catalog *c)
{
    return c->member;
}

uint64_t catalog_leader(struct catalog *c)
{
    struct rlog_status s;
    rlog_status(c->log, &s);
    return s.stopped == SHOAL_OK ? s.leader : 0;
}

bool catalog_is_outvoted(struct catalog *c)
{
    struct rlog_status s;
    rlog_status(c->log, &s);
    return s.has_diverged;
}

bool catalog_has_forgotten(struct catalog *c)
{
    struct rlog_status s;
    rlog_status(c->log, &s);
    return s.has_forgotten;
}

/* An election leaves an empty entry, and a node repeats its join at each start. */
static bool note_dispensable(void *arg, const struct log_entry *e)
{
    bool *is_dispensable = arg;
    SCOPED(json_free) struct json_doc *doc = NULL;
    *is_dispensable = e->data.len == 0 || (json_parse(e->data, &doc, NULL) == SHOAL_OK &&
                                           json_has_string(json_root(doc), "do", "join"));
    return *is_dispensable;
}

bool catalog_has_diverged(struct catalog *c)
{
    struct rlog_status s;
    rlog_status(c->log, &s);
    if (!s.has_diverged) {
        return false;
    }
    const uint64_t agreed = rlog_dispute(c->log).agreed_index;
    bool is_dispensable = false; /* Entries that cannot be read count as changes. */
    return agreed == 0 || agreed >= s.applied_index ||
           log_store_read(c->store, c->log_group, agreed + 1, s.applied_index + 1, note_dispensable,
                          &is_dispensable, NULL) != SHOAL_OK ||
           !is_dispensable;
}

bool catalog_doubts_map(struct catalog *c, const struct catalog_map *m)
{
    SCOPED(catalog_map_unref) struct catalog_map *own = catalog_map_get(c);
    return m->epoch > own->epoch && (rlog_dispute(c->log).is_open || catalog_is_outvoted(c));
}

uint64_t catalog_leads(struct catalog *c)
{
    struct rlog_status s;
    rlog_status(c->log, &s);
    return s.stopped == SHOAL_OK && s.leader == c->member ? s.term : 0;
}

void catalog_receive(struct catalog *c, struct slice message)
{
    (void)rlog_receive(c->log, message); /* one that is lost is sent again */
}

enum shoal_err catalog_set_members(struct catalog *c, const uint64_t *members, size_t len)
{
    return rlog_set_members(c->log, members, len, NULL, 0);
}

enum shoal_err catalog_erase(struct catalog *c, bool always, const struct wipe_wait *wait,
                             struct errbuf *why)
{
    struct store *file = catalog_file_store(c->file);
    if (!always && !store_wants_wipe(file)) {
        return SHOAL_OK;
    }
    enum shoal_err rc = store_wipe(file, wait, why);
    mutex_lock(&c->mutex);
    const uint64_t applied = c->applied;
    mutex_unlock(&c->mutex);
    rc = rc == SHOAL_OK ? rlog_erase(c->log, applied, wait, why) : rc;
    if (rc != SHOAL_OK) {
        store_want_wipe(file);
    }
    return rc;
}

bool catalog_resign(struct catalog *c)
{
    return rlog_resign(c->log, NULL, 0);
}

void catalog_hand_over(struct catalog *c, const uint64_t *heirs, size_t len)
{
    (void)rlog_resign(c->log, heirs, len);
}

enum shoal_err catalog_remove(const char *dir, struct log_store *log, uint64_t log_group,
                              struct errbuf *why)
{
    const struct disk *disk = disk_real();
    static const char *const files[] = { "catalog.mdb", "catalog.mdb-lock", INCOMING };
    char path[DISK_PATH_MAX];
    for (size_t i = 0; i < sizeof(files) / sizeof(files[0]); i++) {
        enum shoal_err rc = disk_join(path, sizeof(path), dir, files[i]);
        if (rc != SHOAL_OK) {
            return rc;
        }
        rc = disk->remove_file(disk->arg, path, why);
        if (rc != SHOAL_OK && rc != SHOAL_ENOTFOUND) {
            return rc;
        }
    }
    err_clear(why);
    const enum shoal_err rc = log_store_drop(log, log_group, why);
    if (rc != SHOAL_OK && rc != SHOAL_ENOTFOUND) {
        return rc;
    }
    err_clear(why);
    return SHOAL_OK;
}
