/* Payload edit: what an operation changes in the payload of each of its points. It is parsed once,
 * and then turns the old text of each payload into the new one.
 *
 * Threads: belongs to one thread. It borrows from the operation and the arena. */
#ifndef SHOAL_SHARD_PAYLOAD_EDIT_H
#define SHOAL_SHARD_PAYLOAD_EDIT_H

#include "shard/state/op.h"
#include "shard/state/payload.h"

/* Printing a payload anew may lengthen it, for its numbers: "1e4" becomes "10000.0". No text
 * becomes so many times as long. */
#define PAYLOAD_LENGTHENED_MAX 3u

struct payload_edit {
    enum op_kind kind;
    struct slice whole;         /* OP_OVERWRITE_PAYLOAD */
    struct payload_keys *keys;  /* OP_DELETE_PAYLOAD */
    struct payload_patch patch; /* OP_SET_PAYLOAD, OP_MERGE_PAYLOAD */
    struct point_patch *own;    /* for the points of op.patches, by their ids */
    size_t own_len;
};

/* `op` is one of the payload kinds. Errors as payload_keys_parse and payload_patch_parse. */
SHOAL_MUST_CHECK enum shoal_err payload_edit_parse(const struct op *op, struct arena *arena,
                                                   struct payload_edit *out, struct errbuf *why);
/* Returns the edit of one point. */
struct payload_edit payload_edit_of(const struct payload_edit *edit, const struct point_id *id);
/* Whether the text before matters. */
bool payload_edit_reads(const struct payload_edit *edit);
/* Whether the payload would have `len_max` bytes at most: else the edit must not be run. Any other
 * failure leaves that open, and *out true. May use `text` to see. SHOAL_ECORRUPT, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err payload_edit_fits(const struct payload_edit *edit, struct slice old,
                                                  size_t len_max, struct arena *scratch,
                                                  struct buf *text, bool *out, struct errbuf *why);
/* *out is the text after, in `text` or the operation's own. Errors as payload_merge. */
SHOAL_MUST_CHECK enum shoal_err payload_edit_run(const struct payload_edit *edit, struct slice old,
                                                 struct arena *scratch, struct buf *text,
                                                 struct slice *out, struct errbuf *why);

#endif
