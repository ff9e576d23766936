#include "server/backup/backup_turn.h"

#include "base/hash.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/thread.h"
#include "server/directory/turns.h"

#include <assert.h>
#include <string.h>

#define NS_PER_MS UINT64_C(1000000)
/* Between two questions for the turn of another process, and for the own one to last. */
#define ASK_MS 500
#define RENEW_MS 2000
/* For the catalog to hear that it has ended. */
#define END_MS 1000

struct backup_turn {
    struct backup_store base; /* what others write to */
    struct backup_store *inner;
    struct directory *directory;
    const struct clock *clock;
    uint64_t what;
    uint64_t who;
    struct thread thread; /* during the turn */
    struct mutex mutex;
    struct cond changed;
    /* guarded by mutex */
    uint64_t until_ns; /* the turn is sure until then; 0: there is none */
    bool ending;
    bool stopped;
};

/* --- the turn --------------------------------------------------------------------------------- */

static uint64_t after_ms(const struct backup_turn *t, uint64_t ms)
{
    return clock_mono_ns(t->clock) + ms * NS_PER_MS;
}

/* Counted from before the question, as the answer may take long. */
static enum shoal_err ask(struct backup_turn *t, bool has_it, uint64_t deadline_ns, bool *got,
                          struct errbuf *why)
{
    const struct turn_request request = { .what = t->what, .who = t->who, .has_it = has_it };
    const uint64_t until_ns = after_ms(t, TURN_SURE_MS);
    const enum shoal_err rc = directory_turn(t->directory, &request, deadline_ns, got, why);
    if (rc == SHOAL_OK) {
        mutex_lock(&t->mutex);
        t->until_ns = *got ? until_ns : 0;
        mutex_unlock(&t->mutex);
    }
    return rc;
}

/* False: it is over. */
static bool pause(struct backup_turn *t, uint64_t until_ns)
{
    mutex_lock(&t->mutex);
    bool in_time = true;
    while (!t->ending && !t->stopped && in_time) {
        in_time = clock_wait_until(t->clock, &t->changed, &t->mutex, until_ns);
    }
    const bool goes_on = !t->ending && !t->stopped;
    mutex_unlock(&t->mutex);
    return goes_on;
}

static bool is_sure(struct backup_turn *t, uint64_t *until_ns)
{
    mutex_lock(&t->mutex);
    *until_ns = t->until_ns;
    mutex_unlock(&t->mutex);
    return *until_ns > clock_mono_ns(t->clock);
}

/* While the catalog chooses a leader nobody answers: then it is asked again until it is lost. */
static void keep(void *arg)
{
    struct backup_turn *t = arg;
    uint64_t until_ns = 0;
    while (pause(t, after_ms(t, RENEW_MS)) && is_sure(t, &until_ns)) {
        bool got = false;
        (void)ask(t, true, until_ns, &got, NULL);
    }
}

enum shoal_err backup_turn_begin(struct backup_turn *t, uint64_t deadline_ns, struct errbuf *why)
{
    bool got = false;
    enum shoal_err rc = ask(t, false, deadline_ns, &got, why);
    while (rc == SHOAL_OK && !got) {
        const uint64_t next_ns = after_ms(t, ASK_MS);
        if (next_ns >= deadline_ns) {
            return err_set(why, SHOAL_ETIMEOUT, "another process still works at the backups");
        }
        if (!pause(t, next_ns)) {
            return SHOAL_ECANCELED;
        }
        rc = ask(t, false, deadline_ns, &got, why);
    }
    if (rc == SHOAL_EPROTO) { /* while a cluster is upgraded */
        err_clear(why);
        log_warn("the catalog's process is of a version that does not keep two backups apart");
        mutex_lock(&t->mutex);
        t->until_ns = UINT64_MAX;
        mutex_unlock(&t->mutex);
        return SHOAL_OK;
    }
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = thread_start(&t->thread, "backup-turn", keep, t, why);
    if (rc != SHOAL_OK) {
        backup_turn_end(t);
    }
    return rc;
}

