/* Ingest read: one file to the texts that are sent of it.
 *
 * A small file becomes one text. A large one comes in parts, of which one is read while the one
 * before is embedded; nobody ever has it whole in memory.
 *
 * Threads: the one that fills the sender. */
#ifndef SHOAL_SYNC_READ_H
#define SHOAL_SYNC_READ_H

#include "extract/session.h"
#include "sync/send.h"

/* The hash of what changed until the end: the next run takes the file anew. */
#define READ_HASH_CHANGING "changing"

/* Hashes an open file. SHOAL_ECANCELED: the report is canceled. `why` may be NULL. */
SHOAL_MUST_CHECK enum shoal_err read_hash(int fd, char hash[17], struct ingest_report *report,
                                          struct errbuf *why);

struct read_options {
    const char *ocr, *type, *encoding; /* as in struct extract_source */
    bool keep_originals;
    enum send_kind kind;
    struct extract_session *session; /* If it stops at a scan, the file gets `needs_ocr`. */
};

/* Sends the file, which is open and has its hash. What is wrong with it is told. False: nothing can
 * be stored any more, whatever the file. */
bool read_and_send(struct sender *s, struct ingest_file *file, struct read_options options);

#endif
