/* Ingest: files and folders into a collection of documents.
 *
 * A pass over the files has four steps:
 *     find     the files below the paths, and what is stored of them and their folders
 *     compare  by a hash of their bytes, which of them are as they were stored; they are skipped,
 *              so that a second run, or one after a break, goes on where it is needed
 *     store    the others; what is wrong with one is told, and costs no other
 *     compare  the other way: what is stored, and has no file any more, is named or removed
 *
 * A document's id is the path as it was given, without "./" before it; a file that is stored
 * already keeps its id, whatever way leads to it now.
 *
 * Private to the client: people call shoal_ingest(). The command line makes several passes, and
 * reads its standard input. Threads: one. */
#ifndef SHOAL_CLIENT_INGEST_INGEST_H
#define SHOAL_CLIENT_INGEST_INGEST_H

#include "client/ingest/ingest_files.h"
#include "client/ingest/ingest_stored.h"
#include "client/ingest/ingest_target.h"

struct ingest {
    const struct shoal_ingest *what; /* borrowed */
    const char *input_name;          /* of standard input, which "-" means; NULL: "-" is a path */
    struct ingest_target target;
    struct ingest_report report;
    struct ingest_files files;
    struct ingest_files before; /* of the pass before */
    struct stored stored;
    bool has_collection;
};

/* `db`, `collection` and `what` outlive it; the listener is as in shoal_ingest(). */
void ingest_init(struct ingest *in, struct shoal *db, const char *collection,
                 const struct shoal_ingest *what,
                 bool (*event)(void *arg, const struct shoal_ingest_event *event), void *arg);
void ingest_release(struct ingest *in);
/* Not SHOAL_OK: it ended for a reason that is no file's. */
SHOAL_MUST_CHECK enum shoal_err ingest_pass(struct ingest *in, struct errbuf *why);
/* Makes ready for another pass, which skips what this one has settled and nobody has touched. Its
 * sums begin anew. */
void ingest_turn(struct ingest *in);

#endif
