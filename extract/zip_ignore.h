/* Zip ignore: what the .shoalignore and .gitignore files within an archive say of its members. They
 * count in the order that they have in a folder (sync/selection.h).
 *
 * Private to the room. Threads: one. */
#ifndef SHOAL_EXTRACT_ZIP_IGNORE_H
#define SHOAL_EXTRACT_ZIP_IGNORE_H

#include "base/arena.h"
#include "extract/markup.h"
#include "extract/zip.h"

struct zip_ignore {
    struct arena arena;
    struct zip_patterns *first; /* the one that counts most */
};

/* Reads the ignore files. One that cannot be read is warned of, and leaves out its whole folder.
 * Release it also after SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err zip_ignore__init(struct zip_ignore *z, struct zip *zip,
                                                 struct markup *out);
void zip_ignore__release(struct zip_ignore *z);
/* `stored` is the member's name in the archive, and `name` is that in UTF-8. */
bool zip_ignore__matches(const struct zip_ignore *z, const char *stored, const char *name);

#endif
