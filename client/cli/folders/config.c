/* shoal config: shows and changes the settings file (settings_file.h). A change keeps the other
 * lines as they are, so it also works on a file with a bad line. */
#include "client/cli/folders/config.h"

#include "base/encoding.h"
#include "base/scan.h"
#include "client/cli/core/command.h"
#include "client/cli/core/options.h"
#include "client/cli/folders/folder.h"
#include "client/cli/folders/settings_file.h"
#include "client/embedded_check.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#define HIDDEN "***"
#define VARIABLE_NAME_MAX 256

/* --- showing ---------------------------------------------------------------------------------- */

/* A provider may have a password in its URL, and keys in header fields and in its query. */
static void append_providers(struct buf *out, const char *text)
{
    while (*text != '\0') {
        const struct slice part = slice_make(text, strcspn(text, ", \t\r\n"));
        const char *login_end = memrchr(part.data, '@', part.len);
        const char *scheme_end = memmem(part.data, part.len, "://", strlen("://"));
        if (line_begins(part, "header=") || line_begins(part, "query=")) {
            (void)buf_printf(out, "%.*s=" HIDDEN, (int)strcspn(text, "="), text);
        } else if (login_end != NULL && scheme_end != NULL && scheme_end < login_end) {
            (void)buf_printf(out, "%.*s://" HIDDEN "%.*s", (int)(scheme_end - text), text,
                             (int)(text + part.len - login_end), login_end);
        } else {
            (void)buf_append_slice(out, part);
        }
        text += part.len;
        if (*text != '\0') {
            (void)buf_append_char(out, *text++);
        }
    }
}

/* `w` is NULL unless JSON is wanted. */
static void show_line(struct json_writer *w, const char *name, struct slice value)
{
    if (w != NULL && value.len > 0) {
        json_member_string(w, name, value);
    } else if (w == NULL) {
        printf(value.len > 0 ? "%s = " : "# %s is not set", name);
        cli_put_line(value);
        putchar('\n');
    }
}

static enum shoal_err show_all(const struct config *file, struct json_writer *w)
{
    SCOPED(buf_release) struct buf value = buf_make(SETTINGS_BYTES_MAX);
    for (const struct user_setting *s = user_settings; s->name != NULL; s++) {
        const char *text = config_is_set(file, s->name) ? config_string(file, s->name) : "";
        value.len = 0;
        if (strcmp(s->name, "provider") == 0) {
            append_providers(&value, text);
        } else {
            (void)buf_append_str(&value, s->is_secret && text[0] != '\0' ? HIDDEN : text);
        }
        show_line(w, s->name, buf_slice(&value));
    }
    value.len = 0;
    const struct slice keys = slice_from_str(config_string(file, SETTING_KEY));
    for (struct text_lines l = lines_of(keys); lines_next(&l);) {
        const size_t len = strcspn(l.line.data, "=\n"); /* A key without a name is hidden whole. */
        (void)buf_printf(&value, "%s%.*s=" HIDDEN, value.len > 0 ? " " : "",
                         len + 2 < l.line.len ? (int)len : 0, l.line.data);
    }
    if (value.len > 0) {
        show_line(w, SETTING_KEY, buf_slice(&value));
    }
    return value.failed;
}

static void tell_overrides(const struct config *file)
{
    (void)fflush(stdout);
    for (const struct user_setting *s = user_settings; s->name != NULL; s++) {
        const char *own = getenv(s->variable);
        if (own != NULL && !slice_is(slice_from_str(config_string(file, s->name)), own)) {
            cli_notef("%s overrules the setting %s here, but not for an assistant", s->variable,
                      s->name);
        }
    }
    if (getenv("SHOALD_CONFIG") != NULL) {
        cli_note("SHOALD_CONFIG takes the place of these settings here, but not for an assistant");
    }
}

static void put_settings(struct json_writer *w, const void *file)
{
    const enum shoal_err rc = show_all(file, w);
    w->out->failed = rc != SHOAL_OK ? rc : w->out->failed;
}

