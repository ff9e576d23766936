/* Pieces and rows: words that stand side by side on a PDF file's page.
 *
 * Private to extract/pdf. */
#ifndef SHOAL_EXTRACT_PDF_PDF_ROW_H
#define SHOAL_EXTRACT_PDF_PDF_ROW_H

#include "extract/pdf/pdf_word.h"

#define PDF_MARKER_BYTES 5      /* of a bullet, or of the number of an item */
#define PDF_MARKER_GAP 2.5f     /* sizes between that and its text */
#define PDF_PITCH_MAX 2.6f      /* sizes from one line to the next, with double spacing */
#define PDF_SAME_BASELINE 0.06f /* sizes */

struct pdf_table;

/* Words on one line with no wide gap and no rule between them, in the frame of their turn. */
struct pdf_piece {
    struct slice text;            /* with the addresses of its links */
    const struct pdf_word *words; /* from left to right, at least one */
    size_t words_len;
    float x0;
    float x1;
    float y;          /* of the baseline */
    float size;       /* of the font */
    float advance;    /* from letter to letter when all are equally wide, as in code; else 0 */
    uint32_t block;   /* see pdf_block.h; 0: none */
    unsigned heading; /* its declared level (pdf_heading.h); 0: none */
    size_t heading_words;
    bool is_stacked; /* The piece that is drawn before or behind it begins above or below it. */
    bool is_bold;
    bool is_right_to_left;
    bool varies;                   /* In a margin: a page nearby has it with another number. */
    bool is_taken;                 /* by a table, or read with its block */
    const struct pdf_table *table; /* that it stands for, at the place of its first line; or NULL */
};

struct pdf_row {
    struct pdf_piece *pieces; /* from left to right, at least one */
    size_t len;
    float y;
};

/* Rows of one turn, from top to bottom. */
struct pdf_rows {
    struct pdf_row *list;
    size_t len;
};

/* Says whether a word belongs to one piece with the word on its left. */
typedef bool pdf_joins(const struct pdf_rules *rules, const struct pdf_word *left,
                       const struct pdf_word *right);

/* The pieces of running text. */
pdf_joins pdf_piece__joins;
/* The words must outlive *out, whose text lies in the arena. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err pdf_piece__make(const struct pdf_word *words, size_t len,
                                                struct arena *arena, struct pdf_piece *out);
struct pdf_box pdf_piece__box(const struct pdf_piece *piece);
/* Sorts the pieces, which the rows then point to. Joins what was drawn in another order than it
 * stands, and drops what was drawn twice, as shadows are. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err pdf_rows__make(struct pdf_piece *pieces, size_t len,
                                               const struct pdf_rules *rules, pdf_joins *joins,
                                               struct arena *arena, struct pdf_rows *out);
/* Makes the rows of all PDF_TURNS turns anew, of the pieces that are not taken. Those in `more` are
 * moved into `turn`. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err pdf_rows__renew(struct pdf_rows *turns, unsigned turn,
                                                struct buf *more, const struct pdf_rules *rules,
                                                struct arena *arena);
struct pdf_box pdf_rows__box(const struct pdf_row *rows, size_t len);
/* Returns the part of a row whose pieces have their middle between x0 and x1. It may be empty. */
struct pdf_row pdf_row__part(const struct pdf_row *row, float x0, float x1);

#endif
