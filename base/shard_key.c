#include "base/shard_key.h"

#include <errno.h>
#include <stdlib.h>

struct json_kv shard_key_member(const char *key)
{
    char *end = NULL;
    if (key == NULL || key[0] == '\0') {
        return KV_NONE;
    }
    if (key[0] == '\\' && key[1] != '\0' && key[1 + strspn(key + 1, "0123456789")] == '\0') {
        return KV("shard_key", key + 1); /* A backslash makes a text of digits. */
    }
    errno = 0;
    const uint64_t number = strtoull(key, &end, 10);
    const bool is_number = key[0] >= '0' && key[0] <= '9' && *end == '\0' && errno == 0;
    return is_number ? KV("shard_key", number) : KV("shard_key", key);
}

void shard_key_put(struct json_writer *w, const char *key)
{
    JSON_ADD(w, shard_key_member(key));
}
