#include "server/backup/restore_plan.h"

#include "base/json/json_type.h"
#include "base/log.h"
#include "server/backup/sealed_copy.h"
#include "server/backup/sleep_store.h"
#include "server/backup/sleep_sync.h"
#include "server/catalog/catalog_aliases.h"
#include "server/catalog/catalog_command.h"
#include "server/catalog/catalog_sleep.h"
#include "server/snapshot/snapshots_obey.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

enum outcome { NOT_RESTORED, RESTORED_AWAKE, RESTORED_ASLEEP };

struct restore_item {
    const char *name;
    struct restore_source *backup_source; /* NULL: no backup has it */
    const struct backup_collection *saved;
    struct restore_source *copy_source; /* NULL: it comes from the backup */
    const struct sleep_copy *copy;
    bool is_newly_claimed;
    enum outcome outcome;
};

struct run {
    struct restore_plan *plan;
    const struct backups_config *config;
    uint64_t deadline_ns;
    struct name_list failed;
    struct errbuf failure; /* the first one */
    struct name_list denied;
    struct name_list damaged;
};

/* --- choosing --------------------------------------------------------------------------------- */

static struct restore_item *find_item(const struct restore_plan *plan, const char *name)
{
    const uint64_t hash = hash_slice(slice_from_str(name));
    for (struct hash_cursor c = hash_map_find(&plan->names, hash); hash_map_next(&c);) {
        if (strcmp(plan->items[c.position].name, name) == 0) {
            return &plan->items[c.position];
        }
    }
    return NULL;
}

static bool is_asked_for(const struct restore_plan *plan, const char *name)
{
    const struct restore_request *request = plan->request;
    return !request->tenants_only &&
           (request->collection.len == 0 || slice_is(request->collection, name));
}

/* Returns NULL for a collection that was not asked for. */
static struct restore_item *offer(struct restore_plan *plan, struct restore_source *source,
                                  const char *name)
{
    struct restore_item *item = find_item(plan, name);
    if (!is_asked_for(plan, name)) {
        source->is_short = true;
    } else if (item == NULL) {
        hash_map_add(&plan->names, hash_slice(slice_from_str(name)), plan->items_len);
        item = &plan->items[plan->items_len++];
        item->name = name;
    }
    return item;
}

static bool is_of_the_line(const struct restore_source *source, const struct catalog_map *m,
                           const struct sleep_copy *copy)
{
    const uint64_t own = source->work.owner.cluster;
    const struct backup *backup = source->backup;
    if (copy->cluster == own) {
        return copy->state == COPY_STRAY;
    }
    if (copy->is_detached || copy->state == COPY_STRAY ||
        (backup != NULL && backup->cluster == own && !backup->is_detached)) {
        return false;
    }
    /* A restore that is repeated finds what it has adopted, and must not put the backup there. */
    return copy->cluster == source->sleepers.owner || sleep_sync_is_held(m, copy) ||
           (backup != NULL && copy->cluster == backup->cluster);
}

static bool is_wanted(const struct restore_plan *plan, const struct restore_source *source,
                      const struct catalog_map *m, const struct sleep_copy *copy)
{
    const struct restore_item *item = find_item(plan, copy->name);
    const struct backup_collection *saved = item == NULL ? NULL : item->saved;
    if (snapshots_is_erased_store(&plan->protections, copy->name, copy->slept_ms * 1000)) {
        return false;
    }
    if (copy->state == COPY_REMOVING || backups_names_a_copy(plan->request->name)) {
        return sleep_copy_is_called(copy, plan->request->name);
    }
    if (saved != NULL && saved->object == copy->object) {
        return true;
    }
    if (!slice_is(plan->request->name, "latest") || !is_of_the_line(source, m, copy)) {
        return false;
    }
    /* The list may lag behind, so even an entry that is asleep may be older than the backup. A
     * detached backup counts for less than anything of the line. */
    const struct backup *backup = saved == NULL ? NULL : item->backup_source->backup;
    return saved == NULL || copy->slept_ms > saved->saved_ms ||
           (backup->is_detached && copy->cluster != backup->cluster);
}

