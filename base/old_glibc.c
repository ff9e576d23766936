#include "base/old_glibc.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>

#if !__GLIBC_PREREQ(2, 34) || defined(SHOAL_FOR_WHEEL)
/* Returns the highest open descriptor, or -1 with errno. It may run between fork and exec. */
static int highest_descriptor(void)
{
    _Alignas(struct dirent64) char entries[4096];
    const int directory = open("/proc/self/fd", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (directory < 0) {
        return -1;
    }
    long highest = 0;
    long len = 0;
    while ((len = syscall(SYS_getdents64, directory, entries, sizeof(entries))) > 0) {
        for (long at = 0; at < len;) {
            const struct dirent64 *entry = (const void *)(entries + at);
            const long fd = strtol(entry->d_name, NULL, 10);
            highest = fd > highest ? fd : highest;
            at += entry->d_reclen;
        }
    }
    (void)close(directory);
    return len < 0 ? -1 : (int)highest;
}

void closefrom(int first)
{
    (void)close(first); /* This leaves a descriptor free for the directory. */
    const int last = highest_descriptor();
    if (last < 0) {
        abort(); /* The function cannot report a failure, and glibc's ends the process too. */
    }
    for (int fd = first; fd <= last; fd++) {
        (void)close(fd);
    }
}

/* Unlike glibc's, it misses a higher descriptor that another thread opens before the spawn. */
int posix_spawn_file_actions_addclosefrom_np(posix_spawn_file_actions_t *actions, int first)
{
    const int last = highest_descriptor();
    int error = last < 0 ? errno : 0;
    for (int fd = first; fd <= last && error == 0; fd++) {
        error = posix_spawn_file_actions_addclose(actions, fd);
    }
    return error;
}
#endif

#if !__GLIBC_PREREQ(2, 33) || defined(SHOAL_FOR_WHEEL)
struct mallinfo old_mallinfo(void) __asm__("mallinfo"); /* Later headers deprecate the name. */

/* The old counters wrap at 4 GB. */
struct mallinfo2 mallinfo2(void)
{
    const struct mallinfo old = old_mallinfo();
    return (struct mallinfo2){ .arena = (unsigned)old.arena,
                               .hblkhd = (unsigned)old.hblkhd,
                               .uordblks = (unsigned)old.uordblks,
                               .fordblks = (unsigned)old.fordblks };
}
#endif
