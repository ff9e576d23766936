/* Ingest estimate: how much there is still to embed.
 *
 * Time goes into embedding text, and how much text is in a file is known when it has been read. So
 * what is left is estimated by the files of the same ending that were read before: a megabyte of
 * notes is a megabyte of text, and one of slides with photos is almost none.
 *
 * Threads: one at a time. */
#ifndef SHOAL_SYNC_ESTIMATE_H
#define SHOAL_SYNC_ESTIMATE_H

#include <stddef.h>
#include <stdint.h>

/* Endings beyond these count as one. */
#define ESTIMATE_ENDINGS_MAX 32

struct estimate {
    struct estimate_ending {
        char name[12];
        uint64_t left; /* bytes of files that are not read yet */
        uint64_t read; /* bytes of files, and what text was in them */
        uint64_t text;
        uint64_t takes; /* calls of estimate_take */
    } endings[ESTIMATE_ENDINGS_MAX];
    size_t len;
    uint64_t read, text; /* of all */
};

/* A file that is to be read. */
void estimate_add(struct estimate *e, const char *path, uint64_t bytes);
/* So many of its bytes are read, and gave so much text, which is embedded. */
void estimate_take(struct estimate *e, const char *path, uint64_t bytes, uint64_t text);
/* How often bytes of files with this ending were taken. */
uint64_t estimate_takes(struct estimate *e, const char *path);
/* Bytes of text that are still to come. */
uint64_t estimate_left(const struct estimate *e);

#endif
