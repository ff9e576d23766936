#include "rag/migrate/record_step.h"

#include "base/array.h"
#include "base/json/json_members.h"
#include "base/log.h"
#include "base/order.h"
#include "base/point/hidden_members.h"
#include "rag/document_keys.h"
#include "rag/migrate/part_move.h"
#include "rag/migrate/stored_point.h"
#include "rag/payload_index.h"
#include "server/documents/layout.h"
#include "server/documents/payload.h"

#include <stdlib.h>

#define PAGE_LEN 64
#define IDS_PAGE_LEN 4096
#define PAGE_BYTES_MAX (1U << 30)
#define BUCKETS_LEN (1U << 16)
#define SUSPECTS_MAX (1U << 20) /* that wait for one reading of the heads */
#define SWEEP_BYTES_MAX (1U << 30)

struct orphan_suspect {
    struct shard_guard point;
    uint64_t document, revision; /* hashes of its members */
    bool is_named;
};

/* The work under one shard key. */
struct orphan_sweep {
    struct migration_run *run;
    const struct collection *c;
    struct arena *arena;
    uint64_t *buckets;
    struct orphan_suspect
        *suspects; /* ascending. While there are some, heads clear them of suspicion. */
    size_t suspects_len, suspects_cap;
    uint64_t *spared; /* hashes of the documents and revisions whose points all stay */
    size_t spared_len, spared_cap;
    uint64_t deleted;
};

static bool may_be_due(const struct query_info *info)
{
    const struct shard_field *chunks = payload_index_find(info, PAYLOAD_CHUNK);
    return chunks != NULL && chunks->points > 0;
}

/* --- reading ---------------------------------------------------------------------------------- */

static struct query_context context_of(const struct orphan_sweep *s, struct arena *arena)
{
    return (struct query_context){ .clock = gateway_clock(s->run->gateway),
                                   .deadline_ns = migration_run_deadline_ns(s->run),
                                   .arena = arena,
                                   .latest = true };
}

static enum shoal_err fetch(const struct orphan_sweep *s, const struct point_id *ids, size_t len,
                            struct shard_fetch what, struct arena *arena, struct query_records *out)
{
    const struct query_context ctx = context_of(s, arena);
    TRY(migration_run_read_on(s->run));
    return query_fetch(s->c, &ctx, ids, len, &what, out, s->run->why);
}

typedef enum shoal_err sweep_page_fn(struct orphan_sweep *s, const struct query_records *page);

static enum shoal_err each_page(struct orphan_sweep *s, struct shard_scroll scroll,
                                sweep_page_fn *visit)
{
    struct query_records page = { .has_next = true };
    struct point_id offset;
    while (page.has_next) {
        SCOPED(arena_release) struct arena arena = arena_make(PAGE_BYTES_MAX);
        const struct query_context ctx = context_of(s, &arena);
        TRY(migration_run_read_on(s->run));
        TRY(query_scroll(s->c, &ctx, &scroll, &page, s->run->why));
        TRY(visit(s, &page));
        offset = page.next;
        scroll.offset = &offset;
    }
    return SHOAL_OK;
}

/* --- what heads name -------------------------------------------------------------------------- */

static uint64_t *bucket_of(const struct orphan_sweep *s, uint64_t hash)
{
    return &s->buckets[(hash >> 32) % BUCKETS_LEN]; /* A document's ids share their low bits. */
}

static uint64_t hash_member(struct json_value payload, const char *key)
{
    const struct slice text = json_string_or(payload, key, "");
    return text.len == 0 ? 0 : documents_mix(0, text);
}

static enum shoal_err spare(struct orphan_sweep *s, uint64_t hash)
{
    return hash == 0 ? SHOAL_OK
                     : ARRAY_PUSH(s->arena, s->spared, s->spared_len, &s->spared_cap, hash);
}

