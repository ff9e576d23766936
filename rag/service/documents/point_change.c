#include "rag/service/documents/point_change.h"

#include "base/json/json_members.h"
#include "base/point/hidden_members.h"
#include "query/own.h"
#include "query/own_id.h"
#include "query/readers.h"
#include "rag/migrate/former_ids.h"
#include "rag/migrate/stored_point.h"
#include "server/documents/payload.h"
#include "shard/state/kept_readers.h"
#include "shard/state/payload_edit.h"

static const struct bookkeeping {
    const char *name;
    bool is_of_version; /* An upsert may change it. */
} members[] = {
    { PAYLOAD_DOCUMENT, false },
    { READERS_TENANT, false },
    { EXPIRES_MEMBER, false },
    { HIDES_MEMBER, false },
    { REVISION_MEMBER, false },
    { PAYLOAD_CHUNK, true },
    { STORED_POINTS_MEMBER, true },
    { STORED_PARTS_MEMBER, true },
    { STORED_REVISIONS_MEMBER, true },
    { MOVE_SPARE, true },
    { MOVE_VERSION, true },
    { MOVE_PARTS, true },
};
#define MEMBERS_LEN (sizeof(members) / sizeof(members[0]))

/* --- ops -------------------------------------------------------------------------------------- */

static bool is_bookkeeping(struct slice key)
{
    size_t i = 0;
    while (i < MEMBERS_LEN && !slice_is(key, members[i].name)) {
        i++;
    }
    return i < MEMBERS_LEN;
}

/* The members of a patch count by their keys. The paths of the other edits are texts in an array or
 * in an object, and count by their first step. */
enum shoal_err point_change_may_matter(const struct op *op, struct arena *arena, bool *out)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct slice key;
    struct json_value v;
    *out = op_replaces_payloads(op->kind);
    if (*out) {
        return SHOAL_OK;
    }
    TRY(payload_parse(op->payloads[0], &doc));
    for (struct json_iter it = json_iter(json_root(doc)); !*out && json_next(&it, &key, &v);) {
        struct json_path path = { .len = 0 };
        struct slice text;
        if (op->kind != OP_SET_PAYLOAD && json_string(v, &text)) {
            const enum shoal_err rc = json_path_parse(text, arena, &path, NULL);
            TRY(rc == SHOAL_ENOMEM ? rc : SHOAL_OK);
            key = rc == SHOAL_OK ? path.steps[0].key : key;
        }
        *out = is_bookkeeping(key);
    }
    return SHOAL_OK;
}

static enum shoal_err parse_next(const struct op *op, size_t place, struct slice stored,
                                 struct arena *arena, struct json_doc **out, struct errbuf *why)
{
    SCOPED(arena_release) struct arena scratch = arena_make(arena->max);
    SCOPED(arena_release) struct arena parsed = arena_make(arena->max);
    SCOPED(buf_release) struct buf text = buf_make(arena->max);
    struct payload_edit edit;
    struct slice next;
    if (op->kind == OP_UPSERT) {
        return payload_parse(op->payloads[place], out);
    }
    TRY(payload_edit_parse(op, &parsed, &edit, why));
    TRY(payload_edit_run(&edit, stored, &scratch, &text, &next, why));
    return payload_parse(next, out);
}

/* --- payloads --------------------------------------------------------------------------------- */

/* Prints each value of the member, since a payload may have it twice. Null counts as none. */
static enum shoal_err print_values(struct json_value payload, const char *name, struct buf *out)
{
    struct slice key;
    struct json_value v;
    for (struct json_iter it = json_iter(payload); json_next(&it, &key, &v);) {
        TRY(slice_is(key, name) && json_kind(v) != JSON_NULL ? json_print(v, out) : SHOAL_OK);
    }
    return SHOAL_OK;
}

static enum shoal_err compare_member(struct json_value before, struct json_value after,
                                     const char *name, size_t bytes_max, bool *is_same)
{
    SCOPED(buf_release) struct buf a = buf_make(bytes_max);
    SCOPED(buf_release) struct buf b = buf_make(bytes_max);
    TRY(print_values(before, name, &a));
    TRY(print_values(after, name, &b));
    *is_same = slice_equal(buf_slice(&a), buf_slice(&b));
    return SHOAL_OK;
}

static enum shoal_err refuse(const struct point_id *id, struct json_value payload,
                             const char *member, struct errbuf *why)
{
    char text[POINT_ID_TEXT_MAX];
    const struct slice document = json_string_or(payload, PAYLOAD_DOCUMENT, "");
    (void)point_id_print(id, text);
    return err_set(why, SHOAL_EINVAL,
                   "point %s belongs to a document, and must keep its \"%s\"; store, update or "
                   "delete the document `%.*s` instead",
                   text, member, (int)document.len, document.data);
}

/* An upsert of a point that names others must name itself, and a head must stay the first chunk. */
static enum shoal_err check_list(const struct point_id *id, struct json_value before,
                                 struct json_value after, struct arena *arena, struct errbuf *why)
{
    struct named_points named;
    struct json_value list;
    if ((json_u64_or(before, PAYLOAD_CHUNK, 1) == 0) !=
        (json_u64_or(after, PAYLOAD_CHUNK, 1) == 0)) {
        return refuse(id, before, PAYLOAD_CHUNK, why);
    }
    if (!json_get(before, STORED_POINTS_MEMBER, &list)) {
        return SHOAL_OK;
    }
    TRY(former_points_read(after, arena, &named));
    for (size_t i = 0; i < named.len; i++) {
        if (point_id_compare(&named.list[i], id) == 0) {
            return SHOAL_OK;
        }
    }
    return refuse(id, before, STORED_POINTS_MEMBER, why);
}

enum shoal_err point_change_check(const struct collection *c, const struct op *op, size_t place,
                                  const struct shard_record *stored, struct arena *arena,
                                  bool *is_ours, struct errbuf *why)
{
    SCOPED(json_free) struct json_doc *before = NULL;
    SCOPED(json_free) struct json_doc *after = NULL;
    SCOPED(buf_release) struct buf owner = buf_make(STORED_OWNER_BYTES_MAX);
    const bool is_upsert = op->kind == OP_UPSERT;
    TRY(payload_parse(stored->payload, &before));
    const bool is_head = stored_point_is_head(&stored->id, json_root(before), &owner);
    TRY(owner.failed == SHOAL_ENOMEM ? SHOAL_ENOMEM : SHOAL_OK);
    *is_ours = is_head || stored_point_is_passage(&stored->id, json_root(before));
    if (!*is_ours) {
        return SHOAL_OK;
    }
    TRY(parse_next(op, place, stored->payload, arena, &after, why));
    /* An id that nobody owns is found without a tenant, and an owner's op is stamped with it. */
    const bool needs_tenant = own_id_is_owned(&stored->id) && collection_owner(c).len == 0;
    for (const struct bookkeeping *m = members; m < members + MEMBERS_LEN; m++) {
        /* Each version of a document has its head under the same id. */
        const bool may_change = is_upsert && (m->is_of_version ||
                                              (is_head && strcmp(m->name, REVISION_MEMBER) == 0));
        bool is_same = may_change || (!needs_tenant && strcmp(m->name, READERS_TENANT) == 0);
        if (!is_same) {
            TRY(compare_member(json_root(before), json_root(after), m->name, arena->max, &is_same));
        }
        TRY(is_same ? SHOAL_OK : refuse(&stored->id, json_root(before), m->name, why));
    }
    return is_upsert ? check_list(&stored->id, json_root(before), json_root(after), arena, why)
                     : SHOAL_OK;
}
