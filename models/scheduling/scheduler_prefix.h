/* Prefix index: a gateway's guess of which beginnings of prompts a worker has in its prompt cache.
 *
 * A gateway has no tokenizer, so it hashes the text. A digest has marks: hashes of the prompt from
 * its beginning to the end of a message, or to a place within a long one. The index of a worker
 * remembers the marks of the prompts that were sent there. A mark is forgotten when the worker has
 * since read as many tokens as its cache holds. A wrong guess only costs time.
 *
 * Every hash depends on the tenant and on a secret of the process. So equal texts of two tenants
 * have no mark in common, and where a request goes tells nothing of another tenant's texts. Marks
 * are never sent, stored or logged.
 *
 * Threads: pure functions. */
#ifndef SHOAL_MODELS_SCHEDULING_SCHEDULER_PREFIX_H
#define SHOAL_MODELS_SCHEDULING_SCHEDULER_PREFIX_H

#include "base/slice.h"

#include <stdbool.h>
#include <stdint.h>

/* A longer prompt keeps its first marks, which find a system prompt, and its last ones. */
#define PROMPT_MARKS_MAX 64
#define PROMPT_BYTES_PER_TOKEN 4
#define PREFIX_INDEX_LEN 8192

struct prompt_mark {
    uint64_t hash;
    uint64_t bytes; /* that a worker which has seen this mark need not read */
};

struct prompt_digest {
    bool is_kept;   /* It has a tenant. Otherwise a worker keeps nothing of it. */
    uint64_t hash;  /* of all so far */
    uint64_t bytes; /* the same */
    struct prompt_mark marks[PROMPT_MARKS_MAX];
    size_t marks_len;
};

void prompt_digest_init(struct prompt_digest *d, uint64_t secret, struct slice tenant);
void prompt_digest_add(struct prompt_digest *d, struct slice message);
/* Adds a message of the assistant. The worker that has seen all before it has also written it. */
void prompt_digest_add_answer(struct prompt_digest *d, struct slice message);

/* One worker's marks, for all its models. It starts zeroed. */
struct prefix_index {
    struct prefix_entry {
        uint64_t key;
        uint64_t read_tokens; /* of its scope, when the mark was last used */
    } entries[PREFIX_INDEX_LEN];
};

/* One prompt cache of the worker. A scope with a new id holds nothing. */
struct prefix_scope {
    uint64_t id;
    uint64_t cache_tokens; /* how many tokens the cache holds */
    uint64_t read_tokens;  /* how many have gone into it so far */
};

/* Returns how many tokens of the prompt the worker would have to read. It is at least 1. */
uint64_t prefix_index_unread(const struct prefix_index *index, const struct prefix_scope *scope,
                             const struct prompt_digest *prompt);
/* Notes that the worker gets the prompt, and that so many new tokens go into its cache. */
void prefix_index_add(struct prefix_index *index, struct prefix_scope *scope,
                      const struct prompt_digest *prompt, uint64_t new_tokens);

#endif
