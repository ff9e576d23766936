/* Letter: single characters of text, where a converter must know what they are.
 *
 * Private to the room. Threads: any. */
#ifndef SHOAL_EXTRACT_LETTER_H
#define SHOAL_EXTRACT_LETTER_H

#include "base/buf.h"
#include "base/slice.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define LETTER_UNKNOWN 0xFFFDu
#define LETTER_SOFT_HYPHEN 0xADu
#define LETTER_BULLET 0x2022u
#define LETTER_WORD_JOINER 0x2060u
#define LETTER_BYTES_MAX 4

/* Writes it as UTF-8 and returns its bytes; what is no character becomes U+FFFD. */
size_t letter__put(char out[LETTER_BYTES_MAX], uint32_t letter);
/* The first, which is taken from *text, and the last; 0 of an empty text. Of UTF-8. */
uint32_t letter__take(struct slice *text);
uint32_t letter__last(struct slice text);

/* Appends UTF-16, little-endian, as UTF-8, up to a NUL. */
void letter__append_utf16(struct buf *out, struct slice utf16);

bool letter__is_digit(uint32_t letter); /* 0 to 9 */
/* Of the alphabets that have both: Latin, Greek, Cyrillic. */
bool letter__is_lower(uint32_t letter);
/* Chinese and Japanese: no blank stands between two words, nor where a line wraps. */
bool letter__is_unspaced(uint32_t letter);
/* Hebrew, Arabic and their relatives. */
bool letter__is_right_to_left(uint32_t letter);

#endif
