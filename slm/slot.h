/* Slot: the place of an admitted request in the decoder. Private to the room.
 *
 * A slot knows the request's tokens, and how many of them the decoder holds. It *reads* until the
 * decoder holds all but the last, and from then on it *writes*: each step feeds the last token and
 * samples the next. So the first token of an answer is computed alike whether the prompt was read
 * or came from the prefix cache, and a repeated request gives the same text.
 *
 * Threads: the generator's. */
#ifndef SHOAL_SLM_SLOT_H
#define SHOAL_SLM_SLOT_H

#include "slm/draft.h"
#include "slm/prefix.h"
#include "slm/sequence.h"

/* A step that reads fewer tokens than this is much slower for each of them. */
#define SLOT_READ_TOKENS_MIN 64

struct slot {
    struct sequence *request; /* NULL: the slot is free */
    struct prefix_cache *cache;
    llama_seq_id seq;
    llama_token *tokens; /* the prompt and what was generated; a draft stands behind them */
    uint32_t len;
    uint32_t past;   /* how many of them the decoder holds */
    bool is_started; /* It has taken what the cache had, and may be fed. */
    bool has_started_before;
    uint32_t fed; /* its tokens in the present batch */
    int32_t row;  /* the first of them */
    struct drafter drafter;
};

/* Takes the tokens of slot->request, or ends that for lack of memory. */
void slot__init(struct slot *slot, struct prefix_cache *cache, llama_seq_id seq);
/* Stops the slot and frees its tokens. The request is the caller's. */
void slot__release(struct slot *slot);

/* Fills the decoder with as much as the cache has. */
void slot__start(struct slot *slot);
/* Gives the slot's cells back, after offering them to the cache. It can be started again. */
void slot__stop(struct slot *slot);
/* Returns whether `earlier` is about to read much that `slot` could then take from the cache. */
bool slot__gains_from(const struct slot *slot, const struct slot *earlier);
/* Returns how many tokens it has to read before it writes. */
uint32_t slot__unread(const struct slot *slot);

/* Chooses `step` tokens to read, or up to SLOT_READ_TOKENS_MIN - 1 more to leave no short rest. */
void slot__plan_read(struct slot *slot, uint32_t step);
/* Chooses the last token, and a draft of at most so many. */
void slot__plan_write(struct slot *slot, uint32_t draft_max);
/* Adds the `fed` tokens that were chosen to the decoder's batch. */
void slot__feed(struct slot *slot);
/* Takes the result of the batch. A slot that writes hands out text, and its request may end. */
void slot__advance(struct slot *slot, uint64_t now_ns);

#endif
