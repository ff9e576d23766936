#include "server/backup/backups_status.h"

#include "base/hash.h"
#include "base/log.h"
#include "base/order.h"
#include "server/backup/backups_private.h"
#include "server/backup/store_sharing.h"

#include <inttypes.h>
#include <string.h>

#define POST_MS 1000u
/* A store is looked at so often while all is well, and so often at most. A look has as long. */
#define LOOK_MS 60000u
#define SOON_MS 5000u
/* A gateway whose token is missed so often, a second apart, does not share the store. */
#define MISSES_MAX 3u
/* A backup is late after half a period more, but at least after this. */
#define GRACE_S_MIN 5u
#define TROUBLE_MAX (64u << 10)
#define LOSSES_SHOWN_MAX 8u

const char *const backup_state_words[] = { "ok",   "none",   "warning", "incomplete",
                                           "late", "failed", NULL };

/* --- what is remembered ----------------------------------------------------------------------- */

static enum shoal_err remember_gaps(struct backup_site *site, const struct backup *last)
{
    const size_t len = last == NULL ? 0 : last->gaps_len;
    arena_reset(&site->arena);
    site->gaps_len = 0;
    site->saved_len = 0;
    site->damage = NULL;
    site->gaps = arena_array(&site->arena, len + 1, sizeof(*site->gaps));
    site->kept_s = arena_array(&site->arena, len + 1, sizeof(*site->kept_s));
    if (site->gaps == NULL || site->kept_s == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < len; i++) {
        struct backup_gap gap = last->gaps[i];
        const struct backup_collection *kept = backup_find(last, slice_from_str(gap.name));
        gap.name = arena_strndup(&site->arena, gap.name, strlen(gap.name));
        gap.reason = arena_strndup(&site->arena, gap.reason, strlen(gap.reason));
        if (gap.name == NULL || gap.reason == NULL) {
            return SHOAL_ENOMEM;
        }
        site->kept_s[i] = kept == NULL ? 0 : kept->saved_ms / 1000;
        site->gaps[site->gaps_len++] = gap;
    }
    return SHOAL_OK;
}

static enum shoal_err remember_names(struct backup_site *site, const struct backup *last)
{
    const size_t len = last == NULL ? 0 : last->collections_len;
    site->saved = arena_array(&site->arena, len + 1, sizeof(*site->saved));
    for (size_t i = 0; site->saved != NULL && i < len; i++) {
        const struct backup_collection *c = &last->collections[i];
        if (c->bytes > 0) {
            site->saved[site->saved_len++] = hash64(c->name, strlen(c->name));
        }
    }
    return site->saved == NULL ? SHOAL_ENOMEM : SHOAL_OK;
}

static enum shoal_err remember_losses(struct backup_site *site, const struct backup_checks *checks)
{
    SCOPED(buf_release) struct buf text = buf_make(TROUBLE_MAX);
    struct slice kept;
    TRY(backup_target_set_lost(site->target, checks->losses, checks->losses_len));
    if (checks->losses_len == 0) {
        return SHOAL_OK;
    }
    (void)buf_append_str(&text, "damaged: ");
    for (size_t i = 0; i < checks->losses_len && i < LOSSES_SHOWN_MAX; i++) {
        const struct backup_loss *loss = &checks->losses[i];
        (void)buf_printf(&text, "%s%s in %s", i > 0 ? ", " : "",
                         loss->collection[0] != '\0' ? loss->collection : "aliases and tenants",
                         loss->backup);
    }
    (void)buf_printf(&text,
                     "%s. If the server cannot repair this, put the lost parts back or delete "
                     "what is damaged",
                     checks->losses_len > LOSSES_SHOWN_MAX ? " and others" : "");
    TRY(buf_keep(&text, &site->arena, &kept));
    site->damage = kept.data;
    return SHOAL_OK;
}

bool backups__has_saved(struct backup_site *site, const char *name)
{
    const uint64_t hash = hash64(name, strlen(name));
    SCOPED_LOCK(&site->backups->mutex);
    size_t i = 0;
    while (i < site->saved_len && site->saved[i] != hash) {
        i++;
    }
    return i < site->saved_len;
}

