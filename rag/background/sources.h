/* Sources: the runners (source_runner.h) of a gateway, one for each source in the catalog. A source
 * on demand gets its runner from the first request that uses it.
 *
 * Threads: new, start, stop and free from one; all else from any. */
#ifndef SHOAL_RAG_BACKGROUND_SOURCES_H
#define SHOAL_RAG_BACKGROUND_SOURCES_H

#include "rag/background/source_runner.h"

struct source_registry;

/* Replaced vectors are kept for half of `erase_within_ms`. SHOAL_ENOMEM, SHOAL_ETOOBIG. */
SHOAL_MUST_CHECK enum shoal_err sources_new(const char *data_dir, uint64_t erase_within_ms,
                                            struct source_registry **out);
/* The gateway has `s` among its parts (rag/parts.h). Errors are those of job_start. */
SHOAL_MUST_CHECK enum shoal_err sources_start(struct source_registry *s, struct service *service,
                                              struct errbuf *why);
/* NULL is fine in these three. The first never blocks. */
void sources_stop(struct source_registry *s);
void sources_free(struct source_registry *s);
/* Returns whether files are being read, or their passages are being embedded. */
bool sources_are_busy(struct source_registry *s);

/* Gives the runner of the record with this name, which the call then holds. It is made if need be.
 * SHOAL_ENOMEM, SHOAL_EBUSY, SHOAL_ECANCELED. */
SHOAL_MUST_CHECK enum shoal_err sources_open(struct call *call, const char *key,
                                             struct source_runner **out);
/* These two start no runner, and never block. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err sources_status(struct call *call, const struct catalog_map *m,
                                               const struct catalog_record *source,
                                               size_t failures_max, struct source_status *out);
SHOAL_MUST_CHECK enum shoal_err sources_list(struct call *call, size_t failures_max,
                                             struct source_status **out, size_t *len);
/* As source_runner_left_out, for the record with this name. It starts no runner. */
void sources_left_out(struct source_registry *s, const char *key,
                      struct left_out_entries out[SELECTION_RULES]);
/* Removes the replaced vectors that this process keeps for a collection (empty: for any). Errors
 * are those of the disk. */
SHOAL_MUST_CHECK enum shoal_err sources_erase_vectors(struct call *call, struct slice collection);
/* Deletes a source, and waits until it has stopped here. Errors are those of record_delete. */
SHOAL_MUST_CHECK enum shoal_err sources_delete(struct call *call, const char *key);
/* Deletes the sources of a collection or a tenant that is being deleted, so that a new one of that
 * name gets none of their files. The other name is empty. */
SHOAL_MUST_CHECK enum shoal_err sources_delete_all(struct call *call, struct slice collection,
                                                   struct slice tenant);

#endif
