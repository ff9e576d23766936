/* Folder stamps: the sizes and times that a folder's files had when they were last read, kept from
 * one command to the next. A file that still has its stamp is not opened, so a question costs one
 * stat(2) for each file, however large that is.
 *
 * The stamps are a cache. They are dropped after a day, and when the program or the setting of OCR
 * changes, so that files which could not be read get another try.
 *
 * Threads: one. */
#ifndef SHOAL_CLIENT_CLI_FOLDER_STAMPS_H
#define SHOAL_CLIENT_CLI_FOLDER_STAMPS_H

#include "base/clock.h"
#include "base/disk.h"
#include "sync/files.h"

#define STAMPS_HEAD_MAX 256

struct folder_stamps {
    char path[DISK_PATH_MAX];
    char head[STAMPS_HEAD_MAX]; /* the first line, which says for what they hold */
    uint64_t now_ns;
    uint64_t compared_ns; /* when all contents were last compared */
};

/* `ocr` is as in struct ingest. SHOAL_ETOOBIG. */
SHOAL_MUST_CHECK enum shoal_err folder_stamps_init(struct folder_stamps *s, const char *dir,
                                                   const char *ocr, const struct clock *clock);
/* Fills the empty `before` of an ingest. It stays empty if there are no stamps that hold. */
void folder_stamps_load(struct folder_stamps *s, struct ingest_files *before);
/* Gives the stamps of any index, whether they hold or not. */
void folder_stamps_peek(const char *dir, struct ingest_files *out);
/* Keeps the stamps of the files, with what is left to do for each. */
SHOAL_MUST_CHECK enum shoal_err folder_stamps_save(const struct folder_stamps *s,
                                                   const struct ingest_files *files,
                                                   struct errbuf *why);
#endif
