/* The parameters of /openapi.json: the parts of a path, query arguments and header fields.
 *
 * Threads: pure functions. */
#ifndef SHOAL_SERVER_FRONT_V1_OPENAPI_PARAMETERS_H
#define SHOAL_SERVER_FRONT_V1_OPENAPI_PARAMETERS_H

#include "base/json/json_schema.h"
#include "server/service/operation.h"

#define OPENAPI_PATH_MAX 160

/* Prints the operation's path with whole words in its braces: "/collections/{collection}". */
void openapi_print_path(const struct operation *operation, char out[OPENAPI_PATH_MAX]);
/* Writes the array of the operation's parameters. Those outside its path are references. */
void openapi_put_parameters(struct json_writer *w, const struct operation *operation,
                            const struct json_type *query, struct json_components *components);
/* Writes what they refer to, as members of the components' "parameters". */
void openapi_put_parameter_components(struct json_writer *w, struct json_components *components);

#endif
