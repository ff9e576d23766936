/* The parts of a follower.
 *
 * The scheduler thread works in numbered turns (follower_turn.c). A turn looks at what has changed
 * (follower_look.c), removes documents (follower_stored.c), and queues files. It extracts no text,
 * so it is short. Workers take files from the queues in rounds (follower_work.c). A caller catches
 * up by waiting for the next turn, and for the work that was queued up to that one.
 *
 * If a file changes or goes while a worker has it, the scheduler withdraws the job: no further
 * request carries the file, and the scheduler waits for the one under way. So a late write never
 * brings back a document that was removed.
 *
 * An ingest has neither of these threads. Its caller makes the turns, and each stores all that it
 * has found in one round (follower_pass.c).
 *
 * Only the scheduler frees entries, and it alone uses the first two queues. Functions here that
 * are marked "Locked" need the mutex, and the others take it. */
#ifndef SHOAL_SYNC_FOLLOWER_PRIVATE_H
#define SHOAL_SYNC_FOLLOWER_PRIVATE_H

#include "extract/session.h"
#include "sync/follower.h"
#include "sync/ingest.h"
#include "sync/selection.h"
#include "sync/send.h"
#include "sync/stored.h"
#include "sync/tree.h"
#include "sync/watch.h"
#include "sync/work_trees.h"

#include <limits.h>

#define FOLLOWER_WORKERS_MAX 6
#define FOLLOWER_RETRY_MS 5000
#define FOLLOWER_BYTES_MAX (1U << 30) /* of any list */
/* So many bytes are stored in a moment, and so are the originals of so many files. */
#define FOLLOWER_BRIEF_BYTES (1U << 20)
#define FOLLOWER_BRIEF_FILES 128
#define FOLLOWER_TOO_LONG "its path is too long"

struct follower_job {
    /* guarded by the mutex */
    struct tree_entry *entry; /* NULL: the job was withdrawn */
    bool has_failed, is_left_out, is_urgent;
    /* the worker's */
    struct ingest_file *file;
    const struct follower_root *root;
    uint64_t version, stored_hash;
    bool is_outdated, is_foreign, is_named;
    enum { JOB_WAITING, JOB_VANISHED, JOB_UNCHANGED, JOB_TRIED } state;
    const char *secret; /* what the file holds (text/secret.h); NULL: it was read */
};

struct follower_worker {
    struct follower *follower;
    struct thread thread;
    struct ingest_report report;
    /* of the round */
    struct ingest_file *files; /* one for each job */
    struct sender *sender;
    struct extract_session session;
    bool postpones_originals;
    /* guarded by the mutex */
    enum tree_queue queue;
    struct follower_job *jobs;
    size_t len; /* of the round; 0: there is none */
    uint64_t bytes;
    uint64_t turn; /* of its first file */
    struct errbuf problem;
};

/* Another folder from which documents with the ids of a root have come. */
struct follower_checkout {
    const struct follower_root *root;
    char *path;                 /* empty: not known, since they have links */
    uint64_t documents, shared; /* all of them; those whose files the root has too */
    bool has_same_file;
    bool is_replaced;
};

struct follower {
    /* immutable */
    struct follower_config config;
    uint64_t stamps_key;
    size_t workers_len;

    struct thread scheduler;
    struct follower_worker workers[FOLLOWER_WORKERS_MAX];
    struct file_watch watch;
    struct work_trees work_trees;
    atomic_bool is_stopped, is_watching;
    atomic_bool is_awaited;        /* A caller waits for the next turn. */
    _Atomic uint64_t *root_states; /* as follower__root_state() last gave them */

    /* the scheduler's */
    struct ingest_report report;
    struct buf languages;           /* of OCR */
    struct conversions conversions; /* for the thread of the turns */
    bool knows_languages;           /* This load has asked for them. */
    bool has_collection;
    struct follower_checkout *checkouts;
    size_t checkouts_len, checkouts_cap;
    bool sets_readers;     /* The next turn gives the stored documents the pass's labels. */
    uint64_t looks;        /* that have begun */
    uint64_t rule_changes; /* Each ends a periodic look, whose patterns are old then. */
    uint64_t next_look_ms; /* at everything */
    uint64_t look_cost_ms;
    uint64_t listed_ns;     /* wall time of the last look; others read it between turns */
    uint64_t told_left_out; /* as in selection_report() */
    bool has_told_gap;
    struct buf unlisted;    /* ids for the next turn to try again, with their NULs */
    struct errbuf listing;  /* why the first of them, or the origin, cannot be listed */
    struct errbuf unusable; /* why the selection has last refused a folder */

