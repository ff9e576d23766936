#include "server/snapshot/reopened.h"

#include "base/json/json_members.h"
#include "base/json/json_read.h"
#include "base/log.h"
#include "base/utf8.h"
#include "query/readers.h"
#include "server/documents/layout.h"
#include "server/documents/payload.h"
#include "shard/filter/filter_lookup.h"

#include <stdlib.h>

#define PAGE_LEN 256
#define PAGE_NS UINT64_C(10000000000)
#define BYTES_MAX ((size_t)1 << 30)
#define NAMES_BYTES_MAX 160

struct listed_document {
    struct point_id id; /* It comes first, for filter_id_compare. */
    struct slice readers;
};

struct reopened_names {
    size_t count, shown;
    char text[NAMES_BYTES_MAX];
};

struct comparison {
    struct reopened *r;
    struct reopened_names back, opened;
};

typedef enum shoal_err head_fn(void *arg, const struct point_id *id, struct json_value payload);

static enum shoal_err each_head(struct reopened *r, struct slice name, head_fn *take, void *arg)
{
    struct collection *c = NULL;
    struct arena arena;
    struct query_context ctx = { .clock = gateway_clock(r->gateway), .arena = &arena };
    struct query_records page = { .has_next = true };
    struct shard_scroll q = { .limit = PAGE_LEN, .what.with_payload = true };
    struct point_id next;
    enum shoal_err rc = gateway_collection(r->gateway, name, &c, &r->why);
    arena_init(&arena, BYTES_MAX);
    while (rc == SHOAL_OK && page.has_next) {
        arena_reset(&arena);
        ctx.deadline_ns = clock_mono_ns(ctx.clock) + PAGE_NS;
        rc = documents_beginnings(NULL, &arena, &q.filter);
        rc = rc == SHOAL_OK ? query_scroll(c, &ctx, &q, &page, &r->why) : rc;
        for (size_t i = 0; rc == SHOAL_OK && i < page.len; i++) {
            struct json_doc *doc = NULL;
            rc = json_parse(page.records[i].payload, &doc, &r->why);
            rc = rc == SHOAL_OK ? take(arg, &page.records[i].id, json_root(doc)) : rc;
            json_free(doc);
        }
        next = page.next;
        q.offset = &next;
    }
    arena_release(&arena);
    collection_unref(c);
    r->why.code = rc;
    return rc;
}

static enum shoal_err remember(void *arg, const struct point_id *id, struct json_value payload)
{
    struct reopened *r = arg;
    struct listed_document d = { .id = *id };
    struct json_value list;
    if (json_given(payload, READERS_MEMBER, &list)) {
        TRY(json_keep(&(struct json_reader){ .arena = &r->arena }, list, &d.readers));
    }
    return buf_append(&r->before, &d, sizeof(d));
}

void reopened_begin(struct reopened *r, struct gateway *g, struct slice collection)
{
    struct catalog_map *m = gateway_map(g);
    const struct catalog_collection *c = catalog_map_find(m, collection);
    struct collection_settings s;
    buf_init(&r->before, BYTES_MAX);
    arena_init(&r->arena, BYTES_MAX);
    if (c != NULL && settings_parse(slice_from_str(c->settings), &r->arena, &s, NULL) == SHOAL_OK &&
        s.embedder.len > 0 && (s.has_readers || s.access.has_erased)) {
        r->gateway = g;
    }
    catalog_map_unref(m);
    if (r->gateway != NULL && each_head(r, collection, remember, r) == SHOAL_OK &&
        r->before.len > 0) {
        qsort(r->before.data, r->before.len / sizeof(struct listed_document),
              sizeof(struct listed_document), filter_id_compare);
    }
}

static bool has_reader(struct json_value list, struct slice name)
{
    struct json_value v;
    struct slice other;
    for (struct json_iter it = json_iter(list); json_next(&it, NULL, &v);) {
        if (json_string(v, &other) && slice_equal(other, name)) {
            return true;
        }
    }
    return json_string(list, &other) && slice_equal(other, name);
}

/* What cannot be compared counts as wider. */
static bool is_wider(struct json_value payload, struct slice before)
{
    SCOPED(json_free) struct json_doc *was = NULL;
    struct json_value v;
    struct slice name;
    if (!json_given(payload, READERS_MEMBER, &v) || json_kind(v) != JSON_ARRAY ||
        json_parse(before, &was, NULL) != SHOAL_OK) {
        return true;
    }
    for (struct json_iter it = json_iter(v); json_next(&it, NULL, &v);) {
        if (!json_string(v, &name) ||
            (!slice_is(name, "nobody") && !has_reader(json_root(was), name))) {
            return true;
        }
    }
    return false;
}

static enum shoal_err compare(void *arg, const struct point_id *id, struct json_value payload)
{
    struct comparison *c = arg;
    const struct buf *before = &c->r->before;
    const struct listed_document *was = before->len == 0
                                            ? NULL
                                            : bsearch(id, before->data, before->len / sizeof(*was),
                                                      sizeof(*was), filter_id_compare);
    if (was != NULL && (was->readers.len == 0 || !is_wider(payload, was->readers))) {
        return SHOAL_OK;
    }
    struct reopened_names *names = was == NULL ? &c->back : &c->opened;
    const struct slice name = json_string_or(payload, PAYLOAD_DOCUMENT, "");
    const size_t len = strlen(names->text);
    char text[ERRBUF_TEXT_MAX];
    (void)slice_put(text, sizeof(text), 0, slice_make(name.data, utf8_cut(name, sizeof(text) - 1)));
    log_warn("a restore has reopened a document", LOG_STR("document", text),
             LOG_STR("how", was == NULL ? "back" : "more readers"));
    names->count++;
    if (len + name.len + 3 <= sizeof(names->text)) {
        (void)snprintf(names->text + len, sizeof(names->text) - len, "%s%s", len > 0 ? ", " : "",
                       text);
        names->shown++;
    }
    return SHOAL_OK;
}

static void warn_of(struct warning *w, const char *what, const struct reopened_names *names)
{
    if (names->count > names->shown) {
        warning_set(w, "%s: %s and %zu more, which the log names", what, names->text,
                    names->count - names->shown);
    } else if (names->count > 0) {
        warning_set(w, "%s: %s", what, names->text);
    }
}

void reopened_report(struct reopened *r, struct slice collection, struct warning *warning)
{
    struct comparison c = { .r = r };
    if (r->gateway == NULL) {
        return;
    }
    if (r->why.code != SHOAL_OK || each_head(r, collection, compare, &c) != SHOAL_OK) {
        warning_set(warning, "documents that were erased or hidden since may be open again: %s",
                    err_why(&r->why, r->why.code));
    }
    warn_of(warning, "deleted or erased documents are back", &c.back);
    warn_of(warning, "documents have their former readers again", &c.opened);
}

void reopened_release(struct reopened *r)
{
    buf_release(&r->before);
    arena_release(&r->arena);
}
