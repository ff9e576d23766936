/* Folder settings: what a command asks of the server of the folders, by the settings file
 * (settings_file.h) and by its environment, and how a running server differs from that.
 *
 * Whoever starts a server leaves a record of hashes: one for each setting, and one for each file
 * that the server reads only at its start.
 *
 * Threads: any, while the environment stays as it is. */
#ifndef SHOAL_CLIENT_CLI_FOLDER_SETTINGS_H
#define SHOAL_CLIENT_CLI_FOLDER_SETTINGS_H

#include "base/buf.h"

#include <stdbool.h>
#include <stdint.h>

struct folder_settings {
    struct arena arena;
    char **environment; /* the command's, with what the file adds */
    struct buf record;
};

enum setting_kind {
    SETTING_PROVIDER, /* says where texts go */
    SETTING_MODEL,    /* chooses local models */
    SETTING_TUNING,
    SETTING_KINDS_LEN
};

/* For each kind it has the name of one such variable, or an empty one. The names point into the
 * records. */
struct settings_difference {
    struct slice lacked[SETTING_KINDS_LEN];  /* The server lacks the command's value. */
    struct slice surplus[SETTING_KINDS_LEN]; /* Only the server has the variable. */
    bool is_outdated; /* Its program, its list of models or a file of settings has changed. */
};

/* `program` is the path of shoald. Release *out also after a failure. */
SHOAL_MUST_CHECK enum shoal_err folder_settings_load(const char *program,
                                                     struct folder_settings *out,
                                                     struct errbuf *why);
/* Accepts zeroed settings. */
void folder_settings_release(struct folder_settings *s);
/* Returns whether a file has changed since the server of this record was started. */
bool folder_settings_are_outdated(struct slice record);
/* `record` is that of a running server. The hub's variables count only while a model is missing. */
struct settings_difference folder_settings_compare(const struct folder_settings *s,
                                                   struct slice record);

/* Returns a hash of the command's own variables that may name providers, or 0 if there are none.
 * The providers of the settings file are named for all folders, and do not count. */
uint64_t folder_settings_providers(void);
/* Returns whether the environment or the settings file may name a provider or a converter. */
bool folder_settings_have_provider(void);
/* Returns whether the command's own variables have a setting, which may be a relative path. */
bool folder_settings_may_be_relative(void);
/* Returns the server's environment, for mem_free, or NULL. `own` ends with NULL, and is a part of
 * it. Without `s` it is that of a bare server, which gets none of the user's SHOALD_ variables. */
char **folder_settings_environment(const struct folder_settings *s, char *const *own);
/* Returns whether SHOALD_EXIT_AFTER is so short that the server ends with its last command. */
bool folder_settings_end_with_command(void);

#endif
