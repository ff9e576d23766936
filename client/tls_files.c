#include "client/tls_files.h"

#include "base/mem.h"

#include <string.h>

enum shoal_err tls_files_take(const char *address, struct tls_files *out, struct errbuf *why)
{
    *out = (struct tls_files){ .text = mem_strdup(address) };
    if (out->text == NULL) {
        return SHOAL_ENOMEM;
    }
    char *next = out->text;
    out->address = strsep(&next, "?");
    while (next != NULL) {
        char *file = strsep(&next, "&");
        const char *name = strsep(&file, "=");
        const char **to = strcmp(name, "ca") == 0     ? &out->ca
                          : strcmp(name, "cert") == 0 ? &out->cert
                          : strcmp(name, "key") == 0  ? &out->key
                                                      : NULL;
        if (to == NULL || file == NULL || file[0] == '\0') {
            const enum shoal_err rc = err_set(
                why, SHOAL_EINVAL, "\"%s\": an address may end in ?ca=FILE&cert=FILE&key=FILE",
                name);
            tls_files_release(out);
            return rc;
        }
        *to = file;
    }
    return SHOAL_OK;
}

void tls_files_release(struct tls_files *files)
{
    mem_free(files->text);
    *files = (struct tls_files){ .text = NULL };
}
