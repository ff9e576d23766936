/* Hit text: the printer of search hits and citations, which MCP and the terminal share. It decides
 * which piece of a passage is shown, with which place and headings. Its user lays those out.
 *
 * Pure. Threads: any. */
#ifndef SHOAL_TEXT_HIT_TEXT_H
#define SHOAL_TEXT_HIT_TEXT_H

#include "base/buf.h"
#include "text/parts.h"

struct hit_text {
    struct document blocks; /* of the passage */
    struct slice piece;     /* to show: a part of blocks.text, or copies of its lines */
    struct slice section;   /* the path of the headings above it */
    struct slice said;      /* Lines that this text has already are left out; may be empty. */
    const char *remark;     /* It follows the headings. */
    uint64_t line;          /* on which the passage begins; 0: not known */
    bool is_ocr;
};

struct hit_line {
    struct slice text;
    uint32_t number;           /* in the file, or where its paragraph begins; 0: not known */
    const struct block *block; /* the innermost one; NULL: not known */
    bool is_aligned;           /* It is a line of the block's layout, and must not be wrapped. */
};

struct hit_layout {
    /* Comes first. `details` are the headings and the remark, each behind a blank. */
    void (*put_head)(void *arg, uint64_t line, uint64_t last_line, struct slice details);
    void (*put_line)(void *arg, const struct hit_line *line);
    void *arg;
};

/* Returns whether a further hit is too weak to be shown unasked beside the best one. */
bool hit_text_is_weak(double relevance, double best);
/* Finds the part that has the most of the keywords. There must be one. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err hit_text_best_part(const struct parts *parts, struct slice keywords,
                                                   struct arena *arena, size_t *best);
/* Chooses the piece to show: the reranker's `snippet`, or if that is empty what has the most of the
 * keywords. A short one takes in what follows it in its section. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err hit_text_choose(const struct parts *parts, struct slice keywords,
                                                struct slice snippet, struct arena *arena,
                                                struct slice *out);
/* Returns the line of the file on which the piece begins, or else that of the passage. */
uint64_t hit_text_first_line(const struct hit_text *hit);
/* SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err hit_text_print(const struct hit_text *hit,
                                               const struct hit_layout *layout);

#endif
