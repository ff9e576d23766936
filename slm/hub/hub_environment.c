#include "slm/hub/hub_environment.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

const char *hub_environment_get(const char *name)
{
    const char *value = getenv(name);
    return value == NULL || value[0] == '\0' ? NULL : value;
}

bool hub_environment_is_on(const char *name)
{
    const char *value = hub_environment_get(name);
    return value != NULL && (strcmp(value, "1") == 0 || strcasecmp(value, "true") == 0 ||
                             strcasecmp(value, "yes") == 0 || strcasecmp(value, "on") == 0);
}

/* The file that a login leaves. */
static void token_path(char *out, size_t out_len)
{
    const char *path = hub_environment_get("HF_TOKEN_PATH");
    const char *home = hub_environment_get("HF_HOME");
    const char *cache = hub_environment_get("XDG_CACHE_HOME");
    const char *user = hub_environment_get("HOME");
    if (path != NULL) {
        (void)snprintf(out, out_len, "%s", path);
    } else if (home != NULL) {
        (void)snprintf(out, out_len, "%s/token", home);
    } else if (cache != NULL) {
        (void)snprintf(out, out_len, "%s/huggingface/token", cache);
    } else {
        (void)snprintf(out, out_len, "%s/.cache/huggingface/token", user == NULL ? "" : user);
    }
}

void hub_environment_token(char out[HUB_TOKEN_MAX], char origin[DISK_PATH_MAX])
{
    const char *name = hub_environment_get("HF_TOKEN") != NULL ? "HF_TOKEN"
                                                               : "HUGGING_FACE_HUB_TOKEN";
    const char *token = hub_environment_get(name);
    (void)snprintf(origin, DISK_PATH_MAX, "%s", name);
    out[0] = '\0';
    if (token != NULL) {
        (void)snprintf(out, HUB_TOKEN_MAX, "%s", token);
    } else if (!hub_environment_is_on("HF_HUB_DISABLE_IMPLICIT_TOKEN")) {
        token_path(origin, DISK_PATH_MAX);
        FILE *file = fopen(origin, "re");
        if (file != NULL) {
            if (fgets(out, HUB_TOKEN_MAX, file) == NULL) {
                out[0] = '\0';
            }
            (void)fclose(file);
        }
    }
    out[strcspn(out, " \t\r\n")] = '\0';
}
