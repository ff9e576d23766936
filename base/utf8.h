/* UTF-8, one character at a time, for bytes that may be anything. Private to the room. */
#ifndef SHOAL_BASE_UTF8_H
#define SHOAL_BASE_UTF8_H

#include "base/buf.h"
#include "base/slice.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define UTF8_REPLACEMENT "\xEF\xBF\xBD" /* U+FFFD */

enum utf8_kind {
    UTF8_CHAR,       /* a character */
    UTF8_INVALID,    /* its first byte begins no character */
    UTF8_INCOMPLETE, /* the beginning of a character, cut off by the end */
};

struct utf8_step {
    enum utf8_kind kind;
    uint32_t code; /* of a character */
    size_t len;    /* bytes: of the character, 1 for invalid, all that is left for incomplete */
};

/* What stands at the beginning of n > 0 bytes. Overlong forms, surrogates and what is beyond
 * U+10FFFF are invalid. */
struct utf8_step utf8_step(const char *p, size_t n);

bool utf8_valid(struct slice s);

/* Space, tab, the ends of lines, and the blanks of other scripts; no-break ones too. */
bool utf8_is_blank(uint32_t code);

/* Chinese characters, kana and their punctuation: scripts that set no blanks and may break a line
 * anywhere. */
bool utf8_is_ideograph(uint32_t code);

/* In lower case and without marks: "É" is "e". */
uint32_t utf8_fold(uint32_t code);

/* Texts that differ only in case are equal once they are folded. */
enum letter_case { CASE_LOWER, CASE_UPPER, CASE_FOLDED };
/* By Unicode's simple mappings: a character stays one, and keeps its marks. Bytes that are no UTF-8
 * stay as they are. Errors stay in out->failed. */
void utf8_put_case(struct slice text, enum letter_case to, struct buf *out);

/* The greatest length <= max at which the text may be cut without splitting a character. */
size_t utf8_cut(struct slice s, size_t max);

#endif
