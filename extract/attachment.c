#include "extract/attachment.h"

#include "extract/kind.h"
#include "text/secret.h"

#include <string.h>

#define LOGO_BYTES_MAX (16u << 10)

enum shoal_err attachment__write(struct markup *out, const char *name, const char *type,
                                 struct slice bytes)
{
    struct errbuf why = { .code = SHOAL_OK };
    enum shoal_err rc;
    const char *secret = secret_is_on_path(slice_from_str(name)) ? "secrets, as its name says"
                                                                 : secret_in_bytes(bytes);
    if (secret != NULL) {
        rc = err_set(&why, SHOAL_EUNSUPPORTED, "it holds %s", secret);
    } else if (markup_inner_begin(out, name)) {
        rc = kind_convert(bytes, type, out, &why);
        markup_inner_end(out);
    } else {
        rc = err_set(&why, SHOAL_ETOOBIG, "it lies in more than %d other files", MARKUP_INNER_MAX);
    }
    if (rc != SHOAL_OK) {
        /* A refused kind is followed by the list of all kinds, which is too long here. */
        const char *reason = err_why(&why, rc);
        const size_t len = rc == SHOAL_EUNSUPPORTED ? strcspn(reason, ";") : strlen(reason);
        markup_warn(out, "%s is not read: %.*s",
                    name == NULL || name[0] == '\0' ? "an attachment" : name, (int)len, reason);
    }
    return rc;
}

void attachment__warn_picture(struct markup *out, size_t bytes)
{
    if (bytes > LOGO_BYTES_MAX) {
        markup_warn(out, "pictures within its text are not read: if one shows text, save it as a "
                         "picture file, which OCR reads");
    }
}

void attachment__warn_embedded(struct markup *out, size_t count)
{
    if (count > 0) {
        markup_warn(out, "%zu embedded %s not read: save %s as a file of its own", count,
                    count == 1 ? "object is" : "objects are", count == 1 ? "it" : "each");
    }
}
