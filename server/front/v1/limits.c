/* Limits for other programs: they ask the limiter that this server's own requests are counted by.
 */
#include "base/json/json_read.h"
#include "limit/loans.h"
#include "server/front/http/call.h"
#include "server/front/v1/access_handlers.h"
#include "server/limits/usage.h"

#include <inttypes.h>
#include <stdio.h>

/* Names that are shown. */
#define USES_DEFAULT 100u
/* Bytes of a name that the asking program has chosen. */
#define KEY_MAX 200
/* When a key of a tenant will leave is not known. */
#define SHARE_RETRY_S 5

struct check_words {
    struct slice key;
    struct slice limits;
    struct limit_cost cost;
    bool reserve;
    bool refuse;
};

struct settle_words {
    struct slice reservation;
    struct limit_cost used;
};

/* --- reading ---------------------------------------------------------------------------------- */

static bool find_unit(struct slice name, enum limit_unit *out)
{
    for (size_t i = 0; i < LIMIT_UNITS_LEN; i++) {
        if (slice_is(name, limit_unit_name((enum limit_unit)i)) && i != LIMIT_TOKENS) {
            *out = (enum limit_unit)i;
            return true;
        }
    }
    return false;
}

/* {"requests": 1, "generated_tokens": 200} */
static enum shoal_err take_cost(struct json_reader *r, struct json_value v, void *cost_out)
{
    struct limit_cost *cost = cost_out;
    struct slice unit;
    struct json_value amount;
    if (json_kind(v) != JSON_OBJECT) {
        return json_wrong(r, v, "an object of units and amounts");
    }
    for (struct json_iter it = json_iter(v); json_next(&it, &unit, &amount);) {
        enum limit_unit which;
        uint64_t n;
        if (!find_unit(unit, &which)) {
            return err_set(r->why, SHOAL_EINVAL, "\"%.*s\" is no unit; docs/limits.md lists them",
                           (int)(unit.len < JSON_QUOTE_MAX ? unit.len : JSON_QUOTE_MAX), unit.data);
        }
        if (!json_u64(amount, &n) || n > LIMIT_AMOUNT_MAX) {
            return err_set(r->why, SHOAL_EINVAL, "%s: must be a whole number up to %" PRIu64,
                           limit_unit_name(which), LIMIT_AMOUNT_MAX);
        }
        cost->amount[which] = n;
    }
    return SHOAL_OK;
}

static enum shoal_err read_check(struct rest_call *call, struct check_words *out)
{
    static const struct json_key keys[] = {
        { JSON_TO_TEXT("key", struct check_words, key) },
        { JSON_TO_TEXT("limits", struct check_words, limits) },
        { JSON_TO(struct limit_cost, "cost", struct check_words, cost, take_cost) },
        { JSON_TO_BOOL("reserve", struct check_words, reserve) },
        { JSON_TO_BOOL("refuse", struct check_words, refuse) },
    };
    struct json_reader r = { .why = &call->base.why, .manner = JSON_OF_SETTINGS };
    struct json_value body;
    struct json_value cost;
    *out = (struct check_words){ .reserve = false };
    enum shoal_err rc = rest_body_or_empty(call, &body);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = JSON_READ_CLOSED(&r, body, keys, out);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (!json_given(body, "cost", &cost)) {
        out->cost.amount[LIMIT_REQUESTS] = 1;
    }
    if (out->key.len > KEY_MAX) {
        return err_set(&call->base.why, SHOAL_EVALIDATION, "key: over %d bytes", KEY_MAX);
    }
    if (out->limits.len > 0 && out->key.len == 0) {
        return err_set(&call->base.why, SHOAL_EVALIDATION,
                       "limits: they are for a key of yours; name it in \"key\"");
    }
    if (out->cost.amount[LIMIT_CONCURRENT_REQUESTS] > 0 && !out->reserve) {
        return err_set(&call->base.why, SHOAL_EVALIDATION,
                       "cost: concurrent_requests are held until they are settled: send "
                       "\"reserve\": true");
    }
    return SHOAL_OK;
}

/* The asking tenant's level, whose rules hold for its keys unless they have others. */
static const struct limit_rules *rules_of_tenant(const struct limit_who *who)
{
    for (size_t i = 0; i < who->len; i++) {
        if (who->levels[i].kind == LIMIT_TENANT) {
            return who->levels[i].rules;
        }
    }
    return NULL;
}

