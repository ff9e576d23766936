/* Log rescue: a log.mdb with damaged pages is written anew from what can be read of it. All groups
 * of the process share the file, and most need little of it: what their machines have applied is of
 * no use to them any more. So one lost page is the matter of the groups whose latest entries were
 * in it, and these say so when they are opened (rlog_load.c). */
#ifndef SHOAL_SHARD_LOG_RESCUE_H
#define SHOAL_SHARD_LOG_RESCUE_H

#include "base/err.h"

/* Nobody has the file open. The damaged one is kept under another name. SHOAL_ECORRUPT: there is
 * nothing to rescue, and the file is as it was; SHOAL_EUNSUPPORTED: its version is unknown, and it
 * is as it was too; SHOAL_EBUSY, SHOAL_EFULL, SHOAL_EIO, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err log_rescue(const char *path, struct errbuf *why);

#endif
