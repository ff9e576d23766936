/* Tables on a PDF file's page. A file draws only text and lines, so two questions are open:
 *
 * Where is a table?
 *     region.c   within a grid of rules, within tags, or between rules of one width
 *     aligned.c  in rows whose pieces stand below one another
 * What are its cells? One method serves all of these, and uses the rules that there are:
 *     phrase.c   words become phrases, which are text or values
 *     column.c   columns lie between vertical rules, and between gaps that the lines share
 *     head.c     the first lines become one name for each column
 *     record.c   the other lines become rows
 *     table.c    fills the cells, and refuses prose, lists and charts
 * Is that right? It is a guess until tags, a complete grid or arithmetic confirm it:
 *     ledger.c   adds up totals and running balances
 *     reading.c  reads the lines in other columns, or as aligned text
 *     writer.c   decides where a table ends and where it goes on
 *
 * Private to extract/pdf. */
#ifndef SHOAL_EXTRACT_PDF_TABLE_TABLE_H
#define SHOAL_EXTRACT_PDF_TABLE_TABLE_H

#include "extract/pdf/pdf_column.h"

#define PDF_TABLE_COLUMNS_MAX 128 /* text with more is read line by line */

/* Why the text is thought to be a table, the strongest reason first. */
enum pdf_evidence { PDF_BY_GRID, PDF_BY_TAGS, PDF_BY_RULES, PDF_BY_ALIGNMENT };

enum pdf_head {
    PDF_HEAD_NONE,
    PDF_HEAD_LIKELY, /* the first row could as well be data of a table from the page before */
    PDF_HEAD_SURE,
};

struct pdf_span {
    float x0;
    float x1;
};

/* Places are in the frame of its turn. */
struct pdf_table {
    struct slice title; /* may be empty */
    size_t rows;
    size_t columns;
    struct slice *cells;   /* row by row; a newline stands between the lines of a cell */
    struct pdf_box *boxes; /* of each row */
    struct table_draft *draft;
    size_t *first_lines;    /* of each row in the draft, and then the number of its lines */
    struct pdf_span *spans; /* of the text in each column */
    enum pdf_head head;     /* whether the first row has the names of the columns */
    struct pdf_box box;
    bool is_right_to_left;
    bool is_addresses; /* It has one row, whose cells are paragraphs. */
    bool is_figure;    /* So has a figure, which has only `cells` and `box` (pdf_figure.h). */
    bool is_drawn;     /* Tags or rules show each of its rows and columns. */
};

/* Makes a table of pieces in any order. *out lies in the arena, and is NULL if they are no table.
 * SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err pdf_table__make(const struct pdf_piece *pieces, size_t len,
                                                const struct pdf_rules *rules,
                                                enum pdf_evidence evidence, struct arena *arena,
                                                struct pdf_table **out);

/* Tells whether each text lies in one of these columns, and each amount alone. */
bool pdf_table__fits(const struct pdf_table *t, const struct pdf_span *spans, size_t len);
/* Makes the cells anew in columns that the table fits. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err pdf_table__refit(struct pdf_table *t, const struct pdf_span *spans,
                                                 size_t len);
/* Gives debits and credits a column each, if they share one although they stand apart and a running
 * balance tells which is which. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err pdf_table__part_movements(struct pdf_table *t);
/* Appends the lines of a row with their texts at their places, counted from `left`. */
void pdf_table__put_layout(const struct pdf_table *t, size_t row, float left, float letter_width,
                           struct buf *out);

/* Finds the tables that rules or tags show in the text of one turn, and puts one piece in place of
 * each. They may take pieces from the other turns. `turns` and `rules` have PDF_TURNS items.
 * SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err pdf_table__find_regions(struct pdf_rows *turns, unsigned turn,
                                                        const struct pdf_rules *rules,
                                                        struct arena *arena);

/* The rows [begin, end) are this table. Without a table they are blocks side by side, or both are
 * the number of rows. */
struct pdf_table_rows {
    struct pdf_table *table;
    size_t begin;
    size_t end;
    struct pdf_columns sides;
};

/* Finds the first table that the alignment of the rows shows. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err pdf_table__find_aligned(const struct pdf_row *rows, size_t len,
                                                        const struct pdf_rules *rules,
                                                        struct arena *arena,
                                                        struct pdf_table_rows *out);

#endif