    struct mutex mutex;
    struct cond changed; /* for callers and the scheduler */
    struct cond queued;  /* for workers */
    /* guarded by the mutex */
    struct file_tree tree;
    struct ingest_sums sums; /* beside those of the workers */
    uint64_t turn, turn_done;
    uint64_t load_turn; /* the last that has read what is stored */
    struct errbuf turn_problem, listing_problem;
    bool wants_load;  /* The next turn reads what is stored, and looks at everything. */
    bool wants_retry; /* It also reads the files that have failed. */
    bool has_new_stamps;
    uint64_t files_done, bytes_done, success_ns;
    struct follower_note notes[FOLLOWER_NOTES_MAX]; /* a ring; `path` owns both texts */
    uint64_t notes_len;
};

/* One or more looks that share their patterns. */
struct follower_look {
    struct follower *follower;
    struct file_selection *selection;
    bool is_periodic;  /* It lets turns run in between. */
    int64_t retries_s; /* Failed files that are due by this time get another try. */
    uint64_t looks_before, rule_changes; /* the follower's counts at the beginning */
    enum shoal_err rc; /* not SHOAL_OK: it has ended early, and nothing counts as gone */
    const struct follower_root *root;
    char id[PATH_MAX];
    unsigned depth;
    uint64_t names;   /* that were listed */
    size_t scope_len; /* of the id below which everything is looked at */
};

/* --- follower.c ------------------------------------------------------------------------------- */

/* Does all that follower_start() does, but starts no thread. */
SHOAL_MUST_CHECK enum shoal_err follower__new(const struct follower_config *config,
                                              struct follower **out, struct errbuf *why);
/* Locked. */
struct ingest_sums follower__sums(struct follower *f);
/* Locked. Gives an event to the listener of the pass. */
void follower__tell(struct follower *f, struct ingest_event event);
/* Locked. */
void follower__note(struct follower *f, enum ingest_event_kind kind, const char *id,
                    const char *text);
/* Locked. Notes the failure if it is new. */
void follower__fail(struct follower *f, struct tree_entry *e, const char *text);
/* Locked. Clears the failure of a file that has been read. */
void follower__succeed(struct follower *f, struct tree_entry *e);
/* Locked. Counts the files of a queue, with those that workers have. */
uint64_t follower__waiting(const struct follower *f, enum tree_queue queue);
/* Locked. Tells whether urgent work of this turn or an earlier one is left. */
bool follower__is_behind(const struct follower *f, uint64_t turn);
/* Locked. Wakes those who wait, after a turn or a round. */
void follower__publish(struct follower *f);
void follower__load_stamps(struct follower *f);
void follower__save_stamps(struct follower *f);

/* --- follower_turn.c -------------------------------------------------------------------------- */

void follower__schedule(void *follower);
void follower__turn(struct follower *f);

/* --- follower_look.c -------------------------------------------------------------------------- */

/* Returns the part of an id that lies below its root. */
const char *follower__below(const struct follower_root *root, const char *id);
void follower__path(const struct follower_root *root, const char *id, char out[PATH_MAX]);
/* Gives the path that people know: the id, or that of an ingest as its caller would write it. */
void follower__shown(const struct follower_root *root, const char *id, char out[PATH_MAX]);
/* Hashes what no event tells of: which file or folder the root is, and the ignore files and
 * repositories above. */
uint64_t follower__root_state(const struct follower_root *root);
/* Looks at a local path with all below it, and fills QUEUE_FOUND and QUEUE_GONE. */
void follower__look_at(struct follower_look *l, struct slice id);
void follower__look_at_all(struct follower_look *l);
/* Locked. The entry's file is gone or ignored. */
void follower__lose(struct follower *f, struct tree_entry *e);
/* Locked. Marks an entry as found. NULL: out of memory, which ends the look. */
struct tree_entry *follower__mark(struct follower_look *l, const char *id, bool is_file);
/* Locked. Marks a file, and queues it if it needs work. */
struct tree_entry *follower__mark_file(struct follower_look *l, const char *id, uint64_t version,
                                       uint64_t bytes, int64_t modified_s);
/* These mark l->id. What is refused is never read, which is told once. */
void follower__mark_refused(struct follower_look *l, enum ingest_event_kind kind, const char *text);
/* The selection has just left it out. */
void follower__mark_left_out(struct follower_look *l);
/* Nothing below it is removed. */
void follower__mark_failed(struct follower_look *l, enum shoal_err rc, struct errbuf *why);

