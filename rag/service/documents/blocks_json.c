#include "rag/service/documents/blocks_json.h"

#include "rag/ingest/documents_read.h"
#include "rag/retrieve/passages.h"
#include "text/selection.h"

#define OPTIONAL(key, s, member) JSON_FIELD(key, s, member), .if_empty = JSON_LEFT_OUT

static const char *const kinds[BLOCK_KINDS + 1] = { "paragraph", "heading", "list",
                                                    "item",      "code",    "definition",
                                                    "table",     "caption", "row" };
static const char *const row_kinds[ROW_KINDS + 1] = { "data", "head", "group", "total" };
static const char *const types[CELL_TYPES + 1] = { "text",     "number",  "date",
                                                   "duration", "boolean", "nil" };
static const char *const roles[COLUMN_ROLES + 1] = { "amount", "identifier", "rate", "period" };
const struct json_type block_kind_type = { JSON_WORD_TYPE(kinds) };
static const struct json_type row_kind_type = { JSON_WORD_TYPE(row_kinds) };
static const struct json_type value_type = { JSON_WORD_TYPE(types) };
static const struct json_type role_type = { JSON_WORD_TYPE(roles) };

static const struct json_key offset_keys[] = {
    { JSON_FIELD("begin", struct offset_range, begin),
      .description = "Its first byte in the document's plain text." },
    { JSON_FIELD("end", struct offset_range, end), .description = "The byte after its end." },
};
const struct json_type offset_range_type = { JSON_OBJECT_TYPE(struct offset_range, offset_keys) };

static const struct json_key place_keys[] = {
    { OPTIONAL("page", struct place_range, page), .description = "Its first page, from 1." },
    { OPTIONAL("last_page", struct place_range, last_page), .description = "Its last page." },
    { OPTIONAL("line", struct place_range, line), .description = "Its first line, from 1." },
    { OPTIONAL("last_line", struct place_range, last_line), .description = "Its last line." },
};
const struct json_type place_range_type = { JSON_OBJECT_TYPE(struct place_range, place_keys) };

static const struct json_key cell_keys[] = {
    { JSON_FIELD("column", struct document_cell, column), .description = "Its column, from 0." },
    { JSON_FIELD("text", struct document_cell, text), .description = "What the file shows." },
    { JSON_FIELD_AS("type", struct document_cell, type, value_type),
      .description = "`nil` is a dash or a similar placeholder for a value." },
    { OPTIONAL("value", struct document_cell, value),
      .description =
          "The exact value: a decimal, an ISO 8601 date, a number of hours, or 1 or 0." },
    { OPTIONAL("unit", struct document_cell, unit),
      .description = "A currency, `%` or another unit." },
    { OPTIONAL("guessed", struct document_cell, is_guessed),
      .description = "The text is ambiguous, like 03/04/2025." },
};
static const struct json_type cell_type = { JSON_OBJECT_TYPE(struct document_cell, cell_keys) };

static bool has_numbers(const void *column)
{
    return ((const struct document_column *)column)->type == CELL_NUMBER;
}

static const struct json_key column_keys[] = {
    { JSON_FIELD("name", struct document_column, name), .description = "It may be empty." },
    { JSON_FIELD_AS("type", struct document_column, type, value_type),
      .description = "The type of most of its cells." },
    { JSON_FIELD_AS("role", struct document_column, role, role_type), .if_empty = JSON_LEFT_OUT,
      .is_there = has_numbers, .description = "The meaning of its numbers." },
    { OPTIONAL("unit", struct document_column, unit), .description = "The unit of its cells." },
};
static const struct json_type column_type = { JSON_OBJECT_TYPE(struct document_column,
                                                               column_keys) };

/* A member that the block's kind lacks is NULL or empty. */
struct block_view {
    struct block b;
    const uint32_t *parent, *level, *number, *row;
    struct slice text, layout, mismatch;
    bool is_unconfirmed;
    struct offset_range range;
    struct place_range places;
    const struct passage_box *box;
    const struct document_column *columns;
    const struct document_cell *cells;
    size_t columns_len, cells_len;
};

