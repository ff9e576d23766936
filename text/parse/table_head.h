/* Table head: how many of a table's first rows name its columns, judged by what they say.
 *
 * Markdown marks one row as the head, and much HTML marks none. But a row without numbers that
 * stands above columns of numbers belongs to the head, whether it is marked or not:
 *
 *     |      |      | Year ended 31 March |      |     a caption, because it is about all columns
 *     |      | 2026 | 2025                | 2024 |     names
 *     | Rent | 418  | 395                 | 371  |
 *
 * Such sources have also lost their merged cells, so a label is spread over the empty cells beside
 * it.
 *
 * Private to the room. Pure. Threads: any. */
#ifndef SHOAL_TEXT_PARSE_TABLE_HEAD_H
#define SHOAL_TEXT_PARSE_TABLE_HEAD_H

#include "base/slice.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define TABLE_HEAD_ROWS_MAX 6
#define TABLE_SAMPLE_ROWS 12
#define TABLE_SAMPLE_COLUMNS 64 /* A wider table has the head that it marks. */

/* The first rows of a table. A merged cell stands in each of its columns. */
struct table_sample {
    struct slice cells[TABLE_SAMPLE_ROWS][TABLE_SAMPLE_COLUMNS];
    size_t rows, width;
    size_t marked; /* So many rows are marked as the head. */
};

struct table_head {
    size_t rows; /* 0: the head is as the source marks it */
    struct {
        bool is_caption;                      /* Its label is said once, and names no column. */
        uint8_t source[TABLE_SAMPLE_COLUMNS]; /* the column whose text each column takes */
    } row[TABLE_HEAD_ROWS_MAX];
    bool has_numbers; /* below the head */
    bool has_periods; /* Several columns are named by dates, as those of a report are. */
};

void table_head__find(const struct table_sample *sample, struct table_head *out);

#endif
