/* What holds for every page (store_page.h has the layout):
 *
 *     it lies in the file, says its own number, and is in use in one place only
 *     nodes fill a tree's page from where they begin to its end, without a gap or an overlap
 *     keys ascend over the whole tree, and a branch's keys lie between those of its children
 *     each tree is as deep, and holds as many pages and entries, as its root's record says
 *
 * Pages are read and not mapped, so a sector that is gone is an error, and long values are read
 * for that alone. One page of each level is in memory. */
#include "shard/store/store_walk.h"

#include "base/disk.h"
#include "base/mem.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <unistd.h>

/* One tree. */
struct store_walk {
    struct store_checking *c;
    enum store_tree_kind kind;
    const char *name;
    const struct store_tree *tree;
    struct store_tree found; /* what was counted */
    uint8_t last[STORE_KEY_MAX];
    size_t last_len;         /* 0: no key yet */
    bool last_is_base;       /* of a branch: the next key may be equal to it */
    struct slice key;        /* to which it goes, when it does not reach for all */
    struct store_span *span; /* of that key's leaf; may be NULL */
};

static enum shoal_err bad(const struct store_walk *w, uint64_t page, const char *what)
{
    return err_set(w->c->why, SHOAL_ECORRUPT, "%s is damaged: page %" PRIu64 " of %s: %s",
                   w->c->of->path, page, w->name, what);
}

enum shoal_err store_walk__read(struct store_checking *c, void *to, size_t len, uint64_t at)
{
    const int error = disk_read_all(c->of->fd, to, len, &at);
    if (error < 0) {
        return err_set(c->why, SHOAL_ECORRUPT, "%s is damaged: it is cut short at byte %" PRIu64,
                       c->of->path, at);
    }
    return error == 0
               ? SHOAL_OK
               : err_errno(c->why, error, "%s cannot be read at byte %" PRIu64, c->of->path, at);
}

/* Takes pages for this place, and for it alone. */
static enum shoal_err use_pages(struct store_walk *w, uint64_t first, uint64_t len)
{
    const uint64_t last = w->c->meta.last_page;
    if (first < 2 || first > last || len > last - first + 1) {
        return bad(w, first, "there is no such page");
    }
    for (uint64_t page = first; page < first + len && w->c->used != NULL; page++) {
        if (bits_get(w->c->used, page)) {
            return bad(w, page, "it is in use in two places");
        }
        bits_set(w->c->used, page);
    }
    return SHOAL_OK;
}

/* --- one page --------------------------------------------------------------------------------- */

static enum shoal_err read_page(struct store_walk *w, uint64_t number, uint32_t level,
                                uint8_t **out)
{
    assert(level < w->tree->depth); /* there is room for a page of each level */
    struct store_checking *c = w->c;
    const size_t bytes = c->meta.page_bytes;
    const bool is_leaf = level + 1 == w->tree->depth;
    uint8_t *page = c->levels + level * bytes;
    *out = page;
    if (c->of->cancel != NULL && atomic_load_explicit(c->of->cancel, memory_order_relaxed)) {
        return err_set(c->why, SHOAL_ECANCELED, "the check was cancelled");
    }
    enum shoal_err rc = use_pages(w, number, 1);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = store_walk__read(c, page, bytes, number * bytes);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (page_number(page) != number || page_flags(page) != (is_leaf ? PAGE_LEAF : PAGE_BRANCH)) {
        return bad(w, number, "it is another page, or none");
    }
    if (!page_is_filled(page, bytes, is_leaf, c->starts)) {
        return bad(w, number, "its entries are not where they should be");
    }
    /* LMDB leaves a branch with one child in the tree of free pages, and nowhere else. */
    if (!is_leaf && page_nodes(page) == 1 && w->kind != TREE_OF_FREE_PAGES) {
        return bad(w, number, "it has too few entries");
    }
    *(is_leaf ? &w->found.leaves : &w->found.branches) += 1;
    return SHOAL_OK;
}

static struct slice slice_of_key(const uint8_t *node)
{
    return slice_make(node_key(node), node_key_len(node));
}

/* --- keys ------------------------------------------------------------------------------------- */

