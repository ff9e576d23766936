/* Sentence: where sentences begin and end.
 *
 * A sentence ends at . ! ? or an ellipsis (with the closing quotes and brackets behind it) before a
 * blank and a word that can begin one, at the full stops of Chinese, Japanese, Hindi, Arabic and
 * others, in Thai at a blank behind enough words, and at a line's end unless the next line goes on
 * with it (lines.h). A row of a table ("a | b") is one sentence. Not at abbreviations ("e.g.",
 * "Dr.", "U.S."), initials, German ordinals ("am 1. Mai"), decimals, file names and versions.
 * Citation marks behind the stop ("It is. [2] Then") belong to the sentence they follow.
 *
 * Pure. Threads: any. */
#ifndef SHOAL_TEXT_SENTENCE_H
#define SHOAL_TEXT_SENTENCE_H

#include "base/slice.h"
#include "text/lines.h"

#include <stdbool.h>
#include <stddef.h>

struct sentence_iter {
    struct slice text;
    size_t at;
    bool is_block;      /* the line at `at` is an item, and ends with its sentence */
    bool is_row;        /* it is a row of a table */
    struct lines lines; /* of the paragraph at `at` */
    size_t lines_end;
};

struct sentence {
    size_t begin; /* first byte that is no blank */
    size_t end;   /* behind its last byte, blanks not included */
};

struct sentence_iter sentence_iter(struct slice text);
/* False at the end. Sentences are in order, never empty, and all non-blank bytes are in one. */
bool sentence_next(struct sentence_iter *it, struct sentence *out);

/* Does a line that is a block of its own (a list item, a Markdown heading, a row that begins with a
 * bar) begin at byte `at`? */
bool sentence_block_begins(struct slice text, size_t at);

#endif
