/* Old Office: files of Word, Excel and PowerPoint as they were until 2007. They are not read, but
 * known, so that a refusal can say what to do. New ones with a password look like them, too.
 *
 * Private to the room. Pure. */
#ifndef SHOAL_EXTRACT_OFFICE_OLD_OFFICE_H
#define SHOAL_EXTRACT_OFFICE_OLD_OFFICE_H

#include "base/err.h"
#include "base/slice.h"

#include <stdbool.h>

bool old_office__is(struct slice bytes);
/* SHOAL_EPARSE, or SHOAL_EDENIED for one with a password. */
enum shoal_err old_office__refuse(struct slice bytes, struct errbuf *why);

#endif
