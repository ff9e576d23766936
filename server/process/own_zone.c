#include "server/process/own_zone.h"

#include "base/disk.h"

#include <gnutls/x509.h>
#include <string.h>

#define CERTIFICATE_BYTES_MAX (1u << 20)
#define ALT_NAME_MAX 512

struct own_zone {
    char name[ZONE_NAME_MAX + 1];
    bool is_certified;
};

static enum shoal_err take_alt_names(gnutls_x509_crt_t certificate, struct own_zone *out,
                                     struct errbuf *why)
{
    const size_t prefix_len = strlen(TRANSPORT_ZONE_URI);
    for (unsigned i = 0;; i++) {
        char uri[ALT_NAME_MAX] = "";
        size_t len = sizeof(uri) - 1;
        const int type = gnutls_x509_crt_get_subject_alt_name(certificate, i, uri, &len, NULL);
        if (type < 0 && type != GNUTLS_E_SHORT_MEMORY_BUFFER && type != GNUTLS_E_X509_UNKNOWN_SAN) {
            return SHOAL_OK;
        }
        if (type != GNUTLS_SAN_URI || strncmp(uri, TRANSPORT_ZONE_URI, prefix_len) != 0) {
            continue;
        }
        const struct slice name = slice_from_str(uri + prefix_len);
        if (out->is_certified) {
            return err_set(why, SHOAL_EINVAL, "it names several zones, and a process is in one");
        }
        if (zone_check_name(name, why) != SHOAL_OK) {
            return SHOAL_EINVAL;
        }
        (void)slice_put(out->name, sizeof(out->name), 0, name);
        out->is_certified = true;
    }
}

/* A file that is no certificate has no zone. Whoever loads it for TLS says what is wrong with it.
 */
static enum shoal_err read_certificate(const char *path, struct own_zone *out, struct errbuf *why)
{
    const struct disk *disk = disk_real();
    gnutls_x509_crt_t certificate = NULL;
    struct buf text;
    if (gnutls_x509_crt_init(&certificate) != 0) {
        return SHOAL_ENOMEM;
    }
    buf_init(&text, CERTIFICATE_BYTES_MAX);
    enum shoal_err rc = disk->read_whole(disk->arg, path, &text, why);
    const gnutls_datum_t pem = { .data = (unsigned char *)text.data, .size = (unsigned)text.len };
    if (rc == SHOAL_OK && gnutls_x509_crt_import(certificate, &pem, GNUTLS_X509_FMT_PEM) == 0) {
        rc = take_alt_names(certificate, out, why);
    }
    buf_release(&text);
    gnutls_x509_crt_deinit(certificate);
    return rc == SHOAL_EINVAL ? err_prefix(why, rc, "%s", path) : rc;
}

/* Without --tls-ca no other process sees the certificate, so it proves nothing. */
static enum shoal_err find(const struct options *o, struct own_zone *out, struct errbuf *why)
{
    *out = (struct own_zone){ .is_certified = false };
    TRY(o->tls_ca == NULL ? SHOAL_OK : read_certificate(o->tls_cert, out, why));
    if (o->zone == NULL) {
        return SHOAL_OK;
    }
    if (zone_check_name(slice_from_str(o->zone), why) != SHOAL_OK) {
        return err_prefix(why, SHOAL_EINVAL, "--zone");
    }
    if (out->is_certified && strcmp(out->name, o->zone) != 0) {
        return err_set(why, SHOAL_EINVAL, "--zone is %s, but the certificate %s is for the zone %s",
                       o->zone, o->tls_cert, out->name);
    }
    (void)slice_put(out->name, sizeof(out->name), 0, slice_from_str(o->zone));
    return SHOAL_OK;
}

enum shoal_err own_zone_set(const struct options *o, struct transport *t, struct errbuf *why)
{
    if (o->backup_zone != NULL &&
        zone_check_name(slice_from_str(o->backup_zone), why) != SHOAL_OK) {
        return err_prefix(why, SHOAL_EINVAL, "--backup-zone");
    }
    struct own_zone zone;
    TRY(find(o, &zone, why));
    memcpy(t->zone, zone.name, sizeof(t->zone));
    t->is_zone_certified = zone.is_certified;
    return SHOAL_OK;
}

enum shoal_err own_zone_check(const struct options *o, const struct transport *t,
                              struct errbuf *why)
{
    struct own_zone zone;
    TRY(find(o, &zone, why));
    if (strcmp(zone.name, t->zone) == 0 && zone.is_certified == t->is_zone_certified) {
        return SHOAL_OK;
    }
    return err_set(why, SHOAL_EINVAL,
                   "the new certificate differs from the last in its zone; restart the process");
}
