/* What is told of tenants and their keys: all but what proves a key. */
#ifndef SHOAL_SERVER_FRONT_V1_SHOW_H
#define SHOAL_SERVER_FRONT_V1_SHOW_H

#include "server/catalog/catalog_tenants.h"
#include "server/front/http/call.h"

void access_put_tenant(struct json_writer *w, const struct catalog_tenant *t);
/* Members of the object that is open. */
void access_put_key(struct json_writer *w, const struct access_key *k);
/* Refuses what limit_rules_parse does. Empty or absent: none. *out lives as long as the call. */
SHOAL_MUST_CHECK enum shoal_err access_take_limits(struct rest_call *call, struct slice text,
                                                   const char **out);

#endif