#define POINTER(member, of) \
    JSON_FIELD_POINTER(#member, struct block_view, member, of), .if_empty = JSON_LEFT_OUT

static const struct json_key block_keys[] = {
    { JSON_FIELD_AS("kind", struct block_view, b.kind, block_kind_type),
      .description = "What it is." },
    { POINTER(parent, json_u32_type),
      .description = "The index of the enclosing block in this reply." },
    { POINTER(level, json_u32_type), .description = "A heading's level, from 1." },
    { POINTER(number, json_u32_type), .description = "The number of an item that has one." },
    { POINTER(row, row_kind_type), .description = "The kind of a row." },
    { OPTIONAL("name", struct block_view, b.name),
      .description = "A paragraph's label, a row's group, the language of code, or the name of a "
                     "definition or table." },
    { OPTIONAL("text", struct block_view, text),
      .description = "Its text. Lists, items, tables and definitions have none of their own." },
    { JSON_FIELD_AS(NULL, struct block_view, range, offset_range_type) },
    { JSON_FIELD_AS(NULL, struct block_view, places, place_range_type) },
    { POINTER(box, passage_box_type), .description = "Its bounding box on its first page." },
    { JSON_FIELD_LIST("columns", struct block_view, columns, columns_len, column_type),
      .if_empty = JSON_LEFT_OUT,
      .description = "A table's columns. With `cut_before`, they are derived only from the cells "
                     "in this reply." },
    { JSON_FIELD_LIST("cells", struct block_view, cells, cells_len, cell_type),
      .if_empty = JSON_LEFT_OUT, .description = "A row's cells, without the empty ones." },
    { OPTIONAL("ocr", struct block_view, b.is_ocr), .description = "It was read by OCR." },
    { OPTIONAL("guessed", struct block_view, b.is_guessed),
      .description = "The table's header or the row's kind is uncertain." },
    { OPTIONAL("unconfirmed", struct block_view, is_unconfirmed),
      .description =
          "The table was inferred from positions, and nothing in the file confirms it." },
    { OPTIONAL("layout", struct block_view, layout),
      .description = "The header of such a table, or a row of it, aligned as on the page." },
    { OPTIONAL("mismatch", struct block_view, mismatch),
      .description = "A total that is printed for such a table, beside the sum of its rows." },
    { OPTIONAL("cut_before", struct block_view, b.is_cut_before),
      .description = "It begins before this reply." },
    { OPTIONAL("cut_after", struct block_view, b.is_cut_after),
      .description = "It continues after this reply." },
};
static const struct json_type block_type = { .name = "Block",
                                             JSON_OBJECT_TYPE(struct block_view, block_keys) };

static void write_blocks(struct json_writer *w, const void *reading)
{
    const struct document_reading *r = reading;
    const struct document *d = &r->selection;
    const double units = PAGE_BOX_UNITS;
    json_begin_array(w);
    for (const struct block *b = d->blocks; b < d->blocks + d->blocks_len; b++) {
        const struct passage_box box = { b->box.page, b->box.left / units, b->box.top / units,
                                         b->box.right / units, b->box.bottom / units };
        struct block_view view = {
            .b = *b,
            .parent = b->parent != BLOCK_NONE ? &b->parent : NULL,
            .level = b->kind == BLOCK_HEADING ? &b->number : NULL,
            .number = b->kind == BLOCK_ITEM && b->is_numbered ? &b->number : NULL,
            .row = b->kind == BLOCK_ROW ? &b->number : NULL,
            .text = slice_make(d->text.data + b->body, block_has_words(b) ? b->end - b->body : 0),
            .is_unconfirmed = b->kind == BLOCK_TABLE && block_is_unconfirmed(d, b),
            .layout = b->kind == BLOCK_TABLE ? table_head_layout(b) : b->layout,
            .mismatch = b->kind == BLOCK_TABLE && table_key(b->number) > 0 ? table_mismatch(b)
                                                                           : SLICE_LIT(""),
            .range = { window_offset(&r->window, b->begin), window_offset(&r->window, b->end) },
            .places = { b->page, b->last_page, b->line, b->last_line },
            .box = b->box.right > b->box.left ? &box : NULL,
            .columns_len = b->kind == BLOCK_TABLE ? b->len : 0,
            .cells_len = b->kind == BLOCK_ROW ? b->len : 0,
        };
        view.columns = view.columns_len > 0 ? d->columns + b->first : NULL;
        view.cells = view.cells_len > 0 ? d->cells + b->first : NULL;
        json_type_write(w, &block_type, &view);
    }
    json_end_array(w);
}

const struct json_type blocks_type = { .items = &block_type, .write = write_blocks };
