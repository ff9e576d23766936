#include "rag/background/source_marks.h"

#include "base/hash.h"
#include "base/json/json_body.h"
#include "base/json/json_literal.h"
#include "base/log.h"
#include "base/scan.h"
#include "base/scope.h"
#include "query/own.h"
#include "query/readers.h"
#include "rag/ingest/documents_head.h"
#include "rag/ingest/documents_named.h"
#include "rag/source/source_settings.h"
#include "server/catalog/settings_access.h"
#include "server/documents/payload.h"
#include "server/service/request.h"
#include "shard/filter/filter_term.h"

#include <inttypes.h>

#define MARKS_BYTES_MAX (256U << 10)
#define ADOPTED_BYTES_MAX (192U << 10)
#define HISTORY_BYTES_MAX (64U << 10) /* Beyond it, an edit drops the mark of the former bytes. */
#define PAGE_LEN 256
#define CATALOG_WAIT_NS UINT64_C(5000000000)
#define KEY_SIZE 17
#define MARKS_MEMBER "access_marks" /* of printed settings */

static const struct errbuf erased = {
    .code = SHOAL_EDENIED, .text = "its document was erased, so it is kept out; delete the file"
};

/* The documents that one call marks, and the changes that they bring. */
struct mark_batch {
    struct call *call;
    const struct catalog_map *map;
    const struct collection *collection;
    struct slice tenant; /* whom the collection's owner names; data NULL: none */
    bool has_marks;
    struct json_value marks;
    struct buf added_text, dropped_text;
    struct json_writer added, dropped; /* Each has an open object. */
};

static void release_batch(struct mark_batch *b)
{
    buf_release(&b->added_text);
    buf_release(&b->dropped_text);
}
SCOPE_VALUE(struct mark_batch, release_batch);

/* The batch has its call and its map, which is NULL without memory. */
static enum shoal_err begin_batch(struct mark_batch *b)
{
    struct json_value owner;
    b->collection = call_strict(b->call).collection;
    json_begin_body(&b->added, &b->added_text, SETTINGS_TEXT_MAX);
    json_begin_body(&b->dropped, &b->dropped_text, SETTINGS_TEXT_MAX);
    TRY_ALLOC(b->map);
    if (collection_owner(b->collection).len > 0) {
        TRY(request_parse(b->call, collection_owner(b->collection), &owner));
        (void)json_get_string(owner, READERS_TENANT, &b->tenant);
    }
    return SHOAL_OK;
}

static enum shoal_err end_object(struct json_writer *w, struct arena *arena, struct slice *out)
{
    json_end_object(w);
    return buf_keep(w->out, arena, out);
}

/* Returns the source that may have made the document, or NULL. */
static const struct catalog_record *find_source(const struct mark_batch *b, struct slice id)
{
    size_t len = 0;
    struct catalog_record *const *records = source_records(b->map, b->collection->name, &len);
    for (size_t i = 0; i < len; i++) {
        if (collection_owner(b->collection).len > 0 &&
            (b->tenant.data == NULL || !slice_is(b->tenant, source_tenant(records[i]).text))) {
            continue;
        }
        const struct slice name = slice_from_str(strchr(records[i]->name, '/') + 1);
        if (source_is_mirror(records[i]) || line_begins(id, "file://") ||
            (id.len > name.len && id.data[name.len] == '/' &&
             memcmp(id.data, name.data, name.len) == 0)) {
            return records[i];
        }
    }
    return NULL;
}

/* Returns how many keys the document has. The hash of a remote's file is only a version. */
static size_t make_keys(const struct mark_batch *b, struct slice id, struct slice hash,
                        char keys[2][KEY_SIZE])
{
    const struct catalog_record *source = find_source(b, id);
    const struct slice owner = collection_owner(b->collection);
    const uint64_t seed = owner.len == 0 ? 0 : hash64(owner.data, owner.len);
    const struct slice texts[] = { id, hash };
    const size_t len = source == NULL ? 0 : 1 + (size_t)(source_is_local(source) && hash.len > 0);
    for (size_t i = 0; i < len; i++) {
        (void)snprintf(keys[i], KEY_SIZE, "%016" PRIx64,
                       hash64_seeded(texts[i].data, texts[i].len, seed + i));
    }
    return len;
}

