#include "base/json/json.h"
#include "base/log.h"
#include "base/mem.h"
#include "server/catalog/catalog_zones.h"
#include "server/catalog/refusals.h"
#include "server/catalog/settings_access.h"
#include "server/collection/collection_change.h"
#include "server/collection/collection_indexes.h"
#include "server/collection/resolve.h"
#include "server/gateway/gateway_fence.h"
#include "server/snapshot/archive.h"
#include "server/snapshot/snapshots_private.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#define SCRATCH_BYTES_MAX (16u << 20)

struct recovering {
    struct snapshots *s;
    struct slice name;
    size_t shard; /* its number, or SNAPSHOT_WHOLE */
    uint64_t deadline_ns;
    struct archive *archive;
    const struct sealed_image *image; /* takes the place of the archive; may be NULL */
    const struct archive_collection *from;
    uint64_t replaces;   /* that shard, or the first of the collection with the name; 0: none */
    uint64_t made;       /* the first of the new shards */
    bool wakes;          /* `replaces` sleeps, and nothing else may be replaced */
    bool has_stamps;     /* The passages may have copies of rules (source_rules.h). */
    struct buf settings; /* if they differ from those in the file */
    struct snapshots_pending pending;
    const char *keys[COLLECTION_SHARDS_MAX]; /* of the shards */
    uint32_t slots_ends[COLLECTION_SHARDS_MAX];
    uint64_t others[CATALOG_NODES_MAX]; /* the nodes without a replica of the one shard */
    size_t others_len;
    struct query_context ctx; /* of the questions about that shard's payload indexes */
    struct collection_indexes indexes;
    struct obeying *obeying; /* NULL for a collection that wakes: each change has woken it. */
};

/* --- the catalog's steps ---------------------------------------------------------------------- */

static enum shoal_err propose(struct snapshots *s, enum shoal_err printed, struct buf *command,
                              uint64_t deadline_ns, uint64_t *value, struct errbuf *why)
{
    if (printed != SHOAL_OK) {
        return err_set(why, printed, "the collection's parameters are too large");
    }
    return directory_propose(s->config.directory, buf_slice(command), deadline_ns, value, why);
}

/* One shard is made on a node that has it now, if such a one can take it. */
static enum shoal_err place(struct recovering *r, struct slice command, struct errbuf *why)
{
    if (r->shard == SNAPSHOT_WHOLE) {
        return gateway_place(r->s->config.gateway, command, r->deadline_ns, &r->made, why);
    }
    struct buf placed;
    buf_init(&placed, SNAPSHOTS_COMMAND_MAX);
    (void)catalog_command_avoid(command, r->others, r->others_len, &placed);
    return directory_propose_printed(r->s->config.directory, &placed, r->deadline_ns, &r->made,
                                     why);
}

static enum shoal_err step_prepare(struct recovering *r, struct catalog_create *create,
                                   struct errbuf *why)
{
    struct buf command;
    create->name = slice_from_str(r->pending.name);
    buf_init(&command, SNAPSHOTS_COMMAND_MAX);
    const enum shoal_err printed = catalog_command_prepare(&command, create);
    const enum shoal_err rc = printed != SHOAL_OK
                                  ? err_set(why, printed,
                                            "the collection's parameters are too large")
                                  : place(r, buf_slice(&command), why);
    buf_release(&command);
    return rc;
}

/* The collection's payload indexes are read first, since all its shards may go at once. */
static enum shoal_err step_install_shard(struct recovering *r, struct errbuf *why)
{
    struct collection *c = NULL;
    TRY(gateway_collection(r->s->config.gateway, r->name, &c, why));
    collection_indexes_read(c, r->replaces, &r->ctx, &r->indexes);
    collection_unref(c);
    struct buf command;
    uint64_t first = 0;
    buf_init(&command, SNAPSHOTS_COMMAND_MAX);
    const struct slice pending = slice_from_str(r->pending.name);
    (void)catalog_command_install_shard(&command, pending, r->name, r->replaces);
    enum shoal_err rc = directory_propose_printed(r->s->config.directory, &command, r->deadline_ns,
                                                  &first, why);
    struct catalog_map *m = directory_map(r->s->config.directory);
    if (rc == SHOAL_ENOTFOUND && catalog_map_pending(m, pending) != NULL) {
        rc = err_set(why, SHOAL_ECONFLICT,
                     "shard %zu was replaced or deleted meanwhile; nothing is restored", r->shard);
    }
    catalog_map_unref(m);
    return rc;
}

