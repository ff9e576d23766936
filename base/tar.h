/* Tar: the header of one plain member, as POSIX ustar has it.
 *
 *     0 name  100 mode  108 uid  116 gid  124 size  136 mtime  148 checksum  156 type  257 "ustar"
 *
 * Sizes beyond 8 GiB are written as GNU tar does, in base 256. */
#ifndef SHOAL_BASE_TAR_H
#define SHOAL_BASE_TAR_H

#include <stdbool.h>
#include <stdint.h>

#define TAR_BLOCK 512u
#define TAR_NAME_MAX 100u /* with its terminator */

/* `name` is shorter than TAR_NAME_MAX. */
void tar_header(const char *name, uint64_t bytes, uint8_t out[TAR_BLOCK]);
/* False for anything but what tar_header writes. */
bool tar_header_read(const uint8_t in[TAR_BLOCK], char name[TAR_NAME_MAX], uint64_t *bytes);
/* Zeros that follow a member. */
static inline uint64_t tar_padding(uint64_t bytes)
{
    return (TAR_BLOCK - bytes % TAR_BLOCK) % TAR_BLOCK;
}

#endif
