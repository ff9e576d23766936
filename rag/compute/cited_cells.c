#include "rag/compute/cited_cells.h"

#include "rag/compute/table_choice.h"

/* The names are copied, since the table belongs to a cache. */
static enum shoal_err name_columns(const struct table_candidate *c, struct arena *arena,
                                   struct cited_cells *out)
{
    struct slice *names = arena_array(arena, c->table.columns_len, sizeof(*names));
    out->columns = names;
    for (size_t i = 0; names != NULL && i < c->table.columns_len; i++) {
        const struct slice name = c->table.columns[i].name;
        if (!table_query_takes_column(&c->answer.query, i)) {
            continue;
        }
        const char *copy = name.len == 0 ? "" : arena_strndup(arena, name.data, name.len);
        if (copy == NULL) {
            return SHOAL_ENOMEM;
        }
        names[out->columns_len++] = slice_make(copy, name.len);
    }
    return names == NULL ? SHOAL_ENOMEM : SHOAL_OK;
}

enum shoal_err cited_cells_find(const struct table_candidate *c, struct arena *arena,
                                struct cited_tables *out)
{
    const struct table *t = &c->table;
    const struct passage *p = &c->passage;
    struct cited_cells blank = { .document = p->document, .tenant = p->tenant };
    struct offset_range *ranges = arena_array(arena, CITED_RANGES_MAX + c->series.len,
                                              sizeof(*ranges));
    *out = (struct cited_tables){ .list = arena_array(arena, c->series.len + 1, sizeof(blank)),
                                  .is_unconfirmed = t->is_unconfirmed };
    if (ranges == NULL || out->list == NULL || name_columns(c, arena, &blank) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    /* Without a loaded table, offsets count in the passage's text. */
    const uint64_t base = c->loaded == NULL ? p->begin - p->context.len : 0;
    struct cited_cells *cells = NULL;
    for (size_t row = 0, used = 0, last_row = 0, last_table = 0; row < t->rows_len; row++) {
        if (!table_query_takes_row(t, &c->answer.query, &c->answer.result, row)) {
            continue;
        }
        const size_t table = c->loaded == NULL ? 0 : c->loaded->chunks[t->sources[row].chunk].table;
        if (cells == NULL || table != last_table) {
            cells = &out->list[out->len++];
            *cells = blank;
            cells->document = c->loaded == NULL ? p->document : c->series.tables[table].document;
            cells->ranges = ranges + used;
        }
        const uint64_t begin = base + t->sources[row].offset;
        const bool begins_run = cells->rows == 0 || row != last_row + 1;
        cells->is_truncated |= begins_run && cells->rows > 0 && used >= CITED_RANGES_MAX;
        if (!cells->is_truncated) {
            if (begins_run) {
                ranges[used++].begin = begin;
                cells->ranges_len++;
            }
            ranges[used - 1].end = begin + t->lines[row].len;
        }
        cells->rows++;
        last_row = row;
        last_table = table;
    }
    return SHOAL_OK;
}

static const struct json_key range_keys[] = {
    { JSON_FIELD("begin", struct offset_range, begin),
      .description = "The first row's first byte in the document's plain text." },
    { JSON_FIELD("end", struct offset_range, end), .description = "The byte after the last row." },
};
static const struct json_type range_type = { JSON_OBJECT_TYPE(struct offset_range, range_keys) };

static const struct json_key cells_keys[] = {
    { JSON_FIELD("document", struct cited_cells, document), .description = "The document's id." },
    { JSON_FIELD("tenant", struct cited_cells, tenant), .if_empty = JSON_LEFT_OUT,
      .description = "As in a citation." },
    { JSON_FIELD_LIST("columns", struct cited_cells, columns, columns_len, json_slice_type),
      .description = "The names of the cells' columns; none if whole rows were used." },
    { JSON_FIELD("rows", struct cited_cells, rows), .description = "How many rows were used." },
    { JSON_FIELD_LIST("ranges", struct cited_cells, ranges, ranges_len, range_type),
      .description = "Each range of consecutive rows." },
    { JSON_FIELD("truncated", struct cited_cells, is_truncated), .if_empty = JSON_LEFT_OUT,
      .description = "The calculation has over 2,000 ranges, and later ones are missing." },
};
const struct json_type cited_cells_type = { .name = "CitedCells",
                                            JSON_OBJECT_TYPE(struct cited_cells, cells_keys) };
