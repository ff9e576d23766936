#include "client/cli/folder_settings.h"

#include "base/hash.h"
#include "base/mem.h"
#include "client/cli/cli.h"
#include "sync/files.h"

#include <inttypes.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define HASH_LEN 16

static bool begins(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

/* These say where a server is and who may reach it. They are meant for the user's own shoald. */
static bool is_fixed(const char *variable)
{
    static const char *const names[] = {
        "DATA=",         "ROLES=",   "NAME=",      "HTTP=",    "NNG=",  "ADVERTISE=", "JOIN=",
        "SOURCE_ROOTS=", "API_KEY=", "READ_ONLY_", "CLUSTER_", "OIDC_", "TLS_"
    };
    for (size_t i = 0; begins(variable, "SHOALD_") && i < sizeof(names) / sizeof(names[0]); i++) {
        if (begins(variable + strlen("SHOALD_"), names[i])) {
            return true;
        }
    }
    return false;
}

static bool is_provider_key(const char *variable)
{
    const size_t len = strcspn(variable, "=");
    const char *at = getenv("SHOALD_PROVIDER");
    while (at != NULL && (at = strstr(at, "key-env=")) != NULL) {
        at += strlen("key-env=");
        if (strcspn(at, ", ") == len && strncmp(at, variable, len) == 0) {
            return true;
        }
    }
    return false;
}

static bool is_setting(const char *variable)
{
    return (begins(variable, "SHOALD_") && !is_fixed(variable)) || is_provider_key(variable) ||
           begins(variable, "SHOAL_EXTRACT=") || begins(variable, "HF_HUB_OFFLINE=") ||
           begins(variable, "HF_ENDPOINT=") || begins(variable, "HF_TOKEN=");
}

/* A relative path means another file in another directory, and a file of options may be edited. */
static uint64_t hash_setting(const char *variable, size_t name_len)
{
    char path[PATH_MAX];
    struct stat st;
    const bool is_config = begins(variable, "SHOALD_CONFIG=");
    const char *value = variable + name_len + (variable[name_len] == '=');
    uint64_t seed = hash64(variable, name_len);
    if ((is_config || begins(variable, "SHOALD_MODEL")) && realpath(value, path) != NULL) {
        value = path;
        seed += is_config && stat(path, &st) == 0 ? (uint64_t)files_changed_ns(&st) : 0;
    }
    return hash64_seeded(value, strlen(value), seed);
}

void folder_settings_print(char out[FOLDER_SETTINGS_MAX])
{
    char names[FOLDER_SETTINGS_MAX - HASH_LEN] = "";
    uint64_t sum = 0;
    for (char **e = environ; *e != NULL; e++) {
        if (is_setting(*e)) {
            const size_t len = strcspn(*e, "=");
            const size_t at = strlen(names);
            sum += hash_setting(*e, len);
            (void)snprintf(names + at, sizeof(names) - at, " %.*s", (int)len, *e);
        }
    }
    (void)snprintf(out, FOLDER_SETTINGS_MAX, "%0*" PRIx64 "%s", HASH_LEN, sum, names);
}

uint64_t folder_settings_providers(void)
{
    uint64_t sum = 0;
    for (char **e = environ; *e != NULL; e++) {
        if (begins(*e, "SHOALD_PROVIDER=") || begins(*e, "SHOALD_CONFIG=")) {
            sum += hash_setting(*e, strcspn(*e, "="));
        }
    }
    return sum;
}

static size_t count(char *const *list)
{
    size_t len = 0;
    while (list[len] != NULL) {
        len++;
    }
    return len;
}

char **folder_settings_environment(char *const *own, bool is_bare)
{
    size_t len = count(own);
    char **list = mem_calloc(len + count(environ) + 1, sizeof(*list));
    if (list == NULL) {
        return NULL;
    }
    memcpy(list, own, len * sizeof(*list));
    for (char **e = environ; *e != NULL; e++) {
        if (is_fixed(*e) && !is_bare) {
            cli_notef("%.*s does not apply to folders", (int)strcspn(*e, "="), *e);
        } else if (!is_bare || !begins(*e, "SHOALD_")) {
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
