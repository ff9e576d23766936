#include "text/ignore_text.h"

#include "base/encoding.h"
#include "base/scan.h"
#include "base/scope.h"

#include <inttypes.h>

enum shoal_err ignore_text_decode(struct slice bytes, struct buf *out, struct errbuf *why)
{
    bool is_guess = false;
    TRY(buf_append_slice(out, bytes));
    TRY(encoding_decode_strictly(out, &is_guess, why));
    for (struct text_lines l = lines_of(buf_slice(out)); is_guess && lines_next(&l);) {
        if (!line_begins(l.line, "#") && encoding_ascii_len(l.line) < l.line.len) {
            return err_set(why, SHOAL_EPARSE,
                           "line %" PRIu32 " cannot be decoded; save the file as UTF-8", l.number);
        }
    }
    return SHOAL_OK;
}
