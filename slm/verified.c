/* The record is a table of SLOTS entries, in which a file's inode chooses the slot. An entry is the
 * SHA-256 of all that must be the same, so one that is half written matches nothing. */
#include "slm/verified.h"

#include "base/boot_id.h"
#include "base/digest.h"
#include "base/err.h"
#include "base/log.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define SLOTS 4093 /* a prime, since inodes come in steps of powers of two */
#define BOOT_ID_LEN 36

/* Returns false if the kernel does not tell which start of the machine this is. */
static bool make_entry(const struct model_seal *seal, const char *sha256,
                       char out[DIGEST_HEX_LEN + 1])
{
    const struct slice boot = boot_id();
    if (boot.len < BOOT_ID_LEN) {
        return false;
    }
    struct digest d;
    digest_init(&d);
    digest_update(&d, boot.data, BOOT_ID_LEN);
    digest_update(&d, seal, sizeof(*seal));
    digest_update(&d, sha256, strlen(sha256));
    digest_end(&d, out);
    return true;
}

static off_t offset_of(const struct model_seal *seal)
{
    return (off_t)(seal->inode % SLOTS) * DIGEST_HEX_LEN;
}

/* Makes the directories between `base` and the file. Opening the file tells if that failed. */
static void make_parents(char *path, size_t base_len)
{
    for (char *slash = path + base_len; slash != NULL; slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        (void)mkdir(path, S_IRWXU);
        *slash = '/';
    }
}

/* Returns -1 with errno if there is no record that belongs to this user alone. */
static int open_record(int flags)
{
    const char *cache = getenv("XDG_CACHE_HOME");
    const bool has_cache = cache != NULL && cache[0] == '/';
    const char *base = has_cache ? cache : getenv("HOME");
    char path[PATH_MAX];
    if (base == NULL || base[0] != '/' ||
        snprintf(path, sizeof(path), "%s%s/shoal/verified-models", base,
                 has_cache ? "" : "/.cache") >= (int)sizeof(path)) {
        errno = ENOENT;
        return -1;
    }
    if ((flags & O_CREAT) != 0) {
        make_parents(path, strlen(base));
    }
    const int fd = open(path, flags | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK, S_IRUSR | S_IWUSR);
    struct stat st;
    if (fd >= 0 && (fstat(fd, &st) != 0 || st.st_uid != geteuid() ||
                    (st.st_mode & (S_IWGRP | S_IWOTH)) != 0)) {
        close(fd);
        errno = EACCES;
        return -1;
    }
    return fd;
}

bool verified__has(const struct model_seal *seal, const char *sha256)
{
    char wanted[DIGEST_HEX_LEN + 1];
    const int fd = make_entry(seal, sha256, wanted) ? open_record(O_RDONLY) : -1;
    if (fd < 0) {
        return false;
    }
    char found[DIGEST_HEX_LEN];
    const bool is_read = pread(fd, found, sizeof(found), offset_of(seal)) == DIGEST_HEX_LEN;
    close(fd);
    return is_read && memcmp(found, wanted, sizeof(found)) == 0;
}

void verified__add(const struct model_seal *seal, const char *sha256, int64_t read_at_s)
{
    char entry[DIGEST_HEX_LEN + 1];
    if (read_at_s - seal->changed_s <= VERIFIED_AGE_S_MIN || !make_entry(seal, sha256, entry)) {
        return;
    }
    const int fd = open_record(O_WRONLY | O_CREAT);
    if (fd < 0 || pwrite(fd, entry, DIGEST_HEX_LEN, offset_of(seal)) != DIGEST_HEX_LEN) {
        struct errbuf why;
        (void)err_errno(&why, errno, "writing verified-models");
        log_debug("a model's checksum is not remembered", LOG_STR("error", why.text));
    }
    if (fd >= 0) {
        close(fd);
    }
}
