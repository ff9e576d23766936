/* Rest upload: a file in a form goes to disk while it comes in. */
#ifndef SHOAL_SERVER_FRONT_HTTP_UPLOAD_H
#define SHOAL_SERVER_FRONT_HTTP_UPLOAD_H

#include "server/front/http/http.h"
#include "server/snapshot/snapshots.h"

/* The form's field. */
#define REST_UPLOAD_FIELD "snapshot"

/* Sets req->sink. SHOAL_EINVAL (no form), SHOAL_EFULL (it cannot fit), SHOAL_ENOMEM, SHOAL_EIO. */
SHOAL_MUST_CHECK enum shoal_err rest_upload_begin(struct snapshots *s, struct http_request *req,
                                                  struct errbuf *why);
/* In the handler: the whole file's path, which is now the caller's to move or remove. SHOAL_EINVAL:
 * the form had no such field. */
SHOAL_MUST_CHECK enum shoal_err rest_upload_take(const struct http_request *req,
                                                 char path[DISK_PATH_MAX], struct errbuf *why);

#endif
