/* Parser pool: parses HTML, Markdown and plain text and cuts it into chunks, in the sandbox.
 *
 * Starting a process costs as much as parsing dozens of small documents. So a worker, a process of
 * shoal-extract, takes many texts in one exchange and then waits for the next. A text may take over
 * the worker that parses it, which would then see and could change all later texts. Therefore a
 * worker serves one owner for all its life, and all that it answers is validated (batch.h).
 *
 * If a worker dies or answers nonsense, its texts are tried again. Only a text that a new worker
 * fails on by itself is refused.
 *
 * Threads: any. Each call has a worker to itself, and blocks. */
#ifndef SHOAL_EXTRACT_PARSER_POOL_H
#define SHOAL_EXTRACT_PARSER_POOL_H

#include "base/thread.h"
#include "extract/child.h"
#include "extract/parser/batch.h"

/* When more workers wait, the one that has waited longest is ended. */
#define PARSER_IDLE_MAX 32

struct parser_worker {
    struct extract_child child;
    char *owner;
};

struct parser_pool {
    struct mutex mutex;                         /* guards all below */
    struct parser_worker idle[PARSER_IDLE_MAX]; /* the one that was used last comes last */
    size_t idle_len;
};

struct parser_request {
    const char *owner; /* equal only for callers that may see each other's texts */
    const struct clock *clock;
    uint64_t deadline_ns;
    struct arena *arena; /* takes the results */
};

/* Starts no process. */
void parser_pool_init(struct parser_pool *pool);
/* Ends the workers. No call may be under way. */
void parser_pool_release(struct parser_pool *pool);

/* Gives an idle worker of one owner, if there is any, to another. Whoever has sent texts as the
 * first must be entitled to send some as the second. It never blocks. */
void parser_pool_pass_on(struct parser_pool *pool, const char *from, const char *to);

/* Fills in the result of each job, with the error of a text that cannot be parsed. An error is
 * returned only if it is no text's fault: SHOAL_EUNAVAILABLE (shoal-extract is missing or does not
 * run), SHOAL_ETIMEOUT, SHOAL_ENOMEM, SHOAL_EBUSY and SHOAL_EIO. */
SHOAL_MUST_CHECK enum shoal_err parser_pool_parse(struct parser_pool *pool,
                                                  const struct parser_request *request,
                                                  struct parser_job *jobs, size_t len,
                                                  struct errbuf *why);

#endif
