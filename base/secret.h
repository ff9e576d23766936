/* Secret: compares keys, sums and signatures so that the time tells nothing of how much was right.
 *
 * Threads: a pure function. */
#ifndef SHOAL_BASE_SECRET_H
#define SHOAL_BASE_SECRET_H

#include "base/slice.h"

/* Looks at every byte of the secret, whatever is given. An empty secret matches nothing. */
static inline bool secret_matches(struct slice secret, struct slice given)
{
    if (given.len == 0) {
        return false;
    }
    unsigned different = given.len != secret.len;
    for (size_t i = 0; i < secret.len; i++) {
        different |= (unsigned char)(secret.data[i] ^ given.data[i < given.len ? i : 0]);
    }
    return different == 0;
}

#endif
