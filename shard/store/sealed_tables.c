#include "shard/store/sealed_tables.h"

#include "base/mem.h"
#include "base/order.h"
#include "shard/store/table_pins.h"

#include <assert.h>

enum { LEVEL_ROOT, LEVEL_BRANCH, LEVEL_LEAF, LEVELS_LEN };

/* The leaves of one range that are expected. Behind them a cursor reads ahead by itself. */
#define RANGE_LEAVES_MAX 256U

struct sealed_table {
    struct table_use use;
    uint64_t entries, bytes;
    struct block_stream stream;
    struct table_page root; /* without entries if the table is empty */
    const char *held;       /* its stream, once `is_held` */
};

struct tables {
    struct sealed_reader *reader;
    struct slice resident;
    atomic_bool is_held;
    size_t len;
    struct sealed_table items[];
};

struct tables_txn {
    const struct tables *tables;
    bool is_held;
    struct table_pins *pins[]; /* NULL until a table needs them */
};

/* --- opening ---------------------------------------------------------------------------------- */

static bool lies_in(struct table_ref ref, uint64_t bytes)
{
    return ref.len > 0 && ref.len <= TABLE_PAGE_BYTES_MAX && ref.len % TABLE_ALIGN == 0 &&
           ref.offset % TABLE_ALIGN == 0 && ref.offset <= bytes && ref.len <= bytes - ref.offset;
}

static enum shoal_err malformed(struct errbuf *why)
{
    return err_set(why, SHOAL_ECORRUPT, "the list of its tables is malformed");
}

static enum shoal_err take_table(struct tables *t, const char *description, struct errbuf *why)
{
    const struct slice name = slice_make(description, strnlen(description, TABLE_NAME_LEN));
    struct sealed_table *table = t->items;
    while (table < t->items + t->len && !slice_is(name, table->use.name)) {
        table++;
    }
    if (table == t->items + t->len) {
        return err_set(why, SHOAL_EUNSUPPORTED,
                       "it has a table that this version of the program does not know");
    }
    const struct table_ref root = table_ref_decode(description + TABLE_AT_ROOT);
    table->entries = bytes_get_le64(description + TABLE_AT_ENTRIES);
    table->bytes = bytes_get_le64(description + TABLE_AT_BYTES);
    table->stream = block_stream_decode((const uint8_t *)description + TABLE_AT_STREAM);
    return table->root.len == 0 && sealed_reader_has(t->reader, table->stream) &&
                   root.is_resident && lies_in(root, t->resident.len) &&
                   table_page_open(slice_make(t->resident.data + root.offset, root.len),
                                   &table->root)
               ? SHOAL_OK
               : malformed(why);
}

enum shoal_err tables_open(struct slice section, struct sealed_reader *reader,
                           const struct table_use *uses, size_t len, struct tables **out,
                           struct errbuf *why)
{
    assert(len <= STORE_TABLES_MAX && (uintptr_t)section.data % TABLE_ALIGN == 0);
    *out = NULL;
    const uint64_t listed = section.len >= sizeof(listed) ? bytes_get_le64(section.data) : 0;
    const size_t resident_at = sizeof(listed) + (listed * TABLE_DESCRIPTION_LEN);
    if (listed > STORE_TABLES_MAX || resident_at > section.len) {
        return malformed(why);
    }
    SCOPED(mem_free) struct tables *t = mem_calloc(1, sizeof(*t) + (len * sizeof(*t->items)));
    TRY_ALLOC(t);
    t->reader = reader;
    t->resident = slice_make(section.data + resident_at, section.len - resident_at);
    t->len = len;
    for (size_t i = 0; i < len; i++) {
        t->items[i].use = uses[i];
    }
    for (size_t i = 0; i < listed; i++) {
        TRY(take_table(t, section.data + sizeof(listed) + (i * TABLE_DESCRIPTION_LEN), why));
    }
    *out = TAKE(t);
    return SHOAL_OK;
}

void tables_close(struct tables *t)
{
    mem_free(t);
}

static bool is_copied(const struct sealed_table *table)
{
    return !table->use.stays_remote && table->stream.len > 0;
}

