/* Several keys at once. The way to a key of a large table is some twenty comparisons, and those in
 * its leaf each wait for memory. LMDB goes one way after the other. Here all ways go a step at a
 * time through the same pages (store_page.h), so their waits overlap.
 *
 * Only committed pages of a sound store are read like this. All else is left to LMDB, and so is a
 * key whose way meets anything but a plain page and a short value: LMDB says what is wrong then. */
#include "base/mem.h"
#include "shard/store/store_mdb.h"
#include "shard/store/store_page.h"

#include <assert.h>

#define CACHE_LINE 64u
/* Of the system; a map begins at a multiple. */
#define ALIGNED_BYTES 4096u

struct mapped_table {
    const uint8_t *map;
    size_t page_bytes;
    uint64_t last_page;
    struct store_tree tree;
    bool on_disk;
};

/* The last node whose key is not above the wanted one is among `left` from `at` on. */
struct way {
    const uint8_t *page; /* NULL: left to LMDB */
    size_t at, left;
};

/* False when it is not to be read here. LMDB does not tell where its map is, but each page has its
 * own number. */
static bool find_table(struct store_txn *txn, store_table t, struct mapped_table *out)
{
    MDB_envinfo info;
    MDB_stat stat;
    MDB_val v;
    if (!txn->reads || txn->own != NULL ||
        !atomic_load_explicit(&txn->store->sound, memory_order_relaxed) ||
        store__table_entry(txn, t, &v) != MDB_SUCCESS || v.mv_size != TREE_BYTES) {
        return false;
    }
    mdb_env_info(txn->store->env, &info);
    mdb_env_stat(txn->store->env, &stat);
    if (stat.ms_psize > ALIGNED_BYTES) {
        return false;
    }
    const uint8_t *page = (const uint8_t *)v.mv_data - (uintptr_t)v.mv_data % stat.ms_psize;
    if (page_number(page) > info.me_last_pgno) {
        return false;
    }
    *out = (struct mapped_table){ .map = page - page_number(page) * stat.ms_psize,
                                  .page_bytes = stat.ms_psize,
                                  .last_page = info.me_last_pgno,
                                  .tree = tree_from(v.mv_data),
                                  .on_disk = atomic_load_explicit(&txn->store->on_disk,
                                                                  memory_order_relaxed) };
    return out->tree.depth > 0 && out->tree.depth <= TREE_DEPTH_MAX &&
           (out->tree.flags & TREE_FLAGS_OF_KIND) == 0;
}

/* Keys of 8 to 16 bytes, as most are, are compared as two words that may overlap. No branch depends
 * on their bytes, since it would be mispredicted every other time. */
static bool is_above(const uint8_t *node, struct slice key)
{
    const uint8_t *own = node_key(node);
    if (node_key_len(node) != key.len || key.len < 8 || key.len > 16) {
        return slice_compare(slice_make(own, node_key_len(node)), key) > 0;
    }
    const uint64_t head = bytes_get_be64(own);
    const uint64_t key_head = bytes_get_be64(key.data);
    const bool by_tail = bytes_get_be64(own + key.len - 8) > bytes_get_be64(key.data + key.len - 8);
    return (head > key_head) | ((head == key_head) & by_tail);
}

/* Goes from the pages with these numbers to a node of each. The first node of a branch has no key,
 * and is never compared. */
static void search_pages(const struct mapped_table *table, const uint64_t *numbers,
                         enum page_kind kind, const struct slice *keys, struct way *ways,
                         size_t len)
{
    size_t most = 0;
    for (size_t i = 0; i < len; i++) {
        ways[i] = (struct way){ .page = NULL };
        if (numbers[i] <= table->last_page) {
            ways[i].page = table->map + numbers[i] * table->page_bytes;
            __builtin_prefetch(ways[i].page);
            __builtin_prefetch(ways[i].page + CACHE_LINE); /* the offset of the middle node */
        }
    }
    for (size_t i = 0; i < len; i++) {
        const uint8_t *page = ways[i].page;
        if (page == NULL || page_number(page) != numbers[i] || page_flags(page) != kind ||
            page_lower(page) < PAGE_HEAD + 2 || page_lower(page) > table->page_bytes) {
            ways[i].page = NULL;
            continue;
        }
        ways[i].left = page_nodes(page);
        most = ways[i].left > most ? ways[i].left : most;
        __builtin_prefetch(page_node(page, ways[i].left / 2));
    }
    for (; most > 1; most -= most / 2) {
        for (size_t i = 0; i < len; i++) {
            struct way *w = &ways[i];
            const size_t half = w->left / 2;
            if (half > 0) {
                w->at += half * !is_above(page_node(w->page, w->at + half), keys[i]);
                w->left -= half;
                __builtin_prefetch(page_node(w->page, w->at + w->left / 2));
            }
        }
    }
}

static void search_tree(const struct mapped_table *table, const struct slice *keys,
                        struct way *ways, size_t len)
{
    uint64_t numbers[STORE_MANY_MAX];
    for (size_t i = 0; i < len; i++) {
        numbers[i] = table->tree.root;
    }
    for (unsigned level = 1; level < table->tree.depth; level++) {
        search_pages(table, numbers, PAGE_BRANCH, keys, ways, len);
        for (size_t i = 0; i < len; i++) {
            const struct way *w = &ways[i];
            numbers[i] = w->page == NULL ? TREE_NO_ROOT : node_child(page_node(w->page, w->at));
        }
    }
    for (size_t i = 0; table->on_disk && i < len; i++) {
        if (numbers[i] <= table->last_page) {
            mem_read_ahead(table->map + numbers[i] * table->page_bytes, table->page_bytes);
        }
    }
    search_pages(table, numbers, PAGE_LEAF, keys, ways, len);
}

/* False when it is left to LMDB. */
static bool take_value(const struct way *w, struct slice key, struct slice *value)
{
    if (w->page == NULL || key.len == 0) {
        return false;
    }
    const uint8_t *node = page_node(w->page, w->at);
    if (!slice_equal(slice_make(node_key(node), node_key_len(node)), key)) {
        *value = slice_make(NULL, 0);
        return true;
    }
    *value = slice_make(node_value(node), node_value_len(node));
    __builtin_prefetch(node_value(node) + CACHE_LINE);
    return node_flags(node) == 0;
}

/* It is written only when it changes, so that searches share no cache line that is written. */
void store_expect_disk(struct store *s, bool on_disk)
{
    if (atomic_load_explicit(&s->on_disk, memory_order_relaxed) != on_disk) {
        atomic_store_explicit(&s->on_disk, on_disk, memory_order_relaxed);
    }
}

enum shoal_err store_get_many(struct store_txn *txn, store_table t, const struct slice *keys,
                              size_t len, struct slice *values)
{
    struct mapped_table table;
    struct way ways[STORE_MANY_MAX];
    assert(len <= STORE_MANY_MAX);
    if (txn->sealed != NULL) {
        return tables_get_many(txn->sealed, t, keys, len, values);
    }
    const bool here = len > 1 && find_table(txn, t, &table);
    if (here) {
        search_tree(&table, keys, ways, len);
    }
    for (size_t i = 0; i < len; i++) {
        if (here && overlay_find(txn->overlay, t, keys[i]) == NULL &&
            take_value(&ways[i], keys[i], &values[i])) {
            continue;
        }
        const enum shoal_err rc = store_get(txn, t, keys[i], &values[i]);
        if (rc != SHOAL_OK && rc != SHOAL_ENOTFOUND) {
            return rc;
        }
    }
    return SHOAL_OK;
}
