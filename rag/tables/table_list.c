#include "rag/tables/table_list.h"

#include "rag/ingest/documents_head.h"
#include "rag/ingest/documents_named.h"
#include "rag/ingest/documents_reuse.h"
#include "server/documents/payload.h"
#include "shard/filter/filter_term.h"

#define PAGE_HEADS 512
#define REACH_MIN 16 /* chunks on each side of a passage */
#define REACH_MAX 65536
#define EDGE_CHUNKS \
    4 /* They are longer than any sensible cell, so a table before them has ended. */
#define SCRATCH_BYTES_MAX (1U << 30)

struct table_lister {
    const struct table_scope *scope;
    const struct collection *group; /* its part with one shard key */
    const struct passage *passage;  /* whose document is meant; NULL: those of `heads` */
    const struct filter *heads;
    struct query_context ctx; /* with the scratch arena */
    struct arena scratch;
    struct buf tables;
    struct stored_table common; /* what the tables of the present document share */
    struct stored_piece *open;  /* the piece with which the part before has ended; may be NULL */
    struct table_list *out;
    struct errbuf *why;
};

/* Returns the table of the present document that the piece continues, or NULL. */
static struct stored_table *find_continued(const struct table_lister *r,
                                           const struct table_piece *p)
{
    struct stored_table *tables = (void *)r->tables.data;
    const size_t len = r->tables.len / sizeof(*tables);
    const uint32_t key = table_key(p->number);
    if (key == 0) {
        const bool goes_on = r->open != NULL && p->is_first &&
                             p->columns == r->open->piece.columns &&
                             (p->title.len == 0 || slice_equal(p->title, r->common.whole.title));
        return goes_on ? &tables[len - 1] : NULL;
    }
    /* The keys of a document's tables ascend. */
    for (size_t i = len; i-- > 0 && tables[i].document.data == r->common.document.data;) {
        if (table_key(tables[i].whole.number) <= key) {
            return table_key(tables[i].whole.number) == key ? &tables[i] : NULL;
        }
    }
    return NULL;
}

static void add_piece(struct table_lister *r, struct stored_piece *s)
{
    const struct table_piece *p = &s->piece;
    struct stored_table *continued = find_continued(r, p);
    if (continued != NULL) {
        struct table_piece *whole = &continued->whole;
        continued->last->next = s;
        continued->last = s;
        whole->number |= p->number;
        whole->end = p->end;
        whole->rows += p->rows;
        whole->totals += p->totals;
        whole->digest += p->digest;
        whole->first_date = p->first_date < whole->first_date ? p->first_date : whole->first_date;
        whole->last_date = p->last_date > whole->last_date ? p->last_date : whole->last_date;
    } else {
        r->common.pieces = r->common.last = s;
        r->common.whole = *p;
        (void)buf_append(&r->tables, &r->common, sizeof(r->common));
    }
    r->open = p->is_last && table_key(p->number) == 0 && r->tables.failed == SHOAL_OK ? s : NULL;
}

/* Clients may have changed the payload, so nothing in it is trusted. */
static enum shoal_err add_pieces(struct table_lister *r, struct json_value payload,
                                 const struct documents_head *head)
{
    struct arena *arena = r->scope->ctx->arena;
    struct json_value list;
    struct json_value v;
    const bool has_list = json_get(payload, "tables", &list);
    if (!has_list || json_len(list) == 0 || head->points_len == 0) {
        r->out->oversized += has_list && json_kind(list) == JSON_BOOL;
        /* A table may go on in a part that is gone, oversized, or without blocks. */
        r->common.is_partial |= has_list || !json_get(payload, "blocks", &v);
        r->open = NULL;
        return SHOAL_OK;
    }
    struct point_id *chunks = arena_array(arena, head->points_len, sizeof(*chunks));
    struct stored_piece *s = arena_array(arena, json_len(list), sizeof(*s));
    if (chunks == NULL || s == NULL) {
        return SHOAL_ENOMEM;
    }
    memcpy(chunks, head->points, head->points_len * sizeof(*chunks));
    for (struct json_iter it = json_iter(list); json_next(&it, NULL, &v); s++) {
        *s = (struct stored_piece){ { .title = SLICE_LIT("") }, chunks, head->points_len, NULL };
        if (json_decode(&table_piece_type, v, arena, &s->piece, NULL) == SHOAL_ENOMEM) {
            return SHOAL_ENOMEM;
        }
        if (s->piece.chunk < s->chunks_len &&
            s->piece.chunks - 1 < s->chunks_len - s->piece.chunk) {
            add_piece(r, s);
        } else {
            r->common.is_partial = true;
        }
    }
    return r->tables.failed;
}

static enum shoal_err read_part(struct table_lister *r, const struct documents_head *head)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    TRY(payload_parse(head->payload, &doc));
    return add_pieces(r, json_root(doc), head);
}

static struct slice keep(const struct table_lister *r, struct slice text)
{
    return slice_make(arena_strndup(r->scope->ctx->arena, text.data, text.len), text.len);
}

