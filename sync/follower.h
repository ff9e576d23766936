/* Follower: keeps a document store in step with local folders and files, or with a remote origin.
 *
 * Events name the local paths that have changed, and only those are looked at. A periodic look at
 * everything finds what raises no event. Removals wait for no reading, edits wait for no first
 * pass, and OCR and originals come last, at low priority. An unreadable folder keeps its
 * documents, is told as a failure, and is tried again.
 *
 * An ingest (ingest.h) is a follower without threads, of which each pass is one turn.
 *
 * A follower prints nothing and does not depend on the working directory. Its settings are fixed:
 * to change them, start another, which reads no unchanged file again.
 *
 * Threads: any. It has its own, which call the store; those calls must not catch up. */
#ifndef SHOAL_SYNC_FOLLOWER_H
#define SHOAL_SYNC_FOLLOWER_H

#include "sync/left_out.h"
#include "sync/origin.h"
#include "sync/report.h"
#include "sync/store.h"

#include <stdio.h>

#define FOLLOWER_NOTES_MAX 256 /* Older notes are dropped. */

struct follower;

/* Neither the paths nor the names of two roots may lie within one another. */
struct follower_root {
    /* The absolute path of a folder or a file, without links. With an origin it is the address,
     * such as "s3://bucket/docs", with which each document's `source` begins. */
    const char *path;
    /* "notes" gives ids such as "notes/a.txt", and "" gives "a.txt". A file has it as its id. */
    const char *name;
    /* Only an ingest sets these. Its roots may lie within one another, and the outer come first. */
    const char *given;   /* what its ids begin with: the set's name, or `written`; "" for "." */
    const char *written; /* the path as its caller wrote it */
    FILE *copy;          /* of a pipe; it is read in the place of `path` */
    int error;           /* the errno value for a path that leads nowhere */
    bool is_folder;
};

/* All that it points to outlives the follower. */
struct follower_config {
    const struct document_store *store; /* should defer, since a removal may wait for one request */
    const struct follower_root *roots;
    size_t roots_len;                 /* 1 with an origin */
    const struct ingest_config *pass; /* Only an ingest sets it. */
    struct origin *origin;            /* NULL: the roots are local */
    const char *include, *exclude;    /* as in selection.h; may be NULL */
    const char *ocr, *encoding;       /* as in struct extract_source */
    const char *stamps_path;          /* a cache file in a folder that exists; NULL: none is kept */
    const char *scratch_dir;          /* for what is fetched; NULL: /tmp */
    uint64_t file_bytes_max;          /* A larger file is a failure. 0: no limit. */
    uint64_t interval_ms;             /* between looks at everything; 0: it grows with their cost */
    bool keep_originals;
    bool is_anonymous;  /* Documents have no `source`. It needs `owns_collection`. */
    bool reads_tracked; /* as selection_read_tracked() */
    /* Every other document of the collection is removed, after a file with the same bytes has
     * reused its vectors. Otherwise a document is the follower's own only if both its id and its
     * `source` lie below a root. */
    bool owns_collection;
    bool follows_links; /* to files. Otherwise no link is followed, wherever it leads. */
    /* Returns equal numbers for ids that have the same readers. A renamed file keeps its old
     * document until the new one is stored only if they agree. It may block. NULL: all agree. */
    uint64_t (*audience)(void *arg, const char *id);
    void *audience_arg;
};

/* Each stage includes those before it. */
enum follower_stage {
    FOLLOWER_REMOVALS, /* Deleted and ignored files are gone. */
    FOLLOWER_CURRENT, /* Edits and renamings are stored, and new files if they are few and small. */
    FOLLOWER_WORDS,   /* Every file is read, but for its scans. */
    FOLLOWER_ALL      /* Scans and originals are stored. Vectors may still be deferred. */
};

struct follower_state {
    bool has_looked;                  /* The first look has ended, well or not. */
    bool is_watching;                 /* Events tell of all local folders. */
    bool is_away;                     /* A root as a whole cannot be listed. */
    uint64_t documents;               /* that are stored */
    uint64_t files_done, files_total; /* to read for their words, since none was last waiting */
    uint64_t bytes_done, bytes_total; /* of those files */
    uint64_t scans, originals;        /* files that wait for OCR, or to be kept */
    uint64_t failures;                /* files and folders that fail now */
    struct ingest_sums sums;          /* since the start */
    uint64_t success_ns; /* wall time when all was last listed and its words stored; 0: never */
    char problem[ERRBUF_TEXT_MAX]; /* why the store or a listing fails now; empty: none does */
};

struct follower_note {
    enum ingest_event_kind kind; /* INGEST_FAILED, INGEST_LEFT_OUT or INGEST_NOTE */
    const char *path;            /* an id; empty: it is about no file */
    const char *text;
};

/* It runs under the follower's lock, and only copies the note. */
typedef void follower_note_fn(void *arg, const struct follower_note *note);

/* Starts to follow, and does not block. The store is asked to create a missing collection.
 * SHOAL_EINVAL, SHOAL_ETOOBIG: the settings. SHOAL_ENOMEM, SHOAL_EBUSY. */
SHOAL_MUST_CHECK enum shoal_err follower_start(const struct follower_config *config,
                                               struct follower **out, struct errbuf *why);
/* Ends its work and all waits for it. Never blocks. */
void follower_stop(struct follower *f);
/* Stops it, waits for its threads, and saves the stamps. No other call may be under way. */
void follower_free(struct follower *f);

/* Waits until all local changes from before the call, and all that a look has found or was asked to
 * find, have reached the stage. While events tell of all folders, its cost does not grow with the
 * files. An unreadable file or folder is no error here; the state tells of it. With a deadline
 * of 0 it neither waits nor starts a look.
 *     SHOAL_ETIMEOUT      only FOLLOWER_REMOVALS is certain: the deadline (of the machine's
 *                         monotonic clock) has passed, or the store refuses documents
 *     SHOAL_EUNAVAILABLE  not even that is certain, for the same reasons
 *     SHOAL_ECANCELED     the follower is stopped */
SHOAL_MUST_CHECK enum shoal_err follower_catch_up(struct follower *f, enum follower_stage stage,
                                                  uint64_t deadline_ns, struct errbuf *why);
/* Waits until no document is stored that the files are known to forbid: deleted and ignored ones
 * are gone, and those of an earlier run have been searched for secrets. It starts no look at a
 * folder without events. False: the deadline has passed. */
bool follower_await_removals(struct follower *f, uint64_t deadline_ns);
/* Tells whether FOLLOWER_CURRENT holds already. It looks at the roots, and waits for no thread. */
bool follower_is_current(struct follower *f);
/* Tells whether a look has shown that some folder raises no events. */
bool follower_lacks_events(struct follower *f);
/* Asks for a look at everything, stored documents and failed files included. Never blocks. */
void follower_look(struct follower *f);

void follower_get_state(struct follower *f, struct follower_state *out);
/* Tells what the rules of the selection leave out now. */
void follower_left_out(struct follower *f, struct left_out_entries out[SELECTION_RULES]);
/* Returns whether the last look has listed all roots, and has found nothing at this path below any
 * of them. */
bool follower_lacks_path(struct follower *f, struct slice path);
/* Gives the notes from `cursor` on, which is 0 at first, and returns the next cursor. If some were
 * dropped, a note says how many. */
uint64_t follower_notes(struct follower *f, uint64_t cursor, follower_note_fn *take, void *arg);
/* Gives up to `limit` of the present failures. */
void follower_failures(struct follower *f, size_t limit, follower_note_fn *take, void *arg);

#endif
