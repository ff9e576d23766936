#include "client/cli/folders/settings_file.h"

#include "base/scan.h"
#include "client/cli/core/options.h"
#include "client/cli/folders/migrate/earlier_settings.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define KEY_ENV ",key-env="
#define VARIABLE_NAME_MAX 256

const struct user_setting user_settings[] = {
    { "model", "SHOALD_MODEL", false },           { "writer", "SHOALD_WRITER", false },
    { "provider", "SHOALD_PROVIDER", false },     { "converter", "SHOALD_CONVERTER", false },
    { "threads", "SHOALD_MODEL_THREADS", false }, { "embedder", SETTING_EMBEDDER_VARIABLE, false },
    { "models", "SHOALD_MODELS", false },         { "hf-token", "HF_TOKEN", true },
    { "data-home", "XDG_DATA_HOME", false },      { NULL, NULL, false },
};

static const struct config_option options[] = {
    { .key = "model", .kind = CONFIG_STRING },
    { .key = "writer", .kind = CONFIG_STRING },
    { .key = "provider", .kind = CONFIG_STRING, .repeats = true },
    { .key = "converter", .kind = CONFIG_STRING, .repeats = true, .in_lines = true },
    { .key = "threads", .kind = CONFIG_U64, .max = 256 },
    { .key = "embedder", .kind = CONFIG_STRING },
    { .key = "models", .kind = CONFIG_STRING },
    { .key = "hf-token", .kind = CONFIG_STRING },
    { .key = "data-home", .kind = CONFIG_STRING },
    { .key = SETTING_KEY, .kind = CONFIG_STRING, .repeats = true, .in_lines = true },
};

enum shoal_err settings_file_path(char out[DISK_PATH_MAX], struct errbuf *why)
{
    const char *given = getenv("SHOAL_SETTINGS");
    const char *home = getenv("HOME");
    int len = DISK_PATH_MAX;
    if (given != NULL && given[0] != '\0') {
        len = snprintf(out, DISK_PATH_MAX, "%s", given);
    } else if (home != NULL && home[0] == '/') {
        len = snprintf(out, DISK_PATH_MAX, "%s/.config/shoal/settings", home);
    }
    return len < DISK_PATH_MAX
               ? SHOAL_OK
               : err_set(why, SHOAL_ENOTFOUND, "there is no place for settings: set HOME");
}

enum shoal_err settings_file_new(struct config **out)
{
    return config_new(options, sizeof(options) / sizeof(options[0]), "", out);
}

enum shoal_err settings_file_check(const struct config *c, struct errbuf *why)
{
    const struct slice mode = slice_from_str(config_string(c, "writer"));
    return mode.len == 0 || slice_is(mode, "off") || slice_is(mode, "on")
               ? SHOAL_OK
               : err_set(why, SHOAL_EINVAL, "the setting writer must be on or off");
}

static bool has_secrets(const struct config *c)
{
    const char *providers = config_string(c, "provider");
    return config_is_set(c, SETTING_KEY) || config_is_set(c, "hf-token") ||
           (providers != NULL && (strchr(providers, '@') != NULL || strstr(providers, ",header=")));
}

/* A home directory that cannot be entered, as under another user's HOME, has no settings. */
enum shoal_err settings_file_load(struct config **out, struct errbuf *why)
{
    char path[DISK_PATH_MAX];
    enum shoal_err rc = settings_file_new(out);
    if (rc != SHOAL_OK || settings_file_path(path, NULL) != SHOAL_OK || access(path, F_OK) != 0) {
        return rc;
    }
    rc = earlier_settings_load(*out, path, why);
    if (has_secrets(*out)) {
        disk_restrict(path);
    }
    return rc == SHOAL_OK ? settings_file_check(*out, why) : rc;
}

