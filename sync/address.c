#include "sync/address.h"

#include "base/mem.h"
#include "base/scan.h"

#include <errno.h>
#include <stdlib.h>

#define SCHEME "file://"
#define SCHEME_LEN (sizeof(SCHEME) - 1)

/* What stands for itself in a path (RFC 3986); bytes of other characters are escaped. */
static bool is_plain(char c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
           (c != '\0' && strchr("/-._~!$&'()*+,;=:@", c) != NULL);
}

char *address_of_absolute(const char *path)
{
    static const char digits[] = "0123456789ABCDEF";
    const size_t len = strlen(path);
    char *address = mem_alloc(SCHEME_LEN + 3 * len + 1);
    if (address == NULL) {
        return NULL;
    }
    memcpy(address, SCHEME, SCHEME_LEN);
    size_t n = SCHEME_LEN;
    for (const char *c = path; *c != '\0'; c++) {
        if (is_plain(*c)) {
            address[n++] = *c;
        } else {
            address[n++] = '%';
            address[n++] = digits[(unsigned char)*c >> 4];
            address[n++] = digits[(unsigned char)*c & 15];
        }
    }
    address[n] = '\0';
    return address;
}

char *address_of(const char *path)
{
    char *real = realpath(path, NULL);
    if (real == NULL) {
        return NULL;
    }
    char *address = address_of_absolute(real);
    free(real); /* style: realpath() has allocated it */
    errno = ENOMEM;
    return address;
}

void address_unescape(char *text)
{
    for (const char *c = text; *c != '\0'; c++) {
        const bool escaped = *c == '%' && hex_value(c[1]) >= 0 && hex_value(c[2]) >= 0;
        *text++ = escaped ? (char)(hex_value(c[1]) * 16 + hex_value(c[2])) : *c;
        c += escaped ? 2 : 0;
    }
    *text = '\0';
}

char *address_path(struct slice address)
{
    if (address.len <= SCHEME_LEN || memcmp(address.data, SCHEME "/", SCHEME_LEN + 1) != 0) {
        return NULL;
    }
    char *path = mem_strndup(address.data + SCHEME_LEN, address.len - SCHEME_LEN);
    if (path != NULL) {
        address_unescape(path);
    }
    return path;
}

bool address_is_below(struct slice address, struct slice folder)
{
    const bool is_root = slice_is(folder, SCHEME "/");
    return address.len > folder.len && memcmp(address.data, folder.data, folder.len) == 0 &&
           (is_root || address.data[folder.len] == '/');
}
