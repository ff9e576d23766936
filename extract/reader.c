#include "extract/reader.h"

#include "base/scan.h"
#include "extract/extract.h"

#include <stdio.h>
#include <stdlib.h>

/* Returns what stands behind a key such as " ocr="; empty if the key is missing. */
static struct slice value_of(const char *reader, const char *key)
{
    const char *found = strstr(reader, key);
    const char *value = found == NULL ? "" : found + strlen(key);
    return slice_make(value, strcspn(value, " "));
}

void reader_print(const char *ocr, const char *lacks, char out[READER_BYTES_MAX])
{
    (void)snprintf(out, READER_BYTES_MAX, "%d%s%s%s%s", READER_VERSION,
                   ocr == NULL ? "" : " ocr=", ocr == NULL ? "" : ocr,
                   lacks[0] == '\0' ? "" : " lacks=", lacks);
}

bool reader_is_outdated(const char *reader, const char *ocr)
{
    const unsigned long version = reader[0] == '\0' ? 1 : strtoul(reader, NULL, 10);
    const struct slice former = value_of(reader, " ocr=");
    const bool names_languages = strcmp(ocr, EXTRACT_OCR_AUTO) != 0 &&
                                 strcmp(ocr, EXTRACT_OCR_OFF) != 0;
    return version < READER_VERSION ||
           (former.len > 0 && names_languages && !slice_is(former, ocr));
}

bool reader_changes_encoding(const char *reader, const char *encoding)
{
    const struct slice former = value_of(reader, READER_ENCODING);
    return encoding != NULL &&
           (value_of(reader, READER_GUESSED).len > 0 ||
            (former.len > 0 && (former.len != strlen(encoding) || !line_begins(former, encoding))));
}

bool reader_has_all_scans(const char *reader, const char *ocr)
{
    return value_of(reader, " ocr=").len > 0 && strcmp(ocr, EXTRACT_OCR_OFF) != 0 &&
           !reader_is_outdated(reader, ocr) && !reader_lacks_language(reader);
}

bool reader_lacks_language(const char *reader)
{
    return value_of(reader, " lacks=").len > 0;
}

bool reader_gains(const char *reader, struct slice languages)
{
    for (struct slice lacks = value_of(reader, " lacks="); lacks.len > 0;) {
        const struct slice wanted = line_take(&lacks, '+');
        for (struct slice rest = languages; rest.len > 0;) {
            if (slice_equal(line_take(&rest, '+'), wanted) || slice_is(wanted, READER_LACKS_ANY)) {
                return true;
            }
        }
    }
    return false;
}