/* Without a key: whoever asks. With one: a budget of its own below the name of who asks, so that
 * two tenants never share one. */
static enum shoal_err find_who(struct rest_call *call, const struct check_words *words,
                               struct limit_who *out)
{
    struct limit_rules *rules = NULL;
    struct buf name;
    *out = call->base.caller->who;
    if (words->key.len == 0) {
        return SHOAL_OK;
    }
    if (words->limits.len > 0) {
        rules = arena_array(call->base.arena, 1, sizeof(*rules));
        if (rules == NULL) {
            return SHOAL_ENOMEM;
        }
        const enum shoal_err rc = limit_rules_parse(words->limits, rules, &call->base.why);
        if (rc != SHOAL_OK) {
            return rc == SHOAL_EPARSE ? SHOAL_EVALIDATION : rc;
        }
    }
    *out = (struct limit_who){ .len = 1 };
    out->levels[0].kind = LIMIT_GUEST;
    out->levels[0].rules = rules != NULL ? rules : rules_of_tenant(&call->base.caller->who);
    buf_init(&name, LIMIT_TENANT_MAX);
    (void)buf_append_slice(&name, call->base.caller->tenant);
    (void)buf_append_str(&name, "/");
    (void)buf_append_slice(&name, words->key);
    return buf_keep(&name, call->base.arena, &out->levels[0].name);
}

/* --- answering -------------------------------------------------------------------------------- */

/* null for never. */
static void put_ms(struct json_writer *w, const char *key, uint64_t ms)
{
    json_key(w, key);
    if (ms == LIMIT_NEVER) {
        json_put_null(w);
    } else {
        json_put_u64(w, ms);
    }
}

static void put_rule(struct json_writer *w, const struct limit_rule *rule)
{
    json_member_str(w, "name", rule->name);
    json_member_str(w, "unit", limit_unit_name(rule->unit));
    json_member_u64(w, "quota", rule->quota);
    json_member_u64(w, "window_s", rule->window_s);
    json_member_u64(w, "burst", rule->burst);
    json_member_bool(w, "dry_run", rule->dry_run);
}

static void put_status(struct json_writer *w, const struct limit_status *s)
{
    json_begin_object(w);
    put_rule(w, s->rule);
    json_member_str(w, "of", limit_kind_name(s->kind));
    json_member_bool(w, "refused", s->refused);
    json_member_u64(w, "remaining", s->remaining);
    put_ms(w, "more_after_ms", s->more_after_ms);
    put_ms(w, "retry_after_ms", s->retry_after_ms);
    json_end_object(w);
}

static void put_decision(struct json_writer *w, const struct limit_decision *d,
                         const char *reservation)
{
    struct errbuf why;
    json_begin_object(w);
    json_member_bool(w, "allowed", d->allowed);
    json_member_u64(w, "wait_ms", (d->wait_ns + 999999) / 1000000);
    put_ms(w, "retry_after_ms", d->retry_after_ms);
    if (!d->allowed) {
        (void)limit_refuse(d, &why);
        json_member_str(w, "error", why.text);
    }
    if (reservation != NULL) {
        json_member_str(w, "reservation", reservation);
    }
    json_key(w, "limits");
    json_begin_array(w);
    for (size_t i = 0; i < d->statuses_len; i++) {
        put_status(w, &d->statuses[i]);
    }
    json_end_array(w);
    json_end_object(w);
}

static enum shoal_err refuse_without_limits(struct rest_call *call)
{
    return err_set(&call->base.why, SHOAL_EUNSUPPORTED, "rate limits, which a server keeps");
}

static enum shoal_err need_limiter(struct rest_call *call)
{
    return gateway_limiter(call->base.gateway) != NULL ? SHOAL_OK : refuse_without_limits(call);
}

