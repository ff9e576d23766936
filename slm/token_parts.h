/* Token parts: divides a text that is longer than a model's context into the fewest parts that fit.
 * They are equally long, since a short last part would count as much as the others, and say little.
 * Private to the module.
 *
 * Threads: pure functions. */
#ifndef SHOAL_SLM_TOKEN_PARTS_H
#define SHOAL_SLM_TOKEN_PARTS_H

#include <assert.h>
#include <stddef.h>

struct token_parts {
    size_t len;     /* of parts; at least 1 */
    size_t tokens;  /* of the text */
    size_t overlap; /* Neighbours have so many tokens in common. */
};

struct token_range {
    size_t begin;
    size_t len;
};

/* Each part has at most `room` tokens. */
static inline struct token_parts token_parts_make(size_t tokens, size_t room, size_t overlap)
{
    if (tokens <= room) {
        return (struct token_parts){ .len = 1, .tokens = tokens };
    }
    assert(overlap < room);
    const size_t step = room - overlap;
    return (struct token_parts){ (tokens - overlap + step - 1) / step, tokens, overlap };
}

static inline struct token_range token_parts_at(struct token_parts parts, size_t i)
{
    const size_t stepped = parts.tokens - parts.overlap;
    const size_t begin = i * stepped / parts.len;
    return (struct token_range){ begin, ((i + 1) * stepped / parts.len) + parts.overlap - begin };
}

#endif
