#include "shard/state/payload_edit.h"

#include "base/work.h"

#include <assert.h>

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
    return SHOAL_OK;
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
