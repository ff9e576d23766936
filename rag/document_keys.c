#include "rag/document_keys.h"

#include "base/bytes.h"
#include "base/hash.h"
#include "query/collection.h"
#include "query/own_id.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* --- ids -------------------------------------------------------------------------------------- */

/* Between a document's id and a part's number stands a byte that no text has. */
#define PART_MARK "\xff"

struct slice documents_key(struct slice document, uint32_t part, struct arena *arena)
{
    if (part == 0) {
        return document;
    }
    const size_t room = document.len + sizeof(PART_MARK "4294967295");
    char *key = arena_alloc(arena, room);
    if (key == NULL) {
        return (struct slice){ NULL, 0 };
    }
    memcpy(key, document.data, document.len);
    const int n = snprintf(key + document.len, room - document.len, PART_MARK "%" PRIu32, part);
    return slice_make(key, document.len + (size_t)n);
}

struct slice documents_key_document(struct slice key)
{
    const char *mark = key.len == 0 ? NULL : memchr(key.data, PART_MARK[0], key.len);
    return mark == NULL ? key : slice_make(key.data, (size_t)(mark - key.data));
}

struct point_id documents_uuid(uint64_t high, uint64_t low)
{
    struct point_id id = { .kind = POINT_ID_UUID };
    bytes_put_be64(id.value.uuid, high);
    bytes_put_be64(id.value.uuid + 8, low);
    id.value.uuid[6] = (uint8_t)((id.value.uuid[6] & 0x0f) | 0x80); /* version 8: our own making */
    id.value.uuid[8] = (uint8_t)((id.value.uuid[8] & 0x3f) | 0x80);
    return id;
}

struct point_id documents_key_id(struct slice owner, struct slice key)
{
    return owner.len > 0 ? own_id_make(owner, key)
                         : documents_uuid(hash64_seeded(key.data, key.len, 1),
                                          hash64_seeded(key.data, key.len, 2));
}

uint64_t documents_slot(const struct point_id *id)
{
    return point_id_hash(id) % COLLECTION_SLOTS;
}

static uint64_t fold(uint64_t a, uint64_t b)
{
    const __uint128_t product = (__uint128_t)a * b;
    return (uint64_t)product ^ (uint64_t)(product >> 64);
}

/* Tries all values of the last two bytes. That takes
 * thousands of tries, so point_id_hash is spelled out: XXH3 of 17 bytes is a sum of two products,
 * and the last byte enters only one. Stored points depend on that hash, so it never changes. */
bool documents_move_to_slot(struct point_id *id, uint64_t slot)
{
    uint8_t key[POINT_ID_KEY_MAX];
    id->value.uuid[DOCUMENTS_STEM_LEN] = id->value.uuid[DOCUMENTS_STEM_LEN + 1] = 0;
    const uint64_t start = point_id_key(id, key) * UINT64_C(0x9e3779b185ebca87);
    const uint64_t a = bytes_get_le64(key) ^ UINT64_C(0xbe4ba423396cfeb8);
    const uint64_t b = bytes_get_le64(key + 8) ^ UINT64_C(0x1cad21f72c81017c);
    const uint64_t c = bytes_get_le64(key + 1) ^ UINT64_C(0xdb979083e96dd4de);
    const uint64_t d = bytes_get_le64(key + 9) ^ UINT64_C(0x1f67b3b7a4a44072);
    for (uint64_t first = 0; first <= UINT8_MAX; first++) {
        const uint64_t sum = start + fold(a, b ^ (first << 56));
        for (uint64_t last = 0; last <= UINT8_MAX; last++) {
            uint64_t hash = sum + fold(c, d ^ (first << 48) ^ (last << 56));
            hash = (hash ^ (hash >> 37)) * UINT64_C(0x165667919e3779f9);
            if ((hash ^ (hash >> 32)) % COLLECTION_SLOTS == slot) {
                id->value.uuid[DOCUMENTS_STEM_LEN] = (uint8_t)first;
                id->value.uuid[DOCUMENTS_STEM_LEN + 1] = (uint8_t)last;
                assert(point_id_hash(id) % COLLECTION_SLOTS == slot);
                return true;
            }
        }
    }
    return false;
}

struct point_id documents_part_id(struct slice owner, const struct point_id *head,
                                  struct slice revision)
{
    uint8_t key[sizeof(head->value.uuid) + 2 * sizeof(uint64_t)];
    uint8_t *rest = key + sizeof(head->value.uuid);
    memcpy(key, head->value.uuid, sizeof(head->value.uuid));
    bytes_put_be64(rest, documents_mix(0, revision));
    for (uint64_t attempt = 0;; attempt++) {
        bytes_put_be64(rest + sizeof(uint64_t), ~attempt); /* No text has such bytes. */
        struct point_id id = documents_key_id(owner, slice_make(key, sizeof(key)));
        if (documents_move_to_slot(&id, documents_slot(head))) {
            return id;
        }
    }
}

struct point_id documents_draft_id(struct slice owner, const struct point_id *head)
{
    return documents_part_id(owner, head, SLICE_LIT("draft"));
}

/* --- digests ---------------------------------------------------------------------------------- */

uint64_t documents_mix(uint64_t digest, struct slice text)
{
    return hash64_seeded(text.len == 0 ? "" : text.data, text.len, digest + text.len);
}

uint64_t documents_digest_seed(struct slice owner, struct slice model, struct slice title)
{
    return documents_mix(documents_mix(documents_mix(0, owner), model), title);
}

uint64_t documents_chunk_digest(uint64_t seed, struct slice heading, struct slice text)
{
    return documents_mix(documents_mix(seed, heading), text);
}

void documents_print_digest(uint64_t digest, char out[DOCUMENTS_DIGEST_LEN + 1])
{
    (void)snprintf(out, DOCUMENTS_DIGEST_LEN + 1, "%016" PRIx64, digest);
}
