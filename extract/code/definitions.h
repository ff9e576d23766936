/* Definitions: the functions, classes and types of a program, found without a parser.
 *
 * Comments and strings are masked first. A definition then begins at a line that has a keyword
 * before a name, or a name before parameters and a brace. It goes on while its brackets are open or
 * its lines are indented. The comments and decorators right above it belong to it.
 *
 * Private to the room. Pure. Threads: any. */
#ifndef SHOAL_EXTRACT_CODE_DEFINITIONS_H
#define SHOAL_EXTRACT_CODE_DEFINITIONS_H

#include "base/buf.h"
#include "extract/code/syntax.h"
#include "extract/markup.h"

/* Fills the empty `out` with a struct code_definition for each, whose name lies in the text. Any
 * text gives ranges that nest. SHOAL_ENOMEM, SHOAL_ETOOBIG. */
SHOAL_MUST_CHECK enum shoal_err definitions__find(const struct code_syntax *syntax,
                                                  struct slice text, struct buf *out);

#endif
