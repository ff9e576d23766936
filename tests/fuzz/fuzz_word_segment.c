/* Word segments from anywhere. If the first byte is even the rest is a segment, and otherwise
 * patches of a good one (patch.h), with positions if its next bit is set. It is taken as one in
 * memory, which has no checksums, so the checks of its structure alone must keep reading within its
 * bytes.
 *
 * What passes them can be merged, and the result passes them and merges into itself. */
#include "base/mem.h"
#include "shard/segment/word_phrase.h"
#include "shard/segment/word_writer.h"
#include "tests/fuzz/patch.h"

#include <stdlib.h>

#define ROWS 2100U /* enough for a bitmap */
#define WORDS 12U

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

static void require(bool good)
{
    if (!good) {
        abort();
    }
}

static struct slice word_of(uint32_t word)
{
    return slice_make("abcdefghijkl", word + 1);
}

static void add_words(struct word_writer *w, uint32_t row)
{
    for (uint32_t i = 0; i < (row < 40 ? 1 + row % 7 : 1); i++) {
        const struct slice word = word_of(i * row % WORDS);
        require(word_writer_add(w, word_code(word), word));
    }
}

static struct word_segment *good_segment(bool has_positions)
{
    struct word_writer w;
    struct word_segment *s = NULL;
    word_writer_init(&w);
    w.has_positions = has_positions;
    for (uint32_t row = 0; row < ROWS; row++) {
        add_words(&w, row);
        if (has_positions) {
            word_writer_set_pass(&w, true);
            add_words(&w, row);
            word_writer_set_pass(&w, false);
        }
        word_writer_end_row(&w, (uint16_t)row);
    }
    require(word_writer_finish(&w, 1, 0, &s, NULL) == SHOAL_OK);
    word_writer_release(&w);
    return s;
}

static void find_phrases(const struct word_part *part)
{
    uint64_t sure[ROWS_WORDS] = { 0 };
    uint64_t open[ROWS_WORDS] = { 0 };
    for (uint32_t word = 0; word < WORDS; word++) {
        const struct slice words[] = { word_of(0), word_of(word), word_of(2 * word % WORDS) };
        struct word_positions lists[3];
        require(word_phrase_find(&(struct word_phrase){ words, 3, lists }, part, sure, open) ==
                word_segment_has_positions(part->segment));
    }
}

static struct word_segment *merged(struct word_segment *s)
{
    struct word_part part = { .field = 1, .segment = s, .rows = bits_new(ROWS_BLOCK, false) };
    struct word_segment *out = NULL;
    require(part.rows != NULL);
    for (uint32_t slot = 0; slot < s->head.slots; slot++) {
        bits_set(part.rows, s->rows[slot]);
    }
    find_phrases(&part);
    require(word_writer_merge(&part, 1, &out, NULL) == SHOAL_OK && word_segment_check(out));
    bits_unref(part.rows);
    return out;
}

static void use(struct word_segment *s)
{
    for (uint32_t word = 0; word < WORDS; word++) {
        struct word_entry e;
        require(word_segment_find(s, word_code(word_of(word)), &e));
        for (struct word_group g; word_entry_next(&e, &g);) {
            uint64_t texts = 0;
            uint64_t tokens = 0;
            word_segment_count(s, &g.rows, &texts, &tokens);
            require(texts <= g.rows.len && rows_block_common(&g.rows, &g.rows) == g.rows.len);
        }
    }
    struct word_segment *once = merged(s);
    struct word_segment *twice = merged(once);
    struct word_segment *thrice = merged(twice); /* The first merge may add slots. */
    require(slice_equal(slice_make(twice->bytes, twice->head.bytes),
                        slice_make(thrice->bytes, thrice->head.bytes)));
    word_segment_unref(once);
    word_segment_unref(twice);
    word_segment_unref(thrice);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    if (len < 2) {
        return 0;
    }
    struct word_segment *good = data[0] % 2 != 0 ? good_segment(data[0] % 4 == 3) : NULL;
    struct word_segment *s = NULL;
    const size_t size = good != NULL ? good->head.bytes : len - 1;
    char *bytes = mem_alloc(size);
    require(bytes != NULL);
    memcpy(bytes, good != NULL ? (const void *)good->bytes : data + 1, size);
    if (good != NULL) {
        patch_all(bytes, size, data + 1, len - 1);
    }
    if (word_segment_adopt(bytes, size, &s, NULL) != SHOAL_OK) {
        mem_free(bytes);
    } else if (word_segment_check(s)) {
        use(s);
    }
    word_segment_unref(s);
    word_segment_unref(good);
    return 0;
}
