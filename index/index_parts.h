/* Index parts: what an open index consists of, for code that lays it out anew (ranged_lists.h).
 *
 * Threads: pure functions. Private to index/. */
#ifndef SHOAL_INDEX_INDEX_PARTS_H
#define SHOAL_INDEX_INDEX_PARTS_H

#include "index/ivf/ivf.h"

/* All is borrowed from the index. */
struct index_parts {
    const struct index_rows *rows;
    const struct codes *codes; /* Its ops are NULL if there are none. */
    const struct ivf *ivf;     /* NULL: it is of another kind */
};

struct index_parts index__parts(const struct index *ix);
/* Returns the config that derived parts are made with: that of floats, scaled for cosine. */
struct index_config index__config_of_floats(const struct index_config *config);

#endif
