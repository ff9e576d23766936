/* The layout of a PDF file's page. Each four bytes draw a word, a line or an area on a coarse grid,
 * so that they often stand as those of tables, columns and forms do. The result is UTF-8. */
#include "base/buf.h"
#include "base/utf8.h"
#include "extract/kind.h"

#include <stdint.h>
#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

#define MARKS_MAX 600

static void draw(struct buf *out, const uint8_t *b)
{
    static const char *const words[] = {
        "Total",
        "and the rest of a line that runs on",
        "12.5",
        "2024",
        "\\(3\\)",
        "-",
        "$",
        "1.",
        "Name:",
        "Table 1",
        "Rent .......",
        "--------",
        "wrap-",
        "7",
        "%",
        "1  2  3",
    };
    static const char *const turns[] = { "1 0 0 1", "0 1 -1 0", "0 -1 1 0", "0.7 0.7 -0.7 0.7" };
    const int x = 20 + 16 * (b[1] % 32);
    const int y = 700 - 6 * (b[2] % 64);
    const int length = 6 + 16 * (b[3] % 32);
    switch (b[0] % 8) {
    case 0: buf_printf(out, "%d %d m %d %d l S\n", x - 2, y + 3, x + length, y + 3); break;
    case 1: buf_printf(out, "%d %d m %d %d l S\n", x - 2, y + 3, x - 2, y - length); break;
    case 2:
        buf_printf(out, "q 0.%d g %d %d %d %d re %s Q\n", b[0] / 32, x - 2, y - 3, length,
                   6 + 6 * (b[3] / 32), (b[0] & 8) != 0 ? "f" : "S");
        break;
    default:
        buf_printf(out, "BT /%c %d Tf %s %d %d Tm (%s) Tj ET\n", "FFBM"[b[0] / 8 % 4],
                   b[0] < 224 ? 10 : 6, turns[b[3] < 208 ? 0 : b[3] / 16 - 12], x, y,
                   words[b[3] % 16]);
    }
}

static enum shoal_err take(void *arg, const struct extract_part *part)
{
    (void)arg;
    if (!utf8_valid(part->text)) {
        abort();
    }
    return SHOAL_OK;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    struct buf file;
    struct errbuf why;
    buf_init(&file, 1u << 20);
    buf_append_str(&file, "%PDF-1.4\n1 0 obj <</Type/Catalog/Pages 2 0 R>> endobj\n"
                          "2 0 obj <</Type/Pages/Count 1/Kids[3 0 R]>> endobj\n"
                          "3 0 obj <</Type/Page/Parent 2 0 R/MediaBox[0 0 600 800]/Contents 4 0 R"
                          "/Resources<</Font<</F<</Type/Font/Subtype/Type1/BaseFont/Helvetica>>"
                          "/B<</Type/Font/Subtype/Type1/BaseFont/Helvetica-Bold>>"
                          "/M<</Type/Font/Subtype/Type1/BaseFont/Courier>>>>>>>> endobj\n"
                          "4 0 obj <<>> stream\n");
    for (size_t i = 0; i < len / 4 && i < MARKS_MAX; i++) {
        draw(&file, data + 4 * i);
    }
    buf_append_str(&file, "endstream endobj\ntrailer <</Root 1 0 R>>\n%%EOF\n");
    struct markup *m = markup_new("page.pdf", take, NULL);
    if (m != NULL && kind__pdf(buf_slice(&file), m, &why) == SHOAL_OK &&
        markup_end(m, &why) != SHOAL_OK) {
        abort();
    }
    markup_free(m);
    buf_release(&file);
    return 0;
}
