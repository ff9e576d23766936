/* Compound: the container of Office's files until 2007, and of Outlook's mails. Its streams tell
 * which of them a file is. Newer files with a password are compound files too.
 *
 * All that is read counts towards one bound in proportion to the file, since a damaged one may give
 * the same sectors to many streams. Private to the room. Threads: one. */
#ifndef SHOAL_EXTRACT_OFFICE_COMPOUND_H
#define SHOAL_EXTRACT_OFFICE_COMPOUND_H

#include "base/buf.h"
#include "base/err.h"
#include "extract/markup.h"

#include <stdbool.h>
#include <stdint.h>

#define COMPOUND_STREAM_BYTES_MAX (512u << 20)
#define COMPOUND_DATE_MAX 32

struct compound {
    struct compound_face *file;
    uint64_t bytes_left; /* to read */
};

bool compound__has(const struct compound *c, const char *path);
/* Empties *out and puts the stream there. SHOAL_ENOTFOUND; SHOAL_EPARSE damaged; SHOAL_ETOOBIG,
 * SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err compound__read(struct compound *c, const char *path,
                                               struct buf *out, struct errbuf *why);
/* Appends the names in a storage that begin with the prefix, each with a NUL, to `out` unless that
 * is NULL. Returns how many there are. */
size_t compound__list(const struct compound *c, const char *path, const char *prefix,
                      struct buf *out);
/* Writes title, author, date and so on. Damaged properties tell nothing. */
void compound__about(struct compound *c, struct markup *out);

/* Appends text in a code page of Windows up to a NUL. An unknown page is taken for 1252. */
void compound__decode(struct slice bytes, uint32_t code_page, struct buf *out);
/* Writes a FILETIME as ISO 8601. False when it is 0. */
bool compound__date(uint64_t time, char out[COMPOUND_DATE_MAX]);
enum shoal_err compound__refuse_password(struct errbuf *why);

/* The readers of what a compound file may be. The errors of extract_file(), and
 * SHOAL_ENOTFOUND when a part is missing that every such file has. */
typedef enum shoal_err compound_reader(struct compound *c, struct markup *out, struct errbuf *why);
compound_reader compound__doc, compound__xls, compound__ppt, compound__msg;

#endif