static enum shoal_err read_head(struct call *call, struct slice id, struct documents_head *out)
{
    struct query_context ctx = call->ctx;
    ctx.latest = true;
    return documents_head_fetch(call_strict(call).collection, &ctx, &id, 1, out, &call->why);
}

/* --- marking ---------------------------------------------------------------------------------- */

/* SHOAL_EEXISTS: nothing changes. */
static enum shoal_err add_marks(void *arg, struct collection_settings *s, struct arena *arena,
                                struct errbuf *why)
{
    const struct slice *patch = arg;
    const struct access_settings before = s->access;
    const enum shoal_err rc = settings_access_patch(&s->access.marks, *patch, arena);
    if (rc == SHOAL_ETOOBIG ||
        (s->access.marks.len > MARKS_BYTES_MAX && s->access.marks.len > before.marks.len)) {
        return err_set(why, SHOAL_ETOOBIG, "the collection has %u KiB of such marks already",
                       MARKS_BYTES_MAX >> 10);
    }
    return rc == SHOAL_OK && slice_equal(s->access.marks, before.marks) ? SHOAL_EEXISTS : rc;
}

/* Returns the name of a source of the documents in *source, which stays NULL if they have none. */
static enum shoal_err print_marks(struct call *call, const struct documents_request *request,
                                  struct slice value, struct slice *out, const char **source)
{
    SCOPED(release_batch) struct mark_batch b = { .call = call, .map = call_map(call) };
    TRY(begin_batch(&b));
    for (size_t i = 0; i < request->len; i++) {
        const struct slice id = request->list[i].id;
        const struct catalog_record *record = find_source(&b, id);
        if (record == NULL) {
            continue;
        }
        struct documents_head head = { .is_there = false };
        char keys[2][KEY_SIZE];
        const enum shoal_err rc = read_head(call, id, &head);
        *source = head.is_there || rc != SHOAL_OK ? strchr(record->name, '/') + 1 : *source;
        TRY(rc);
        for (size_t k = head.is_there ? make_keys(&b, id, head.hash, keys) : 0; k > 0; k--) {
            json_member_raw(&b.added, keys[k - 1], value);
        }
    }
    return end_object(&b.added, call->arena, out);
}

static enum shoal_err mark(struct call *call, const struct documents_request *request,
                           struct slice value, bool erases)
{
    const uint64_t soon_ns = clock_mono_ns(call->ctx.clock) + CATALOG_WAIT_NS;
    struct slice patch;
    const char *source = NULL;
    enum shoal_err rc = print_marks(call, request, value, &patch, &source);
    if (rc == SHOAL_OK && source != NULL) {
        rc = gateway_change_collection(
            call->gateway, slice_from_str(call_strict(call).collection->name), add_marks, &patch,
            soon_ns < call->ctx.deadline_ns ? soon_ns : call->ctx.deadline_ns, &call->why);
    }
    const struct errbuf why = call->why;
    err_clear(&call->why);
    if (rc == SHOAL_OK || rc == SHOAL_EEXISTS) {
        return source != NULL && erases
                   ? call_warn(call, "the source `%s` may still have the files; they are kept out",
                               source)
                   : SHOAL_OK;
    }
    if (source == NULL) {
        return err_set(&call->why, rc, "%s", err_why(&why, rc));
    }
    return call_warn(call, "the source `%s` %s: %s", source,
                     erases ? "will bring the documents back unless their files are deleted"
                            : "drops these readers if a file is renamed or away for a moment",
                     err_why(&why, rc));
}

enum shoal_err source_marks_hide(struct call *call, const struct documents_request *request)
{
    const bool opens = slice_is(request->readers, DOCUMENT_EVERYBODY);
    return mark(call, request, opens ? SLICE_LIT("null") : request->readers, false);
}

enum shoal_err source_marks_erase(struct call *call, const struct documents_request *request)
{
    return request->len == 0 ? SHOAL_OK : mark(call, request, SLICE_LIT("false"), true);
}

/* --- following -------------------------------------------------------------------------------- */

/* Marks that nobody has asked for. They replace none. */
struct following {
    struct slice added, dropped;
    bool adopts;
};

