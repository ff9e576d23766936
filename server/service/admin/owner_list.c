/* The operation that lists the tenants that have points, also those that were never created. */
#include "base/array.h"
#include "base/json/json_members.h"
#include "base/order.h"
#include "server/backup/backup_report.h"
#include "server/service/call.h"
#include "shard/filter/filter_term.h"

#define PAGE_DEFAULT 100U
#define PAGE_MAX 1000U
#define SCAN_POINTS 256

struct point_owner {
    struct slice name;
    uint64_t points;
    bool is_created;
};

struct owner_page {
    struct point_owner *list; /* sorted by name */
    size_t len, cap;
    size_t max; /* It keeps one name more, with which the next page begins. */
    struct slice next;
};

static const struct json_key owner_keys[] = {
    { JSON_FIELD("name", struct point_owner, name), .description = "The tenant's name." },
    { JSON_FIELD("points", struct point_owner, points),
      .description = "How many points have this name, with uploads and stored responses." },
    { JSON_FIELD("created", struct point_owner, is_created),
      .description = "`false` if only backends or tokens have named it, or it was deleted." },
};
static const struct json_type owner_type = { JSON_OBJECT_TYPE(struct point_owner, owner_keys) };

static const struct json_key page_keys[] = {
    { JSON_FIELD_LIST("owners", struct owner_page, list, len, owner_type),
      .description = "The tenants of this page." },
    { JSON_FIELD("next_offset", struct owner_page, next), .if_empty = JSON_AS_NULL,
      .description = "The `offset` of the next page; null after the last." },
};
static const struct json_type page_type = { JSON_OBJECT_TYPE(struct owner_page, page_keys) };

static enum shoal_err add_points(struct call *call, struct owner_page *page, struct slice name,
                                 uint64_t points)
{
    size_t at = 0;
    LOWER_BOUND(at, page->len, slice_compare(name, page->list[at].name) > 0);
    if (at > page->max || slice_compare(name, call->options.offset) < 0 ||
        tenant_name_check(name, NULL) != SHOAL_OK) {
        return SHOAL_OK;
    }
    if (at == page->len || !slice_equal(name, page->list[at].name)) {
        const struct point_owner added = {
            .name = slice_make(arena_strndup(call->arena, name.data, name.len), name.len)
        };
        TRY_ALLOC(added.name.data);
        page->len -= page->len > page->max;
        TRY(ARRAY_INSERT(call->arena, page->list, page->len, &page->cap, at, added));
    }
    page->list[at].points += points;
    return SHOAL_OK;
}

/* The member has one name or a list. */
static enum shoal_err add_payload(struct call *call, struct owner_page *page, struct slice payload)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct json_value v;
    struct slice name;
    TRY(json_parse(payload, &doc, &call->why));
    if (!json_get(json_root(doc), TENANT_MEMBER, &v) || json_kind(v) != JSON_ARRAY) {
        return add_points(call, page, json_string_or(json_root(doc), TENANT_MEMBER, ""), 1);
    }
    for (struct json_iter it = json_iter(v); json_next(&it, NULL, &v);) {
        TRY(json_string(v, &name) ? add_points(call, page, name, 1) : SHOAL_OK);
    }
    return SHOAL_OK;
}

static enum shoal_err scan_payloads(struct call *call, const struct collection *c,
                                    const struct query_context *ctx, struct owner_page *page)
{
    struct shard_scroll q = { .limit = SCAN_POINTS, .what.with_payload = true };
    struct query_records found = { .has_next = true };
    struct point_id offset;
    TRY(filter_build(WHERE_NONE(WHERE_EMPTY(TENANT_MEMBER)), call->arena, &q.filter));
    while (found.has_next) {
        arena_reset(ctx->arena);
        TRY(query_scroll(c, ctx, &q, &found, &call->why));
        for (size_t i = 0; i < found.len; i++) {
            TRY(add_payload(call, page, found.records[i].payload));
        }
        offset = found.next;
        q.offset = &offset;
    }
    return SHOAL_OK;
}

/* An index on the member tells the names without a look at the payloads. */
static enum shoal_err add_collection(struct call *call, const char *name, struct owner_page *page)
{
    const struct query_facet q = { SLICE_LIT(TENANT_MEMBER), OP_POINTS_MAX, NULL };
    SCOPED(collection_unref) struct collection *c = NULL;
    SCOPED(arena_release) struct arena scratch = arena_make(call->arena->max);
    struct query_context ctx = call->ctx;
    struct query_facets names = { .len = 0 };
    ctx.arena = &scratch;
    ctx.latest = true;
    TRY(gateway_collection_if_awake(call->gateway, slice_from_str(name), &c, &call->why));
    const enum shoal_err rc = query_facet(c, &ctx, &q, &names, &call->why);
    if (rc == SHOAL_EINVAL || (rc == SHOAL_OK && names.len == q.limit)) {
        err_clear(&call->why);
        return scan_payloads(call, c, &ctx, page);
    }
    TRY(rc);
    for (const struct query_facet_hit *hit = names.hits; hit < names.hits + names.len; hit++) {
        TRY(hit->value.kind == SCALAR_TEXT ? add_points(call, page, hit->value.text, hit->count)
                                           : SHOAL_OK);
    }
    return SHOAL_OK;
}

static enum shoal_err list_owners(struct call *call, const void *request, void *reply)
{
    struct owner_page *page = reply;
    struct name_list unread = { .count = 0 };
    uint32_t limit = 0;
    (void)request;
    TRY(call_limit(call, PAGE_DEFAULT, PAGE_MAX, &limit));
    const struct catalog_map *m = call_map(call);
    TRY_ALLOC(m);
    page->max = limit;
    for (size_t i = 0; i < m->collections_len; i++) {
        const struct catalog_collection *c = m->collections[i];
        if (catalog_is_asleep(c) ||
            gateway_check_zones(call->gateway, &c->zones, NULL) != SHOAL_OK) {
            name_list_add(&unread, c->name);
        } else if (!catalog_is_pending(c)) {
            const enum shoal_err rc = add_collection(call, c->name, page);
            TRY(rc == SHOAL_ENOTFOUND ? SHOAL_OK : rc); /* It was deleted meanwhile. */
        }
    }
    if (page->len > page->max) {
        page->next = page->list[--page->len].name;
    }
    for (size_t i = 0; i < page->len; i++) {
        page->list[i].is_created = catalog_tenants_find(m, page->list[i].name) != NULL;
    }
    return unread.count == 0
               ? SHOAL_OK
               : call_warn(call, "these sleep or are in another zone, and were not read: %s%s",
                           unread.text, unread.count > unread.shown ? " and more" : "");
}

const struct handler list_owners_handler = {
    .summary = "Lists a page of the tenants that have points, also those that were never created.",
    .reply = &page_type,
    .run = list_owners,
};
