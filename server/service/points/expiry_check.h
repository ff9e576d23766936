/* What clients may write into the members that hide points (base/point/hidden_members.h).
 *
 * Threads: as call.h. */
#ifndef SHOAL_SERVER_SERVICE_POINTS_EXPIRY_CHECK_H
#define SHOAL_SERVER_SERVICE_POINTS_EXPIRY_CHECK_H

#include "server/service/call.h"

/* SHOAL_EVALIDATION: `_expires_at` is no time, or the op writes `_hides`. SHOAL_EUNAVAILABLE: some
 * process knows no expiry. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err expiry_check_op(struct call *call, const struct op *op);

#endif
