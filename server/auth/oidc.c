#include "server/auth/oidc.h"

#include "base/hash.h"
#include "base/job.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/thread.h"
#include "server/auth/jwks.h"

#include <stdio.h>

#define FIRST_FETCH_WAIT_NS (2 * NS_PER_S)
/* So many key ids are remembered. A forgotten one costs its tokens a 503 before their 401. */
#define SEEN_IDS_MAX 256

/* A key id is not the issuer's if a fetch that began after it was first seen does not bring it. */
struct seen_key_id {
    uint64_t hash;
    uint64_t fetches_begun;
};

struct oidc {
    struct oidc_config config;
    struct oidc_rules rules;
    struct metric_counter *verifications;
    struct job job;
    atomic_bool stop;

    struct mutex lock; /* It guards all below. The job reads `keys` without it. */
    struct cond changed;
    struct jwks *keys;   /* NULL until a fetch has succeeded */
    uint64_t keys_fetch; /* This is the number of the last successful fetch, from 1. */
    uint64_t keys_ms;
    uint64_t fetches_begun;
    uint64_t ended_ns; /* of the last fetch; 0 until the first has ended */
    bool wants_refetch;
    struct seen_key_id seen[SEEN_IDS_MAX];
    size_t seen_total;
    struct oidc_status status; /* `state` and `keys` are worked out when they are asked for. */
};

/* --- tokens ----------------------------------------------------------------------------------- */

static bool trusts_keys(const struct oidc *o)
{
    return o->keys != NULL && clock_mono_ms(o->config.clock) - o->keys_ms < o->config.trust_ms;
}

/* Returns how many fetches had begun when the id was first seen. */
static uint64_t see_key_id(struct oidc *o, struct slice id)
{
    const uint64_t hash = hash64(id.data, id.len);
    for (size_t i = 0; i < SEEN_IDS_MAX; i++) {
        if (o->seen[i].hash == hash) {
            return o->seen[i].fetches_begun;
        }
    }
    o->seen[o->seen_total++ % SEEN_IDS_MAX] = (struct seen_key_id){ hash, o->fetches_begun };
    return o->fetches_begun;
}

enum shoal_err oidc_verify(struct oidc *o, const struct jwt *token, struct errbuf *why)
{
    mutex_lock(&o->lock);
    struct jwks *keys = trusts_keys(o) ? jwks_ref(o->keys) : NULL;
    const uint64_t keys_fetch = o->keys_fetch;
    mutex_unlock(&o->lock);
    if (keys == NULL) {
        return err_set(why, SHOAL_EUNAVAILABLE,
                       "the issuer's keys cannot be fetched, so no token is taken; repeat later");
    }
    const enum shoal_err rc = jwks_verify(keys, token);
    jwks_unref(keys);
    if (rc == SHOAL_OK) {
        return SHOAL_OK;
    }
    mutex_lock(&o->lock);
    const bool may_be_new = rc == SHOAL_ENOTFOUND && see_key_id(o, token->key_id) >= keys_fetch;
    if (!o->wants_refetch) { /* A wrong signature may be that of a new key under an old id. */
        o->wants_refetch = true;
        job_wake(&o->job);
    }
    mutex_unlock(&o->lock);
    return may_be_new ? err_set(why, SHOAL_EUNAVAILABLE,
                                "the issuer is being asked for the token's key; repeat later")
                      : err_set(why, SHOAL_ENOKEY, "no key of the issuer has signed this token");
}

/* --- fetching --------------------------------------------------------------------------------- */

static enum shoal_err fetch_keys(struct oidc *o, struct oidc_endpoints *endpoints,
                                 struct jwks **out, struct errbuf *why)
{
    SCOPED(buf_release) struct buf text = buf_make(OIDC_REPLY_BYTES_MAX);
    TRY(oidc_discover(o->config.issuer, &o->stop, endpoints, &text, why));
    if (o->keys != NULL && jwks_is_from(o->keys, buf_slice(&text))) {
        *out = jwks_ref(o->keys); /* The set keeps its cache. */
        return SHOAL_OK;
    }
    TRY_PREFIX(jwks_new(buf_slice(&text), o->verifications, out, why), why, "%s", endpoints->keys);
    return SHOAL_OK;
}

/* The caller holds the lock, which is given up during the fetch. */
static void refresh(struct oidc *o)
{
    struct oidc_endpoints endpoints;
    struct jwks *keys = NULL;
    struct errbuf why = { 0 };
    o->fetches_begun++;
    o->wants_refetch = false;
    mutex_unlock(&o->lock);
    enum shoal_err rc = fetch_keys(o, &endpoints, &keys, &why);
    if (rc == SHOAL_OK && jwks_len(keys) == 0) { /* The empty set still withdraws the old keys. */
        rc = err_set(&why, SHOAL_EUNSUPPORTED,
                     "the issuer has no key for ES256, or for RS256 with 2048 to 8192 bits");
    }
    const char *trouble = rc == SHOAL_OK ? "" : err_why(&why, rc);
    const bool is_news = strcmp(trouble, o->status.trouble) != 0 && !atomic_load(&o->stop);
    if (rc != SHOAL_OK && is_news) {
        log_warn("the issuer's keys cannot be fetched", LOG_ERR(rc, &why));
    } else if (rc == SHOAL_OK && (is_news || keys != o->keys)) {
        log_info("the issuer's keys were fetched", LOG_U64("keys", jwks_len(keys)));
    }
    mutex_lock(&o->lock);
    if (keys != NULL) {
        jwks_unref(o->keys);
        o->keys = keys;
        o->keys_fetch = o->fetches_begun;
        o->keys_ms = clock_mono_ms(o->config.clock);
        o->status.last_success_s = clock_wall_ns(o->config.clock) / NS_PER_S;
        o->status.endpoints = endpoints;
        for (size_t i = 0; i < jwks_len(keys); i++) {
            (void)see_key_id(o, jwks_id(keys, i)); /* Once withdrawn, it is refused at once. */
        }
    }
    (void)snprintf(o->status.trouble, sizeof(o->status.trouble), "%s", trouble);
    o->wants_refetch = o->wants_refetch || rc != SHOAL_OK;
    o->ended_ns = clock_mono_ns(o->config.clock);
    cond_broadcast(&o->changed);
}