const char *settings_find(char *const *environment, struct slice name)
{
    for (char *const *e = environment; *e != NULL; e++) {
        if (slice_equal(name, slice_make(*e, strcspn(*e, "="))) && (*e)[name.len] == '=') {
            return *e + name.len + 1;
        }
    }
    return NULL;
}

bool settings_next_key(const char **providers, struct slice *variable)
{
    const char *at = *providers == NULL ? NULL : strstr(*providers, KEY_ENV);
    if (at == NULL) {
        return false;
    }
    at += strlen(KEY_ENV);
    *variable = slice_make(at, strcspn(at, ", \t\r\n"));
    *providers = at + variable->len;
    return true;
}

/* `end` is the list's free end. No shell has replaced the "~" of a path that was typed into the
 * file. */
static bool add(struct arena *arena, char **list, char ***end, struct slice name,
                struct slice value)
{
    if (value.len == 0 || settings_find(list, name) != NULL) {
        return true;
    }
    const char *home = getenv("HOME");
    const bool is_in_home = home != NULL && line_begins(value, "~/");
    home = is_in_home ? home : "";
    value = line_from(value, is_in_home);
    const size_t size = name.len + strlen(home) + value.len + sizeof("=");
    char *variable = arena_alloc(arena, size);
    if (variable == NULL) {
        return false;
    }
    (void)snprintf(variable, size, "%.*s=%s%.*s", (int)name.len, name.data, home, (int)value.len,
                   value.data);
    *(*end)++ = variable;
    return true;
}

static enum shoal_err merge(const struct config *file, struct arena *arena, char ***out)
{
    const struct slice keys = slice_from_str(config_string(file, SETTING_KEY));
    size_t len = 0;
    while (environ[len] != NULL) {
        len++;
    }
    const size_t added_max = (sizeof(options) / sizeof(options[0])) + lines_count_ends(keys);
    char **list = *out = (char **)arena_array(arena, len + added_max + 1, sizeof(*list));
    if (list == NULL) {
        return SHOAL_ENOMEM;
    }
    memcpy((void *)list, (const void *)environ, len * sizeof(*list));
    char **end = list + len;
    bool ok = true;
    for (const struct user_setting *s = user_settings; ok && s->name != NULL; s++) {
        /* A variable would overrule the file of options that the user has named instead. */
        if (getenv("SHOALD_CONFIG") == NULL ||
            !line_begins(slice_from_str(s->variable), "SHOALD_")) {
            ok = add(arena, list, &end, slice_from_str(s->variable),
                     slice_from_str(config_string(file, s->name)));
        }
    }
    for (struct text_lines l = lines_of(keys); ok && lines_next(&l);) {
        const struct slice name = slice_make(l.line.data, strcspn(l.line.data, "=\n"));
        ok = add(arena, list, &end, name, line_from(l.line, name.len + 1));
    }
    return ok ? SHOAL_OK : SHOAL_ENOMEM;
}

enum shoal_err settings_file_environment(struct arena *arena, char ***out, struct errbuf *why)
{
    SCOPED(config_free) struct config *file = NULL;
    TRY(settings_file_load(&file, why));
    return merge(file, arena, out);
}

enum shoal_err settings_file_export(const char *prefix, struct errbuf *why)
{
    SCOPED(arena_release) struct arena arena = arena_make(SETTINGS_BYTES_MAX);
    char **list = NULL;
    TRY(settings_file_environment(&arena, &list, why));
    for (char **e = list; *e != NULL; e++) {
        char name[VARIABLE_NAME_MAX];
        const size_t len = (size_t)snprintf(name, sizeof(name), "%.*s", (int)strcspn(*e, "="), *e);
        const bool is_wanted = len > 0 && len < sizeof(name) && (*e)[len] == '=' &&
                               strncmp(name, prefix, strlen(prefix)) == 0;
        if (is_wanted && setenv(name, *e + len + 1, 0) != 0) {
            return err_errno(why, errno, "%s", name);
        }
    }
    return SHOAL_OK;
}
