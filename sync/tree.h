/* Tree: what a follower knows of each path, by its id. An entry stands for a file, a stored
 * document, a folder, or several of these. It waits in at most one queue.
 *
 * Threads: the follower's mutex guards it. */
#ifndef SHOAL_SYNC_TREE_H
#define SHOAL_SYNC_TREE_H

#include "base/buf.h"
#include "sync/left_out.h"

#include <sys/queue.h>

#define TREE_ID_MAX 1024 /* bytes, as for a document */

enum tree_queue {
    QUEUE_NONE,
    QUEUE_FOUND,   /* A look has found work, which is not scheduled yet. */
    QUEUE_GONE,    /* The document is to be removed. */
    QUEUE_LEAVING, /* It goes after the urgent work: its file was renamed, or holds a secret. */
    QUEUE_URGENT,  /* edits, renamings, and a few small new files */
    QUEUE_BULK,    /* other new files */
    QUEUE_ORIGINALS,
    QUEUE_SCANS,
    QUEUES
};

/* What is known of one version of a file. It is kept from one start to the next. */
struct file_stamp {
    uint64_t version; /* a hash of the size, and the time or the origin's version; 0: not known */
    uint64_t hash;    /* of the bytes, or with an origin the version again; 0: not known */
    int64_t retry_s;  /* the wall time from which a file that has failed gets another try */
    enum { STAMP_TEXT, STAMP_SCAN, STAMP_NO_TEXT, STAMP_FAILED, STAMP_SECRET } outcome;
};

struct tree_entry {
    struct tree_entry *parent, *next_in_bucket;
    LIST_HEAD(, tree_entry) children;
    LIST_ENTRY(tree_entry) sibling, failing, omitted;
    TAILQ_ENTRY(tree_entry) queued;
    enum tree_queue queue;
    enum selection_rule left_out;
    const struct follower_root *root; /* NULL: it lies below none */
    struct follower_job *job;         /* NULL: no worker has it */
    char *failure;                    /* NULL: none */
    uint64_t seen;                    /* the last look that has found it; 0: it is not there */
    uint64_t turn;                    /* that has queued it */
    uint64_t bytes;
    int64_t modified_s;
    struct file_stamp stamp;
    uint64_t identity; /* of the folder that was last listed here; 0: none */
    uint64_t loaded;   /* the turn in which the document was last listed or written */
    uint64_t stored_hash;
    int64_t stored_s; /* when the document was stored */
    char *patterns;   /* of an origin's ignore file, whose version is `identity`; may be NULL */
    char *moved_from; /* the document of the file that this one was, until it is stored; or NULL */
    bool has_heir;    /* Another file was found to be this one. */
    bool is_closed;   /* Its document had readers when it was listed. */
    /* Only a pass of an ingest has these eight. */
    char *given;                    /* the file's path as the caller would write it */
    char *document;                 /* the id of its document */
    struct tree_entry *predecessor; /* has the id `given`, and no file any more */
    bool is_id_taken;               /* The document of another file has that id. */
    bool is_trace;                  /* Its document is only a trace (store.h). */
    bool is_by_name;                /* Its document was found by its id in a set. */
    bool is_double;                 /* Its document gives way to another of the same file. */
    bool has_better_reader;         /* That is why it is outdated. */
    bool is_file;
    bool is_named;    /* It is a root, or a .shoalignore spells it out. So it may hold secrets. */
    bool has_twin;    /* The origin has another file of this name. */
    bool is_deleted;  /* An event says so. */
    bool is_unlisted; /* Nothing is known of what lies here now, so nothing is removed. */
    bool has_document, has_original;
    bool is_outdated; /* The document is stored again even if its hash is right. */
    char id[];
};

struct file_tree {
    struct tree_entry **buckets;
    size_t buckets_len, len;
    struct {
        TAILQ_HEAD(, tree_entry) entries;
        uint64_t len, bytes;
    } queues[QUEUES];
    LIST_HEAD(, tree_entry) failing;
    uint64_t failures, documents;
    struct {
        LIST_HEAD(, tree_entry) entries;
        uint64_t len;
    } left_out[SELECTION_RULES];
};

void tree_init(struct file_tree *t);
void tree_release(struct file_tree *t);
/* The id "" is the top. NULL: there is none. */
struct tree_entry *tree_find(const struct file_tree *t, struct slice id);
/* Finds or adds the entry and those above it. NULL: out of memory. */
struct tree_entry *tree_add(struct file_tree *t, struct slice id);
/* Returns the entry after `e` among those below `top`, parents first, or NULL. */
struct tree_entry *tree_next(const struct tree_entry *top, const struct tree_entry *e);
/* Frees the entry if it stands for nothing, and returns whether it did. A root stays. */
bool tree_prune(struct file_tree *t, struct tree_entry *e);

/* Moves it to the end of a queue, or to the front if its turn is earlier than that of the first. */
void tree_enqueue(struct file_tree *t, struct tree_entry *e, enum tree_queue queue);
struct tree_entry *tree_first(const struct file_tree *t, enum tree_queue queue);
void tree_set_bytes(struct file_tree *t, struct tree_entry *e, uint64_t bytes);
void tree_set_document(struct file_tree *t, struct tree_entry *e, bool has_document);
void tree_set_left_out(struct file_tree *t, struct tree_entry *e, enum selection_rule rule);
/* NULL clears the failure. Returns whether it is a new one. */
bool tree_set_failure(struct file_tree *t, struct tree_entry *e, const char *text);

/* Appends all stamps, in a form for this machine alone. `key` stands for the program and settings
 * for which they hold. */
void tree_print_stamps(const struct file_tree *t, uint64_t key, struct buf *out);
/* Takes nothing from bytes that are damaged or have another key. */
void tree_parse_stamps(struct file_tree *t, uint64_t key, struct slice bytes);

#endif
