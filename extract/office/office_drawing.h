/* Drawings in Office files that say something: charts, whose values become a table, and diagrams
 * (SmartArt), whose boxes become a list.
 *
 * Private to the room. */
#ifndef SHOAL_EXTRACT_OFFICE_OFFICE_DRAWING_H
#define SHOAL_EXTRACT_OFFICE_OFFICE_DRAWING_H

#include "base/err.h"
#include "extract/markup.h"
#include "extract/xml.h"
#include "extract/zip.h"

/* What is under way in a drawing. It begins zeroed. */
struct drawing_state {
    bool in_properties; /* The last element holds the properties of a shape. */
    bool is_struck;
    size_t begin; /* of the run's text */
};

/* For open() of an xml_reader. Skips the rest of a shape or group that is hidden, with a warning,
 * and then returns true. */
bool office_drawing__skip_hidden(struct drawing_state *state, struct xml *xml, const char *name,
                                 struct markup *out);
/* For open() and close(). They write out the struck runs of the text that gathers in `text`. */
void office_drawing__open_run(struct drawing_state *state, const struct xml *xml, const char *name,
                              const struct buf *text);
void office_drawing__close_run(const struct drawing_state *state, const char *name,
                               struct buf *text);
bool office_drawing__is_struck(const struct xml *properties);

/* `part`: the chart, or the diagram's data. `zip` must not be reading another part. What is damaged
 * or missing gets a warning. SHOAL_ENOMEM, SHOAL_ETOOBIG. */
SHOAL_MUST_CHECK enum shoal_err office_drawing__chart(struct zip *zip, const char *part,
                                                      struct markup *out);
SHOAL_MUST_CHECK enum shoal_err office_drawing__diagram(struct zip *zip, const char *part,
                                                        struct markup *out);

#endif