size_t tables_streams(const struct tables *t, struct block_stream *out)
{
    size_t len = 0;
    for (size_t i = 0; i < t->len; i++) {
        if (is_copied(&t->items[i])) {
            out[len++] = t->items[i].stream;
        }
    }
    return len;
}

void tables_hold(struct tables *t, const struct slice *bytes)
{
    assert(!atomic_load(&t->is_held));
    for (size_t i = 0; i < t->len; i++) {
        t->items[i].held = is_copied(&t->items[i]) ? (bytes++)->data : NULL;
    }
    atomic_store(&t->is_held, true);
}

enum shoal_err tables_begin(struct tables *t, struct tables_txn **out)
{
    *out = mem_calloc(1, sizeof(**out) + (t->len * sizeof(struct table_pins *)));
    TRY_ALLOC(*out);
    (*out)->tables = t;
    (*out)->is_held = atomic_load(&t->is_held);
    return SHOAL_OK;
}

void tables_end(struct tables_txn *txn)
{
    for (size_t i = 0; i < txn->tables->len; i++) {
        if (txn->pins[i] != NULL) {
            table_pins_release(txn->pins[i]);
            mem_free(txn->pins[i]);
        }
    }
    mem_free(txn);
}

uint64_t tables_count(const struct tables_txn *txn, store_table t)
{
    return txn->tables->items[t].entries;
}

uint64_t tables_bytes(const struct tables_txn *txn, store_table t)
{
    return txn->tables->items[t].bytes;
}

/* --- pages ------------------------------------------------------------------------------------ */

/* A table as one transaction reads it. */
struct table_access {
    const struct tables *tables;
    const struct sealed_table *table;
    struct table_pins *pins; /* NULL: all its pages are in memory */
};

static enum shoal_err access_table(struct tables_txn *txn, store_table t, struct table_access *out)
{
    assert(t < txn->tables->len);
    const struct sealed_table *table = &txn->tables->items[t];
    const bool is_remote = table->stream.len > 0 && !(txn->is_held && is_copied(table));
    if (is_remote && txn->pins[t] == NULL) {
        txn->pins[t] = mem_alloc(sizeof(struct table_pins));
        TRY_ALLOC(txn->pins[t]);
        *txn->pins[t] = (struct table_pins){ .reader = txn->tables->reader,
                                             .stream = table->stream,
                                             .lifetime = table->use.lifetime };
    }
    *out = (struct table_access){ txn->tables, table, txn->pins[t] };
    return SHOAL_OK;
}

static void count_step(const struct table_access *a)
{
    if (a->pins != NULL) {
        a->pins->step++;
    }
}

static enum shoal_err child_at(const struct table_access *a, const struct table_page *parent,
                               uint32_t i, struct table_ref *out)
{
    struct slice key;
    struct slice value;
    if (!table_page_entry(parent, i, &key, &value) || value.len != TABLE_REF_LEN) {
        return SHOAL_ECORRUPT;
    }
    *out = table_ref_decode(value.data);
    return lies_in(*out, out->is_resident ? a->tables->resident.len : a->table->stream.len)
               ? SHOAL_OK
               : SHOAL_ECORRUPT;
}

/* Finds the child that has the key, if any does. */
static enum shoal_err place_in(const struct table_page *parent, struct slice key, uint32_t *out)
{
    TRY(table_page_rank(parent, key, true, out) ? SHOAL_OK : SHOAL_ECORRUPT);
    *out -= *out > 0;
    return SHOAL_OK;
}

static enum shoal_err child_for(const struct table_access *a, const struct table_page *parent,
                                struct slice key, struct table_ref *out)
{
    uint32_t at = 0;
    TRY(place_in(parent, key, &at));
    return child_at(a, parent, at, out);
}

static bool is_missing(const struct table_access *a, struct table_ref ref)
{
    return !ref.is_resident && a->pins != NULL && table_pins_find(a->pins, ref) == NULL;
}

