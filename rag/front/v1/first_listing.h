/* First listing: answers `list_missing` for a collection that does not exist yet.
 *
 * A client learns the dimension of its embedder only from the first vectors, and a collection needs
 * that dimension. So the documents are cut as the future collection would cut them, and nothing is
 * created until the request comes again with their vectors.
 *
 * Threads: the call's. */
#ifndef SHOAL_RAG_FRONT_V1_FIRST_LISTING_H
#define SHOAL_RAG_FRONT_V1_FIRST_LISTING_H

#include "server/catalog/settings.h"
#include "server/front/http/call.h"

/* Writes the reply, unless the body has no passage. The handler's request must begin with a struct
 * documents_request, and its reply with a struct documents_stored. Errors as documents_prepare. */
SHOAL_MUST_CHECK enum shoal_err first_listing_answer(struct rest_call *rest, struct json_value body,
                                                     const struct collection_settings *settings,
                                                     bool *is_answered);
/* Gives the call's new collection the parser worker that has served the same caller's listing for
 * it. Starting another would cost a fifth of a small test. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err first_listing_pass_on(struct call *call,
                                                      const struct collection_settings *settings);

#endif
