#include "server/gateway/write_mark.h"

#include "base/hash.h"

#include <inttypes.h>
#include <stdio.h>

void write_mark_print(uint64_t first_shard, uint64_t applied, char out[WRITE_MARK_MAX])
{
    (void)snprintf(out, WRITE_MARK_MAX, "%016" PRIx64,
                   hash64_seeded(&applied, sizeof(applied), first_shard));
}

void write_mark_of(const struct query_info *info, char out[WRITE_MARK_MAX])
{
    uint64_t applied = 0;
    out[0] = '\0';
    if (info->shards == NULL || info->coverage.answered < info->coverage.asked) {
        return;
    }
    for (size_t i = 0; i < info->coverage.asked; i++) {
        applied += info->shards[i].info.applied_index;
    }
    write_mark_print(info->shards[0].id, applied, out);
}
