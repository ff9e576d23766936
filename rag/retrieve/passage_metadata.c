#include "rag/retrieve/passage_metadata.h"

#include "base/point/shared_member.h"
#include "base/scope.h"
#include "server/documents/payload.h"

/* So many heads are fetched together. Each may have a mebibyte. */
#define HEADS_AT_ONCE 8U

static enum shoal_err keep(struct json_value metadata, struct arena *arena, struct passage *p)
{
    SCOPED(buf_release) struct buf text = buf_make(PASSAGE_METADATA_MAX);
    p->has_large_metadata = json_print(metadata, &text) == SHOAL_ETOOBIG;
    return p->has_large_metadata ? SHOAL_OK : buf_keep(&text, arena, &p->metadata);
}

enum shoal_err passage_keep_metadata(struct json_value payload, struct arena *arena,
                                     struct passage *p)
{
    struct json_value v;
    struct point_id head;
    if (!json_get(payload, SHARED_MEMBER, &v) || json_kind(v) != JSON_OBJECT) {
        return SHOAL_OK;
    }
    TRY(keep(v, arena, p));
    p->has_partial_metadata = !p->has_large_metadata && shared_is_partial(v, &head);
    return SHOAL_OK;
}

void passage_borrow_metadata(struct passage *p, const struct passage *from)
{
    if (p->has_partial_metadata && !from->has_partial_metadata &&
        passages_share_document(p, from)) {
        p->metadata = from->metadata;
        p->has_large_metadata = from->has_large_metadata;
        p->has_partial_metadata = false;
    }
}

/* The first passages of some documents that lack metadata. */
struct wanted_heads {
    struct passage *passages[HEADS_AT_ONCE];
    struct point_id ids[HEADS_AT_ONCE];
    size_t len;
};

static enum shoal_err want(struct wanted_heads *wanted, struct passage *p)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    for (size_t i = 0; i < wanted->len; i++) {
        if (passages_share_document(wanted->passages[i], p)) {
            return SHOAL_OK;
        }
    }
    TRY(json_parse(p->metadata, &doc, NULL));
    (void)shared_is_partial(json_root(doc), &wanted->ids[wanted->len]);
    wanted->passages[wanted->len++] = p;
    return SHOAL_OK;
}

static enum shoal_err take_head(const struct query_records *found, const struct point_id *id,
                                struct arena *arena, struct passage *p)
{
    const struct shard_record *r = found->records;
    while (r != NULL && r < found->records + found->len && point_id_compare(&r->id, id) != 0) {
        r++;
    }
    p->metadata = (struct slice){ NULL, 0 };
    p->has_partial_metadata = false;
    p->has_large_metadata = r == NULL || r == found->records + found->len;
    if (p->has_large_metadata) {
        return SHOAL_OK;
    }
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct json_value v;
    TRY(payload_parse(r->payload, &doc));
    struct json_iter it = json_iter(json_root(doc));
    return json_next(&it, NULL, &v) && json_kind(v) == JSON_OBJECT ? keep(v, arena, p) : SHOAL_OK;
}

static enum shoal_err fetch(const struct collection *c, const struct query_context *ctx,
                            const struct wanted_heads *wanted, struct errbuf *why)
{
    SCOPED(arena_release) struct arena scratch = arena_make(ctx->arena->max);
    const struct shard_fetch what = { .with_payload = true, .path = SLICE_LIT(SHARED_MEMBER) };
    struct query_context own = *ctx;
    struct query_records found;
    own.arena = &scratch;
    const enum shoal_err fetched = query_fetch(c, &own, wanted->ids, wanted->len, &what, &found,
                                               why);
    if (query_may_skip(ctx, fetched, why)) {
        err_clear(why);
        found = (struct query_records){ .len = 0 };
    } else {
        TRY(fetched);
    }
    for (size_t i = 0; i < wanted->len; i++) {
        TRY(take_head(&found, &wanted->ids[i], ctx->arena, wanted->passages[i]));
    }
    return SHOAL_OK;
}

enum shoal_err passages_complete_metadata(const struct collection *c,
                                          const struct query_context *ctx,
                                          const struct passages *known, struct passage *list,
                                          size_t len, struct errbuf *why)
{
    for (;;) {
        struct wanted_heads wanted = { .len = 0 };
        for (struct passage *p = list; p < list + len && wanted.len < HEADS_AT_ONCE; p++) {
            for (size_t i = 0; p->has_partial_metadata && known != NULL && i < known->len; i++) {
                passage_borrow_metadata(p, &known->list[i]);
            }
            for (size_t i = 0; p->has_partial_metadata && i < len; i++) {
                passage_borrow_metadata(p, &list[i]);
            }
            TRY(p->has_partial_metadata ? want(&wanted, p) : SHOAL_OK);
        }
        if (wanted.len == 0) {
            return SHOAL_OK;
        }
        TRY(fetch(c, ctx, &wanted, why));
    }
}

enum shoal_err passage_show_metadata(struct slice fields, struct arena *arena, struct passage *p)
{
    SCOPED(json_free) struct json_doc *names = NULL;
    SCOPED(json_free) struct json_doc *metadata = NULL;
    struct json_value v;
    struct slice s;
    const bool has_fields = fields.len > 0 && p->metadata.len > 0;
    if (!has_fields && p->dated_s == 0) {
        return SHOAL_OK;
    }
    TRY(json_parse(has_fields ? fields : SLICE_LIT("[]"), &names, NULL));
    TRY(json_parse(has_fields ? p->metadata : SLICE_LIT("{}"), &metadata, NULL));
    struct buf text = buf_make(arena->max);
    if (p->dated_s > 0) {
        char date[JSON_TIME_MAX];
        json_print_time(p->dated_s, date);
        (void)buf_printf(&text, "as of: %s", date);
    }
    for (struct json_iter it = json_iter(json_root(names)); json_next(&it, NULL, &v);) {
        if (json_string(v, &s) && json_get_slice(json_root(metadata), s, &v)) {
            (void)buf_printf(&text, "%s%.*s: ", text.len > 0 ? "; " : "", (int)s.len, s.data);
            (void)(json_string(v, &s) ? buf_append_slice(&text, s) : json_print(v, &text));
        }
    }
    return buf_keep(&text, arena, &p->shown);
}
