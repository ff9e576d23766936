/* The RAG half in a process of shoald. The functions are the steps of life in server/module.h. */
#ifndef SHOAL_RAG_PROCESS_RAG_PROCESS_H
#define SHOAL_RAG_PROCESS_RAG_PROCESS_H

#include "models/workers/model_fit.h"
#include "models/workers/models.h"
#include "rag/background/retention.h"
#include "rag/ingest/conversion_job.h"
#include "rag/ingest/converter.h"
#include "rag/process/rag_engine.h"
#include "rag/process/rag_options.h"
#include "server/process/process_private.h"
#include "slm/hub/signature.h"

struct rag_process {
    struct rag_engine engine; /* It comes first. A model worker leaves it zeroed. */
    struct model_discovery *finder;
    struct retention retention;
    struct converters converters;
    struct conversion_job conversions;
    struct model_worker *worker;
    struct trusted_keys model_keys;
    struct models models;
    struct model_fit fit;
};

SHOAL_MUST_CHECK enum shoal_err rag_process_open(struct process *p, struct errbuf *why);
SHOAL_MUST_CHECK enum shoal_err rag_process_start(struct process *p, struct errbuf *why);
bool rag_process_is_busy(struct process *p);
void rag_process_stop(struct process *p);
void rag_process_close(struct process *p);

/* Opens a process with the generator role alone. */
SHOAL_MUST_CHECK enum shoal_err process_open_generator(struct process *p, struct errbuf *why);
/* Starts a server's generator as a child process, if it has that role and models. */
SHOAL_MUST_CHECK enum shoal_err process_start_generator(struct process *p, const char *program,
                                                        struct errbuf *why);

#endif
