/* The options of shoald, with their defaults and their help. Private to options.c. */
#ifndef SHOAL_SERVER_PROCESS_OPTIONS_TABLE_H
#define SHOAL_SERVER_PROCESS_OPTIONS_TABLE_H

#include "base/config.h"

extern const struct config_option options_table[];
extern const size_t options_table_len;

#endif
