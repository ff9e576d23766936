#include "server/backup/sleep_store.h"

#include "base/log.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define SAMPLE_PARTS 64U

void sleep_store_name(uint64_t object, const char *last, char out[SLEEP_OBJECT_NAME_MAX])
{
    (void)snprintf(out, SLEEP_OBJECT_NAME_MAX, "sleeping/%016" PRIx64 ".%s", object, last);
}

/* Gives the name's last component its place, and returns the store that has it. */
static struct backup_store *place(struct backup_store *base, const char *name,
                                  char out[SLEEP_OBJECT_NAME_MAX])
{
    const struct sleep_store *s = (const struct sleep_store *)base;
    const char *slash = strrchr(name, '/');
    sleep_store_name(s->object, slash == NULL ? name : slash + 1, out);
    return s->inner;
}

static enum shoal_err put_object(struct backup_store *base, const char *name, struct slice bytes,
                                 struct errbuf *why)
{
    char placed[SLEEP_OBJECT_NAME_MAX];
    struct backup_store *inner = place(base, name, placed);
    return inner->ops->put(inner, placed, bytes, why);
}

static enum shoal_err get_object(struct backup_store *base, const char *name, struct buf *out,
                                 struct errbuf *why)
{
    char placed[SLEEP_OBJECT_NAME_MAX];
    struct backup_store *inner = place(base, name, placed);
    return inner->ops->get(inner, placed, out, why);
}

static enum shoal_err look_for_object(struct backup_store *base, const char *name,
                                      struct stored_object *out, struct errbuf *why)
{
    char placed[SLEEP_OBJECT_NAME_MAX];
    struct backup_store *inner = place(base, name, placed);
    return inner->ops->look(inner, placed, out, why);
}

static enum shoal_err remove_object(struct backup_store *base, const char *name, struct errbuf *why)
{
    char placed[SLEEP_OBJECT_NAME_MAX];
    struct backup_store *inner = place(base, name, placed);
    return inner->ops->remove(inner, placed, why);
}

struct sleep_store sleep_store_make(struct backup_store *inner, uint64_t object)
{
    static const struct backup_store_ops ops = {
        .put = put_object, .get = get_object, .look = look_for_object, .remove = remove_object
    };
    return (struct sleep_store){ .base = { .ops = &ops }, .inner = inner, .object = object };
}

struct part_reuse {
    struct sleep_store *store;
    struct sleep_store *earlier;
    atomic_bool has_copied;
    atomic_bool cannot_copy;
};

/* A part that the store cannot copy is sent, so only a failed look counts as a failure. */
static enum shoal_err reuse_part(void *arg, struct backup_part *part, struct errbuf *why)
{
    struct part_reuse *r = arg;
    char from[SLEEP_OBJECT_NAME_MAX];
    char to[SLEEP_OBJECT_NAME_MAX];
    struct backup_store *inner = place(&r->store->base, part->sha256, to);
    if (atomic_load(&r->cannot_copy)) {
        return SHOAL_OK;
    }
    if (r->earlier->object != 0) {
        (void)place(&r->earlier->base, part->sha256, from);
    } else {
        backup_part_name(part->sha256, from);
    }
    const enum shoal_err rc = backup_store_expect(inner, from, part->bytes, why);
    if (rc == SHOAL_OK) {
        const bool is_copied = inner->ops->copy(inner, from, to, r->earlier->object != 0, NULL) ==
                               SHOAL_OK;
        atomic_store(is_copied ? &r->has_copied : &r->cannot_copy, true);
    }
    return rc == SHOAL_ENOTFOUND || rc == SHOAL_ECORRUPT ? SHOAL_OK : rc;
}

