/* Glob: patterns of paths in the syntax of gitignore(5). Ignore files, `--include` and the filter
 * condition match.glob share them.
 *
 * Threads: pure functions. */
#ifndef SHOAL_BASE_GLOB_H
#define SHOAL_BASE_GLOB_H

#include "base/slice.h"

#include <stdbool.h>

/* A pattern with more bytes between two slashes matches nothing. */
#define GLOB_BYTES_MAX 1024

enum glob_verdict { GLOB_UNMATCHED, GLOB_MATCHED, GLOB_NEGATED };

/* Returns the pattern on a line, with its "!". A blank line or a comment has an empty one. */
struct slice glob_of_line(struct slice line);
/* Matches a pattern without "!" against a relative path, but not against the folders above it. */
bool glob_matches(struct slice pattern, struct slice path, bool is_folder, bool ignores_case);
/* Returns whether a pattern with slashes begins with the folder, as "dist/app.js" with "dist". */
bool glob_leads_into(struct slice pattern, struct slice folder, bool ignores_case);
/* Returns what the last of the patterns, one a line, that matches a path itself says of it. */
enum glob_verdict glob_verdict(struct slice lines, struct slice path, bool is_folder,
                               bool ignores_case);
/* Returns whether the patterns, one a line, match the file or a folder above it, in any case. A
 * text over PATH_MAX is no path. The answer is void if the thread's work is stopped (base/work.h).
 */
bool glob_selects(struct slice lines, struct slice path);

#endif
