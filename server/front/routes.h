/* The operations that speak a dialect over HTTP: those of Qdrant's and OpenAI's APIs. */
#ifndef SHOAL_SERVER_FRONT_ROUTES_H
#define SHOAL_SERVER_FRONT_ROUTES_H

#include "server/front/http/route.h"

extern const struct route rest_routes[];
extern const size_t rest_routes_len;

#endif