/* --- follower_origin.c ------------------------------------------------------------------------ */

/* Lists the origin, and marks what it has. */
void follower__visit_origin(struct follower_look *l);
/* Tells by its name whether a file would be left out once it is fetched. */
bool follower__is_skipped(const struct follower *f, const char *name);
/* Fetches a file into a temporary one. The caller closes *fd, also after an error. */
SHOAL_MUST_CHECK enum shoal_err follower__fetch(const struct follower *f, const char *name,
                                                uint64_t bytes_max, int *fd, struct errbuf *why);

/* --- follower_pass.c -------------------------------------------------------------------------- */

/* These are the steps of an ingest before and after its look. */
SHOAL_MUST_CHECK enum shoal_err follower__begin_pass(struct follower *f, struct errbuf *why);
SHOAL_MUST_CHECK enum shoal_err follower__end_pass(struct follower *f, struct errbuf *why);

/* --- follower_set.c --------------------------------------------------------------------------- */

/* Checks the `set` and the `link` of an ingest. SHOAL_EINVAL. */
SHOAL_MUST_CHECK enum shoal_err follower__check_set(const struct ingest_config *c,
                                                    const struct follower_root *roots,
                                                    struct errbuf *why);
/* Returns the set that the files are stored in, or NULL. */
const char *follower__set(const struct follower *f);
/* Returns the `source` that an entry's document should have; mem_free. NULL: out of memory. */
char *follower__source(const struct follower *f, const struct tree_entry *e);
/* Gives the path that an id of the root's set stands for. False: it is no such id. */
bool follower__path_in_set(const struct follower_root *root, const char *id, char out[PATH_MAX]);
/* Locked. Takes the documents that belong to the folders by their names. */
SHOAL_MUST_CHECK enum shoal_err follower__load_sets(struct follower *f, stored_take_fn *take,
                                                    struct errbuf *why);
/* Gives the id of the entry to which an item of the list of documents belongs by its name. False:
 * it does not belong to a folder that way. */
bool follower__place_by_name(struct follower *f, struct json_value document, char key[PATH_MAX]);
void follower__forget_checkouts(struct follower *f);

/* --- follower_moves.c ------------------------------------------------------------------------- */

/* Locked. Sets `moved_from` for the files of QUEUE_FOUND that were others before. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err follower__find_moves(struct follower *f);

/* --- follower_stored.c ------------------------------------------------------------------------ */

/* These return a file's `source` and the id of its document; mem_free. NULL: out of memory. */
char *follower__address(const struct follower *f, const struct follower_root *root, const char *id);
char *follower__document(const struct follower *f, const struct tree_entry *e);
/* Tells whether an item of the list of documents would be read better now. It may block. */
bool follower__is_read_better(struct follower *f, struct json_value document);
/* Locked. Makes such an item the entry's document. */
void follower__take_document(struct follower *f, struct tree_entry *e, struct json_value document);
/* Reads which documents are stored. */
SHOAL_MUST_CHECK enum shoal_err follower__load(struct follower *f, struct errbuf *why);
/* Finds those of the documents that somebody else has stored, and tells their entries and jobs. */
SHOAL_MUST_CHECK enum shoal_err follower__find_foreign(struct follower *f, const char *const *ids,
                                                       size_t len, struct errbuf *why);
/* Removes the documents of QUEUE_GONE. */
SHOAL_MUST_CHECK enum shoal_err follower__remove(struct follower *f, struct errbuf *why);

/* --- follower_work.c -------------------------------------------------------------------------- */

/* Locked. Returns the queue for what is left to do for a file; QUEUE_BULK stands for its words. */
enum tree_queue follower__need(const struct follower *f, const struct tree_entry *e);
/* Locked. Parts the entry from its job, of which anything or nothing may have been stored. */
void follower__detach(struct follower *f, struct tree_entry *e);
/* Opens a local file. -1: errno says why, and ENOENT also stands for what must not be read. */
int follower__open(const struct follower *f, const struct follower_root *root, const char *id);
/* Locked, but not while it reads. Gives the stamp of a local file its hash, and tells whether it
 * holds a secret. The hash is 0 if the file is unreadable, which its job tells. */
void follower__examine(struct follower *f, struct tree_entry *e);
/* Locked, but not while it works. Stores files from the worker's queue, which is not empty. */
SHOAL_MUST_CHECK enum shoal_err follower__round(struct follower_worker *w, struct errbuf *why);
void follower__work(void *worker);

#endif