/* Releases before 0.7 have stored whole seconds. Their documents count as one arrival, and so keep
 * the names that they had. */
static int64_t arrival_of(const struct documents_head *head)
{
    return head->created_us % 1000000 == 0 ? 0 : head->created_us;
}

/* A client may give any hash for its file, so the hash and the revisions of the parts count too. */
uint64_t table_list_content(const struct documents_head *head)
{
    uint64_t digest = documents_mix(documents_mix(0, head->tenant), head->document);
    digest = documents_mix(documents_mix(digest, head->hash), head->part_hash);
    for (size_t i = 1; i < head->revisions_len; i++) {
        digest = documents_mix(digest, head->revisions[i]);
    }
    return digest;
}

static enum shoal_err read_document(struct table_lister *r, const struct documents_head *first)
{
    const size_t before = r->tables.len;
    struct stored_table *t = &r->common;
    struct documents_head head = *first;
    *t = (struct stored_table){ .collection = r->group,
                                .document = keep(r, first->document),
                                .tenant = keep(r, first->tenant),
                                .stamp = documents_stamp(first),
                                .content = table_list_content(first),
                                .arrival = arrival_of(first),
                                .shard_key = slice_from_str(r->group->shards[0].key),
                                .is_partial = first->hash.len == 0 };
    r->open = NULL;
    if (t->document.len == 0) {
        return SHOAL_OK;
    }
    enum shoal_err rc = t->document.data == NULL || t->tenant.data == NULL ? SHOAL_ENOMEM
                                                                           : read_part(r, first);
    for (uint32_t part = 1; part < first->parts && rc == SHOAL_OK && head.is_there; part++) {
        rc = documents_head_fetch_part(r->group, &r->ctx, first, part, &head, r->why);
        rc = rc != SHOAL_OK ? rc : read_part(r, &head);
    }
    for (size_t at = before; at < r->tables.len; at += sizeof(*t)) {
        struct stored_table *own = (void *)(r->tables.data + at);
        own->is_partial = t->is_partial;
        own->has_siblings = r->tables.len - before > sizeof(*t);
    }
    return rc;
}

static enum shoal_err read_documents(struct table_lister *r)
{
    struct query_records page = { .has_next = true, .next = point_id_num(0) };
    while (page.has_next) {
        const struct point_id offset = page.next;
        const struct shard_scroll q = {
            .offset = &offset, .limit = PAGE_HEADS, .filter = r->heads, .what.with_payload = true
        };
        arena_reset(&r->scratch);
        TRY(query_scroll(r->group, &r->ctx, &q, &page, r->why));
        for (size_t i = 0; i < page.len; i++) {
            struct documents_head head = { .id = page.records[i].id,
                                           .version = page.records[i].version,
                                           .parts = 1 };
            TRY(documents_head_read(page.records[i].payload, &r->scratch, &head));
            TRY(read_document(r, &head));
        }
    }
    return SHOAL_OK;
}

/* Adds the tables with the chunk `at`, as far as they lie within `reach` of it. SHOAL_ETOOBIG: one
 * may go on beyond that. */
static enum shoal_err read_window(struct table_lister *r, const struct open_document *d, size_t at,
                                  size_t reach)
{
    const size_t first = at > reach ? at - reach : 0;
    struct excerpt e;
    SCOPED(buf_release) struct buf pieces = buf_make(SCRATCH_BYTES_MAX);
    arena_reset(&r->scratch);
    TRY(documents_excerpt(d, first, at + reach + 1, &e, r->why));
    r->common.is_partial = e.has_holes || !d->is_whole;
    documents_find_tables(&e, &pieces);
    TRY(pieces.failed);
    for (size_t i = 0; i < pieces.len; i += sizeof(struct table_piece)) {
        struct table_piece *p = (void *)(pieces.data + i);
        if (p->end <= r->passage->begin || p->begin >= r->passage->end) {
            continue;
        }
        const size_t last = documents_find_chunk(d, &e.records[p->chunk + p->chunks - 1].id);
        struct stored_piece *s = arena_alloc(r->scope->ctx->arena, sizeof(*s));
        p->chunk = documents_find_chunk(d, &e.records[p->chunk].id);
        p->chunks = last + 1 - p->chunk;
        p->title = r->passage->section;
        p->columns = 0; /* It is in no series. */
        p->is_first = false;
        if (p->chunk + reach < at + EDGE_CHUNKS || last + EDGE_CHUNKS > at + reach || s == NULL) {
            return s == NULL ? SHOAL_ENOMEM : SHOAL_ETOOBIG;
        }
        *s = (struct stored_piece){ *p, d->chunks, d->chunks_len, NULL };
        add_piece(r, s);
    }
    return SHOAL_OK;
}

