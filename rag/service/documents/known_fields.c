#include "rag/service/documents/known_fields.h"

#include "base/hash.h"
#include "base/point/hidden_members.h"
#include "base/point/shared_member.h"
#include "base/scope.h"
#include "base/typo.h"
#include "query/own.h"
#include "query/readers.h"
#include "rag/backlog.h"
#include "rag/parts.h"
#include "rag/retrieve/recency.h"
#include "server/auth/caller.h"
#include "server/collection/strict_hold.h"
#include "server/documents/payload.h"
#include "shard/field/field.h"
#include "shard/filter/filter_names.h"
#include "shard/filter/filter_term.h"

#include <stdio.h>

#define REMEMBERED_NS (UINT64_C(600) * 1000000000)
/* So many documents are searched for the likely field. Heads may be large, so pages are short. */
#define SAMPLE_MAX 1024U
#define SAMPLE_PAGE 16U
#define LIKELY_MAX 64 /* bytes of its last key */
#define HOW_TO_DECLARE "A payload index declares a field that none has yet"

const char *const known_fields_of_documents[] = {
    "metadata",     "document",     "path_words",   "title",    "section",    "text",
    "chunk",        "chunks",       "begin",        "end",      "page",       "pages",
    "line",         "source",       "hash",         "stored",   "size",       "modified",
    "reader",       "warnings",     "embedder",     "original", "file",       "ocr",
    "version",      "created",      "updated",      "set",      "table_tail", TENANT_MEMBER,
    READERS_MEMBER, EXPIRES_MEMBER, BACKLOG_MEMBER, NULL
};

struct field_check {
    struct call *call;
    const struct collection *collection;
    struct query_context ctx;
    bool remembers;
    bool is_order; /* The field is that of `order_by`, and no filter's. */
};

/* What some documents tell of a field. */
struct field_sample {
    struct slice key; /* the last of its path */
    size_t documents;
    bool is_there; /* if only as an empty list, which no filter finds */
    char likely[LIKELY_MAX + 1];
    size_t distance;
    bool is_in_metadata, likely_is_in_metadata;
};

/* --- asking the shards ------------------------------------------------------------------------ */

static enum shoal_err find_field(const struct field_check *c, struct slice path, bool *is_there)
{
    struct shard_scroll q = { .limit = 1 };
    struct query_records found;
    TRY(filter_has_field(path, c->ctx.arena, &q.filter));
    TRY(query_scroll(c->collection, &c->ctx, &q, &found, &c->call->why));
    *is_there = found.len > 0;
    return SHOAL_OK;
}

/* An index on the field, or on one within it, declares it. */
static enum shoal_err find_index(const struct field_check *c, struct slice path, bool *is_there)
{
    struct query_info info;
    TRY(query_info(collection_whole(c->collection), &c->ctx, &info, &c->call->why));
    for (size_t i = 0; i < info.fields_len; i++) {
        const struct slice name = info.fields[i].name;
        *is_there |= name.len >= path.len && memcmp(name.data, path.data, path.len) == 0 &&
                     (name.len == path.len || name.data[path.len] == '.' ||
                      name.data[path.len] == '[');
    }
    return SHOAL_OK;
}

static bool see_siblings(void *arg, struct json_value object)
{
    struct field_sample *s = arg;
    struct json_value v;
    struct slice key;
    for (struct json_iter it = json_iter(object);
         json_kind(object) == JSON_OBJECT && json_next(&it, &key, &v);) {
        char name[LIKELY_MAX + 1];
        (void)snprintf(name, sizeof(name), "%.*s", (int)key.len, key.data);
        const size_t distance = key.len > LIKELY_MAX ? TYPO_NONE : typo_distance(s->key, name);
        s->is_there |= !s->is_in_metadata && slice_equal(key, s->key);
        if (distance < s->distance) {
            s->distance = distance;
            s->likely_is_in_metadata = s->is_in_metadata;
            memcpy(s->likely, name, sizeof(name));
        }
    }
    return true;
}

static enum shoal_err see_document(struct slice payload, const struct json_path *path,
                                   struct field_sample *s)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct json_value metadata;
    TRY(payload_parse(payload, &doc));
    s->documents++;
    s->is_in_metadata = false;
    if (path->len > 1) {
        const struct json_path parent = { path->steps, path->len - 1 };
        (void)json_path_walk(&parent, json_root(doc), see_siblings, s);
        return SHOAL_OK;
    }
    (void)see_siblings(s, json_root(doc));
    s->is_in_metadata = true;
    (void)(json_get(json_root(doc), SHARED_MEMBER, &metadata) && see_siblings(s, metadata));
    return SHOAL_OK;
}