static int show(const struct cli *cli, const char *path)
{
    SCOPED(config_free) struct config *file = NULL;
    struct errbuf why = { 0 };
    CLI_TRY(cli_report(settings_file_load(&file, &why), &why));
    if (cli_wants_json(cli)) {
        CLI_TRY(cli_print_object(
            JSON_KVS(KV("file", path), KV_OBJECT("settings", KV_BY(NULL, put_settings, file)))));
    } else {
        printf("# %s\n", path);
        CLI_TRY(cli_report(show_all(file, NULL), NULL));
    }
    tell_overrides(file);
    return CLI_OK;
}

/* --- the file --------------------------------------------------------------------------------- */

struct settings_change {
    const char *name;
    struct buf before; /* the file's text */
    struct buf added;  /* whole lines */
};

static bool is_line_of(struct slice line, const char *name)
{
    return slice_is(line_trim(line_take(&line, '=')), name);
}

/* Returns the first value that begins so, or an empty one. */
static struct slice find_value(struct slice text, const char *name, const char *beginning)
{
    for (struct text_lines l = lines_of(text); lines_next(&l);) {
        struct slice value;
        (void)config_value(l.line, &value); /* A bad line can be removed too. */
        if (is_line_of(l.line, name) && line_begins(value, beginning)) {
            (void)line_take(&l.line, '=');
            return line_trim(l.line);
        }
    }
    return SLICE_LIT("");
}

static enum shoal_err add_line(struct settings_change *c, const char *name, const char *variable,
                               const char *value, struct errbuf *why)
{
    if (value[0] == '\0' || value[0] == '#' || strpbrk(value, "\t\r\n") != NULL ||
        strstr(value, " #") != NULL) {
        return err_set(why, SHOAL_EINVAL, "%s: give one line of text, with no # after a blank",
                       name);
    }
    const size_t begin = c->added.len;
    struct slice read;
    TRY(buf_printf(&c->added, "%s = %s%s\n", name, variable, value));
    if (!config_value(line_from(buf_slice(&c->added), begin), &read) ||
        read.len < strlen(variable) + line_trim(slice_from_str(value)).len) {
        return err_set(why, SHOAL_EINVAL, "%s: give the value without quotes around it", name);
    }
    return SHOAL_OK;
}

/* Keys come and go with their providers. */
static enum shoal_err write_change(const struct settings_change *c, const char *path,
                                   struct errbuf *why)
{
    const struct disk *disk = disk_real();
    bool is_added = false;
    SCOPED(buf_release) struct buf text = buf_make(SETTINGS_BYTES_MAX);
    for (struct text_lines l = lines_of(buf_slice(&c->before)); lines_next(&l);) {
        if (!is_line_of(l.line, c->name) &&
            !(strcmp(c->name, "provider") == 0 && is_line_of(l.line, SETTING_KEY))) {
            (void)buf_printf(&text, "%.*s\n", (int)l.line.len, l.line.data);
        } else if (!is_added) {
            (void)buf_append_slice(&text, buf_slice(&c->added));
            is_added = true;
        }
    }
    TRY(is_added ? text.failed : buf_append_slice(&text, buf_slice(&c->added)));
    return slice_equal(buf_slice(&text), buf_slice(&c->before))
               ? SHOAL_OK
               : disk->write_whole(disk->arg, path, text.data, text.len, why);
}

/* --- values ----------------------------------------------------------------------------------- */

/* An assistant does not get the variable, so its value is copied. */
static enum shoal_err add_key(struct settings_change *c, struct slice variable, struct errbuf *why)
{
    char name[VARIABLE_NAME_MAX];
    (void)snprintf(name, sizeof(name), "%.*s=", (int)variable.len, variable.data);
    const char *key = settings_find(environ, variable);
    const struct slice stored = find_value(buf_slice(&c->before), SETTING_KEY, name);
    if (find_value(buf_slice(&c->added), SETTING_KEY, name).len > 0) {
        return SHOAL_OK;
    }
    if (key != NULL) {
        cli_notef("the key in %.*s is copied into the file, which only you can read",
                  (int)variable.len, variable.data);
        return add_line(c, SETTING_KEY, name, key, why);
    }
    return stored.len > 0
               ? buf_printf(&c->added, SETTING_KEY " = %.*s\n", (int)stored.len, stored.data)
               : err_set(why, SHOAL_EINVAL,
                         "provider: export %.*s first, or give key-file=", (int)variable.len,
                         variable.data);
}

