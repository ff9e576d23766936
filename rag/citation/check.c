#include "rag/citation/check.h"

#include "base/array.h"
#include "base/scan.h"
#include "query/own.h"
#include "query/own_id.h"
#include "rag/citation/place.h"
#include "rag/retrieve/passage_metadata.h"
#include "rag/tables/table_basis.h"
#include "sync/store.h"

#include <stdlib.h>

struct cited_document {
    struct open_document open; /* It has its chunks once `is_open` is set. */
    struct documents_head head;
    struct chunk_digests digests;
    bool is_fetched, is_there, is_open;
};

struct checked_citation {
    const struct sent_citation *sent;
    struct citation_status *status;
    struct cited_document *document;
    const struct point_id *ids; /* of the chunks that the next fetch is to compare; NULL: none */
    struct passage *place;      /* NULL: its text has not been found */
    bool has_point;             /* Its id is still one of its document, or of a plain point. */
};

/* The tables that have these columns, or with 0 all. */
struct listed_tables {
    uint64_t columns;
    struct table_list list;
};

struct citation_check {
    const struct collection *collection;
    const struct query_context *ctx;
    struct errbuf *why;
    struct checked_citation *citations;
    struct cited_document *documents;
    struct listed_tables *tables;
    size_t len, documents_len, tables_len;
};

static size_t chunks_of(const struct checked_citation *c)
{
    return c->sent->digest.before + 1 + c->sent->digest.after;
}

/* --- chunks ----------------------------------------------------------------------------------- */

static int compare_records(const void *a, const void *b)
{
    return point_id_compare(&((const struct shard_record *)a)->id,
                            &((const struct shard_record *)b)->id);
}

/* Fetches the points, and sorts them for find_chunk(). */
static enum shoal_err fetch_chunks(const struct citation_check *k, const struct point_id *ids,
                                   size_t len, struct query_records *out)
{
    const struct shard_fetch what = { .with_payload = true };
    *out = (struct query_records){ .len = 0 };
    TRY(len > 0 ? query_fetch(k->collection, k->ctx, ids, len, &what, out, k->why) : SHOAL_OK);
    if (out->len > 0) {
        qsort(out->records, out->len, sizeof(*out->records), compare_records);
    }
    return SHOAL_OK;
}

static const struct shard_record *find_chunk(const struct query_records *found, struct point_id id)
{
    const struct shard_record key = { .id = id };
    return found->len > 0 ? bsearch(&key, found->records, found->len, sizeof(key), compare_records)
                          : NULL;
}

static enum shoal_err read_chunk(const struct citation_check *k, const struct shard_record *r,
                                 struct passage *out, bool *has_text)
{
    const struct query_hit point = { .id = r->id, .payload = r->payload };
    return passage_read(k->collection, &point, k->ctx->arena, out, has_text);
}

/* Only a caller who sees all points has documents of several owners under one id. */
static bool sees_all_owners(const struct citation_check *k)
{
    return collection_owner(k->collection).len == 0;
}

/* --- documents -------------------------------------------------------------------------------- */

static struct cited_document *add_document(struct citation_check *k, struct slice id,
                                           struct slice tenant)
{
    struct cited_document *d = k->documents;
    for (; d < k->documents + k->documents_len; d++) {
        if (slice_equal(d->open.id, id) && slice_equal(d->open.tenant, tenant)) {
            return d;
        }
    }
    k->documents_len++;
    *d = (struct cited_document){
        .open = { k->collection, k->ctx, .id = id, .tenant = tenant },
        .is_fetched = id.len == 0,
    };
    return d;
}

/* A tenant's own citations do not name it, and another caller may check them. */
static bool lacks_tenant(const struct citation_check *k, const struct sent_citation *s)
{
    return s->tenant.len == 0 && s->document.len > 0 && sees_all_owners(k) &&
           own_id_is_owned(&s->id);
}

/* Gives each citation its document. One that lacks its tenant takes that of its point. */
static enum shoal_err add_documents(struct citation_check *k)
{
    struct point_id ids[CITATIONS_CHECKED_MAX];
    struct query_records found;
    size_t len = 0;
    for (const struct checked_citation *c = k->citations; c < k->citations + k->len; c++) {
        if (lacks_tenant(k, c->sent)) {
            ids[len++] = c->sent->id;
        }
    }
    TRY(fetch_chunks(k, ids, len, &found));
    for (struct checked_citation *c = k->citations; c < k->citations + k->len; c++) {
        const struct sent_citation *s = c->sent;
        const struct shard_record *r = lacks_tenant(k, s) ? find_chunk(&found, s->id) : NULL;
        struct passage chunk;
        bool has_text = false;
        TRY(r != NULL ? read_chunk(k, r, &chunk, &has_text) : SHOAL_OK);
        c->document = add_document(k, s->document, has_text ? chunk.tenant : s->tenant);
    }
    return SHOAL_OK;
}

/* Fetches the heads of all documents of one tenant. A trace only keeps the readers of a document
 * that was deleted. */
