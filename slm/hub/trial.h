/* Trial: a model is opened before it is listed, so that what is listed works.
 *
 * Private to the directory. Threads: any. All calls block while the model loads. */
#ifndef SHOAL_SLM_HUB_TRIAL_H
#define SHOAL_SLM_HUB_TRIAL_H

#include "base/clock.h"
#include "slm/hub/store.h"

#include <gguf.h>

/* Finds the kind of the model in a GGUF file, or in the parts of which it is one. libllama checks
 * the architecture, the vocabulary and the shapes of the tensors, but reads none of their data.
 * SHOAL_EUNSUPPORTED it is of no kind that Shoal serves, or its chat template does not work;
 * SHOAL_EINVAL with libllama's reason; the errors of gguf_parts_head. */
SHOAL_MUST_CHECK enum shoal_err trial_of_head(const char *path, enum model_kind *kind,
                                              struct errbuf *why);
/* Tries the chat template among these keys. A model without one can still complete a text.
 * SHOAL_EUNSUPPORTED. */
SHOAL_MUST_CHECK enum shoal_err trial_of_template(const struct gguf_context *head,
                                                  struct errbuf *why);
/* Opens the file as the kind that `model` has, and sets its dimension and context. */
SHOAL_MUST_CHECK enum shoal_err trial_of_model(const char *path, const struct clock *clock,
                                               struct listed_model *model, struct errbuf *why);
/* Finds out whether vectors of the listed embedder and of the one at `path` can be compared. A
 * listed one that is damaged or gone differs from none. */
SHOAL_MUST_CHECK enum shoal_err trial_embedders_differ(const struct listed_model *listed,
                                                       const char *path, const struct clock *clock,
                                                       bool *differ, struct errbuf *why);

#endif
