/* Office: what Word, Excel and PowerPoint files have in common. Each is an archive of parts that
 * refer to one another: beside "word/document.xml" lies a list of its links, by id.
 *
 * Private to the room. Threads: one. */
#ifndef SHOAL_EXTRACT_OFFICE_OFFICE_H
#define SHOAL_EXTRACT_OFFICE_OFFICE_H

#include "base/arena.h"
#include "base/err.h"
#include "extract/markup.h"
#include "extract/zip.h"

#include <stdbool.h>
#include <stddef.h>

#define OFFICE_PART_MAX 512 /* bytes of a part's name, terminator included */

struct office_link {
    const char *id;
    const char *type;   /* "slide", "hyperlink": the last word of its address */
    const char *target; /* the name of a part, or an address outside */
    bool is_outside;
};

struct office_links {
    struct office_link *links; /* by id */
    size_t len;
};

/* Is it such an archive, with a part whose name begins so? */
bool office__holds(struct slice bytes, const char *name);

/* Returns the part that "../media/a.png" is as seen from "ppt/slides/slide1.xml". It lies in the
 * arena; NULL when that is full, or the name too long. */
const char *office__resolve(struct arena *arena, const char *part, const char *target);

/* Of the part with this name; "" for the archive itself. None is no error. *out lies in the arena.
 */
SHOAL_MUST_CHECK enum shoal_err office__links(struct zip *zip, const char *part,
                                              struct arena *arena, struct office_links *out,
                                              struct errbuf *why);
/* NULL when there is none. The id may be NULL. */
const struct office_link *office__link(const struct office_links *links, const char *id);
const struct office_link *office__link_of_type(const struct office_links *links, const char *type);

/* Returns how many of the links lead to files of other programs that the part shows. */
size_t office__count_embedded(const struct office_links *links);

/* The name of the main part: "word/document.xml". SHOAL_EPARSE when there is none. */
SHOAL_MUST_CHECK enum shoal_err office__main_part(struct zip *zip, struct arena *arena,
                                                  const char **out, struct errbuf *why);

/* Title, author, date and so on. */
SHOAL_MUST_CHECK enum shoal_err office__about(struct zip *zip, struct markup *out,
                                              struct errbuf *why);
/* The same from a part of another name; books have the same elements. A damaged one tells nothing.
 */
SHOAL_MUST_CHECK enum shoal_err office__about_in(struct zip *zip, const char *part,
                                                 struct markup *out, struct errbuf *why);

#endif
