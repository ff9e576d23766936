#include "text/parse/parse.h"

#include "base/buf.h"
#include "text/encoded.h"
#include "text/fragment.h"
#include "text/parse/block_writer.h"
#include "text/parse/front_matter.h"
#include "text/parse/html.h"
#include "text/parse/markdown.h"
#include "text/parse/plain.h"

#include <string.h>

/* An invalid byte becomes three; markers and blank lines come in addition. */
#define TEXT_BYTES_MAX (4 * (size_t)DOCUMENT_BYTES_MAX)

static enum shoal_err put(struct slice source, enum document_format format, struct block_writer *o,
                          struct errbuf *why)
{
    switch (format) {
    case DOCUMENT_TEXT: return plain__put(source, o);
    case DOCUMENT_MARKDOWN: return markdown__put(source, o, why);
    case DOCUMENT_HTML: return html_put(source, false, o, why);
    case DOCUMENT_PASSAGES: return plain__put_passages(source, o);
    case DOCUMENT_BLOCKS: break;
    }
    return err_set(why, SHOAL_EINVAL, "unknown document format %d", (int)format);
}

static struct slice without_bom(struct slice source)
{
    bool has = source.len >= 3 && memcmp(source.data, "\xEF\xBB\xBF", 3) == 0;
    return has ? slice_make(source.data + 3, source.len - 3) : source;
}

enum shoal_err document_parse(struct slice source, enum document_format format, struct arena *arena,
                              struct document *out, struct errbuf *why)
{
    struct block_writer o;
    struct buf room;
    *out = (struct document){ .blocks = NULL };
    if (source.len > DOCUMENT_BYTES_MAX) {
        return err_set(why, SHOAL_ETOOBIG, "the document has %zu bytes, at most %u are taken",
                       source.len, DOCUMENT_BYTES_MAX);
    }
    if (format == DOCUMENT_BLOCKS) {
        return document_decode(source, arena, out, why);
    }
    block_writer_init(&o, TEXT_BYTES_MAX);
    buf_init(&room, source.len);
    source = encoded_omit(without_bom(source), &room);
    source = format == DOCUMENT_PASSAGES ? source : front_matter__take(source, &o);
    enum shoal_err rc = room.failed != SHOAL_OK ? room.failed : put(source, format, &o, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = block_writer_finish(&o, arena, out, why);
    out->is_cut = format == DOCUMENT_PASSAGES;
done:
    block_writer_release(&o);
    buf_release(&room);
    return rc;
}
