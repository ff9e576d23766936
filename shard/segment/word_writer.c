#include "shard/segment/word_writer.h"

#include "base/bytes.h"
#include "base/mem.h"
#include "base/rand.h"

#define TABLE_LEN_MIN 64U
#define CACHE_LEN_MAX 16384U
#define BUCKET_WORDS 4U
#define INSERTION_SORT_MAX 24U

/* A key is a posting in 64 bits: how often the row has the word, the row, and the row's length. */
#define KEY_TIMES 48U
#define KEY_ROW 32U

static uint64_t key_of(uint64_t times, uint64_t row, uint32_t length)
{
    return times << KEY_TIMES | row << KEY_ROW | length;
}

/* Appends `len` bytes for the caller to fill. Returns NULL when out of memory. */
static inline void *extend(struct buf *b, size_t len)
{
    if (b->len + len > b->cap && buf_reserve(b, len) != SHOAL_OK) {
        return NULL;
    }
    b->len += len;
    return b->data + b->len - len;
}

static inline void push(struct buf *keys, uint64_t key)
{
    uint64_t *room = extend(keys, sizeof(key));
    if (room != NULL) {
        *room = key;
    }
}

/* A radix sort, which skips the bytes in which all keys agree. The keys are already in order as far
 * as their bits below `shift` matter. Returns their number, or 0 when out of memory. */
static size_t sort_keys(struct buf *b, unsigned shift)
{
    const size_t len = b->len / sizeof(uint64_t);
    if (b->failed != SHOAL_OK || (len > INSERTION_SORT_MAX && buf_reserve(b, b->len) != SHOAL_OK)) {
        return 0;
    }
    uint64_t *keys = (void *)b->data;
    uint64_t differ = 0;
    for (size_t i = 1; len <= INSERTION_SORT_MAX && i < len; i++) {
        const uint64_t key = keys[i];
        size_t at = i;
        for (; at > 0 && keys[at - 1] > key; at--) {
            keys[at] = keys[at - 1];
        }
        keys[at] = key;
    }
    for (size_t i = 1; len > INSERTION_SORT_MAX && i < len; i++) {
        differ |= keys[i] ^ keys[0];
    }
    for (; differ != 0 && shift < 64; shift += 8) {
        if ((uint8_t)(differ >> shift) == 0) {
            continue;
        }
        uint32_t places[UINT8_MAX + 2] = { 0 };
        for (size_t i = 0; i < len; i++) {
            places[(uint8_t)(keys[i] >> shift) + 1]++;
        }
        for (size_t i = 1; i <= UINT8_MAX; i++) {
            places[i] += places[i - 1];
        }
        for (size_t i = 0; i < len; i++) {
            keys[len + places[(uint8_t)(keys[i] >> shift)]++] = keys[i];
        }
        memcpy(keys, keys + len, b->len);
    }
    return len;
}

/* --- the bytes of a segment ------------------------------------------------------------------- */

struct word_output {
    struct word_head head;
    struct buf bytes;
    struct buf keys;    /* of the rows, then of the word under way */
    struct buf entries; /* for each its code and its offset */
};

static void output_init(struct word_output *o, uint32_t field, uint64_t block, bool has_positions)
{
    const uint32_t version = has_positions ? WORD_VERSION_POSITIONS : WORD_VERSION;
    o->head = (struct word_head){ .version = version, .field = field, .block = block };
    memcpy(o->head.magic, WORD_MAGIC, sizeof(o->head.magic));
    buf_init(&o->bytes, UINT32_MAX);
    buf_init(&o->keys, UINT32_MAX);
    buf_init(&o->entries, UINT32_MAX);
}

static void *extend_zeroed(struct buf *b, size_t len)
{
    void *room = extend(b, len);
    return room == NULL ? NULL : memset(room, 0, len);
}

