/* Text type: the media type that a client's text has unless it names one. Threads: any. */
#ifndef SHOAL_TEXT_TEXT_TYPE_H
#define SHOAL_TEXT_TEXT_TYPE_H

#include "base/slice.h"

/* Returns that of Markdown if the document's id has its extension, or else that of plain text. */
const char *document_type_of_id(struct slice id);

#endif
