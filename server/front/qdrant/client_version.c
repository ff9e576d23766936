#include "server/front/qdrant/client_version.h"

#include "server/front/http/args.h"

#include <ctype.h>
#include <string.h>

#define MINOR_MAX 999

bool client_version_minor(const struct http_request *req, const char *product, uint64_t *minor)
{
    struct slice field;
    if (!http_request_field(req, "user-agent", &field)) {
        return false;
    }
    const char *at = memmem(field.data, field.len, product, strlen(product));
    if (at == NULL) {
        return false;
    }
    const char *end = field.data + field.len;
    at += strlen(product);
    at += at < end && *at == 'v';
    if (end - at < 2 || memcmp(at, "1.", 2) != 0) {
        return false;
    }
    struct slice digits = slice_make(at + 2, 0);
    for (at += 2; at < end && isdigit((unsigned char)*at); at++) {
        digits.len++;
    }
    return rest_read_number(digits, MINOR_MAX, minor);
}
