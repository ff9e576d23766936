/* A stored response has its whole conversation, so it outlives the responses before it.
 *
 *     {"input": [items], "takes_default", "response", "with_results"?,
 *      "sources": [{"collection", "document"?, "tenant"?, "points"?: [ids]}]}
 *
 * Its sources are the collections and documents that any turn has read. Any text of the model may
 * repeat theirs. So it is only given out while its owner may read them all, and it stays within
 * their zones.
 *
 * Threads: as subcall.h. Results live as long as the call. */
#ifndef SHOAL_RAG_FRONT_OPENAI_STORED_RESPONSES_H
#define SHOAL_RAG_FRONT_OPENAI_STORED_RESPONSES_H

#include "rag/background/retention.h"
#include "rag/retrieve/passages.h"

struct response_source;

/* It begins zeroed, and must not move while the call lasts: call->ctx.zones may point into it. */
struct response_sources {
    struct retained_link *collections;
    struct response_source *documents;
    bool is_local_only;
    bool is_mixed; /* The collections differ in where their texts may go. */
    struct zone_set zones;
};

/* Adds a collection, and the document of the passage unless that is NULL. The call is held to the
 * collection's zones from now on. A passage without a document adds its point. One that has no
 * point either, such as a list of files, adds all documents that the caller can read.
 * SHOAL_ENOTFOUND, SHOAL_EDENIED; SHOAL_ETOOBIG: those are more than OP_POINTS_MAX. */
SHOAL_MUST_CHECK enum shoal_err response_sources_add(struct call *call, struct response_sources *s,
                                                     struct slice collection,
                                                     const struct passage *passage);

/* SHOAL_EUNSUPPORTED or SHOAL_EDENIED: the caller's responses are not stored. */
SHOAL_MUST_CHECK enum shoal_err stored_responses_check(const struct call *call, struct errbuf *why);
/* Writes a struct response_sources into the array that is open. */
void response_sources_put(struct json_writer *w, const void *sources);
SHOAL_MUST_CHECK enum shoal_err stored_responses_put(struct call *call, struct slice id,
                                                     const struct response_sources *sources,
                                                     struct slice json);
/* SHOAL_ENOTFOUND also if the caller cannot read one of its sources any more. */
SHOAL_MUST_CHECK enum shoal_err stored_responses_get(struct call *call, struct slice id,
                                                     struct response_sources *sources,
                                                     struct json_value *out);

/* Makes the id of a response's item, which has the digits of the response's id. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err stored_responses_item_id(struct call *call, const char *prefix,
                                                         struct slice response, size_t number,
                                                         struct slice *out);
/* Replaces each item_reference of a list by the item of the caller's stored response, and adds the
 * sources of those. *takes_default is set if one of them has it. Errors as stored_responses_get. */
SHOAL_MUST_CHECK enum shoal_err stored_responses_resolve(struct call *call,
                                                         struct response_sources *sources,
                                                         struct json_value *items,
                                                         bool *takes_default);
/* Tells whether an item only names another. Its type may be left out. */
bool stored_responses_is_reference(struct json_value item);

#endif
