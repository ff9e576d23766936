/* Folder lock: how the commands on folders and their server know of each other. Each lock is a byte
 * of one file. It belongs to an open file description, and the kernel drops it with its holder.
 *
 * Threads: any. */
#ifndef SHOAL_BASE_FOLDER_LOCK_H
#define SHOAL_BASE_FOLDER_LOCK_H

#include <fcntl.h>
#include <stdbool.h>
#include <sys/stat.h>

/* Other versions use the same numbers, and earlier ones have used 3 and 4. */
enum folder_lock {
    LOCK_USERS = 0,  /* Commands share it. A server that ends for idleness has it alone. */
    LOCK_SERVER = 1, /* The server holds it while it lives. */
    LOCK_DOOR = 2,   /* A command holds it while it joins, starts or stops the server. */
    LOCK_STOP = 5,   /* The server ends when a command holds it. */
    LOCK_BUSY = 6,   /* Commands share it while they count on the server's settings. */
    LOCK_INDEXES = 7 /* A command holds it while it chooses, makes or erases an index. */
};

/* `command` is F_OFD_SETLK or F_OFD_SETLKW. After a failure errno says why. */
static inline bool folder_lock_set(int fd, int command, enum folder_lock byte, short type)
{
    struct flock lock = { .l_type = type, .l_whence = SEEK_SET, .l_start = byte, .l_len = 1 };
    return fcntl(fd, command, &lock) == 0;
}

static inline void folder_lock_drop(int fd, enum folder_lock byte)
{
    (void)folder_lock_set(fd, F_OFD_SETLK, byte, F_UNLCK);
}

/* Returns how others hold the lock: F_RDLCK, F_WRLCK or F_UNLCK. */
static inline short folder_lock_held(int fd, enum folder_lock byte)
{
    struct flock lock = { .l_type = F_WRLCK, .l_whence = SEEK_SET, .l_start = byte, .l_len = 1 };
    return fcntl(fd, F_OFD_GETLK, &lock) == 0 ? lock.l_type : F_UNLCK;
}

/* Returns false if the open file was deleted or moved away from the path. */
static inline bool folder_lock_is_at(int fd, const char *path)
{
    struct stat held;
    struct stat named;
    return fstat(fd, &held) == 0 && stat(path, &named) == 0 && held.st_ino == named.st_ino &&
           held.st_dev == named.st_dev;
}

#endif
