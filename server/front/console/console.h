/* The console in a browser: its files at /dashboard, and the way there from the root. The files
 * hold no data and need no key. The page calls the API like any other client.
 *
 * Threads: as server/front/http/call.h says. */
#ifndef SHOAL_SERVER_FRONT_CONSOLE_CONSOLE_H
#define SHOAL_SERVER_FRONT_CONSOLE_CONSOLE_H

#include "server/front/http/call.h"

/* Returns whether the request is that of a browser which is about to show a page. */
bool console_is_wanted(const struct rest_call *call);
/* Answers with a redirection to the console. */
SHOAL_MUST_CHECK enum shoal_err console_redirect(struct rest_call *call);

#endif
