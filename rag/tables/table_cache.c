#include "rag/tables/table_cache.h"

#include "base/mem.h"
#include "text/table_block.h"

#include <stdlib.h>

#define ENTRIES_MAX 1024
#define MARGIN_CHUNKS 2 /* on each side of a table, for its caption and the prose around it */
#define SCRATCH_BYTES_MAX (1U << 30)
#define BYTE_STEPS 16 /* the cost of reading a byte (base/work.h) */

void table_unref(struct loaded_table *t)
{
    if (t != NULL && atomic_fetch_sub(&t->refs, 1) == 1) {
        arena_release(&t->arena);
        mem_free(t);
    }
}

void table_cache_init(struct table_cache *c, size_t bytes_max, struct metrics *metrics)
{
    static const struct metric_desc read = {
        .name = "shoal_table_chunks_read_total",
        .help = "Chunks that were parsed for tables that the cache did not have."
    };
    *c = (struct table_cache){ .bytes_max = bytes_max };
    mutex_init(&c->lock);
    if (metrics != NULL) {
        (void)metrics_counter(metrics, &read, &c->chunks_read);
    }
}

/* Puts the table first, unless it is NULL, and drops the others that no longer fit. One that is
 * larger than the cache stays until another is loaded, since it takes seconds to read. */
static void insert(struct table_cache *c, struct loaded_table *t, size_t room)
{
    mutex_lock(&c->lock);
    if (t != NULL) {
        atomic_fetch_add(&t->refs, 1);
        t->next = c->first;
        c->first = t;
    }
    size_t len = 0;
    for (struct loaded_table **at = &c->first; *at != NULL;) {
        struct loaded_table *entry = *at;
        if ((entry == t || entry->arena.used <= room) && len++ < ENTRIES_MAX) {
            room -= entry->arena.used <= room ? entry->arena.used : room;
            at = &entry->next;
        } else {
            *at = entry->next;
            table_unref(entry);
        }
    }
    mutex_unlock(&c->lock);
}

static struct loaded_table *look_up(struct table_cache *c, struct slice key)
{
    mutex_lock(&c->lock);
    struct loaded_table **at = &c->first;
    while (*at != NULL && !slice_equal((*at)->key, key)) {
        at = &(*at)->next;
    }
    struct loaded_table *t = *at;
    if (t != NULL) {
        atomic_fetch_add(&t->refs, 1);
        *at = t->next;
        t->next = c->first;
        c->first = t;
    }
    mutex_unlock(&c->lock);
    return t;
}

void table_cache_clear(struct table_cache *c)
{
    insert(c, NULL, 0);
}

void table_cache_release(struct table_cache *c)
{
    table_cache_clear(c);
    mutex_release(&c->lock);
}

/* --- loading ---------------------------------------------------------------------------------- */

struct table_loader {
    const struct table_scope *scope;
    const struct table_series *series;
    struct loaded_table *out; /* NULL: only the key is made */
    struct table_builder builder;
    struct buf key, chunks, prose;
    struct errbuf *why;
};

static enum shoal_err add_rows(struct table_loader *l, const struct excerpt *e,
                               const struct table_piece *p, size_t table)
{
    const struct document *d = &e->document;
    const size_t before = l->builder.table.rows_len;
    for (uint32_t i = 0; i < d->blocks_len; i++) {
        const struct block *b = &d->blocks[i];
        if (b->kind != BLOCK_TABLE || b->end == b->begin || excerpt_offset(e, b->begin) >= p->end ||
            excerpt_offset(e, b->end - 1) < p->begin) {
            continue;
        }
        if (l->builder.table.rows_len == 0 && l->series->len == 1) {
            table_put_prose(d, document_section(d, i), &l->prose);
        }
        l->out->is_partial |= e->has_holes && (b->is_cut_before || b->is_cut_after);
        TRY(table_builder_add(&l->builder, d, i));
    }
    struct table_row *rows = (void *)l->builder.rows.data;
    for (size_t i = before; i < l->builder.table.rows_len; i++) {
        rows[i].source.chunk = (uint32_t)(l->chunks.len / sizeof(struct table_chunk) +
                                          excerpt_chunk_at(e, rows[i].source.offset));
        rows[i].source.offset = excerpt_offset(e, rows[i].source.offset);
    }
    for (size_t i = 0; i < e->len; i++) {
        const struct table_chunk chunk = { e->records[i].id, table };
        (void)buf_append(&l->chunks, &chunk, sizeof(chunk));
    }
    l->out->is_partial |= l->series->tables[table].is_partial ||
                          l->builder.table.rows_len - before != p->rows + p->totals;
    if (l->scope->cache != NULL) {
        metric_add(l->scope->cache->chunks_read, e->len);
    }
    if (l->scope->ctx->stats != NULL) {
        atomic_fetch_add(&l->scope->ctx->stats->work, BYTE_STEPS * d->text.len);
    }
    return l->chunks.failed;
}

static int compare_records(const void *a, const void *b)
{
    return point_id_compare(&((const struct shard_record *)a)->id,
                            &((const struct shard_record *)b)->id);
}

