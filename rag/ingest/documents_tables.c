#include "rag/ingest/documents_tables.h"

#include "base/hash.h"
#include "base/json/json_body.h"
#include "base/json/json_literal.h"
#include "base/scan.h"
#include "base/utf8.h"
#include "rag/ingest/documents_reuse.h"
#include "text/table_block.h"

#define PIECES_MAX 8192
#define TITLE_BYTES_MAX 100
#define SCRATCH_BYTES_MAX (1U << 30)
#define HASH_SHIFT 12 /* Clients that copy payloads may keep only 53 bits of a number. */

#define FIELD(name) JSON_FIELD(#name, struct table_piece, name)
static const struct json_key piece_keys[] = {
    { FIELD(title) },
    { FIELD(columns) },
    { FIELD(digest) },
    { FIELD(begin) },
    { FIELD(end) },
    { FIELD(chunk) },
    { FIELD(chunks) },
    { FIELD(rows) },
    { FIELD(totals) },
    { FIELD(page) },
    { FIELD(line) },
    { FIELD(first_date) },
    { FIELD(last_date) },
    { FIELD(number), .if_empty = JSON_LEFT_OUT },
    { JSON_FIELD("first", struct table_piece, is_first) },
    { JSON_FIELD("last", struct table_piece, is_last) },
};
const struct json_type table_piece_type = { JSON_OBJECT_TYPE(struct table_piece, piece_keys) };

static uint64_t hash_columns(const struct document *d, const struct block *table)
{
    uint64_t hash = 0;
    for (uint32_t c = 0; c < table->len; c++) {
        const struct slice name = d->columns[table->first + c].name;
        hash = name.len == 0 ? hash : hash64_seeded(name.data, name.len, hash + c);
    }
    return hash >> HASH_SHIFT;
}

static void add_rows(const struct excerpt *e, uint32_t block, struct table_piece *p)
{
    const struct document *d = &e->document;
    const struct block *table = &d->blocks[block];
    const struct block *end = d->blocks + document_skip(d, block);
    uint32_t dated = 0;
    while (dated < table->len && d->columns[table->first + dated].type != CELL_DATE) {
        dated++;
    }
    for (const struct block *row = table + 1; row < end; row++) {
        if (!table_takes_row(row)) {
            continue;
        }
        if (p->rows + p->totals == 0) {
            p->begin = excerpt_offset(e, row->body);
            p->chunk = excerpt_chunk_at(e, row->body);
            p->page = row->page;
            p->line = row->line;
        }
        p->end = excerpt_offset(e, table->end - 1) + 1;
        p->chunks = excerpt_chunk_at(e, table->end - 1) + 1 - p->chunk;
        *(row->number == ROW_TOTAL ? &p->totals : &p->rows) += 1;
        for (uint32_t i = 0; i < row->len; i++) {
            const struct document_cell *c = &d->cells[row->first + i];
            const struct slice value = c->value.len > 0 ? c->value : c->text;
            p->digest = hash64_seeded(value.data, value.len, p->digest + c->column) >> HASH_SHIFT;
            if (c->column == dated && c->type == CELL_DATE) {
                const uint32_t date = table_date_key(value);
                p->first_date = p->first_date == 0 || date < p->first_date ? date : p->first_date;
                p->last_date = date > p->last_date ? date : p->last_date;
            }
        }
    }
}

