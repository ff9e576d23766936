#include "rag/service/documents/strays.h"

#include "base/json/json_members.h"
#include "query/own.h"
#include "rag/document_keys.h"
#include "rag/migrate/import_record.h"
#include "rag/migrate/stored_point.h"
#include "server/documents/payload.h"
#include "shard/filter/filter_term.h"

#define PAGE_LEN 256

/* Gives the guard that the passage's document is absent, unless the point is somebody else's. */
static enum shoal_err judge(const struct collection *c, const struct shard_record *r,
                            struct shard_guard *absent, bool *is_stray)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    SCOPED(buf_release) struct buf owner = buf_make(STORED_OWNER_BYTES_MAX);
    TRY(payload_parse(r->payload, &doc));
    const struct slice document = json_string_or(json_root(doc), PAYLOAD_DOCUMENT, "");
    *is_stray = stored_point_is_passage(&r->id, json_root(doc)) &&
                stored_point_find_owner(&r->id, json_root(doc), &owner) &&
                slice_equal(buf_slice(&owner), collection_owner(c));
    *absent = (struct shard_guard){ .id = documents_key_id(collection_owner(c), document) };
    return owner.failed == SHOAL_ENOMEM ? SHOAL_ENOMEM : SHOAL_OK;
}

/* A document that was stored again meanwhile keeps its passages. */
static enum shoal_err delete_page(const struct collection *c, const struct query_context *ctx,
                                  const struct query_records *page, struct errbuf *why)
{
    struct point_id ids[PAGE_LEN];
    struct shard_guard guards[2 * PAGE_LEN];
    struct op op = { .kind = OP_DELETE, .points = ids };
    struct query_records heads = { .len = 0 };
    struct query_written written;
    size_t guards_len = 0;
    for (const struct shard_record *r = page->records; r < page->records + page->len; r++) {
        struct shard_guard absent;
        bool is_stray = false;
        TRY(judge(c, r, &absent, &is_stray));
        if (is_stray &&
            (guards_len == 0 || point_id_compare(&guards[guards_len - 2].id, &absent.id) != 0)) {
            TRY(query_fetch(c, ctx, &absent.id, 1, &(struct shard_fetch){ 0 }, &heads, why));
            is_stray = heads.len == 0;
        }
        if (is_stray) {
            ids[op.points_len++] = r->id;
            guards[guards_len++] = absent;
            guards[guards_len++] = (struct shard_guard){ .id = r->id, .version = r->version };
        }
    }
    return guards_len == 0 ? SHOAL_OK
                           : query_write_guarded(c, ctx, &op, guards, guards_len, &written, why);
}

static enum shoal_err delete_in_group(struct call *call, const struct collection *c,
                                      const struct filter *filter)
{
    struct shard_scroll q = { .limit = PAGE_LEN, .filter = filter, .what.with_payload = true };
    struct point_id offset;
    for (;;) {
        SCOPED(arena_release) struct arena arena = arena_make(call->arena->max);
        struct query_context ctx = call->ctx;
        struct query_records page;
        ctx.arena = &arena;
        ctx.latest = true;
        TRY(query_scroll(c, &ctx, &q, &page, &call->why));
        const enum shoal_err code = delete_page(c, &ctx, &page, &call->why);
        if (code == SHOAL_EEXISTS) {
            err_clear(&call->why);
        } else if (code != SHOAL_OK || !page.has_next) {
            return code;
        } else {
            offset = page.next;
            q.offset = &offset;
        }
    }
}

enum shoal_err strays_delete(struct call *call, const struct documents_request *request)
{
    const struct collection *all = call_strict(call).collection;
    const struct filter *filter = NULL;
    struct scalar *ids = arena_array(call->arena, request->len, sizeof(*ids));
    TRY_ALLOC(ids);
    if (request->len == 0) {
        return SHOAL_OK;
    }
    for (size_t i = 0; i < request->len; i++) {
        ids[i] = (struct scalar){ .kind = SCALAR_TEXT, .text = request->list[i].id };
    }
    TRY(filter_build(WHERE_IN(PAYLOAD_DOCUMENT, ids, request->len), call->arena, &filter));
    for (size_t i = 0; i < all->groups_len; i++) {
        const struct slice key = collection_group_key(all, i);
        const struct collection_keys keys = { .list = &key, .len = 1 };
        const struct collection *c = all;
        TRY(all->groups_len > 1 ? collection_choose(all, &keys, call->arena, &c, &call->why)
                                : SHOAL_OK);
        TRY(delete_in_group(call, c, filter));
    }
    return SHOAL_OK;
}

enum shoal_err strays_delete_if_imported(struct call *call, const struct documents_request *request)
{
    uint64_t left_s = 0;
    TRY(import_record_left(call->gateway, call->part->name, &left_s));
    return left_s > 0 ? strays_delete(call, request) : SHOAL_OK;
}
