/* The routes of the process itself, which belong to no API: /, /healthz, /livez, /readyz and
 * /metrics. */
#ifndef SHOAL_SERVER_FRONT_PROCESS_ROUTES_H
#define SHOAL_SERVER_FRONT_PROCESS_ROUTES_H

#include "server/front/http/route.h"

route_fn rest_get_root;
route_fn rest_get_health;
route_fn rest_get_ready;
route_fn rest_get_metrics;

#endif
