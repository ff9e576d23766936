#include "sync/shard_key.h"

#include <errno.h>
#include <stdlib.h>

void shard_key_put(struct json_writer *w, const char *key)
{
    char *end = NULL;
    if (key == NULL || key[0] == '\0') {
        return;
    }
    errno = 0;
    const uint64_t number = strtoull(key, &end, 10);
    json_key(w, "shard_key");
    if (key[0] >= '0' && key[0] <= '9' && *end == '\0' && errno == 0) {
        json_put_u64(w, number);
    } else {
        json_put_str(w, key);
    }
}
