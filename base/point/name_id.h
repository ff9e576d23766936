/* Name id: the point id that stands for a name of any form.
 *
 * It is the UUID of version 5 in the namespace of URLs (RFC 9562), so that programs can compute it:
 * uuid.uuid5(uuid.NAMESPACE_URL, name) in Python. Stored data has these ids, so they never change.
 *
 * Threads: pure functions. */
#ifndef SHOAL_BASE_POINT_NAME_ID_H
#define SHOAL_BASE_POINT_NAME_ID_H

#include "base/err.h"
#include "base/slice.h"

#include <stdint.h>

/* SHOAL_EUNSUPPORTED: the system's GnuTLS refuses SHA-1, or lacks memory. */
SHOAL_MUST_CHECK enum shoal_err name_id_make(struct slice name, uint8_t uuid[16]);

#endif
