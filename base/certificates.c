#include "base/certificates.h"

#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

static bool is_given(const char *file)
{
    return file != NULL && file[0] != '\0';
}

const char *certificates_of_system(const char *root)
{
    static const char *const places[] = {
        "/etc/ssl/certs/ca-certificates.crt",                /* Debian, Ubuntu, Arch */
        "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", /* Fedora, RHEL */
        "/etc/pki/tls/certs/ca-bundle.crt",                  /* their older name for it */
        "/etc/ssl/ca-bundle.pem",                            /* SUSE */
        "/etc/ssl/cert.pem",                                 /* Alpine */
    };
    for (size_t i = 0; i < sizeof(places) / sizeof(places[0]); i++) {
        char path[PATH_MAX];
        (void)snprintf(path, sizeof(path), "%s%s", root, places[i]);
        if (access(path, R_OK) == 0) {
            return places[i];
        }
    }
    return NULL;
}

const char *certificates_file(const char *own)
{
    /* Hugging Face's client reads them in this order. */
    static const char *const names[] = { "REQUESTS_CA_BUNDLE", "CURL_CA_BUNDLE", "SSL_CERT_FILE" };
    const char *file = own;
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]) && !is_given(file); i++) {
        file = getenv(names[i]);
    }
    return is_given(file) ? file : certificates_of_system("");
}

enum shoal_err certificates_refuse(const char *own, enum shoal_err rc, struct errbuf *why)
{
    const char *file = certificates_file(own);
    if (file != NULL) {
        return err_set(why, rc, "no trusted certificates can be read from %s", file);
    }
    return err_set(why, rc,
                   "this system has no trusted certificates: install the package ca-certificates, "
                   "or name a file of them in SSL_CERT_FILE");
}
