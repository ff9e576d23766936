/* Ignore: patterns in the syntax of gitignore(5), and what they say of a path.
 *
 * Threads: one. */
#ifndef SHOAL_SYNC_IGNORE_H
#define SHOAL_SYNC_IGNORE_H

#include "base/buf.h"
#include "base/err.h"
#include "base/slice.h"

#include <stdbool.h>
#include <stddef.h>

#define IGNORE_BYTES_MAX (1u << 20) /* of the patterns of one folder */

enum ignore_verdict {
    IGNORE_UNMATCHED,
    IGNORE_MATCHED,
    IGNORE_NEGATED, /* the last pattern that matches begins with "!" */
};

struct ignore_list {
    struct buf patterns; /* each ends with a NUL */
    bool ignores_case;   /* false after ignore_init() */
};

/* Allocates nothing. */
void ignore_init(struct ignore_list *list);
void ignore_release(struct ignore_list *list);

/* Adds a pattern for each line that has one. SHOAL_ENOMEM, SHOAL_ETOOBIG. */
SHOAL_MUST_CHECK enum shoal_err ignore_add(struct ignore_list *list, struct slice lines);
/* Does the same for the bytes of a file, in any encoding. It also has the errors of decoding. */
SHOAL_MUST_CHECK enum shoal_err ignore_add_bytes(struct ignore_list *list, struct slice bytes,
                                                 struct errbuf *why);
/* Adds the lines of a file. A file that is missing or not regular has none. Blocks. The errors of
 * ignore_add() and ignore_text_decode(), and those of reading. */
SHOAL_MUST_CHECK enum shoal_err ignore_add_file(struct ignore_list *list, const char *path,
                                                struct errbuf *why);

/* `path` is relative to the folder of the patterns. The folders above it are not looked at. */
enum ignore_verdict ignore_match(const struct ignore_list *list, const char *path, bool is_folder);
/* Returns whether a pattern with "!" matches, whose last part has no wildcard. */
bool ignore_takes_by_name(const struct ignore_list *list, const char *path, bool is_folder);
/* Does a pattern with slashes begin with this folder, as "dist/app.js" begins with "dist"? */
bool ignore_leads_into(const struct ignore_list *list, const char *folder);
/* Returns whether a pattern among the lines has a part with a leading dot that matches the name, as
 * ".git*" does for ".github" and "*" does not. An empty name stands for any. `lines` may be NULL.
 */
bool ignore_spells_hidden(const char *lines, struct slice name);

#endif
