/* Warns before the certificates that the process has loaded expire. */
#include "base/log.h"
#include "server/directory/problems.h"
#include "server/engine.h"
#include "server/process/process_private.h"

#include <gnutls/x509.h>
#include <time.h>

#define WARNING_S (INT64_C(30) * 86400)

int64_t process__read_expiry(const char *path, int64_t earliest_s)
{
    gnutls_datum_t pem = { NULL, 0 };
    gnutls_x509_crt_t *list = NULL;
    unsigned len = 0;
    if (path != NULL && gnutls_load_file(path, &pem) == 0 &&
        gnutls_x509_crt_list_import2(&list, &len, &pem, GNUTLS_X509_FMT_PEM, 0) >= 0) {
        for (unsigned i = 0; i < len; i++) {
            const int64_t end_s = gnutls_x509_crt_get_expiration_time(list[i]);
            earliest_s = end_s >= 0 && end_s < earliest_s ? end_s : earliest_s;
            gnutls_x509_crt_deinit(list[i]);
        }
        gnutls_free((void *)list);
    }
    gnutls_free(pem.data);
    return earliest_s;
}

enum shoal_err process__check_expiry(void *process, struct errbuf *why)
{
    struct process *p = process;
    const time_t end_s = p->tls_expires_s;
    const int64_t left_s = end_s - (int64_t)(clock_wall_ns(p->clock) / 1000000000u);
    struct directory *d = p->engine == NULL ? NULL : engine_directory(p->engine);
    char date[32] = "";
    (void)why;
    if (left_s <= WARNING_S) {
        (void)strftime(date, sizeof(date), "%Y-%m-%d %H:%M UTC",
                       gmtime_r(&end_s, &(struct tm){ 0 }));
        log_warn("a certificate of --tls-cert or --tls-ca must be renewed", LOG_STR("until", date));
    }
    if (d != NULL && left_s <= WARNING_S) {
        problem_report(d, PROBLEM_CERTIFICATE, "", p->name,
                       "a certificate of --tls-cert or --tls-ca %s on %s",
                       left_s > 0 ? "expires" : "has expired", date);
    } else if (d != NULL) {
        problem_clear(d, PROBLEM_CERTIFICATE, "", p->name);
    }
    return SHOAL_OK;
}