static void offer_backup(struct restore_plan *plan, struct restore_source *source)
{
    for (size_t i = 0; source->backup != NULL && i < source->backup->collections_len; i++) {
        const struct backup_collection *c = &source->backup->collections[i];
        const bool is_gone = c->bytes == 0 || snapshots_is_erased_store(&plan->protections, c->name,
                                                                        c->saved_ms * 1000);
        struct restore_item *item = is_gone ? NULL : offer(plan, source, c->name);
        if (item != NULL && (item->saved == NULL || c->saved_ms > item->saved->saved_ms)) {
            item->backup_source = source;
            item->saved = c;
        }
    }
}

static void offer_copies(struct restore_plan *plan, struct restore_source *source)
{
    struct catalog_map *m = directory_map(plan->backups->config.directory);
    for (size_t i = 0; i < source->sleepers.len; i++) {
        const struct sleep_copy *copy = &source->sleepers.list[i];
        struct restore_item *item = is_wanted(plan, source, m, copy)
                                        ? offer(plan, source, copy->name)
                                        : NULL;
        if (item != NULL && (item->copy == NULL || copy->slept_ms >= item->copy->slept_ms)) {
            item->copy_source = source;
            item->copy = copy;
        }
    }
    catalog_map_unref(m);
}

enum shoal_err restore_plan_choose(struct restore_plan *plan)
{
    size_t room = 1;
    for (size_t i = 0; i < plan->sources_len; i++) {
        const struct restore_source *source = &plan->sources[i];
        room += source->sleepers.len +
                (source->backup == NULL ? 0 : source->backup->collections_len);
    }
    plan->items = arena_array(plan->arena, room, sizeof(*plan->items));
    plan->report->collections = arena_array(plan->arena, room, sizeof(struct slice));
    plan->report->asleep = arena_array(plan->arena, room, sizeof(struct slice));
    if (plan->items == NULL || plan->report->collections == NULL || plan->report->asleep == NULL ||
        hash_map_init(&plan->names, plan->arena, room) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < plan->sources_len; i++) {
        offer_backup(plan, &plan->sources[i]);
    }
    for (size_t i = 0; i < plan->sources_len; i++) {
        offer_copies(plan, &plan->sources[i]);
    }
    return SHOAL_OK;
}

/* --- one collection --------------------------------------------------------------------------- */

/* Nothing vouches for what a store had before it got its key, so the operator is told of that. */
static void note_if_plain(const struct run *r, const struct restore_item *item,
                          struct backup_target *t, const struct backup_parts *parts)
{
    SCOPED(collection_key_wipe)
    struct collection_key key = store_keys_collection(&t->keys, slice_from_str(item->name));
    if (store_keys_have_master(&t->keys) &&
        (!cipher_key_is_set(&key.key) || !backup_parts_have_key(parts, &key.key))) {
        name_list_add(&r->plan->plain, item->name);
    }
}

/* `object` is that of a snapshot in which a collection slept, or 0 for a backup. */
static enum shoal_err fetch_file(const struct backups_work *work, uint64_t object,
                                 const struct backup_parts *parts, const char *path,
                                 struct errbuf *why)
{
    struct backup_target *t = work->site->target;
    struct sleep_store objects = sleep_store_make(work->store, object);
    return parts->is_sealed ? sealed_copy_write_file(t, object, parts->sha256, path, why)
                            : backup_parts_fetch(parts, object == 0 ? work->store : &objects.base,
                                                 NULL, path, &t->all->stopping, why);
}

