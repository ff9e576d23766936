/* TLS under the transport over NNG, by the Mbed TLS that is in it.
 *
 * The files are read whole and kept; each dialer and listener makes NNG's own form of them when it
 * connects next. A dialer's has the name that the certificate of the other side must carry.
 *
 * It is TLS 1.2 alone: for 1.3 this Mbed TLS keeps its keys in a table of the process that has no
 * lock, and NNG takes a session ticket for the end of the connection. */
#include "base/disk.h"
#include "base/mem.h"
#include "base/thread.h"
#include "wire/transport_nng.h"

#include <assert.h>
#include <nng/supplemental/tls/tls.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define FILE_BYTES_MAX (1u << 20)

struct nng_tls {
    struct mutex mutex;
    /* guarded by mutex: texts, terminated */
    struct buf cert, key, ca;
    uint64_t version; /* 1.., grows with each reading */
};

/* --- the files ------------------------------------------------------------------------------ */

static enum shoal_err read_text(const char *path, struct buf *out, struct errbuf *why)
{
    const struct disk *disk = disk_real();
    buf_init(out, FILE_BYTES_MAX);
    const enum shoal_err rc = disk->read_whole(disk->arg, path, out, why);
    return rc == SHOAL_OK ? buf_append(out, "", 1) : rc;
}

static void release_texts(struct nng_tls *tls)
{
    buf_release(&tls->cert);
    buf_release(&tls->key);
    buf_release(&tls->ca);
}

/* Makes NNG's form of the files; nng_tls_config_free. `host`: of a dialer; NULL: of a listener. */
static int make_config(const struct nng_tls *tls, const char *host, nng_tls_config **out)
{
    nng_tls_config *config = NULL;
    int rv = nng_tls_config_alloc(&config,
                                  host == NULL ? NNG_TLS_MODE_SERVER : NNG_TLS_MODE_CLIENT);
    if (rv != 0) {
        return rv;
    }
    rv = nng_tls_config_version(config, NNG_TLS_1_2, NNG_TLS_1_2);
    if (rv != 0) {
        goto fail;
    }
    rv = nng_tls_config_auth_mode(config, NNG_TLS_AUTH_MODE_REQUIRED);
    if (rv != 0) {
        goto fail;
    }
    rv = nng_tls_config_own_cert(config, tls->cert.data, tls->key.data, NULL);
    if (rv != 0) {
        goto fail;
    }
    rv = nng_tls_config_ca_chain(config, tls->ca.data, NULL);
    if (rv != 0) {
        goto fail;
    }
    rv = host == NULL ? 0 : nng_tls_config_server_name(config, host);
    if (rv != 0) {
        goto fail;
    }
    *out = config;
    return 0;
fail:
    nng_tls_config_free(config);
    return rv;
}

