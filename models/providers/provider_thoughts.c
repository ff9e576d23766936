#include "models/providers/provider_thoughts.h"

#include <ctype.h>

static const char opening[] = "<think>";
static const char closing[] = "</think>";

struct slice thought_filter_take(struct thought_filter *filter, struct slice *piece)
{
    for (; piece->len > 0 && filter->place != THOUGHTS_PASSED; piece->data++, piece->len--) {
        const char c = piece->data[0];
        if (filter->place == THOUGHTS_UNDER_WAY) {
            filter->matched = c == closing[filter->matched] ? filter->matched + 1 : c == '<';
            if (closing[filter->matched] == '\0') {
                filter->place = THOUGHTS_ENDED;
                filter->matched = 0;
            }
        } else if (filter->place == THOUGHTS_AHEAD && c == opening[filter->matched]) {
            if (opening[++filter->matched] == '\0') {
                *filter = (struct thought_filter){ .place = THOUGHTS_UNDER_WAY,
                                                   .has_thoughts = true };
            }
        } else if (filter->matched > 0 || !isspace((unsigned char)c)) {
            filter->place = THOUGHTS_PASSED;
            return slice_make(opening, filter->matched);
        }
    }
    return SLICE_LIT("");
}
