/* Input: the bytes of a file that is imported. They are unpacked if they are gzip.
 *
 * A plain file is mapped. Other input streams through a window, which keeps all that was read until
 * input_stream() is called, so that even a pipe's beginning can be read twice.
 *
 * Threads: one. Errors are SHOAL_EIO, SHOAL_EPARSE (damaged gzip), SHOAL_ETOOBIG, SHOAL_ENOMEM. */
#ifndef SHOAL_CLIENT_CLI_INPUT_H
#define SHOAL_CLIENT_CLI_INPUT_H

#include "base/buf.h"

/* The window holds one value of JSON, or a text that was not UTF-8. */
#define INPUT_WINDOW_MAX (1u << 30)

struct input {
    struct gzFile_s *stream; /* NULL: `bytes` has all that is left */
    struct slice mapped;
    struct buf window;
    struct slice bytes; /* in one of those two */
    size_t at;          /* in `bytes` */
    bool forgets;       /* what lies before `at` */
    bool is_pipe;       /* It cannot be opened again. */
    bool is_decoded;
};

/* "-" is standard input. input_close accepts a zeroed input, and one whose opening has failed. */
SHOAL_MUST_CHECK enum shoal_err input_open(struct input *in, const char *path, struct errbuf *why);
void input_close(struct input *in);
SCOPE_VALUE(struct input, input_close);

/* Gives the bytes from the position on: at least `len`, unless the input ends before. They are
 * valid until the next call that may read. */
SHOAL_MUST_CHECK enum shoal_err input_peek(struct input *in, size_t len, struct slice *out,
                                           struct errbuf *why);
void input_skip(struct input *in, size_t len);
void input_rewind(struct input *in);
/* From now on it is not rewound. */
void input_stream(struct input *in);

/* Gives all bytes, which stay valid. A stream goes to a temporary file first. */
SHOAL_MUST_CHECK enum shoal_err input_load(struct input *in, struct slice *out, struct errbuf *why);
/* Replaces the bytes by their text in UTF-8, and warns if it has guessed. `encoding` may be NULL.
 */
SHOAL_MUST_CHECK enum shoal_err input_decode(struct input *in, const char *encoding,
                                             struct errbuf *why);

/* Opens a file without a name in $TMPDIR. */
SHOAL_MUST_CHECK enum shoal_err input_make_temporary(int *fd, struct errbuf *why);
/* Opens an input on all that a regular file has. The caller still closes `fd`. */
SHOAL_MUST_CHECK enum shoal_err input_map(struct input *in, int fd, struct errbuf *why);

#endif