static enum shoal_err fetch_heads(struct citation_check *k, struct slice tenant)
{
    struct cited_document *wanted[CITATIONS_CHECKED_MAX];
    struct slice keys[CITATIONS_CHECKED_MAX];
    size_t len = 0;
    for (struct cited_document *d = k->documents; d < k->documents + k->documents_len; d++) {
        if (!d->is_fetched && slice_equal(d->open.tenant, tenant)) {
            keys[len] = d->open.id;
            wanted[len++] = d;
        }
    }
    struct documents_head *heads = arena_array(k->ctx->arena, len, sizeof(*heads));
    TRY_ALLOC(heads);
    TRY(documents_head_fetch_of(k->collection, tenant, k->ctx, keys, len, heads, k->why));
    for (size_t i = 0; i < len; i++) {
        wanted[i]->head = heads[i];
        wanted[i]->is_fetched = true;
        wanted[i]->is_there = heads[i].is_there && slice_equal(heads[i].document, keys[i]) &&
                              !line_begins(heads[i].hash, STORE_TRACE);
    }
    return SHOAL_OK;
}

static enum shoal_err open_once(const struct citation_check *k, struct cited_document *d)
{
    const bool was_open = d->is_open;
    d->is_open = true;
    return was_open ? SHOAL_OK : documents_open_head(&d->open, &d->head, k->why);
}

/* --- passages --------------------------------------------------------------------------------- */

/* Expects the passage around its id, where it is unless its document has changed. */
static enum shoal_err expect_in_place(const struct citation_check *k, struct checked_citation *c)
{
    const struct passage_digest *digest = &c->sent->digest;
    struct open_document *d = &c->document->open;
    if (chunks_of(c) == 1) {
        c->ids = &c->sent->id;
        return SHOAL_OK;
    }
    if (!c->document->is_there) {
        return SHOAL_OK;
    }
    TRY(open_once(k, c->document));
    const size_t at = documents_find_chunk(d, &c->sent->id);
    if (at >= digest->before && at + digest->after < d->chunks_len) {
        c->ids = d->chunks + (at - digest->before);
    }
    return SHOAL_OK;
}

static enum shoal_err expect_anywhere(const struct citation_check *k, struct checked_citation *c)
{
    struct cited_document *d = c->document;
    if (c->place != NULL || c->sent->digest.text == 0 || !d->is_there) {
        return SHOAL_OK;
    }
    TRY(open_once(k, d));
    if (d->digests.ids == NULL) {
        TRY(citation__read_digests(&d->open, &d->digests, k->why));
    }
    c->ids = citation__find_run(&d->digests, c->sent->digest.text, chunks_of(c));
    return SHOAL_OK;
}

static bool belongs_to(const struct citation_check *k, const struct passage *chunk,
                       const struct open_document *d)
{
    return slice_equal(chunk->document, d->id) &&
           (!sees_all_owners(k) || slice_equal(chunk->tenant, d->tenant));
}

/* Gives the citation its place if the expected chunks are its document's, and have its digest. */
static enum shoal_err compare_chunks(const struct citation_check *k, struct checked_citation *c,
                                     const struct query_records *found)
{
    struct arena *arena = k->ctx->arena;
    const size_t len = chunks_of(c);
    struct passage *chunks = arena_array(arena, len, sizeof(*chunks));
    uint64_t digest = 0;
    TRY_ALLOC(chunks);
    for (size_t i = 0; i < len; i++) {
        const struct shard_record *r = find_chunk(found, c->ids[i]);
        if (r == NULL) {
            return SHOAL_OK;
        }
        bool has_text = false;
        TRY(read_chunk(k, r, &chunks[i], &has_text));
        if (has_text && !belongs_to(k, &chunks[i], &c->document->open)) {
            return SHOAL_OK;
        }
        c->has_point |= has_text;
        digest = passage_digest_extend(digest, chunks[i].digest.text);
    }
    if (digest != c->sent->digest.text) {
        return SHOAL_OK;
    }
    TRY_ALLOC(c->place = arena_alloc(arena, sizeof(*c->place)));
    return citation__place(c->sent, chunks, len, arena, c->place);
}

/* Fetches the chunks that the citations expect, and compares them. */
static enum shoal_err compare_expected(const struct citation_check *k)
{
    struct query_records found;
    struct point_id *ids = NULL;
    size_t len = 0;
    size_t cap = 0;
    for (const struct checked_citation *c = k->citations; c < k->citations + k->len; c++) {
        if (c->ids != NULL) {
            TRY(ARRAY_SPLICE(k->ctx->arena, ids, len, &cap, len, c->ids, chunks_of(c)));
        }
    }
    TRY(fetch_chunks(k, ids, len, &found));
    for (struct checked_citation *c = k->citations; c < k->citations + k->len; c++) {
        TRY(c->ids != NULL ? compare_chunks(k, c, &found) : SHOAL_OK);
        c->ids = NULL;
    }
    return SHOAL_OK;
}

/* --- states ----------------------------------------------------------------------------------- */