static enum shoal_err step_install(struct recovering *r, struct errbuf *why)
{
    struct buf command;
    uint64_t first = 0;
    buf_init(&command, SNAPSHOTS_COMMAND_MAX);
    const struct slice pending = slice_from_str(r->pending.name);
    enum shoal_err rc = catalog_command_install(&command, pending, r->name, r->replaces);
    rc = rc == SHOAL_OK && r->wakes /* It places the other replicas too. */
             ? gateway_place(r->s->config.gateway, buf_slice(&command), r->deadline_ns, &first, why)
             : propose(r->s, rc, &command, r->deadline_ns, &first, why);
    buf_release(&command);
    return rc;
}

/* --- what the file says ----------------------------------------------------------------------- */

static enum shoal_err choose(struct recovering *r, struct errbuf *why)
{
    size_t len = 0;
    const struct archive_collection *list = archive_collections(r->archive, &len);
    for (size_t i = 0; i < len; i++) {
        if (len == 1 || slice_is(r->name, list[i].name)) {
            r->from = &list[i];
            return SHOAL_OK;
        }
    }
    return err_set(why, SHOAL_EINVAL, "the snapshot has no collection of that name");
}

static enum shoal_err verify(struct recovering *r, const char *path, struct slice sha256,
                             struct errbuf *why)
{
    char sum[DIGEST_HEX_LEN + 1];
    TRY(archive_verify(r->archive, &r->s->stop, sum, why));
    if (sha256.len > 0 &&
        (sha256.len != DIGEST_HEX_LEN || strncasecmp(sha256.data, sum, DIGEST_HEX_LEN) != 0)) {
        return err_set(why, SHOAL_EINVAL, "the snapshot's checksum is %s, not the one given", sum);
    }
    if (strncmp(path, r->s->tmp, strlen(r->s->tmp)) != 0) { /* A temporary file is never listed. */
        snapshots__note_sum(r->s, path, sum);
    }
    return SHOAL_OK;
}

static enum shoal_err read_create(struct recovering *r, struct catalog_create *out,
                                  struct errbuf *why)
{
    const struct slice text = slice_from_str(r->from->settings);
    struct collection_settings settings;
    SCOPED(arena_release) struct arena arena = arena_make(SETTINGS_ARENA_MAX);
    TRY(settings_parse(text, &arena, &settings, why));
    TRY(settings_resolve(&settings, out, NULL, why));
    TRY(collection_number_spaces(&r->from->schema, out, why));
    out->settings = text;
    out->shards_len = r->from->shards_len;
    for (size_t i = 0; i < r->from->shards_len; i++) {
        r->keys[i] = r->from->shards[i].key;
        r->slots_ends[i] = r->from->shards[i].slots_end;
    }
    out->keys = r->keys;
    out->slots_ends = r->slots_ends;
    return SHOAL_OK;
}

/* Releases before 0.7.0 saved collections that `init_from` was still filling. Such a snapshot may
 * be all that is left of the data, so it opens, but not in the place of a complete collection. */
static enum shoal_err check_copied(const struct recovering *r, const struct catalog_collection *old,
                                   struct errbuf *why)
{
    struct collection_settings saved;
    struct collection_settings now;
    SCOPED(arena_release) struct arena arena = arena_make(SETTINGS_ARENA_MAX);
    TRY(settings_parse(slice_from_str(r->from->settings), &arena, &saved, why));
    if (saved.copier == 0 || old == NULL) {
        return SHOAL_OK;
    }
    TRY(settings_parse(slice_from_str(old->settings), &arena, &now, why));
    return now.copier != 0 ? SHOAL_OK
                           : err_set(why, SHOAL_ECONFLICT,
                                     "the snapshot was taken before init_from had copied all "
                                     "points, so it replaces no complete collection; restore a "
                                     "later one, or delete this collection first");
}

/* Puts the members that the log has for either name of the collection below those of *object. */
static enum shoal_err add_logged(const struct recovering *r, enum protection_kind kind,
                                 struct slice *object, struct arena *arena)
{
    struct slice all;
    struct slice own;
    TRY(snapshots__obey_members(r->obeying, kind, slice_from_str(r->from->name), arena, &all));
    TRY(snapshots__obey_members(r->obeying, kind, r->name, arena, &own));
    TRY(settings_access_patch(&all, own, arena));
    TRY(settings_access_patch(&all, *object, arena));
    *object = all;
    return SHOAL_OK;
}

