/* Address: files as file:// addresses, which people open and by which a file is the same whatever
 * way leads to it. Threads: any. */
#ifndef SHOAL_SYNC_ADDRESS_H
#define SHOAL_SYNC_ADDRESS_H

#include "base/slice.h"

#include <stdbool.h>

/* Of what lies there, by its absolute path without links; mem_free. NULL, and errno says why: it is
 * not there, or out of memory. */
char *address_of(const char *path);
/* Of an absolute path, as it stands; mem_free. NULL: out of memory. */
char *address_of_absolute(const char *path);
/* The path of such an address; mem_free. NULL: it is no file's, or out of memory. */
char *address_path(struct slice address);
/* Replaces each %XX by its byte. */
void address_unescape(char *text);
/* Whether the address is that of something below a folder. */
bool address_is_below(struct slice address, struct slice folder);

#endif
