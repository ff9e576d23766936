#include "server/front/http/routes.h"

#include <string.h>

struct route rest_route_of(const struct operation *operation)
{
#define ROW(name, handle, form) { name, { handle, form, NULL } },
#define DIALECT_ROW(name, handle, form, handler) { name, { handle, form, &(handler) } },
    static const struct {
        const char *operation;
        struct route route;
    } rows[] = { REST_ROUTES(ROW) REST_DIALECTS(DIALECT_ROW) };
    struct route route = { rest_by_types, ROUTE_RESULT, NULL };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        if (strcmp(rows[i].operation, operation->name) == 0) {
            route = rows[i].route;
        }
    }
    route.handler = route.handler != NULL ? route.handler : operation->handler;
    return route;
}
