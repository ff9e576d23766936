/* Drawings in Office files that say something: charts, whose values become a table, and diagrams
 * (SmartArt), whose boxes become a list.
 *
 * Private to the room. */
#ifndef SHOAL_EXTRACT_OFFICE_OFFICE_DRAWING_H
#define SHOAL_EXTRACT_OFFICE_OFFICE_DRAWING_H

#include "base/err.h"
#include "extract/markup.h"
#include "extract/zip.h"

/* `part`: the chart, or the diagram's data. `zip` must not be reading another part. What is damaged
 * or missing gets a warning. SHOAL_ENOMEM, SHOAL_ETOOBIG. */
SHOAL_MUST_CHECK enum shoal_err office_drawing__chart(struct zip *zip, const char *part,
                                                      struct markup *out);
SHOAL_MUST_CHECK enum shoal_err office_drawing__diagram(struct zip *zip, const char *part,
                                                        struct markup *out);

#endif
