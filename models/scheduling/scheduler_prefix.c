#include "models/scheduling/scheduler_prefix.h"

#include "base/hash.h"

#include <string.h>

#define FIRST_MARKS 16
/* Within a message the first mark is after so many bytes. Each further step is twice as long. */
#define FIRST_STEP_BYTES 256
/* A chat template puts about so much around each message. */
#define MESSAGE_FRAME_BYTES (UINT64_C(5) * PROMPT_BYTES_PER_TOKEN)

void prompt_digest_init(struct prompt_digest *d, uint64_t secret, struct slice tenant)
{
    *d = (struct prompt_digest){ .is_kept = tenant.len > 0 };
    if (d->is_kept) {
        d->hash = hash64_seeded(tenant.data, tenant.len, secret);
    }
}

static void add_mark(struct prompt_digest *d, const char *text, size_t len)
{
    if (d->marks_len == PROMPT_MARKS_MAX) {
        d->marks_len--;
        memmove(&d->marks[FIRST_MARKS], &d->marks[FIRST_MARKS + 1],
                (d->marks_len - FIRST_MARKS) * sizeof(*d->marks));
    }
    d->hash = hash64_seeded(text, len, d->hash);
    d->bytes += len;
    d->marks[d->marks_len++] = (struct prompt_mark){ d->hash, d->bytes };
}

void prompt_digest_add(struct prompt_digest *d, struct slice message)
{
    d->bytes += MESSAGE_FRAME_BYTES;
    if (!d->is_kept) {
        d->bytes += message.len;
        return;
    }
    for (size_t at = 0, step = FIRST_STEP_BYTES; at < message.len; at += step, step *= 2) {
        add_mark(d, message.data + at, step < message.len - at ? step : message.len - at);
    }
}

void prompt_digest_add_answer(struct prompt_digest *d, struct slice message)
{
    d->bytes += MESSAGE_FRAME_BYTES + message.len;
    if (d->marks_len > 0 && message.len > 0) {
        d->hash = hash64_seeded(message.data, message.len, d->hash);
        d->marks[d->marks_len - 1].bytes = d->bytes;
    }
}

static uint64_t key_of(const struct prefix_scope *scope, const struct prompt_mark *mark)
{
    return mark->hash + scope->id * UINT64_C(0x9e3779b97f4a7c15);
}

uint64_t prefix_index_unread(const struct prefix_index *index, const struct prefix_scope *scope,
                             const struct prompt_digest *prompt)
{
    uint64_t held_bytes = 0;
    for (size_t i = prompt->marks_len; i > 0 && held_bytes == 0; i--) {
        const uint64_t key = key_of(scope, &prompt->marks[i - 1]);
        const struct prefix_entry *entry = &index->entries[key % PREFIX_INDEX_LEN];
        if (entry->key == key && scope->read_tokens - entry->read_tokens < scope->cache_tokens) {
            held_bytes = prompt->marks[i - 1].bytes;
        }
    }
    return (prompt->bytes - held_bytes) / PROMPT_BYTES_PER_TOKEN + 1;
}

void prefix_index_add(struct prefix_index *index, struct prefix_scope *scope,
                      const struct prompt_digest *prompt, uint64_t new_tokens)
{
    for (size_t i = 0; i < prompt->marks_len; i++) {
        const uint64_t key = key_of(scope, &prompt->marks[i]);
        index->entries[key % PREFIX_INDEX_LEN] = (struct prefix_entry){ key, scope->read_tokens };
    }
    scope->read_tokens += prompt->is_kept ? new_tokens : 0;
}
