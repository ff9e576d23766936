/* Prefix cache: copies of the state of tokens that the model has read, for the next request of the
 * same tenant that begins with the same tokens. Private to the room.
 *
 * Each tenant has a tree of its own, and nothing is looked up in another's. A node holds the state
 * of PREFIX_BLOCK_TOKENS tokens, or of fewer if it is a leaf. So a prefix that many conversations
 * share is stored once, and a turn copies out only what it has added. Where the decoder's state is
 * not divisible, a node is a checkpoint of a whole sequence, and serves only requests that begin
 * with all of its tokens.
 *
 * When the cache is full, it drops first what has not been used for PREFIX_STALE_S, and then the
 * least recently used node of the tenant that holds the most.
 *
 * Threads: the generator's. */
#ifndef SHOAL_SLM_PREFIX_H
#define SHOAL_SLM_PREFIX_H

#include "base/clock.h"
#include "base/slice.h"
#include "slm/decoder.h"

#define PREFIX_BLOCK_TOKENS 128
#define PREFIX_STALE_S 300

struct prefix_tree;

/* The caller sets the first three members and zeroes the rest. */
struct prefix_cache {
    struct decoder *decoder;
    const struct clock *clock;
    uint64_t bytes_max; /* of all nodes together */
    uint64_t bytes;
    struct prefix_tree *trees;
};

/* Tokens from position 0 on, and whose they are. */
struct prefix_key {
    struct slice tenant; /* Empty means the program itself. */
    const llama_token *tokens;
    uint32_t len;
};

void prefix__release(struct prefix_cache *cache);

/* Returns how many tokens two lists have in common at their beginning. */
uint32_t prefix__common(const llama_token *a, uint32_t a_len, const llama_token *b, uint32_t b_len);
/* Returns how many of the key's first tokens are kept. */
uint32_t prefix__match(const struct prefix_cache *cache, const struct prefix_key *key);
/* Puts their state into the empty sequence, and returns how many tokens that then holds. */
uint32_t prefix__restore(struct prefix_cache *cache, const struct prefix_key *key,
                         llama_seq_id seq);
/* Keeps the state of the sequence, which holds just the key's tokens, as far as there is room. What
 * is not kept is read again, so this never fails. */
void prefix__keep(struct prefix_cache *cache, const struct prefix_key *key, llama_seq_id seq);

#endif