void backup_turn_end(struct backup_turn *t)
{
    const struct turn_request request = { .what = t->what, .who = t->who, .ends = true };
    bool got = false;
    mutex_lock(&t->mutex);
    t->ending = true;
    cond_broadcast(&t->changed);
    mutex_unlock(&t->mutex);
    thread_join(&t->thread);
    mutex_lock(&t->mutex);
    t->until_ns = 0;
    t->ending = false;
    mutex_unlock(&t->mutex);
    const enum shoal_err rc = directory_turn(t->directory, &request, after_ms(t, END_MS), &got,
                                             NULL);
    if (rc != SHOAL_OK) {
        log_info("the end of a turn was not heard; others wait until it is lost",
                 LOG_ERR(rc, NULL));
    }
}

void backup_turn_stop(struct backup_turn *t)
{
    mutex_lock(&t->mutex);
    t->stopped = true;
    cond_broadcast(&t->changed);
    mutex_unlock(&t->mutex);
}

/* --- the store -------------------------------------------------------------------------------- */

static enum shoal_err refuse_without(struct backup_turn *t, struct errbuf *why)
{
    uint64_t until_ns = 0;
    return is_sure(t, &until_ns)
               ? SHOAL_OK
               : err_set(
                     why, SHOAL_EUNAVAILABLE,
                     "this process has lost touch with the catalog, and another one may work at "
                     "the backups by now");
}

static enum shoal_err turn_put(struct backup_store *base, const char *name, struct slice bytes,
                               struct errbuf *why)
{
    struct backup_turn *t = (struct backup_turn *)base;
    const enum shoal_err rc = refuse_without(t, why);
    return rc != SHOAL_OK ? rc : t->inner->ops->put(t->inner, name, bytes, why);
}

static enum shoal_err turn_get(struct backup_store *base, const char *name, struct buf *out,
                               struct errbuf *why)
{
    struct backup_turn *t = (struct backup_turn *)base;
    return t->inner->ops->get(t->inner, name, out, why);
}

static enum shoal_err turn_look(struct backup_store *base, const char *name, struct errbuf *why)
{
    struct backup_turn *t = (struct backup_turn *)base;
    return t->inner->ops->look(t->inner, name, why);
}

static enum shoal_err turn_copy(struct backup_store *base, const char *from, const char *to,
                                bool may_share, struct errbuf *why)
{
    struct backup_turn *t = (struct backup_turn *)base;
    const enum shoal_err rc = refuse_without(t, why);
    return rc != SHOAL_OK ? rc : t->inner->ops->copy(t->inner, from, to, may_share, why);
}

static enum shoal_err turn_remove(struct backup_store *base, const char *name, struct errbuf *why)
{
    struct backup_turn *t = (struct backup_turn *)base;
    const enum shoal_err rc = refuse_without(t, why);
    return rc != SHOAL_OK ? rc : t->inner->ops->remove(t->inner, name, why);
}

static void turn_free(struct backup_store *base)
{
    backup_turn_free((struct backup_turn *)base);
}

static const struct backup_store_ops ops = {
    .put = turn_put,
    .get = turn_get,
    .look = turn_look,
    .copy = turn_copy,
    .remove = turn_remove,
    .free = turn_free,
};

struct backup_store *backup_turn_store(struct backup_turn *t)
{
    return &t->base;
}

/* --- life ------------------------------------------------------------------------------------- */

enum shoal_err backup_turn_new(const struct backup_turn_config *config, struct backup_store *inner,
                               struct backup_turn **out)
{
    struct backup_turn *t = *out = mem_calloc(1, sizeof(*t));
    if (t == NULL) {
        return SHOAL_ENOMEM;
    }
    t->base.ops = &ops;
    t->inner = inner;
    t->directory = config->directory;
    t->clock = config->clock;
    t->what = hash64(config->url, strlen(config->url));
    t->who = rand_u64(config->rand);
    mutex_init(&t->mutex);
    cond_init(&t->changed);
    return SHOAL_OK;
}

void backup_turn_free(struct backup_turn *t)
{
    if (t == NULL) {
        return;
    }
    assert(t->until_ns == 0 && "a turn is ended before");
    t->inner->ops->free(t->inner);
    cond_release(&t->changed);
    mutex_release(&t->mutex);
    mem_free(t);
}
