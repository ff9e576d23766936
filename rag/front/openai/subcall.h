/* A subcall runs another operation on a collection as a step of a request, for the same caller.
 * It has that operation's right, zones, audit and metrics, and draws on the caller's budgets, but
 * does not count as a further request. It reads the latest state.
 *
 * Threads: as server/service/call.h. `call` is the base of a struct rest_call, and gets the
 * subcall's error and warning. */
#ifndef SHOAL_RAG_FRONT_OPENAI_SUBCALL_H
#define SHOAL_RAG_FRONT_OPENAI_SUBCALL_H

#include "rag/front/openai/file_id.h"
#include "server/service/call.h"

/* sub->part is the caller's part of the collection. The work may be run again. */
typedef enum shoal_err subcall_fn(struct call *sub, void *arg);

SHOAL_MUST_CHECK enum shoal_err subcall_run(struct call *call, const char *operation,
                                            struct slice collection, subcall_fn *work, void *arg);
/* Runs the operation's handler with its typed request and reply. */
SHOAL_MUST_CHECK enum shoal_err subcall_typed(struct call *call, const char *operation,
                                              struct slice collection, const void *request,
                                              void *reply);
/* These two do the same in the place's store, and for its tenant if it has one. */
SHOAL_MUST_CHECK enum shoal_err subcall_run_at(struct call *call, const char *operation,
                                               const struct file_place *place, subcall_fn *work,
                                               void *arg);
SHOAL_MUST_CHECK enum shoal_err subcall_typed_at(struct call *call, const char *operation,
                                                 const struct file_place *place,
                                                 const void *request, void *reply);
/* Sends a body, which may be empty, through the operation's route. */
SHOAL_MUST_CHECK enum shoal_err subcall_json(struct call *call, const char *operation,
                                             struct slice collection, struct slice body);

#endif
