/* Transport over NNG's request/reply protocol. Only the files transport_nng*.c and tcp_*.c
 * know NNG. */
#include "wire/transport_nng.h"

#include "base/mem.h"
#include "wire/tcp_dialer.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* What NNG's own threads run is short (the header of a message, our callbacks), and each hand-over
 * wakes a thread: with more of them more are woken, to find that another was faster. NNG takes no
 * fewer than two; those that are lent come on top. */
#define NNG_TASK_THREADS 2
/* A name is looked up once for each dial. With two threads, one slow lookup holds up no other. */
#define NNG_RESOLVER_THREADS 2

/* --- seam ----------------------------------------------------------------------------------- */

enum shoal_err transport_nng__err(int rv)
{
    switch (rv) {
    case 0: return SHOAL_OK;
    case NNG_ENOMEM: return SHOAL_ENOMEM;
    case NNG_ETIMEDOUT: return SHOAL_ETIMEOUT;
    case NNG_ECLOSED:
    case NNG_ECANCELED: return SHOAL_ECANCELED;
    case NNG_EMSGSIZE: return SHOAL_ETOOBIG;
    case NNG_EADDRINUSE: return SHOAL_EEXISTS;
    case NNG_EADDRINVAL:
    case NNG_EINVAL:
    case NNG_ENOTSUP: return SHOAL_EINVAL;
    case NNG_EPERM: return SHOAL_EDENIED;
    default: return SHOAL_EUNAVAILABLE;
    }
}

enum shoal_err transport_nng__failed(int rv, struct errbuf *why)
{
    return err_set(why, transport_nng__err(rv), "%s",
                   rv == NNG_EADDRINUSE
                       ? "in use by another process; stop it, or choose another address"
                       : nng_strerror(rv));
}

/* SCHEME://HOST:PORT and no more. */
static bool has_port(const char *url)
{
    nng_url *parts = NULL;
    const bool has = nng_url_parse(&parts, url) == 0 && parts->u_port[0] != '\0' &&
                     parts->u_requri[0] == '\0';
    nng_url_free(parts); /* NULL is fine */
    return has;
}

bool transport_nng__has_scheme(const char *url, const char *scheme)
{
    return strncmp(url, scheme, strlen(scheme)) == 0;
}

enum shoal_err transport_nng__take_url(const struct nng_transport *t, const char *url,
                                       char out[TRANSPORT_NNG_URL_MAX], struct errbuf *why)
{
    const bool tls = transport_nng__has_scheme(url, "tls+tcp://");
    const bool tcp = tls || transport_nng__has_scheme(url, "tcp://");
    if (tcp ? !has_port(url) : !transport_nng__has_scheme(url, "ipc://")) {
        return err_set(why, SHOAL_EINVAL, "not a URL of the form tcp://HOST:PORT or ipc://PATH");
    }
    if (tls && t->tls == NULL) {
        return err_set(why, SHOAL_EINVAL, "%s needs a certificate, its key and a CA", url);
    }
    const char *prefix = tcp && !tls && t->tls != NULL ? "tls+" : "";
    const int len = snprintf(out, TRANSPORT_NNG_URL_MAX, "%s%s", prefix, url);
    if (len < 0 || len >= (int)TRANSPORT_NNG_URL_MAX) {
        return err_set(why, SHOAL_EINVAL, "the URL is longer than %u bytes",
                       TRANSPORT_NNG_URL_MAX - 1);
    }
    return SHOAL_OK;
}

/* --- transport ------------------------------------------------------------------------------ */

static void nng_transport_free(struct transport *t)
{
    tcp_dialer_free(((struct nng_transport *)t)->dialer);
    transport_nng__tls_free(((struct nng_transport *)t)->tls);
    peer_trust_release(&((struct nng_transport *)t)->trust);
    mem_free(t);
}

static const struct transport_ops nng_ops = {
    .name = "nng",
    .listen = transport_nng__listen,
    .listener_url = transport_nng__listener_url,
    .listener_free = transport_nng__listener_free,
    .dial = transport_nng__dial,
    .peer_close = transport_nng__peer_close,
    .peer_free = transport_nng__peer_free,
    .call = transport_nng__call,
    .answer = transport_nng__answer,
    .reply_bytes = transport_nng__reply_bytes,
    .reply_free = transport_nng__reply_free,
    .free = nng_transport_free,
};

bool transport_nng_set_secrets(struct transport *t, const struct peer_secrets *secrets)
{
    return peer_trust_set(&((struct nng_transport *)t)->trust, secrets);
}

void transport_nng_use_socket(struct transport *t, const struct activation_socket *lent)
{
    ((struct nng_transport *)t)->activated = lent;
}

void transport_nng_share_ports(struct transport *transport, transport_on_http2 *on_http2, void *arg)
{
    struct nng_transport *t = (struct nng_transport *)transport;
    t->on_http2 = on_http2;
    t->http2_arg = arg;
}

enum shoal_err transport_nng_new(unsigned lent, const struct clock *clock, struct transport **out,
                                 struct errbuf *why)
{
    assert(clock != NULL);
    *out = NULL;
    nng_init_set_parameter(NNG_INIT_NUM_TASK_THREADS, NNG_TASK_THREADS + lent);
    nng_init_set_parameter(NNG_INIT_MAX_TASK_THREADS, NNG_TASK_THREADS + lent);
    nng_init_set_parameter(NNG_INIT_NUM_RESOLVER_THREADS, NNG_RESOLVER_THREADS);
    struct nng_transport *t = mem_calloc(1, sizeof(*t));
    struct tcp_dialer *dialer = t == NULL ? NULL : tcp_dialer_new(NNG_TASK_THREADS + lent, clock);
    if (dialer == NULL) {
        mem_free(t);
        return err_set(why, SHOAL_ENOMEM, "no memory for a transport");
    }
    *t = (struct nng_transport){ .base = { .ops = &nng_ops, .lent = lent },
                                 .clock = clock,
                                 .dialer = dialer };
    peer_trust_init(&t->trust, &t->base, clock);
    *out = &t->base;
    return SHOAL_OK;
}