/* Sorts the records. A shard's id is never used again, not even by a restored collection. */
static void put_versions(struct buf *key, const struct collection *c, struct shard_record *records,
                         size_t len)
{
    if (len > 0) {
        qsort(records, len, sizeof(*records), compare_records);
    }
    for (const struct shard_record *r = records; len > 0; r++, len--) {
        char id[POINT_ID_TEXT_MAX];
        const uint64_t numbers[] = { c->shards[r->shard].id, r->version,
                                     point_id_print(&r->id, id) };
        (void)buf_append(key, numbers, sizeof(numbers));
        (void)buf_append(key, id, numbers[2]);
    }
}

static enum shoal_err read_piece(struct table_loader *l, const struct query_context *ctx,
                                 size_t table, const struct stored_piece *s)
{
    const struct stored_table *t = &l->series->tables[table];
    const struct table_piece *p = &s->piece;
    const uint64_t numbers[] = { 0, table, p->begin, p->end, p->digest, t->is_partial };
    const size_t first = p->chunk > MARGIN_CHUNKS ? p->chunk - MARGIN_CHUNKS : 0;
    const size_t wanted = p->chunk + p->chunks + MARGIN_CHUNKS;
    const size_t end = wanted < s->chunks_len ? wanted : s->chunks_len;
    (void)buf_append(&l->key, numbers, sizeof(numbers));
    const struct open_document d = { .collection = t->collection,
                                     .ctx = ctx,
                                     .filter = l->scope->filter,
                                     .id = t->document,
                                     .chunks = s->chunks,
                                     .chunks_len = s->chunks_len,
                                     .stamp = t->stamp };
    struct excerpt e;
    enum shoal_err rc = SHOAL_OK;
    if (l->out == NULL) {
        struct query_records found = { .len = 0 };
        rc = documents_fetch(&d, s->chunks + first, end - first, (struct shard_fetch){ 0 }, &found,
                             l->why);
        put_versions(&l->key, t->collection, found.records, rc == SHOAL_OK ? found.len : 0);
        return rc;
    }
    rc = documents_excerpt(&d, first, end, &e, l->why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = add_rows(l, &e, p, table);
    put_versions(&l->key, t->collection, e.records, e.len);
    return rc;
}

static enum shoal_err read_pieces(struct table_loader *l)
{
    struct query_context ctx = *l->scope->ctx;
    struct arena scratch;
    enum shoal_err rc = SHOAL_OK;
    arena_init(&scratch, SCRATCH_BYTES_MAX);
    ctx.arena = &scratch;
    buf_reset(&l->key);
    for (size_t i = 0; i < l->series->len; i++) {
        for (const struct stored_piece *s = l->series->tables[i].pieces;
             s != NULL && rc == SHOAL_OK; s = s->next) {
            arena_reset(&scratch);
            rc = read_piece(l, &ctx, i, s);
        }
    }
    arena_release(&scratch);
    return rc != SHOAL_OK ? rc : l->key.failed;
}

/* The key is made again, of the very versions that are parsed. */
static enum shoal_err build(struct table_loader *l)
{
    struct loaded_table *t = l->out = mem_calloc(1, sizeof(*t));
    struct slice chunks;
    TRY_ALLOC(t);
    atomic_init(&t->refs, 1);
    arena_init(&t->arena, SIZE_MAX / 2);
    table_builder_init(&l->builder, l->scope->ctx->clock, &t->arena);
    TRY(read_pieces(l));
    if (buf_keep(&l->key, &t->arena, &t->key) != SHOAL_OK ||
        buf_keep(&l->prose, &t->arena, &t->prose) != SHOAL_OK ||
        buf_keep(&l->chunks, &t->arena, &chunks) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    t->chunks = (const void *)chunks.data;
    return table_builder_finish(&l->builder, &t->table);
}

enum shoal_err table_load(const struct table_scope *scope, const struct table_series *series,
                          struct loaded_table **out, struct errbuf *why)
{
    struct table_loader l = { .scope = scope, .series = series, .why = why };
    struct table_cache *cache = scope->cache;
    buf_init(&l.key, SCRATCH_BYTES_MAX);
    buf_init(&l.chunks, SCRATCH_BYTES_MAX);
    buf_init(&l.prose, SCRATCH_BYTES_MAX);
    enum shoal_err rc = cache == NULL ? SHOAL_OK : read_pieces(&l);
    *out = rc == SHOAL_OK && cache != NULL ? look_up(cache, buf_slice(&l.key)) : NULL;
    if (rc != SHOAL_OK || *out != NULL) {
        goto done;
    }
    if (cache != NULL) {
        insert(cache, NULL, cache->bytes_max);
    }
    rc = build(&l);
    if (rc != SHOAL_OK) {
        table_unref(l.out);
        goto done;
    }
    *out = l.out;
    if (cache != NULL) {
        insert(cache, l.out, cache->bytes_max);
    }
done:
    table_builder_release(&l.builder);
    buf_release(&l.key);
    buf_release(&l.chunks);
    buf_release(&l.prose);
    return rc != SHOAL_ETOOBIG
               ? rc
               : err_set(why, rc, "table %s is too large: " TABLE_LIMITS, series->name);
}