/* Fetches the parts, and puts the collection in its place. */
static enum shoal_err recover(const struct run *r, struct restore_item *item,
                              const struct backups_work *work, uint64_t object,
                              const struct backup_parts *parts, struct errbuf *why)
{
    const struct backups_config *config = r->config;
    char path[DISK_PATH_MAX];
    struct warning warning = { .text = "" };
    note_if_plain(r, item, work->site->target, parts);
    enum shoal_err rc = snapshots_upload_path(config->snapshots, path, why);
    if (rc == SHOAL_OK) {
        rc = fetch_file(work, object, parts, path, why);
        if (rc == SHOAL_OK) {
            rc = snapshots_recover(
                config->snapshots, slice_from_str(item->name), SNAPSHOT_WHOLE, path,
                slice_from_str(parts->reuses || parts->is_sealed ? "" : parts->sha256),
                r->deadline_ns, &warning, why);
        }
        (void)config->disk->remove_file(config->disk->arg, path, NULL); /* A start does so too. */
    }
    if (warning.text[0] != '\0') {
        backup_report_note(r->plan->report, "`%s`: %s", item->name, warning.text);
    }
    item->outcome = rc == SHOAL_OK ? RESTORED_AWAKE : NOT_RESTORED;
    return rc;
}

/* Reads the parts that the restore has not come to, so that one repair covers all. */
static enum shoal_err note_damage(const struct run *r, struct backups_work *work,
                                  const struct backup_parts *parts)
{
    struct errbuf why = { 0 };
    const enum shoal_err rc = backup_parts_check(parts, work->store,
                                                 &r->plan->backups->targets.stopping, &why);
    if (rc != SHOAL_OK && rc != SHOAL_ECORRUPT) {
        log_warn("a damaged backup may have further bad parts", LOG_ERR(rc, &why));
    }
    work->checks.has_findings = true;
    return backup_checks_learn(&work->checks, 0, parts);
}

static enum shoal_err from_backup(const struct run *r, struct restore_item *item,
                                  struct errbuf *why)
{
    struct restore_source *source = item->backup_source;
    struct backup_store *store = source->work.store;
    const struct zone_set zones = zone_set_parse(slice_from_str(item->saved->zones));
    char object[BACKUP_OBJECT_NAME_MAX];
    SCOPED(backup_parts_release) struct backup_parts parts = { .list = NULL };
    if (gateway_check_zones(r->config->gateway, &zones, why) != SHOAL_OK) {
        return SHOAL_EDENIED; /* No byte of it is to come here. */
    }
    backup_object(source->backup, (size_t)(item->saved - source->backup->collections), object);
    const enum shoal_err loaded = backup_store_blame(
        store, object, backup_parts_load(store, object, &parts, why), why);
    const enum shoal_err rc = loaded == SHOAL_OK ? recover(r, item, &source->work, 0, &parts, why)
                                                 : loaded;
    TRY(rc == SHOAL_ECORRUPT ? note_damage(r, &source->work, &parts) : SHOAL_OK);
    return rc;
}

static enum shoal_err adopt(const struct run *r, const struct restore_item *item,
                            struct sleep_store *objects, struct errbuf *why)
{
    const struct sleep_copy *copy = item->copy;
    struct catalog_sleep sleep = { .object = copy->object, .points = copy->points };
    SCOPED(buf_release) struct buf text = buf_make(CATALOG_COMMAND_MAX);
    SCOPED(backup_parts_release) struct backup_parts parts = { .list = NULL };
    struct buf command = buf_make(CATALOG_COMMAND_MAX);
    uint64_t value = 0;
    memcpy(sleep.sha256, copy->sha256, sizeof(sleep.sha256));
    TRY(sleep_store_load(objects, copy->sha256, &parts, why));
    TRY(backup_parts_look(&parts, &objects->base, NULL, why));
    sleep.is_sealed = parts.is_sealed;
    if (parts.is_sealed && snapshots_check_sealing(r->config->snapshots, why) != SHOAL_OK) {
        return SHOAL_EPROTO;
    }
    TRY(sleep_store_read_description(objects, &text, why));
    note_if_plain(r, item, item->copy_source->work.site->target, &parts);
    (void)catalog_command_adopt(&command, buf_slice(&text), &sleep);
    return directory_propose_printed(r->config->directory, &command, r->deadline_ns, &value, why);
}

