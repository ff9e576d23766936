/* Checks the options for models, sources and stored objects (server/process/module_options.h). */
#ifndef SHOAL_RAG_PROCESS_RAG_OPTIONS_H
#define SHOAL_RAG_PROCESS_RAG_OPTIONS_H

#include "server/process/options.h"

/* SHOAL_EINVAL says what to change. */
SHOAL_MUST_CHECK enum shoal_err rag_options_check(struct options *o, struct errbuf *why);
/* Returns --provider, or NULL if there is none. */
const char *rag_options_providers(const struct options *o);

#endif
