/* The handlers of the routes of backups. */
#ifndef SHOAL_SERVER_FRONT_V1_BACKUPS_HANDLERS_H
#define SHOAL_SERVER_FRONT_V1_BACKUPS_HANDLERS_H

#include "server/front/http/route.h"

route_fn rest_list_backups;
route_fn rest_create_backup;
route_fn rest_restore_backup;
route_fn rest_delete_backup;

#endif
