#include "text/text_type.h"

#include "base/scan.h"
#include "text/document.h"

#include <string.h>

const char *document_type_of_id(struct slice id)
{
    const char *dot = memrchr(id.data, '.', id.len);
    enum document_format format = DOCUMENT_TEXT;
    const bool is_known = dot != NULL &&
                          document_format_parse(line_from(id, (size_t)(dot + 1 - id.data)), &format,
                                                NULL) == SHOAL_OK;
    return is_known && format == DOCUMENT_MARKDOWN ? "text/markdown" : "text/plain";
}