static enum shoal_err name_points(struct orphan_sweep *s, struct json_value first,
                                  struct arena *arena)
{
    struct named_points named;
    TRY(former_points_read(first, arena, &named));
    for (size_t i = 0; i < named.len + named.spare; i++) {
        const struct point_id *id = &named.list[i];
        const uint64_t hash = point_id_hash(id);
        size_t at = 0;
        if (s->suspects_len == 0) {
            *bucket_of(s, hash) += stored_id_may_be_ours(id) ? hash : 0;
            continue;
        }
        LOWER_BOUND(at, s->suspects_len, point_id_compare(&s->suspects[at].point.id, id) < 0);
        if (at < s->suspects_len && point_id_compare(&s->suspects[at].point.id, id) == 0) {
            s->suspects[at].is_named = true;
        }
    }
    return SHOAL_OK;
}

static enum shoal_err name_parts(struct orphan_sweep *s, const struct point_id *ids, size_t len)
{
    SCOPED(arena_release) struct arena arena = arena_make(PAGE_BYTES_MAX);
    struct query_records found;
    TRY(fetch(s, ids, len, (struct shard_fetch){ .with_payload = true }, &arena, &found));
    for (size_t i = 0; i < found.len; i++) {
        SCOPED(json_free) struct json_doc *doc = NULL;
        TRY(payload_parse(found.records[i].payload, &doc));
        TRY(name_points(s, json_root(doc), &arena));
    }
    return SHOAL_OK;
}

/* A point of a revision goes with its document, whether or not a list has it. */
static enum shoal_err spare_revisions(struct orphan_sweep *s, struct json_value head)
{
    struct json_value list;
    struct json_value v;
    struct slice text;
    if (s->suspects_len == 0 || !json_get(head, STORED_REVISIONS_MEMBER, &list)) {
        return SHOAL_OK;
    }
    for (struct json_iter it = json_iter(list); json_next(&it, NULL, &v);) {
        TRY(json_string(v, &text) && text.len > 0 ? spare(s, documents_mix(0, text)) : SHOAL_OK);
    }
    return spare(s, hash_member(head, REVISION_MEMBER));
}

static enum shoal_err advance(struct orphan_sweep *s, struct slice owner, struct slice document)
{
    struct migration_run *run = s->run;
    const struct unit_move move = {
        .collection = s->c, .owner = owner, .key = document, .is_whole = true, .is_brief = true
    };
    TRY(migration_run_check_imports(run));
    TRY(migration_run_continue(run));
    TRY_PREFIX(unit_move(run->gateway, &move, migration_run_deadline_ns(run), run->why), run->why,
               "document `%.*s`", (int)document.len, document.data);
    return SHOAL_OK;
}

/* *has_changed: the document was brought nearer to today's form, and is to be read again. Its parts
 * cannot be found without its owner, or from a head under a former id. Then they all stay. */
static enum shoal_err visit_head(struct orphan_sweep *s, const struct shard_record *r,
                                 struct arena *arena, bool *has_changed)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    SCOPED(buf_release) struct buf owner = buf_make(STORED_OWNER_BYTES_MAX);
    struct point_id *parts = NULL;
    size_t parts_len = 0;
    TRY(payload_parse(r->payload, &doc));
    const struct json_value head = json_root(doc);
    const struct slice document = json_string_or(head, PAYLOAD_DOCUMENT, "");
    const bool is_due = part_move_is_due(head);
    *has_changed = false;
    if (!is_due && stored_head_parts(head) == 1) {
        TRY(spare_revisions(s, head));
        return name_points(s, head, arena);
    }
    const bool is_head = stored_point_is_head(&r->id, head, &owner);
    const struct point_id present = documents_key_id(buf_slice(&owner), document);
    TRY(owner.failed == SHOAL_ENOMEM ? SHOAL_ENOMEM : SHOAL_OK);
    if (!is_head || point_id_compare(&r->id, &present) != 0) {
        TRY(stored_id_may_be_ours(&r->id) ? spare(s, hash_member(head, PAYLOAD_DOCUMENT))
                                          : SHOAL_OK);
        return name_points(s, head, arena);
    }
    if (is_due) {
        *has_changed = true;
        return advance(s, buf_slice(&owner), document);
    }
    TRY(stored_head_list_parts(&r->id, head, buf_slice(&owner), arena, &parts, &parts_len));
    for (size_t at = 0; at < parts_len; at += PAGE_LEN) {
        TRY(name_parts(s, parts + at, min_u64(parts_len - at, PAGE_LEN)));
    }
    TRY(spare_revisions(s, head));
    return name_points(s, head, arena);
}