enum shoal_err backups__remember(const struct backups_work *work)
{
    struct backup_site *site = work->site;
    const struct backup *last = backup_owner_last(&work->owner, &work->index, false);
    SCOPED_LOCK(&site->backups->mutex);
    if (!work->has_turn && work->writes != site->writes) { /* A turn has overtaken this look. */
        return SHOAL_OK;
    }
    site->writes += work->has_turn;
    site->is_detached = !work->owner.is_owner;
    const uint64_t last_s = last == NULL ? 0 : last->created_s;
    if (!work->has_turn && last_s < site->last_s) {
        log_warn("the last backup is no longer in the store", LOG_STR("store", site->target->url));
        job_wake(&site->schedule);
    }
    site->last_s = last_s;
    if (site->last_s > site->failed_s) { /* Another gateway may have made it. */
        backup_target_set_trouble(site->target, TROUBLE_BACKUP, "");
    }
    site->checked_s = backup_checks_oldest_ms(&work->checks) / 1000;
    TRY(remember_gaps(site, last));
    TRY(remember_losses(site, &work->checks));
    return remember_names(site, last);
}

void backups__note_outcome(struct backup_site *site, enum shoal_err rc, const struct errbuf *why)
{
    struct errbuf text = { 0 };
    if (rc == SHOAL_ECANCELED) {
        return;
    }
    mutex_lock(&site->backups->mutex);
    if (rc != SHOAL_OK) {
        site->failed_s = backups__now_s(site->backups);
        (void)err_set(&text, rc, "the last backup failed: %s", err_why(why, rc));
        metric_add(site->failures, 1);
    }
    backup_target_set_trouble(site->target, TROUBLE_BACKUP, text.text);
    mutex_unlock(&site->backups->mutex);
}

/* --- judging a store -------------------------------------------------------------------------- */

struct store_verdict {
    struct backup_site *site;
    const struct catalog_map *m;
    const struct gateway_notices *others;
    struct backup_status *out;
    struct buf trouble;
};

/* Raises the state, and returns the text in which the next sentence begins. */
static struct buf *worsen(struct store_verdict *v, enum backup_state state)
{
    v->out->state = state > v->out->state ? state : v->out->state;
    (void)buf_append_str(&v->trouble, v->trouble.len > 0 ? ". " : "");
    return &v->trouble;
}

static bool is_overdue(const struct backups *b, uint64_t since_s)
{
    const uint64_t every_s = b->config.every_ms / 1000;
    const uint64_t grace_s = every_s / 2 > GRACE_S_MIN ? every_s / 2 : GRACE_S_MIN;
    return backups__now_s(b) > since_s + every_s + grace_s;
}

static void judge_troubles(struct store_verdict *v)
{
    struct backup_target *t = v->site->target;
    const size_t lost = backup_target_count_lost(t, v->m);
    mutex_lock(&t->mutex);
    for (size_t i = 0; i < TROUBLES_LEN; i++) {
        if (t->troubles[i][0] != '\0') {
            (void)buf_append_str(worsen(v, i <= TROUBLE_BACKUP ? BACKUPS_FAILED : BACKUPS_WARNING),
                                 t->troubles[i]);
        }
    }
    mutex_unlock(&t->mutex);
    if (lost > 0) {
        (void)buf_printf(worsen(v, BACKUPS_FAILED), "%zu sleeping collection%s cannot wake", lost,
                         lost == 1 ? "" : "s");
    }
}

/* Returns why the collection is not saved as it should be, or NULL. Zones are judged as they are
 * now, so a new collection that no store takes is told before the next backup. If an earlier copy
 * of it is accepted for now, the time of the last backup is lowered to that of the copy. */
static const char *find_lack(struct store_verdict *v, const struct catalog_collection *c)
{
    const struct backup_site *site = v->site;
    struct backups *b = site->backups;
    const struct backup_target *home = backup_targets_choose(&b->targets, &c->zones);
    const bool is_wanted = b->config.every_ms > 0 || site->last_s > 0;
    if (home == NULL) {
        return site == b->sites && is_wanted && !catalog_is_pending(c) &&
                       !store_sharing_covers(&b->config, v->others, &c->zones)
                   ? "no store lies in its zones; add --backup-to URL,zone=NAME"
                   : NULL;
    }
    for (size_t i = 0; i < site->gaps_len && home == site->target; i++) {
        if (strcmp(site->gaps[i].name, c->name) == 0) {
            /* A gateway in its zones saves it, a little before or after the rest. */
            const bool is_in_time = site->gaps[i].is_denied && b->config.every_ms > 0 &&
                                    !is_overdue(b, site->kept_s[i]);
            if (is_in_time && site->kept_s[i] < v->out->last_s) {
                v->out->last_s = site->kept_s[i];
            }
            if (site->kept_s[i] < v->out->complete_s) {
                v->out->complete_s = site->kept_s[i];
            }
            return is_in_time ? NULL : site->gaps[i].reason;
        }
    }
    return NULL;
}

