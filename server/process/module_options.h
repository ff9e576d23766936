/* The options of shoald for models, sources and stored objects. Both builds have these rows, so
 * that one configuration file serves them. Only the RAG half reads the values, by name. */
#ifndef SHOAL_SERVER_PROCESS_MODULE_OPTIONS_H
#define SHOAL_SERVER_PROCESS_MODULE_OPTIONS_H

#include "server/module.h"

/* The bounds of --model-slots and --model-draft. rag/process/rag_options.c holds them to slm/. */
#define MODULE_SLOTS_MAX 64
#define MODULE_DRAFT_MAX 31

/* Rows of struct config_option. */
extern const struct module_rows module_options[];
/* The keys that switch a feature on unless they are "off", ended by NULL. The others only tune. */
extern const char *const module_switches[];

#endif
