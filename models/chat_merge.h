/* Chat merge: makes one reply in OpenAI's API of the chunks of a stream, without knowing most of
 * their members. Choices, tool calls and details of reasoning are told apart by their index. Within
 * a choice's delta, texts and lists are joined; everywhere else the last value counts.
 *
 * Threads: pure function. */
#ifndef SHOAL_MODELS_CHAT_MERGE_H
#define SHOAL_MODELS_CHAT_MERGE_H

#include "base/arena.h"
#include "base/json/json.h"

/* `chunks` is a list of objects that is not empty. Each "delta" becomes a "message". The arena is
 * for scratch. SHOAL_ENOMEM; SHOAL_ETOOBIG: there are hundreds of different members or indices. */
SHOAL_MUST_CHECK enum shoal_err chat_merge(struct json_value chunks, struct arena *arena,
                                           struct buf *out);

#endif
