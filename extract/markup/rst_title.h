/* reStructuredText's titles: lines that are underlined, and perhaps overlined. Private to the room.
 * Pure. Threads: any. */
#ifndef SHOAL_EXTRACT_MARKUP_RST_TITLE_H
#define SHOAL_EXTRACT_MARKUP_RST_TITLE_H

#include "base/scan.h"

#include <stdbool.h>
#include <stdint.h>

#define RST_LEVELS 6

struct rst_heading {
    struct slice text; /* empty above the first one */
    unsigned level;
};

struct rst_title {
    struct slice text;
    uint32_t line;
    char sign; /* with which it is underlined */
    bool has_overline;
};

/* Is it a line of one sign, as it stands under or over a title, or between two passages? */
bool rst_title__is_rule(struct slice line);

/* Reads the title that begins with the line just read, and leaves `lines` at its last line. Returns
 * false, and changes nothing, if none begins there. */
bool rst_title__read(struct text_lines *lines, struct rst_title *out);

#endif
