#include "client/cli/transfer/numbering_lock.h"

#include "base/disk.h"
#include "base/hash.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#define FILE_NAME "import.lock"

static int open_file(void)
{
    const struct disk *disk = disk_real();
    char dir[DISK_PATH_MAX];
    char path[DISK_PATH_MAX];
    return disk_data_path("", dir, NULL) == SHOAL_OK &&
                   disk_data_path(FILE_NAME, path, NULL) == SHOAL_OK &&
                   (access(dir, F_OK) == 0 || disk->make_dir(disk->arg, dir, NULL) == SHOAL_OK)
               ? open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600)
               : -1;
}

int numbering_lock_take(const struct cli *cli)
{
    const struct slice url = slice_from_str(config_string(cli->options, "url"));
    const uint64_t hash = hash64_seeded(cli->subject, strlen(cli->subject),
                                        hash64(url.data, url.len));
    struct flock lock = {
        .l_type = F_WRLCK, .l_whence = SEEK_SET, .l_start = (off_t)(hash >> 2U), .l_len = 1
    };
    const int fd = open_file();
    if (fd >= 0 && fcntl(fd, F_OFD_SETLK, &lock) != 0 && errno == EAGAIN) {
        transfer_say("waiting for another import that numbers rows in %s", cli->subject);
        while (fcntl(fd, F_OFD_SETLKW, &lock) != 0 && errno == EINTR) {
        }
    }
    return fd;
}
