#include "shard/segment/word_phrase.h"

#include "base/work.h"

/* The first step of a search, and the work of a search. */
#define SEEK_FIRST 8U
#define SEEK_STEPS 8U

/* Drops the positions before the wanted one, and returns whether that one is there. */
static inline bool seek(struct word_positions *list, int64_t wanted)
{
    const uint32_t *at = list->at;
    const uint32_t *end = at + list->len;
    size_t len = SEEK_FIRST;
    for (; len < (size_t)(end - at) && at[len - 1] < wanted; len *= 2) {
        at += len;
    }
    for (len = len < (size_t)(end - at) ? len : (size_t)(end - at); len > 1; len -= len / 2) {
        at += at[len / 2 - 1] < wanted ? len / 2 : 0;
    }
    *list = (struct word_positions){ at, (size_t)(end - at) };
    return *at == wanted;
}

static void set_bit(uint64_t *bits, uint32_t row)
{
    bits[row / 64] |= (uint64_t)1 << (row % 64);
}

/* No list is empty. */
static void intersect(const struct word_phrase *p, const uint64_t *living, uint64_t *out)
{
    size_t rarest = 0;
    for (size_t i = 1; i < p->len; i++) {
        rarest = p->lists[i].len < p->lists[rarest].len ? i : rarest;
    }
    const struct word_positions anchors = p->lists[rarest];
    for (size_t at = 0, i = 0; at < anchors.len && work_spend(SEEK_STEPS * (i + 1)); at++) {
        const int64_t begin = (int64_t)anchors.at[at] - (int64_t)rarest;
        for (i = 0; i < p->len && (i == rarest || seek(&p->lists[i], begin + (int64_t)i)); i++) {
        }
        if (i == p->len && rows_bit(living, anchors.at[at] >> 16)) {
            set_bit(out, anchors.at[at] >> 16);
        }
    }
}

bool word_phrase_find(const struct word_phrase *p, const struct word_part *part, uint64_t *sure,
                      uint64_t *open)
{
    struct word_segment *s = part->segment;
    const uint64_t *living = word_part_rows(part).data;
    bool has_all = true;
    bool is_spelled = true; /* Otherwise the positions may be those of another word. */
    if (word_part_is_pending(part) || !word_segment_has_positions(s)) {
        return false;
    }
    for (size_t i = 0; has_all && i < p->len; i++) {
        struct word_entry e;
        if (!word_segment_find(s, word_code(p->words[i]), &e)) {
            return false;
        }
        const bool fits = e.groups_len > 0 && (e.word.len == 0 || slice_equal(e.word, p->words[i]));
        p->lists[i] = fits ? word_entry_finish(s, &e) : (struct word_positions){ NULL, 0 };
        has_all = p->lists[i].len > 0;
        is_spelled = is_spelled && e.word.len > 0;
    }
    if (has_all) {
        intersect(p, living, is_spelled ? sure : open);
    }
    for (uint32_t i = 0; s->has_long_rows && i < s->head.slots; i++) {
        if (s->lengths[i] > WORD_POSITIONS_LENGTH_MAX && rows_bit(living, s->rows[i])) {
            set_bit(open, s->rows[i]);
        }
    }
    return true;
}
