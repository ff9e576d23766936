/* Pictures and scans, with Tesseract and its decoders loaded: the text and the warnings are UTF-8.
 * They run in this process, without the sandbox that they have in the product. */
#include "base/utf8.h"
#include "extract/kind.h"
#include "extract/ocr/ocr.h"

#include <stdint.h>
#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

static void require(bool holds)
{
    if (!holds) {
        abort();
    }
}

static enum shoal_err take(void *arg, const struct extract_part *part)
{
    (void)arg;
    require(utf8_valid(part->text) && utf8_valid(part->warnings));
    return SHOAL_OK;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    ocr_setup(&(struct ocr_setup){ .setting = EXTRACT_OCR_AUTO });
    require(ocr_load(NULL) == SHOAL_OK && ocr_obstacle() == NULL);
    struct errbuf why = { .code = SHOAL_OK };
    struct markup *markup = markup_new("fuzz", take, NULL);
    require(markup != NULL);
    if (kind_convert(slice_make(data, len), NULL, markup, &why) == SHOAL_OK) {
        const enum shoal_err rc = markup_end(markup, &why);
        require(rc == SHOAL_OK || rc == SHOAL_ETOOBIG);
    }
    markup_free(markup);
    ocr_unload();
    return 0;
}
