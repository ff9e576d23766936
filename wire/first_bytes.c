#include "wire/first_bytes.h"

#define PREFACE "PRI "
#define PREFACE_LEN 4u
#define RECORD_HEADER_LEN 5u
#define RECORD_HANDSHAKE 22
#define HANDSHAKE_CLIENT_HELLO 1u
#define EXTENSION_ALPN 16u

/* Takes `len` bytes off the front, or all that are left. */
static struct slice take(struct slice *from, size_t len)
{
    const struct slice taken = slice_make(from->data, len < from->len ? len : from->len);
    if (taken.len > 0) {
        *from = slice_make(from->data + taken.len, from->len - taken.len);
    }
    return taken;
}

static size_t take_number(struct slice *from, size_t len)
{
    const struct slice digits = take(from, len);
    size_t number = 0;
    for (size_t i = 0; i < digits.len; i++) {
        number = number << 8 | (unsigned char)digits.data[i];
    }
    return number;
}

/* Takes a vector of TLS, whose length stands before it in `length_len` bytes. */
static struct slice take_vector(struct slice *from, size_t length_len)
{
    const size_t len = take_number(from, length_len);
    return take(from, len);
}

static bool lists_h2(struct slice extension)
{
    struct slice names = take_vector(&extension, 2);
    while (names.len > 0) {
        if (slice_is(take_vector(&names, 1), "h2")) {
            return true;
        }
    }
    return false;
}

/* The layout is that of RFC 8446, section 4.1.2. */
static bool offers_h2(struct slice first)
{
    (void)take(&first, 3); /* the record's type and version */
    struct slice record = take_vector(&first, 2);
    if (take_number(&record, 1) != HANDSHAKE_CLIENT_HELLO) {
        return false;
    }
    struct slice hello = take_vector(&record, 3);
    (void)take(&hello, 2 + 32);   /* the version and the random bytes */
    (void)take_vector(&hello, 1); /* the session's id */
    (void)take_vector(&hello, 2); /* the cipher suites */
    (void)take_vector(&hello, 1); /* the methods of compression */
    struct slice extensions = take_vector(&hello, 2);
    while (extensions.len > 0) {
        const size_t type = take_number(&extensions, 2);
        const struct slice extension = take_vector(&extensions, 2);
        if (type == EXTENSION_ALPN) {
            return lists_h2(extension);
        }
    }
    return false;
}

size_t first_bytes_needed(struct slice first)
{
    if (first.len == 0 || first.data[0] != RECORD_HANDSHAKE) {
        return first.len > 0 && first.data[0] == PREFACE[0] ? PREFACE_LEN : 1;
    }
    if (first.len < RECORD_HEADER_LEN) {
        return RECORD_HEADER_LEN;
    }
    (void)take(&first, 3);
    const size_t len = RECORD_HEADER_LEN + take_number(&first, 2);
    return len < FIRST_BYTES_MAX ? len : FIRST_BYTES_MAX;
}

enum first_bytes first_bytes_judge(struct slice first)
{
    if (first.len > 0 && first.data[0] == RECORD_HANDSHAKE) {
        return offers_h2(first) ? FIRST_BYTES_HTTP2_TLS : FIRST_BYTES_OTHER;
    }
    return slice_is(take(&first, PREFACE_LEN), PREFACE) ? FIRST_BYTES_HTTP2 : FIRST_BYTES_OTHER;
}