static enum shoal_err take_sample(const struct field_check *c, const struct json_path *path,
                                  struct field_sample *s)
{
    SCOPED(arena_release) struct arena scratch = arena_make(c->ctx.arena->max);
    struct query_context ctx = c->ctx;
    struct shard_scroll q = { .limit = SAMPLE_PAGE, .what.with_payload = true };
    struct query_records page = { .has_next = true };
    struct point_id offset;
    ctx.arena = &scratch;
    *s = (struct field_sample){ .key = path->steps[path->len - 1].key, .distance = TYPO_NONE };
    TRY(filter_build(WHERE_ANY(WHERE_EQUALS(PAYLOAD_CHUNK, 0), WHERE_EMPTY(PAYLOAD_CHUNK)),
                     c->ctx.arena, &q.filter));
    while (page.has_next && !s->is_there && s->documents < SAMPLE_MAX) {
        arena_reset(&scratch);
        TRY(query_scroll(c->collection, &ctx, &q, &page, &c->call->why));
        for (size_t i = 0; i < page.len; i++) {
            TRY(see_document(page.records[i].payload, path, s));
        }
        offset = page.next;
        q.offset = &offset;
    }
    return SHOAL_OK;
}

/* --- one field -------------------------------------------------------------------------------- */

static enum shoal_err refuse(const struct field_check *c, struct slice name, struct slice likely)
{
    return err_refuse(&c->call->why, "%s: no document has `%.*s`%s%.*s%s " HOW_TO_DECLARE,
                      c->is_order ? "order_by" : "filter", (int)name.len, name.data,
                      likely.len > 0 ? "; did you mean `" : "", (int)likely.len, likely.data,
                      likely.len > 0 ? "`?" : ".");
}

static enum shoal_err refuse_for_own(const struct field_check *c, struct slice name,
                                     const char *own)
{
    return err_refuse(&c->call->why,
                      "filter: no document has `%.*s`. Its own field needs the long form: "
                      "{\"must\": [{\"key\": \"%s\", ..}]}, with \"range\": {\"lt\": ..} or "
                      "\"match\": {\"value\": ..}. " HOW_TO_DECLARE,
                      (int)name.len, name.data, own);
}

/* Returns the payload's key for a field that Shoal writes, or NULL. */
static const char *own_field(struct slice key)
{
    for (const char *const *own = known_fields_of_documents; *own != NULL; own++) {
        if (slice_is(key, *own)) {
            return *own;
        }
    }
    return NULL;
}

/* A short filter names the metadata, but its author may mean the document's own field of that name.
 * Returns the payload's key for that field, or NULL. */
static const char *own_namesake(const struct filter_name *name)
{
    if (name->path.len != 2 || !slice_is(name->path.steps[0].key, SHARED_MEMBER)) {
        return NULL;
    }
    const struct slice key = name->path.steps[1].key;
    return slice_is(key, "id")            ? PAYLOAD_DOCUMENT
           : slice_is(key, "expires_at")  ? EXPIRES_MEMBER
           : slice_is(key, "readers")     ? READERS_MEMBER
           : slice_is(key, SHARED_MEMBER) ? NULL
                                          : own_field(key);
}

static enum shoal_err name_likely(const struct json_path *path, const struct field_sample *s,
                                  struct arena *arena, struct slice *out)
{
    struct json_step *steps = arena_array(arena, path->len + 1, sizeof(*steps));
    struct json_path likely = { steps, path->len + s->likely_is_in_metadata };
    TRY_ALLOC(steps);
    memcpy(steps, path->steps, path->len * sizeof(*steps));
    steps[0].key = s->likely_is_in_metadata ? SLICE_LIT(SHARED_MEMBER) : steps[0].key;
    steps[likely.len - 1] = (struct json_step){ JSON_STEP_KEY, .key = slice_from_str(s->likely) };
    return field_name(&likely, arena, out);
}

/* *is_known stays false for a caller who sees no point. */
static enum shoal_err judge(const struct field_check *c, const struct filter_name *name,
                            bool *is_known)
{
    struct slice likely = SLICE_LIT("");
    struct field_sample sample;
    TRY(find_field(c, name->text, is_known));
    TRY(*is_known ? SHOAL_OK : find_index(c, name->text, is_known));
    if (*is_known) {
        return SHOAL_OK;
    }
    if (!slice_is(name->path.steps[0].key, SHARED_MEMBER)) {
        struct buf text = buf_make(c->ctx.arena->max);
        struct slice within;
        bool is_within = false;
        (void)buf_printf(&text, SHARED_MEMBER ".%.*s", (int)name->text.len, name->text.data);
        TRY(buf_keep(&text, c->ctx.arena, &within));
        TRY(find_field(c, within, &is_within));
        if (is_within) {
            return refuse(c, name->text, within);
        }
    }
    const char *own = c->is_order ? NULL : own_namesake(name);
    bool has_own = false;
    TRY(own == NULL ? SHOAL_OK : find_field(c, slice_from_str(own), &has_own));
    if (!name->widens && !has_own) {
        *is_known = true;
        return SHOAL_OK;
    }
    TRY(take_sample(c, &name->path, &sample));
    *is_known = sample.is_there;
    if (sample.is_there || sample.documents == 0) {
        return SHOAL_OK;
    }
    if (has_own) {
        return refuse_for_own(c, name->text, own);
    }
    TRY(sample.distance == TYPO_NONE ? SHOAL_OK
                                     : name_likely(&name->path, &sample, c->ctx.arena, &likely));
    return refuse(c, name->text, likely);
}