static enum shoal_err follow_marks(void *arg, struct collection_settings *s, struct arena *arena,
                                   struct errbuf *why)
{
    const struct following *f = arg;
    const struct slice before = s->access.marks;
    struct slice marks = f->added;
    (void)why;
    if (!f->adopts && before.len > HISTORY_BYTES_MAX) {
        TRY(settings_access_patch(&s->access.marks, f->dropped, arena));
    }
    if (f->adopts && before.len == 0) {
        TRY(settings_access_patch(&s->access.stamps, SLICE_LIT("{" ACCESS_ADOPTED_MEMBER "}"),
                                  arena));
    }
    TRY(settings_access_patch(&marks, s->access.marks, arena));
    s->access.marks = marks;
    const size_t max = f->adopts ? ADOPTED_BYTES_MAX : MARKS_BYTES_MAX;
    return marks.len > max && marks.len > before.len ? SHOAL_ETOOBIG : SHOAL_OK;
}

/* Stores the changes of the batch. */
static enum shoal_err follow(struct mark_batch *b, bool adopts)
{
    struct call *call = b->call;
    struct following f = { .adopts = adopts };
    TRY(end_object(&b->added, call->arena, &f.added));
    TRY(end_object(&b->dropped, call->arena, &f.dropped));
    return slice_is(f.added, "{}")
               ? SHOAL_OK
               : gateway_change_collection(
                     call->gateway, slice_from_str(b->collection->name), follow_marks, &f,
                     clock_mono_ns(call->ctx.clock) + CATALOG_WAIT_NS, &call->why);
}

/* A source goes on without the marks for which there is no room. */
static enum shoal_err forgive_size(const struct mark_batch *b, enum shoal_err rc)
{
    if (rc != SHOAL_ETOOBIG) {
        return rc;
    }
    log_warn("there is no room to remember hidden files, so a rename or an absence may open them",
             LOG_STR("collection", b->collection->name));
    err_clear(&b->call->why);
    return SHOAL_OK;
}

/* Each write of a source comes here, so settings that cannot have marks are not parsed. */
static enum shoal_err read_marks(struct mark_batch *b)
{
    const struct catalog_collection *c = catalog_map_resolve(b->map, b->call->names[0]);
    struct json_value settings;
    if (c == NULL) {
        return SHOAL_ENOTFOUND;
    }
    if (strstr(c->settings, "\"" MARKS_MEMBER "\"") != NULL) {
        TRY(request_parse(b->call, slice_from_str(c->settings), &settings));
        b->has_marks = json_get(settings, MARKS_MEMBER, &b->marks);
    }
    return SHOAL_OK;
}

/* --- applying --------------------------------------------------------------------------------- */

/* A mark for the bytes of an empty file would hide every new file that is saved in two steps. */
static bool has_content(const struct document_in *d)
{
    return d->is_part || d->reuses_ocr || d->data.len > 0 ||
           (d->text.len > 0 && !line_has_only(d->text, " \t\r\n"));
}

static enum shoal_err apply_marks(struct mark_batch *b, struct document_in *d)
{
    char keys[2][KEY_SIZE];
    char former[2][KEY_SIZE];
    struct json_value v;
    struct json_value list = b->marks;
    struct documents_head head;
    const size_t len = make_keys(b, d->id, d->hash, keys);
    if (d->moved_from.len > 0 && make_keys(b, d->moved_from, SLICE_LIT(""), former) > 0 &&
        json_get(b->marks, former[0], &v) && json_kind(v) == JSON_ARRAY) {
        list = v;
    }
    for (size_t k = len; k > 0; k--) {
        if (json_get(b->marks, keys[k - 1], &v)) {
            d->problem = json_kind(v) == JSON_ARRAY ? d->problem : &erased;
            list = v;
        }
    }
    if (json_kind(list) != JSON_ARRAY || d->problem != NULL || d->part > 0 || d->readers.len > 0 ||
        !has_content(d)) {
        return SHOAL_OK;
    }
    TRY(read_head(b->call, d->id, &head));
    for (size_t k = 0; k < len; k++) {
        JSON_ADD(&b->added, KV_IF(!json_get(b->marks, keys[k], &v), KV(keys[k], list)));
    }
    if (!slice_equal(head.hash, d->hash) && make_keys(b, d->id, head.hash, former) == 2 &&
        json_get(b->marks, former[1], &v) && json_kind(v) == JSON_ARRAY) {
        JSON_ADD(&b->dropped, KV_NULL(former[1]));
    }
    return head.readers.len == 0
               ? json_keep(&(struct json_reader){ .arena = b->call->arena }, list, &d->readers)
               : SHOAL_OK;
}

