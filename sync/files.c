#include "sync/files.h"

#include "base/disk.h"
#include "base/hash.h"

#include <fcntl.h>

/* A file is read before it is stored, and the clocks of two machines differ. */
#define STORED_SLACK_S 60

int64_t files_changed_ns(const struct stat *st)
{
    return (int64_t)st->st_ctim.tv_sec * 1000000000 + st->st_ctim.tv_nsec;
}

uint64_t files_version(const struct stat *st)
{
    const int64_t parts[] = { files_changed_ns(st), st->st_mtime, st->st_size,
                              (int64_t)st->st_ino };
    return hash64(parts, sizeof(parts));
}

static bool on_any_name(void *is_empty, const char *name)
{
    (void)name;
    *(bool *)is_empty = false;
    return false;
}

bool files_is_unmounted(const char *folder, int64_t stored_s)
{
    const struct disk *disk = disk_real();
    struct statx st;
    bool is_empty = true;
    if (statx(AT_FDCWD, folder, 0, STATX_BASIC_STATS | STATX_BTIME, &st) != 0) {
        return false;
    }
    const bool is_unused = (st.stx_mask & STATX_BTIME) != 0 &&
                           st.stx_mtime.tv_sec == st.stx_btime.tv_sec &&
                           st.stx_mtime.tv_nsec == st.stx_btime.tv_nsec;
    return (is_unused || st.stx_ctime.tv_sec + STORED_SLACK_S < stored_s) &&
           disk->list_dir(disk->arg, folder, on_any_name, &is_empty, NULL) == SHOAL_OK && is_empty;
}
