/* Runs a converter that is a command, in a directory of its own. Threads: any. */
#ifndef SHOAL_RAG_INGEST_CONVERTER_COMMAND_H
#define SHOAL_RAG_INGEST_CONVERTER_COMMAND_H

#include "rag/ingest/converter.h"

/* Gives the command the job's bytes in a file called `name`, and appends its output to `out`.
 * Blocks. No process and no file is left afterwards. SHOAL_ETIMEOUT, SHOAL_EIO. */
SHOAL_MUST_CHECK enum shoal_err converter__run_command(const struct converter_job *job,
                                                       const char *name, uint64_t deadline_ns,
                                                       struct buf *out, struct errbuf *why);

#endif
