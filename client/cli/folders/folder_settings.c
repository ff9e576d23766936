#include "client/cli/folders/folder_settings.h"

#include "base/hash.h"
#include "base/mem.h"
#include "base/scope.h"
#include "client/cli/core/cli.h"
#include "client/cli/folders/settings_file.h"
#include "client/embedded_check.h"
#include "slm/hub/store.h"
#include "sync/files.h"

#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define HASH_LEN 16
/* An entry of a record is a letter, a hash, the name of a variable or a path, and a NUL. */
#define ENTRY_PROVIDER 'p'
#define ENTRY_MODEL 'm'
#define ENTRY_TUNING 't'
#define ENTRY_HUB 'h'
#define ENTRY_FILE 'f'
#define ENTRY_NAME_AT (1 + HASH_LEN)

/* --- variables -------------------------------------------------------------------------------- */

/* These say where a server is and who may reach it. They are meant for the user's own shoald. */
static bool is_fixed(const char *variable)
{
    static const char *const names[] = {
        "DATA=",         "ROLES=",   "NAME=",      "HTTP=",    "NNG=",  "ADVERTISE=", "JOIN=",
        "SOURCE_ROOTS=", "API_KEY=", "READ_ONLY_", "CLUSTER_", "OIDC_", "TLS_"
    };
    for (size_t i = 0;
         slice_begins(slice_from_str(variable), "SHOALD_") && i < sizeof(names) / sizeof(names[0]);
         i++) {
        if (slice_begins(slice_from_str(variable + strlen("SHOALD_")), names[i])) {
            return true;
        }
    }
    return false;
}

static bool is_provider_key(char *const *environment, const char *variable)
{
    const char *providers = settings_find(environment, SLICE_LIT("SHOALD_PROVIDER"));
    for (struct slice name; settings_next_key(&providers, &name);) {
        if (slice_equal(name, slice_make(variable, strcspn(variable, "=")))) {
            return true;
        }
    }
    return false;
}

static bool may_name_providers(const char *variable)
{
    return slice_begins(slice_from_str(variable), "SHOALD_PROVIDER=") ||
           slice_begins(slice_from_str(variable), "SHOALD_CONVERTER=") ||
           slice_begins(slice_from_str(variable), "SHOALD_CONFIG=");
}

/* Returns the letter of the variable's entry, or NUL if it is no setting. */
static char letter_of(char *const *environment, const char *variable)
{
    if (may_name_providers(variable) || is_provider_key(environment, variable)) {
        return ENTRY_PROVIDER;
    }
    if (slice_begins(slice_from_str(variable), "SHOALD_MODEL=") ||
        slice_begins(slice_from_str(variable), "SHOALD_MODELS=") ||
        slice_begins(slice_from_str(variable), "SHOALD_MODEL_KEYS=") ||
        slice_begins(slice_from_str(variable), "SHOALD_DOCUMENT_EMBEDDER=")) {
        return ENTRY_MODEL;
    }
    if (slice_begins(slice_from_str(variable), "HF_HUB_OFFLINE=") ||
        slice_begins(slice_from_str(variable), "HF_ENDPOINT=") ||
        slice_begins(slice_from_str(variable), "HF_TOKEN=")) {
        return ENTRY_HUB;
    }
    return (slice_begins(slice_from_str(variable), "SHOALD_") && !is_fixed(variable)) ||
                   slice_begins(slice_from_str(variable), "SHOAL_EXTRACT=")
               ? ENTRY_TUNING
               : '\0';
}

/* A relative path means another file in another directory, and a file of options may be edited. */
static uint64_t hash_setting(const char *variable, size_t name_len)
{
    char path[PATH_MAX];
    struct stat st;
    const bool is_config = slice_begins(slice_from_str(variable), "SHOALD_CONFIG=");
    const char *value = variable + name_len + (variable[name_len] == '=');
    uint64_t seed = hash64(variable, name_len);
    if ((is_config || slice_begins(slice_from_str(variable), "SHOALD_MODEL")) &&
        realpath(value, path) != NULL) {
        value = path;
        seed += is_config && stat(path, &st) == 0 ? (uint64_t)files_changed_ns(&st) : 0;
    }
    return hash64_seeded(value, strlen(value), seed);
}