static enum shoal_err read_around(struct table_lister *r)
{
    const struct passage *p = r->passage;
    const size_t before = r->tables.len;
    struct open_document d = { .collection = r->group,
                               .ctx = r->scope->ctx,
                               .filter = r->scope->filter,
                               .id = p->document,
                               .tenant = p->tenant };
    struct documents_head head = { .parts = 1 };
    TRY(documents_head_fetch_of(r->group, d.tenant, &r->ctx, &d.id, 1, &head, r->why));
    if (head.document.len == 0) {
        return SHOAL_OK;
    }
    TRY(read_document(r, &head));
    if (r->tables.len > before) {
        return SHOAL_OK;
    }
    enum shoal_err rc = documents_open(&d, r->why);
    const size_t at = documents_find_chunk(&d, &p->id);
    if (rc != SHOAL_OK || at == d.chunks_len) { /* It may have been replaced or deleted by now. */
        return rc == SHOAL_ENOTFOUND ? SHOAL_OK : rc;
    }
    d.ctx = &r->ctx;
    rc = SHOAL_ETOOBIG;
    for (size_t reach = REACH_MIN; reach <= REACH_MAX && rc == SHOAL_ETOOBIG; reach *= 8) {
        r->tables.len = before;
        rc = read_window(r, &d, at, reach);
    }
    return rc;
}

/* Each shard key is read by itself, since two may have documents with one id. */
static enum shoal_err read_list(struct table_lister *r)
{
    const struct collection *c = r->scope->collection;
    enum shoal_err rc = SHOAL_OK;
    struct slice all;
    *r->out = (struct table_list){ .len = 0 };
    r->ctx = *r->scope->ctx;
    r->ctx.arena = &r->scratch;
    r->group = c;
    arena_init(&r->scratch, SCRATCH_BYTES_MAX);
    buf_init(&r->tables, TABLE_LIST_MAX * sizeof(struct stored_table));
    for (size_t g = 0; g < c->groups_len && rc == SHOAL_OK; g++) {
        const struct slice key = collection_group_key(c, g);
        if (key.len > 0) {
            rc = collection_choose(c, &(struct collection_keys){ .list = &key, .len = 1 },
                                   r->scope->ctx->arena, &r->group, r->why);
        }
        if (rc == SHOAL_OK && (key.len > 0 || c->groups_len == 1)) {
            rc = r->passage != NULL ? read_around(r) : read_documents(r);
        }
    }
    arena_release(&r->scratch);
    const enum shoal_err kept = buf_keep(&r->tables, r->scope->ctx->arena, &all);
    if (kept == SHOAL_ETOOBIG) {
        return err_set(r->why, kept, "there are over %d tables; choose documents by a filter",
                       TABLE_LIST_MAX);
    }
    if (rc != SHOAL_OK || kept != SHOAL_OK) {
        return rc != SHOAL_OK ? rc : kept;
    }
    return table_list__unite((void *)all.data, all.len / sizeof(struct stored_table),
                             r->scope->ctx->arena, r->out);
}

/* Makes the filter for the scope's first chunks that meet a condition. */
static enum shoal_err choose_heads(const struct table_scope *scope, struct filter_term condition,
                                   const struct filter **out)
{
    TRY(documents_beginnings(scope->filter, scope->ctx->arena, out));
    return filter_build(WHERE_ALL(WHERE(*out), condition), scope->ctx->arena, out);
}

enum shoal_err table_list_read(const struct table_scope *scope, uint64_t columns,
                               struct table_list *out, struct errbuf *why)
{
    struct table_lister r = { .scope = scope, .out = out, .why = why };
    const struct filter_term marked = WHERE_IS(DOCUMENTS_DIGEST, SLICE_LIT(DOCUMENTS_MARK_TABLES));
    const struct filter_term alike = WHERE_ANY(WHERE_ABOVE("parts", 1),
                                               WHERE_EQUALS("tables[].columns", columns));
    TRY(choose_heads(scope, columns == 0 ? marked : WHERE_ALL(marked, alike), &r.heads));
    return read_list(&r);
}

enum shoal_err table_list_around(const struct table_scope *scope, const struct passage *p,
                                 struct table_list *out, struct errbuf *why)
{
    return read_list(
        &(struct table_lister){ .scope = scope, .passage = p, .out = out, .why = why });
}

enum shoal_err table_list_count_earlier(const struct table_scope *scope, uint64_t *out,
                                        struct errbuf *why)
{
    const struct slice mark = SLICE_LIT(DOCUMENTS_MARK_BLOCKS);
    const struct filter *filter = NULL;
    /* A keyword index is certain of the first condition, and a text index of the second. */
    TRY(choose_heads(
        scope, WHERE_NONE(WHERE_IS(DOCUMENTS_DIGEST, mark), WHERE_WORDS(DOCUMENTS_DIGEST, mark)),
        &filter));
    return query_count(scope->collection, scope->ctx, filter, out, why);
}

void table_list_add_provenance(const struct stored_table *tables, size_t len, struct arena *arena,
                               struct provenance *out)
{
    for (size_t i = 0; i < len && !out->covers_all; i++) {
        const struct provenance_entry entry = { .document = tables[i].document,
                                                .tenant = tables[i].tenant };
        provenance_add(out, entry, arena);
    }
}
