/* Fragment: the blocks of one passage, in the form that is stored with it.
 *
 * The passages of a document have all its text, so a fragment only says which of their bytes are
 * what. It is a member of the passage's payload. Whatever holds for points then holds for blocks:
 * filters, tenants, zones, backups and erasure. And a search brings the blocks of its hits along.
 * fragment_codec.h has the format.
 *
 * Pure. Threads: any. Results lie in the arena, and borrow from the arguments. */
#ifndef SHOAL_TEXT_FRAGMENT_H
#define SHOAL_TEXT_FRAGMENT_H

#include "base/buf.h"
#include "text/document.h"

#define EXCERPT_BYTES_MAX (256u << 20)

/* A passage as it is stored; see struct text_chunk. */
struct fragment {
    struct slice text;        /* Its own text is the last end - begin bytes. */
    struct slice gap, blocks; /* These two are empty if the release that stored it kept none. */
    struct slice heading;     /* the path of its section */
    uint64_t begin, end;
    uint32_t page, line;
    uint32_t at; /* fragments_join() sets where its own text begins in the excerpt. */
};

/* Returns its text without the lines of context. */
struct slice fragment_own_text(const struct fragment *f);

/* Appends the blocks of d->text[from, end), for the passage whose own text is [begin, end). Errors
 * stay in out->failed. */
void fragment_encode(const struct document *d, size_t from, size_t begin, size_t end,
                     struct buf *out);

/* Both of these take any input. Where blocks are missing, or do not fit a text that a client has
 * changed, they come from legacy_blocks.h. SHOAL_ENOMEM, SHOAL_ETOOBIG. */

/* Makes an excerpt whose text is f->text itself. The lines before its own text are paragraphs that
 * are repeated. */
SHOAL_MUST_CHECK enum shoal_err fragment_read(const struct fragment *f, struct arena *arena,
                                              struct document *out);
/* Makes an excerpt of one document's passages, which are in order. Where some are missing, an empty
 * line stands for them, and the blocks on both sides are cut. */
SHOAL_MUST_CHECK enum shoal_err fragments_join(struct fragment *list, size_t len,
                                               struct arena *arena, struct document *out);

/* Appends a whole document as UTF-8, for its way from a reader to a server. Errors stay in
 * out->failed. */
void document_encode(const struct document *d, struct buf *out);
/* Validates all that it reads. SHOAL_EPARSE; SHOAL_EUNSUPPORTED: a later version; SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err document_decode(struct slice bytes, struct arena *arena,
                                                struct document *out, struct errbuf *why);

#endif
