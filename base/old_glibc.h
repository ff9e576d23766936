/* What Shoal uses of glibc 2.34 and Linux 5.4, for builds with earlier headers, from glibc 2.28 on.
 * The wheel carries the same functions for systems that lack them (python/glibc_compat.c). */
#ifndef SHOAL_BASE_OLD_GLIBC_H
#define SHOAL_BASE_OLD_GLIBC_H

#include <malloc.h>
#include <spawn.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

/* An earlier kernel refuses these two, and their callers allow for that. */
#ifndef MADV_PAGEOUT
#define MADV_PAGEOUT 21
#endif
#ifndef SYS_pidfd_open
#define SYS_pidfd_open 434
#endif

#if !__GLIBC_PREREQ(2, 34)
void closefrom(int first);
int posix_spawn_file_actions_addclosefrom_np(posix_spawn_file_actions_t *actions, int first);
#endif

#if !__GLIBC_PREREQ(2, 33)
struct mallinfo2 {
    size_t arena, hblkhd, uordblks, fordblks;
};
struct mallinfo2 mallinfo2(void);
#endif

#endif