static void judge_backups(struct store_verdict *v)
{
    const struct backup_site *site = v->site;
    const struct backups *b = site->backups;
    struct backup_status *out = v->out;
    struct name_list names = { .count = 0 };
    const char *first_reason = NULL;
    out->last_s = out->complete_s = site->last_s;
    out->is_detached = site->is_detached;
    out->checked_s = site->checked_s;
    out->check_age_s = max_u64(backups__now_s(b), site->checked_s) - site->checked_s;
    if (site->damage != NULL) {
        (void)buf_append_str(worsen(v, BACKUPS_FAILED), site->damage);
    }
    out->is_late = b->config.every_ms > 0 &&
                   (site->last_s > 0 ? is_overdue(b, site->last_s)
                                     : !site->is_detached && is_overdue(b, b->started_s));
    if (out->is_late) {
        (void)buf_printf(worsen(v, BACKUPS_LATE), "no backup was made for %" PRIu64 " s",
                         backups__now_s(b) - (site->last_s > 0 ? site->last_s : b->started_s));
    }
    if (site->last_s > backups__now_s(b) + (TIME_SKEW_MS / 1000)) {
        (void)buf_append_str(worsen(v, BACKUPS_WARNING), "the last backup is dated in the future");
    }
    for (size_t i = 0; i < v->m->collections_len; i++) {
        const char *reason = find_lack(v, v->m->collections[i]);
        if (reason != NULL) {
            first_reason = first_reason == NULL ? reason : first_reason;
            out->missing[out->missing_len++] = v->m->collections[i]->name;
            name_list_add(&names, v->m->collections[i]->name);
        }
    }
    if (first_reason != NULL) {
        (void)buf_printf(worsen(v, BACKUPS_INCOMPLETE), "not saved: %s%s (%s: %s)", names.text,
                         names.count > names.shown ? " and others" : "", out->missing[0],
                         first_reason);
    }
    if (site->is_detached) {
        (void)buf_append_str(worsen(v, BACKUPS_WARNING), BACKUP_DETACHED_ADVICE);
    }
}

static enum shoal_err judge(struct backup_site *site, const struct gateway_notices *others,
                            struct arena *arena, struct backup_status *out)
{
    SCOPED(catalog_map_unref)
    struct catalog_map *m = directory_map(site->backups->config.directory);
    struct store_verdict v = { .site = site, .m = m, .others = others, .out = out };
    struct slice trouble = { 0 };
    *out = (struct backup_status){
        .store = site->target->url,
        .zone = site->target->zone,
        .gateway = "",
        .missing = (const char **)arena_array(arena, m->collections_len + 1, sizeof(char *)),
    };
    TRY_ALLOC(out->missing);
    buf_init(&v.trouble, TROUBLE_MAX);
    judge_troubles(&v);
    mutex_lock(&site->backups->mutex);
    judge_backups(&v);
    mutex_unlock(&site->backups->mutex);
    TRY(buf_keep(&v.trouble, arena, &trouble));
    for (size_t i = 0; i < out->missing_len; i++) { /* They outlive the map. */
        TRY_ALLOC(out->missing[i] = arena_strndup(arena, out->missing[i], strlen(out->missing[i])));
    }
    out->trouble = trouble.data;
    out->state = out->state == BACKUPS_OK && out->last_s == 0 ? BACKUPS_NONE : out->state;
    return SHOAL_OK;
}

/* --- telling ---------------------------------------------------------------------------------- */

static enum shoal_err add_gateway(const struct gateway_notice *other, struct arena *arena,
                                  struct backup_status *out)
{
    *out = (struct backup_status){
        .store = "",
        .zone = "",
        .gateway = arena_strndup(arena, other->name, strlen(other->name)),
        .state = other->state < BACKUPS_FAILED ? (enum backup_state)other->state : BACKUPS_FAILED,
        .is_late = other->state == BACKUPS_LATE,
        .trouble = arena_strndup(arena, other->trouble, strlen(other->trouble)),
    };
    return out->gateway == NULL || out->trouble == NULL ? SHOAL_ENOMEM : SHOAL_OK;
}

enum shoal_err backups_status(struct backups *b, struct arena *arena, struct backup_status **out,
                              size_t *len)
{
    SCOPED(gateway_notices_release) struct gateway_notices others = { .list = NULL };
    *len = 0;
    TRY(store_sharing_read(&b->config, &others));
    struct backup_status *list = *out = arena_array(arena, b->targets.len + others.len,
                                                    sizeof(*list));
    TRY_ALLOC(list);
    for (size_t i = 0; i < b->targets.len; i++) {
        TRY(judge(&b->sites[i], &others, arena, &list[*len]));
        *len += b->config.takes_sleepers || b->config.every_ms > 0 ||
                list[*len].state != BACKUPS_NONE;
    }
    for (size_t i = 0; i < others.len; i++) {
        if (others.list[i].state > BACKUPS_NONE) {
            TRY(add_gateway(&others.list[i], arena, &list[(*len)++]));
        }
    }
    return SHOAL_OK;
}

