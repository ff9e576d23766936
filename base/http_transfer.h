/* HTTP transfer: one request to another server, with its reply. This is Shoal's only client of HTTP
 * and HTTPS, so proxies, certificates, redirects and Retry-After work alike for all who ask.
 *
 *     struct http_transfer t = { .url = url, .timeout_ms = 10000, .reply = &body };
 *     if (http_transfer_run(&t) != HTTP_REPLIED) {
 *         return err_set(why, SHOAL_EUNAVAILABLE, "%s: %s", url, t.reason);
 *     }
 *
 * Proxies are those of the environment, and authorities those of base/certificates.h. The code is
 * in the library shoal_http, so that only the programs that call it link libcurl.
 *
 * Threads: a transfer belongs to one thread, which also runs its callbacks. A pool may be shared.
 */
#ifndef SHOAL_BASE_HTTP_TRANSFER_H
#define SHOAL_BASE_HTTP_TRANSFER_H

#include "base/buf.h"
#include "base/rand.h"
#include "base/slice.h"
#include "base/thread.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <strings.h>

#define HTTP_POOL_MAX 16
#define HTTP_LOCATION_MAX 2048
#define HTTP_DETAIL_MAX 256

/* Keeps connections open between transfers. Its members are private. */
struct http_pool {
    struct mutex mutex;
    void *idle[HTTP_POOL_MAX];
    size_t idle_len;
    size_t idle_max;
};

/* `idle_max` is at most HTTP_POOL_MAX. Further transfers at the same time connect anew. */
void http_pool_init(struct http_pool *pool, size_t idle_max);
void http_pool_release(struct http_pool *pool);

/* How a transfer has ended. */
enum http_outcome {
    HTTP_REPLIED, /* A whole reply has come, with any status. */
    HTTP_NO_MEMORY,
    HTTP_TIMED_OUT,
    HTTP_ABANDONED,      /* `progress` has returned false. */
    HTTP_NOT_TAKEN,      /* `take` has returned false, or `reply` is full. */
    HTTP_BAD_URL,        /* The URL cannot be parsed. */
    HTTP_NO_AUTHORITIES, /* The trusted certificates cannot be read (certificates_refuse). */
    HTTP_UNTRUSTED,      /* The server's certificate is not accepted. */
    HTTP_OTHER_PROTOCOL, /* The URL or the server does not speak HTTP. */
    HTTP_CLOSED,         /* The server has closed the connection without a byte. */
    HTTP_FAILED          /* Anything else, such as a connection that is refused or breaks. */
};

struct http_progress {
    uint64_t sent;
    uint64_t received;
    uint64_t expected; /* bytes of the reply's body; 0: unknown */
};

/* All members but the URL may be left out. Pointers are borrowed during http_transfer_run. */
struct http_transfer {
    const char *url;
    const char *method; /* NULL: GET, or POST if there is a body */
    const char *fields; /* lines of "Name: value"; one without a value suppresses that field */
    struct slice body;  /* There is none if `data` is NULL. */
    const char *agent;
    const char *user; /* These two are sent by HTTP Basic. */
    const char *password;
    const char *range;    /* as "0-99" */
    uint64_t resume_from; /* The transfer fails if the server cannot skip so many bytes. */
    bool keeps_dots;      /* "." and ".." stay in the path. */

    struct http_pool *pool;
    bool is_direct;       /* No proxy is used. */
    const char *ca_file;  /* comes before the environment's authorities */
    const char *tls_cert; /* the files of the client's own certificate */
    const char *tls_key;
    /* So many redirects are followed, but none from HTTPS to HTTP. The field Authorization goes
     * only to the URL's own host. */
    unsigned redirects_max;
    uint32_t timeout_ms; /* for the whole transfer */
    long connect_s;
    long silence_s; /* for which less than a byte a second may come */

    /* The reply's body goes to `take`, or else is appended to `reply`, or else is dropped. */
    bool (*take)(void *arg, struct slice bytes);
    struct buf *reply;
    bool fails_on_refusal; /* A status from 400 on is HTTP_FAILED, and its body is not taken. */
    /* Gets the fields of each reply on the way. A reply begins with the field ":status". */
    void (*field)(void *arg, struct slice name, struct slice value);
    /* Runs at least once a second. */
    bool (*progress)(void *arg, const struct http_progress *so_far);
    void *arg;

    /* http_transfer_run sets the rest. `take` may read the status. */
    long status;                      /* 0: no reply has begun */
    uint64_t retry_after_s;           /* 0: the reply does not say */
    const char *reason;               /* the kind of failure in words; static */
    char detail[HTTP_DETAIL_MAX];     /* the failure with its particulars, such as the host */
    char location[HTTP_LOCATION_MAX]; /* of a redirect that was not followed; else empty */
};

/* Blocks until the transfer has ended. It may be run again. */
enum http_outcome http_transfer_run(struct http_transfer *t);

/* Runs transfers side by side on the calling thread, and keeps their connections for later ones. It
 * belongs to one thread at a time. */
struct http_multi;
#define HTTP_MULTI_MAX 288

/* Returns NULL without memory. */
struct http_multi *http_multi_new(void);
/* Gives up what is running. */
void http_multi_free(struct http_multi *m);
/* Begins one of up to HTTP_MULTI_MAX transfers, which is borrowed until it ends. Its `pool` is not
 * used. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err http_multi_add(struct http_multi *m, struct http_transfer *t);
/* Gives a running transfer up. */
void http_multi_cancel(struct http_multi *m, const struct http_transfer *t);
/* Returns a transfer that has ended, or NULL if none has after a wait of at most that time. */
struct http_transfer *http_multi_next(struct http_multi *m, unsigned wait_ms,
                                      enum http_outcome *outcome);

/* Compares the name of a field, whose case does not count. */
static inline bool http_name_is(struct slice name, const char *text)
{
    return name.len == strlen(text) && strncasecmp(name.data, text, name.len) == 0;
}

static inline bool http_status_is_success(long status)
{
    return status >= 200 && status < 300;
}

/* Returns whether a later try may get another status. 501 says that a method is not known. */
static inline bool http_status_may_pass(long status)
{
    return status == 408 || status == 429 || (status >= 500 && status != 501);
}

/* The pauses between the tries of a request. */
struct http_backoff {
    uint64_t first_ms;          /* Each further pause is twice as long. */
    uint64_t retry_after_s_max; /* A longer Retry-After counts as this. */
    /* If it is set, half of a pause is drawn at random, so that clients that failed together do not
     * return together. Retry-After then only lengthens a pause; otherwise it replaces it. */
    const struct rand_source *jitter;
};

/* Returns the pause after a try that was itself the repeat number `repeats`, from 0. */
uint64_t http_backoff_ms(const struct http_backoff *b, unsigned repeats, uint64_t retry_after_s);

/* Appends a field to a body of the type application/x-www-form-urlencoded. A failure is kept in
 * form->failed. */
void http_form_add(struct buf *form, const char *name, struct slice value);

#endif