/* Writes the slots for the rows in o->keys. */
static void put_slots(struct word_output *o)
{
    const size_t len = sort_keys(&o->keys, KEY_ROW);
    const uint64_t *keys = (void *)o->keys.data;
    const size_t first = len == 0 ? 0 : keys[0] >> KEY_ROW;
    const size_t span = len == 0 ? 0 : (keys[len - 1] >> KEY_ROW) + 1 - first;
    const size_t slots = span <= 8 * len ? span : len;
    char *room = extend_zeroed(&o->bytes,
                               sizeof(o->head) + slots * (sizeof(uint32_t) + sizeof(uint16_t)));
    if (room == NULL) {
        return;
    }
    uint32_t *lengths = (void *)(room + sizeof(o->head));
    uint16_t *rows = (void *)(lengths + slots);
    for (size_t i = 0; i < slots; i++) {
        rows[i] = (uint16_t)(slots == span ? first + i : keys[i] >> KEY_ROW);
    }
    for (size_t i = 0; i < len; i++) {
        lengths[slots == span ? (keys[i] >> KEY_ROW) - first : i] = (uint32_t)keys[i];
    }
    o->head.rows = (uint32_t)len;
    o->head.slots = (uint32_t)slots;
    o->keys.len = 0;
}

static void put_group(struct buf *bytes, size_t head_at, const uint64_t *keys, size_t len)
{
    const bool dense = len >= WORD_BITMAP_ROWS;
    const size_t gap = dense ? -bytes->len % 8 : 0;
    char *room = dense ? extend_zeroed(bytes, gap + WORD_BITMAP_BYTES)
                       : extend(bytes, len * sizeof(uint16_t));
    if (room == NULL) {
        return;
    }
    uint16_t *list = (void *)room;
    uint32_t shortest = UINT16_MAX;
    for (size_t i = 0; i < len; i++) {
        const uint16_t row = (uint16_t)(keys[i] >> KEY_ROW);
        shortest = (uint32_t)keys[i] < shortest ? (uint32_t)keys[i] : shortest;
        if (dense) {
            ((uint64_t *)(void *)(room + gap))[row / 64] |= (uint64_t)1 << (row % 64);
        } else {
            list[i] = row;
        }
    }
    const uint16_t head[] = { (uint16_t)(keys[0] >> KEY_TIMES), (uint16_t)(len - 1),
                              (uint16_t)shortest };
    memcpy(bytes->data + head_at, head, sizeof(head));
}

/* Writes the entry for the postings in o->keys, if there are any. `shift` is that of sort_keys.
 * Returns the offset at which the caller appends its positions, or 0 if it takes none. */
static size_t put_entry(struct word_output *o, uint64_t code, struct slice word, unsigned shift)
{
    const size_t len = sort_keys(&o->keys, shift);
    const uint64_t *keys = (void *)o->keys.data;
    const size_t at = o->bytes.len;
    size_t head_at = at + WORD_ENTRY_HEAD + word.len + word.len % 2;
    size_t groups = 1;
    o->keys.len = 0;
    for (size_t i = 1; i < len; i++) {
        groups += keys[i] >> KEY_TIMES != keys[i - 1] >> KEY_TIMES;
    }
    char *room = len == 0 ? NULL : extend(&o->bytes, head_at - at + groups * WORD_GROUP_HEAD);
    if (room == NULL) {
        return 0;
    }
    bytes_put_le64(room, code >> 16 | (uint64_t)word.len << 48);
    bytes_put_le16(room + sizeof(code), (uint16_t)groups);
    room[WORD_ENTRY_HEAD + word.len] = 0;
    if (word.len > 0) {
        memcpy(room + WORD_ENTRY_HEAD, word.data, word.len);
    }
    for (size_t begin = 0, end = 0; begin < len; begin = end, head_at += WORD_GROUP_HEAD) {
        while (end < len && keys[end] >> KEY_TIMES == keys[begin] >> KEY_TIMES) {
            end++;
        }
        put_group(&o->bytes, head_at, keys + begin, end - begin);
    }
    push(&o->entries, code);
    push(&o->entries, at);
    return o->head.version == WORD_VERSION_POSITIONS &&
                   extend_zeroed(&o->bytes, o->bytes.len % sizeof(uint32_t) + sizeof(uint32_t)) !=
                       NULL
               ? o->bytes.len
               : 0;
}

