/* Finds out which document a file had before it was moved, so that it keeps its readers and its
 * given metadata. A file was moved from one that is gone, or that has other bytes now.
 *
 * The signs count in the order of enum move_sign. Where several documents fit equally, a closed one
 * is taken: a wrong guess must hide a file rather than open it. */
#include "sync/follower_private.h"

#include "base/array.h"
#include "base/hash.h"
#include "base/mem.h"
#include "base/scope.h"

#include <stdlib.h>

enum move_sign { SAME_FILE, SAME_BYTES_AND_NAME, SAME_BYTES, SAME_NAME };

struct former_file {
    uint64_t key;
    unsigned rank; /* The least is taken. */
    struct tree_entry *entry;
};

static uint64_t key_of(enum move_sign sign, const struct tree_entry *e, uint64_t hash)
{
    const char *slash = strrchr(e->id, '/');
    const char *name = sign == SAME_FILE || slash == NULL ? e->id : slash + 1;
    return hash64_seeded(name, sign == SAME_BYTES ? 0 : strlen(name),
                         sign == SAME_FILE || sign == SAME_NAME ? 0 : hash);
}

static int compare_keys(const void *a, const void *b)
{
    const struct former_file *x = a;
    const struct former_file *y = b;
    return (x->key > y->key) - (x->key < y->key);
}

static int compare_ranks(const void *a, const void *b)
{
    const struct former_file *x = a;
    const struct former_file *y = b;
    return x->key != y->key ? compare_keys(a, b) : (x->rank > y->rank) - (x->rank < y->rank);
}

static bool is_former(enum move_sign sign, const struct tree_entry *e)
{
    if (!e->has_document || sign == SAME_FILE) {
        return e->has_document && e->is_double;
    }
    if (sign == SAME_NAME) {
        return e->queue == QUEUE_GONE && !e->has_heir && !e->is_trace && !e->is_double;
    }
    return e->stored_hash != 0 && (e->queue == QUEUE_GONE || (e->is_closed && e->stamp.hash != 0 &&
                                                              e->stamp.hash != e->stored_hash));
}

/* Lists the best former file for each key, sorted. The caller frees *list, also after an error. */
static enum shoal_err list_formers(struct follower *f, enum move_sign sign,
                                   struct former_file **list, size_t *len)
{
    size_t cap = 0;
    size_t all = 0;
    for (enum tree_queue queue = QUEUE_FOUND; queue <= QUEUE_GONE; queue++) {
        struct tree_entry *e = tree_first(&f->tree, queue);
        for (; e != NULL; e = TAILQ_NEXT(e, queued)) {
            if (is_former(sign, e)) {
                const struct tree_entry *file = e->is_double ? e->parent->parent : e;
                const struct former_file former = { key_of(sign, file, e->stored_hash),
                                                    (2U * e->is_trace) + !e->is_closed, e };
                TRY(ARRAY_PUSH(NULL, *list, all, &cap, former));
            }
        }
    }
    if (all > 0) {
        qsort(*list, all, sizeof(**list), compare_ranks);
    }
    for (size_t i = 0; i < all; i++) {
        if (i == 0 || (*list)[i].key != (*list)[*len - 1].key) {
            (*list)[(*len)++] = (*list)[i];
        }
    }
    return SHOAL_OK;
}

/* A file that has a document of its own only takes over protection. All empty files have the same
 * bytes, which therefore say little. */
static bool may_follow(enum move_sign sign, const struct tree_entry *e,
                       const struct tree_entry *former)
{
    if (!e->has_document) {
        return e->bytes > 0 || (former->queue == QUEUE_GONE && !former->is_trace);
    }
    return former->is_closed && (sign == SAME_FILE ? !e->is_closed
                                                   : sign != SAME_NAME && e->bytes > 0 &&
                                                         e->stamp.hash != e->stored_hash);
}

static enum shoal_err find_by(struct follower *f, enum move_sign sign)
{
    SCOPED(mem_free) struct former_file *list = NULL;
    size_t len = 0;
    TRY(list_formers(f, sign, &list, &len));
    struct tree_entry *e = len == 0 ? NULL : tree_first(&f->tree, QUEUE_FOUND);
    for (; e != NULL; e = TAILQ_NEXT(e, queued)) {
        const struct former_file key = { .key = key_of(sign, e, e->stamp.hash) };
        const struct former_file *same = bsearch(&key, list, len, sizeof(key), compare_keys);
        if (same == NULL || e->moved_from != NULL || !may_follow(sign, e, same->entry)) {
            continue;
        }
        TRY_ALLOC(e->moved_from = follower__document(f, same->entry));
        e->is_outdated = same->entry->has_heir = true;
        if (sign == SAME_NAME && same->entry->is_closed) {
            follower__note(f, INGEST_NOTE, e->id,
                           "it keeps the readers of a file of this name that is gone");
        }
    }
    return SHOAL_OK;
}

enum shoal_err follower__find_moves(struct follower *f)
{
    for (enum move_sign sign = SAME_FILE; sign <= SAME_NAME; sign++) {
        TRY(find_by(f, sign));
    }
    return SHOAL_OK;
}
