/* Builder: makes the document that json_parse would make of a text, without the text. So another
 * encoding can be read by the code that reads JSON.
 *
 * Values are added in the order of the text, each member of an object after its key. A failure is
 * kept until json_builder_finish.
 *
 * Threads: a builder belongs to one thread. Its finished document is read as any other. */
#ifndef SHOAL_BASE_JSON_JSON_BUILDER_H
#define SHOAL_BASE_JSON_JSON_BUILDER_H

#include "base/json/json.h"

struct json_builder {
    unsigned depth; /* how many objects and arrays are open */

    /* The rest is private to json_builder.cpp. */
    bool is_too_deep;
    size_t open;
    struct buf tape, strings;
    uint64_t document[4];
};

/* Texts may take `bytes_max`, and so may the rest, in which a number takes 16 bytes. */
void json_builder_init(struct json_builder *b, size_t bytes_max);
/* Frees the document. The builder is then empty, and may be used again. */
void json_builder_release(struct json_builder *b);
/* Returns whether further values are in vain. */
bool json_builder_has_failed(const struct json_builder *b);
/* Gives the one value that was built. It lives until the builder is released or moved.
 * SHOAL_EINVAL: it is nested too deeply for JSON_DEPTH_MAX; SHOAL_ETOOBIG; SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err json_builder_finish(struct json_builder *b, struct json_value *out);

void json_build_object(struct json_builder *b);
void json_build_array(struct json_builder *b);
/* Ends the innermost object or array. */
void json_build_end(struct json_builder *b);
/* These two copy the text, which must be UTF-8. */
void json_build_key(struct json_builder *b, struct slice key);
void json_build_string(struct json_builder *b, struct slice text);
void json_build_null(struct json_builder *b);
void json_build_bool(struct json_builder *b, bool v);
void json_build_u64(struct json_builder *b, uint64_t v);
void json_build_i64(struct json_builder *b, int64_t v);
/* These two take finite numbers. A float becomes the double of its shortest decimal form, so 0.1f
 * is 0.1. */
void json_build_f64(struct json_builder *b, double v);
void json_build_f32(struct json_builder *b, float v);
/* Adds an array that borrows the floats in these bytes, which need no alignment. Only json_len and
 * json_floats see them, and the caller of that has to refuse those that are not finite. */
#define JSON_BUILD_FLOATS_MAX 0xfffffeu
void json_build_floats(struct json_builder *b, struct slice floats);

#endif