/* Writes the number of the positions from this offset on, and returns it. */
static uint32_t count_positions(struct word_output *o, size_t at)
{
    const uint32_t len = (uint32_t)((o->bytes.len - at) / sizeof(uint32_t));
    bytes_put_le32(o->bytes.data + at - sizeof(len), len);
    return len;
}

static void put_directory(struct word_output *o)
{
    const uint64_t *entries = (void *)o->entries.data;
    const size_t len = o->entries.len / (2 * sizeof(*entries));
    const size_t end = o->bytes.len;
    o->head.buckets = (uint32_t)(len / BUCKET_WORDS + 1);
    (void)extend_zeroed(&o->bytes, end % sizeof(uint32_t));
    for (size_t bucket = 0, i = 0; bucket <= o->head.buckets; bucket++) {
        while (i < len && word_bucket_of(entries[2 * i], o->head.buckets) < bucket) {
            i++;
        }
        const struct word_bucket b = { .begin = (uint32_t)(i < len ? entries[2 * i + 1] : end) };
        (void)buf_append(&o->bytes, &b, sizeof(b));
    }
    o->head.bytes = (uint32_t)o->bytes.len;
}

/* Releases `o`. The memory is cut to the size of the segment, which may stay for long. */
static enum shoal_err output_finish(struct word_output *o, bool has_failed,
                                    struct word_segment **out, struct errbuf *why)
{
    put_directory(o);
    has_failed = has_failed || o->bytes.failed != SHOAL_OK || o->keys.failed != SHOAL_OK ||
                 o->entries.failed != SHOAL_OK;
    char *bytes = has_failed ? NULL : mem_realloc(o->bytes.data, o->bytes.len);
    buf_release(&o->keys);
    buf_release(&o->entries);
    *out = NULL;
    if (bytes == NULL) {
        buf_release(&o->bytes);
        return err_set(why, SHOAL_ENOMEM, "out of memory for a word segment");
    }
    memcpy(bytes, &o->head, sizeof(o->head));
    const enum shoal_err rc = word_segment_adopt(bytes, o->head.bytes, out, why);
    if (rc != SHOAL_OK) {
        mem_free(bytes);
    }
    return rc;
}

/* --- from tokens ------------------------------------------------------------------------------ */

struct word_slot {
    uint64_t code;                  /* 0: the slot is free */
    uint32_t word_at, word_len : 8; /* in `words` */
    uint32_t len : 24, last;        /* of its postings */
    uint32_t last_position;         /* 0: none, since the first of all is a posting */
};

/* A word's positions are a second chain of these, with the position in `times`. */
struct word_posting {
    uint32_t before; /* the word's posting before this one */
    uint16_t row;    /* index into `rows` */
    uint16_t times;
};

/* The tokens that a word of a text has given. It fills a cache line. */
struct cut_word {
    uint32_t context;
    uint8_t len, tokens_len; /* `len` 0: the entry is free */
    char text[26];
    uint32_t tokens[8]; /* places in the table */
};

void word_writer_init(struct word_writer *w)
{
    *w = (struct word_writer){ .multiplier = rand_u64(rand_system()) | 1 };
    buf_init(&w->words, UINT32_MAX);
    buf_init(&w->postings, UINT32_MAX);
    buf_init(&w->rows, UINT32_MAX);
}

void word_writer_release(struct word_writer *w)
{
    mem_free(w->table);
    mem_free(w->cache);
    buf_release(&w->words);
    buf_release(&w->postings);
    buf_release(&w->rows);
}

size_t word_writer_bytes(const struct word_writer *w)
{
    return w->table_len * sizeof(*w->table) + w->words.len + w->postings.len + w->rows.len;
}

/* The slot that has the code, or the free one where it belongs. */
static inline struct word_slot *slot_of(const struct word_writer *w, uint64_t code)
{
    size_t at = (code >> 16) * w->multiplier >> (__builtin_clzll(w->table_len) + 1);
    while (w->table[at].code != code && w->table[at].code != 0) {
        at = (at + 1) & (w->table_len - 1);
    }
    return &w->table[at];
}

static size_t cache_len(const struct word_writer *w)
{
    return w->table_len / 4 < CACHE_LEN_MAX ? w->table_len / 4 : CACHE_LEN_MAX;
}

