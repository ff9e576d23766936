/* Code: versions, part numbers and their like, "1.1.1" or "X.25", and the names in programs. To a
 * model 1.1.1 and 1.1.0 are the same; to who asks they are not.
 *
 * Pure. Threads: any. */
#ifndef SHOAL_TEXT_CODE_H
#define SHOAL_TEXT_CODE_H

#include "base/slice.h"

#include <stdbool.h>

/* Does the question name a code, and the text have each one that it names? */
bool code_is_in(struct slice question, struct slice text);
/* Is the text the name of a function, a variable or an option, as in "pool.close([callback])",
 * "maxSize", "NO_PROXY" or "--force"? */
bool code_is_identifier(struct slice text);

#endif
