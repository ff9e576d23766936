/* Pipe: what the program shoal-extract tells the one that started it: parts of the text, and at the
 * end how it went. A parser worker gets and answers batches in the same way (parser/batch.h).
 *
 * A message is a head and the bytes behind it. The reader checks all of it, since a file may have
 * taken over the writer.
 *
 * Private to the room. Threads: one at each end. */
#ifndef SHOAL_EXTRACT_PIPE_H
#define SHOAL_EXTRACT_PIPE_H

#include "base/buf.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/slice.h"

#include <stdbool.h>
#include <stdint.h>

/* The first argument of shoal-extract; another number for other messages. */
#define PIPE_VERSION "--parts=4"
#define PIPE_VERSION_OCR "--parts-by-ocr=4"
#define PIPE_VERSION_SESSION "--many-parts=3"
#define PIPE_VERSION_PAGE "--page=1"
#define PIPE_VERSION_LANGUAGES "--languages=1"
#define PIPE_VERSION_WORKER "--parse=5"

/* A session gets each file as a PIPE_BATCH: its name, the setting of OCR and the encoding, each
 * with a NUL, and its bytes. */
#define PIPE_SESSION_FILE_MAX (1u << 20)
#define PIPE_SESSION_MESSAGE_MAX (2 * PIPE_SESSION_FILE_MAX)

enum pipe_kind {
    PIPE_PART = 1,     /* `code` is the number of its type, `flag` says whether it is the last */
    PIPE_END = 2,      /* `code` is an enum shoal_err, `flag` says whether the guard was complete */
    PIPE_BATCH = 3,    /* `code` counts its texts; `flag` of an answer is as with PIPE_END */
    PIPE_WARNINGS = 4, /* comes before the last part, and has the member of struct extract_part */
    PIPE_READER = 5,   /* likewise, with the member `pages` as its `code` */
    PIPE_NEEDS_OCR = 6, /* in the place of the end: the file has to be read with PIPE_VERSION_OCR */
    PIPE_SCAN = 7,      /* `code` and `line` are for on_scan() of struct extract_source */
};

struct pipe_head {
    uint32_t kind;
    uint32_t code;
    uint32_t flag;
    uint32_t line; /* PIPE_PART: see struct extract_part */
    uint32_t len;  /* of the bytes behind the head */
};

/* Of struct extract_part. The number of one that is no type, and the type of a number that is none,
 * are PIPE_TYPES and NULL. */
#define PIPE_TYPES 4
uint32_t pipe__type_number(const char *type);
const char *pipe__type(uint32_t number);

/* The bytes alone, without a message around them. */
SHOAL_MUST_CHECK enum shoal_err pipe__write_bytes(int fd, struct slice bytes, struct errbuf *why);
/* Fills in head.len. Blocks until all is written. SHOAL_ETOOBIG, SHOAL_EIO. */
SHOAL_MUST_CHECK enum shoal_err pipe__write(int fd, struct pipe_head head, struct slice bytes,
                                            struct errbuf *why);

/* Sends a message to a socket whose reader may be gone or may never read. SHOAL_EUNAVAILABLE: it is
 * gone; SHOAL_ETIMEOUT, SHOAL_EIO. */
SHOAL_MUST_CHECK enum shoal_err pipe__send(int fd, const struct clock *clock, uint64_t deadline_ns,
                                           struct slice message, struct errbuf *why);

/* Waits for the next message; without a clock there is no deadline. The bytes replace what `bytes`
 * held, whose max bounds them.
 * SHOAL_EUNAVAILABLE: the writer ended without another one; SHOAL_ETIMEOUT; SHOAL_EPROTO: this is
 * no message; SHOAL_EIO, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err pipe__read(int fd, const struct clock *clock, uint64_t deadline_ns,
                                           struct pipe_head *head, struct buf *bytes,
                                           struct errbuf *why);

#endif
