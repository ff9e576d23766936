/* Shard key: how one that was given as a text stands in a request. */
#ifndef SHOAL_BASE_SHARD_KEY_H
#define SHOAL_BASE_SHARD_KEY_H

#include "base/json/json_literal.h"

/* "shard_key", unless the key is NULL or empty; a whole number is one, all else a text. */
struct json_kv shard_key_member(const char *key);
void shard_key_put(struct json_writer *w, const char *key);

#endif
