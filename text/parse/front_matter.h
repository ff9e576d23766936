/* Front matter: the settings at the top of a note or page, between lines of "---" (YAML) or "+++"
 * (TOML). Private to the room. */
#ifndef SHOAL_TEXT_PARSE_FRONT_MATTER_H
#define SHOAL_TEXT_PARSE_FRONT_MATTER_H

#include "base/slice.h"
#include "text/parse/block_writer.h"

/* Takes title and metadata from the front matter that the source begins with, and returns the rest;
 * the whole source when there is none. */
struct slice front_matter__take(struct slice source, struct block_writer *o);

#endif
