#include "server/backup/sleep_sync.h"

#include "base/log.h"
#include "server/backup/backup_owner.h"
#include "server/backup/sleep_changes.h"
#include "server/backup/sleep_store.h"
#include "server/catalog/catalog_command.h"
#include "server/catalog/catalog_sleep.h"
#include "server/directory/directory_version.h"

#include <string.h>

#define STEP_NS (10000 * NS_PER_MS)
#define CHECKS_A_RUN 8

struct sync {
    struct backup_target *t;
    struct backup_store *store;
    struct arena arena;
    struct catalog_map *m;
    const struct catalog_map *synced; /* as in the state, for a run that need not read all */
    uint64_t cluster;
    struct sleep_index index;
    struct backup_index backups; /* is empty unless the owner was looked for */
    bool is_owner;
    bool is_full;
    bool has_turn;          /* Without it the run only finds out whether there is work. */
    bool is_changed;        /* The index differs from the store's. */
    bool has_work;          /* beside saving the index */
    bool has_many_suspects; /* The scrub takes no more. */
};

static uint64_t after_ns(const struct sync *s, uint64_t ns)
{
    return clock_mono_ns(s->t->config->clock) + ns;
}

static enum shoal_err find_owner(struct sync *s, struct errbuf *why)
{
    struct backup_owner owner;
    s->is_owner = s->index.owner == s->cluster;
    enum shoal_err rc = backup_index_load(s->store, &s->arena, &s->backups, why);
    if (rc == SHOAL_ECORRUPT) { /* The backups tell of that, and collections can sleep on. */
        s->backups.len = 0;
        s->is_owner = s->is_owner || s->index.owner == 0;
        err_clear(why);
        return SHOAL_OK;
    }
    rc = rc != SHOAL_OK ? rc : backup_owner_find(s->t->config, s->store, &s->backups, &owner, why);
    s->is_owner = rc == SHOAL_OK && owner.is_owner;
    return rc;
}

/* The caller has the channel, and releases `s`. */
static void sync_init(struct sync *s, struct backup_target *t)
{
    s->t = t;
    s->store = backup_target_store(t, CHANNEL_SLEEP);
    s->m = directory_map(t->config->directory);
    s->cluster = directory_cluster(t->config->directory);
    arena_init(&s->arena, BACKUP_ARENA_MAX);
}

/* NULL stands for all pages. */
static enum shoal_err load(struct sync *s, const struct sleep_pages *pages, struct errbuf *why)
{
    const enum shoal_err rc = pages == NULL ? sleep_index_load(s->store, &s->arena, &s->index, why)
                                            : sleep_index_load_pages(s->store, pages, &s->arena,
                                                                     &s->index, why);
    s->is_owner = s->index.owner == s->cluster;
    return rc;
}

static enum shoal_err load_page_of(struct sync *s, const char *collection, struct errbuf *why)
{
    struct sleep_pages pages = {};
    pages.has[sleep_page_of(collection)] = true;
    return load(s, &pages, why);
}

/* Only the whole list tells who claims a discarded snapshot whose collection is not known. */
static enum shoal_err load_changed(struct sync *s, struct errbuf *why)
{
    struct sleep_pages pages = {};
    if (s->synced == NULL) {
        return load(s, NULL, why);
    }
    (void)sleep_changes_find(s->synced, s->m, &pages);
    TRY(load(s, &pages, why));
    bool needs_all = s->index.is_damaged;
    for (size_t i = 0; s->has_turn && !needs_all && i < s->m->discarded_len; i++) {
        needs_all = sleep_index_find(&s->index, s->cluster, s->m->discarded[i]) == NULL;
    }
    return s->index.is_partial && needs_all ? load(s, NULL, why) : SHOAL_OK;
}

static void sync_release(struct sync *s)
{
    catalog_map_unref(s->m);
    arena_release(&s->arena);
}

SCOPE_VALUE(struct sync, sync_release);

/* Only the owner decides on the form, since it may be of a release that knows no pages. */
static bool must_reshape(const struct sync *s)
{
    return s->is_owner && sleep_index_is_misshapen(&s->index) &&
           directory_version(s->t->config->directory) >= CLUSTER_0_7;
}