static enum shoal_err add_providers(struct settings_change *c, const char *providers,
                                    struct errbuf *why)
{
    for (const char *at = providers; (at = strstr(at, ",key-file=")) != NULL; at++) {
        if (at[strlen(",key-file=")] != '/') {
            return err_set(why, SHOAL_EINVAL, "provider: give key-file= an absolute path");
        }
    }
    TRY(embedded_check_specs(providers, why));
    TRY(add_line(c, c->name, "", providers, why));
    for (struct slice variable; settings_next_key(&providers, &variable);) {
        TRY(add_key(c, variable, why));
    }
    return SHOAL_OK;
}

/* An unknown embedder is only a warning, because it may be pulled later. Only a provider knows its
 * own models, and a file with a bad line may name a provider. */
static void warn_of_embedder(const char *name)
{
    SCOPED(arena_release) struct arena arena = arena_make(SETTINGS_BYTES_MAX);
    char **variables = NULL;
    if (settings_file_export("XDG_DATA_HOME", NULL) == SHOAL_OK &&
        settings_file_environment(&arena, &variables, NULL) == SHOAL_OK &&
        settings_find(variables, SLICE_LIT("SHOALD_PROVIDER")) == NULL &&
        getenv("SHOALD_CONFIG") == NULL &&
        embedded_check_embedder(settings_find(variables, SLICE_LIT("SHOALD_MODELS")), name, NULL) ==
            SHOAL_EINVAL) {
        cli_notef("`shoal model list` has no embedder \"%s\": new folders get no index until you "
                  "pull it, or set a provider that has it",
                  name);
    }
}

/* A server would not start with a value that fails here. */
static enum shoal_err check_value(const char *name, const char *value, struct errbuf *why)
{
    struct embedded_models_count count;
    SCOPED(config_free) struct config *file = NULL;
    char variable[DISK_PATH_MAX + VARIABLE_NAME_MAX];
    if (strcmp(name, "models") == 0) {
        return embedded_check_models(value, NULL, &count, why);
    }
    if (strcmp(name, "model") == 0) {
        TRY(settings_file_export("SHOALD_MODELS", why));
        return embedded_check_models(getenv("SHOALD_MODELS"), value, &count, why);
    }
    if (strcmp(name, "converter") == 0) {
        TRY_PREFIX(embedded_check_converter(value, why), why, "converter");
    }
    if (strcmp(name, "embedder") == 0) {
        warn_of_embedder(value);
    }
    (void)snprintf(variable, sizeof(variable), "--%s=%s", name, value);
    TRY(settings_file_new(&file));
    TRY(config_load_args(file, 2, (char *[]){ "", variable }, why));
    return settings_file_check(file, why);
}

static enum shoal_err add_value(struct settings_change *c, const char *value, struct errbuf *why)
{
    char path[DISK_PATH_MAX];
    if (strcmp(c->name, "provider") == 0) {
        return add_providers(c, value, why);
    }
    const bool is_path = value[0] != '\0' &&
                         (strcmp(c->name, "data-home") == 0 ||
                          (strcmp(c->name, "models") == 0 && strcmp(value, "off") != 0) ||
                          (strcmp(c->name, "model") == 0 && access(value, F_OK) == 0));
    if (is_path) {
        TRY(folder_resolve(value, path, why));
        value = path;
    }
    TRY(add_line(c, c->name, "", value, why));
    return check_value(c->name, value, why);
}

/* Without it an assistant would have other indexes and another process than this shell. */
static enum shoal_err add_data_home(struct settings_change *c, struct errbuf *why)
{
    const char *data = getenv("XDG_DATA_HOME");
    if (data == NULL || data[0] != '/' || strcmp(c->name, "data-home") == 0 ||
        find_value(buf_slice(&c->before), "data-home", "").len > 0) {
        return SHOAL_OK;
    }
    cli_note("data-home is set to XDG_DATA_HOME too, so that an assistant finds your indexes");
    return add_line(c, "data-home", "", data, why);
}

/* --- the command ------------------------------------------------------------------------------ */

static enum shoal_err refuse_name(const char *name, struct errbuf *why)
{
    char names[256] = "";
    for (const struct user_setting *s = user_settings; s->name != NULL; s++) {
        if (strcmp(s->name, name) == 0) {
            return SHOAL_OK;
        }
        const size_t at = strlen(names);
        (void)snprintf(names + at, sizeof(names) - at, "%s%s", at > 0 ? ", " : "", s->name);
    }
    return err_set(why, SHOAL_EINVAL, "there is no setting \"%s\", but %s", name, names);
}

