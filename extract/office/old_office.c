#include "extract/office/old_office.h"

#include <stddef.h>
#include <string.h>

#define NAME_BYTES_MAX 64

struct kind_of_old {
    const char *stream; /* which the file has; its name is in UTF-16 */
    enum shoal_err rc;
    const char *why;
};

static const struct kind_of_old kinds[] = {
    { "EncryptedPackage", SHOAL_EDENIED, "it needs a password: save a copy without one" },
    { "WordDocument", SHOAL_EPARSE, "this is an old Word file (.doc): save it as .docx" },
    { "Workbook", SHOAL_EPARSE, "this is an old Excel file (.xls): save it as .xlsx" },
    { "PowerPoint Document", SHOAL_EPARSE,
      "this is an old PowerPoint file (.ppt): save it as .pptx" },
};

/* A document may hold others, but its own stream is listed before theirs. */
static const struct kind_of_old *find(struct slice bytes)
{
    const struct kind_of_old *found = NULL;
    size_t end = bytes.len;
    if (bytes.len < 8 || memcmp(bytes.data, "\xD0\xCF\x11\xE0\xA1\xB1\x1A\xE1", 8) != 0) {
        return NULL;
    }
    for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++) {
        char name[NAME_BYTES_MAX] = { 0 };
        size_t len = strlen(kinds[i].stream);
        for (size_t k = 0; k < len; k++) {
            name[2 * k] = kinds[i].stream[k];
        }
        const char *at = memmem(bytes.data, end, name, 2 * len);
        if (at != NULL) {
            found = &kinds[i];
            end = (size_t)(at - bytes.data);
        }
    }
    return found;
}

bool old_office__is(struct slice bytes)
{
    return find(bytes) != NULL;
}

enum shoal_err old_office__refuse(struct slice bytes, struct errbuf *why)
{
    const struct kind_of_old *kind = find(bytes);
    return kind == NULL ? SHOAL_EPARSE : err_set(why, kind->rc, "%s", kind->why);
}
