/* Folder borrow: a file that another of the user's indexes has is not embedded or read by OCR
 * again.
 *
 * That happens when a folder is moved or copied, and when a part of it is asked. The stamps of the
 * other indexes tell which of them have the same bytes. Their points of those files are copied to
 * the collection FOLDER_BORROWED, from which a pass then reuses what fits.
 *
 * Threads: the one that has the turn for a pass. */
#ifndef SHOAL_CLIENT_CLI_FOLDER_BORROW_H
#define SHOAL_CLIENT_CLI_FOLDER_BORROW_H

#include "client/cli/folder_server.h"
#include "client/shoal.h"
#include "sync/files.h"

#define FOLDER_BORROWED "borrowed"

/* Borrows for the files that are not settled, and returns whether the collection is there. An index
 * that does not answer is told of and passed over. */
bool folder_borrow(const struct folder_server *own, struct shoal *db,
                   const struct ingest_files *files);
/* Deletes the collection if it is there. */
SHOAL_MUST_CHECK enum shoal_err folder_borrow_end(struct shoal *db, struct errbuf *why);

#endif