/* A collection that is there is replaced as by any restore, which keeps its zones. So it wakes. */
static enum shoal_err from_copy(const struct run *r, struct restore_item *item, bool may_adopt,
                                struct errbuf *why)
{
    const struct sleep_copy *copy = item->copy;
    struct sleep_store objects = sleep_store_make(item->copy_source->work.store, copy->object);
    SCOPED(backup_parts_release) struct backup_parts parts = { .list = NULL };
    SCOPED(catalog_map_unref) struct catalog_map *m = directory_map(r->config->directory);
    const struct catalog_collection *c = catalog_map_find(m, slice_from_str(item->name));
    TRY(c == NULL ? SHOAL_OK : gateway_check_zones(r->config->gateway, &c->zones, why));
    /* Adopting reads no part, so it would not notice the damage that is recorded, nor obey what has
     * happened since. */
    if (c == NULL && may_adopt &&
        !snapshots_must_obey(&r->plan->protections, slice_from_str(item->name),
                             copy->slept_ms * 1000) &&
        !backup_checks_have_lost(&item->copy_source->work.checks, copy->object)) {
        const enum shoal_err rc = adopt(r, item, &objects, why);
        item->outcome = rc == SHOAL_OK ? RESTORED_ASLEEP : NOT_RESTORED;
        /* The snapshot itself needs no description, and no catalog that can adopt. */
        if (rc != SHOAL_ECORRUPT && rc != SHOAL_EPROTO) {
            return rc;
        }
    }
    TRY(sleep_store_load(&objects, copy->sha256, &parts, why));
    if (c == NULL || !catalog_is_asleep(c) || !sleep_sync_is_held(m, copy)) {
        return recover(r, item, &item->copy_source->work, copy->object, &parts, why);
    }
    TRY(backup_parts_check(&parts, &objects.base, &r->plan->backups->targets.stopping, why));
    item->outcome = RESTORED_ASLEEP;
    return SHOAL_OK;
}

/* Returns SHOAL_OK if the restore goes on. */
static enum shoal_err note_failure(struct run *r, const struct restore_item *item,
                                   enum shoal_err rc, const struct errbuf *cause)
{
    (item->copy != NULL ? item->copy_source : item->backup_source)->is_short = true;
    if (rc == SHOAL_EDENIED && r->plan->request->collection.len == 0) {
        name_list_add(&r->denied, item->name);
        return SHOAL_OK;
    }
    const bool is_its_own = rc == SHOAL_ECORRUPT || rc == SHOAL_EINVAL || rc == SHOAL_ECONFLICT ||
                            rc == SHOAL_EEXISTS;
    if (r->failed.count == 0 || !is_its_own) {
        (void)err_set(&r->failure, rc, "collection %s: %s", item->name, err_why(cause, rc));
    }
    name_list_add(&r->failed, item->name);
    return is_its_own ? SHOAL_OK : rc;
}

/* --- the snapshots of one store --------------------------------------------------------------- */

/* Adds this cluster's entries before it depends on their snapshots. */
static enum shoal_err claim(const struct run *r, struct restore_source *source,
                            struct sleep_index *index, struct errbuf *why)
{
    struct backup_store *store = backup_target_store(source->work.site->target, CHANNEL_SLEEP);
    const struct backup_owner *owner = &source->work.owner;
    enum shoal_err rc = sleep_index_load(store, r->plan->arena, index, why);
    for (size_t i = 0; i < r->plan->items_len && rc == SHOAL_OK; i++) {
        struct restore_item *item = &r->plan->items[i];
        if (item->copy_source == source &&
            sleep_index_find(index, owner->cluster, item->copy->object) == NULL) {
            struct sleep_copy own = *item->copy;
            own.cluster = owner->cluster;
            own.state = COPY_ASLEEP;
            own.is_detached = !owner->is_owner;
            item->is_newly_claimed = true;
            rc = sleep_index_add(index, own);
        }
    }
    return rc != SHOAL_OK ? rc : sleep_index_save(index, store, why);
}