static enum shoal_err read_files(const struct transport_tls *files, struct nng_tls *out,
                                 struct errbuf *why)
{
    enum shoal_err rc = read_text(files->cert, &out->cert, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = read_text(files->key, &out->key, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = read_text(files->ca, &out->ca, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    nng_tls_config *config = NULL;
    if (make_config(out, NULL, &config) != 0) {
        return err_set(why, SHOAL_EINVAL,
                       "%s, %s and %s are not a certificate, its key without a password, and a CA, "
                       "all in PEM; keys are RSA or ECDSA, since the NNG port knows no Ed25519",
                       files->cert, files->key, files->ca);
    }
    nng_tls_config_free(config);
    return SHOAL_OK;
}

enum shoal_err transport_nng_set_tls(struct transport *t, const struct transport_tls *files,
                                     struct errbuf *why)
{
    struct nng_transport *nng = (struct nng_transport *)t;
    struct nng_tls fresh = { .version = 1 };
    assert(files->cert != NULL && files->key != NULL && files->ca != NULL);
    const enum shoal_err rc = read_files(files, &fresh, why);
    if (rc != SHOAL_OK) {
        release_texts(&fresh);
        return rc;
    }
    if (nng->tls == NULL) {
        struct nng_tls *tls = mem_calloc(1, sizeof(*tls));
        if (tls == NULL) {
            release_texts(&fresh);
            return SHOAL_ENOMEM;
        }
        mutex_init(&tls->mutex);
        nng->tls = tls;
    }
    struct nng_tls *tls = nng->tls;
    mutex_lock(&tls->mutex);
    const struct nng_tls old = { .cert = tls->cert, .key = tls->key, .ca = tls->ca };
    tls->cert = fresh.cert;
    tls->key = fresh.key;
    tls->ca = fresh.ca;
    tls->version++;
    mutex_unlock(&tls->mutex);
    fresh = old;
    release_texts(&fresh);
    return SHOAL_OK;
}

void transport_nng__tls_free(struct nng_tls *tls)
{
    if (tls != NULL) {
        release_texts(tls);
        mutex_release(&tls->mutex);
        mem_free(tls);
    }
}

/* --- streams -------------------------------------------------------------------------------- */

/* *out stays NULL when the stream has these files already, or needs none. */
static int renew(const struct nng_transport *t, const char *host, uint64_t *version,
                 nng_tls_config **out)
{
    int rv = 0;
    struct nng_tls *tls = t->tls;
    if (tls == NULL) {
        return 0;
    }
    mutex_lock(&tls->mutex);
    if (*version != tls->version) {
        rv = make_config(tls, host, out);
        *version = rv == 0 ? tls->version : *version;
    }
    mutex_unlock(&tls->mutex);
    return rv;
}

int transport_nng__secure_dialer(const struct nng_transport *t, nng_stream_dialer *dialer,
                                 const char *url, uint64_t *version)
{
    nng_url *parts = NULL;
    nng_tls_config *config = NULL;
    if (!transport_nng__has_scheme(url, "tls+tcp://")) {
        return 0;
    }
    int rv = nng_url_parse(&parts, url);
    if (rv != 0) {
        return rv;
    }
    rv = renew(t, parts->u_hostname, version, &config);
    nng_url_free(parts);
    if (config != NULL) {
        rv = nng_stream_dialer_set_ptr(dialer, NNG_OPT_TLS_CONFIG, config);
        nng_tls_config_free(config); /* the dialer holds it */
    }
    return rv;
}

int transport_nng__secure_listener(const struct nng_transport *t, nng_stream_listener *listener,
                                   uint64_t *version)
{
    nng_tls_config *config = NULL;
    int rv = renew(t, NULL, version, &config);
    if (config != NULL) {
        rv = nng_stream_listener_set_ptr(listener, NNG_OPT_TLS_CONFIG, config);
        nng_tls_config_free(config); /* the listener holds it */
    }
    return rv;
}

bool transport_nng__certified_zone(nng_stream *stream, char zone[ZONE_NAME_MAX + 1])
{
    const size_t prefix_len = strlen(TRANSPORT_ZONE_URI);
    void *option = NULL;
    size_t found = 0;
    zone[0] = '\0';
    if (nng_stream_get_ptr(stream, NNG_OPT_TLS_PEER_ALT_NAMES, &option) != 0 || option == NULL) {
        return false;
    }
    char **names = option;
    for (size_t i = 0; names[i] != NULL; i++) {
        if (strncmp(names[i], TRANSPORT_ZONE_URI, prefix_len) == 0) {
            const struct slice name = slice_from_str(names[i] + prefix_len);
            const bool counts = ++found == 1 && zone_is_name(name);
            (void)slice_put(zone, ZONE_NAME_MAX + 1, 0, counts ? name : SLICE_LIT(""));
        }
        free(names[i]); /* style: NNG has allocated the names with malloc */
    }
    free(option); /* style: and the list */
    return found > 0;
}

/* --- sockets that were accepted elsewhere ----------------------------------------------------- */

/* NNG has a listener for such sockets, but its API puts TLS only over its own listener of TCP. So
 * that one is replaced before it has listened. This needs a private constructor, which a static
 * library has, and the beginning of a private struct (supplemental/tls/tls_common.c). */
_Static_assert(NNG_MAJOR_VERSION == 1 && NNG_MINOR_VERSION == 12,
               "compare struct nng_tls_listener with the tls_listener of this NNG");
struct nng_tls_listener {
    void (*ops[6])(void);
    nng_stream_listener *below;
};
int nni_sfd_listener_alloc(nng_stream_listener **out, const nng_url *url);

int transport_nng__socket_listener(const char *url, nng_stream_listener **out)
{
    nng_stream_listener *sockets = NULL;
    int rv = nng_stream_listener_alloc(out, url);
    if (rv == 0) {
        rv = nni_sfd_listener_alloc(&sockets, NULL);
    }
    if (rv != 0) {
        return rv;
    }
    struct nng_tls_listener *tls = (void *)*out;
    nng_stream_listener_free(tls->below);
    tls->below = sockets;
    return 0;
}

/* The accept is begun first, because NNG 1.12 mixes up sockets that wait in the listener. */
int transport_nng__secure_socket(nng_stream_listener *listener, int fd, nng_stream **out)
{
    nng_aio *accept = NULL;
    int rv = nng_aio_alloc(&accept, NULL, NULL);
    if (rv != 0) {
        (void)close(fd);
        return rv;
    }
    nng_stream_listener_accept(listener, accept);
    if (!nng_aio_busy(accept) ||
        nng_stream_listener_set_int(listener, NNG_OPT_SOCKET_FD, fd) != 0) {
        (void)close(fd);
        nng_aio_cancel(accept);
    }
    nng_aio_wait(accept);
    rv = nng_aio_result(accept);
    *out = rv == 0 ? nng_aio_get_output(accept, 0) : NULL;
    nng_aio_free(accept);
    return rv;
}
