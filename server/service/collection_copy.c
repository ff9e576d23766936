#include "server/service/collection_copy.h"

#include "query/own.h"
#include "server/catalog/refusals.h"
#include "server/collection/collection_indexes.h"
#include "server/collection/resolve.h"

/* Points of a page, unless they are large. */
#define PAGE_LEN 512u
#define PAGE_BYTES_MAX ((size_t)256 << 20)
#define DELETE_NS UINT64_C(10000000000)

struct collection_copy {
    const struct collection *from, *to;
    struct query_context ctx; /* with the arena of one page */
    struct errbuf *why;
    uint32_t spaces[SPACES_MAX]; /* the number in `to` of each space of `from` */
};

static enum shoal_err match_spaces(struct collection_copy *c, const struct schema *to)
{
    for (uint32_t i = 0; i < c->from->schema.spaces_len; i++) {
        const struct space *s = &c->from->schema.spaces[i];
        if (!space_is_gone(s) &&
            (!schema_find(to, slice_from_str(s->name), &c->spaces[i]) ||
             to->spaces[c->spaces[i]].kind != s->kind || to->spaces[c->spaces[i]].dim != s->dim)) {
            return err_set(c->why, SHOAL_EINVAL,
                           "the vector \"%s\" of `%s` needs one of the same name, kind and size",
                           s->name, c->from->name);
        }
    }
    return SHOAL_OK;
}

/* Only the collection that has signed the tickets of a backlog embeds its passages. */
static enum shoal_err find_backlog(struct call *call, const struct collection *from, bool *out)
{
    struct collection_settings s = { .shards = 0 };
    struct catalog_map *m = gateway_map(call->gateway);
    const struct catalog_collection *c = catalog_map_find(m, slice_from_str(from->name));
    const enum shoal_err rc = c == NULL
                                  ? refuse_no_collection(&call->why, slice_from_str(from->name))
                                  : settings_parse(slice_from_str(c->settings), call->arena, &s,
                                                   &call->why);
    *out = s.backlog_key.len > 0;
    catalog_map_unref(m);
    return rc;
}

static enum shoal_err check_settings(struct call *call, struct collection_copy *c,
                                     const struct collection_settings *settings)
{
    const struct zone_set zones = zone_set_parse(settings->zones);
    struct catalog_create create;
    bool has_backlog = false;
    enum shoal_err rc = settings_resolve(settings, &create, NULL, c->why);
    rc = rc == SHOAL_OK ? find_backlog(call, c->from, &has_backlog) : rc;
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (c->from->embedder[0] != '\0' || has_backlog || c->from->wants_key || create.keyed) {
        return err_set(c->why, SHOAL_EUNSUPPORTED,
                       "collections of documents and those with shard keys are not copied; restore "
                       "a snapshot under the new name");
    }
    if (!zone_set_is_within(&zones, &c->from->zones) ||
        (c->from->local_only && !settings->local_only)) {
        return err_set(c->why, SHOAL_EINVAL, "the copy must keep the zones and local_only of `%s`",
                       c->from->name);
    }
    return match_spaces(c, &create.schema);
}

/* A scroll would name the shard by its id, which clients do not know. */
static enum shoal_err check_shards(struct call *call, const struct collection *from)
{
    struct query_info info;
    const enum shoal_err rc = query_info(collection_whole(from), &call->ctx, &info, &call->why);
    for (size_t i = 0; info.shards != NULL && rc != SHOAL_ENOMEM && i < from->shards_len; i++) {
        if (!info.shards[i].answered) {
            return err_set(&call->why, SHOAL_EUNAVAILABLE, "shard %zu of `%s` does not answer", i,
                           from->name);
        }
    }
    return rc;
}

/* A collection without an embedder may have documents too, and so originals. */
static enum shoal_err copy_attachments(const struct collection_copy *c, const struct point_id *ids,
                                       size_t len)
{
    const struct shard_fetch what = { .attachment = true };
    struct query_records found;
    struct query_written written;
    enum shoal_err rc = query_fetch(c->from, &c->ctx, ids, len, &what, &found, c->why);
    for (size_t i = 0; rc == SHOAL_OK && i < found.len; i++) {
        const struct shard_record *r = &found.records[i];
        const struct op op = {
            .kind = OP_ATTACH, .points_len = 1, .points = &r->id, .payloads = &r->payload
        };
        rc = r->payload.len > 0 ? query_write(c->to, &c->ctx, &op, SHARD_VISIBLE, &written, c->why)
                                : rc;
    }
    return rc;
}

