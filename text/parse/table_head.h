/* Table head: which of a table's first rows name its columns. No reader decides that itself.
 *
 * The evidence is what people see: marks, bold type, rules, merged cells, and words above numbers.
 * A head may be longer than its source marks it, as Markdown marks only one row:
 *
 *     |      |      | Year ended 31 March |      |     a caption, because it is about all columns
 *     |      | 2026 | 2025                | 2024 |     names
 *     | Rent | 418  | 395                 | 371  |
 *
 * Such sources have also lost their merged cells, so a label is spread over the empty cells beside
 * it.
 *
 * Pure. Threads: any. */
#ifndef SHOAL_TEXT_PARSE_TABLE_HEAD_H
#define SHOAL_TEXT_PARSE_TABLE_HEAD_H

#include "text/parse/table_area.h"

#define TABLE_HEAD_ROWS_MAX 8
#define TABLE_SAMPLE_ROWS 32 /* No row behind these is looked at. */

enum head_verdict { HEAD_NONE, HEAD_LIKELY, HEAD_SURE };

/* How a table's first row looks beside the others. */
struct head_evidence {
    enum head_prior prior;
    size_t columns;
    bool is_marked;
    bool is_bolder;
    bool is_ruled_off; /* The table's only inner rule is below it. */
    bool is_over_numbers;
    bool is_over_categories; /* Texts repeat in a column, but its own does not come again. */
    bool is_short;           /* Its last cell is much shorter than those below. */
    bool is_title;           /* It is one cell. */
    bool is_field;           /* It has a label with its value, as the fields of a form have. */
    bool is_record;          /* It has numbers as the other rows have. */
    bool has_measures;       /* These are such as "12.5", which hardly name a column. */
    bool is_unfit;           /* Its cells are too long or too few for names, or come again below. */
};

/* For a reader that needs the verdict before it has cells, as that of PDF does to join lines. */
enum head_verdict table_head_judge(const struct head_evidence *e);

struct table_head {
    size_t rows; /* with the captions among them; 0: there is no head */
    enum head_prior prior;
    bool is_guessed;
    bool is_as_marked;
    struct column_sample columns;
};

/* Gathers the evidence from the cells of the table that begins with the area's first row. */
void table_head_find(struct table_area area, enum head_prior prior, struct table_head *out);
/* Sets what a row of the head adds to the names of the columns [0, head->columns.end). Returns its
 * caption, or an empty slice. */
struct slice table_head_names(struct table_area area, const struct table_head *head, size_t row,
                              struct slice *names);

#endif
