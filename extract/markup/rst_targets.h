/* The targets of a file of reStructuredText: what its links and substitutions mean by a name.
 *
 *     .. _Python: https://python.org
 *     .. _label-of-the-next-section:
 *     .. |version| replace:: 2.0
 *
 * A link may stand before its target, so all targets are gathered before the text is read. Case and
 * the kind of white space do not count in the name of a link. The name of a substitution includes
 * its bars, and its case counts. Private to the room. Threads: one. */
#ifndef SHOAL_EXTRACT_MARKUP_RST_TARGETS_H
#define SHOAL_EXTRACT_MARKUP_RST_TARGETS_H

#include "base/buf.h"
#include "base/err.h"
#include "base/hash_map.h"
#include "base/slice.h"
#include "extract/markup.h"

#include <stddef.h>
#include <stdint.h>

#define RST_TARGETS_MAX 50000
/* A name may stand any number of times. All names together may add this many bytes of addresses
 * and titles, and RST_ADDED_BYTES_PER_BYTE more for each byte of the file. */
#define RST_ADDED_BYTES (16u << 20)
#define RST_ADDED_BYTES_PER_BYTE 4

struct rst_target {
    uint64_t name_hash;
    struct slice address; /* as it is written, perhaps over several lines; may be empty */
    struct slice title;   /* of the section that it stands before; may be empty */
    size_t text_begin;    /* of a substitution, in rst_targets.texts */
    size_t text_len;
};

struct rst_targets {
    struct buf list;        /* of struct rst_target, in the order of the file */
    struct hash_map places; /* in the list; only the first target of a name has one */
    struct buf texts;       /* that the substitutions stand for */
    size_t added_bytes_left;
    struct markup *out; /* for warnings */
};

/* Takes linear time, and warns `out` of targets beyond the limit. The text and `out` must outlive
 * `t`. Ends with rst_targets__release(), also after a failure. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err rst_targets__read(struct rst_targets *t, struct slice text,
                                                  struct markup *out);
void rst_targets__release(struct rst_targets *t);

/* Returns the first target with this name, or NULL. `t` may be NULL, and then has none. */
const struct rst_target *rst_targets__find(const struct rst_targets *t, struct slice name);
/* Returns what a substitution of `t` stands for, with its inline markup. It lives as long as `t`.
 */
struct slice rst_targets__text(const struct rst_targets *t, const struct rst_target *target);

#endif
