/* Errors of the HTTP API: which words an error becomes. service_status has its status.
 *
 * The form is {"status": {"error": "<kind>: <text>", "code": "<stable word>"}, "time": 0.0}.
 * Clients of the API look at the status and sometimes at the kind; `code` is base/err.h's word. Of
 * a sentence that they know word by word (ERR_ABOUT_SENTENCE), the place in the request
 * ("points[1].vector") is not a part, but stands beside it as `at`.
 *
 * Threads: pure functions. */
#ifndef SHOAL_SERVER_FRONT_HTTP_ERROR_H
#define SHOAL_SERVER_FRONT_HTTP_ERROR_H

#include "base/buf.h"
#include "base/err.h"

/* Appends the body. Without a text in `why`, the code's own is told. */
enum shoal_err rest_error_print(struct buf *out, enum shoal_err code, const struct errbuf *why,
                                double seconds);
/* Appends only the text with its kind, which speaks of JSON only if the request was that. */
void rest_error_text(struct buf *out, enum shoal_err code, const struct errbuf *why, bool is_json);
/* Appends the place in the request, if the error has one that its text leaves out. */
void rest_error_place(struct buf *out, const struct errbuf *why);
/* A quotation in an error may end within a character. This appends the text with U+FFFD in the
 * place of each byte that is not UTF-8, as JSON has it. */
void rest_error_append_utf8(struct buf *out, struct slice text);

#endif