static bool needs_check(const struct filter_name *name)
{
    const struct slice first = name->path.steps[0].key;
    if (slice_is(first, SHARED_MEMBER)) {
        return (name->widens && name->path.len > 1) || own_namesake(name) != NULL;
    }
    return own_field(first) == NULL;
}

static uint64_t mix(uint64_t digest, struct slice text)
{
    return hash64_seeded(text.data, text.len, digest);
}

/* It differs for callers who see different points, and changes with time. */
static uint64_t remembered_as(const struct field_check *c, const struct filter_name *name)
{
    const struct caller *caller = c->call->caller;
    const uint64_t numbers[] = { clock_mono_ns(c->ctx.clock) / REMEMBERED_NS, name->widens,
                                 c->collection->shards[0].id, c->collection->shards_len,
                                 collection_is_confined(c->collection) };
    uint64_t digest = mix(hash64(numbers, sizeof(numbers)), name->text);
    digest = mix(mix(digest, slice_from_str(c->collection->name)), collection_owner(c->collection));
    for (size_t i = 0; caller != NULL && i < caller->readers_len; i++) {
        digest = mix(digest, caller->readers[i]);
    }
    for (size_t i = 0; caller != NULL && i < caller->grants_len; i++) {
        digest = mix(digest, caller->grants[i].filter);
    }
    return digest;
}

static enum shoal_err check_name(void *arg, const struct filter_name *name)
{
    struct field_check c = *(const struct field_check *)arg;
    if (!needs_check(name)) {
        return SHOAL_OK;
    }
    const uint64_t digest = remembered_as(&c, name);
    _Atomic uint64_t *place = &rag_parts(c.call->gateway)->known_fields[digest % KNOWN_FIELDS_MAX];
    if (c.remembers && atomic_load_explicit(place, memory_order_relaxed) == digest) {
        return SHOAL_OK;
    }
    bool is_known = false;
    const enum shoal_err judged = judge(&c, name, &is_known);
    if (judged == SHOAL_EINVAL && !c.ctx.latest) { /* The replica may be behind. */
        err_clear(&c.call->why);
        c.ctx.latest = true;
        TRY(judge(&c, name, &is_known));
    } else {
        TRY(judged);
    }
    if (is_known) {
        atomic_store_explicit(place, digest, memory_order_relaxed);
    }
    return SHOAL_OK;
}

/* --- filters ---------------------------------------------------------------------------------- */

static enum shoal_err check(struct call *call, const struct filter *filter, bool remembers,
                            bool is_order)
{
    struct field_check c = { call, call_strict(call).collection, call->ctx, remembers, is_order };
    c.ctx.partial = NULL;
    c.ctx.latest |= !remembers;
    const enum shoal_err checked = filter_each_name(filter, call->arena, check_name, &c);
    /* The shard that a partial result goes without may have the field. */
    if (remembers && query_may_skip(&call->ctx, checked, &call->why)) {
        err_clear(&call->why);
        return SHOAL_OK;
    }
    return checked;
}

enum shoal_err known_fields_check(struct call *call, const struct filter *filter)
{
    return check(call, filter, true, false);
}

enum shoal_err known_fields_check_anew(struct call *call, const struct filter *filter)
{
    return check(call, filter, false, false);
}

/* A missing field hides no document from an order. A caller who sees only some documents may well
 * have none with it yet, and whether others have it is not theirs to learn. So they are warned. */
static enum shoal_err spare_confined(struct call *call, enum shoal_err checked)
{
    if (checked != SHOAL_EINVAL || !collection_is_confined(call_strict(call).collection)) {
        return checked;
    }
    const struct errbuf refusal = call->why;
    err_clear(&call->why);
    return call_warn(call, "%s", refusal.text);
}

enum shoal_err known_fields_check_order(struct call *call, struct slice order_by)
{
    const struct filter *unordered = NULL;
    if (!slice_begins(order_by, SHARED_MEMBER ".")) {
        return SHOAL_OK;
    }
    TRY(filter_is_absent(order_by, call->arena, &unordered, &call->why));
    return spare_confined(call, check(call, unordered, true, true));
}

enum shoal_err known_fields_check_recency(struct call *call, const struct passages_recency *recency)
{
    struct slice path;
    const struct filter *undated = NULL;
    if (recency->field.len == 0) {
        return SHOAL_OK;
    }
    TRY(recency_path(recency->field, call->arena, &path));
    TRY(filter_is_absent(path, call->arena, &undated, &call->why));
    const enum shoal_err checked = check(call, undated, true, false);
    if (checked != SHOAL_EINVAL) {
        return checked;
    }
    err_clear(&call->why);
    (void)err_set(
        &call->why, checked,
        "recency.field: no document has `%.*s` in its metadata, of those that you may see. "
        "A payload index on `metadata.%.*s` declares a field that none has yet",
        (int)recency->field.len, recency->field.data, (int)recency->field.len, recency->field.data);
    return spare_confined(call, checked);
}
