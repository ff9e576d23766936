/* Ingest stored: which documents the collection has already, as far as the files at hand and the
 * folders they lie in are concerned.
 *
 * Documents of an earlier program have no address. Theirs is taken to be where their id leads from
 * here, as it did when they were stored.
 *
 * Threads: one. */
#ifndef SHOAL_SYNC_STORED_H
#define SHOAL_SYNC_STORED_H

#include "sync/files.h"
#include "sync/store.h"

#include <stdbool.h>
#include <stddef.h>

#define STORED_IDS_MAX 500 /* of one request */

struct stored_document {
    char *id;
    char *address; /* empty: none */
    char *hash;    /* empty: it is not whole */
    char *reader;  /* extract/reader.h; empty: not known */
    int64_t stored_s;
    bool has_original; /* The collection keeps its file's bytes. */
    bool has_file;     /* one of the files at hand */
    bool is_in_folder; /* of those that were given */
    bool is_copied;    /* a new file has the same bytes: it may have been moved */
};

struct stored {
    struct stored_document *list;
    size_t len, cap;
    size_t sorted;      /* so many are in the order of their ids, and can be found */
    size_t *by_address; /* their places in the list */
};

/* It gets an item of the reply of list_documents. An error ends the list. */
typedef enum shoal_err stored_take_fn(void *arg, struct json_value document);

/* Lists the documents that a member of the request selects: "filter" or "documents". */
SHOAL_MUST_CHECK enum shoal_err stored_list(const struct document_store *from, const char *key,
                                            struct slice json, stored_take_fn *take, void *arg,
                                            struct errbuf *why);
/* Returns when such an item was stored, in seconds since 1970; 0: that is not known. */
int64_t stored_time(struct json_value document);

/* Asks the collection for them. */
SHOAL_MUST_CHECK enum shoal_err stored_load(struct stored *s, const struct document_store *from,
                                            const struct ingest_files *files, struct errbuf *why);
/* Adds those with the bytes of a file that is not settled, whose hashes are known. They are marked,
 * and the documents that were there before may have moved in the list. */
SHOAL_MUST_CHECK enum shoal_err stored_load_copied(struct stored *s,
                                                   const struct document_store *from,
                                                   const struct ingest_files *files,
                                                   struct errbuf *why);
/* NULL: none. */
struct stored_document *stored_by_id(const struct stored *s, const char *id);
struct stored_document *stored_by_address(const struct stored *s, const char *address);
bool stored_is_below(const struct stored_document *d, const struct ingest_folder *folder);
/* Whether the file that the document was made from is not there any more. */
bool stored_is_gone(const struct stored_document *d);
void stored_release(struct stored *s);

#endif
