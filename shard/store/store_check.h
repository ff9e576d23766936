/* Whether LMDB can be trusted with a file: its pages, checked without LMDB.
 *
 * LMDB has no page checksums and believes what its pages say: an offset that a flipped bit sends
 * out of a page, or a page that hangs in two places, ends the process or spoils what is written
 * next. Here nothing is believed. A file that passes has trees that LMDB can walk and change; what
 * the values say is the business of their own checksums. 1.5 GB a second from memory.
 *
 * Threads: any. */
#ifndef SHOAL_SHARD_STORE_CHECK_H
#define SHOAL_SHARD_STORE_CHECK_H

#include "base/err.h"
#include "base/slice.h"
#include "shard/store/store.h"

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Told of each entry whose value lies beside its key, as most do. */
typedef void store_entry_fn(void *arg, const char *table, struct slice key, struct slice value);

struct store_check {
    int fd;
    const char *path;     /* for the texts */
    const uint8_t *metas; /* the first two pages of a pinned picture (store_mdb.h), whose other
                             pages stay as they are; NULL: the file's own, and nobody writes */
    size_t metas_len;
    uint64_t tree_pages_max; /* larger tables are passed over; 0: none is */
    bool *passed;            /* set when one was; may be NULL */
    store_entry_fn *entry;   /* NULL: nobody wants to know */
    void *entry_arg;
    bool whole;                /* also that all bytes of long values can be read */
    const atomic_bool *cancel; /* NULL: goes on to the end */
};

/* SHOAL_ECORRUPT names the page; SHOAL_EIO (one cannot be read), SHOAL_ENOMEM, SHOAL_ECANCELED. */
SHOAL_MUST_CHECK enum shoal_err store_check(const struct store_check *of, struct errbuf *why);

/* --- the way to a key ------------------------------------------------------------------------- */

enum store_reach {
    STORE_REACH_ALL,
    STORE_REACH_KEY,    /* the leaf that has a key, or would have it, and what leads there */
    STORE_REACH_AROUND, /* beside these the leaves before and after, and what leads there: all that
                           LMDB touches when it goes on by an entry, or changes one */
    STORE_REACH_FIRST,  /* the first leaf, and what leads there */
    STORE_REACH_LAST
};

/* The first and the last key of a leaf. */
struct store_span {
    uint8_t first[STORE_KEY_MAX], last[STORE_KEY_MAX];
    size_t first_len, last_len;
};

struct store_tree;

/* In a table of a commit whose pages stay as they are. */
struct store_way {
    int fd;
    const char *path, *table; /* for the texts */
    const struct store_tree *tree;
    size_t page_bytes;
    uint64_t last_page; /* of that commit, or a later one */
    enum store_reach reach;
    struct slice key;
};

/* Checks the pages that are in reach, and the key's long value. The span of the key's leaf goes
 * into *span, which may be NULL. SHOAL_ECORRUPT names the page; SHOAL_EIO, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err store_check_way(const struct store_way *way,
                                                struct store_span *span, struct errbuf *why);

/* SHOAL_EUNSUPPORTED if another version of LMDB wrote the file. That is no damage to repair. */
SHOAL_MUST_CHECK enum shoal_err store_check_version(int fd, const char *path, struct errbuf *why);

#endif
