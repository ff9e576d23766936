#include "shard/log/log_history.h"

#include "base/bytes.h"
#include "base/hash.h"

#include <assert.h>
#include <string.h>

_Static_assert(sizeof(struct log_term_hash) == 56, "it is stored and sent without padding");

const struct log_term_hash *log_history_head(const struct log_history *h)
{
    return h->len > 0 && h->terms[h->len - 1].last == h->index ? &h->terms[h->len - 1] : NULL;
}

static void begin_term(struct log_history *h, const struct log_entry *e)
{
    if (h->len > 0 && h->terms[h->len - 1].term == e->term) { /* Entries of it were skipped. */
        h->len--;
    }
    if (h->len == LOG_HISTORY_TERMS_MAX) {
        h->len--;
        memmove(h->terms, h->terms + 1, h->len * sizeof(h->terms[0]));
    }
    h->terms[h->len++] = (struct log_term_hash){ .term = e->term,
                                                 .first = e->index,
                                                 .is_partial = e->term == h->term };
}

void log_history_add(struct log_history *h, const struct log_entry *e)
{
    if (e->index <= h->index) {
        return;
    }
    assert(e->index == h->index + 1);
    const bool continues = e->term == h->term && log_history_head(h) != NULL;
    const bool begins = !continues && e->term >= h->term; /* A rescued log guesses a lost term. */
    if (begins) {
        begin_term(h, e);
    }
    if (begins || continues) {
        struct log_term_hash *t = &h->terms[h->len - 1];
        t->last = e->index;
        t->hash = hash64_seeded(e->data.data, e->data.len, t->hash + e->type);
        if (!begins && t->last - t->first <= LOG_HISTORY_EARLY) {
            t->early[t->last - t->first - 1] = (uint32_t)t->hash;
        }
    }
    log_history_skip(h, e->index, e->term);
}

void log_history_skip(struct log_history *h, uint64_t index, uint64_t term)
{
    if (index > h->index) {
        h->index = index;
        h->term = term > h->term ? term : h->term;
    }
}

/* --- comparing -------------------------------------------------------------------------------- */

bool log_history_refutes(const struct log_history *h, uint64_t index, uint64_t term)
{
    for (size_t i = h->len; i > 0 && index <= h->terms[i - 1].last; i--) {
        if (index >= h->terms[i - 1].first) {
            return h->terms[i - 1].term != term;
        }
    }
    return false;
}

static bool terms_differ(const struct log_term_hash *a, const struct log_term_hash *b)
{
    if (a->term != b->term) { /* In one log the earlier term ends before the later one begins. */
        return a->term < b->term ? a->last >= b->first : b->last >= a->first;
    }
    if (a->first != b->first) {
        return a->is_partial == 0 && b->is_partial == 0;
    }
    if (a->last == b->last && a->hash != b->hash) {
        return true;
    }
    const uint64_t shared = (a->last < b->last ? a->last : b->last) - a->first;
    const size_t early = shared < LOG_HISTORY_EARLY ? (size_t)shared : LOG_HISTORY_EARLY;
    return memcmp(a->early, b->early, early * sizeof(a->early[0])) != 0;
}

bool log_history_differs(const struct log_history *a, const struct log_history *b)
{
    for (size_t i = 0; i < a->len; i++) {
        for (size_t j = 0; j < b->len; j++) {
            if (terms_differ(&a->terms[i], &b->terms[j])) {
                return true;
            }
        }
    }
    return false;
}

uint64_t log_history_agreed(const struct log_history *a, const struct log_history *b)
{
    uint64_t agreed = 0;
    for (size_t i = 0; i < a->len; i++) {
        const struct log_term_hash *own = &a->terms[i];
        for (size_t j = 0; j < b->len; j++) { /* The terms ascend, and so do the differences. */
            const struct log_term_hash *other = &b->terms[j];
            if (terms_differ(own, other)) {
                return agreed;
            }
            if (own->term == other->term) {
                agreed = own->last < other->last ? own->last : other->last;
            }
        }
    }
    return agreed;
}

/* --- bytes ------------------------------------------------------------------------------------ */

size_t log_history_encode(const struct log_history *h, char out[LOG_HISTORY_BYTES_MAX])
{
    const size_t len = h->len * sizeof(h->terms[0]);
    bytes_put_le64(out, h->index);
    bytes_put_le64(out + 8, h->term);
    memcpy(out + LOG_HISTORY_HEAD, h->terms, len); /* base/bytes.h asserts little-endian. */
    return LOG_HISTORY_HEAD + len;
}

bool log_history_decode(struct slice bytes, struct log_history *out)
{
    if (bytes.len < LOG_HISTORY_HEAD || bytes.len > LOG_HISTORY_BYTES_MAX ||
        (bytes.len - LOG_HISTORY_HEAD) % sizeof(out->terms[0]) != 0) {
        return false;
    }
    out->index = bytes_get_le64(bytes.data);
    out->term = bytes_get_le64(bytes.data + 8);
    out->len = (bytes.len - LOG_HISTORY_HEAD) / sizeof(out->terms[0]);
    memcpy(out->terms, bytes.data + LOG_HISTORY_HEAD, bytes.len - LOG_HISTORY_HEAD);
    struct log_term_hash before = { .term = 0 };
    for (size_t i = 0; i < out->len; i++) {
        const struct log_term_hash *t = &out->terms[i];
        if (t->term <= before.term || t->first <= before.last || t->last < t->first) {
            return false;
        }
        before = *t;
    }
    return before.last <= out->index && before.term <= out->term;
}
