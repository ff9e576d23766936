/* The files of a vector store are documents of its collection, and nothing else records them.
 * That of an upload has:
 *
 *     id         the file's id, "/" and its name
 *     metadata   its attributes
 *     original   {"openai_file": id, "batch", "created_at", "tokens", "overlap", "cancelled",
 *                 "code", "message"}
 *
 * A file that has failed or was cancelled is a document without text. A file is in progress while
 * one of its passages is in the backlog.
 *
 * Threads: as subcall.h. Results live as long as the call. */
#ifndef SHOAL_RAG_FRONT_OPENAI_STORE_FILES_H
#define SHOAL_RAG_FRONT_OPENAI_STORE_FILES_H

#include "rag/front/openai/file_id.h"
#include "rag/front/openai/resource.h"

/* A list reads all files of its store. So many may be uploads, and so many are listed. */
#define STORE_FILES_MAX 10000
#define STORE_BATCH_MAX 2000

enum store_status { STORE_RUNS, STORE_COMPLETED, STORE_FAILED, STORE_CANCELLED, STORE_STATUSES };

struct store_chunking {
    unsigned is_static;
    uint32_t tokens, overlap; /* 0 tokens: Shoal's own chunks */
};

struct store_file {
    /* A request sets these. */
    struct slice id;
    struct slice attributes; /* a map (resource.h) */
    struct store_chunking chunking;
    struct slice batch; /* may be empty */

    struct file_place place;
    uint64_t created_s, bytes;
    enum store_status status;
    bool is_cancelled;          /* as its document notes */
    struct slice code, message; /* of its error; empty: it has none */
    struct slice warnings;      /* a JSON array; may be empty */
};

struct store_files {
    struct store_file *list;
    size_t len;
    uint64_t counts[STORE_STATUSES], total, bytes;
};

extern const struct json_type store_file_type, store_status_type, store_chunking_type;
extern const struct json_type store_counts_type; /* a struct store_files */

json_take_fn store_take_chunking;
#define CHUNKING_KEY(s, member) \
    JSON_FIELD_AS("chunking_strategy", s, member, store_chunking_type), .take = store_take_chunking

enum store_selection { STORE_ALL_FILES, STORE_ALL_UPLOADS, STORE_ONE_FILE, STORE_ONE_BATCH };

/* Reads the files that the caller may see. More than STORE_FILES_MAX are only counted, and their
 * bytes are not. SHOAL_ENOTFOUND: no file or batch has the id. */
SHOAL_MUST_CHECK enum shoal_err store_files_read(struct call *call, struct slice store,
                                                 enum store_selection selection, struct slice id,
                                                 struct store_files *out);
/* Makes a list of files that are like `pattern` but for their ids. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err store_files_of(struct call *call, struct resource_names ids,
                                               const struct store_file *pattern,
                                               struct store_files *out);
/* SHOAL_ENOTFOUND: one of the files is no upload of the caller. */
SHOAL_MUST_CHECK enum shoal_err store_files_check(struct call *call,
                                                  const struct store_files *files);
/* Reads the uploads and stores their words. An unreadable file is no error. After an error, the
 * files before it stay. */
SHOAL_MUST_CHECK enum shoal_err store_files_add(struct call *call, struct slice store,
                                                const struct store_files *files);
SHOAL_MUST_CHECK enum shoal_err store_files_cancel(struct call *call,
                                                   const struct store_file *file);
SHOAL_MUST_CHECK enum shoal_err store_files_remove(struct call *call,
                                                   const struct file_place *place);

#endif