/* *pin is NULL for a page that needs none. */
static enum shoal_err load(const struct table_access *a, struct table_ref ref, enum table_way way,
                           struct table_page *out, struct table_pin **pin)
{
    const char *bytes = NULL;
    *pin = NULL;
    if (ref.is_resident || a->pins == NULL) {
        bytes = (ref.is_resident ? a->tables->resident.data : a->table->held) + ref.offset;
    } else {
        TRY(is_missing(a, ref) ? table_pins_fetch(a->pins, &ref, 1, way) : SHOAL_OK);
        *pin = table_pins_find(a->pins, ref);
        assert(*pin != NULL);
        bytes = (*pin)->bytes + (ref.offset - (*pin)->offset);
    }
    return table_page_open(slice_make(bytes, ref.len), out) ? SHOAL_OK : SHOAL_ECORRUPT;
}

static enum shoal_err fetch_missing(const struct table_access *a, const struct table_ref *refs,
                                    size_t len)
{
    struct table_ref missing[STORE_MANY_MAX];
    size_t missing_len = 0;
    for (size_t i = 0; i < len; i++) {
        if (is_missing(a, refs[i])) {
            missing[missing_len++] = refs[i];
        }
    }
    return missing_len == 0 ? SHOAL_OK
                            : table_pins_fetch(a->pins, missing, missing_len, TABLE_LOOKUPS);
}

/* --- lookups ---------------------------------------------------------------------------------- */

/* For up to STORE_MANY_MAX keys of a table that has entries. */
static enum shoal_err find_leaves(const struct table_access *a, const struct slice *keys,
                                  size_t len, struct table_ref *out)
{
    for (size_t i = 0; i < len; i++) {
        TRY(child_for(a, &a->table->root, keys[i], &out[i]));
    }
    TRY(fetch_missing(a, out, len));
    for (size_t i = 0; i < len; i++) {
        struct table_page branch;
        struct table_pin *pin = NULL;
        TRY(load(a, out[i], TABLE_LOOKUPS, &branch, &pin));
        TRY(child_for(a, &branch, keys[i], &out[i]));
    }
    return SHOAL_OK;
}

static enum shoal_err find_value(const struct table_access *a, struct table_ref ref,
                                 struct slice key, struct slice *out)
{
    struct table_page leaf;
    struct table_pin *pin = NULL;
    struct slice own;
    struct slice value;
    uint32_t at = 0;
    TRY(load(a, ref, TABLE_LOOKUPS, &leaf, &pin));
    TRY(place_in(&leaf, key, &at));
    TRY(table_page_entry(&leaf, at, &own, &value) ? SHOAL_OK : SHOAL_ECORRUPT);
    *out = slice_equal(own, key) ? value : slice_make(NULL, 0);
    return SHOAL_OK;
}

enum shoal_err tables_get_many(struct tables_txn *txn, store_table t, const struct slice *keys,
                               size_t len, struct slice *values)
{
    struct table_access a;
    struct table_ref leaves[STORE_MANY_MAX];
    assert(len <= STORE_MANY_MAX);
    for (size_t i = 0; i < len; i++) {
        values[i] = slice_make(NULL, 0);
    }
    TRY(access_table(txn, t, &a));
    if (a.table->root.len == 0) {
        return SHOAL_OK;
    }
    count_step(&a);
    TRY(find_leaves(&a, keys, len, leaves));
    TRY(fetch_missing(&a, leaves, len));
    for (size_t i = 0; i < len; i++) {
        TRY(find_value(&a, leaves[i], keys[i], &values[i]));
    }
    return SHOAL_OK;
}

enum shoal_err tables_get(struct tables_txn *txn, store_table t, struct slice key,
                          struct slice *value)
{
    TRY(tables_get_many(txn, t, &key, 1, value));
    return value->data != NULL ? SHOAL_OK : SHOAL_ENOTFOUND;
}

/* --- announcements ---------------------------------------------------------------------------- */

static void announce(const struct table_access *a, struct table_ref ref)
{
    if (is_missing(a, ref)) {
        const struct pack_range range = { a->table->stream, ref.offset, ref.len, NULL };
        sealed_reader_announce(a->tables->reader, &range, 1);
    }
}

static bool is_remote(struct tables_txn *txn, store_table t, struct table_access *a)
{
    return access_table(txn, t, a) == SHOAL_OK && a->pins != NULL && a->table->root.len > 0;
}

