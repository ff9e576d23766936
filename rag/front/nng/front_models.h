/* Front models: answers other gateways that use the models of this one, as a generator would,
 * and the workers that register here.
 *
 * Threads: any. Calls last as long as the model takes. */
#ifndef SHOAL_RAG_FRONT_NNG_FRONT_MODELS_H
#define SHOAL_RAG_FRONT_NNG_FRONT_MODELS_H

#include "server/front/nng/front_calls.h"

/* The module's `calls` and its hook `answer_frame`. A call stays with this gateway's own workers,
 * so that nothing is passed on in circles, and in the zones that it names. One that names any is
 * written to the audit log. */
extern const struct front_call front_models_calls[];
SHOAL_MUST_CHECK enum shoal_err front_models_answer(struct front_message *m);

#endif
