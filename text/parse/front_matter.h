/* Front matter: the settings at the top of a note or page, between lines of "---" (YAML) or "+++"
 * (TOML). Private to the room. */
#ifndef SHOAL_TEXT_PARSE_FRONT_MATTER_H
#define SHOAL_TEXT_PARSE_FRONT_MATTER_H

#include "base/slice.h"
#include "text/parse/block_writer.h"

/* Takes the title from the front matter that the source begins with, and writes each other property
 * into the metadata and as a labelled paragraph. Returns the rest of the source. */
struct slice front_matter__take(struct slice source, struct block_writer *o);

#endif
