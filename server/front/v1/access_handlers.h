/* The handlers of the routes of tenants and their keys. */
#ifndef SHOAL_SERVER_FRONT_V1_ACCESS_HANDLERS_H
#define SHOAL_SERVER_FRONT_V1_ACCESS_HANDLERS_H

#include "server/front/http/route.h"

/* limits.c */
route_fn rest_check_limits;
route_fn rest_settle_limits;
route_fn rest_list_limits;
route_fn rest_list_limits_of_tenant;

#endif
