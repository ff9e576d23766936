/* Payload: changes the JSON object of a point, from text to text, and reads values of it.
 *
 * The result depends on nothing but the texts, so replicas that apply the same operations have the
 * same payloads, byte by byte. Keys keep their order, and new ones come last. An empty object means
 * that the point has no payload.
 *
 * A result is void if the thread's work is stopped meanwhile (base/work.h).
 *
 * Threads: pure functions. */
#ifndef SHOAL_SHARD_PAYLOAD_H
#define SHOAL_SHARD_PAYLOAD_H

#include "base/arena.h"
#include "base/buf.h"
#include "base/err.h"
#include "base/slice.h"
#include "shard/field/json_path.h"

#include <stdbool.h>

/* The most paths of one deletion: every member of a payload is compared with all of them. */
#define PAYLOAD_KEYS_MAX 1024

/* True for an empty text and for an empty object. */
bool payload_is_none(struct slice text);

struct payload_patch {
    struct json_path path; /* len 0: the payload itself */
    struct slice payload;  /* an object */
};

/* `json` is {"key": path, "payload": object}. What is parsed lives in the arena. SHOAL_EPARSE,
 * SHOAL_EVALIDATION (so deep below the path that it could not be read again), SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err payload_patch_parse(struct slice json, struct arena *arena,
                                                    struct payload_patch *out, struct errbuf *why);
/* Merges the patch into the object at its path: replaces and adds members, and removes those that
 * are null in the patch; not recursive. Where the path needs an object or an array and finds
 * another value, an empty one replaces that value. Missing elements of arrays are not added.
 * Appends the result to `out`; scratch memory comes from the arena. SHOAL_ECORRUPT (the stored
 * `text` is no object), SHOAL_EPARSE (the patch is none), SHOAL_ETOOBIG, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err payload_merge(struct slice text, const struct payload_patch *patch,
                                              struct arena *arena, struct buf *out,
                                              struct errbuf *why);

struct payload_keys;

/* `json` is an array of paths (json_path.h). What is parsed lives in the arena. SHOAL_EPARSE,
 * SHOAL_EVALIDATION (more than PAYLOAD_KEYS_MAX), SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err payload_keys_parse(struct slice json, struct arena *arena,
                                                   struct payload_keys **out, struct errbuf *why);
size_t payload_keys_len(const struct payload_keys *keys);
/* Removes the values at the paths. "a[]" empties the array a. A path that ends in one element
 * ("a[0]") changes nothing: applied twice it would remove two. Errors as payload_merge. */
SHOAL_MUST_CHECK enum shoal_err payload_without(struct slice text, const struct payload_keys *keys,
                                                struct buf *out, struct errbuf *why);

/* Appends an array of the values at the path (json_path_walk_values). Errors as payload_merge. */
SHOAL_MUST_CHECK enum shoal_err payload_values(struct slice text, const struct json_path *path,
                                               struct buf *out, struct errbuf *why);

#endif