enum shoal_err sleep_store_add(struct sleep_store *s, uint64_t earlier,
                               const struct backup_parts *parts, size_t first,
                               struct backup_store *from, const atomic_bool *cancel, uint64_t *sent,
                               struct errbuf *why)
{
    if (first == parts->len) {
        return SHOAL_OK;
    }
    const struct backup_parts added = { .list = parts->list + first, .len = parts->len - first };
    struct sleep_store last = sleep_store_make(s->inner, earlier);
    struct part_reuse reuse = { .store = s, .earlier = &last };
    TRY(backup_parts_save(parts, &s->base, SLEEP_PARTS, why));
    TRY(backup_parts_each(&added, cancel, reuse_part, &reuse, why));
    TRY(backup_parts_copy(&added, from, &s->base, cancel, sent, why));
    const enum shoal_err rc = backup_parts_check(&added, &s->base, cancel, why);
    if (rc != SHOAL_ECORRUPT || !atomic_load(&reuse.has_copied)) {
        return rc;
    }
    log_warn("parts that the store has copied are damaged, and are sent", LOG_ERR(rc, why));
    err_clear(why);
    TRY(backup_parts_copy(&added, from, &s->base, cancel, sent, why));
    return backup_parts_check(&added, &s->base, cancel, why);
}

enum shoal_err sleep_store_load(struct sleep_store *s, const char *sha256, struct backup_parts *out,
                                struct errbuf *why)
{
    const enum shoal_err rc = backup_parts_load(&s->base, SLEEP_PARTS, out, why);
    if (rc == SHOAL_ENOTFOUND) {
        return err_set(why, SHOAL_ECORRUPT,
                       "the store has lost " SLEEP_PARTS ", or --backup-to names another store");
    }
    if (rc == SHOAL_OK && strcmp(out->sha256, sha256) != 0) {
        backup_parts_release(out);
        return err_set(why, SHOAL_ECORRUPT, SLEEP_PARTS " in the store is of another snapshot");
    }
    return backup_store_blame(&s->base, SLEEP_PARTS, rc, why);
}

enum shoal_err sleep_store_look(struct sleep_store *s, struct errbuf *why)
{
    return look_for_object(&s->base, SLEEP_PARTS, NULL, why);
}

enum shoal_err sleep_store_check(struct sleep_store *s, const char *sha256,
                                 const struct rand_source *sampler, struct errbuf *why)
{
    SCOPED(backup_parts_release) struct backup_parts parts = { .list = NULL };
    TRY(sleep_store_load(s, sha256, &parts, why));
    struct backup_parts some = parts;
    if (sampler != NULL && parts.len > SAMPLE_PARTS) {
        some.list += rand_below(sampler, (parts.len + SAMPLE_PARTS - 1) / SAMPLE_PARTS) *
                     SAMPLE_PARTS;
        const size_t left = (size_t)(parts.list + parts.len - some.list);
        some.len = left < SAMPLE_PARTS ? left : SAMPLE_PARTS;
    }
    return backup_parts_look(&some, &s->base, NULL, why);
}

enum shoal_err sleep_store_describe(struct sleep_store *s, const struct catalog_collection *c,
                                    struct errbuf *why)
{
    return put_object(&s->base, SLEEP_DESCRIPTION, slice_make(c->text, c->text_len), why);
}

enum shoal_err sleep_store_read_description(struct sleep_store *s, struct buf *out,
                                            struct errbuf *why)
{
    struct json_doc *doc = NULL;
    enum shoal_err rc = get_object(&s->base, SLEEP_DESCRIPTION, out, why);
    rc = rc != SHOAL_OK ? rc : json_parse(buf_slice(out), &doc, why);
    json_free(doc);
    return rc == SHOAL_ENOTFOUND || rc == SHOAL_EPARSE
               ? err_set(why, SHOAL_ECORRUPT, SLEEP_DESCRIPTION " in the store is lost or damaged")
               : rc;
}

enum shoal_err sleep_store_remove(struct sleep_store *s, struct errbuf *why)
{
    SCOPED(backup_parts_release) struct backup_parts parts = { .list = NULL };
    TRY(remove_object(&s->base, SLEEP_DESCRIPTION, why));
    const enum shoal_err rc = backup_parts_load(&s->base, SLEEP_PARTS, &parts, why);
    if (rc == SHOAL_ECORRUPT) {
        char placed[SLEEP_OBJECT_NAME_MAX];
        (void)place(&s->base, "*", placed);
        log_warn("objects that are not needed any more cannot be listed; remove them by hand",
                 LOG_STR("objects", placed));
    }
    if (rc == SHOAL_ECORRUPT || rc == SHOAL_ENOTFOUND) {
        err_clear(why);
        return SHOAL_OK;
    }
    TRY(rc);
    TRY(backup_parts_remove(&parts, &s->base, why));
    return remove_object(&s->base, SLEEP_PARTS, why);
}