static enum shoal_err save(struct sync *s, struct errbuf *why)
{
    if (s->index.is_damaged) {
        log_error("the list of sleeping collections was damaged, and is made anew",
                  LOG_STR("store", s->t->url));
        s->index.is_damaged = false;
        if (s->index.is_partial) { /* A full run lists the others of the page. */
            atomic_store(&s->t->needs_sync, true);
        }
    }
    s->index.owner = s->is_owner ? s->cluster : s->index.owner;
    return must_reshape(s) ? sleep_index_reshape(&s->index, s->store, why)
                           : sleep_index_save(&s->index, s->store, why);
}

/* --- new entries ------------------------------------------------------------------------------ */

/* A snapshot that is listed anew may be older than the store's key. */
static enum shoal_err find_encryption(struct sync *s, struct sleep_store *objects,
                                      struct sleep_copy *copy, struct errbuf *why)
{
    SCOPED(backup_parts_release) struct backup_parts parts = { .list = NULL };
    const enum shoal_err rc = store_keys_have_master(&s->t->keys)
                                  ? sleep_store_load(objects, copy->sha256, &parts, why)
                                  : SHOAL_OK;
    copy->is_encrypted = cipher_key_is_set(&parts.key);
    return rc == SHOAL_ECORRUPT ? SHOAL_OK : rc; /* The scrub tells of that. */
}

static enum shoal_err add_entry(struct sync *s, const struct catalog_collection *c,
                                const struct catalog_sleep *sleep, uint64_t bytes,
                                struct errbuf *why)
{
    struct sleep_store objects = sleep_store_make(s->store, sleep->object);
    TRY(s->is_owner || s->backups.list != NULL ? SHOAL_OK : find_owner(s, why));
    TRY(sleep_store_describe(&objects, c, why));
    const uint64_t now_ns = directory_time_ns(s->t->config->directory, TIME_TO_STAMP);
    struct sleep_copy copy = { .name = c->name,
                               .aliases = sleep_copy_aliases(s->m, c->name, &s->arena),
                               .object = sleep->object,
                               .cluster = s->cluster,
                               .slept_ms = now_ns / NS_PER_MS,
                               .points = sleep->points,
                               .bytes = bytes,
                               .is_detached = !s->is_owner };
    memcpy(copy.sha256, sleep->sha256, sizeof(copy.sha256));
    TRY(find_encryption(s, &objects, &copy, why));
    s->is_changed = true;
    return sleep_index_add(&s->index, copy);
}

enum shoal_err sleep_sync_list(struct backup_target *t, const struct catalog_collection *c,
                               const struct catalog_sleep *sleep, uint64_t bytes,
                               struct errbuf *why)
{
    SCOPED(sync_release) struct sync s = { .has_turn = true };
    sync_init(&s, t);
    TRY(load_page_of(&s, c->name, why));
    TRY(add_entry(&s, c, sleep, bytes, why));
    return save(&s, why);
}

enum shoal_err sleep_sync_find_last(struct backup_target *t, const char *name, uint64_t *object,
                                    struct errbuf *why)
{
    SCOPED(sync_release) struct sync s = { .has_turn = true };
    *object = 0;
    sync_init(&s, t);
    TRY(load_page_of(&s, name, why));
    for (size_t i = 0; i < s.index.len; i++) {
        const struct sleep_copy *copy = &s.index.list[i];
        if (copy->cluster == s.cluster && copy->state != COPY_REMOVING &&
            strcmp(copy->name, name) == 0) {
            *object = copy->object;
        }
    }
    return SHOAL_OK;
}

static enum shoal_err list_if_unlisted(struct sync *s, const struct catalog_collection *c,
                                       struct errbuf *why)
{
    if (c == NULL || !catalog_is_asleep(c) || s->has_many_suspects ||
        backup_targets_locate(s->t->all, c) != s->t ||
        gateway_check_zones(s->t->config->gateway, &c->zones, NULL) != SHOAL_OK ||
        sleep_index_find(&s->index, s->cluster, c->sleep.object) != NULL) {
        return SHOAL_OK;
    }
    struct sleep_store objects = sleep_store_make(s->store, c->sleep.object);
    SCOPED(backup_parts_release) struct backup_parts parts = { .list = NULL };
    const enum shoal_err rc = sleep_store_load(&objects, c->sleep.sha256, &parts, why);
    if (rc == SHOAL_ECORRUPT) {
        s->has_many_suspects = !backup_target_suspect(s->t, c->sleep.object);
        err_clear(why);
        return SHOAL_OK;
    }
    TRY(rc);
    s->has_work = true;
    return s->has_turn ? add_entry(s, c, &c->sleep, parts.bytes, why) : SHOAL_OK;
}