static uint64_t pause_ns(const struct oidc *o)
{
    const bool is_early = o->wants_refetch && OIDC_REFETCH_MS < o->config.refresh_ms;
    return (is_early ? OIDC_REFETCH_MS : o->config.refresh_ms) * NS_PER_MS;
}

static enum shoal_err run(void *arg, struct errbuf *why)
{
    struct oidc *o = arg;
    (void)why;
    SCOPED_LOCK(&o->lock);
    if (o->ended_ns == 0 || clock_mono_ns(o->config.clock) >= o->ended_ns + pause_ns(o)) {
        refresh(o);
    }
    job_wake_at(&o->job, o->config.clock, o->ended_ns + pause_ns(o));
    return SHOAL_OK;
}

/* --- status ----------------------------------------------------------------------------------- */

static const char *const state_words[] = {
    [OIDC_UP] = "up", [OIDC_STALE] = "stale", [OIDC_DOWN] = "down", NULL
};
static const struct json_type state_type = {
    JSON_WORD_TYPE(state_words),
    .description = "`up`: the last fetch of its keys succeeded. `stale`: it failed, and the "
                   "earlier keys are still trusted. `down`: no token is accepted."
};

static const struct json_key status_keys[] = {
    { JSON_FIELD("url", struct oidc_status, url), .description = "Its address." },
    { JSON_FIELD_AS("state", struct oidc_status, state, state_type) },
    { JSON_FIELD("keys", struct oidc_status, keys),
      .description = "How many of its keys are trusted." },
    { JSON_FIELD_AS("last_success", struct oidc_status, last_success_s, json_time_type),
      .if_empty = JSON_LEFT_OUT, .description = "When its keys were last fetched." },
    { JSON_FIELD("trouble", struct oidc_status, trouble), .if_empty = JSON_LEFT_OUT,
      .description = "The reason if it is not up." },
};
const struct json_type oidc_status_type = { JSON_OBJECT_TYPE(struct oidc_status, status_keys) };

void oidc_get_status(struct oidc *o, struct oidc_status *out)
{
    mutex_lock(&o->lock);
    *out = o->status;
    out->keys = trusts_keys(o) ? jwks_len(o->keys) : 0;
    mutex_unlock(&o->lock);
    out->state = out->trouble[0] == '\0' ? OIDC_UP : OIDC_STALE;
    if (out->keys == 0) {
        out->state = OIDC_DOWN;
    }
}

static void set_gauge(const struct oidc *o, const char *name, const char *help, uint64_t value)
{
    const struct metric_desc desc = { .name = name, .help = help };
    struct metric_gauge *gauge = NULL;
    (void)metrics_gauge(o->config.metrics, &desc, &gauge);
    metric_set(gauge, (double)value);
}

void oidc_observe(struct oidc *o)
{
    struct oidc_status s;
    if (o == NULL) {
        return;
    }
    oidc_get_status(o, &s);
    set_gauge(o, "shoal_oidc_up", "1 if the last fetch of the issuer's keys succeeded.",
              s.state == OIDC_UP);
    set_gauge(o, "shoal_oidc_keys", "Keys of the issuer that are trusted.", s.keys);
    set_gauge(o, "shoal_oidc_last_success_timestamp_seconds",
              "When the issuer's keys were last fetched.", s.last_success_s);
}

/* --- life ------------------------------------------------------------------------------------- */

SCOPE_POINTER(struct oidc, oidc_free);

enum shoal_err oidc_new(const struct oidc_config *config, struct oidc **out, struct errbuf *why)
{
    static const struct metric_desc verifications = {
        .name = "shoal_oidc_verifications_total",
        .help = "Signatures of tokens that were checked, and not found in the cache."
    };
    *out = NULL;
    SCOPED(oidc_free) struct oidc *o = mem_calloc(1, sizeof(*o));
    TRY_ALLOC(o);
    o->config = *config;
    o->status = (struct oidc_status){ .url = config->issuer, .trouble = "it has not answered yet" };
    mutex_init(&o->lock);
    cond_init(&o->changed);
    (void)metrics_counter(config->metrics, &verifications, &o->verifications);
    TRY(oidc_rules_init(&o->rules, config->grants, config->tenant_claim != NULL, why));
    o->job = (struct job){ .name = "oidc", .run = run, .arg = o };
    TRY(job_start(&o->job, why));
    const uint64_t until_ns = clock_mono_ns(config->clock) + FIRST_FETCH_WAIT_NS;
    mutex_lock(&o->lock);
    while (o->ended_ns == 0 && clock_wait_until(config->clock, &o->changed, &o->lock, until_ns)) {
    }
    mutex_unlock(&o->lock);
    *out = TAKE(o);
    return SHOAL_OK;
}

void oidc_free(struct oidc *o)
{
    if (o == NULL) {
        return;
    }
    atomic_store(&o->stop, true);
    job_stop(&o->job);
    jwks_unref(o->keys);
    oidc_rules_release(&o->rules);
    cond_release(&o->changed);
    mutex_release(&o->lock);
    mem_free(o);
}

const struct oidc_config *oidc_config_of(const struct oidc *o)
{
    return &o->config;
}

const struct oidc_rules *oidc_rules_of(const struct oidc *o)
{
    return &o->rules;
}