static void settle_claim(const struct run *r, const struct restore_item *item,
                         struct sleep_copy *own)
{
    struct catalog_map *m = directory_map(r->config->directory);
    const struct catalog_collection *c = catalog_map_find(m, slice_from_str(item->name));
    if (sleep_sync_is_held(m, own)) {
        own->state = COPY_ASLEEP;
    } else if (item->outcome != NOT_RESTORED && c != NULL) {
        own->state = COPY_WOKEN;
        own->epoch = m->epoch;
        own->first_shard = c->shards[0].id;
    } else if (item->is_newly_claimed) {
        own->state = COPY_REMOVING;
    }
    catalog_map_unref(m);
}

/* The aliases that it had when it slept take the place of those in the backup. */
static enum shoal_err offer_aliases(const struct restore_item *item)
{
    struct catalog_map *saved = item->copy_source->saved;
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct json_value v;
    struct slice alias;
    TRY(json_parse(slice_from_str(item->copy->aliases), &doc, NULL));
    catalog_aliases_drop(saved, slice_from_str(item->name));
    for (struct json_iter it = json_iter(json_root(doc)); json_next(&it, NULL, &v);) {
        if (json_string(v, &alias)) {
            TRY(catalog_aliases_set(saved, alias, slice_from_str(item->name)));
        }
    }
    return SHOAL_OK;
}

static enum shoal_err restore_copy(struct run *r, struct restore_item *item, bool may_adopt)
{
    struct errbuf cause = { 0 };
    enum shoal_err rc = from_copy(r, item, may_adopt, &cause);
    if (rc == SHOAL_ECORRUPT) {
        (void)backup_target_suspect(item->copy_source->work.site->target, item->copy->object);
    }
    if (rc == SHOAL_ECORRUPT && item->saved != NULL) {
        name_list_add(&r->damaged, item->name);
        item->copy = NULL;
        return SHOAL_OK;
    }
    rc = rc != SHOAL_OK ? rc : offer_aliases(item);
    return rc == SHOAL_OK ? rc : note_failure(r, item, rc, &cause);
}

/* The caller has the store's turn of sleep. Without the right to write, collections come awake. */
static enum shoal_err restore_copies(struct run *r, struct restore_source *source)
{
    struct backup_target *t = source->work.site->target;
    struct sleep_index index;
    struct errbuf why = { 0 };
    const enum shoal_err claimed = claim(r, source, &index, &why);
    atomic_store(&t->has_entries, true);
    const bool may_adopt = claimed == SHOAL_OK && r->config->takes_sleepers;
    enum shoal_err rc = SHOAL_OK;
    for (size_t i = 0; i < r->plan->items_len; i++) {
        struct restore_item *item = &r->plan->items[i];
        if (item->copy_source != source) {
            continue;
        }
        const uint64_t object = item->copy->object;
        rc = rc != SHOAL_OK ? rc : restore_copy(r, item, may_adopt);
        if (claimed == SHOAL_OK) {
            settle_claim(r, item, sleep_index_find(&index, source->work.owner.cluster, object));
        }
    }
    const enum shoal_err saved =
        claimed != SHOAL_OK ? claimed
                            : sleep_index_save(&index, backup_target_store(t, CHANNEL_SLEEP), &why);
    if (saved != SHOAL_OK) {
        backup_report_note(r->plan->report, "the list of sleeping collections was not written: %s",
                           err_why(&why, saved));
    }
    return rc;
}

static enum shoal_err restore_copies_in_turn(struct run *r, struct restore_source *source)
{
    struct backup_target *t = source->work.site->target;
    size_t first = 0;
    while (first < r->plan->items_len && r->plan->items[first].copy_source != source) {
        first++;
    }
    if (first == r->plan->items_len) {
        return SHOAL_OK;
    }
    struct errbuf why = { 0 };
    enum shoal_err rc = backup_target_begin(t, CHANNEL_SLEEP, r->deadline_ns, &why);
    if (rc != SHOAL_OK) {
        return err_set(&r->failure, rc, "%s", err_why(&why, rc));
    }
    rc = restore_copies(r, source);
    backup_target_end(t, CHANNEL_SLEEP);
    return rc;
}

/* --- all of it -------------------------------------------------------------------------------- */

/* What slept goes back to sleep at once, so that the disks need no room for all of it. Returns
 * false if the item should sleep and does not. */