/* A catalog_change_fn. */
static enum shoal_err list_changed(void *arg, struct catalog_collection *was,
                                   struct catalog_collection *is, struct errbuf *why)
{
    struct sync *s = arg;
    (void)was;
    return is != NULL && s->index.loaded.has[sleep_page_of(is->name)] ? list_if_unlisted(s, is, why)
                                                                      : SHOAL_OK;
}

/* Lists what an earlier version has put to sleep, and what a lost list had. With some pages only,
 * it looks at what has changed, and at what sleeps in a snapshot that may be removed. */
static enum shoal_err list_unlisted(struct sync *s, struct errbuf *why)
{
    if (!s->index.is_partial) {
        for (size_t i = 0; i < s->m->collections_len; i++) {
            TRY(list_if_unlisted(s, s->m->collections[i], why));
        }
        return SHOAL_OK;
    }
    for (size_t i = 0; i < s->index.len; i++) {
        if (s->index.list[i].state == COPY_REMOVING) {
            const struct slice name = slice_from_str(s->index.list[i].name);
            TRY(list_if_unlisted(s, catalog_map_find(s->m, name), why));
        }
    }
    return catalog_map_compare(s->synced, s->m, list_changed, s, why);
}

/* --- the states of entries -------------------------------------------------------------------- */

bool sleep_sync_is_held(const struct catalog_map *m, const struct sleep_copy *copy)
{
    const struct catalog_collection *c = catalog_map_find(m, slice_from_str(copy->name));
    return c != NULL && c->sleep.object == copy->object;
}

static bool is_discarded(const struct catalog_map *m, uint64_t object)
{
    size_t i = 0;
    while (i < m->discarded_len && m->discarded[i] != object) {
        i++;
    }
    return i < m->discarded_len;
}

/* Tells whether the store has a later copy of a collection that has woken. */
static bool is_superseded(const struct sync *s, const struct sleep_copy *copy)
{
    for (size_t i = 0; i < s->index.len; i++) {
        const struct sleep_copy *other = &s->index.list[i];
        if (other->cluster == s->cluster && other->state == COPY_WOKEN &&
            other->slept_ms > copy->slept_ms && strcmp(other->name, copy->name) == 0) {
            return true;
        }
    }
    for (size_t i = 0; i < s->backups.len; i++) {
        const struct backup *backup = &s->backups.list[i];
        const struct backup_collection *c = backup->is_whole && backup->cluster == s->cluster
                                                ? backup_find(backup, slice_from_str(copy->name))
                                                : NULL;
        if (c != NULL && c->object != copy->object && c->saved_ms > copy->slept_ms) {
            return true;
        }
    }
    return false;
}

static enum sleep_copy_state next_state(const struct sync *s, const struct sleep_copy *copy)
{
    const struct catalog_collection *c = catalog_map_find(s->m, slice_from_str(copy->name));
    const bool is_awake = c != NULL && !catalog_is_asleep(c);
    if (sleep_sync_is_held(s->m, copy)) {
        return COPY_ASLEEP;
    }
    if (copy->state == COPY_ASLEEP && is_discarded(s->m, copy->object)) {
        /* The shards of a collection that was deleted and made anew are not restored ones. */
        return is_awake && c->shards[0].restored ? COPY_WOKEN : COPY_REMOVING;
    }
    if (copy->state == COPY_ASLEEP || (copy->state == COPY_WOKEN && copy->epoch > s->m->epoch)) {
        return COPY_STRAY;
    }
    if (copy->state == COPY_WOKEN &&
        (!is_awake || c->shards[0].id != copy->first_shard ||
         backup_targets_choose(s->t->all, &c->zones) != s->t || is_superseded(s, copy))) {
        return COPY_REMOVING;
    }
    return copy->state;
}

