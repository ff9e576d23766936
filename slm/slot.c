#include "slm/slot.h"

#include "base/mem.h"

#include <assert.h>
#include <string.h>

/* A state that is not divisible is also kept so many tokens before the end of the prompt. Templates
 * end a prompt with marks that they leave out in later turns, such as empty thoughts. */
#define CHECKPOINT_MARGIN 16

static uint32_t min_u32(uint32_t a, uint32_t b)
{
    return a < b ? a : b;
}

static uint32_t constant_len(const struct slot *slot)
{
    return (uint32_t)slot->request->prompt.constant_len;
}

static struct slice tenant_of(const struct slot *slot)
{
    return slice_make(slot->request->tenant, slot->request->tenant_len);
}

/* Returns 0 if the slot makes no checkpoint in its prompt. */
static uint32_t checkpoint_of(const struct slot *slot)
{
    const uint32_t len = (uint32_t)slot->request->prompt.len;
    const bool has_one = !slot->cache->decoder->is_divisible && tenant_of(slot).len > 0;
    return has_one && len > CHECKPOINT_MARGIN ? len - CHECKPOINT_MARGIN : 0;
}

static void keep(struct slot *slot, struct slice tenant)
{
    const struct prefix_key key = { tenant, slot->tokens, slot->past };
    prefix__keep(slot->cache, &key, slot->seq);
}

/* --- life ------------------------------------------------------------------------------------- */

void slot__init(struct slot *slot, struct prefix_cache *cache, llama_seq_id seq)
{
    struct sequence *s = slot->request;
    *slot = (struct slot){
        .request = s,
        .cache = cache,
        .seq = seq,
        .tokens = mem_array(s->prompt.len + s->tokens_max, sizeof(llama_token)),
        .len = (uint32_t)s->prompt.len,
        .drafter.is_cheap = cache->decoder->model->is_on_strips,
    };
    if (slot->tokens == NULL) {
        sequence__fail(s, SHOAL_ENOMEM, "out of memory for the tokens");
        return;
    }
    memcpy(slot->tokens, s->prompt.tokens, s->prompt.len * sizeof(llama_token));
}

void slot__release(struct slot *slot)
{
    slot__stop(slot);
    mem_free(slot->tokens);
    *slot = (struct slot){ .request = NULL };
}

void slot__start(struct slot *slot)
{
    assert(!slot->is_started && slot->past == 0);
    struct prefix_key key = { SLICE_LIT(""), slot->tokens,
                              min_u32(constant_len(slot), slot->len - 1) };
    const struct prefix_key own = { tenant_of(slot), slot->tokens, slot->len - 1 };
    if (own.tenant.len > 0 &&
        prefix__match(slot->cache, &own) >= prefix__match(slot->cache, &key)) {
        key = own;
    }
    slot->past = prefix__restore(slot->cache, &key, slot->seq);
    /* A slot that starts again finds what it has read itself, which the request has not saved. */
    if (!slot->has_started_before) {
        slot->request->end.cached_tokens = slot->past;
    }
    slot->is_started = slot->has_started_before = true;
}

void slot__stop(struct slot *slot)
{
    const struct sequence *s = slot->request;
    const bool is_sound = !s->ended || s->end.finish != FINISH_FAILED;
    if (is_sound && tenant_of(slot).len > 0) {
        keep(slot, tenant_of(slot));
    }
    (void)decoder__truncate(slot->cache->decoder, slot->seq, 0);
    slot->past = 0;
    slot->is_started = false;
}

bool slot__gains_from(const struct slot *slot, const struct slot *earlier)
{
    if (slot->cache->bytes_max == 0 || tenant_of(slot).len == 0 ||
        !slice_equal(tenant_of(slot), tenant_of(earlier))) {
        return false;
    }
    const uint32_t common = prefix__common(slot->tokens, slot->len - 1, earlier->tokens,
                                           earlier->len - 1);
    return common >= earlier->past + SLOT_READ_TOKENS_MIN;
}

uint32_t slot__unread(const struct slot *slot)
{
    return slot->len - 1 - slot->past;
}

/* --- steps ------------------------------------------------------------------------------------ */

void slot__plan_read(struct slot *slot, uint32_t step)
{
    uint32_t until = slot->len - 1;
    const uint32_t halts[] = { constant_len(slot), checkpoint_of(slot) };
    for (size_t i = 0; i < sizeof(halts) / sizeof(halts[0]); i++) {
        until = slot->past < halts[i] ? min_u32(until, halts[i]) : until;
    }
    const uint32_t left = until - slot->past;
    slot->fed = left < step + SLOT_READ_TOKENS_MIN ? left : step;
    assert(slot->is_started && slot->fed > 0);
}

void slot__plan_write(struct slot *slot, uint32_t draft_max)
{
    const struct sequence *s = slot->request;
    assert(slot->is_started && slot__unread(slot) == 0);
    /* A step gives one token more than it accepts of the draft. */
    const uint32_t max = min_u32(draft_max, s->tokens_max - s->end.generated_tokens - 1);
    slot->fed = 1 + (max == 0 ? 0 : draft__propose(&slot->drafter, slot->tokens, slot->len, max));
}

void slot__feed(struct slot *slot)
{
    struct model_batch *batch = &slot->cache->decoder->context.batch;
    const bool writes = slot__unread(slot) == 0;
    slot->row = batch->n_tokens;
    for (uint32_t at = slot->past; at < slot->past + slot->fed; at++) {
        model__batch_put(batch, slot->tokens[at], (llama_pos)at, slot->seq, writes);
    }
}

static void advance_reading(struct slot *slot)
{
    slot->past += slot->fed;
    if (slot->past == constant_len(slot)) {
        keep(slot, SLICE_LIT(""));
    }
    if (tenant_of(slot).len > 0 &&
        (slot->cache->decoder->is_divisible || slot->past == checkpoint_of(slot))) {
        keep(slot, tenant_of(slot));
    }
}

/* Each token is sampled as without a draft. The next row counts only if the draft had guessed that
 * token, so grammars, penalties and seeds see no difference. */
static void advance_writing(struct slot *slot, uint64_t now_ns)
{
    struct decoder *decoder = slot->cache->decoder;
    struct sequence *s = slot->request;
    const uint32_t drafted = slot->fed - 1;
    uint32_t accepted = 0;
    for (;; accepted++) {
        slot->past++;
        sequence__sample(
            s, llama_get_logits_ith(decoder->context.ctx, slot->row + (int32_t)accepted), now_ns);
        if (s->ended) {
            break;
        }
        const bool is_guessed = accepted < drafted && slot->tokens[slot->len] == s->token;
        slot->tokens[slot->len++] = s->token;
        if (!is_guessed) {
            break;
        }
    }
    if (drafted == 0) {
        return;
    }
    s->end.drafted_tokens += drafted;
    s->end.accepted_tokens += accepted;
    draft__learn(&slot->drafter, drafted, accepted);
    if (!decoder__truncate(decoder, slot->seq, slot->past)) {
        sequence__fail(s, SHOAL_EIO, "libllama cannot take back a draft");
    }
}

void slot__advance(struct slot *slot, uint64_t now_ns)
{
    if (slot__unread(slot) > 0) {
        advance_reading(slot);
    } else {
        advance_writing(slot, now_ns);
    }
}