static enum shoal_err visit_heads(struct orphan_sweep *s, const struct query_records *page)
{
    SCOPED(arena_release) struct arena arena = arena_make(PAGE_BYTES_MAX);
    for (size_t i = 0; i < page->len; i++) {
        struct query_records head = { .records = &page->records[i], .len = 1 };
        for (bool has_changed = true; has_changed && head.len > 0;) {
            TRY(visit_head(s, head.records, &arena, &has_changed));
            arena_reset(&arena);
            TRY(has_changed ? fetch(s, &page->records[i].id, 1,
                                    (struct shard_fetch){ .with_payload = true }, &arena, &head)
                            : SHOAL_OK);
        }
    }
    return SHOAL_OK;
}

static enum shoal_err read_heads(struct orphan_sweep *s)
{
    struct shard_scroll scroll = { .limit = PAGE_LEN, .what.with_payload = true };
    TRY(documents_beginnings(NULL, s->arena, &scroll.filter));
    return each_page(s, scroll, visit_heads);
}

/* --- orphans ---------------------------------------------------------------------------------- */

static bool is_spared(const struct orphan_sweep *s, uint64_t hash)
{
    return s->spared_len > 0 &&
           bsearch(&hash, s->spared, s->spared_len, sizeof(hash), order_u64) != NULL;
}

/* SHOAL_EEXISTS: one of them has changed. */
static enum shoal_err try_delete(struct orphan_sweep *s, const struct shard_guard *points,
                                 size_t len)
{
    SCOPED(arena_release) struct arena arena = arena_make(PAGE_BYTES_MAX);
    struct point_id ids[PAGE_LEN];
    const struct op op = { .kind = OP_DELETE, .points = ids, .points_len = (uint32_t)len };
    struct query_written written = { .changed = 0 };
    for (size_t i = 0; i < len; i++) {
        ids[i] = points[i].id;
    }
    TRY(migration_run_continue(s->run));
    const struct query_context ctx = context_of(s, &arena);
    const enum shoal_err rc = query_write_guarded(s->c, &ctx, &op, points, len, &written,
                                                  s->run->why);
    s->deleted += written.changed;
    return rc;
}

static enum shoal_err delete_unchanged(struct orphan_sweep *s, const struct shard_guard *points,
                                       size_t len)
{
    const enum shoal_err rc = len == 0 ? SHOAL_OK : try_delete(s, points, len);
    if (rc != SHOAL_EEXISTS) {
        return rc;
    }
    err_clear(s->run->why);
    for (size_t i = 0; len > 1 && i < len; i++) {
        TRY(delete_unchanged(s, &points[i], 1));
    }
    return SHOAL_OK;
}

/* The heads are read twice, since one that a write moves to today's id can escape one reading. */
static enum shoal_err delete_orphans(struct orphan_sweep *s)
{
    struct shard_guard page[PAGE_LEN];
    size_t len = 0;
    if (s->suspects_len == 0) {
        return SHOAL_OK;
    }
    TRY(read_heads(s));
    TRY(read_heads(s));
    TRY(migration_run_check_imports(s->run));
    if (s->spared_len > 0) {
        qsort(s->spared, s->spared_len, sizeof(*s->spared), order_u64);
    }
    for (const struct orphan_suspect *p = s->suspects; p < s->suspects + s->suspects_len; p++) {
        if (!p->is_named && !is_spared(s, p->document) && !is_spared(s, p->revision)) {
            page[len++] = p->point;
        }
        if (len == PAGE_LEN) {
            TRY(delete_unchanged(s, page, len));
            len = 0;
        }
    }
    s->suspects_len = 0;
    return delete_unchanged(s, page, len);
}

