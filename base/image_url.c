#include "base/image_url.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

static bool has_scheme(struct slice text, const char *scheme)
{
    return text.len > strlen(scheme) && strncasecmp(text.data, scheme, strlen(scheme)) == 0;
}

bool image_is_url(struct slice text)
{
    return has_scheme(text, "data:") || has_scheme(text, "http://") || has_scheme(text, "https://");
}

/* Returns the format that the file's first bytes tell, or NULL. */
static const char *format_of(struct slice base64)
{
    static const char *const formats[][2] = {
        { "iVBOR", "png" }, { "/9j/", "jpeg" }, { "R0lG", "gif" }, { "UklG", "webp" }
    };
    for (size_t i = 0; i < sizeof(formats) / sizeof(formats[0]); i++) {
        const size_t len = strlen(formats[i][0]);
        if (base64.len >= len && memcmp(base64.data, formats[i][0], len) == 0) {
            return formats[i][1];
        }
    }
    return NULL;
}

bool image_is_base64(struct slice text)
{
    return format_of(text) != NULL;
}

void image_url_from_base64(struct slice base64, struct buf *out)
{
    const char *format = format_of(base64);
    (void)buf_printf(out, "data:image/%s;base64,", format != NULL ? format : "jpeg");
    for (size_t begin = 0, end = 0; begin < base64.len; begin = ++end) {
        while (end < base64.len && !isspace((unsigned char)base64.data[end])) {
            end++;
        }
        (void)buf_append_slice(out, slice_make(base64.data + begin, end - begin));
    }
}
