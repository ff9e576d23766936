/* A file of any kind: what is made of it is UTF-8, in parts that keep their bound, and the same
 * each time. The converters run in this process, without the sandbox that they have in the product.
 */
#include "base/hash.h"
#include "base/utf8.h"
#include "extract/extract.h"
#include "extract/kind.h"
#include "extract/markup.h"

#include <stdint.h>
#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

struct seen {
    const char *type;
    uint32_t parts;
    uint64_t digest;
    bool had_last;
};

static void require(bool holds)
{
    if (!holds) {
        abort();
    }
}

static enum shoal_err take(void *arg, const struct extract_part *part)
{
    struct seen *seen = arg;
    require(!seen->had_last && part->number == seen->parts);
    require(part->text.len <= EXTRACT_PART_BYTES_MAX && utf8_valid(part->text));
    require(utf8_valid(part->warnings));
    require(seen->type == NULL || strcmp(seen->type, part->type) == 0);
    seen->type = part->type;
    seen->had_last = part->is_last;
    seen->digest = hash64_seeded(part->text.data, part->text.len, seen->digest);
    seen->parts++;
    return SHOAL_OK;
}

static enum shoal_err convert(struct slice bytes, struct seen *seen)
{
    struct errbuf why = { .code = SHOAL_OK };
    struct markup *markup = markup_new("fuzz", take, seen);
    require(markup != NULL);
    enum shoal_err rc = kind_convert(bytes, NULL, markup, &why);
    if (rc == SHOAL_OK) {
        rc = markup_end(markup, &why);
        require(rc != SHOAL_OK || seen->had_last);
    }
    markup_free(markup);
    return rc;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    struct seen first = { .parts = 0 };
    struct seen second = { .parts = 0 };
    enum shoal_err rc = convert(slice_make(data, len), &first);
    require(convert(slice_make(data, len), &second) == rc && first.digest == second.digest);
    return 0;
}
