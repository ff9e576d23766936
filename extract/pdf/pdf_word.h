/* The words of a PDF file's page: glyphs that stand close together.
 *
 * Private to extract/pdf. */
#ifndef SHOAL_EXTRACT_PDF_PDF_WORD_H
#define SHOAL_EXTRACT_PDF_PDF_WORD_H

#include "base/arena.h"
#include "base/slice.h"
#include "extract/pdf/pdf_glyph.h"
#include "extract/pdf/pdf_rule.h"

/* Parts of the font's size. */
#define PDF_WORD_GAP 0.3f  /* between two words, at least */
#define PDF_PIECE_GAP 1.0f /* more than a blank of justified text: another column, another cell */

#define PDF_WORD_FILLED_IN UINT32_MAX /* the order of a value of a form */

/* Boyer and Moore's majority vote: which width most letters have. An underscore or an arrow may
 * come from another font, also in code. */
struct pdf_vote {
    float value;
    size_t count; /* more for it than against it */
};

/* Its place is in the frame of its turn. */
struct pdf_word {
    struct slice text; /* in the order of reading; struck parts have the marks of text/styled.h */
    uint32_t letters;
    uint32_t order; /* in which it is drawn */
    unsigned turn;
    float x0;
    float x1;
    float y; /* of the baseline */
    float size;
    struct pdf_vote advance; /* sizes from letter to letter */
    const char *link;        /* the address that it leads to; NULL: none */
    uint32_t font;           /* see struct pdf_glyph */
    struct pdf_tag tag;
    bool is_bold;
    bool is_picture; /* see struct pdf_glyph */
    bool is_pasted;  /* OCR has read it in a picture on a typed page. */
    bool is_right_to_left;
    bool follows_number; /* by one blank, as the sign in "2,86 €" does */
    bool has_leader;     /* a row of dots follows it, which is no word */
    bool is_rule;        /* it is a typed line: "--------" */
};

/* Adds the lines that are typed as dashes or underscores. */
void pdf_word__add_typed_rules(const struct pdf_glyphs *glyphs, struct pdf_drawing *drawing);
/* Appends struct pdf_word to `words`; their texts lie in the arena. `rules` has those of each turn.
 * The glyphs are reordered. SHOAL_ENOMEM, SHOAL_ETOOBIG. */
SHOAL_MUST_CHECK enum shoal_err pdf_word__read(struct pdf_glyphs *glyphs,
                                               const struct pdf_rules *rules, struct arena *arena,
                                               struct buf *words);
/* Do two texts of these sizes, whose baselines are `shift` apart, stand on one line? */
bool pdf_word__share_line(float shift, float size, float other_size);
void pdf_word__vote(struct pdf_vote *vote, struct pdf_vote more);

#endif
