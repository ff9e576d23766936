/* The JSON of a document's blocks (text/document.h). Threads: all of this is constant. */
#ifndef SHOAL_RAG_SERVICE_DOCUMENTS_BLOCKS_JSON_H
#define SHOAL_RAG_SERVICE_DOCUMENTS_BLOCKS_JSON_H

#include "base/json/json_type.h"

extern const struct json_type block_kind_type;
extern const struct json_type offset_range_type, place_range_type; /* text/window.h */
extern const struct json_type blocks_type; /* the selection of a struct document_reading */

#endif