static bool grow_table(struct word_writer *w)
{
    struct word_slot *old = w->table;
    const size_t old_len = w->table_len;
    const size_t len = old_len == 0 ? TABLE_LEN_MIN : 4 * old_len;
    struct word_slot *table = mem_calloc(len, sizeof(*table));
    if (table == NULL) {
        return false;
    }
    w->table = table;
    w->table_len = len;
    for (size_t i = 0; i < old_len; i++) {
        if (old[i].code != 0) {
            *slot_of(w, old[i].code) = old[i];
        }
    }
    mem_free(old);
    mem_free(w->cache); /* Its places are those of the old table. */
    w->cutting = NULL;
    w->cache = mem_calloc(cache_len(w), sizeof(*w->cache));
    return w->cache != NULL;
}

static inline bool add_link(struct word_writer *w, uint32_t *last, uint16_t times)
{
    struct word_posting *next = extend(&w->postings, sizeof(*next));
    if (next == NULL) {
        w->has_failed = true;
        return false;
    }
    *next = (struct word_posting){ *last, (uint16_t)(w->rows.len / sizeof(uint64_t)), times };
    *last = (uint32_t)(w->postings.len / sizeof(*next) - 1);
    return true;
}

/* A token that the row lacks, as an index of beginnings lacks an empty stem, leaves a gap. */
static bool add_position(struct word_writer *w, struct word_slot *slot, bool is_in_row)
{
    w->position += is_in_row ? w->step : 0;
    w->step = is_in_row ? 1 : 2;
    return !is_in_row || w->position > UINT16_MAX ||
           add_link(w, &slot->last_position, (uint16_t)w->position);
}

static inline bool add_posting(struct word_writer *w, struct word_slot *slot)
{
    const bool is_in_row = slot->len > 0 && slot->last >= w->row_begin;
    if (w->step != 0) {
        return add_position(w, slot, is_in_row);
    }
    w->length++;
    if (is_in_row) {
        struct word_posting *last = (struct word_posting *)(void *)w->postings.data + slot->last;
        last->times = (uint16_t)(last->times + (last->times < UINT16_MAX));
        return true;
    }
    if (!add_link(w, &slot->last, 1)) {
        return false;
    }
    slot->len++;
    return true;
}

bool word_writer_repeat(struct word_writer *w, struct slice word, uint32_t context)
{
    w->cutting = NULL;
    if (w->cache == NULL || word.len > sizeof(w->cache->text)) {
        return false;
    }
    context = w->step != 0 ? ~context : context; /* A word has other tokens in a phrase. */
    struct cut_word *e = &w->cache[(hash64(word.data, word.len) + context) & (cache_len(w) - 1)];
    if (e->context == context && slice_equal(word, slice_make(e->text, e->len))) {
        for (size_t i = 0; i < e->tokens_len; i++) {
            (void)add_posting(w, &w->table[e->tokens[i]]);
        }
        return true;
    }
    *e = (struct cut_word){ .context = context, .len = (uint8_t)word.len };
    memcpy(e->text, word.data, word.len);
    w->cutting = e;
    return false;
}

bool word_writer_add(struct word_writer *w, uint64_t code, struct slice token)
{
    w->has_failed = w->has_failed || (2 * w->words_len >= w->table_len && !grow_table(w));
    if (w->has_failed) {
        return false;
    }
    struct word_slot *slot = slot_of(w, code);
    if (slot->code == 0) {
        const uint8_t len = token.len <= WORD_TEXT_MAX ? (uint8_t)token.len : 0;
        *slot =
            (struct word_slot){ .code = code, .word_at = (uint32_t)w->words.len, .word_len = len };
        w->words_len++;
        w->has_failed = buf_append(&w->words, token.data, len) != SHOAL_OK;
    } else if (!slice_equal(token, buf_part(&w->words, slot->word_at, slot->word_len))) {
        slot->word_len = 0;
    }
    struct cut_word *e = w->cutting;
    if (e != NULL && e->tokens_len < sizeof(e->tokens) / sizeof(e->tokens[0])) {
        e->tokens[e->tokens_len++] = (uint32_t)(slot - w->table);
    } else if (e != NULL) {
        e->len = 0;
    }
    return add_posting(w, slot) && !w->has_failed;
}

