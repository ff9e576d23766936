/* Parser worker: the side of pool.h that runs in shoal-extract. Private to the room. */
#ifndef SHOAL_EXTRACT_PARSER_WORKER_H
#define SHOAL_EXTRACT_PARSER_WORKER_H

#include "extract/parser/batch.h"

/* Parses and chunks the job's source, and appends the result to `out`. */
void parser_worker__answer(struct parser_job job, struct buf *out);

/* Enters the sandbox, and answers the batches of the standard input until that is closed. */
SHOAL_MUST_CHECK enum shoal_err parser_worker__run(void);

#endif