uint64_t folder_settings_providers(void)
{
    uint64_t sum = 0;
    for (char **e = environ; *e != NULL; e++) {
        if (may_name_providers(*e)) {
            sum += hash_setting(*e, strcspn(*e, "="));
        }
    }
    return sum;
}

bool folder_settings_have_provider(void)
{
    SCOPED(arena_release) struct arena arena = arena_make(SETTINGS_BYTES_MAX);
    char **e = NULL;
    if (settings_file_environment(&arena, &e, NULL) != SHOAL_OK) {
        return true; /* The start of the server tells what is wrong with the file. */
    }
    while (*e != NULL && !may_name_providers(*e)) {
        e++;
    }
    return *e != NULL;
}

bool folder_settings_may_be_relative(void)
{
    char **e = environ;
    while (*e != NULL && letter_of(environ, *e) == '\0') {
        e++;
    }
    return *e != NULL;
}

static size_t count(char *const *list)
{
    size_t len = 0;
    while (list[len] != NULL) {
        len++;
    }
    return len;
}

char **folder_settings_environment(const struct folder_settings *s, char *const *own)
{
    const bool is_bare = s == NULL;
    char **environment = is_bare ? environ : s->environment;
    size_t len = count(own);
    char **list = mem_calloc(len + count(environment) + 1, sizeof(*list));
    if (list == NULL) {
        return NULL;
    }
    memcpy(list, own, len * sizeof(*list));
    for (char **e = environment; *e != NULL; e++) {
        if (is_fixed(*e) && !is_bare) {
            cli_notef("%.*s does not apply to folders", (int)strcspn(*e, "="), *e);
        } else if (!is_bare || !slice_begins(slice_from_str(*e), "SHOALD_")) {
            list[len++] = *e;
        }
    }
    return list;
}

bool folder_settings_end_with_command(void)
{
    const char *time = getenv("SHOALD_EXIT_AFTER");
    return time != NULL && strcmp(time, "1ms") == 0;
}

/* --- the record ------------------------------------------------------------------------------- */

/* Returns 0 for a missing file. */
static uint64_t hash_file(const char *path)
{
    struct stat st;
    if (stat(path, &st) != 0) {
        return 0;
    }
    const uint64_t facts[] = { st.st_ino, (uint64_t)st.st_size, (uint64_t)st.st_mtim.tv_sec,
                               (uint64_t)st.st_mtim.tv_nsec };
    return hash64(facts, sizeof(facts));
}

static void add_entry(struct buf *record, char letter, uint64_t hash, struct slice name)
{
    (void)buf_printf(record, "%c%0*" PRIx64 "%.*s", letter, HASH_LEN, hash, (int)name.len,
                     name.data);
    (void)buf_append_char(record, '\0');
}

/* Other commands look at the file from their own directories. Links are kept, since one may be
 * pointed elsewhere. */
static void add_file(struct buf *record, const char *path, const char *rest)
{
    char cwd[PATH_MAX] = "";
    char whole[3 * PATH_MAX];
    if (path[0] == '/' || getcwd(cwd, sizeof(cwd)) != NULL) {
        (void)snprintf(whole, sizeof(whole), "%s/%s%s", cwd, path + (path[0] == '/'), rest);
        add_entry(record, ENTRY_FILE, hash_file(whole), slice_from_str(whole));
    }
}

/* A running worker follows the user's own list, to which it also adds. But a server that has found
 * no model at all has no worker. */
static void add_model_lists(struct folder_settings *s, const char *program)
{
    static const char *const beside[] = { "/../models/" STORE_LIST_NAME,
                                          "/../share/shoal/models/" STORE_LIST_NAME };
    const char *dir = settings_find(s->environment, SLICE_LIT("SHOALD_MODELS"));
    char own[DISK_PATH_MAX] = "";
    char real[PATH_MAX];
    const bool has_own = store_own_dir(own, NULL) == SHOAL_OK;
    if (dir != NULL && strcmp(dir, "off") != 0 && hash_file(dir) != hash_file(own)) {
        add_file(&s->record, dir, "/" STORE_LIST_NAME);
    }
    if (dir != NULL || realpath(program, real) == NULL) {
        return;
    }
    *strrchr(real, '/') = '\0';
    for (size_t i = 0; i < sizeof(beside) / sizeof(beside[0]); i++) {
        add_file(&s->record, real, beside[i]);
    }
    struct embedded_models_count models;
    const char *model = settings_find(s->environment, SLICE_LIT("SHOALD_MODEL"));
    if (has_own && embedded_check_models(NULL, model, &models, NULL) == SHOAL_OK &&
        models.listed == 0) {
        add_file(&s->record, own, "/" STORE_LIST_NAME);
    }
}

