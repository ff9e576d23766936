#include "client/download_wait.h"

#include "base/clock.h"
#include "base/err_cause.h"

#define PAUSE_NS (250 * NS_PER_MS)

static bool (*watcher)(void *arg, const char *state);
static void *watcher_arg;

void shoal_on_download(bool (*watch)(void *arg, const char *state), void *arg)
{
    watcher = watch;
    watcher_arg = arg;
}

/* The first refusal is not shown, since the model may turn out to be there, or to be out of reach.
 */
static bool goes_on(struct download_wait *w, enum shoal_err *rc, struct errbuf *why)
{
    if (*rc == SHOAL_OK || !err_has_cause(why, ERR_CAUSE_MODEL_COMING) || w->db->shows_downloads) {
        return false;
    }
    const uint64_t now_ns = clock_mono_ns(w->db->clock);
    if (w->until_ns == 0) {
        w->until_ns = now_ns + (w->db->timeout_ms * NS_PER_MS);
        return true;
    }
    if (watcher == NULL) {
        return now_ns + PAUSE_NS < w->until_ns;
    }
    w->is_shown = true;
    if (watcher(watcher_arg, why->text)) {
        return true;
    }
    *rc = err_set(why, SHOAL_ECANCELED, "the wait for a model's download was canceled");
    return false;
}

bool download_wait_again(struct download_wait *w, enum shoal_err *rc, struct errbuf *why)
{
    if (goes_on(w, rc, why)) {
        err_clear(why);
        clock_pause_until(w->db->clock, clock_mono_ns(w->db->clock) + PAUSE_NS);
        return true;
    }
    download_wait_hide(w);
    return false;
}

void download_wait_hide(struct download_wait *w)
{
    if (w->is_shown) {
        w->is_shown = false;
        (void)watcher(watcher_arg, NULL);
    }
}

enum shoal_err download_wait_call(const struct shoal *db, const char *method, const char *path,
                                  struct slice body, char **json, struct errbuf *why)
{
    struct download_wait w = { .db = db };
    enum shoal_err rc;
    do {
        rc = db->backend->ops->call(db->backend, method, path, body,
                                    handle__terms(db, db->timeout_ms), json, why);
    } while (download_wait_again(&w, &rc, why));
    return rc;
}