void word_writer_set_pass(struct word_writer *w, bool is_for_positions)
{
    w->step = is_for_positions ? 2 : 0;
}

void word_writer_end_row(struct word_writer *w, uint16_t row)
{
    push(&w->rows, key_of(0, row, w->length));
    w->has_failed = w->has_failed || w->rows.failed != SHOAL_OK;
    w->length = w->position = 0;
    w->row_begin = (uint32_t)(w->postings.len / sizeof(struct word_posting));
}

static void put_gathered(struct word_output *o, const struct word_writer *w, uint64_t code)
{
    const struct word_slot *slot = slot_of(w, code);
    const struct word_posting *postings = (void *)w->postings.data;
    const uint64_t *rows = (void *)w->rows.data;
    uint64_t *keys = extend(&o->keys, slot->len * sizeof(*keys));
    for (uint32_t i = slot->len, at = slot->last; keys != NULL && i-- > 0;) {
        keys[i] = key_of(postings[at].times, 0, 0) | rows[postings[at].row];
        at = postings[at].before;
    }
    const size_t begin = put_entry(o, code, buf_part(&w->words, slot->word_at, slot->word_len),
                                   KEY_TIMES);
    if (begin == 0) {
        return;
    }
    for (uint32_t at = slot->last_position; at != 0; at = postings[at].before) {
        const uint32_t row = (uint32_t)(rows[postings[at].row] >> KEY_ROW);
        (void)buf_append(&o->bytes, &(uint32_t){ row << 16 | postings[at].times }, sizeof(row));
    }
    uint32_t *list = (void *)(o->bytes.data + begin); /* The chain has begun with the last one. */
    for (uint32_t i = 0, end = count_positions(o, begin); i + 1 < end; i++, end--) {
        const uint32_t position = list[i];
        list[i] = list[end - 1];
        list[end - 1] = position;
    }
}

enum shoal_err word_writer_finish(const struct word_writer *w, uint32_t field, uint64_t block,
                                  struct word_segment **out, struct errbuf *why)
{
    struct word_output o;
    struct buf codes;
    output_init(&o, field, block, w->has_positions);
    buf_init(&codes, UINT32_MAX);
    (void)buf_append_slice(&o.keys, buf_slice(&w->rows));
    put_slots(&o);
    for (size_t i = 0; !w->has_failed && i < w->table_len; i++) {
        if (w->table[i].code != 0) {
            push(&codes, w->table[i].code);
        }
    }
    const size_t len = sort_keys(&codes, 0);
    for (size_t i = 0; i < len; i++) {
        put_gathered(&o, w, bytes_get_le64(codes.data + i * sizeof(uint64_t)));
    }
    buf_release(&codes);
    return output_finish(&o, w->has_failed || len != w->words_len, out, why);
}

/* --- from segments ---------------------------------------------------------------------------- */

struct word_cursor {
    const struct word_segment *segment;
    const uint64_t *living;
    struct word_entry entry;         /* Its code is UINT64_MAX behind the last one. */
    struct word_positions positions; /* of the entry before it */
};

static void move_to(struct word_cursor *c, size_t at)
{
    const bool is_end = at == c->segment->directory[c->segment->head.buckets].begin;
    c->entry = is_end ? (struct word_entry){ .code = UINT64_MAX }
                      : word_segment_entry(c->segment, at);
}

static void take_group(struct buf *keys, const struct word_cursor *c, const struct word_group *g)
{
    const uint16_t *list = g->rows.data;
    const uint64_t *words = g->rows.data;
    const uint16_t times = (uint16_t)g->times;
    uint64_t *room = extend(keys, g->rows.len * sizeof(*room));
    size_t len = 0;
    if (room == NULL) {
        return;
    }
    for (uint32_t i = 0; !g->rows.dense && i < g->rows.len; i++) {
        room[len] = key_of(times, list[i], word_segment_length(c->segment, list[i]));
        len += rows_bit(c->living, list[i]);
    }
    for (uint32_t i = 0; g->rows.dense && i < ROWS_WORDS; i++) {
        for (uint64_t w = words[i] & c->living[i]; w != 0; w &= w - 1) {
            const uint32_t row = i * 64 + (uint32_t)__builtin_ctzll(w);
            room[len++] = key_of(times, row, word_segment_length(c->segment, row));
        }
    }
    keys->len -= (g->rows.len - len) * sizeof(*room);
}