static enum shoal_err update_entry(struct sync *s, struct sleep_copy *copy, struct errbuf *why)
{
    enum sleep_copy_state state = next_state(s, copy);
    if (state == COPY_STRAY && copy->state != COPY_STRAY) {
        /* A gateway of an earlier version removes a snapshot, and leaves its entry. */
        struct sleep_store objects = sleep_store_make(s->store, copy->object);
        const enum shoal_err rc = sleep_store_look(&objects, why);
        if (rc != SHOAL_OK && rc != SHOAL_ENOTFOUND) {
            return rc;
        }
        state = rc == SHOAL_OK ? state : COPY_REMOVING;
    }
    if (state == COPY_WOKEN && copy->state != COPY_WOKEN) {
        copy->epoch = s->m->epoch;
        copy->first_shard = catalog_map_find(s->m, slice_from_str(copy->name))->shards[0].id;
    }
    const char *aliases = state == COPY_ASLEEP ? sleep_copy_aliases(s->m, copy->name, &s->arena)
                                               : copy->aliases;
    if (aliases == NULL) {
        return SHOAL_ENOMEM;
    }
    s->is_changed = s->is_changed || state != copy->state || strcmp(aliases, copy->aliases) != 0 ||
                    (s->is_owner && (copy->is_detached || s->index.owner != s->cluster));
    if (s->has_turn && s->index.is_partial &&
        (state == COPY_STRAY) != (copy->state == COPY_STRAY)) {
        atomic_store(&s->t->needs_sync, true); /* A full run tells of strays. */
    }
    copy->state = state;
    copy->aliases = aliases;
    copy->is_detached = copy->is_detached && !s->is_owner;
    return SHOAL_OK;
}

static enum shoal_err update_entries(struct sync *s, struct errbuf *why)
{
    for (size_t i = 0; i < s->index.len; i++) {
        struct sleep_copy *copy = &s->index.list[i];
        if (copy->cluster == s->cluster) {
            TRY(update_entry(s, copy, why));
            s->has_work = s->has_work || copy->state == COPY_REMOVING;
        }
    }
    return SHOAL_OK;
}

/* --- removing --------------------------------------------------------------------------------- */

static enum shoal_err remove_objects(struct sync *s, uint64_t object, struct errbuf *why)
{
    struct sleep_store objects = sleep_store_make(s->store, object);
    return sleep_index_keeps(&s->index, object) ? SHOAL_OK : sleep_store_remove(&objects, why);
}

/* The index is saved first, so that nobody adopts what is left if this ends half-way. */
static enum shoal_err remove_marked(struct sync *s, struct errbuf *why)
{
    TRY(s->is_changed ? save(s, why) : SHOAL_OK);
    for (size_t i = 0; i < s->index.len; i++) {
        if (s->index.list[i].state == COPY_REMOVING) {
            TRY(remove_objects(s, s->index.list[i].object, why));
        }
    }
    return SHOAL_OK;
}

static enum shoal_err drop_marked(struct sync *s, struct errbuf *why)
{
    const size_t had = s->index.len;
    s->index.len = 0;
    for (size_t i = 0; i < had; i++) {
        if (s->index.list[i].state != COPY_REMOVING) {
            TRY(sleep_index_add(&s->index, s->index.list[i]));
        }
    }
    if (s->index.len < had) {
        TRY(save(s, why));
        backup_target_note_removal(s->t);
    }
    return SHOAL_OK;
}

static enum shoal_err propose(struct sync *s, struct buf *command, struct errbuf *why)
{
    uint64_t value = 0;
    return directory_propose_printed(s->t->config->directory, command, after_ns(s, STEP_NS), &value,
                                     why);
}

/* A discarded object that is neither here nor drawn here is another store's to forget. */
static enum shoal_err forget_discarded(struct sync *s, uint64_t object, struct errbuf *why)
{
    struct sleep_store objects = sleep_store_make(s->store, object);
    struct buf command;
    const bool is_ours = backup_target_drew(s->t, object) ||
                         sleep_index_find(&s->index, s->cluster, object) != NULL;
    enum shoal_err rc = is_ours ? SHOAL_OK : sleep_store_look(&objects, why);
    s->has_work = s->has_work || rc == SHOAL_OK;
    if (rc != SHOAL_OK || !s->has_turn) {
        return rc == SHOAL_ENOTFOUND ? SHOAL_OK : rc;
    }
    TRY(remove_objects(s, object, why));
    buf_init(&command, CATALOG_COMMAND_MAX);
    (void)catalog_command_forget(&command, object);
    return propose(s, &command, why);
}