/* A restore never lifts local_only, rules or marks from the collection that it replaces, which may
 * be NULL, nor those that were logged since the snapshot. */
static enum shoal_err keep_protection(struct recovering *r, const struct catalog_collection *old,
                                      struct catalog_create *create, struct errbuf *why)
{
    struct collection_settings now = { .local_only = false };
    struct collection_settings s;
    SCOPED(arena_release) struct arena arena = arena_make(SETTINGS_ARENA_MAX);
    TRY(old == NULL ? SHOAL_OK : settings_parse(slice_from_str(old->settings), &arena, &now, why));
    TRY(add_logged(r, PROTECT_RULES, &now.access.rules, &arena));
    TRY(add_logged(r, PROTECT_MARKS, &now.access.marks, &arena));
    if (!now.local_only && now.access.rules.len + now.access.marks.len == 0) {
        return SHOAL_OK;
    }
    TRY(settings_parse(create->settings, &arena, &s, why));
    if (now.local_only) {
        s.local_only = true;
        TRY(json_record_add(&s, offsetof(struct collection_settings, local_only), &arena));
    }
    const size_t stamps_len = s.access.stamps.len;
    TRY(settings_access_keep(&s, &now, &arena));
    r->has_stamps = s.access.stamps.len != stamps_len;
    TRY(settings_print(&s, &r->settings));
    create->settings = buf_slice(&r->settings);
    return SHOAL_OK;
}

/* The restored collection may go only where both the file and the one that it replaces allow. */
static enum shoal_err keep_zones(struct recovering *r, const struct catalog_map *m,
                                 const struct catalog_collection *old,
                                 struct catalog_create *create, struct errbuf *why)
{
    struct collection_settings s;
    SCOPED(arena_release) struct arena arena = arena_make(SETTINGS_ARENA_MAX);
    TRY(settings_parse(create->settings, &arena, &s, why));
    const struct zone_set saved = zone_set_parse(s.zones);
    const struct zone_set both = zone_set_intersect(old == NULL ? NULL : &old->zones, &saved);
    if (both.is_limited && both.list[0] == '\0') {
        return err_set(
            why, SHOAL_EINVAL,
            "the snapshot must stay in the zones [%s], and this collection has none of them",
            saved.list);
    }
    TRY(catalog_zones_check_nodes(m, &both, why));
    TRY(gateway_check_zones(r->s->config.gateway, &both, why));
    if (both.is_limited) {
        buf_reset(&r->settings); /* What was parsed from it lies in the arena. */
        TRY(settings_set_zones(&s, both.list, &arena));
        TRY(settings_print(&s, &r->settings));
        create->settings = buf_slice(&r->settings);
    }
    return SHOAL_OK;
}

/* Whoever asks for a collection's vectors goes on asking for the same ones. */
static enum shoal_err check_present(struct recovering *r, const struct catalog_map *m,
                                    struct catalog_create *create, struct errbuf *why)
{
    const struct catalog_collection *old = catalog_map_find(m, r->name);
    enum shoal_err rc = SHOAL_OK;
    if (old != NULL) {
        r->replaces = old->shards[0].id;
        rc = schema_fits(&old->schema, &create->schema)
                 ? SHOAL_OK
                 : err_set(why, SHOAL_EINVAL,
                           "the snapshot is of a collection with other vectors than this one; "
                           "delete this one first, or recover it under another name");
    } else if (catalog_map_resolve(m, r->name) != NULL) {
        rc = err_set(why, SHOAL_ECONFLICT,
                     "an alias has the collection's name now; delete or rename the alias first");
    }
    rc = rc == SHOAL_OK ? keep_protection(r, old, create, why) : rc;
    return rc == SHOAL_OK ? keep_zones(r, m, old, create, why) : rc;
}

