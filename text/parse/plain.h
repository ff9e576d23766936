/* Plain text to blocks. Private to the room. */
#ifndef SHOAL_TEXT_PARSE_PLAIN_H
#define SHOAL_TEXT_PARSE_PLAIN_H

#include "base/err.h"
#include "base/slice.h"
#include "text/parse/block_writer.h"

/* Puts what the source says into the writer. SHOAL_ENOMEM; SHOAL_ETOOBIG. */
SHOAL_MUST_CHECK enum shoal_err plain__put(struct slice source, struct block_writer *o);
/* The same without any guess: each paragraph is one block, with its lines as they stand. */
SHOAL_MUST_CHECK enum shoal_err plain__put_passages(struct slice source, struct block_writer *o);

#endif
