/* Settings file: the user's settings for the server of the folders, in ~/.config/shoal/settings or
 * where SHOAL_SETTINGS says. XDG_CONFIG_HOME does not move it, since the host of an assistant drops
 * that variable. Its form is that of base/config.h. Each setting stands for a variable of the
 * environment, and that variable overrules it.
 *
 * Threads: any, but for settings_file_export. */
#ifndef SHOAL_CLIENT_CLI_SETTINGS_FILE_H
#define SHOAL_CLIENT_CLI_SETTINGS_FILE_H

#include "base/arena.h"
#include "base/config.h"

/* Each value of this setting is VARIABLE=KEY, for a provider's key-env=VARIABLE. */
#define SETTING_KEY "key"
#define SETTING_EMBEDDER_VARIABLE "SHOALD_DOCUMENT_EMBEDDER"
#define SETTINGS_BYTES_MAX (4U << 20)

struct user_setting {
    const char *name;
    const char *variable;
    bool is_secret;
};

/* All settings but SETTING_KEY. The list ends with a NULL name. */
extern const struct user_setting user_settings[];

/* SHOAL_ENOTFOUND: there is no home directory. */
SHOAL_MUST_CHECK enum shoal_err settings_file_path(char out[DISK_PATH_MAX], struct errbuf *why);
/* Gives settings without values, for config_free. */
SHOAL_MUST_CHECK enum shoal_err settings_file_new(struct config **out);
/* SHOAL_EINVAL: a setting has a word that it does not know. */
SHOAL_MUST_CHECK enum shoal_err settings_file_check(const struct config *c, struct errbuf *why);
/* Reads the file, which may be missing. Free *out also after a failure, whose message names the
 * line. */
SHOAL_MUST_CHECK enum shoal_err settings_file_load(struct config **out, struct errbuf *why);

/* Gives the environment with the variables that the file adds, as a list that ends with NULL. */
SHOAL_MUST_CHECK enum shoal_err settings_file_environment(struct arena *arena, char ***out,
                                                          struct errbuf *why);
/* Sets those of the file's variables in this process that begin with `prefix`. Call it before there
 * are threads. */
SHOAL_MUST_CHECK enum shoal_err settings_file_export(const char *prefix, struct errbuf *why);

/* Returns the value of a variable in such a list, or NULL. */
const char *settings_find(char *const *environment, struct slice name);
/* Takes the next variable that key-env= names off a list of providers, which may be NULL. */
bool settings_next_key(const char **providers, struct slice *variable);

#endif