static int compare(const struct store_walk *w, const uint8_t *key, size_t len)
{
    if (w->kind == TREE_OF_FREE_PAGES) {
        const uint64_t a = bytes_get_le64(w->last);
        const uint64_t b = bytes_get_le64(key);
        return (a > b) - (a < b);
    }
    const int order = memcmp(w->last, key, w->last_len < len ? w->last_len : len);
    return order != 0 ? order : (w->last_len > len) - (w->last_len < len);
}

static enum shoal_err take_key(struct store_walk *w, uint64_t page, const uint8_t *node,
                               bool is_leaf)
{
    const uint8_t *key = node_key(node);
    const size_t len = node_key_len(node);
    if (len == 0 || len > sizeof(w->last) ||
        (w->kind == TREE_OF_FREE_PAGES && len != sizeof(uint64_t))) {
        return bad(w, page, "a key has a wrong length");
    }
    if (w->last_len > 0) {
        const int order = compare(w, key, len);
        if (order > 0 || (order == 0 && !w->last_is_base)) {
            return bad(w, page, "its keys are not in order");
        }
    }
    memcpy(w->last, key, len);
    w->last_len = len;
    w->last_is_base = !is_leaf;
    return SHOAL_OK;
}

/* --- values ----------------------------------------------------------------------------------- */

static uint64_t pages_of_long(const struct store_checking *c, const uint8_t *node)
{
    return (PAGE_HEAD + (uint64_t)node_value_len(node) + c->meta.page_bytes - 1) /
           c->meta.page_bytes;
}

static enum shoal_err read_run(struct store_checking *c, uint64_t at, uint64_t end)
{
    while (at < end) {
        const size_t len = end - at < STORE_PIECE_BYTES ? (size_t)(end - at) : STORE_PIECE_BYTES;
        const enum shoal_err rc = store_walk__read(c, c->piece, len, at);
        if (rc != SHOAL_OK) {
            return rc;
        }
        at += len;
    }
    return SHOAL_OK;
}

/* A value that lies in pages of its own, from *at on in the file. */
static enum shoal_err take_long(struct store_walk *w, const uint8_t *node, uint64_t *at)
{
    struct store_checking *c = w->c;
    const uint64_t bytes = c->meta.page_bytes;
    const uint64_t number = bytes_get_le64(node_value(node));
    uint8_t head[PAGE_HEAD];
    *at = number * bytes + PAGE_HEAD;
    if (number > c->meta.last_page) {
        return bad(w, number, "there is no such page");
    }
    enum shoal_err rc = store_walk__read(c, head, sizeof(head), number * bytes);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (page_number(head) != number || page_flags(head) != PAGE_LONG ||
        page_run(head) < pages_of_long(c, node)) {
        return bad(w, number, "it is not the long value that it should be");
    }
    w->found.longs += page_run(head);
    rc = use_pages(w, number, page_run(head));
    return rc == SHOAL_OK && c->of->whole ? read_run(c, *at, *at + node_value_len(node)) : rc;
}

static enum shoal_err take_table(struct store_walk *w, uint64_t page, const uint8_t *node)
{
    struct store_checking *c = w->c;
    const size_t len = node_key_len(node);
    if (node_flags(node) != NODE_TABLE || node_value_len(node) != TREE_BYTES ||
        c->tables_len == STORE_TABLES_MAX || len > STORE_TABLE_NAME_MAX) {
        return bad(w, page, "it names a table that is none");
    }
    struct store_table_found *t = &c->tables[c->tables_len++];
    memcpy(t->name, node_key(node), len);
    t->tree = tree_from(node_value(node));
    return SHOAL_OK;
}

/* A list is its length and then page numbers, which fall. */
static enum shoal_err take_free_pages(struct store_walk *w, uint64_t page, const uint8_t *list,
                                      size_t bytes, uint64_t *left, uint64_t *below)
{
    for (size_t i = 0; i + sizeof(uint64_t) <= bytes && *left > 0; i += sizeof(uint64_t)) {
        const uint64_t number = bytes_get_le64(list + i);
        if (number >= *below) {
            return bad(w, page, "its list of free pages is not in order");
        }
        const enum shoal_err rc = use_pages(w, number, 1);
        if (rc != SHOAL_OK) {
            return rc;
        }
        *below = number;
        (*left)--;
    }
    return SHOAL_OK;
}

