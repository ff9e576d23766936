/* Stored: lists and changes the documents of a store.
 *
 * Threads: any; blocks. */
#ifndef SHOAL_SYNC_STORED_H
#define SHOAL_SYNC_STORED_H

#include "sync/store.h"

#define STORED_IDS_MAX 500 /* of one request */

/* It gets an item of the reply of list_documents. An error ends the list. */
typedef enum shoal_err stored_take_fn(void *arg, struct json_value document);

/* Lists the documents that a member of the request selects: "filter" or "documents". */
SHOAL_MUST_CHECK enum shoal_err stored_list(const struct document_store *from, const char *key,
                                            struct slice json, stored_take_fn *take, void *arg,
                                            struct errbuf *why);
/* Lists those that match a filter, and also the traces (STORE_TRACE). */
SHOAL_MUST_CHECK enum shoal_err stored_list_with_traces(const struct document_store *from,
                                                        struct slice filter, stored_take_fn *take,
                                                        void *arg, struct errbuf *why);
/* Returns when such an item was stored, in seconds since 1970; 0: that is not known. */
int64_t stored_time(struct json_value document);
/* Gives up to STORED_IDS_MAX documents the readers or the metadata that `json` has, or removes
 * them. The number of those that it removes is added to *removed, which may be NULL. */
SHOAL_MUST_CHECK enum shoal_err stored_change(const struct document_store *in,
                                              enum store_operation operation,
                                              const char *const *ids, size_t len, const char *json,
                                              uint64_t *removed, struct errbuf *why);
/* Removes up to STORED_IDS_MAX documents of files that are gone, and adds their number to *removed.
 * One that has readers leaves a trace, so that its file does not come back open. */
SHOAL_MUST_CHECK enum shoal_err stored_remove_files(const struct document_store *in,
                                                    const char *const *ids, size_t len,
                                                    uint64_t *removed, struct errbuf *why);

#endif
