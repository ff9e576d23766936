/* Hit display: passages of a server's reply on the terminal, by the printer of text/hit_text.h.
 *
 * Threads: one. */
#ifndef SHOAL_CLIENT_CLI_HIT_DISPLAY_H
#define SHOAL_CLIENT_CLI_HIT_DISPLAY_H

#include "base/json/json.h"
#include "client/cli/core/display.h"
#include "text/hit_text.h"
#include "text/words.h"

#define HIT_DISPLAY_BYTES_MAX (512U << 20)

struct shown_hit {
    struct json_value place; /* a passage or a citation */
    struct hit_text text;
    struct words keywords;
    uint64_t page;
    bool hides_fit; /* Its relevance is not printed. */
    bool is_repeat; /* All of its piece has been shown, so only its place is printed. */
};

struct shown_hits {
    struct shown_hit *list;
    size_t len;
};

/* Reads an array of passages that were asked for with "highlight". *out borrows from the array and
 * the arena. SHOAL_EPROTO: one has no excerpt. SHOAL_ENOMEM, SHOAL_ETOOBIG. */
SHOAL_MUST_CHECK enum shoal_err hit_display_read(struct json_value passages, struct arena *arena,
                                                 struct shown_hits *out);
/* Takes out of the hit's piece the sentences, rows and listings that `shown` has, and appends the
 * rest to that. `shown` is text as clean_line writes it. SHOAL_ENOMEM, SHOAL_ETOOBIG. */
SHOAL_MUST_CHECK enum shoal_err hit_display_omit(struct shown_hit *hit, struct buf *shown,
                                                 struct arena *arena);
/* Prints the hit behind its label, such as "[1] ", and ends the line. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err hit_display_print(const struct shown_hit *hit, const char *label,
                                                  struct arena *arena);

#endif
