/* Leftovers: files that editors and Windows put beside documents, known by their names. Folders and
 * archives leave out the same ones.
 *
 * Threads: any. */
#ifndef SHOAL_EXTRACT_LEFTOVER_H
#define SHOAL_EXTRACT_LEFTOVER_H

#include <stdbool.h>
#include <string.h>
#include <strings.h>

/* `name` has no folder before it. */
static inline bool leftover_has_name(const char *name)
{
    const size_t len = strlen(name);
    const char *ending = strrchr(name, '.');
    return (len > 0 && name[len - 1] == '~') || (name[0] == '#' && name[len - 1] == '#') ||
           strncmp(name, "~$", 2) == 0 ||
           (name[0] == '~' && ending != NULL && strcasecmp(ending, ".tmp") == 0) ||
           strcasecmp(name, "desktop.ini") == 0 || strcasecmp(name, "Thumbs.db") == 0;
}

#endif
