/* Call: an evaluation as one function of libshoal, for the Python package. The header is not
 * installed, and python/shoal/_evaluation.py repeats its structs.
 *
 * Threads: any. The callbacks run on the caller's. */
#ifndef SHOAL_CLIENT_EVAL_CALL_H
#define SHOAL_CLIENT_EVAL_CALL_H

#include "client/shoal.h"

struct shoal_eval_side {
    const char *name;     /* NULL for the second: nothing is compared */
    const char *settings; /* a JSON object with members of requests */
};

struct shoal_eval {
    const char *questions; /* the bytes of that file */
    size_t questions_len;
    const char *judgments; /* likewise, or NULL */
    size_t judgments_len;
    const char *measures; /* with commas between them; NULL: the questions decide */
    uint32_t cutoff;      /* 0: 10 */
    struct shoal_eval_side sides[2];
    /* Posts the body to /v1/collections/NAME/ROUTE. Returns the reply's "result" as JSON, with
     * the "warning" in it. That must last until the next call. NULL ends the run with
     * SHOAL_E_CANCELED. */
    const char *(*send)(size_t side, const char *route, const char *body);
    void (*progress)(size_t done, size_t total); /* may be NULL */
};

/* Gives the report as JSON and as text (report.h). If the files have bad lines, *text names them
 * instead. Free both by shoal_text_free, also after a failure. */
int shoal_eval(const struct shoal_eval *what, char **json, char **text, char *why);

#endif
