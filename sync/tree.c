#include "sync/tree.h"

#include "base/hash.h"
#include "base/mem.h"

void tree_init(struct file_tree *t)
{
    *t = (struct file_tree){ .buckets = NULL };
    for (size_t i = 0; i < QUEUES; i++) {
        TAILQ_INIT(&t->queues[i].entries);
    }
}

static void free_entry(struct tree_entry *e)
{
    mem_free(e->failure);
    mem_free(e->patterns);
    mem_free(e->given);
    mem_free(e->document);
    mem_free(e->moved_from);
    mem_free(e);
}

void tree_release(struct file_tree *t)
{
    for (size_t i = 0; i < t->buckets_len; i++) {
        for (struct tree_entry *e = t->buckets[i], *next; e != NULL; e = next) {
            next = e->next_in_bucket;
            free_entry(e);
        }
    }
    mem_free(t->buckets);
}

/* Returns the link that points to the entry, or the empty one at the end of its bucket. */
static struct tree_entry **link_of(const struct file_tree *t, struct slice id)
{
    struct tree_entry **link = &t->buckets[hash64(id.data, id.len) % t->buckets_len];
    while (*link != NULL && !slice_equal(id, slice_make((*link)->id, strlen((*link)->id)))) {
        link = &(*link)->next_in_bucket;
    }
    return link;
}

struct tree_entry *tree_find(const struct file_tree *t, struct slice id)
{
    return t->buckets_len == 0 ? NULL : *link_of(t, id);
}

static bool grow(struct file_tree *t)
{
    struct tree_entry *top = tree_find(t, SLICE_LIT(""));
    const size_t len = 64 + (2 * t->buckets_len);
    struct tree_entry **buckets = mem_calloc(len, sizeof(*buckets));
    if (buckets == NULL) {
        return false;
    }
    mem_free(t->buckets);
    t->buckets = buckets;
    t->buckets_len = len;
    for (struct tree_entry *e = top; e != NULL; e = tree_next(top, e)) {
        e->next_in_bucket = NULL;
        *link_of(t, slice_from_str(e->id)) = e;
    }
    return true;
}

struct tree_entry *tree_add(struct file_tree *t, struct slice id)
{
    struct tree_entry *e = tree_find(t, id);
    if (e != NULL) {
        return e;
    }
    const char *slash = memrchr(id.data, '/', id.len);
    const struct slice above = { id.data, slash == NULL ? 0 : (size_t)(slash - id.data) };
    struct tree_entry *parent = id.len == 0 ? NULL : tree_add(t, above);
    if ((id.len > 0 && parent == NULL) || (t->len >= t->buckets_len && !grow(t))) {
        return NULL;
    }
    e = mem_calloc(1, sizeof(*e) + id.len + 1);
    if (e == NULL) {
        return NULL;
    }
    memcpy(e->id, id.data, id.len);
    if (parent != NULL) {
        e->parent = parent;
        e->root = parent->root;
        LIST_INSERT_HEAD(&parent->children, e, sibling);
    }
    *link_of(t, id) = e;
    t->len++;
    return e;
}

struct tree_entry *tree_next(const struct tree_entry *top, const struct tree_entry *e)
{
    if (!LIST_EMPTY(&e->children)) {
        return LIST_FIRST(&e->children);
    }
    while (e != top && LIST_NEXT(e, sibling) == NULL) {
        e = e->parent;
    }
    return e == top ? NULL : LIST_NEXT(e, sibling);
}

bool tree_prune(struct file_tree *t, struct tree_entry *e)
{
    if (e->seen != 0 || e->has_document || e->job != NULL || e->queue != QUEUE_NONE ||
        !LIST_EMPTY(&e->children) || e->parent == NULL || e->root != e->parent->root) {
        return false;
    }
    (void)tree_set_failure(t, e, NULL);
    LIST_REMOVE(e, sibling);
    *link_of(t, slice_from_str(e->id)) = e->next_in_bucket;
    t->len--;
    free_entry(e);
    return true;
}

struct tree_entry *tree_first(const struct file_tree *t, enum tree_queue queue)
{
    return TAILQ_FIRST(&t->queues[queue].entries);
}

