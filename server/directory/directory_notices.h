/* Notices: each process may post one short text, which gossip carries to all others. A notice tells
 * what is true of its process only while that runs, so it is not written down, and it expires soon
 * after its process was last heard.
 *
 * Threads: any. No call blocks. */
#ifndef SHOAL_SERVER_DIRECTORY_DIRECTORY_NOTICES_H
#define SHOAL_SERVER_DIRECTORY_DIRECTORY_NOTICES_H

#include "server/directory/vitals.h"

/* Bytes of a text, with its terminator. */
#define NOTICE_TEXT_MAX 1024
#define NOTICE_PROBLEMS_MAX 4096
#define NOTICES_MAX 256
#define NOTICE_LIFE_MS 20000u

struct notice {
    uint64_t from;     /* the number of the process's identity */
    uint64_t heard_ns; /* when the process itself last told it */
    char text[NOTICE_TEXT_MAX];
    char problems[NOTICE_PROBLEMS_MAX]; /* the shared ones (problems.h) as JSON; empty: unknown */
    struct vitals vitals;
};

/* Returns the `from` of this process's notice. */
uint64_t directory_own_number(const struct directory *d);
/* Replaces this process's notice, which is empty at first. The text is shorter than the maximum. */
void directory_post_notice(struct directory *d, struct slice text);
/* Copies the notices of the other processes. The caller frees *out with mem_free. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err directory_read_notices(struct directory *d, struct notice **out,
                                                       size_t *len);

#endif
