#include "server/backup/store_contents.h"

#include "base/array.h"
#include "base/mem.h"
#include "base/order.h"
#include "server/backup/backup_catalog.h"
#include "server/backup/sleep_index.h"
#include "server/backup/sleep_sync.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SUBJECT_MAX (CATALOG_NAME_MAX + 32)

struct content_listing {
    const struct backups_work *work;
    const struct catalog_map *m;
    struct store_contents *out;
};

static bool is_within(const struct content_listing *l, const struct zone_set *zones)
{
    return gateway_check_zones(l->work->site->backups->config.gateway, zones, NULL) == SHOAL_OK;
}

/* `zones` are those that the copy was made with. The collection's present ones count too. */
static enum shoal_err add_copy(const struct content_listing *l, struct stored_copy copy,
                               const char *zones)
{
    struct store_contents *out = l->out;
    const struct zone_set then = zone_set_parse(slice_from_str(zones));
    const struct catalog_collection *c = catalog_map_find(l->m, slice_from_str(copy.collection));
    char subject[SUBJECT_MAX];
    if (copy.backup == NULL) {
        (void)snprintf(subject, sizeof(subject), "sleeping/%016" PRIx64, copy.object);
    } else if (copy.collection[0] == '\0') {
        (void)snprintf(subject, sizeof(subject), "backups/%s", copy.backup->name);
    } else {
        (void)snprintf(subject, sizeof(subject), "collections/%s", copy.collection);
    }
    copy.may_read = is_within(l, &then) && (c == NULL || is_within(l, &c->zones));
    copy.subject = arena_strndup(&out->arena, subject, strlen(subject));
    TRY_ALLOC(copy.subject);
    return ARRAY_PUSH(NULL, out->list, out->len, &out->cap, copy);
}

static enum shoal_err add_backup(const struct content_listing *l, const struct backup *backup)
{
    for (size_t n = 0; n < backup->collections_len; n++) {
        const struct backup_collection *c = &backup->collections[n];
        const struct stored_copy copy = { .collection = c->name,
                                          .backup = backup,
                                          .n = n,
                                          .written_ms = c->saved_ms,
                                          .bytes = c->bytes };
        TRY(c->bytes == 0 ? SHOAL_OK : add_copy(l, copy, c->zones));
    }
    const struct stored_copy catalog = { .collection = "",
                                         .backup = backup,
                                         .written_ms = backup->created_s * 1000 };
    return backup->catalog_sha256[0] == '\0' ? SHOAL_OK : add_copy(l, catalog, "");
}

/* A damaged list of sleeping collections may lack some that the catalog has. */
static enum shoal_err add_unlisted(const struct content_listing *l, struct sleep_index *index)
{
    struct backup_target *t = l->work->site->target;
    for (size_t i = 0; i < l->m->collections_len; i++) {
        const struct catalog_collection *c = l->m->collections[i];
        if (catalog_is_asleep(c) && backup_targets_locate(t->all, c) == t &&
            !sleep_index_keeps(index, c->sleep.object)) {
            struct sleep_copy copy = { .name = c->name,
                                       .aliases = "[]",
                                       .object = c->sleep.object,
                                       .cluster = l->work->owner.cluster };
            memcpy(copy.sha256, c->sleep.sha256, sizeof(copy.sha256));
            TRY(sleep_index_add(index, copy));
        }
    }
    return SHOAL_OK;
}

/* The list has no zones. They include the store's, so that stands in for those that the catalog
 * does not know. */
static enum shoal_err add_sleepers(const struct content_listing *l, struct errbuf *why)
{
    const struct backup_site *site = l->work->site;
    struct sleep_index index;
    TRY(sleep_index_load(l->work->store, &l->out->arena, &index, why));
    TRY(site->backups->config.takes_sleepers ? add_unlisted(l, &index) : SHOAL_OK);
    for (const struct sleep_copy *s = index.list; s < index.list + index.len; s++) {
        struct stored_copy copy = {
            .collection = s->name, .object = s->object, .written_ms = s->slept_ms, .bytes = s->bytes
        };
        memcpy(copy.sha256, s->sha256, sizeof(copy.sha256));
        if (s->state != COPY_REMOVING) {
            TRY(add_copy(l, copy, sleep_sync_is_held(l->m, s) ? "" : site->target->zone));
        }
    }
    return SHOAL_OK;
}

static int by_subject(const void *a, const void *b)
{
    const struct stored_copy *x = a;
    const struct stored_copy *y = b;
    const int order = strcmp(x->subject, y->subject);
    return order != 0 ? order : order_u64(&x->written_ms, &y->written_ms);
}

enum shoal_err store_contents_list(const struct backups_work *work, struct store_contents *out,
                                   struct errbuf *why)
{
    SCOPED(catalog_map_unref)
    struct catalog_map *m = directory_map(work->site->backups->config.directory);
    const struct content_listing l = { .work = work, .m = m, .out = out };
    arena_init(&out->arena, BACKUP_ARENA_MAX);
    TRY(ARRAY_RESERVE(NULL, out->list, 0, &out->cap, 1));
    for (size_t i = 0; i < work->index.len; i++) {
        TRY(work->index.list[i].is_whole ? add_backup(&l, &work->index.list[i]) : SHOAL_OK);
    }
    TRY(add_sleepers(&l, why));
    qsort(out->list, out->len, sizeof(*out->list), by_subject);
    /* Several clusters may claim one snapshot. */
    const size_t had = out->len;
    out->len = 0;
    for (size_t i = 0; i < had; i++) {
        if (i == 0 || out->list[i].object == 0 ||
            out->list[i].object != out->list[out->len - 1].object) {
            out->list[out->len++] = out->list[i];
        }
    }
    return SHOAL_OK;
}

void store_contents_release(struct store_contents *contents)
{
    mem_free(contents->list);
    arena_release(&contents->arena);
}

size_t store_contents_run(const struct store_contents *contents, const struct stored_copy *first)
{
    const struct stored_copy *end = first;
    while (end < contents->list + contents->len && strcmp(end->subject, first->subject) == 0) {
        end++;
    }
    return (size_t)(end - first);
}

enum shoal_err stored_copy_load(const struct backups_work *work, const struct stored_copy *copy,
                                struct backup_parts *out, struct errbuf *why)
{
    char name[BACKUP_OBJECT_NAME_MAX];
    *out = (struct backup_parts){ .list = NULL };
    if (copy->backup == NULL) {
        struct sleep_store objects = sleep_store_make(work->store, copy->object);
        return sleep_store_load(&objects, copy->sha256, out, why);
    }
    if (copy->collection[0] == '\0') {
        SCOPED(catalog_map_unref) struct catalog_map *saved = NULL;
        return backup_catalog_load(work->store, copy->backup, &saved, why);
    }
    backup_object(copy->backup, copy->n, name);
    TRY(backup_store_blame(work->store, name, backup_parts_load(work->store, name, out, why), why));
    return out->is_doubtful ? backup_store_refuse_damaged(name, why) : SHOAL_OK;
}

struct backup_store *stored_copy_store(const struct backups_work *work,
                                       const struct stored_copy *copy, struct sleep_store *room)
{
    *room = sleep_store_make(work->store, copy->object);
    return copy->object == 0 ? work->store : &room->base;
}