static enum shoal_err write_page(const struct collection_copy *c, const struct query_records *page)
{
    struct point_id *ids = arena_array(c->ctx.arena, page->len, sizeof(*ids));
    struct vectors *rows = arena_array(c->ctx.arena, page->len, sizeof(*rows));
    struct slice *payloads = arena_array(c->ctx.arena, page->len, sizeof(*payloads));
    if (ids == NULL || rows == NULL || payloads == NULL) {
        return SHOAL_ENOMEM;
    }
    struct op op = { .kind = OP_UPSERT,
                     .points_len = (uint32_t)page->len,
                     .points = ids,
                     .vectors = rows,
                     .payloads = payloads };
    for (size_t p = 0; p < page->len; p++) {
        const struct shard_record *r = &page->records[p];
        ids[p] = r->id;
        payloads[p] = r->payload;
        for (uint32_t i = 0; r->vectors != NULL && i < c->from->schema.spaces_len; i++) {
            const struct space *s = &c->from->schema.spaces[i];
            if (r->vectors->of[i] != NULL) {
                op.of[c->spaces[i]] = (struct op_space){ .kind = s->kind, .dim = s->dim };
                rows[p].of[c->spaces[i]] = r->vectors->of[i];
                rows[p].len[c->spaces[i]] = r->vectors->len[i];
            }
        }
    }
    struct query_written written;
    enum shoal_err rc = query_write(c->to, &c->ctx, &op, SHARD_VISIBLE, &written, c->why);
    rc = rc == SHOAL_OK ? copy_attachments(c, ids, page->len) : rc;
    return rc == SHOAL_OK ? budget_spend(c->ctx.budget, LIMIT_POINTS_WRITTEN, page->len, c->why)
                          : rc;
}

static enum shoal_err copy_points(const struct collection_copy *c)
{
    struct point_id next;
    struct shard_scroll q = { .limit = PAGE_LEN,
                              .what = { .with_payload = true,
                                        .spaces = schema_spaces(&c->from->schema) } };
    for (;;) {
        struct query_records page;
        arena_reset(c->ctx.arena);
        enum shoal_err rc = query_scroll(c->from, &c->ctx, &q, &page, c->why);
        rc = rc == SHOAL_OK ? rc : err_prefix(c->why, rc, "cannot read `%s`", c->from->name);
        rc = rc == SHOAL_OK && page.len > 0 ? write_page(c, &page) : rc;
        if ((rc == SHOAL_ENOMEM || rc == SHOAL_ETOOBIG) && q.limit > 1) {
            err_clear(c->why);
            q.limit /= 2;
            continue;
        }
        if (rc != SHOAL_OK || !page.has_next) {
            return rc;
        }
        next = page.next;
        q.offset = &next;
    }
}

static enum shoal_err fill(struct call *call, struct collection_copy *c)
{
    struct collection *to = NULL;
    enum shoal_err rc = call_collection(call, &to);
    rc = rc == SHOAL_OK ? match_spaces(c, &to->schema) : rc;
    if (rc != SHOAL_OK) {
        return rc;
    }
    struct arena arena;
    arena_init(&arena, PAGE_BYTES_MAX);
    c->to = to;
    c->ctx = call->ctx;
    c->ctx.arena = &arena;
    c->ctx.deadline_ns = call_patient_deadline(call);
    c->ctx.latest = true;
    rc = collection_index_all(collection_whole(c->from), to, &c->ctx, c->why);
    rc = rc == SHOAL_OK ? copy_points(c) : rc;
    arena_release(&arena);
    return rc;
}

enum shoal_err collection_copy_create(struct call *call, struct slice source,
                                      const struct collection_settings *settings)
{
    struct collection_copy c = { .why = &call->why };
    enum shoal_err rc = call_other_collection(call, source, &c.from, c.why);
    rc = rc == SHOAL_OK ? check_settings(call, &c, settings) : rc;
    if (rc == SHOAL_OK) { /* Its strict mode may demand that reads name a tenant. */
        struct strict_request read = call_strict(call);
        read.collection = c.from;
        rc = strict_hold_read(read, &(struct strict_read){ .cost = 1 });
    }
    rc = rc == SHOAL_OK ? check_shards(call, c.from) : rc;
    if (rc != SHOAL_OK) {
        return err_prefix(c.why, rc, "init_from");
    }
    const struct slice name = call->names[0];
    rc = gateway_create_collection(call->gateway, name, settings, call->ctx.deadline_ns, c.why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = fill(call, &c);
    if (rc == SHOAL_OK) {
        return SHOAL_OK;
    }
    struct errbuf why = { 0 };
    const uint64_t deadline_ns = clock_mono_ns(call->ctx.clock) + DELETE_NS;
    return gateway_delete_collection(call->gateway, name, deadline_ns, &why) == SHOAL_OK
               ? err_prefix(c.why, rc, "init_from: the collection is not created")
               : err_prefix(c.why, rc, "init_from: the collection lacks points; delete it");
}
