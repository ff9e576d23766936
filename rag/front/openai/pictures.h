/* Pictures and files in a message of Ollama's API or of OpenAI's Responses API. They are written as
 * the parts of a chat message, which only a provider reads.
 *
 * Threads: pure functions. */
#ifndef SHOAL_RAG_FRONT_OPENAI_PICTURES_H
#define SHOAL_RAG_FRONT_OPENAI_PICTURES_H

#include "base/json/json_read.h"

/* Reads the object's member `key`, which is a text or a list of parts, and its "images" in base64.
 * *out is a JSON list in the arena, and stays as it is if there is only text. SHOAL_EUNSUPPORTED: a
 * part has a type that no chat has. SHOAL_EINVAL, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err openai_read_pictures(struct json_reader *r,
                                                     struct json_value object, const char *key,
                                                     struct slice *out);

#endif