/* Takes a run at a time from the cursor with the least position, so it needs no memory to sort. */
static void merge_positions(struct word_output *o, struct word_cursor *cursors, size_t len)
{
    for (;;) {
        struct word_cursor *least = NULL;
        uint32_t bound = UINT32_MAX; /* the least position of the other cursors */
        for (struct word_cursor *c = cursors; c < cursors + len; c++) {
            if (c->positions.len > 0 &&
                (least == NULL || *c->positions.at < *least->positions.at)) {
                bound = least == NULL ? bound : *least->positions.at;
                least = c;
            } else if (c->positions.len > 0 && *c->positions.at < bound) {
                bound = *c->positions.at;
            }
        }
        if (least == NULL) {
            return;
        }
        for (struct word_positions *p = &least->positions; p->len > 0 && *p->at <= bound;
             p->at++, p->len--) {
            if (rows_bit(least->living, *p->at >> 16)) {
                (void)buf_append(&o->bytes, p->at, sizeof(*p->at));
            }
        }
    }
}

/* Merges the entries with the least code. Returns false when none is left. */
static bool merge_word(struct word_output *o, struct word_cursor *cursors, size_t len,
                       unsigned shift)
{
    struct slice word = { NULL, 0 };
    uint64_t code = UINT64_MAX;
    for (size_t i = 0; i < len; i++) {
        code = cursors[i].entry.code < code ? cursors[i].entry.code : code;
    }
    for (struct word_cursor *c = cursors; code != UINT64_MAX && c < cursors + len; c++) {
        const size_t before = o->keys.len;
        c->positions.len = 0;
        if (c->entry.code != code) {
            continue;
        }
        for (struct word_group g; word_entry_next(&c->entry, &g);) {
            take_group(&o->keys, c, &g);
        }
        if (before == 0) {
            word = c->entry.word;
        } else if (o->keys.len > before && !slice_equal(word, c->entry.word)) {
            word.len = 0;
        }
        c->positions = word_entry_finish(c->segment, &c->entry);
        move_to(c, c->entry.rows_at);
    }
    const size_t begin = put_entry(o, code, word, shift);
    if (begin != 0) {
        merge_positions(o, cursors, len);
        (void)count_positions(o, begin);
    }
    return code != UINT64_MAX;
}

enum shoal_err word_writer_merge(const struct word_part *parts, size_t len,
                                 struct word_segment **out, struct errbuf *why)
{
    assert(len > 0 && len <= WORD_MERGE_MAX);
    struct word_cursor cursors[WORD_MERGE_MAX];
    struct word_output o;
    output_init(&o, parts->field, parts->block, true);
    for (size_t i = 0; i < len; i++) {
        const struct word_segment *s = parts[i].segment;
        struct word_cursor *c = &cursors[i];
        for (; c > cursors && c[-1].segment->rows[0] > s->rows[0]; c--) {
            *c = c[-1];
        }
        *c = (struct word_cursor){ .segment = s, .living = word_part_rows(&parts[i]).data };
        o.head.version = word_segment_has_positions(s) ? o.head.version : WORD_VERSION;
        move_to(c, s->directory[0].begin);
        for (uint32_t slot = 0; slot < s->head.slots; slot++) {
            if (rows_bit(c->living, s->rows[slot])) {
                push(&o.keys, key_of(0, s->rows[slot], s->lengths[slot]));
            }
        }
    }
    put_slots(&o);
    unsigned shift = KEY_TIMES; /* Postings come in the order of rows, unless segments overlap. */
    for (size_t i = 1; i < len; i++) {
        const struct word_segment *before = cursors[i - 1].segment;
        shift = before->rows[before->head.slots - 1] < cursors[i].segment->rows[0] ? shift
                                                                                   : KEY_ROW;
    }
    while (merge_word(&o, cursors, len, shift)) {
    }
    return output_finish(&o, false, out, why);
}
