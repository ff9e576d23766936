/* The files of the console. The build makes this table from console/src/ (cmake/embed_files.cmake).
 *
 * Threads: all of this is constant. */
#ifndef SHOAL_SERVER_FRONT_CONSOLE_CONSOLE_FILES_H
#define SHOAL_SERVER_FRONT_CONSOLE_CONSOLE_FILES_H

#include <stddef.h>

struct console_file {
    const char *name;
    const char *etag; /* It is weak, since the bytes may be sent compressed. */
    const unsigned char *bytes;
    size_t len;
};

/* The last row has no name. */
extern const struct console_file console_files[];

#endif
