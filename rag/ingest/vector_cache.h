/* Vector cache: the vectors of passages that a folder's index has replaced or deleted, so that text
 * which comes back, as after a change of branch, is not embedded again.
 *
 * It is a directory with one file for each vector. The name is the key, a SHA-256 digest of all
 * that the vector depends on, so no text is kept. The file has the floats and a checksum of them,
 * and its time is that of the passage's removal. Nothing is synced: a damaged file is a miss.
 * There is no other state, so anybody may remove files or the directory at any time.
 *
 * Threads: any; all calls block. */
#ifndef SHOAL_RAG_INGEST_VECTOR_CACHE_H
#define SHOAL_RAG_INGEST_VECTOR_CACHE_H

#include "base/disk.h"
#include "base/thread.h"

/* It counts whole blocks of 4 KiB. Beyond it the oldest vectors are removed. */
#define VECTOR_CACHE_BYTES_MAX (256U << 20)

struct vector_cache {
    char dir[DISK_PATH_MAX];
    uint64_t bytes_max;
    struct mutex mutex; /* guards the rest, and is held while a vector is added */
    bool is_measured;
    uint64_t bytes; /* at least those on the disk */
};

/* Touches no file. The parent of `dir` exists. */
void vector_cache_init(struct vector_cache *c, const char *dir, uint64_t bytes_max);
void vector_cache_release(struct vector_cache *c);

/* `key` has DIGEST_HEX_LEN digits. Errors are those of the disk. */
SHOAL_MUST_CHECK enum shoal_err vector_cache_put(struct vector_cache *c, const char *key,
                                                 const float *vector, size_t dim,
                                                 struct errbuf *why);
/* Returns whether it has filled `out`. */
bool vector_cache_get(const struct vector_cache *c, const char *key, float *out, size_t dim);

/* Removes the vectors of a directory whose passages were removed more than `age_s` ago. A missing
 * directory has none. Errors are those of the disk. */
SHOAL_MUST_CHECK enum shoal_err vector_cache_expire(const char *dir, uint64_t age_s,
                                                    struct errbuf *why);

#endif
