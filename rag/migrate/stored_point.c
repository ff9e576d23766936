#include "rag/migrate/stored_point.h"

#include "base/json/json_members.h"
#include "base/order.h"
#include "base/point/readers_member.h"
#include "base/scope.h"
#include "query/own.h"
#include "query/own_id.h"
#include "rag/document_keys.h"
#include "rag/migrate/former_ids.h"
#include "server/documents/payload.h"

#define UUID_VERSION_AT 6
#define UUID_VERSION 8
/* Most chunks begin with so many bytes of the id of their part's first point. */
#define PREFIX_LEN 3
/* For so many parts the slot alone tells. Among more, any id would find one that it shares. */
#define SLOT_PARTS_MAX 64
#define KEY_BYTES_MAX (64U << 20)

bool stored_id_may_be_ours(const struct point_id *id)
{
    return id->kind == POINT_ID_UUID && id->value.uuid[UUID_VERSION_AT] >> 4 == UUID_VERSION;
}

/* --- owners ----------------------------------------------------------------------------------- */

static bool is_head_of(struct slice owner, struct slice document, const struct point_id *id)
{
    const struct point_id present = documents_key_id(owner, document);
    const struct point_id former = former_head_id(owner, document);
    return point_id_compare(id, &present) == 0 || point_id_compare(id, &former) == 0;
}

/* Prints `len` members from the iterator's place as an object. Returns false if they are fewer, or
 * if one could not tell an owner. */
static bool print_members(struct json_iter it, size_t len, struct buf *out)
{
    struct json_writer w;
    struct slice key;
    struct json_value v;
    buf_reset(out);
    json_writer_init(&w, out);
    json_begin_object(&w);
    for (size_t i = 0; i < len; i++) {
        if (!json_next(&it, &key, &v) || json_kind(v) == JSON_ARRAY ||
            json_kind(v) == JSON_OBJECT) {
            return false;
        }
        json_key_slice(&w, key);
        json_put_value(&w, v);
    }
    json_end_object(&w);
    return out->failed == SHOAL_OK;
}

/* No payload says which of its members are its owner's, but they stand together. An owned id is
 * signed by them, and the former id of a head was made from them. */
bool stored_point_find_owner(const struct point_id *id, struct json_value payload,
                             struct buf *owner)
{
    const struct slice document = json_string_or(payload, PAYLOAD_DOCUMENT, "");
    const bool is_owned = own_id_is_owned(id);
    struct json_iter it = json_iter(payload);
    struct json_value v;
    for (bool has_more = is_owned || !is_head_of(SLICE_LIT(""), document, id); has_more;
         has_more = json_next(&it, NULL, &v)) {
        for (size_t len = 1; len <= OWN_MEMBERS_MAX && print_members(it, len, owner); len++) {
            if (is_owned ? !own_id_is_foreign(buf_slice(owner), id)
                         : is_head_of(buf_slice(owner), document, id)) {
                return true;
            }
        }
        if (owner->failed == SHOAL_ENOMEM) {
            return false;
        }
    }
    buf_reset(owner);
    return !is_owned;
}

/* --- kinds of points -------------------------------------------------------------------------- */

bool stored_point_is_head(const struct point_id *id, struct json_value payload, struct buf *owner)
{
    struct slice document;
    struct json_value list;
    return stored_id_may_be_ours(id) && json_get_string(payload, PAYLOAD_DOCUMENT, &document) &&
           (json_get(payload, STORED_POINTS_MEMBER, &list) ||
            json_u64_or(payload, PAYLOAD_CHUNK, 1) == 0) &&
           stored_point_find_owner(id, payload, owner) &&
           is_head_of(buf_slice(owner), document, id);
}

/* Returns whether the id lies with the document's head, or with a part under its former key. A part
 * has at least one chunk, which bounds its number. Without memory the answer is no. */
static bool lies_with_head(const struct point_id *id, struct slice document, uint64_t chunk)
{
    SCOPED(arena_release) struct arena arena = arena_make(KEY_BYTES_MAX);
    const uint64_t slot = documents_slot(id);
    for (uint32_t part = 0; part <= min_u64(chunk, STORED_PARTS_MAX); part++) {
        arena_reset(&arena);
        const struct slice key = documents_key(document, part, &arena);
        if (key.data == NULL) {
            return false;
        }
        const struct point_id first = documents_key_id(SLICE_LIT(""), key);
        if (documents_slot(&first) == slot &&
            (part < SLOT_PARTS_MAX || memcmp(first.value.uuid, id->value.uuid, PREFIX_LEN) == 0)) {
            return true;
        }
    }
    return false;
}

/* Chunks from before the digests lie anywhere, so only their members tell. */
bool stored_point_is_passage(const struct point_id *id, struct json_value payload)
{
    static const char *const members[] = { "title",  "section", PAYLOAD_TEXT,
                                           "chunks", "begin",   "end" };
    struct slice document;
    struct json_value v;
    uint64_t chunk = 0;
    if (!stored_id_may_be_ours(id) || !json_get_string(payload, PAYLOAD_DOCUMENT, &document) ||
        !json_get_u64(payload, PAYLOAD_CHUNK, &chunk)) {
        return false;
    }
    if (own_id_is_owned(id)) {
        return true;
    }
    for (size_t i = 0; i < sizeof(members) / sizeof(members[0]); i++) {
        if (!json_get(payload, members[i], &v)) {
            return false;
        }
    }
    return !json_get(payload, DOCUMENTS_DIGEST, &v) || lies_with_head(id, document, chunk);
}

bool stored_point_is_blank(const struct shard_record *r, struct json_value payload)
{
    struct json_value v;
    if (!stored_id_may_be_ours(&r->id) || (r->vectors != NULL && vectors_spaces(r->vectors) != 0)) {
        return false;
    }
    const size_t others = json_len(payload) - json_get(payload, READERS_MEMBER, &v);
    SCOPED(buf_release) struct buf owner = buf_make(STORED_OWNER_BYTES_MAX);
    SCOPED(json_free) struct json_doc *members = NULL;
    return others == 0 ||
           (own_id_is_owned(&r->id) && stored_point_find_owner(&r->id, payload, &owner) &&
            json_parse(buf_slice(&owner), &members, NULL) == SHOAL_OK &&
            json_len(json_root(members)) == others);
}

/* --- parts ------------------------------------------------------------------------------------ */

uint32_t stored_head_parts(struct json_value head)
{
    return (uint32_t)max_u64(min_u64(json_u64_or(head, STORED_PARTS_MEMBER, 1), STORED_PARTS_MAX),
                             1);
}

enum shoal_err stored_head_list_parts(const struct point_id *id, struct json_value head,
                                      struct slice owner, struct arena *arena,
                                      struct point_id **out, size_t *len)
{
    struct json_value v = head;
    const bool has_revisions = json_get(head, STORED_REVISIONS_MEMBER, &v);
    struct json_iter revisions = json_iter(v);
    bool has_next = has_revisions && json_next(&revisions, NULL, &v);
    *len = stored_head_parts(head) - 1;
    TRY_ALLOC(*out = arena_array(arena, *len, sizeof(**out)));
    for (uint32_t part = 1; part <= *len; part++) {
        struct slice name;
        has_next = has_next && json_next(&revisions, NULL, &v);
        if (has_next && json_string(v, &name)) {
            (*out)[part - 1] = documents_part_id(owner, id, name);
            continue;
        }
        name = documents_key(json_string_or(head, PAYLOAD_DOCUMENT, ""), part, arena);
        TRY_ALLOC(name.data);
        (*out)[part - 1] = documents_key_id(owner, name);
    }
    return SHOAL_OK;
}
