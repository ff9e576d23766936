#include "text/shown_text.h"

#include "base/scan.h"

#include <assert.h>
#include <ctype.h>

size_t shown_text_count_words(struct slice text)
{
    size_t words = 1;
    for (size_t i = 0; i < text.len; i++) {
        words += text.data[i] == ' ';
    }
    return words;
}

static int take_byte(struct slice *text)
{
    const char *at = text->data;
    const bool is_escape = text->len > 2 && at[0] == '%' && hex_value(at[1]) >= 0 &&
                           hex_value(at[2]) >= 0;
    *text = line_from(*text, is_escape ? 3 : 1);
    return is_escape ? 16 * hex_value(at[1]) + hex_value(at[2]) : (unsigned char)at[0];
}

bool shown_text_take_address_byte(struct slice *text, struct slice *address, bool is_before_path)
{
    assert(text->len > 0 && address->len > 0);
    struct slice text_rest = *text;
    struct slice address_rest = *address;
    const int shown = take_byte(&text_rest);
    const int meant = take_byte(&address_rest);
    if (is_before_path ? tolower(shown) != tolower(meant) : shown != meant) {
        return false;
    }
    *text = text_rest;
    *address = address_rest;
    return true;
}
