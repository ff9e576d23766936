/* A store in memory that is a range source, counts what it is asked, and misbehaves on demand. Its
 * `put` fits struct block_sink:
 *
 *     struct block_sink sink = { memory_source_put, &source };
 *
 * Threads: reads from any; all else while there are none. */
#ifndef SHOAL_TESTS_SUPPORT_MEMORY_SOURCE_H
#define SHOAL_TESTS_SUPPORT_MEMORY_SOURCE_H

#include "base/range_source.h"

#include <stdatomic.h>

struct memory_object {
    char name[RANGE_NAME_MAX];
    struct buf bytes; /* A test may change them. */
};

struct memory_source {
    struct range_source base; /* pass &source.base */
    struct memory_object *objects;
    size_t len, cap;
    size_t puts; /* that have stored something */
    _Atomic uint64_t rounds, requests, bytes;
    atomic_bool is_down;
    atomic_int wrong_replies; /* So many further replies have one byte changed. */
    /* Runs at the start of each round, and may block or fail it. It may be NULL. */
    enum shoal_err (*meanwhile)(void *arg);
    void *arg;
};

void memory_source_init(struct memory_source *s);
void memory_source_release(struct memory_source *s);
/* `source` is the struct. An object of the name is replaced. */
enum shoal_err memory_source_put(void *source, const char *name, struct slice bytes,
                                 struct errbuf *why);
/* Returns NULL if there is none. */
struct memory_object *memory_source_find(struct memory_source *s, const char *name);
void memory_source_reset_counts(struct memory_source *s);

#endif
