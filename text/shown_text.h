/* Shown text: what the readers of web pages and of PDF files both ask of the text that a page
 * shows.
 *
 * Pure. Threads: any. */
#ifndef SHOAL_TEXT_SHOWN_TEXT_H
#define SHOAL_TEXT_SHOWN_TEXT_H

#include "base/slice.h"

#include <stdbool.h>
#include <stddef.h>

/* The words must be parted by single blanks. An empty text counts as one word. */
size_t shown_text_count_words(struct slice text);

/* Takes the first byte off a link's text and off its address if the two agree, and returns whether
 * they do. Neither may be empty. An escape such as "%C3" is one byte. Case does not count in the
 * scheme and the host, which stand before the path. */
bool shown_text_take_address_byte(struct slice *text, struct slice *address, bool is_before_path);

#endif