enum shoal_err source_marks_apply(struct call *call, struct documents_request *request)
{
    SCOPED(release_batch) struct mark_batch b = { .call = call, .map = call_map(call) };
    TRY_ALLOC(b.map);
    TRY(read_marks(&b));
    if (!b.has_marks) {
        return SHOAL_OK;
    }
    struct document_in *list = arena_array(call->arena, request->len, sizeof(*list));
    TRY_ALLOC(list);
    TRY(begin_batch(&b));
    for (size_t i = 0; i < request->len; i++) {
        list[i] = request->list[i];
        TRY(apply_marks(&b, &list[i]));
    }
    request->list = list;
    return forgive_size(&b, follow(&b, false));
}

/* --- adopting --------------------------------------------------------------------------------- */

static enum shoal_err adopt_head(struct mark_batch *b, const char *source_name,
                                 const struct access_rules *stamps, struct slice payload,
                                 struct arena *arena)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    TRY(json_parse(payload, &doc, &b->call->why));
    const struct json_value head = json_root(doc);
    const struct slice id = json_string_or(head, PAYLOAD_DOCUMENT, "");
    const struct catalog_record *source = find_source(b, id);
    struct slice list = SLICE_LIT("[]"); /* also for a member that names nobody */
    struct json_value v;
    char keys[2][KEY_SIZE];
    if (source == NULL || strcmp(source->name, source_name) != 0 ||
        !json_get(head, PAYLOAD_SOURCE, &v) || !json_get(head, READERS_MEMBER, &v)) {
        return SHOAL_OK;
    }
    if (readers_check(v, NULL) == SHOAL_OK) {
        TRY(json_keep(&(struct json_reader){ .arena = arena }, v, &list));
    }
    list = slice_is(list, READERS_NOBODY) ? SLICE_LIT("[]") : list;
    const size_t len = slice_equal(list, access_rules_readers(stamps, SLICE_LIT(""), id))
                           ? 0
                           : make_keys(b, id, json_string_or(head, "hash", ""), keys);
    for (size_t k = 0; k < len; k++) {
        if (!b->has_marks || !json_get(b->marks, keys[k], &v)) {
            json_member_raw(&b->added, keys[k], list);
        }
    }
    return SHOAL_OK;
}

static enum shoal_err adopt_heads(struct mark_batch *b, const char *source,
                                  const struct access_rules *stamps)
{
    struct call *call = b->call;
    SCOPED(arena_release) struct arena arena = arena_make(call->arena->max);
    struct query_context ctx = call->ctx;
    struct shard_scroll q = { .limit = PAGE_LEN, .what.with_payload = true };
    struct query_records page = { .has_next = true };
    struct point_id next;
    TRY(filter_build(WHERE_NONE(WHERE_EMPTY(READERS_MEMBER)), call->arena, &q.filter));
    TRY(documents_beginnings(q.filter, call->arena, &q.filter));
    ctx.arena = &arena;
    ctx.latest = true;
    while (page.has_next) {
        arena_reset(&arena);
        TRY(query_scroll(b->collection, &ctx, &q, &page, &call->why));
        for (size_t i = 0; i < page.len; i++) {
            TRY(adopt_head(b, source, stamps, page.records[i].payload, &arena));
        }
        next = page.next;
        q.offset = &next;
    }
    return follow(b, true);
}

enum shoal_err source_marks_adopt(struct call *call, const struct catalog_map *m,
                                  const char *source, const struct access_rules *stamps)
{
    SCOPED(release_batch) struct mark_batch b = { .call = call, .map = m };
    TRY(begin_batch(&b));
    TRY(read_marks(&b));
    return forgive_size(&b, adopt_heads(&b, source, stamps));
}
