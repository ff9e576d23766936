#include "rag/service/documents/browse.h"

#include "base/json/json_members.h"
#include "base/scan.h"
#include "base/scope.h"
#include "rag/ingest/documents.h"
#include "rag/ingest/documents_named.h"
#include "rag/retrieve/passages.h"
#include "rag/service/documents/known_fields.h"
#include "server/documents/payload.h"
#include "server/service/request.h"

#include <inttypes.h>
#include <stdlib.h>

#define SCANNED_MAX 200000
#define GROUPS_MAX 12
#define SCRATCH_BYTES_MAX (1U << 30)
#define BYTE_STEPS 4 /* the cost of reading a byte of a head (base/work.h) */

enum browse_order { BY_NAME, BY_DATE, BY_SIZE };

struct browse_request {
    const struct filter *filter;
    enum browse_order order;
    uint32_t limit, offset, sample;
};

static enum shoal_err add_head(struct slice payload, struct arena *arena, struct browsed_page *out)
{
    struct browsed_document *d = &out->list[out->scanned];
    SCOPED(json_free) struct json_doc *doc = NULL;
    char modified[JSON_TIME_MAX] = "";
    TRY(json_parse(payload, &doc, NULL));
    const struct json_value head = json_root(doc);
    TRY(passage_keep_text(head, PAYLOAD_DOCUMENT, arena, &d->id));
    if (d->id.len == 0) { /* The point is no chunk of a document. */
        out->total--;
        return SHOAL_OK;
    }
    const uint32_t seconds = json_u32_or(head, "modified", 0);
    json_print_time(seconds, modified);
    d->date = seconds > 0 ? slice_from_str(modified) : json_string_or(head, "stored", "");
    d->date.data = arena_strndup(arena, d->date.data, d->date.len);
    TRY_ALLOC(d->date.data);
    d->size = json_u64_or(head, "size", 0);
    d->pages = json_u64_or(head, "pages", 0);
    out->scanned++;
    out->bytes += d->size;
    return SHOAL_OK;
}

static enum shoal_err read_heads(struct call *call, const struct filter *heads, uint64_t left,
                                 struct browsed_page *out)
{
    SCOPED(arena_release) struct arena scratch = arena_make(SCRATCH_BYTES_MAX);
    struct query_context ctx = call->ctx;
    struct query_records page = { .has_next = true, .next = point_id_num(0) };
    out->list = arena_array(call->arena, left, sizeof(*out->list));
    TRY_ALLOC(out->list);
    ctx.arena = &scratch;
    for (; page.has_next && left > 0; left -= page.len) {
        const struct point_id offset = page.next;
        const struct shard_scroll q = { &offset,
                                        left < DOCUMENTS_MAX ? (uint32_t)left : DOCUMENTS_MAX,
                                        heads,
                                        { .with_payload = true } };
        arena_reset(&scratch);
        TRY(query_scroll(call->part, &ctx, &q, &page, &call->why));
        for (size_t i = 0; i < page.len; i++) {
            TRY(add_head(page.records[i].payload, call->arena, out));
            if (ctx.stats != NULL) {
                atomic_fetch_add(&ctx.stats->work, BYTE_STEPS * page.records[i].payload.len);
            }
        }
    }
    out->total = page.has_next ? out->total : out->scanned; /* Some may have gone meanwhile. */
    return SHOAL_OK;
}

static int compare_documents(const void *a, const void *b, void *request)
{
    const struct browsed_document *x = a;
    const struct browsed_document *y = b;
    const int by[] = { [BY_DATE] = slice_compare(y->date, x->date),
                       [BY_SIZE] = (x->size < y->size) - (x->size > y->size) };
    const int order = by[((const struct browse_request *)request)->order];
    return order != 0 ? order : slice_compare(x->id, y->id);
}

static int compare_groups(const void *a, const void *b)
{
    const struct browsed_group *x = a;
    const struct browsed_group *y = b;
    const int order = (x->count < y->count) - (x->count > y->count);
    return order != 0 ? order : slice_compare(x->name, y->name);
}

/* Turns the names of `len` documents into groups. An empty name is in none. */
static void merge_groups(struct browsed_groups *g, size_t len)
{
    qsort(g->list, len, sizeof(*g->list), compare_groups);
    for (size_t i = 0; i < len; i++) {
        if (g->len > 0 && slice_equal(g->list[g->len - 1].name, g->list[i].name)) {
            g->list[g->len - 1].count++;
        } else if (g->list[i].name.len > 0) {
            g->list[g->len++] = (struct browsed_group){ g->list[i].name, 1 };
        }
    }
    qsort(g->list, g->len, sizeof(*g->list), compare_groups);
    g->more = g->len > GROUPS_MAX ? g->len - GROUPS_MAX : 0;
    g->len -= g->more;
}

static enum shoal_err count_groups(struct browsed_page *p, struct arena *arena)
{
    p->kinds.list = arena_array(arena, p->scanned, sizeof(*p->kinds.list));
    p->folders.list = arena_array(arena, p->scanned, sizeof(*p->folders.list));
    if (p->kinds.list == NULL || p->folders.list == NULL) {
        return SHOAL_ENOMEM;
    }
    p->root = p->scanned > 0 ? p->list[0].id : SLICE_LIT("");
    for (const struct browsed_document *d = p->list; d < p->list + p->scanned; d++) {
        while (p->root.len > 0 &&
               (p->root.data[p->root.len - 1] != '/' || p->root.len >= d->id.len ||
                memcmp(p->root.data, d->id.data, p->root.len) != 0)) {
            p->root.len--;
        }
    }
    for (size_t i = 0; i < p->scanned; i++) {
        const struct slice rest = line_from(p->list[i].id, p->root.len);
        const struct slice file = document_file(rest);
        const char *slash = memchr(rest.data, '/', rest.len);
        const char *dot = memrchr(file.data, '.', file.len);
        p->folders.list[i].name = slice_make(rest.data,
                                             slash == NULL ? 0 : (size_t)(slash - rest.data));
        p->kinds.list[i].name = line_from(file,
                                          dot == NULL ? file.len : (size_t)(dot + 1 - file.data));
    }
    merge_groups(&p->kinds, p->scanned);
    merge_groups(&p->folders, p->scanned);
    return SHOAL_OK;
}

