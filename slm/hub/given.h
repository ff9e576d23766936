/* Given: values out of the small JSON files beside a model's weights. What is absent, null or of
 * another kind counts as not given.
 *
 * Threads: any. */
#ifndef SHOAL_SLM_HUB_GIVEN_H
#define SHOAL_SLM_HUB_GIVEN_H

#include "base/err.h"
#include "base/json/json_members.h"
#include "base/json/json_read.h"

#include <stdbool.h>

/* Appends the file dir/name. Errors as those of a disk's read_whole. */
SHOAL_MUST_CHECK enum shoal_err given_read(const char *dir, const char *name, struct buf *out,
                                           struct errbuf *why);
/* Parses dir/name; an empty object when there is no such file. The caller frees *out.
 * SHOAL_ECORRUPT no JSON; SHOAL_EIO, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err given_load(const char *dir, const char *name, struct json_doc **out,
                                           struct errbuf *why);

bool given_flag(struct json_value v, const char *key, bool fallback);

#endif