static bool put_back_to_sleep(const struct run *r, struct restore_item *item)
{
    const struct slice name = slice_from_str(item->name);
    const bool slept = item->copy != NULL ? item->copy->state != COPY_WOKEN
                                          : item->saved->object != 0;
    struct errbuf why = { 0 };
    if (item->outcome != RESTORED_AWAKE || !slept || !r->config->takes_sleepers ||
        r->plan->request->collection.len > 0) {
        return true;
    }
    if (snapshots_await_replicas(r->config->snapshots, &name, 1, r->deadline_ns) != 0) {
        return false;
    }
    const enum shoal_err rc = backups_put_to_sleep(r->plan->backups, name, r->deadline_ns, &why);
    if (rc != SHOAL_OK) {
        log_info("a restored collection is still awake", LOG_STR("collection", item->name),
                 LOG_ERR(rc, &why));
        return false;
    }
    item->outcome = RESTORED_ASLEEP;
    return true;
}

static void add_with_time(struct name_list *list, const char *name, uint64_t ms)
{
    char time[JSON_TIME_MAX];
    char text[CATALOG_NAME_MAX + JSON_TIME_MAX + 4];
    json_print_time(ms / 1000, time);
    (void)snprintf(text, sizeof(text), "%s (%s)", name, time);
    name_list_add(list, text);
}

static void report_items(const struct run *r)
{
    struct backup_report *report = r->plan->report;
    struct name_list asleep = { .count = 0 };
    struct name_list woken = { .count = 0 };
    struct name_list older = { .count = 0 };
    for (size_t i = 0; i < r->plan->items_len; i++) {
        const struct restore_item *item = &r->plan->items[i];
        const struct slice name = slice_from_str(item->name);
        if (item->outcome == NOT_RESTORED) {
            continue;
        }
        report->collections[report->collections_len++] = name;
        if (item->outcome == RESTORED_ASLEEP) {
            report->asleep[report->asleep_len++] = name;
            name_list_add(&asleep, item->name);
        }
        if (item->copy != NULL && item->copy->state == COPY_WOKEN) {
            add_with_time(&woken, item->name, item->copy->slept_ms);
        } else if (item->copy == NULL && backup_find_gap(item->backup_source->backup, name)) {
            add_with_time(&older, item->name, item->saved->saved_ms);
        }
    }
    backup_report_names(report, "these sleep in the store until they are used", &asleep);
    backup_report_names(report, "these had woken, and are as they last fell asleep", &woken);
    backup_report_names(report, "the backup could not save these, and had earlier copies", &older);
    backup_report_names(
        report, "these are from the backup, as the snapshots in which they slept are damaged",
        &r->damaged);
    backup_report_names(report, "these were NOT restored; restore them at a gateway in their zones",
                        &r->denied);
}

/* Tells whether a snapshot that was not restored may have what the restored collection lacks. */
static bool is_left_behind(const struct restore_source *source, const struct sleep_copy *copy,
                           const struct restore_item *item)
{
    if (copy->cluster == source->work.owner.cluster || copy->state == COPY_REMOVING ||
        copy->state == COPY_STRAY) {
        return copy->state == COPY_STRAY;
    }
    if (item == NULL || item->copy != NULL) {
        return item == NULL || copy->slept_ms > item->copy->slept_ms;
    }
    /* One that slept until the end is the later one if the clocks have erred. */
    return copy->slept_ms > item->saved->saved_ms ||
           (copy->state == COPY_ASLEEP && copy->cluster == item->backup_source->backup->cluster);
}