/* A failure is left to the read that follows, which meets it again. */
void tables_announce(struct tables_txn *txn, store_table t, const struct slice *keys, size_t len)
{
    struct table_access a;
    struct table_ref refs[STORE_MANY_MAX];
    if (!is_remote(txn, t, &a)) {
        return;
    }
    for (size_t i = 0; i < len && child_for(&a, &a.table->root, keys[i], refs) == SHOAL_OK; i++) {
        announce(&a, refs[0]);
    }
    for (size_t first = 0; first < len; first += STORE_MANY_MAX) {
        const size_t some = min_u64(len - first, STORE_MANY_MAX);
        if (find_leaves(&a, keys + first, some, refs) != SHOAL_OK) {
            return;
        }
        for (size_t i = 0; i < some; i++) {
            announce(&a, refs[i]);
        }
    }
}

/* A walk ends at the entry behind its range, which may be in the next leaf. */
static enum shoal_err expect_range(const struct table_access *a, struct slice first,
                                   struct slice last)
{
    uint32_t left = RANGE_LEAVES_MAX;
    uint32_t in_root = 0;
    TRY(place_in(&a->table->root, first, &in_root));
    for (; in_root < a->table->root.len && left > 0; in_root++) {
        struct table_ref ref;
        struct table_page branch;
        struct table_pin *pin = NULL;
        uint32_t at = 0;
        uint32_t end = 0;
        TRY(child_at(a, &a->table->root, in_root, &ref));
        TRY(load(a, ref, TABLE_LOOKUPS, &branch, &pin));
        TRY(place_in(&branch, first, &at));
        TRY(table_page_rank(&branch, last, true, &end) ? SHOAL_OK : SHOAL_ECORRUPT);
        for (; at <= end && at < branch.len && left > 0; at++) {
            TRY(child_at(a, &branch, at, &ref));
            left = !is_missing(a, ref) || table_pins_expect(a->pins, ref) ? left - 1 : 0;
        }
        left = end < branch.len ? 0 : left;
    }
    return SHOAL_OK;
}

/* As above, a failure is left to the read that follows. */
void tables_expect_range(struct tables_txn *txn, store_table t, struct slice first,
                         struct slice last)
{
    struct table_access a;
    if (is_remote(txn, t, &a)) {
        (void)expect_range(&a, first, last);
    }
}

bool tables_are_remote(const struct tables_txn *txn)
{
    return !txn->is_held;
}

/* --- cursors ---------------------------------------------------------------------------------- */

struct cursor_level {
    struct table_page page;
    struct table_pin *pin;
    uint32_t at;
};

enum cursor_place { CURSOR_NOWHERE, CURSOR_BEFORE, CURSOR_INSIDE, CURSOR_BEHIND };

struct tables_cursor {
    struct table_access a;
    struct cursor_level levels[LEVELS_LEN];
    enum cursor_place place;
};

enum shoal_err tables_cursor_open(struct tables_txn *txn, store_table t, struct tables_cursor **out)
{
    struct table_access a;
    *out = NULL;
    TRY(access_table(txn, t, &a));
    *out = mem_alloc(sizeof(**out));
    TRY_ALLOC(*out);
    **out = (struct tables_cursor){ .a = a, .levels = { { .page = a.table->root } } };
    return SHOAL_OK;
}

static void let_go(const struct tables_cursor *c, struct table_pin *pin)
{
    if (pin != NULL) {
        pin->cursors--;
        pin->used = c->a.pins->step;
    }
}

void tables_cursor_close(struct tables_cursor *c)
{
    for (int level = 0; level < LEVELS_LEN; level++) {
        let_go(c, c->levels[level].pin);
    }
    mem_free(c);
}

/* Loads the page that the level above stands on, and stands on its first or last entry. */
static enum shoal_err enter(struct tables_cursor *c, int level, int step)
{
    const struct cursor_level *parent = &c->levels[level - 1];
    const enum table_way way = step > 0 ? TABLE_FORWARD : TABLE_BACKWARD;
    struct cursor_level next;
    struct table_ref ref;
    TRY(child_at(&c->a, &parent->page, parent->at, &ref));
    TRY(load(&c->a, ref, level == LEVEL_LEAF ? way : TABLE_LOOKUPS, &next.page, &next.pin));
    next.at = step > 0 ? 0 : next.page.len - 1;
    if (next.pin != NULL) {
        next.pin->cursors++;
    }
    let_go(c, c->levels[level].pin);
    c->levels[level] = next;
    return SHOAL_OK;
}