static enum shoal_err plan_collection(struct recovering *r, const struct catalog_map *m,
                                      struct catalog_create *create, struct errbuf *why)
{
    if (r->from->shards[0].is_alone) {
        return err_set(why, SHOAL_EINVAL,
                       "the snapshot has only one of the shards of `%s`; restore it as that shard",
                       r->from->name);
    }
    TRY_PREFIX(read_create(r, create, why), why, "the snapshot's collection");
    TRY(r->wakes ? SHOAL_OK : check_copied(r, catalog_map_find(m, r->name), why));
    create->wakes = r->wakes;
    return r->wakes ? SHOAL_OK : check_present(r, m, create, why);
}

/* The shard is made with the collection's present settings, and not with those of the file. */
static enum shoal_err plan_shard(struct recovering *r, const struct catalog_map *m,
                                 struct catalog_create *create, struct errbuf *why)
{
    const struct catalog_collection *c = catalog_map_find(m, r->name);
    if (c == NULL) {
        return refuse_no_collection(why, r->name);
    }
    TRY(snapshots__check_shard(r->from, c, r->shard, why));
    TRY(check_copied(r, c, why));
    TRY(gateway_check_zones(r->s->config.gateway, &c->zones, why));
    const struct catalog_shard *old = &c->shards[r->shard];
    r->replaces = old->id;
    bool answers[CATALOG_NODES_MAX];
    bool has_holder = false;
    gateway_hear_nodes(r->s->config.gateway, m, answers);
    for (size_t i = 0; i < m->nodes_len; i++) {
        has_holder = has_holder || (answers[i] && catalog_shard_on(old, m->nodes[i].id) != NULL);
    }
    for (size_t i = 0; i < m->nodes_len; i++) {
        if (!answers[i] || (has_holder && catalog_shard_on(old, m->nodes[i].id) == NULL)) {
            r->others[r->others_len++] = m->nodes[i].id;
        }
    }
    *create = (struct catalog_create){ .schema = c->schema,
                                       .options = c->options,
                                       .shards_len = 1,
                                       .settings = slice_from_str(c->settings) };
    return SHOAL_OK;
}

/* Returns when the restored shard answers. Other shards may still be lost. */
static enum shoal_err finish_shard(const struct recovering *r, struct warning *warning,
                                   struct errbuf *why)
{
    struct collection *c = NULL;
    enum shoal_err rc = gateway_collection(r->s->config.gateway, r->name, &c, why);
    if (rc == SHOAL_OK) {
        rc = collection_indexes_give(c, r->made, &r->indexes, &r->ctx, warning, why);
        collection_unref(c);
    }
    return rc == SHOAL_OK
               ? rc
               : err_prefix(why, rc, "the shard is restored, but may have other payload indexes");
}

/* --- shards ----------------------------------------------------------------------------------- */

struct shard_source {
    const struct archive *archive;
    const struct archive_shard *shard;
};

static enum shoal_err read_member(void *arg, size_t member, uint64_t offset, void *buf, size_t len,
                                  struct errbuf *why)
{
    const struct shard_source *s = arg;
    return archive_read(s->archive, s->shard->offsets[member] + offset, buf, len, why);
}

static enum shoal_err send_shard(const struct recovering *r, struct shard_files *f, size_t i,
                                 uint64_t id, struct errbuf *why)
{
    if (r->image != NULL) {
        const struct sealed_source sealed = { r->image->head->shards[i].head, r->image->place };
        f->key = r->image->key;
        return shard_files_unseal(f, id, &sealed, why);
    }
    struct shard_source from = { .archive = r->archive, .shard = &r->from->shards[i] };
    const struct snapshot_source source = { .read = read_member,
                                            .arg = &from,
                                            .members = from.shard->members,
                                            .members_len = from.shard->members_len };
    return shard_files_restore(f, id, &source, why);
}

static enum shoal_err restore_shard(struct recovering *r, const struct catalog_map *m, size_t i,
                                    const struct catalog_shard *shard, struct errbuf *why)
{
    struct shard_files f;
    TRY(snapshots__files(r->s, m, shard->replicas[0].node, r->deadline_ns, &f, why));
    const enum shoal_err rc = send_shard(r, &f, i, shard->id, why);
    snapshots__files_release(&f);
    return rc;
}