/* The delete is advised only if this cluster has all that it would remove. */
static void report_predecessor(const struct restore_plan *plan, const struct restore_source *source,
                               uint64_t predecessor)
{
    struct name_list only_there = { .count = 0 };
    for (size_t i = 0; i < source->sleepers.len; i++) {
        const struct sleep_copy *copy = &source->sleepers.list[i];
        if (copy->cluster != predecessor ||
            sleep_index_find(&source->sleepers, source->work.owner.cluster, copy->object) != NULL) {
            continue;
        }
        const struct restore_item *item = find_item(plan, copy->name);
        if (is_left_behind(source, copy,
                           item != NULL && item->outcome != NOT_RESTORED ? item : NULL)) {
            name_list_add(&only_there, copy->name);
        }
    }
    backup_report_names(plan->report,
                        "the store keeps the snapshots of the cluster that they came from, and may "
                        "have the only copies of these",
                        &only_there);
    if (only_there.count == 0) {
        backup_report_note(
            plan->report,
            "the store also keeps the snapshots for the cluster that they came from. "
            "If that is gone for good, run `shoal snapshot delete " SLEEP_COPY_PREFIX "%016" PRIx64
            "`",
            predecessor);
    }
}

/* Names what a store has or knows of, and the restore has not brought. */
static void report_rest(const struct run *r, const struct restore_source *source)
{
    const struct restore_plan *plan = r->plan;
    struct name_list missing = { .count = 0 };
    struct name_list left = { .count = 0 };
    uint64_t predecessor = 0;
    for (size_t i = 0; source->backup != NULL && i < source->backup->gaps_len; i++) {
        const char *name = source->backup->gaps[i].name;
        if (is_asked_for(plan, name) && find_item(plan, name) == NULL) {
            name_list_add(&missing, name);
        }
    }
    for (size_t i = 0; i < source->sleepers.len; i++) {
        const struct sleep_copy *copy = &source->sleepers.list[i];
        const struct restore_item *item = find_item(plan, copy->name);
        const bool is_own = copy->cluster == source->work.owner.cluster;
        if (item != NULL && item->copy != NULL && item->copy->object == copy->object) {
            predecessor = is_own ? predecessor : copy->cluster;
        } else if (is_asked_for(plan, copy->name) && !backups_names_a_copy(plan->request->name) &&
                   is_left_behind(source, copy, item)) {
            name_list_add(&left, copy->name);
        }
    }
    backup_report_names(plan->report, "these were NOT restored, as the backup could not save them",
                        &missing);
    backup_report_names(plan->report,
                        "the store has other snapshots of these, which were NOT restored; `shoal "
                        "snapshot list` has the names by which to restore them",
                        &left);
    if (predecessor != 0) {
        report_predecessor(plan, source, predecessor);
    }
}

enum shoal_err restore_plan_run(struct restore_plan *plan, struct errbuf *why)
{
    struct run r = { .plan = plan,
                     .config = &plan->backups->config,
                     .deadline_ns = plan->request->deadline_ns };
    struct name_list awake = { .count = 0 };
    enum shoal_err rc = SHOAL_OK;
    for (size_t i = 0; i < plan->sources_len && rc == SHOAL_OK; i++) {
        rc = restore_copies_in_turn(&r, &plan->sources[i]);
    }
    for (size_t i = 0; i < plan->items_len && rc == SHOAL_OK; i++) {
        struct restore_item *item = &plan->items[i];
        struct errbuf cause = { 0 };
        rc = item->copy != NULL ? SHOAL_OK : from_backup(&r, item, &cause);
        rc = rc == SHOAL_OK ? rc : note_failure(&r, item, rc, &cause);
        (void)put_back_to_sleep(&r, item);
    }
    /* A store refuses new sleepers while it lacks the others, which are restored by now. */
    for (size_t i = 0; i < plan->items_len; i++) {
        if (!put_back_to_sleep(&r, &plan->items[i])) {
            name_list_add(&awake, plan->items[i].name);
        }
    }
    report_items(&r);
    backup_report_names(plan->report, "these slept, and could not be put to sleep again", &awake);
    for (size_t i = 0; i < plan->sources_len; i++) {
        report_rest(&r, &plan->sources[i]);
    }
    if (r.failure.code == SHOAL_OK) {
        return SHOAL_OK;
    }
    if (plan->items_len == 1) {
        return err_pass(why, &r.failure);
    }
    return err_set(why, r.failure.code, "%zu of %zu collections are restored, but not %.160s; %s",
                   plan->report->collections_len, plan->items_len,
                   r.failed.count > 0 ? r.failed.text : "the rest", r.failure.text);
}
