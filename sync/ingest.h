/* Ingest: files and folders into a collection of documents.
 *
 * A pass over the files has four steps:
 *     find     the files below the paths, and what is stored of them and their folders
 *     compare  by a hash of their bytes, which of them are as they were stored; they are skipped,
 *              so that a second run, or one after a break, goes on where it is needed. A file that
 *              is read better now than when it was stored is not skipped
 *     store    the others; what is wrong with one is told, and costs no other. Edited files come
 *              first, and those that need OCR last
 *     compare  the other way: what is stored, and has no file any more, is named or removed
 *
 * A document's id is the path as it was given, without "./" before it; a file that is stored
 * already keeps its id, whatever way leads to it now.
 *
 * The documents go to a store (store.h), so the client and the server can both synchronise. The
 * command line makes several passes, and reads its standard input. Threads: one. */
#ifndef SHOAL_SYNC_INGEST_H
#define SHOAL_SYNC_INGEST_H

#include "sync/files.h"
#include "sync/store.h"
#include "sync/stored.h"

struct ingest_paths {
    const char *const *paths; /* files and folders; also FIFOs */
    size_t paths_len;
    bool sync;           /* removes the documents whose files are gone from the folders */
    bool keep_originals; /* sends the bytes of each file too, for the collection to keep */
    /* With `sync`: the collection is a copy of these files and has nothing else. Any other document
     * is removed first, unless a new file may reuse its vectors, and `include` does not overrule
     * ignore files. */
    bool mirror;
    /* Patterns for what lies in the folders, one a line (selection.h); NULL: none. */
    const char *include;
    const char *exclude;
};

struct ingest {
    const struct ingest_paths *what; /* borrowed */
    const char *input_name;          /* of standard input, which "-" means; NULL: "-" is a path */
    const char *ocr;                 /* as in struct extract_source */
    bool postpones; /* OCR, and the originals of many files, are left to ingest_finish. */
    /* These two may be NULL, and get the `arg` of the events. The first is asked between two files
     * that are new or postponed, and ends the work by returning true. The second is told in a long
     * pass when all that was removed or edited is stored so. */
    bool (*yields)(void *arg);
    void (*on_current)(void *arg);
    const struct document_store *store;
    struct ingest_report report;
    struct file_selection *selection; /* NULL before the first pass */
    struct ingest_files files;
    struct ingest_files before; /* of the pass before */
    struct stored stored;
    size_t due; /* files that have to be read for their words, and their bytes */
    uint64_t due_bytes;
    bool has_yielded;
    bool has_collection;
    bool knows_languages; /* This pass has asked which OCR has. */
    struct buf languages;
};

/* `store` and `what` outlive it. `event` may be NULL; it is called from any thread, one call at a
 * time, and cancels the pass by returning false. */
void ingest_init(struct ingest *in, const struct document_store *store,
                 const struct ingest_paths *what,
                 bool (*event)(void *arg, const struct ingest_event *event), void *arg);
void ingest_release(struct ingest *in);
/* Not SHOAL_OK: it ended for a reason that is no file's. */
SHOAL_MUST_CHECK enum shoal_err ingest_pass(struct ingest *in, struct errbuf *why);
/* The two halves of a pass, with the same errors. */
SHOAL_MUST_CHECK enum shoal_err ingest_compare(struct ingest *in, struct errbuf *why);
SHOAL_MUST_CHECK enum shoal_err ingest_store(struct ingest *in, struct errbuf *why);
/* Does what the pass has postponed, until it yields. */
SHOAL_MUST_CHECK enum shoal_err ingest_finish(struct ingest *in, struct errbuf *why);
/* Makes ready for another pass, which skips what this one has settled and nobody has touched. Its
 * sums begin anew. */
void ingest_turn(struct ingest *in);

#endif
