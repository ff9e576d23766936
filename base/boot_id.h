/* Boot id: the kernel's name for this start of the machine.
 *
 * Threads: any. */
#ifndef SHOAL_BASE_BOOT_ID_H
#define SHOAL_BASE_BOOT_ID_H

#include "base/slice.h"

/* Returns the kernel's line, with its line feed; it is empty if the kernel does not tell. The first
 * call reads it, and it lives as long as the process. */
struct slice boot_id(void);

#endif