/* In strict mode the filter is free, as is that of the list of documents. */
static enum shoal_err browse(struct call *call, const void *request, void *reply)
{
    struct browse_request r = *(const struct browse_request *)request;
    struct browsed_page *p = reply;
    const struct filter *heads = NULL;
    const struct strict_read read = {
        .limit = r.limit, .is_filter_free = true, .filter = r.filter, .cost = 1
    };
    TRY(strict_hold_read(call_strict(call), &read));
    TRY(known_fields_check(call, r.filter));
    TRY(documents_beginnings(r.filter, call->arena, &heads));
    TRY(query_count(call->part, &call->ctx, heads, &p->total, &call->why));
    if (r.sample == 0 && p->total > SCANNED_MAX) {
        return err_set(&call->why, SHOAL_ETOOBIG, "%" PRIu64 " documents match; select at most %d",
                       p->total, SCANNED_MAX);
    }
    TRY(read_heads(call, heads, r.sample > 0 && r.sample < p->total ? r.sample : p->total, p));
    TRY(count_groups(p, call->arena));
    qsort_r(p->list, p->scanned, sizeof(*p->list), compare_documents, &r);
    const size_t left = r.offset < p->scanned ? p->scanned - r.offset : 0;
    p->list += p->scanned - left;
    p->len = left < r.limit ? left : r.limit;
    p->next = p->len < left ? r.offset + p->len : 0;
    TRY(backlog_status(call->gateway, call->part, &call->ctx, &p->backlog));
    return source_reads_summary(call, &p->sources);
}

static const char *const orders[] = { "name", "date", "size", NULL };
static const struct json_words order_words = { "name, date or size", orders, 3 };
static const struct json_type order_type = { JSON_WORD_TYPE(orders) };
static const struct json_key request_keys[] = {
    { JSON_FIELD_AS("order", struct browse_request, order, order_type), .take = json_take_word,
      .of = &order_words,
      .description = "`name` by default. Otherwise the newest or the largest come first." },
    { JSON_FIELD_OPT("limit", struct browse_request, limit), .min = 1, .max = DOCUMENTS_MAX,
      .description = "The page size; 100 by default." },
    { JSON_FIELD_OPT("offset", struct browse_request, offset), .max = UINT32_MAX,
      .description = "How many documents are skipped." },
    { JSON_FIELD_OPT("sample", struct browse_request, sample), .min = 1, .max = SCANNED_MAX,
      .description = "Only this many documents are read. Without it, at most 200,000 may match." },
    { REQUEST_FILTER("filter", struct browse_request, filter),
      .description = "Only the documents whose first chunk matches." },
    { REQUEST_SHARD_KEY },
};
static const struct json_type request_type = {
    JSON_OBJECT_TYPE(struct browse_request, request_keys),
    .defaults = &(const struct browse_request){ .limit = DOCUMENTS_LIST_DEFAULT },
};

static const struct json_key document_keys[] = {
    { JSON_FIELD("id", struct browsed_document, id), .description = "The document's id." },
    { JSON_FIELD("size", struct browsed_document, size),
      .description = "The file's size in bytes." },
    { JSON_FIELD("pages", struct browsed_document, pages), .if_empty = JSON_LEFT_OUT,
      .description = "The number of its pages." },
    { JSON_FIELD("date", struct browsed_document, date),
      .description = "When the file was modified or, if that is not known, stored." },
};
static const struct json_type listed_type = { JSON_OBJECT_TYPE(struct browsed_document,
                                                               document_keys) };
static const struct json_key group_keys[] = {
    { JSON_FIELD("name", struct browsed_group, name), .description = "The extension or folder." },
    { JSON_FIELD("count", struct browsed_group, count), .description = "Its documents." },
};
static const struct json_type group_type = { JSON_OBJECT_TYPE(struct browsed_group, group_keys) };
static const struct json_key page_keys[] = {
    { JSON_FIELD_LIST("documents", struct browsed_page, list, len, listed_type),
      .description = "The documents of this page." },
    { JSON_FIELD("total", struct browsed_page, total), .description = "How many match." },
    { JSON_FIELD("root", struct browsed_page, root), .description = "The folder that they share." },
    { JSON_FIELD_LIST("kinds", struct browsed_page, kinds.list, kinds.len, group_type),
      .description = "The 12 most frequent extensions." },
    { JSON_FIELD_LIST("folders", struct browsed_page, folders.list, folders.len, group_type),
      .description = "The 12 folders in `root` that have the most documents." },
    { JSON_FIELD("next_offset", struct browsed_page, next), .if_empty = JSON_AS_NULL,
      .description = "The `offset` of the next page; null after the last." },
};
static const struct json_type page_type = { JSON_OBJECT_TYPE(struct browsed_page, page_keys) };

const struct handler browse_handler = {
    .summary = "Lists documents by name, date or size, and counts them by kind and folder.",
    .request = &request_type,
    .reply = &page_type,
    .in_collection = true,
    .run = browse,
    .example = "{\"order\": \"date\", \"limit\": 10}",
};