/* Whoever sends a snapshot has the turn. So a collection that is closed during this turn was left
 * by a process that died, and its objects would stay until it is next written to. */
static enum shoal_err reopen_abandoned(struct sync *s, struct errbuf *why)
{
    enum shoal_err rc = SHOAL_OK;
    for (size_t i = 0; i < s->m->active_len && rc == SHOAL_OK; i++) {
        const struct catalog_collection *c = s->m->collections[s->m->active[i]];
        struct buf command;
        if (c->sleep.state != CATALOG_CLOSING || !backup_target_drew(s->t, c->sleep.object)) {
            continue;
        }
        s->has_work = true;
        if (s->has_turn) {
            buf_init(&command, CATALOG_COMMAND_MAX);
            (void)catalog_command_reopen(&command, slice_from_str(c->name), c->sleep.object);
            rc = propose(s, &command, why);
            rc = rc == SHOAL_ECONFLICT || rc == SHOAL_ENOTFOUND ? SHOAL_OK : rc;
        }
    }
    return rc;
}

/* --- a run ------------------------------------------------------------------------------------ */

static enum shoal_err compare(struct sync *s, struct errbuf *why)
{
    TRY(s->is_full && s->index.len > 0 ? find_owner(s, why) : SHOAL_OK);
    s->is_changed = must_reshape(s) || (s->is_owner && s->index.is_split && s->index.is_damaged);
    TRY(update_entries(s, why));
    /* What has just been found woken may be superseded, and no later map need bring that up. */
    TRY(s->has_turn && s->is_changed ? update_entries(s, why) : SHOAL_OK);
    TRY(list_unlisted(s, why));
    TRY(s->has_turn ? remove_marked(s, why) : SHOAL_OK);
    for (size_t i = 0; i < s->m->discarded_len; i++) {
        TRY(forget_discarded(s, s->m->discarded[i], why));
    }
    TRY(s->has_turn ? drop_marked(s, why) : SHOAL_OK);
    return s->is_full ? reopen_abandoned(s, why) : SHOAL_OK;
}

