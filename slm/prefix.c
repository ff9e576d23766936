/* The nodes of a tree also form a ring in the order of their use, which begins and ends at the
 * root. A node always comes before its children there, so the last one is a leaf. */
#include "slm/prefix.h"

#include "base/mem.h"

#include <assert.h>
#include <string.h>

#define STALE_NS (PREFIX_STALE_S * UINT64_C(1000000000))

struct prefix_node {
    struct prefix_node *parent, *child, *sibling;
    struct prefix_node *newer, *older;
    uint64_t used_ns;
    uint8_t *state;
    size_t state_bytes;
    llama_token *tokens; /* They follow the node in its allocation. */
    uint32_t len;
};

struct prefix_tree {
    struct prefix_tree *next;
    struct prefix_node root; /* It has no tokens. */
    uint64_t bytes;
    size_t tenant_len;
    char tenant[];
};

/* How far a key leads into a tree. */
struct prefix_path {
    struct prefix_node *last; /* the last node that has tokens of the key; else the root */
    uint32_t begin;           /* the position of its first token */
    uint32_t len;             /* how many tokens of the key were found */
};

/* --- nodes and trees -------------------------------------------------------------------------- */

static uint64_t node_bytes(uint32_t len, size_t state_bytes)
{
    return sizeof(struct prefix_node) + len * sizeof(llama_token) + state_bytes;
}

static void ring_remove(struct prefix_node *node)
{
    node->newer->older = node->older;
    node->older->newer = node->newer;
}

static void ring_insert(struct prefix_node *node, struct prefix_node *newer)
{
    node->newer = newer;
    node->older = newer->older;
    newer->older->newer = node;
    newer->older = node;
}

/* Marks the node and all above it as just used. */
static void touch(const struct prefix_cache *cache, struct prefix_tree *tree,
                  struct prefix_node *node)
{
    const uint64_t now_ns = clock_mono_ns(cache->clock);
    for (; node != &tree->root; node = node->parent) {
        ring_remove(node);
        ring_insert(node, &tree->root);
        node->used_ns = now_ns;
    }
}

static void drop_leaf(struct prefix_cache *cache, struct prefix_tree *tree,
                      struct prefix_node *node)
{
    assert(node->child == NULL && node != &tree->root);
    struct prefix_node **link = &node->parent->child;
    while (*link != node) {
        link = &(*link)->sibling;
    }
    *link = node->sibling;
    ring_remove(node);
    tree->bytes -= node_bytes(node->len, node->state_bytes);
    cache->bytes -= node_bytes(node->len, node->state_bytes);
    mem_free(node->state);
    mem_free(node);
}

static struct prefix_tree *find_tree(const struct prefix_cache *cache, struct slice tenant)
{
    struct prefix_tree *tree = cache->trees;
    while (tree != NULL && !slice_equal(tenant, slice_make(tree->tenant, tree->tenant_len))) {
        tree = tree->next;
    }
    return tree;
}

static struct prefix_tree *add_tree(struct prefix_cache *cache, struct slice tenant)
{
    struct prefix_tree *tree = mem_calloc(1, sizeof(*tree) + tenant.len);
    if (tree == NULL) {
        return NULL;
    }
    tree->root.newer = tree->root.older = &tree->root;
    tree->tenant_len = tenant.len;
    if (tenant.len > 0) {
        memcpy(tree->tenant, tenant.data, tenant.len);
    }
    tree->next = cache->trees;
    cache->trees = tree;
    return tree;
}

static void drop_empty_trees(struct prefix_cache *cache)
{
    for (struct prefix_tree **link = &cache->trees; *link != NULL;) {
        struct prefix_tree *tree = *link;
        if (tree->bytes > 0) {
            link = &tree->next;
        } else {
            *link = tree->next;
            mem_free(tree);
        }
    }
}

void prefix__release(struct prefix_cache *cache)
{
    for (struct prefix_tree *tree = cache->trees; tree != NULL; tree = tree->next) {
        while (tree->bytes > 0) {
            drop_leaf(cache, tree, tree->root.newer);
        }
    }
    drop_empty_trees(cache);
}

/* --- lookup ----------------------------------------------------------------------------------- */

uint32_t prefix__common(const llama_token *a, uint32_t a_len, const llama_token *b, uint32_t b_len)
{
    uint32_t len = 0;
    while (len < a_len && len < b_len && a[len] == b[len]) {
        len++;
    }
    return len;
}

/* Among children that match equally far the oldest is taken, so that a repeated request gets the
 * same state to the last bit. */
static struct prefix_path follow(const struct prefix_cache *cache, struct prefix_tree *tree,
                                 const struct prefix_key *key)
{
    struct prefix_path path = { .last = &tree->root };
    const struct prefix_node *parent = NULL;
    while (path.last != parent && path.len == path.begin + path.last->len) {
        const uint32_t at = path.len;
        parent = path.last;
        for (struct prefix_node *node = parent->child; node != NULL; node = node->sibling) {
            const uint32_t len = prefix__common(node->tokens, node->len, key->tokens + at,
                                                key->len - at);
            const bool is_usable = len == node->len || (len > 0 && cache->decoder->is_divisible);
            if (is_usable && at + len >= path.len) {
                path = (struct prefix_path){ .last = node, .begin = at, .len = at + len };
            }
        }
    }
    return path;
}

uint32_t prefix__match(const struct prefix_cache *cache, const struct prefix_key *key)
{
    struct prefix_tree *tree = find_tree(cache, key->tenant);
    return tree == NULL ? 0 : follow(cache, tree, key).len;
}

