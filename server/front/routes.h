/* The table of all routes, of every API. */
#ifndef SHOAL_SERVER_FRONT_ROUTES_H
#define SHOAL_SERVER_FRONT_ROUTES_H

#include "server/front/http/route.h"

extern const struct route rest_routes[];
extern const size_t rest_routes_len;

#endif