/* Without a value the setting is removed, also a mistyped one that the file has. */
static enum shoal_err change_locked(struct settings_change *c, const char *path, const char *value,
                                    struct errbuf *why)
{
    const struct disk *disk = disk_real();
    TRY(access(path, F_OK) == 0 ? disk->read_whole(disk->arg, path, &c->before, why) : SHOAL_OK);
    TRY_PREFIX(encoding_decode_strictly(&c->before, NULL, why), why, "%s", path);
    if (value != NULL || find_value(buf_slice(&c->before), c->name, "").len == 0) {
        TRY(refuse_name(c->name, why));
    }
    if (value != NULL) {
        TRY(add_value(c, value, why));
        TRY(add_data_home(c, why));
    }
    return write_change(c, path, why);
}

/* The file may be a link into a repository of dotfiles. The lock is on its directory, since the
 * file is replaced. */
enum shoal_err cli_change_setting(const char *given_path, const char *name, const char *value,
                                  struct errbuf *why)
{
    const struct disk *disk = disk_real();
    char path[DISK_PATH_MAX];
    char dir[DISK_PATH_MAX + 1];
    TRY(folder_resolve(given_path, path, why));
    (void)snprintf(dir, sizeof(dir), "%.*s", (int)(strrchr(path, '/') + 1 - path), path);
    TRY(access(dir, F_OK) == 0 ? SHOAL_OK : disk->make_dir(disk->arg, dir, why));
    const int fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0) {
        return err_errno(why, errno, "%s", dir);
    }
    struct settings_change c = { name, buf_make(SETTINGS_BYTES_MAX), buf_make(SETTINGS_BYTES_MAX) };
    const enum shoal_err rc = flock(fd, LOCK_EX) == 0
                                  ? change_locked(&c, path, value, why)
                                  : err_errno(why, errno, "cannot lock %s", dir);
    buf_release(&c.added);
    buf_release(&c.before);
    (void)close(fd);
    return rc;
}

/* A server would go on embedding at a provider that is no longer named. */
static enum shoal_err stop_servers(const struct cli *cli, struct errbuf *why)
{
    struct folder_server servers[FOLDER_SERVERS_MAX];
    char dir[DISK_PATH_MAX];
    (void)!settings_file_export("XDG_DATA_HOME", NULL); /* show() has reported a bad line. */
    if (disk_data_path("folders", dir, NULL) != SHOAL_OK) {
        return SHOAL_OK;
    }
    enum shoal_err rc = SHOAL_OK;
    folder_servers_init(servers, dir, cli->clock);
    for (size_t i = 0; rc == SHOAL_OK && i < FOLDER_SERVERS_MAX; i++) {
        rc = folder_server_stop_outdated(&servers[i], why);
        folder_server_release(&servers[i]);
    }
    return rc;
}

static int run_config(struct cli *cli)
{
    SCOPED(buf_release) struct buf line = buf_make(SETTINGS_BYTES_MAX);
    char path[DISK_PATH_MAX];
    struct errbuf why = { 0 };
    const char *value = cli->words_len == 3 ? cli->words[2] : NULL;
    if (value != NULL && strcmp(value, "-") == 0) {
        value = cli_read_line(&line) && buf_cstr(&line) != NULL ? line.data : "";
    }
    CLI_TRY(cli_report(settings_file_path(path, &why), &why));
    if (cli->subject == NULL) {
        return show(cli, path);
    }
    CLI_TRY(cli_report(cli_change_setting(path, cli->subject, value, &why), &why));
    const int code = show(cli, path);
    CLI_TRY(cli_report(stop_servers(cli, &why), &why));
    return code;
}

static const struct cli_form forms[] = {
    { "config", "shows your settings, which all commands on folders share", .run = run_config },
    { "config set SETTING VALUE",
      "sets model, writer, provider, converter, threads, embedder, models, hf-token or "
      "data-home; the value - is read from standard input",
      .run = run_config },
    { "config unset SETTING", "resets a setting to its default", .run = run_config },
    { 0 },
};

const struct cli_command cli_config_command = {
    .name = "config",
    .forms = { forms },
    .usage = "config [set SETTING VALUE | unset SETTING]",
};
