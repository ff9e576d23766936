#include "shard/state/payload_edit.h"

#include "base/json/json_body.h"
#include "base/scope.h"
#include "base/work.h"

#include <assert.h>
#include <stdlib.h>

struct point_patch {
    struct point_id id; /* comes first, for compare_ids */
    struct slice payload;
};

static int compare_ids(const void *a, const void *b)
{
    return point_id_compare(a, b);
}

/* Joins the members for one point with those for all, so that each point has one edit. */
static enum shoal_err join_patch(struct json_value all, struct json_value own, struct arena *arena,
                                 struct slice *out)
{
    struct buf text;
    struct json_writer w;
    struct json_value v;
    struct json_value overruling;
    struct slice key;
    json_begin_body(&w, &text, arena->max);
    for (struct json_iter it = json_iter(all); json_next(&it, &key, &v);) {
        if (!json_get_slice(own, key, &overruling)) {
            json_key_slice(&w, key);
            json_put_value(&w, v);
        }
    }
    for (struct json_iter it = json_iter(own); json_next(&it, &key, &v);) {
        json_key_slice(&w, key);
        json_put_value(&w, v);
    }
    json_end_object(&w);
    return buf_keep(&text, arena, out);
}

static enum shoal_err parse_patches(const struct op *op, struct arena *arena,
                                    struct payload_edit *out, struct errbuf *why)
{
    SCOPED(json_free) struct json_doc *all = NULL;
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct json_value v;
    struct slice key;
    TRY(json_parse(op->payloads[0], &all, why));
    TRY(json_parse(op->patches, &doc, why));
    TRY_ALLOC(out->own = arena_array(arena, json_len(json_root(doc)), sizeof(*out->own)));
    for (struct json_iter it = json_iter(json_root(doc)); json_next(&it, &key, &v);) {
        struct point_patch *p = &out->own[out->own_len++];
        if (point_id_parse(key, &p->id) != SHOAL_OK || json_kind(v) != JSON_OBJECT) {
            return err_set(why, SHOAL_EPARSE, "a patch has a point's id and an object");
        }
        TRY(join_patch(json_root(all), v, arena, &p->payload));
    }
    qsort(out->own, out->own_len, sizeof(*out->own), compare_ids);
    return SHOAL_OK;
}

enum shoal_err payload_edit_parse(const struct op *op, struct arena *arena,
                                  struct payload_edit *out, struct errbuf *why)
{
    *out = (struct payload_edit){ .kind = op->kind };
    switch (op->kind) {
    case OP_DELETE_PAYLOAD: return payload_keys_parse(op->payloads[0], arena, &out->keys, why);
    case OP_MERGE_PAYLOAD: return payload_patch_parse(op->payloads[0], arena, &out->patch, why);
    case OP_SET_PAYLOAD: out->patch.payload = op->payloads[0]; break;
    case OP_OVERWRITE_PAYLOAD: out->whole = op->payloads[0]; break;
    default: assert(op->kind == OP_CLEAR_PAYLOAD);
    }
    return op->patches.len > 0 ? parse_patches(op, arena, out, why) : SHOAL_OK;
}

struct payload_edit payload_edit_of(const struct payload_edit *edit, const struct point_id *id)
{
    struct payload_edit one = *edit;
    const struct point_patch *own = edit->own_len == 0 ? NULL
                                                       : bsearch(id, edit->own, edit->own_len,
                                                                 sizeof(*own), compare_ids);
    one.patch.payload = own != NULL ? own->payload : one.patch.payload;
    return one;
}

bool payload_edit_reads(const struct payload_edit *edit)
{
    return edit->kind != OP_OVERWRITE_PAYLOAD && edit->kind != OP_CLEAR_PAYLOAD;
}

enum shoal_err payload_edit_run(const struct payload_edit *edit, struct slice old,
                                struct arena *scratch, struct buf *text, struct slice *out,
                                struct errbuf *why)
{
    *out = edit->whole;
    if (!work_spend(old.len + 2 * edit->whole.len) || !payload_edit_reads(edit)) {
        return work_status(why);
    }
    arena_reset(scratch);
    buf_reset(text);
    enum shoal_err rc = edit->kind == OP_DELETE_PAYLOAD
                            ? payload_without(old, edit->keys, text, why)
                            : payload_merge(old, &edit->patch, scratch, text, why);
    *out = buf_slice(text);
    return rc == SHOAL_OK ? work_status(why) : rc;
}

/* Only the result tells: a patch that goes into every element of an array may come to be there many
 * times, and a number may be longer when it is printed anew. */
enum shoal_err payload_edit_fits(const struct payload_edit *edit, struct slice old, size_t len_max,
                                 struct arena *scratch, struct buf *text, bool *out,
                                 struct errbuf *why)
{
    const bool merges = edit->kind == OP_SET_PAYLOAD || edit->kind == OP_MERGE_PAYLOAD;
    const size_t both = old.len + edit->patch.payload.len;
    *out = !merges || both <= len_max;
    if (!*out || !merges ||
        (edit->kind == OP_SET_PAYLOAD && both <= len_max / PAYLOAD_LENGTHENED_MAX)) {
        return SHOAL_OK;
    }
    struct slice merged;
    enum shoal_err rc = payload_edit_run(edit, old, scratch, text, &merged, why);
    *out = rc == SHOAL_OK ? merged.len <= len_max : rc != SHOAL_ETOOBIG;
    return *out ? rc : SHOAL_OK;
}
