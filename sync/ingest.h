/* Ingest: files and folders into a collection of documents, in the calling thread.
 *
 * A pass is one turn of a follower (follower.h) over the paths. It skips the files whose bytes are
 * stored already, unless they are read better now, so a second run goes on where the first ended.
 * Edited files are stored first, and those that need OCR last. What is wrong with one file is an
 * event, and costs no other. At the end, documents whose files are gone are named or removed,
 * and so are those whose files the selection leaves out.
 *
 * A document's id is the path as it was given, without "./" before it; a file that is stored
 * already keeps its id, whatever way leads to it now. In a folder, a link to another folder is not
 * followed. A file that several paths or links lead to is one file. With `sync`, a folder also
 * takes the place of an earlier checkout (follower_set.c).
 *
 * Threads: one. */
#ifndef SHOAL_SYNC_INGEST_H
#define SHOAL_SYNC_INGEST_H

#include "base/arena.h"
#include "sync/report.h"
#include "sync/store.h"

#include <stdio.h>

/* All that it points to outlives the ingest. */
struct ingest_config {
    const struct document_store *store; /* NULL: a pass only finds the files */
    const char *const *paths;           /* files and folders; also FIFOs */
    size_t paths_len;
    const char *input_name;        /* of standard input, which "-" means; NULL: "-" is a path */
    const char *include, *exclude; /* as in selection.h; may be NULL */
    const char *ocr, *encoding;    /* as in struct extract_source */
    const char *readers;           /* of all the files, as JSON; NULL: those that are stored stay */
    const char *metadata;          /* a JSON object whose fields all files get; may be NULL */
    /* These two need `sync`, and one folder as the only path. They may be NULL. */
    const char *set;   /* The folder becomes this set, whose name stands for its path in the ids. */
    const char *link;  /* a template (template.h) for each `source`, with {path} and {stem} */
    bool sync;         /* removes the documents whose files are gone or left out */
    bool allows_empty; /* does that also for a folder that looks like an empty mount point */
    bool keep_originals; /* sends the bytes of each file too, for the collection to keep */
    bool lists_names;    /* Without a store, no file is opened to look for secrets in it. */
    bool watches;        /* ingest_await() is going to be called. */
    /* Any thread calls it, one call at a time. False cancels the pass. It may be NULL. */
    bool (*event)(void *arg, const struct ingest_event *event);
    void *arg;
};

/* Its owner sets `config`, zeroes the rest, and does not move it afterwards. */
struct ingest {
    struct ingest_config config;
    struct ingest_sums sums; /* of the last pass, however that has ended */
    /* private */
    struct follower *follower;
    struct follower_root *roots;
    struct arena arena;
    bool has_set_readers;
};

struct ingest_found {
    const char *path; /* as it was given */
    FILE *copy;       /* of a pipe, to be read in the place of `path`; else NULL */
    bool is_named;    /* It was given, and not just found in a folder. */
};

/* Not SHOAL_OK: it has ended for a reason that is no file's. A later pass looks only at what has
 * changed, and repeats no failure. */
SHOAL_MUST_CHECK enum shoal_err ingest_pass(struct ingest *in, struct errbuf *why);
/* Waits until the next pass is due: after an event, for a periodic look, or to try again. False:
 * the settings allow no pass. */
bool ingest_await(struct ingest *in);
/* Appends a struct ingest_found for each file that a pass without a store has found, sorted by
 * path. They are valid until the release. */
SHOAL_MUST_CHECK enum shoal_err ingest_list(const struct ingest *in, struct buf *out);
void ingest_release(struct ingest *in);
/* Reads a pipe to its end, into a file, since nobody knows how much will come. Returns an errno
 * value, or 0. The caller closes *out unless it is NULL. */
int ingest_copy_pipe(FILE *from, FILE **out);

#endif