bool backups_have_lost(struct backups *b, const struct catalog_collection *asleep)
{
    return backup_target_has_lost(backup_targets_locate(&b->targets, asleep), asleep->sleep.object);
}

/* The series of the main store have no label, as they had none when there was only that. */
static struct metric_desc describe(const struct backup_site *site, const char *name,
                                   const char *help, struct metric_label *label)
{
    *label = (struct metric_label){ .name = "zone", .value = site->target->zone };
    return (struct metric_desc){
        .name = name, .help = help, .labels = label, .labels_len = site != site->backups->sites
    };
}

static void set_gauge(const struct backup_site *site, const char *name, const char *help,
                      uint64_t value)
{
    struct metric_label label;
    struct metric_gauge *gauge = NULL;
    const struct metric_desc desc = describe(site, name, help, &label);
    (void)metrics_gauge(site->backups->config.metrics, &desc, &gauge); /* NULL does nothing. */
    metric_set(gauge, (double)value);
}

void backups__register_counters(struct backup_site *site)
{
    struct metric_label label;
    const struct metric_desc desc = describe(site, "shoal_backup_failures_total",
                                             "Backups of everything that failed in this process.",
                                             &label);
    (void)metrics_counter(site->backups->config.metrics, &desc, &site->failures);
    const struct metric_desc repairs = describe(
        site, "shoal_backup_repaired_parts_total",
        "Bad parts of a store that this process has sent again.", &label);
    (void)metrics_counter(site->backups->config.metrics, &repairs, &site->repairs);
}

void backups_observe(struct backups *b)
{
    SCOPED(arena_release) struct arena arena = arena_make(BACKUP_ARENA_MAX);
    struct backup_status *list = NULL;
    size_t len = 0;
    if (b == NULL || backups_status(b, &arena, &list, &len) != SHOAL_OK) {
        len = 0; /* The gauges keep their last values. */
    }
    for (size_t i = 0; i < len && list[i].gateway[0] == '\0'; i++) {
        const struct backup_site *site = &b->sites[i];
        set_gauge(site, "shoal_backup_healthy", "0 while the status tells of trouble with a store.",
                  list[i].state <= BACKUPS_NONE);
        set_gauge(site, "shoal_backup_late", "1 while a scheduled backup is overdue.",
                  list[i].is_late);
        set_gauge(site, "shoal_backup_missing_collections",
                  "Collections that the backups do not save.", list[i].missing_len);
        set_gauge(site, "shoal_backup_check_age_seconds",
                  "The age of the oldest check of a part in the store; 0 if it is not known.",
                  list[i].checked_s > 0 ? list[i].check_age_s : 0);
        if (b->config.every_ms > 0) {
            set_gauge(
                site, "shoal_backup_timestamp_seconds",
                "When the oldest copy in the last backup was made; 0 if a collection has none.",
                list[i].complete_s);
            set_gauge(site, "shoal_backup_detached",
                      "1 while the store of the backups belongs to another cluster.",
                      list[i].is_detached);
        }
    }
}

/* --- the job ---------------------------------------------------------------------------------- */

static uint64_t now_ms(const struct backup_site *site)
{
    return clock_mono_ms(site->backups->config.clock);
}