/* The settings file is looked at before it is read, so that no change is missed. */
enum shoal_err folder_settings_load(const char *program, struct folder_settings *out,
                                    struct errbuf *why)
{
    char path[DISK_PATH_MAX];
    arena_init(&out->arena, SETTINGS_BYTES_MAX);
    buf_init(&out->record, SETTINGS_BYTES_MAX);
    if (settings_file_path(path, NULL) == SHOAL_OK) {
        add_file(&out->record, path, "");
    }
    TRY(settings_file_environment(&out->arena, &out->environment, why));
    add_file(&out->record, program, "");
    add_model_lists(out, program);
    for (char **e = out->environment; *e != NULL; e++) {
        const char letter = letter_of(out->environment, *e);
        const size_t len = strcspn(*e, "=");
        if (letter != '\0') {
            add_entry(&out->record, letter, hash_setting(*e, len), slice_make(*e, len));
        }
        if (slice_begins(slice_from_str(*e), "SHOALD_CONFIG=")) {
            add_file(&out->record, *e + len + 1, "");
        }
    }
    return out->record.failed;
}

void folder_settings_release(struct folder_settings *s)
{
    arena_release(&s->arena);
    buf_release(&s->record);
}

/* Takes the next entry off a record. Returns NULL at its end. */
static const char *next_entry(struct slice *record)
{
    const char *entry = record->data;
    const size_t len = record->len == 0 ? 0 : strnlen(entry, record->len);
    if (len == record->len || len < ENTRY_NAME_AT) {
        return NULL;
    }
    *record = slice_make(entry + len + 1, record->len - len - 1);
    return entry;
}

/* Returns whether the record has an entry that is equal from this byte on. */
static bool has_entry(struct slice record, const char *entry, size_t from)
{
    const char *other = next_entry(&record);
    while (other != NULL && strcmp(other + from, entry + from) != 0) {
        other = next_entry(&record);
    }
    return other != NULL;
}

static bool may_download(const struct folder_settings *s)
{
    struct embedded_models_count models;
    return embedded_check_models(settings_find(s->environment, SLICE_LIT("SHOALD_MODELS")),
                                 settings_find(s->environment, SLICE_LIT("SHOALD_MODEL")), &models,
                                 NULL) != SHOAL_OK ||
           models.missing > 0;
}

static void name_entry(const struct folder_settings *s, const char *entry,
                       struct slice names[SETTING_KINDS_LEN])
{
    const struct slice name = slice_from_str(entry + ENTRY_NAME_AT);
    if (entry[0] == ENTRY_PROVIDER || entry[0] == ENTRY_MODEL) {
        names[entry[0] == ENTRY_MODEL ? SETTING_MODEL : SETTING_PROVIDER] = name;
    } else if (entry[0] != ENTRY_HUB || may_download(s)) {
        names[SETTING_TUNING] = name;
    }
}

bool folder_settings_are_outdated(struct slice record)
{
    for (const char *entry; (entry = next_entry(&record)) != NULL;) {
        if (entry[0] == ENTRY_FILE) {
            char now[HASH_LEN + 1];
            (void)snprintf(now, sizeof(now), "%0*" PRIx64, HASH_LEN,
                           hash_file(entry + ENTRY_NAME_AT));
            if (!slice_begins(slice_from_str(entry + 1), now)) {
                return true;
            }
        }
    }
    return false;
}

struct settings_difference folder_settings_compare(const struct folder_settings *s,
                                                   struct slice record)
{
    struct settings_difference d = { .is_outdated = folder_settings_are_outdated(record) };
    struct slice ours = buf_slice(&s->record);
    for (const char *entry; (entry = next_entry(&ours)) != NULL;) {
        if (entry[0] != ENTRY_FILE && !has_entry(record, entry, 1)) {
            name_entry(s, entry, d.lacked);
        }
    }
    for (const char *entry; (entry = next_entry(&record)) != NULL;) {
        if (entry[0] != ENTRY_FILE && !has_entry(buf_slice(&s->record), entry, ENTRY_NAME_AT)) {
            name_entry(s, entry, d.surplus);
        }
    }
    return d;
}