static enum shoal_err list_once(struct citation_check *k, uint64_t columns,
                                const struct table_list **out)
{
    struct listed_tables *t = k->tables;
    while (t < k->tables + k->tables_len && t->columns != columns) {
        t++;
    }
    *out = &t->list;
    if (t < k->tables + k->tables_len) {
        return SHOAL_OK;
    }
    const struct table_scope scope = { k->collection, k->ctx, .filter = NULL };
    k->tables_len++;
    t->columns = columns;
    return table_list_read(&scope, columns, &t->list, k->why);
}

static enum shoal_err compare_tables(struct citation_check *k, const struct checked_citation *c,
                                     bool *is_same)
{
    const struct table_basis *basis = &c->sent->digest.tables;
    const struct table_list *list = NULL;
    switch (basis->reach) {
    case REACH_NO_TABLE: *is_same = true; return SHOAL_OK;
    case REACH_LOST: *is_same = false; return SHOAL_OK;
    case REACH_DOCUMENT:
        *is_same = c->document->is_there &&
                   table_list_content(&c->document->head) == basis->content;
        return SHOAL_OK;
    default:
        TRY(list_once(k, basis->columns, &list));
        *is_same = table_basis_content(basis, list) == basis->content;
        return SHOAL_OK;
    }
}

static enum shoal_err decide(struct citation_check *k, const struct checked_citation *c,
                             enum citation_state *out)
{
    const struct passage_digest *digest = &c->sent->digest;
    if (!c->document->is_there && !c->has_point) {
        const bool names_nothing = c->sent->document.len == 0 && !passage_digest_is_set(digest);
        *out = names_nothing ? CITATION_UNKNOWN : CITATION_GONE;
        return SHOAL_OK;
    }
    if (!passage_digest_is_set(digest)) {
        *out = CITATION_UNKNOWN;
        return SHOAL_OK;
    }
    bool stands = c->place != NULL || digest->text == 0;
    if (c->place != NULL && digest->metadata != 0) {
        TRY(passages_complete_metadata(k->collection, k->ctx, NULL, c->place, 1, k->why));
        stands = passage_digest_of_metadata(c->place->metadata) == digest->metadata;
    }
    if (stands) {
        TRY(compare_tables(k, c, &stands));
    }
    *out = stands ? CITATION_STANDS : CITATION_CHANGED;
    return SHOAL_OK;
}

/* Checks the citations that do not stand yet in k->collection, and keeps the better state. */
static enum shoal_err check_rest(struct citation_check *k, const struct sent_citation *list,
                                 size_t len, struct citation_status *out)
{
    k->len = k->documents_len = k->tables_len = 0;
    for (size_t i = 0; i < len; i++) {
        if (out[i].state != CITATION_STANDS) {
            k->citations[k->len++] = (struct checked_citation){ .sent = &list[i],
                                                                .status = &out[i] };
        }
    }
    TRY(add_documents(k));
    for (const struct cited_document *d = k->documents; d < k->documents + k->documents_len; d++) {
        TRY(d->is_fetched ? SHOAL_OK : fetch_heads(k, d->open.tenant));
    }
    for (size_t i = 0; i < k->len; i++) {
        TRY(expect_in_place(k, &k->citations[i]));
    }
    TRY(compare_expected(k));
    for (size_t i = 0; i < k->len; i++) {
        TRY(expect_anywhere(k, &k->citations[i]));
    }
    TRY(compare_expected(k));
    for (const struct checked_citation *c = k->citations; c < k->citations + k->len; c++) {
        enum citation_state state = CITATION_GONE;
        TRY(decide(k, c, &state));
        if (state > c->status->state) {
            *c->status = (struct citation_status){
                .state = state,
                .version = c->document->is_there ? c->document->head.record_version : 0,
                .place = state == CITATION_STANDS ? c->place : NULL,
            };
        }
    }
    return SHOAL_OK;
}

static bool has_changed(const struct citation_status *list, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        if (list[i].state == CITATION_CHANGED) {
            return true;
        }
    }
    return false;
}

enum shoal_err citations_check(const struct collection *c, const struct query_context *ctx,
                               const struct sent_citation *list, size_t len,
                               struct citation_status *out, struct errbuf *why)
{
    assert(len <= CITATIONS_CHECKED_MAX && ctx->partial == NULL);
    struct citation_check k = { c, ctx, why, .len = 0 };
    TRY_ALLOC(k.citations = arena_array(ctx->arena, len + 1, sizeof(*k.citations)));
    TRY_ALLOC(k.documents = arena_array(ctx->arena, len + 1, sizeof(*k.documents)));
    TRY_ALLOC(k.tables = arena_array(ctx->arena, len + 1, sizeof(*k.tables)));
    for (size_t i = 0; i < len; i++) {
        out[i] = (struct citation_status){ .state = CITATION_GONE };
    }
    TRY(check_rest(&k, list, len, out));
    /* Several shard keys may have a document of one id, and a fetch from all gives only one. */
    for (size_t g = 0; c->groups_len > 1 && g < c->groups_len && has_changed(out, len); g++) {
        const struct slice key = collection_group_key(c, g);
        if (key.len > 0) {
            TRY(collection_choose(c, &(struct collection_keys){ .list = &key, .len = 1 },
                                  ctx->arena, &k.collection, why));
            TRY(check_rest(&k, list, len, out));
        }
    }
    return SHOAL_OK;
}
