/* The options of shoald, with their defaults and their help. Private to options.c. */
#ifndef SHOAL_SERVER_PROCESS_OPTIONS_TABLE_H
#define SHOAL_SERVER_PROCESS_OPTIONS_TABLE_H

#include "base/config.h"

/* Returns the database's and the module's. */
const struct config_option *options_table(size_t *len);

#endif
