/* Conversion: which files a store wants as they are, because it has a converter for them.
 *
 * Threads: one for each struct. */
#ifndef SHOAL_SYNC_CONVERSION_H
#define SHOAL_SYNC_CONVERSION_H

#include "sync/store.h"

/* It begins zeroed. The store is asked at the first use. */
struct conversions {
    struct json_doc *doc;
    struct json_value reply;
    bool is_known;
};

/* Returns what the `reader` of the file's document ends with, or an empty slice if the file has no
 * converter or is too large for a request. A store that fails to answer has none: it adds a warning
 * when it gets the text instead, and the next run reads the file again. */
struct slice conversions_find(struct conversions *c, const struct document_store *store,
                              struct slice id, struct slice name, uint64_t bytes);
void conversions_release(struct conversions *c);

#endif