static enum shoal_err check_some(struct sync *s, struct sleep_sync_state *state, struct errbuf *why)
{
    for (size_t i = 0; i < CHECKS_A_RUN && i < s->index.len; i++) {
        const struct sleep_copy *copy = &s->index.list[state->checked++ % s->index.len];
        struct sleep_store objects = sleep_store_make(s->store, copy->object);
        const enum shoal_err rc = copy->cluster == s->cluster && copy->state == COPY_ASLEEP
                                      ? sleep_store_check(&objects, copy->sha256,
                                                          s->t->config->rand, why)
                                      : SHOAL_OK;
        if (rc == SHOAL_ECORRUPT) {
            (void)backup_target_suspect(s->t, copy->object);
        } else if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return SHOAL_OK;
}

static void tell_strays(const struct sync *s)
{
    struct name_list strays = { .count = 0 };
    struct errbuf text = { 0 };
    bool has_entries = false;
    for (size_t i = 0; i < s->index.len; i++) {
        const struct sleep_copy *copy = &s->index.list[i];
        has_entries = has_entries || copy->cluster == s->cluster;
        if (copy->cluster == s->cluster && copy->state == COPY_STRAY) {
            name_list_add(&strays, copy->name);
        }
    }
    if (s->index.is_partial) { /* The other pages may have more of both. */
        if (has_entries) {
            atomic_store(&s->t->has_entries, true);
        }
        return;
    }
    atomic_store(&s->t->has_entries, has_entries);
    if (strays.count > 0) {
        (void)err_set(&text, SHOAL_ECONFLICT,
                      "the catalog does not know %zu snapshots of sleeping collections (%s), as "
                      "after an older disk was put back; see `shoal snapshot list`, and restore or "
                      "delete each",
                      strays.count, strays.text);
    } else if (s->index.is_damaged) {
        (void)err_set(&text, SHOAL_ECORRUPT, "%s in the store is damaged",
                      sleep_index_damage(&s->index));
    }
    backup_target_set_trouble(s->t, TROUBLE_STRAYS, text.text);
}

/* Sets *has_work if a run with the turn would change something. */
static enum shoal_err run_once(struct backup_target *t, struct sync s,
                               struct sleep_sync_state *state, bool *has_work, struct errbuf *why)
{
    sync_init(&s, t);
    s.synced = s.is_full ? NULL : state->synced;
    enum shoal_err rc = load_changed(&s, why);
    rc = rc != SHOAL_OK ? rc : compare(&s, why);
    *has_work = s.has_work || s.is_changed;
    if (rc == SHOAL_OK && (s.has_turn || !*has_work)) {
        tell_strays(&s);
        rc = s.is_full ? check_some(&s, state, why) : SHOAL_OK;
        catalog_map_unref(state->synced);
        state->synced = TAKE(s.m);
    }
    sync_release(&s);
    return rc;
}

static void end_turn(struct backup_target *t)
{
    backup_target_end(t, CHANNEL_SLEEP);
}
SCOPE_POINTER(struct backup_target, end_turn);

static enum shoal_err run_in_turn(struct backup_target *t, bool is_full,
                                  struct sleep_sync_state *state, uint64_t deadline_ns,
                                  struct errbuf *why)
{
    const struct sync s = { .is_full = is_full, .has_turn = true };
    bool has_work = true;
    TRY(backup_target_begin(t, CHANNEL_SLEEP, deadline_ns, why));
    SCOPED(end_turn) struct backup_target *turn = t;
    /* By an old map, the entry that another gateway has just added would be a stray. */
    TRY(directory_confirm(t->config->directory, deadline_ns, why));
    return run_once(t, s, state, &has_work, why);
}

enum shoal_err sleep_sync_run(struct backup_target *t, bool is_full, struct sleep_sync_state *state,
                              struct errbuf *why)
{
    const uint64_t deadline_ns = clock_mono_ns(t->config->clock) + (2 * STEP_NS);
    bool has_work = false;
    TRY(backup_target_lock(t, CHANNEL_SLEEP, deadline_ns, why));
    enum shoal_err rc = run_once(t, (struct sync){ .is_full = is_full }, state, &has_work, why);
    backup_target_unlock(t, CHANNEL_SLEEP);
    if (rc != SHOAL_OK || !has_work) {
        return rc;
    }
    atomic_store(&state->is_writing, true);
    rc = run_in_turn(t, is_full, state, deadline_ns, why);
    atomic_store(&state->is_writing, false);
    return rc;
}

static enum shoal_err mark_deleted(struct sync *s, struct slice name, struct errbuf *why)
{
    const char *held = NULL;
    for (size_t i = 0; i < s->index.len; i++) {
        struct sleep_copy *copy = &s->index.list[i];
        if (!sleep_copy_is_called(copy, name)) {
            continue;
        }
        if (copy->cluster == s->cluster && sleep_sync_is_held(s->m, copy)) {
            held = copy->name;
        } else {
            copy->state = COPY_REMOVING;
            s->is_changed = true;
        }
    }
    if (s->is_changed) {
        return SHOAL_OK;
    }
    return held == NULL
               ? SHOAL_ENOTFOUND
               : err_set(why, SHOAL_ECONFLICT,
                         "that is the only copy of `%s`; delete the collection instead", held);
}

static enum shoal_err delete_in_turn(struct backup_target *t, struct slice name,
                                     uint64_t deadline_ns, struct errbuf *why)
{
    TRY(directory_confirm(t->config->directory, deadline_ns, why));
    SCOPED(sync_release) struct sync s = { .has_turn = true };
    sync_init(&s, t);
    TRY(load(&s, NULL, why));
    TRY(mark_deleted(&s, name, why));
    /* This cluster may need one of these snapshots, and lack its own entry. */
    TRY(list_unlisted(&s, why));
    TRY(remove_marked(&s, why));
    return drop_marked(&s, why);
}

enum shoal_err sleep_sync_delete(struct backup_target *t, struct slice name, uint64_t deadline_ns,
                                 struct errbuf *why)
{
    TRY(backup_target_begin(t, CHANNEL_SLEEP, deadline_ns, why));
    const enum shoal_err rc = delete_in_turn(t, name, deadline_ns, why);
    backup_target_end(t, CHANNEL_SLEEP);
    atomic_store(&t->needs_sync, true);
    return rc;
}
