#include "client/cli/transfer/seen_ids.h"

#include "base/array.h"
#include "base/mem.h"

void seen_ids_release(struct seen_ids *s)
{
    mem_free(s->hashes);
    hash_map_release(&s->by_hash);
}

enum shoal_err seen_ids_add(struct seen_ids *s, const struct row_point *p)
{
    const uint64_t key = hash_slice(p->shard_key);
    const uint64_t hash = p->id.is_uuid ? hash64_seeded(p->id.uuid, sizeof(p->id.uuid), key)
                                        : hash64_seeded(&p->id.number, sizeof(p->id.number), key);
    for (struct hash_cursor c = hash_map_find(&s->by_hash, hash); hash_map_next(&c);) {
        TRY(s->hashes[c.position] == hash ? SHOAL_EEXISTS : SHOAL_OK);
    }
    if (s->len == SEEN_IDS_MAX) {
        return SHOAL_OK;
    }
    TRY(hash_map_reserve(&s->by_hash, 1));
    TRY(ARRAY_PUSH(NULL, s->hashes, s->len, &s->cap, hash));
    hash_map_add(&s->by_hash, hash, s->len - 1);
    return SHOAL_OK;
}