static enum shoal_err restore_shards(struct recovering *r, struct errbuf *why)
{
    SCOPED(catalog_map_unref) struct catalog_map *m = directory_map(r->s->config.directory);
    const struct catalog_collection *c = catalog_map_pending(m, slice_from_str(r->pending.name));
    if (c == NULL) {
        return err_set(why, SHOAL_ECANCELED, "this restore was given up meanwhile");
    }
    assert(c->shards_len == r->from->shards_len);
    for (size_t i = 0; i < c->shards_len; i++) {
        TRY(atomic_load(&r->s->stop) ? err_set(why, SHOAL_ECANCELED, "the server is stopping")
                                     : restore_shard(r, m, i, &c->shards[i], why));
    }
    return SHOAL_OK;
}

/* --- all of it -------------------------------------------------------------------------------- */

/* The new collection has its settings from the start, so it would lift later protection. */
static enum shoal_err check_plan(const struct recovering *r, struct slice settings,
                                 struct errbuf *why)
{
    struct recovering again = { .s = r->s,
                                .name = r->name,
                                .from = r->from,
                                .settings = buf_make(SETTINGS_TEXT_MAX),
                                .obeying = r->obeying };
    struct catalog_create create = { .shards_len = 0 };
    TRY(directory_confirm(r->s->config.directory, r->deadline_ns, why));
    SCOPED(catalog_map_unref) struct catalog_map *m = directory_map(r->s->config.directory);
    enum shoal_err rc = plan_collection(&again, m, &create, why);
    if (rc == SHOAL_OK && !slice_equal(create.settings, settings)) {
        rc = err_set(why, SHOAL_ECONFLICT,
                     "the collection's protection has changed meanwhile; nothing is restored");
    }
    buf_release(&again.settings);
    return rc;
}

static enum shoal_err install(struct recovering *r, struct slice settings, struct errbuf *why)
{
    enum shoal_err rc = restore_shards(r, why);
    if (rc == SHOAL_OK && !r->wakes) {
        snapshots__obey_present(r->obeying);
        r->obeying->seal.first_shard = r->made;
        r->obeying->seal.shards_len = r->from->shards_len;
        rc = snapshots__seal(r->obeying, r->pending.name, why);
    }
    if (rc == SHOAL_OK && r->shard == SNAPSHOT_WHOLE && !r->wakes) {
        rc = check_plan(r, settings, why);
    }
    if (rc != SHOAL_OK) {
        goto give_up;
    }
    rc = r->shard == SNAPSHOT_WHOLE ? step_install(r, why) : step_install_shard(r, why);
    if (rc == SHOAL_OK && !r->wakes) {
        TRY_PREFIX(
            snapshots__obey(r->obeying, r->pending.name, why), why,
            "it is restored, and will be served when later erasures and readers are applied");
    }
    if (rc == SHOAL_OK || rc == SHOAL_ETIMEOUT || rc == SHOAL_EUNAVAILABLE) {
        return rc; /* A step without an answer may still come to pass, before the cleaner does. */
    }
give_up:
    snapshots__abandon(r->s, slice_from_str(r->pending.name));
    return rc;
}

static enum shoal_err carry_out(struct recovering *r, struct catalog_create *create,
                                struct errbuf *why)
{
    snapshots__pending_begin(r->s, &r->pending);
    enum shoal_err rc = step_prepare(r, create, why);
    rc = rc == SHOAL_OK ? install(r, create->settings, why) : rc;
    snapshots__pending_end(r->s, &r->pending);
    return rc;
}

static enum shoal_err recover(struct recovering *r, const char *path, struct slice sha256,
                              struct warning *warning, struct errbuf *why)
{
    struct catalog_create create = { .shards_len = 0 };
    SCOPED(archive_close) struct archive *archive = NULL;
    TRY(archive_open(path, &archive, why));
    r->archive = archive;
    TRY(choose(r, why));
    if (!r->wakes) {
        r->obeying->seal = (struct seal){ .taken_us = archive_origin(archive).taken_us,
                                          .cluster = archive_origin(archive).cluster,
                                          .saved_name = slice_from_str(r->from->name) };
        TRY(snapshots__obey_begin(r->obeying, warning, why));
        if (snapshots_is_erased_store(&r->obeying->logged, r->from->name, 0)) {
            return err_set(why, SHOAL_ECONFLICT,
                           "the snapshot is of a vector store whose tenant was erased since");
        }
    }
    /* `create` may point into the map. */
    SCOPED(catalog_map_unref) struct catalog_map *m = directory_map(r->s->config.directory);
    TRY(r->shard == SNAPSHOT_WHOLE ? plan_collection(r, m, &create, why)
                                   : plan_shard(r, m, &create, why));
    TRY(verify(r, path, sha256, why));
    return carry_out(r, &create, why);
}

