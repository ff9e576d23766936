/* Plain id: keeps an upload from escaping the rule of the path that its id spells.
 *
 * Rules match ids as they are written, but people read `./drive//hr\pay` as `drive/hr/pay`.
 *
 * Threads: pure functions. */
#ifndef SHOAL_RAG_SERVICE_DOCUMENTS_PLAIN_ID_H
#define SHOAL_RAG_SERVICE_DOCUMENTS_PLAIN_ID_H

#include "rag/ingest/documents.h"

/* SHOAL_EINVAL: a rule gives the plain form of the id other readers. */
SHOAL_MUST_CHECK enum shoal_err plain_id_check(const struct collection *c, struct slice id,
                                               struct errbuf *why);
/* Gives each document that fails the check its `problem`. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err plain_id_check_all(const struct collection *c,
                                                   struct documents_request *request,
                                                   struct arena *arena);

#endif