void tree_enqueue(struct file_tree *t, struct tree_entry *e, enum tree_queue queue)
{
    if (e->queue != QUEUE_NONE) {
        TAILQ_REMOVE(&t->queues[e->queue].entries, e, queued);
        t->queues[e->queue].len--;
        t->queues[e->queue].bytes -= e->bytes;
    }
    e->queue = queue;
    if (queue == QUEUE_NONE) {
        return;
    }
    const struct tree_entry *first = tree_first(t, queue);
    if (first != NULL && e->turn < first->turn) {
        TAILQ_INSERT_HEAD(&t->queues[queue].entries, e, queued);
    } else {
        TAILQ_INSERT_TAIL(&t->queues[queue].entries, e, queued);
    }
    t->queues[queue].len++;
    t->queues[queue].bytes += e->bytes;
}

void tree_set_bytes(struct file_tree *t, struct tree_entry *e, uint64_t bytes)
{
    t->queues[e->queue].bytes += bytes - e->bytes;
    e->bytes = bytes;
}

void tree_set_document(struct file_tree *t, struct tree_entry *e, bool has_document)
{
    t->documents = t->documents + has_document - e->has_document;
    e->has_document = has_document;
}

void tree_set_left_out(struct file_tree *t, struct tree_entry *e, enum selection_rule rule)
{
    if (e->left_out != BY_NO_RULE) {
        LIST_REMOVE(e, omitted);
        t->left_out[e->left_out].len--;
    }
    e->left_out = rule;
    if (rule != BY_NO_RULE) {
        LIST_INSERT_HEAD(&t->left_out[rule].entries, e, omitted);
        t->left_out[rule].len++;
    }
}

bool tree_set_failure(struct file_tree *t, struct tree_entry *e, const char *text)
{
    if (e->failure != NULL) {
        if (text != NULL && strcmp(e->failure, text) == 0) {
            return false;
        }
        LIST_REMOVE(e, failing);
        t->failures--;
        mem_free(e->failure);
    }
    e->failure = text == NULL ? NULL : mem_strdup(text);
    if (e->failure != NULL) {
        LIST_INSERT_HEAD(&t->failing, e, failing);
        t->failures++;
    }
    return text != NULL;
}

/* Each stamp is followed by its id and its failure, with their NULs. A checksum ends them all. */
void tree_print_stamps(const struct file_tree *t, uint64_t key, struct buf *out)
{
    const struct tree_entry *top = tree_find(t, SLICE_LIT(""));
    for (const struct tree_entry *e = top; e != NULL; e = tree_next(top, e)) {
        const char *failure = e->failure == NULL ? "" : e->failure;
        if (e->stamp.version != 0) {
            (void)buf_append(out, &e->stamp, sizeof(e->stamp));
            (void)buf_append(out, e->id, strlen(e->id) + 1);
            (void)buf_append(out, failure, strlen(failure) + 1);
        }
    }
    const uint64_t sum = hash64_seeded(out->data, out->len, key);
    (void)buf_append(out, &sum, sizeof(sum));
}

void tree_parse_stamps(struct file_tree *t, uint64_t key, struct slice bytes)
{
    if (bytes.len <= sizeof(uint64_t)) {
        return;
    }
    const size_t len = bytes.len - sizeof(uint64_t);
    const uint64_t sum = hash64_seeded(bytes.data, len, key);
    const char *end = bytes.data + len;
    if (memcmp(end, &sum, sizeof(sum)) != 0 || end[-1] != '\0') {
        return;
    }
    for (const char *at = bytes.data; (size_t)(end - at) > sizeof(struct file_stamp);) {
        const struct slice id = slice_from_str(at + sizeof(struct file_stamp));
        const char *failure = id.data + id.len + 1;
        struct tree_entry *e = failure == end || id.len > TREE_ID_MAX ? NULL : tree_add(t, id);
        if (e == NULL) {
            return;
        }
        memcpy(&e->stamp, at, sizeof(e->stamp));
        (void)tree_set_failure(t, e, failure[0] == '\0' ? NULL : failure);
        at = failure + strlen(failure) + 1;
    }
}
