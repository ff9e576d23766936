/* The shorthand in which rows of operations (server/service/operation.h) are written. */
#ifndef SHOAL_SERVER_FRONT_OPERATION_ROWS_H
#define SHOAL_SERVER_FRONT_OPERATION_ROWS_H

#include "server/front/http/routes.h"
#include "server/front/qdrant/schemas.h"
#include "server/module.h"

#define READS OPERATION_READS
#define SEARCHES (OPERATION_READS | OPERATION_COMPARES)
#define INLINE OPERATION_INLINE
#define SLOW OPERATION_SLOW
#define WAITS OPERATION_WAITS
#define FREE OPERATION_FREE
#define LISTS OPERATION_LISTS
#define UPLOAD OPERATION_UPLOAD
#define LETS_SLEEP OPERATION_LETS_SLEEP
#define CLUSTER OPERATION_CLUSTER
#define REPEATABLE OPERATION_REPEATABLE
#define GENERATES OPERATION_GENERATES
#define RIGHTS OPERATION_RIGHTS
#define PRESERVES OPERATION_PRESERVES
#define DELEGATES OPERATION_DELEGATES

#define DESCRIBED(...) .described = (&(const struct handler){ __VA_ARGS__ })

#endif