void documents_find_tables(const struct excerpt *e, struct buf *out)
{
    const struct document *d = &e->document;
    struct table_piece p = { .is_last = true };
    struct slice heading = SLICE_LIT("");
    struct slice caption = SLICE_LIT(""); /* A table goes on behind its own caption. */
    uint32_t width = 0;
    for (uint32_t i = 0; i < d->blocks_len; i++) {
        const struct block *b = &d->blocks[i];
        const struct slice text = block_text(d, b);
        heading = b->kind == BLOCK_HEADING ? text : heading;
        if (b->kind != BLOCK_TABLE) {
            p.is_last &= b->is_repeated ||
                         memmem(caption.data, caption.len, text.data, text.len) != NULL;
            continue;
        }
        const uint64_t columns = hash_columns(d, b);
        struct slice title = b->name.len > 0 ? b->name : heading;
        title.len = utf8_cut(title, TITLE_BYTES_MAX);
        const bool has_rows = p.rows + p.totals > 0;
        const bool is_alike = columns == p.columns && (columns != 0 || b->len == width) &&
                              (p.title.len == 0 || slice_equal(title, p.title)) &&
                              table_key(b->number) == table_key(p.number);
        if (!has_rows || !p.is_last || !(is_alike || b->is_cut_before)) {
            const bool is_first = p.is_last && !has_rows && out->len == 0;
            p.is_last = false;
            (void)buf_append(out, &p, has_rows ? sizeof(p) : 0);
            p = (struct table_piece){
                .title = title, .columns = columns, .is_first = is_first, .is_last = true
            };
            caption = table_caption(d, i);
            width = b->len;
        }
        p.number |= b->number;
        add_rows(e, i, &p);
        i = document_skip(d, i) - 1;
    }
    (void)buf_append(out, &p, p.rows + p.totals > 0 ? sizeof(p) : 0);
}

static enum shoal_err find_in_chunks(const struct document_in *d, struct arena *arena,
                                     struct buf *pieces)
{
    struct excerpt e = { .fragments = arena_array(arena, d->chunks_len, sizeof(*e.fragments)) };
    TRY_ALLOC(e.fragments);
    for (const struct text_chunk *c = d->chunks; c < d->chunks + d->chunks_len; c++) {
        e.fragments[e.len++] = (struct fragment){ .text = c->text,
                                                  .gap = c->gap.len > 0 ? c->gap : SLICE_LIT(""),
                                                  .blocks = c->blocks,
                                                  .heading = c->heading,
                                                  .begin = d->first_begin + c->begin,
                                                  .end = d->first_begin + c->end,
                                                  .page = c->page,
                                                  .line = c->line };
    }
    TRY(fragments_join(e.fragments, e.len, arena, &e.document));
    documents_find_tables(&e, pieces);
    return pieces->failed;
}

bool documents_put_tables(struct json_writer *w, const struct document_in *d)
{
    SCOPED(arena_release) struct arena scratch = arena_make(SCRATCH_BYTES_MAX);
    SCOPED(buf_release) struct buf pieces = buf_make(PIECES_MAX * sizeof(struct table_piece));
    const enum shoal_err rc = d->chunks[0].blocks.len == 0 ? SHOAL_OK
                                                           : find_in_chunks(d, &scratch, &pieces);
    if (rc == SHOAL_ETOOBIG) {
        JSON_ADD(w, KV_BOOL("tables", false));
    } else if (rc != SHOAL_OK) {
        w->out->failed = rc;
    } else if (pieces.len > 0) {
        JSON_ADD(w, KV_LIST("tables", pieces.data, pieces.len / sizeof(struct table_piece),
                            table_piece_type));
    }
    return rc != SHOAL_OK || pieces.len > 0;
}

/* An error counts as a table, since a needless mark does no harm. */
bool documents_may_have_tables(const struct document_in *d)
{
    SCOPED(arena_release) struct arena scratch = arena_make(SCRATCH_BYTES_MAX);
    SCOPED(buf_release) struct buf pieces = buf_make(sizeof(struct table_piece));
    return find_in_chunks(d, &scratch, &pieces) != SHOAL_OK || pieces.len > 0;
}

void documents_mark_tables(struct json_writer *w, struct slice head)
{
    struct json_doc *doc = NULL;
    struct json_value list;
    struct json_value v;
    struct slice last = { NULL, 0 };
    const enum shoal_err rc = json_parse(head, &doc, NULL);
    if (rc != SHOAL_OK) {
        w->out->failed = rc;
    } else if (json_get(json_root(doc), DOCUMENTS_DIGEST, &list) && json_kind(list) == JSON_ARRAY) {
        json_open_array(w, DOCUMENTS_DIGEST);
        for (struct json_iter it = json_iter(list);
             json_next(&it, NULL, &v) && json_string(v, &last);) {
            json_put_string(w, last);
        }
        if (slice_is(last, DOCUMENTS_MARK_BLOCKS)) {
            json_put_str(w, DOCUMENTS_MARK_TABLES);
        }
        json_end_array(w);
    }
    json_free(doc);
}
