/* Extract: what a file of any kind says, as text that text/parse/parse.h reads.
 *
 * People have PDF files, Word files, tables, mail, notes in odd encodings. kind.h lists the kinds;
 * each has a converter that writes UTF-8: plain text, Markdown and HTML as they are, all else as
 * blocks (markup.h). A converter runs in a child process, the program shoal-extract, which has no
 * network, opens no file but the one it is given, and is bounded in memory, CPU time and what it
 * writes. So a file made to hurt costs its own text and nothing else.
 *
 * A large file comes in parts, each a document that can be read alone: it begins with the title,
 * the headings and the column names that hold where the part before ended. Nobody ever has the
 * whole in memory.
 *
 * Scans and pictures are read by OCR (ocr/ocr.h). A process in the sandbox cannot load Tesseract,
 * and most files do not need it. So the child ends at the first scan, and one with Tesseract starts
 * anew; the caller gets each part once.
 *
 * Threads: any; blocks. */
#ifndef SHOAL_EXTRACT_EXTRACT_H
#define SHOAL_EXTRACT_EXTRACT_H

#include "base/clock.h"
#include "base/err.h"
#include "base/json/json.h"
#include "base/slice.h"

#include <stdbool.h>
#include <stdint.h>

/* Where the program shoal-extract is, when it lies nowhere near. */
#define EXTRACT_VARIABLE "SHOAL_EXTRACT"

/* The setting of OCR where a source has none. */
#define EXTRACT_OCR_VARIABLE "SHOAL_OCR"
#define EXTRACT_OCR_AUTO "auto"
#define EXTRACT_OCR_OFF "off"
#define EXTRACT_OCR_BYTES_MAX 63

/* A part ends at the first place between two blocks behind so many bytes. */
#define EXTRACT_PART_BYTES (1u << 20)
/* No part is longer, whatever one block holds. */
#define EXTRACT_PART_BYTES_MAX (8u << 20)

/* So many warnings has a file at most, each of so many bytes with its newline. */
#define EXTRACT_WARNINGS_MAX 32
#define EXTRACT_WARNING_BYTES_MAX 1024

struct extract_source {
    int fd;           /* of a regular file or a memfd, open for reading; stays the caller's */
    const char *name; /* its path or file name, whose ending helps to tell the kind; may be NULL */
    const char *type; /* media type, when somebody declared one; NULL: not known */
    const char
        *ocr; /* "auto", "off", or languages as Tesseract names them: "deu+eng"; may be NULL */
    /* Takes the place of the guess for text that is not UTF-8, and has no mark or declaration. It
     * may be NULL. */
    const char *encoding;
    /* Is told before OCR reads its `page`th page of at most `pages`, with the `arg` of
     * extract_file(). It may be NULL. False cancels. With it the time up to the deadline begins
     * anew at each such page. */
    bool (*on_scan)(void *arg, uint32_t page, uint32_t pages);
    /* Is asked ten times a second, with the same `arg`. It may be NULL. */
    bool (*is_canceled)(void *arg);
};

struct extract_part {
    const char *type;  /* for document_format_parse(); the same for all parts */
    struct slice text; /* UTF-8, borrowed during the call */
    uint32_t number;   /* from 0 */
    uint32_t line;     /* of the file, with which the text begins, from 1; 1 for blocks */
    bool is_last;
    /* The last part tells what was not read of the file: a line for each warning, which ends in a
     * newline. UTF-8 without other control characters, borrowed during the call. */
    struct slice warnings;
    struct slice reader; /* in the last part from extract_file(): how it was read (reader.h) */
    uint32_t pages; /* in the last part: the file's own pages or slides, with empty ones; 0: none */
};

/* Hands out the parts in order, at least one unless it fails. What `take` returns other than
 * SHOAL_OK ends it and is returned. The deadline, a monotonic time of the clock, is for reading the
 * file: the time that `take` needs does not count.
 *
 * SHOAL_EUNSUPPORTED this is no document (`why` names what the file seems to be, and what is
 * taken); SHOAL_EPARSE it is one that cannot be read: damaged, a scan without text, of an old
 * program; SHOAL_EDENIED needs a password; SHOAL_ETOOBIG over a bound; SHOAL_ETIMEOUT;
 * SHOAL_EUNAVAILABLE the program shoal-extract is missing; SHOAL_EINVAL the setting of OCR or the
 * encoding; SHOAL_EIO, SHOAL_ENOMEM. After a failure some parts may have been handed out. */
SHOAL_MUST_CHECK enum shoal_err extract_file(
    const struct extract_source *source, const struct clock *clock, uint64_t deadline_ns,
    enum shoal_err (*take)(void *arg, const struct extract_part *part, struct errbuf *why),
    void *arg, struct errbuf *why);

/* Makes the descriptor of a source from bytes in memory. The caller closes it. The errors are those
 * of err_errno(). */
SHOAL_MUST_CHECK enum shoal_err extract_open_bytes(struct slice bytes, int *fd, struct errbuf *why);

/* The longer side of a page's picture has so many pixels: 154 an inch for A4. */
#define EXTRACT_PAGE_PIXELS 1800
#define EXTRACT_PAGE_BYTES_MAX (10u << 20)

/* Renders a page of a PDF file, from 1, as a viewer shows it. The PNG replaces what `png` held.
 * SHOAL_ENOTFOUND: there is no such page; else the errors of extract_file(). */
SHOAL_MUST_CHECK enum shoal_err extract_page(struct slice pdf, uint32_t page,
                                             const struct clock *clock, uint64_t deadline_ns,
                                             struct buf *png, struct errbuf *why);

/* Returns the setting of OCR that holds: `ocr`, or the variable's, or "auto". */
const char *extract_ocr(const char *ocr);
/* SHOAL_EINVAL: it is no setting of OCR. */
SHOAL_MUST_CHECK enum shoal_err extract_check_ocr(const char *ocr, struct errbuf *why);
/* Asks which languages OCR has, "deu+eng"; none without Tesseract. They replace what `out` held.
 * The errors are those of extract_file(). */
SHOAL_MUST_CHECK enum shoal_err extract_languages(const struct clock *clock, struct buf *out,
                                                  struct errbuf *why);

/* Looks for the program without starting it. SHOAL_EUNAVAILABLE: it is missing. */
SHOAL_MUST_CHECK enum shoal_err extract_check(struct errbuf *why);

#endif
