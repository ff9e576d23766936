/* Encoding: the bytes of a text to UTF-8. Documents, ignore files, settings and questions all come
 * through here.
 *
 * The first of these names the encoding: a byte order mark; being valid UTF-8, which no other text
 * is by chance; a declaration; the user; uchardet. Nothing corrects uchardet's guess, so a caller
 * reports it.
 *
 * Threads: any. */
#ifndef SHOAL_BASE_ENCODING_H
#define SHOAL_BASE_ENCODING_H

#include "base/buf.h"
#include "base/err.h"
#include "base/slice.h"

#define ENCODING_LABEL_BYTES_MAX 31

/* Each is a label such as "latin1", "Shift_JIS" or "cp850", and may be empty. */
struct encoding_labels {
    /* By a media type, and by the text itself. Programs declare UTF-8 and ASCII by default, so
     * these two are passed over where the bytes contradict them. So is an unknown label. */
    struct slice declared[2];
    struct slice given; /* by the user, in the place of a guess; it has passed encoding_check() */
};

enum encoding_origin { ENCODING_EVIDENT, ENCODING_GIVEN, ENCODING_GUESSED };

struct decoded_text {
    struct slice text; /* without a byte order mark; its lines end with a newline */
    enum encoding_origin origin;
    char label[ENCODING_LABEL_BYTES_MAX + 1]; /* in lower case; empty if it is evident */
    size_t replaced; /* places that were not in the encoding, and are U+FFFD now */
};

/* `labels` may be NULL. The text lies in `bytes` where these are UTF-8 already, else in `room`,
 * which must be empty. SHOAL_EUNSUPPORTED: the bytes are no text. SHOAL_EPARSE: the encoding is not
 * known, or more than a hundredth of them are not in it. SHOAL_ETOOBIG, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err encoding_decode(struct slice bytes,
                                                const struct encoding_labels *labels,
                                                struct buf *room, struct decoded_text *out,
                                                struct errbuf *why);

/* Replaces the bytes of a file that tells Shoal what to do by their text. Nothing in such a file
 * may be lost, so one damaged character is SHOAL_EPARSE. `is_guess` may be NULL. */
SHOAL_MUST_CHECK enum shoal_err encoding_decode_strictly(struct buf *bytes, bool *is_guess,
                                                         struct errbuf *why);

/* Returns how many bytes at the beginning are ASCII. */
size_t encoding_ascii_len(struct slice bytes);

/* SHOAL_EINVAL: no encoding has this label. NULL passes. */
SHOAL_MUST_CHECK enum shoal_err encoding_check(const char *label, struct errbuf *why);

/* Appends bytes of an encoding that is known for certain: its label, or "cp" and the number of a
 * code page of Windows. What is wrong in them becomes U+FFFD. False when no encoding has this
 * label. */
bool encoding_append(struct slice bytes, struct slice label, struct buf *out);

#endif