uint32_t prefix__restore(struct prefix_cache *cache, const struct prefix_key *key, llama_seq_id seq)
{
    struct prefix_tree *tree = find_tree(cache, key->tenant);
    if (tree == NULL) {
        return 0;
    }
    const struct prefix_path path = follow(cache, tree, key);
    if (decoder__reserve(cache->decoder, path.begin + path.last->len) != SHOAL_OK) {
        return 0;
    }
    touch(cache, tree, path.last); /* Now the ring begins with the path, from the top down. */
    uint32_t len = 0;
    for (const struct prefix_node *node = tree->root.older;
         len < path.len && decoder__load(cache->decoder, seq, node->state, node->state_bytes);
         node = node->older) {
        len += node->len;
    }
    if (len > path.len && !decoder__truncate(cache->decoder, seq, path.len)) {
        (void)decoder__truncate(cache->decoder, seq, 0);
        return 0;
    }
    return len < path.len ? len : path.len;
}

/* --- keeping ---------------------------------------------------------------------------------- */

/* Returns the tree that has to give up a node, so that `own` can grow by so many bytes. */
static struct prefix_tree *choose_victim(const struct prefix_cache *cache, struct prefix_tree *own,
                                         uint64_t bytes)
{
    const uint64_t now_ns = clock_mono_ns(cache->clock);
    struct prefix_tree *largest = own;
    uint64_t most = own->bytes == 0 ? 0 : own->bytes + bytes;
    for (struct prefix_tree *tree = cache->trees; tree != NULL; tree = tree->next) {
        if (tree->bytes > 0 && now_ns - tree->root.newer->used_ns >= STALE_NS) {
            return tree;
        }
        if (tree->bytes > most) {
            largest = tree;
            most = tree->bytes;
        }
    }
    return largest;
}

/* Returns false if room can be made only by dropping `parent`, which was just used. */
static bool make_room(struct prefix_cache *cache, struct prefix_tree *own,
                      const struct prefix_node *parent, uint64_t bytes)
{
    if (bytes > cache->bytes_max) {
        return false;
    }
    while (cache->bytes + bytes > cache->bytes_max) {
        struct prefix_tree *victim = choose_victim(cache, own, bytes);
        if (victim->root.newer == parent) {
            return false;
        }
        drop_leaf(cache, victim, victim->root.newer);
    }
    return true;
}

/* Drops the children that a new node with these tokens makes needless. A checkpoint leaves the
 * latest one before it, since the next request may differ in its last tokens. */
static void drop_outgrown(struct prefix_cache *cache, struct prefix_tree *tree,
                          const struct prefix_node *parent, const llama_token *tokens, uint32_t len)
{
    const struct prefix_key key = { .tokens = tokens, .len = len };
    const struct prefix_node *spared = cache->decoder->is_divisible
                                           ? NULL
                                           : follow(cache, tree, &key).last;
    for (struct prefix_node *node = parent->child; node != NULL;) {
        struct prefix_node *next = node->sibling;
        if (node != spared && prefix__common(node->tokens, node->len, tokens, len) == node->len) {
            drop_leaf(cache, tree, node);
        }
        node = next;
    }
}

/* Adds the key's tokens from position `from` on as one node. Returns NULL if there is no room. */
static struct prefix_node *add_node(struct prefix_cache *cache, struct prefix_tree *tree,
                                    struct prefix_node *parent, const struct prefix_key *key,
                                    uint32_t from, llama_seq_id seq)
{
    const uint32_t len = key->len - from;
    size_t state_bytes = 0;
    uint8_t *state = decoder__save(cache->decoder, seq, from, key->len, &state_bytes);
    struct prefix_node *node = mem_alloc(sizeof(*node) + len * sizeof(llama_token));
    const uint64_t bytes = node_bytes(len, state_bytes);
    if (state == NULL || node == NULL) {
        goto fail;
    }
    drop_outgrown(cache, tree, parent, key->tokens + from, len);
    if (!make_room(cache, tree, parent, bytes)) {
        goto fail;
    }
    *node = (struct prefix_node){ .parent = parent,
                                  .sibling = parent->child,
                                  .used_ns = clock_mono_ns(cache->clock),
                                  .state = state,
                                  .state_bytes = state_bytes,
                                  .tokens = (llama_token *)(node + 1),
                                  .len = len };
    memcpy(node->tokens, key->tokens + from, len * sizeof(llama_token));
    parent->child = node;
    ring_insert(node, parent);
    tree->bytes += bytes;
    cache->bytes += bytes;
    return node;
fail:
    mem_free(state);
    mem_free(node);
    return NULL;
}

void prefix__keep(struct prefix_cache *cache, const struct prefix_key *key, llama_seq_id seq)
{
    if (cache->bytes_max == 0 || key->len == 0) {
        return;
    }
    struct prefix_tree *tree = find_tree(cache, key->tenant);
    tree = tree != NULL ? tree : add_tree(cache, key->tenant);
    if (tree == NULL) {
        return;
    }
    const struct prefix_path path = follow(cache, tree, key);
    if (path.len == key->len) {
        touch(cache, tree, path.last);
        return;
    }
    /* New nodes go below the last whole block that was found. */
    const uint32_t block = cache->decoder->is_divisible ? PREFIX_BLOCK_TOKENS : key->len;
    uint32_t from = path.len / block * block;
    struct prefix_node *parent = from < path.len ? path.last->parent : path.last;
    touch(cache, tree, parent);
    for (; parent != NULL && from < key->len; from += block) {
        struct prefix_key part = *key;
        part.len = key->len - from < block ? key->len : from + block;
        parent = add_node(cache, tree, parent, &part, from, seq);
    }
    drop_empty_trees(cache);
    assert(cache->bytes <= cache->bytes_max);
}
