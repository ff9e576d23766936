#include "extract/data/json_table.h"

#define LITERAL_BYTES 32 /* of a number or a boolean */

/* Returns t->columns for a new key. Most records have their keys in one order. */
static size_t find_column(const struct json_columns *t, struct slice key, size_t likely)
{
    size_t column = likely < t->columns && slice_is(key, t->keys[likely]) ? likely : 0;
    while (column < t->columns && !slice_is(key, t->keys[column])) {
        column++;
    }
    return column;
}

bool json_table__learn(struct json_columns *t, struct json_value record)
{
    bool is_taken[JSON_TABLE_COLUMNS_MAX] = { false };
    struct slice key;
    struct slice text;
    struct json_value v;
    struct json_iter it = json_iter(record);
    for (size_t column = 0; json_next(&it, &key, &v); column++) {
        column = find_column(t, key, column);
        if (column == JSON_TABLE_COLUMNS_MAX || is_taken[column] || json_depth(v) > 0 ||
            (json_string(v, &text) && text.len > JSON_TABLE_TEXT_BYTES)) {
            return false;
        }
        (void)slice_put(t->keys[column], JSON_TABLE_KEY_BYTES, 0, key);
        if (!slice_is(key, t->keys[column])) {
            return false;
        }
        is_taken[column] = true;
        t->columns += column == t->columns;
        t->cells++;
    }
    t->rows++;
    return json_kind(record) == JSON_OBJECT;
}

bool json_table__is_full(const struct json_columns *t)
{
    return t->rows > 1 && t->columns > 1 && 3 * t->cells >= t->rows * t->columns;
}

void json_table__open(const struct json_columns *t, struct slice name, struct markup *out)
{
    struct input_cell cells[JSON_TABLE_COLUMNS_MAX];
    for (size_t i = 0; i < t->columns; i++) {
        cells[i] = (struct input_cell){ .text = slice_from_str(t->keys[i]) };
    }
    markup_table_open(out, &(struct input_table){ .name = name });
    markup_table_row(out,
                     &(struct input_row){ .cells = cells, .len = t->columns, .is_head = true });
}

void json_table__row(const struct json_columns *t, struct json_value record, struct markup *out)
{
    struct input_cell cells[JSON_TABLE_COLUMNS_MAX];
    struct buf literals; /* It never moves, since cells point into it. */
    struct slice key;
    struct json_value v;
    struct json_iter it = json_iter(record);
    memset(cells, 0, t->columns * sizeof(*cells));
    buf_init(&literals, (t->columns + 1) * LITERAL_BYTES);
    buf_reserve(&literals, literals.max);
    for (size_t column = 0; json_next(&it, &key, &v); column++) {
        column = find_column(t, key, column);
        assert(column < t->columns);
        struct input_cell *cell = &cells[column];
        const size_t begin = literals.len;
        if (json_string(v, &cell->text) || json_kind(v) == JSON_NULL) {
            continue;
        }
        json_print(v, &literals);
        cell->text = buf_part(&literals, begin, literals.len - begin);
        if (json_kind(v) == JSON_BOOL) {
            cell->type = CELL_BOOLEAN;
            cell->value = slice_from_str(slice_is(cell->text, "true") ? "1" : "0");
        } else { /* So 1.234 is never a thousand. */
            cell->type = CELL_NUMBER;
            cell->value = cell->text;
        }
    }
    markup_fail(out, literals.failed);
    markup_table_row(out, &(struct input_row){ .cells = cells, .len = t->columns });
    buf_release(&literals);
}