static enum shoal_err enter_below(struct tables_cursor *c, int level, int step)
{
    while (++level < LEVELS_LEN) {
        TRY(enter(c, level, step));
    }
    return SHOAL_OK;
}

static enum shoal_err advance(struct tables_cursor *c, int step)
{
    for (int level = LEVEL_LEAF; level >= LEVEL_ROOT; level--) {
        struct cursor_level *l = &c->levels[level];
        if (step > 0 ? l->at + 1 < l->page.len : l->at > 0) {
            l->at += (uint32_t)step;
            return enter_below(c, level, step);
        }
    }
    c->place = step > 0 ? CURSOR_BEHIND : CURSOR_BEFORE;
    return SHOAL_ENOTFOUND;
}

/* Gives the entry that the cursor has come to. Walks end only if keys are in order, so its key must
 * lie `least` or more beyond `from`, in the direction of `step`. */
static enum shoal_err show(struct tables_cursor *c, struct slice from, int step, int least,
                           struct slice *key, struct slice *value)
{
    const struct cursor_level *leaf = &c->levels[LEVEL_LEAF];
    struct slice own;
    struct slice own_value;
    if (!table_page_entry(&leaf->page, leaf->at, &own, &own_value) ||
        (from.len > 0 && step * slice_compare(own, from) < least)) {
        return SHOAL_ECORRUPT;
    }
    c->place = CURSOR_INSIDE;
    *key = own;
    *value = own_value;
    return SHOAL_OK;
}

/* A move that fails leaves the cursor nowhere. */
static enum shoal_err begin_move(struct tables_cursor *c, struct slice *key, struct slice *value)
{
    *key = *value = slice_make(NULL, 0);
    c->place = CURSOR_NOWHERE;
    count_step(&c->a);
    return c->a.table->root.len > 0 ? SHOAL_OK : SHOAL_ENOTFOUND;
}

enum shoal_err tables_cursor_seek(struct tables_cursor *c, struct slice from, struct slice *key,
                                  struct slice *value)
{
    struct cursor_level *leaf = &c->levels[LEVEL_LEAF];
    TRY(begin_move(c, key, value));
    for (int level = LEVEL_ROOT; level < LEVEL_LEAF; level++) {
        TRY(place_in(&c->levels[level].page, from, &c->levels[level].at));
        TRY(enter(c, level + 1, 1));
    }
    TRY(table_page_rank(&leaf->page, from, false, &leaf->at) ? SHOAL_OK : SHOAL_ECORRUPT);
    TRY(leaf->at == leaf->page.len ? advance(c, 1) : SHOAL_OK);
    return show(c, from, 1, 0, key, value);
}

enum shoal_err tables_cursor_last(struct tables_cursor *c, struct slice *key, struct slice *value)
{
    TRY(begin_move(c, key, value));
    c->levels[LEVEL_ROOT].at = c->a.table->root.len - 1;
    TRY(enter_below(c, LEVEL_ROOT, -1));
    return show(c, slice_make(NULL, 0), -1, 0, key, value);
}

/* The page of the former key outlives this step. */
enum shoal_err tables_cursor_move(struct tables_cursor *c, int step, struct slice *key,
                                  struct slice *value)
{
    const struct cursor_level *leaf = &c->levels[LEVEL_LEAF];
    struct slice former;
    struct slice former_value;
    if (c->place == (step > 0 ? CURSOR_BEHIND : CURSOR_BEFORE)) {
        *key = *value = slice_make(NULL, 0);
        return SHOAL_ENOTFOUND;
    }
    if (c->place != CURSOR_INSIDE) {
        return step > 0 ? tables_cursor_seek(c, slice_make(NULL, 0), key, value)
                        : tables_cursor_last(c, key, value);
    }
    TRY(begin_move(c, key, value));
    TRY(table_page_entry(&leaf->page, leaf->at, &former, &former_value) ? SHOAL_OK
                                                                        : SHOAL_ECORRUPT);
    TRY(advance(c, step));
    return show(c, former, step, 1, key, value);
}