enum shoal_err rest_check_limits(struct rest_call *call)
{
    struct check_words words;
    struct limit_who who;
    char id[LOAN_ID_LEN + 1];
    struct limit_decision *d = arena_array(call->base.arena, 1, sizeof(*d));
    struct limiter *limiter = gateway_limiter(call->base.gateway);
    enum shoal_err rc = d == NULL ? SHOAL_ENOMEM : need_limiter(call);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = read_check(call, &words);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = find_who(call, &words, &who);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = budget_ask(limiter, &who, &words.cost, call->base.ctx.clock, d);
    if (rc == SHOAL_ELIMITED) {
        call->base.retry_after_s = SHARE_RETRY_S;
        return err_set(&call->base.why, rc,
                       "key: this tenant has as many keys counted as its share of the server "
                       "allows; a key leaves when its budget is full again");
    }
    if (rc != SHOAL_OK) {
        return err_set(&call->base.why, rc, "the limits cannot be asked: %s", err_text(rc));
    }
    call->base.told = d;
    if (!d->allowed && words.refuse) {
        return limit_refuse(d, &call->base.why);
    }
    const bool is_open = d->allowed && words.reserve;
    if (is_open) {
        rc = loans_add(call->base.service->loans, call->base.caller->tenant, &who, &d->reservation,
                       clock_mono_ns(call->base.ctx.clock), id);
    }
    if (rc != SHOAL_OK) {
        return err_set(&call->base.why, rc, "too many reservations are open; settle them");
    }
    put_decision(&call->w, d, is_open ? id : NULL);
    return SHOAL_OK;
}

enum shoal_err rest_settle_limits(struct rest_call *call)
{
    static const struct json_key keys[] = {
        { JSON_TO_TEXT("reservation", struct settle_words, reservation), .required = true },
        { JSON_TO(struct limit_cost, "used", struct settle_words, used, take_cost),
          .required = true },
    };
    struct json_reader r = { .why = &call->base.why, .manner = JSON_OF_SETTINGS };
    struct settle_words words = { .reservation = { NULL, 0 } };
    struct json_value body;
    enum shoal_err rc = need_limiter(call);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = rest_body(call, &body);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = JSON_READ_CLOSED(&r, body, keys, &words);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = loans_settle(call->base.service->loans, call->base.caller->tenant, words.reservation,
                      &words.used, clock_mono_ns(call->base.ctx.clock));
    if (rc != SHOAL_OK) {
        return err_set(&call->base.why, rc,
                       "no such reservation; it is settled already, or %u s are over", LOANS_S);
    }
    json_put_bool(&call->w, true);
    return SHOAL_OK;
}

/* --- who uses what ---------------------------------------------------------------------------- */

static void put_use(struct json_writer *w, const struct limit_use *use)
{
    json_begin_object(w);
    json_member_str(w, "of", limit_kind_name(use->kind));
    json_member_str(w, "who", use->who);
    json_key(w, "limit");
    json_begin_object(w);
    put_rule(w, &use->rule);
    json_end_object(w);
    json_member_u64(w, "remaining", use->remaining);
    put_ms(w, "reset_after_ms", use->reset_after_ms);
    json_end_object(w);
}

/* Who has used the largest part of what a rule holds comes first. An empty tenant: all. */
static enum shoal_err list_uses(struct rest_call *call, struct slice tenant)
{
    struct limit_uses uses = { .tenant = tenant,
                               .max = call->base.options.limit == 0 ? USES_DEFAULT
                                                                    : call->base.options.limit };
    if (uses.max > USAGE_USES_MAX) {
        return err_set(&call->base.why, SHOAL_EVALIDATION,
                       "query argument limit: must be from 1 to %u", USAGE_USES_MAX);
    }
    if (call->base.service->config.usage == NULL) {
        return refuse_without_limits(call);
    }
    uses.list = arena_array(call->base.arena, uses.max, sizeof(*uses.list));
    const enum shoal_err rc = uses.list == NULL
                                  ? SHOAL_ENOMEM
                                  : usage_gather(call->base.service->config.usage, &uses);
    if (rc != SHOAL_OK) {
        return rc;
    }
    json_begin_array(&call->w);
    for (size_t i = 0; i < uses.len; i++) {
        put_use(&call->w, &uses.list[i]);
    }
    json_end_array(&call->w);
    return SHOAL_OK;
}

enum shoal_err rest_list_limits(struct rest_call *call)
{
    return list_uses(call, SLICE_LIT(""));
}

/* The catalog need not know the tenant: a JWT may name any. */
enum shoal_err rest_list_limits_of_tenant(struct rest_call *call)
{
    const struct slice name = call->base.names[0];
    const enum shoal_err rc = catalog_tenant_check_name(name, &call->base.why);
    return rc == SHOAL_OK ? list_uses(call, name) : rc;
}