static void look_when_due(struct backup_site *site)
{
    struct store_watch *w = &site->watched;
    struct backup_target *t = site->target;
    const bool has_lost_key = store_keys_check_file(&t->keys, NULL) != SHOAL_OK;
    if (!has_lost_key) {
        backup_target_set_trouble(t, TROUBLE_KEY_FILE, "");
    }
    bool is_in_doubt = has_lost_key || w->has_failed || atomic_load(&t->has_failed_call);
    for (size_t i = 0; i < CHANNELS_LEN; i++) {
        is_in_doubt = is_in_doubt || store_channel_stalls(&t->channels[i]);
    }
    if (w->looked_ms != 0 && now_ms(site) < w->looked_ms + (is_in_doubt ? SOON_MS : LOOK_MS)) {
        return;
    }
    SCOPED(arena_release) struct arena arena = arena_make(BACKUP_ARENA_MAX);
    struct backups_work work;
    struct errbuf why = { 0 };
    atomic_store(&t->has_failed_call, false);
    w->looked_ms = now_ms(site);
    const enum shoal_err rc = backups__look(site, (w->looked_ms + SOON_MS) * NS_PER_MS, &arena,
                                            &work, &why);
    if (rc != SHOAL_OK && rc != SHOAL_ECANCELED && !w->has_failed) {
        log_warn("the store of the backups cannot be read", LOG_STR("store", t->url),
                 LOG_ERR(rc, &why));
    }
    w->has_failed = rc != SHOAL_OK;
    /* Only the look tells whether another gateway has rotated the key meanwhile. */
    if (rc == SHOAL_OK && has_lost_key && store_keys_check_file(&t->keys, &why) != SHOAL_OK) {
        backup_target_set_trouble(t, TROUBLE_KEY_FILE, why.text);
    }
    if (rc == SHOAL_OK && backups__must_encrypt(&work)) {
        job_wake(&site->scrub);
    }
    /* The scrub looks for work after a start, and when the store has things without a record. */
    if (rc == SHOAL_OK &&
        (work.checks.passes_len > 0 ? !w->has_woken_scrub
                                    : work.index.len > 0 || atomic_load(&t->has_entries))) {
        w->has_woken_scrub = true;
        job_wake(&site->scrub);
    }
}

static void check_sharing_when_due(struct backup_site *site, const struct gateway_notices *others)
{
    struct store_watch *w = &site->watched;
    struct backup_target *t = site->target;
    struct errbuf why = { 0 };
    uint64_t tokens = 0;
    for (size_t i = 0; i < others->len; i++) {
        tokens += others->list[i].token;
    }
    const uint64_t pause_ms = w->misses == 0 ? LOOK_MS : w->misses < MISSES_MAX ? POST_MS : SOON_MS;
    if (tokens == w->tokens && (others->len == 0 || now_ms(site) < w->shared_ms + pause_ms)) {
        return;
    }
    w->tokens = tokens;
    w->shared_ms = now_ms(site);
    enum shoal_err rc = backup_target_lock(t, CHANNEL_READ, (w->shared_ms + SOON_MS) * NS_PER_MS,
                                           &why);
    if (rc == SHOAL_OK) {
        rc = store_sharing_mark(t, &why);
        rc = rc != SHOAL_OK ? err_prefix(&why, rc, "this gateway cannot write to the store")
                            : store_sharing_check(t, CHANNEL_READ, NULL, &why);
        backup_target_unlock(t, CHANNEL_READ);
    }
    w->misses = rc == SHOAL_OK ? 0 : w->misses + 1;
    if (w->misses == MISSES_MAX) {
        log_warn("the gateways do not all share the store", LOG_ERR(rc, &why));
    }
    backup_target_set_trouble(t, TROUBLE_SHARING, w->misses < MISSES_MAX ? "" : err_why(&why, rc));
}

/* Each store's job posts for all stores, so that one which hangs is still told of. */
static void post_when_due(struct backup_site *site)
{
    struct backups *b = site->backups;
    SCOPED(arena_release) struct arena arena = arena_make(BACKUP_ARENA_MAX);
    struct backup_status *list = NULL;
    size_t len = 0;
    if (now_ms(site) < site->watched.posted_ms + POST_MS) {
        return;
    }
    site->watched.posted_ms = now_ms(site);
    if (backups_status(b, &arena, &list, &len) == SHOAL_OK) { /* Otherwise the next tick does. */
        const struct backup_status *worst = &list[0];
        for (size_t i = 1; i < b->targets.len; i++) {
            worst = list[i].state > worst->state ? &list[i] : worst;
        }
        store_sharing_post(&b->targets, worst->state, worst->trouble);
    }
}

enum shoal_err backups__run_watch(void *arg, struct errbuf *why)
{
    struct backup_site *site = arg;
    const struct backups_config *config = &site->backups->config;
    SCOPED(gateway_notices_release) struct gateway_notices others = { .list = NULL };
    (void)why; /* What fails goes into the status. */
    if (directory_wait(config->directory, 0, 0) != SHOAL_OK) {
        return SHOAL_OK;
    }
    if (!site->watched.has_greeted) { /* Others are to know this gateway before anything sleeps. */
        directory_gossip(config->directory);
        site->watched.has_greeted = true;
    }
    if (config->takes_sleepers && store_sharing_read(config, &others) == SHOAL_OK) {
        check_sharing_when_due(site, &others);
    }
    look_when_due(site);
    post_when_due(site);
    return SHOAL_OK;
}
