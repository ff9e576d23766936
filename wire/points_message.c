#include "wire/points_message.h"

#include "base/scope.h"

static enum shoal_err gather(const struct wire_upsert *msg, const uint8_t *part_of, size_t number,
                             struct arena *arena, struct wire_key_part *part)
{
    struct point_id *ids = arena_array(arena, part->len, sizeof(*ids));
    struct vectors *vectors = arena_array(arena, part->len, sizeof(*vectors));
    struct slice *payloads = arena_array(arena, part->len, sizeof(*payloads));
    if (ids == NULL || vectors == NULL || payloads == NULL) {
        return SHOAL_ENOMEM;
    }
    for (uint32_t i = 0, at = 0; at < part->len; i++) {
        if (part_of[i] == number) {
            ids[at] = msg->ids[i];
            vectors[at] = msg->vectors[i];
            payloads[at++] = msg->payloads[i];
        }
    }
    part->ids = ids;
    part->vectors = vectors;
    part->payloads = payloads;
    return SHOAL_OK;
}

enum shoal_err wire_upsert_parts(const struct wire_upsert *msg, struct arena *arena,
                                 const struct wire_key_part **out, size_t *len, struct errbuf *why)
{
    static_assert(WIRE_SHARD_KEYS_MAX <= UINT8_MAX + 1, "a byte holds the number of a part");
    const bool has_keys = msg->shard_keys != NULL;
    struct wire_key_part *parts = arena_array(arena, has_keys ? WIRE_SHARD_KEYS_MAX : 1,
                                              sizeof(*parts));
    *out = parts;
    *len = 0;
    TRY_ALLOC(parts);
    if (!has_keys) {
        parts[(*len)++] = (struct wire_key_part){ .len = msg->points_len,
                                                  .ids = msg->ids,
                                                  .vectors = msg->vectors,
                                                  .payloads = msg->payloads };
        return SHOAL_OK;
    }
    uint8_t *part_of = arena_alloc(arena, msg->points_len);
    TRY_ALLOC(part_of);
    for (uint32_t i = 0; i < msg->points_len; i++) {
        size_t number = 0;
        while (number < *len && !slice_equal(parts[number].shard_key, msg->shard_keys[i])) {
            number++;
        }
        if (number == WIRE_SHARD_KEYS_MAX) {
            return err_set(why, SHOAL_EINVAL, "the points have over %d shard keys",
                           WIRE_SHARD_KEYS_MAX);
        }
        if (number == *len) {
            parts[(*len)++].shard_key = msg->shard_keys[i];
        }
        parts[number].len++;
        part_of[i] = (uint8_t)number;
    }
    for (size_t number = 0; number < *len; number++) {
        TRY(gather(msg, part_of, number, arena, &parts[number]));
    }
    return SHOAL_OK;
}