static enum shoal_err take_free_list(struct store_walk *w, uint64_t page, const uint8_t *node)
{
    struct store_checking *c = w->c;
    const uint64_t len = node_value_len(node);
    const bool is_long = (node_flags(node) & NODE_LONG) != 0;
    uint8_t head[sizeof(uint64_t)];
    uint64_t at = 0;
    enum shoal_err rc = is_long ? take_long(w, node, &at) : SHOAL_OK;
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (len < sizeof(head)) {
        return bad(w, page, "a list of free pages is too short");
    }
    if (is_long) {
        rc = store_walk__read(c, head, sizeof(head), at);
        if (rc != SHOAL_OK) {
            return rc;
        }
    } else {
        memcpy(head, node_value(node), sizeof(head));
    }
    uint64_t left = bytes_get_le64(head);
    uint64_t below = UINT64_MAX;
    if (left > len / sizeof(uint64_t) - 1) {
        return bad(w, page, "a list of free pages is longer than its value");
    }
    if (!is_long) {
        return take_free_pages(w, page, node_value(node) + sizeof(head), len - sizeof(head), &left,
                               &below);
    }
    for (at += sizeof(head); left > 0; at += STORE_PIECE_BYTES) {
        const uint64_t bytes = left * sizeof(uint64_t);
        const size_t piece = bytes < STORE_PIECE_BYTES ? (size_t)bytes : STORE_PIECE_BYTES;
        rc = store_walk__read(c, c->piece, piece, at);
        if (rc != SHOAL_OK) {
            return rc;
        }
        rc = take_free_pages(w, page, c->piece, piece, &left, &below);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return SHOAL_OK;
}

static enum shoal_err take_value(struct store_walk *w, uint64_t page, const uint8_t *node,
                                 enum store_reach reach)
{
    uint64_t at = 0;
    w->found.entries++;
    if (w->kind == TREE_OF_TABLES) {
        return take_table(w, page, node);
    }
    if ((node_flags(node) & ~(unsigned)NODE_LONG) != 0) {
        return bad(w, page, "a value is of an unknown kind");
    }
    if (w->kind == TREE_OF_FREE_PAGES) {
        return take_free_list(w, page, node);
    }
    if ((node_flags(node) & NODE_LONG) == 0) {
        if (w->c->of->entry != NULL) {
            w->c->of->entry(w->c->of->entry_arg, w->name, slice_of_key(node),
                            slice_make(node_value(node), node_value_len(node)));
        }
        return SHOAL_OK;
    }
    /* Each costs a read. Of the others it is enough that they lie in the file. */
    return reach == STORE_REACH_ALL || slice_equal(slice_of_key(node), w->key)
               ? take_long(w, node, &at)
               : use_pages(w, bytes_get_le64(node_value(node)), pages_of_long(w->c, node));
}

/* --- trees ------------------------------------------------------------------------------------ */

/* The child of a branch that leads to a key. */
static size_t child_of(const uint8_t *page, struct slice key)
{
    size_t at = page_nodes(page) - 1;
    while (at > 0 && slice_compare(slice_of_key(page_node(page, at)), key) > 0) {
        at--;
    }
    return at;
}

/* Whether the i-th of `len` children is in reach, and how much of it, when the key's is `at`. */
static bool reaches(enum store_reach reach, size_t i, size_t at, size_t len,
                    enum store_reach *child)
{
    *child = reach;
    switch (reach) {
    case STORE_REACH_ALL: return true;
    case STORE_REACH_KEY: return i == at;
    case STORE_REACH_FIRST: return i == 0;
    case STORE_REACH_LAST: return i + 1 == len;
    case STORE_REACH_AROUND: break;
    }
    if (i != at) {
        *child = i < at ? STORE_REACH_LAST : STORE_REACH_FIRST;
    }
    return i + 1 >= at && i <= at + 1;
}

static void note_span(const uint8_t *page, struct store_span *out)
{
    const struct slice first = slice_of_key(page_node(page, 0));
    const struct slice last = slice_of_key(page_node(page, page_nodes(page) - 1));
    memcpy(out->first, first.data, first.len);
    memcpy(out->last, last.data, last.len);
    out->first_len = first.len;
    out->last_len = last.len;
}

static enum shoal_err take_leaf(struct store_walk *w, uint64_t number, const uint8_t *page,
                                enum store_reach reach)
{
    for (size_t i = 0; i < page_nodes(page); i++) {
        enum shoal_err rc = take_key(w, number, page_node(page, i), true);
        if (rc != SHOAL_OK) {
            return rc;
        }
        rc = take_value(w, number, page_node(page, i), reach);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    if (w->span != NULL && (reach == STORE_REACH_KEY || reach == STORE_REACH_AROUND)) {
        note_span(page, w->span);
    }
    return SHOAL_OK;
}

/* NOLINTNEXTLINE(misc-no-recursion): as deep as the tree, TREE_DEPTH_MAX at most */
static enum shoal_err walk_from(struct store_walk *w, uint64_t number, uint32_t level,
                                enum store_reach reach)
{
    uint8_t *page = NULL;
    enum store_reach child = reach;
    enum shoal_err rc = read_page(w, number, level, &page);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (level + 1 == w->tree->depth) {
        return take_leaf(w, number, page, reach);
    }
    const size_t at = reach == STORE_REACH_ALL ? 0 : child_of(page, w->key);
    for (size_t i = 0; i < page_nodes(page); i++) {
        const uint8_t *node = page_node(page, i);
        if (i > 0) { /* the first key of a branch means nothing */
            rc = take_key(w, number, node, false);
            if (rc != SHOAL_OK) {
                return rc;
            }
        }
        if (!reaches(reach, i, at, page_nodes(page), &child)) {
            continue;
        }
        rc = walk_from(w, node_child(node), level + 1, child);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return SHOAL_OK;
}

static bool is_passed_over(const struct store_checking *c, enum store_tree_kind kind,
                           const struct store_tree *tree)
{
    const uint64_t pages_max = c->of->tree_pages_max;
    return kind == TREE_OF_VALUES && pages_max > 0 &&
           (tree->leaves > pages_max || tree->branches > pages_max);
}

static bool can_be_root(const struct store_tree *tree, unsigned flags)
{
    return (tree->flags & TREE_FLAGS_OF_KIND) == flags && tree->depth <= TREE_DEPTH_MAX &&
           (tree->root == TREE_NO_ROOT) == (tree->depth == 0);
}

enum shoal_err store_walk__tree(struct store_checking *c, enum store_tree_kind kind,
                                const char *name, const struct store_tree *tree)
{
    struct store_walk w = { .c = c, .kind = kind, .name = name, .tree = tree };
    if (is_passed_over(c, kind, tree)) {
        if (c->of->passed != NULL) {
            *c->of->passed = true;
        }
        return SHOAL_OK;
    }
    if (!can_be_root(tree, kind == TREE_OF_FREE_PAGES ? TREE_KEYS_ARE_NUMBERS : 0)) {
        return bad(&w, tree->root, "it cannot be the root");
    }
    const enum shoal_err rc = tree->depth == 0 ? SHOAL_OK
                                               : walk_from(&w, tree->root, 0, STORE_REACH_ALL);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (w.found.branches != tree->branches || w.found.leaves != tree->leaves ||
        w.found.longs != tree->longs || w.found.entries != tree->entries) {
        return bad(&w, tree->root, "more or less hangs from it than was counted");
    }
    return SHOAL_OK;
}

/* --- the way to a key ------------------------------------------------------------------------- */

enum shoal_err store_check_way(const struct store_way *way, struct store_span *span,
                               struct errbuf *why)
{
    const struct store_tree *tree = way->tree;
    const struct store_check of = { .fd = way->fd, .path = way->path };
    struct store_checking c = { .of = &of, .why = why };
    struct store_walk w = { .c = &c,
                            .kind = TREE_OF_VALUES,
                            .name = way->table,
                            .tree = tree,
                            .key = way->key,
                            .span = span };
    c.meta.page_bytes = (uint32_t)way->page_bytes;
    c.meta.last_page = way->last_page;
    if (!can_be_root(tree, 0)) {
        return bad(&w, tree->root, "it cannot be the root");
    }
    if (tree->depth == 0) {
        return SHOAL_OK;
    }
    c.levels = mem_alloc(tree->depth * way->page_bytes);
    c.starts = mem_calloc(way->page_bytes / 2, sizeof(*c.starts));
    const enum shoal_err rc = c.levels == NULL || c.starts == NULL
                                  ? err_set(why, SHOAL_ENOMEM, "out of memory for checking %s",
                                            way->path)
                                  : walk_from(&w, tree->root, 0, way->reach);
    mem_free(c.levels);
    mem_free(c.starts);
    return rc;
}
