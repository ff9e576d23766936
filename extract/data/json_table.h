/* JSON table: a list of flat records as a table, with a column for each key.
 *
 * The caller goes through the records twice, so that memory does not grow with the list: first
 * to learn the columns, and then to write the rows.
 *
 * Private to the room. Threads: one. */
#ifndef SHOAL_EXTRACT_DATA_JSON_TABLE_H
#define SHOAL_EXTRACT_DATA_JSON_TABLE_H

#include "base/json/json.h"
#include "extract/markup.h"

#define JSON_TABLE_COLUMNS_MAX 128
#define JSON_TABLE_KEY_BYTES 128
#define JSON_TABLE_TEXT_BYTES 1000 /* A record with a longer text is a document, and no row. */

/* It has no records when its three counts are zero. */
struct json_columns {
    char keys[JSON_TABLE_COLUMNS_MAX][JSON_TABLE_KEY_BYTES];
    size_t columns, rows, cells;
};

/* False: the value is no flat record, and so the list is no table. */
bool json_table__learn(struct json_columns *t, struct json_value record);
/* Returns whether the records have enough in common to be a table. */
bool json_table__is_full(const struct json_columns *t);
/* Writes the head. The caller ends the table. */
void json_table__open(const struct json_columns *t, struct slice name, struct markup *out);
/* Writes a record that was learnt. */
void json_table__row(const struct json_columns *t, struct json_value record, struct markup *out);

#endif