static struct recovering begin_waking(struct snapshots *s, const struct catalog_collection *asleep,
                                      uint64_t deadline_ns)
{
    return (struct recovering){ .s = s,
                                .name = slice_from_str(asleep->name),
                                .shard = SNAPSHOT_WHOLE,
                                .deadline_ns = deadline_ns,
                                .replaces = asleep->shards[0].id,
                                .wakes = true };
}

enum shoal_err snapshots_wake(struct snapshots *s, const struct catalog_collection *asleep,
                              const char *path, uint64_t deadline_ns, struct errbuf *why)
{
    struct recovering r = begin_waking(s, asleep, deadline_ns);
    return recover(&r, path, slice_from_str(asleep->sleep.sha256), NULL, why);
}

enum shoal_err snapshots_wake_sealed(struct snapshots *s, const struct catalog_collection *asleep,
                                     const struct sealed_image *image, uint64_t deadline_ns,
                                     struct errbuf *why)
{
    const struct collection_head *head = image->head;
    struct archive_shard shards[COLLECTION_SHARDS_MAX];
    struct catalog_create create = { .shards_len = 0 };
    for (size_t i = 0; i < head->shards_len; i++) {
        shards[i] = (struct archive_shard){ .key = head->shards[i].key,
                                            .slots_end = head->shards[i].slots_end };
    }
    const struct archive_collection from = { .name = asleep->name,
                                             .settings = asleep->settings,
                                             .schema = head->schema,
                                             .shards = shards,
                                             .shards_len = head->shards_len };
    struct recovering r = begin_waking(s, asleep, deadline_ns);
    r.image = image;
    r.from = &from;
    SCOPED(catalog_map_unref) struct catalog_map *m = directory_map(s->config.directory);
    TRY(plan_collection(&r, m, &create, why));
    return carry_out(&r, &create, why);
}

enum shoal_err snapshots_recover(struct snapshots *s, struct slice collection, size_t shard,
                                 const char *path, struct slice sha256, uint64_t deadline_ns,
                                 struct warning *warning, struct errbuf *why)
{
    struct arena arena;
    struct obeying obeying = { .s = s,
                               .name = collection,
                               .deadline_ns = deadline_ns,
                               .logged = protections_make(),
                               .present = protections_make() };
    struct recovering r = {
        .s = s,
        .obeying = &obeying,
        .name = collection,
        .shard = shard,
        .deadline_ns = deadline_ns,
        .ctx = { .clock = s->config.clock, .deadline_ns = deadline_ns, .arena = &arena },
    };
    char text[CATALOG_NAME_MAX + 1];
    (void)snprintf(text, sizeof(text), "%.*s", (int)collection.len, collection.data);
    arena_init(&arena, SCRATCH_BYTES_MAX);
    buf_init(&r.settings, SETTINGS_TEXT_MAX);
    enum shoal_err rc = recover(&r, path, sha256, warning, why);
    if (rc == SHOAL_ECORRUPT) { /* A file that is no good is the asker's trouble. */
        rc = err_set(why, SHOAL_EINVAL, "%s", err_why(why, rc));
    } else if (rc == SHOAL_OK && shard != SNAPSHOT_WHOLE) {
        log_info("shard recovered from a snapshot", LOG_STR("collection", text),
                 LOG_U64("shard", r.made));
        rc = finish_shard(&r, warning, why);
    } else if (rc == SHOAL_OK) {
        log_info("collection recovered from a snapshot", LOG_STR("collection", text));
        rc = gateway_await_collection(s->config.gateway, collection, deadline_ns, why);
        snapshots__replicate(s, collection, deadline_ns);
    }
    rc = rc == SHOAL_OK ? gateway_await_fences(s->config.gateway, collection, deadline_ns, why)
                        : rc;
    if (rc == SHOAL_OK && r.has_stamps) {
        warning_set(warning, "0.4.0 copied rules into passages: copies that differ from the rules "
                             "at the upgrade stay as the documents' own readers, and setting those "
                             "to \"everybody\" clears them");
    }
    snapshots__obey_release(&obeying);
    buf_release(&r.settings);
    arena_release(&arena);
    return rc;
}
