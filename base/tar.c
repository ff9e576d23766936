#include "base/tar.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define NAME_AT 0
#define MODE_AT 100
#define UID_AT 108
#define GID_AT 116
#define SIZE_AT 124
#define SIZE_LEN 12
#define MTIME_AT 136
#define SUM_AT 148
#define TYPE_AT 156
#define MAGIC_AT 257
/* Eleven octal digits. */
#define OCTAL_MAX ((UINT64_C(1) << 33) - 1)

static void put_size(uint8_t *at, uint64_t bytes)
{
    if (bytes <= OCTAL_MAX) {
        (void)snprintf((char *)at, SIZE_LEN, "%011" PRIo64, bytes);
        return;
    }
    at[0] = 0x80;
    for (int i = 0; i < 8; i++) {
        at[SIZE_LEN - 1 - i] = (uint8_t)(bytes >> (8 * i));
    }
}

/* Not yet judged: the whole header is compared afterwards. */
static uint64_t get_size(const uint8_t *at)
{
    uint64_t bytes = 0;
    if (at[0] == 0x80) {
        for (int i = 4; i < SIZE_LEN; i++) {
            bytes = bytes << 8 | at[i];
        }
        return bytes;
    }
    for (int i = 0; i < SIZE_LEN - 1; i++) {
        bytes = bytes << 3 | (at[i] & 7u);
    }
    return bytes;
}

void tar_header(const char *name, uint64_t bytes, uint8_t out[TAR_BLOCK])
{
    memset(out, 0, TAR_BLOCK);
    memcpy(out + NAME_AT, name, strlen(name));
    memcpy(out + MODE_AT, "0000644", 7);
    memcpy(out + UID_AT, "0000000", 7);
    memcpy(out + GID_AT, "0000000", 7);
    put_size(out + SIZE_AT, bytes);
    memcpy(out + MTIME_AT, "00000000000", 11);
    memset(out + SUM_AT, ' ', 8);
    out[TYPE_AT] = '0';
    memcpy(out + MAGIC_AT, "ustar\00000", 8);
    unsigned sum = 0;
    for (unsigned i = 0; i < TAR_BLOCK; i++) {
        sum += out[i];
    }
    (void)snprintf((char *)out + SUM_AT, 7, "%06o", sum);
}

bool tar_header_read(const uint8_t in[TAR_BLOCK], char name[TAR_NAME_MAX], uint64_t *bytes)
{
    uint8_t expected[TAR_BLOCK];
    memcpy(name, in + NAME_AT, TAR_NAME_MAX);
    if (name[0] == '\0' || memchr(name, '\0', TAR_NAME_MAX) == NULL) {
        return false;
    }
    *bytes = get_size(in + SIZE_AT);
    tar_header(name, *bytes, expected);
    return memcmp(in, expected, TAR_BLOCK) == 0;
}