/* A head that no reading of heads has met has lost its number or its list to a client. */
static enum shoal_err examine(struct orphan_sweep *s, const struct shard_record *r)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    SCOPED(buf_release) struct buf owner = buf_make(STORED_OWNER_BYTES_MAX);
    struct json_value list;
    TRY(payload_parse(r->payload, &doc));
    const struct json_value payload = json_root(doc);
    const struct orphan_suspect suspect = { .point = { .id = r->id, .version = r->version },
                                            .document = hash_member(payload, PAYLOAD_DOCUMENT),
                                            .revision = hash_member(payload, REVISION_MEMBER) };
    if (stored_point_is_head(&r->id, payload, &owner)) {
        const bool is_met = json_u64_or(payload, PAYLOAD_CHUNK, 1) == 0 &&
                            json_get(payload, STORED_POINTS_MEMBER, &list);
        return is_met ? SHOAL_OK : spare(s, suspect.document);
    }
    TRY(owner.failed == SHOAL_ENOMEM ? SHOAL_ENOMEM : SHOAL_OK);
    return stored_point_is_passage(&r->id, payload) || stored_point_is_blank(r, payload)
               ? ARRAY_PUSH(s->arena, s->suspects, s->suspects_len, &s->suspects_cap, suspect)
               : SHOAL_OK;
}

static enum shoal_err examine_all(struct orphan_sweep *s, const struct point_id *ids, size_t len)
{
    SCOPED(arena_release) struct arena arena = arena_make(PAGE_BYTES_MAX);
    struct query_records found = { .len = 0 };
    TRY(len == 0 ? SHOAL_OK : fetch(s, ids, len, move_everything(s->c), &arena, &found));
    for (size_t i = 0; i < found.len; i++) {
        TRY(examine(s, &found.records[i]));
    }
    return s->suspects_len < SUSPECTS_MAX ? SHOAL_OK : delete_orphans(s);
}

static enum shoal_err find_suspects(struct orphan_sweep *s, const struct query_records *page)
{
    struct point_id ids[PAGE_LEN];
    size_t len = 0;
    for (const struct shard_record *r = page->records; r < page->records + page->len; r++) {
        if (stored_id_may_be_ours(&r->id) && *bucket_of(s, point_id_hash(&r->id)) != 0) {
            ids[len++] = r->id;
        }
        if (len == PAGE_LEN) {
            TRY(examine_all(s, ids, len));
            len = 0;
        }
    }
    return examine_all(s, ids, len);
}

static enum shoal_err subtract_stored(struct orphan_sweep *s, const struct query_records *page)
{
    for (const struct shard_record *r = page->records; r < page->records + page->len; r++) {
        const uint64_t hash = point_id_hash(&r->id);
        *bucket_of(s, hash) -= stored_id_may_be_ours(&r->id) ? hash : 0;
    }
    return SHOAL_OK;
}

static enum shoal_err sweep_group(struct migration_run *run, const struct collection *c)
{
    SCOPED(arena_release) struct arena arena = arena_make(SWEEP_BYTES_MAX);
    struct orphan_sweep s = { .run = run, .c = c, .arena = &arena };
    const struct shard_scroll ids = { .limit = IDS_PAGE_LEN };
    uint64_t uneven = 0;
    TRY_ALLOC(s.buckets = arena_array(&arena, BUCKETS_LEN, sizeof(*s.buckets)));
    TRY(read_heads(&s));
    TRY(each_page(&s, ids, subtract_stored));
    for (size_t i = 0; i < BUCKETS_LEN; i++) {
        uneven |= s.buckets[i];
    }
    TRY(uneven == 0 ? SHOAL_OK : each_page(&s, ids, find_suspects));
    TRY(delete_orphans(&s));
    if (s.deleted > 0) {
        log_warn("passages without a document were deleted", LOG_STR("collection", c->name),
                 LOG_U64("points", s.deleted));
    }
    return SHOAL_OK;
}

const struct migration_step record_step = {
    .name = "records", .may_be_due = may_be_due, .run = sweep_group, .waits_for_imports = true
};
