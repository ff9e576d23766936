/* Session: reads many files of one owner, as extract_file() does.
 *
 * Starting a process costs several times as much as reading a small text. So one process of the
 * sandbox reads all such texts, one after the other. A text that took it over could see and change
 * those that follow, as in a parser worker (parser/pool.h), which gets the same texts next. Every
 * other file has a process of its own, and so has a text on which the shared one fails.
 *
 * Threads: one at a time. */
#ifndef SHOAL_EXTRACT_SESSION_H
#define SHOAL_EXTRACT_SESSION_H

#include "extract/child.h"

/* It starts zeroed. */
struct extract_session {
    bool stops_at_scan; /* A file that needs OCR is not read to its end, which is no error. */
    bool has_stopped;   /* is set when that happens */
    struct extract_child child;
};

typedef enum shoal_err extract_take_fn(void *arg, const struct extract_part *part,
                                       struct errbuf *why);

/* As extract_file(). `s` may be NULL. */
SHOAL_MUST_CHECK enum shoal_err extract_session_file(struct extract_session *s,
                                                     const struct extract_source *source,
                                                     const struct clock *clock,
                                                     uint64_t deadline_ns, extract_take_fn *take,
                                                     void *arg, struct errbuf *why);
/* Ends the process. The session can be used again. */
void extract_session_release(struct extract_session *s);

#endif
