#include "server/front/http/routes.h"

#include <string.h>

struct route rest_route_of(const struct operation *operation)
{
#define ROW(name, handle, form) { name, { handle, form } },
    static const struct {
        const char *operation;
        struct route route;
    } rows[] = { REST_ROUTES(ROW) };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        if (strcmp(rows[i].operation, operation->name) == 0) {
            return rows[i].route;
        }
    }
    return (struct route){ rest_by_types, ROUTE_RESULT };
}
