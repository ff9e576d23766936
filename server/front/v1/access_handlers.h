/* The handlers of the routes of tenants and their keys. */
#ifndef SHOAL_SERVER_FRONT_V1_ACCESS_HANDLERS_H
#define SHOAL_SERVER_FRONT_V1_ACCESS_HANDLERS_H

#include "server/front/http/route.h"

/* tenants.c */
route_fn rest_list_tenants;
route_fn rest_get_tenant;
route_fn rest_create_tenant;
route_fn rest_change_tenant;
route_fn rest_delete_tenant;

/* tenant_keys.c */
route_fn rest_create_key;
route_fn rest_rotate_key;
route_fn rest_revoke_key;

/* limits.c */
route_fn rest_check_limits;
route_fn rest_settle_limits;
route_fn rest_list_limits;
route_fn rest_list_limits_of_tenant;

#endif
