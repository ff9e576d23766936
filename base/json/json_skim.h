/* JSON skim: parses some members of an object, and only skips over the others.
 *
 * Threads: pure functions. */
#ifndef SHOAL_BASE_JSON_JSON_SKIM_H
#define SHOAL_BASE_JSON_JSON_SKIM_H

#include "base/json/json.h"

#define JSON_SKIM_KEYS_MAX 16

/* As json_parse, for a text that was valid when it was stored. The object has the first member with
 * each of these keys, and perhaps others. Reading stops behind the last of them. */
SHOAL_MUST_CHECK enum shoal_err json_skim(struct slice text, const struct slice *keys, size_t len,
                                          struct json_doc **out, struct errbuf *why);

#endif
