/* The operations on rate limits. Other programs ask the limiter that counts this server's own
 * requests, and operators see who uses how much. */
#include "base/err_cause.h"
#include "base/scope.h"
#include "limit/loans.h"
#include "server/limits/storage_quota.h"
#include "server/limits/usage.h"
#include "server/service/service.h"

#include <inttypes.h>

/* A list has so many entries, unless the request says otherwise. */
#define USAGE_DEFAULT 100U
/* A key that the asking program has chosen has at most so many bytes. */
#define KEY_MAX 200
/* Nobody knows when a tenant's next key leaves the limiter, so this is a guess. */
#define SHARE_RETRY_S 5

static enum shoal_err refuse_without_limiter(struct call *call)
{
    return err_set(&call->why, SHOAL_EUNSUPPORTED, "rate limits, which a server keeps");
}

static enum shoal_err has_limiter(struct call *call)
{
    return gateway_limiter(call->gateway) != NULL ? SHOAL_OK : refuse_without_limiter(call);
}

/* --- types of several operations -------------------------------------------------------------- */

#define WORD(name, text) text,
static const char *const unit_words[] = { LIMIT_UNIT_LIST(WORD) NULL };
static const char *const kind_words[] = { LIMIT_KIND_LIST(WORD) NULL };
static const struct json_type unit_type = { JSON_WORD_TYPE(unit_words) };
static const struct json_type kind_type = {
    JSON_WORD_TYPE(kind_words),
    .description = "The budget's owner. A `guest` is a key that another program named."
};

/* A cost has a key for each unit but "tokens", which is the sum of three others, and
 * "stored_bytes", which are measured. */
#define AMOUNT(unit, text)                                                                   \
    { .name = (text),                                                                        \
      .take = (unit) == LIMIT_TOKENS || (unit) == LIMIT_STORED_BYTES ? NULL : json_take_u64, \
      .max = LIMIT_AMOUNT_MAX,                                                               \
      .description = (unit) == LIMIT_MONEY ? "Millionths of the currency."                   \
                                           : "The amount of this unit." },
static const struct json_key cost_keys[] = { LIMIT_UNIT_LIST(AMOUNT) };
static const struct json_type cost_type = { JSON_OBJECT_TYPE(struct limit_cost, cost_keys) };

static enum shoal_err take_cost(struct json_reader *r, struct json_value v, void *cost_out)
{
    struct limit_cost *cost = cost_out;
    struct slice unit;
    struct json_value amount;
    if (json_kind(v) != JSON_OBJECT) {
        return json_wrong(r, v, "an object of units and amounts");
    }
    for (struct json_iter it = json_iter(v); json_next(&it, &unit, &amount);) {
        const struct json_key *key = json_find_key(cost_keys, LIMIT_UNITS_LEN, unit);
        uint64_t n = 0;
        if (key == NULL || key->take == NULL) {
            return err_set(r->why, SHOAL_EINVAL, "\"%.*s\" is no unit; docs/limits.md lists them",
                           (int)(unit.len < JSON_QUOTE_MAX ? unit.len : JSON_QUOTE_MAX), unit.data);
        }
        if (!json_u64(amount, &n) || n > key->max) {
            return err_set(r->why, SHOAL_EINVAL, "%s: must be a whole number up to %" PRIu64,
                           key->name, key->max);
        }
        cost->amount[key - cost_keys] = n;
    }
    return SHOAL_OK;
}

static void write_delay(struct json_writer *w, const void *ms)
{
    if (*(const uint64_t *)ms == LIMIT_NEVER) {
        json_put_null(w);
    } else {
        json_put_u64(w, *(const uint64_t *)ms);
    }
}

/* A delay is in milliseconds, and null means never. */
static const struct json_type delay_type = { .schema = "{\"type\":[\"integer\",\"null\"]}",
                                             .write = write_delay };

static const struct json_key rule_keys[] = {
    { JSON_FIELD("name", struct limit_rule, name), .description = "The rule's name." },
    { JSON_FIELD_AS("unit", struct limit_rule, unit, unit_type),
      .description = "What it counts. `money` is in millionths." },
    { JSON_FIELD("quota", struct limit_rule, quota),
      .description = "How much it allows in a window." },
    { JSON_FIELD("window_s", struct limit_rule, window_s),
      .description = "The length of the window; 0 for concurrent requests and stored bytes." },
    { JSON_FIELD("burst", struct limit_rule, burst),
      .description = "How much may be used at once." },
    { JSON_FIELD("dry_run", struct limit_rule, dry_run),
      .description = "With `true`, the rule counts but never refuses." },
};
static const struct json_type rule_type = { JSON_OBJECT_TYPE(struct limit_rule, rule_keys) };

/* --- check ------------------------------------------------------------------------------------ */

struct check_request {
    struct slice key;    /* empty: the caller's own budget */
    struct slice limits; /* rules for that key; empty: those of the caller's tenant */
    struct limit_cost cost;
    bool reserve; /* The cost is an estimate, which is settled later. */
    bool refuse;  /* A denial is an error instead of a reply. */
};

static const struct json_key check_keys[] = {
    { JSON_FIELD_OPT("key", struct check_request, key),
      .description = "Any name of up to 200 bytes; by default the caller's own budget is used." },
    { JSON_FIELD_OPT("limits", struct check_request, limits),
      .description = "The rules for `key`, as `api=requests:10/s`; by default the tenant's." },
    { JSON_FIELD_AS("cost", struct check_request, cost, cost_type), .take = take_cost,
      .description = "The amounts to charge, by unit; by default one request." },
    { JSON_FIELD_OPT("reserve", struct check_request, reserve),
      .description = "The cost is an estimate, and the result has a `reservation` to settle." },
    { JSON_FIELD_OPT("refuse", struct check_request, refuse),
      .description = "With `true`, a refusal is an error with status 429." },
};

/* A check that names no cost takes one request. */
static enum shoal_err take_check(struct json_reader *r, struct json_value v, void *check_out)
{
    struct check_request *out = check_out;
    struct json_value cost;
    const enum shoal_err rc = JSON_READ_CLOSED(r, v, check_keys, out);
    if (rc == SHOAL_OK && !json_given(v, "cost", &cost)) {
        out->cost.amount[LIMIT_REQUESTS] = 1;
    }
    return rc;
}

static const struct json_type check_type = { JSON_OBJECT_TYPE(struct check_request, check_keys),
                                             .manner = JSON_OF_SETTINGS, .take = take_check };

static const struct json_key status_keys[] = {
    { JSON_FIELD_POINTER(NULL, struct limit_status, rule, rule_type) },
    { JSON_FIELD_AS("of", struct limit_status, kind, kind_type) },
    { JSON_FIELD("refused", struct limit_status, refused),
      .description = "Whether this rule refuses, or would without `dry_run`." },
    { JSON_FIELD("remaining", struct limit_status, remaining), .description = "How much is left." },
    { JSON_FIELD_AS("more_after_ms", struct limit_status, more_after_ms, delay_type),
      .description = "When more will be left; 0 if the budget is full." },
    { JSON_FIELD_AS("retry_after_ms", struct limit_status, retry_after_ms, delay_type),
      .description = "When the same check will pass; null if it never will." },
};
static const struct json_type status_type = { JSON_OBJECT_TYPE(struct limit_status, status_keys) };

struct check_reply {
    struct limit_decision decision;
    uint64_t wait_ms;
    struct errbuf denial;
    char reservation[LOAN_ID_LEN + 1];
};

static const struct json_key decision_keys[] = {
    { JSON_FIELD("allowed", struct check_reply, decision.allowed),
      .description = "Whether the cost was charged." },
    { JSON_FIELD("wait_ms", struct check_reply, wait_ms),
      .description =
          "How long to wait before the work begins. Only a `leaky_queue` asks for that." },
    { JSON_FIELD_AS("retry_after_ms", struct check_reply, decision.retry_after_ms, delay_type),
      .description = "When the same check will pass; null if it never will." },
    { JSON_FIELD("error", struct check_reply, denial.text), .if_empty = JSON_LEFT_OUT,
      .description = "Why it was refused, as a message for your client." },
    { JSON_FIELD("reservation", struct check_reply, reservation), .if_empty = JSON_LEFT_OUT,
      .description = "The id to settle within ten minutes, with `reserve`." },
    { JSON_FIELD_ARRAY("limits", struct check_reply, decision.statuses, decision.statuses_len,
                       status_type),
      .description = "The state of each rule that was checked." },
};
static const struct json_type decision_type = { JSON_OBJECT_TYPE(struct check_reply,
                                                                 decision_keys) };

static enum shoal_err validate(const struct check_request *in, struct errbuf *why)
{
    if (in->key.len > KEY_MAX) {
        return err_set(why, SHOAL_EVALIDATION, "key: over %d bytes", KEY_MAX);
    }
    if (in->limits.len > 0 && in->key.len == 0) {
        return err_set(why, SHOAL_EVALIDATION,
                       "limits: they are for a key of yours; name it in \"key\"");
    }
    if (in->cost.amount[LIMIT_CONCURRENT_REQUESTS] > 0 && !in->reserve) {
        return err_set(why, SHOAL_EVALIDATION,
                       "cost: concurrent_requests are held until they are settled: send "
                       "\"reserve\": true");
    }
    return SHOAL_OK;
}

static const struct limit_rules *rules_of_tenant(const struct limit_who *who)
{
    for (size_t i = 0; i < who->len; i++) {
        if (who->levels[i].kind == LIMIT_TENANT) {
            return who->levels[i].rules;
        }
    }
    return NULL;
}

/* A key has a budget of its own below the caller's tenant, so that two tenants never share one. */
static enum shoal_err budget_of_key(struct call *call, const struct check_request *in,
                                    struct limit_who *out)
{
    struct limit_rules *rules = NULL;
    if (in->limits.len > 0) {
        rules = arena_array(call->arena, 1, sizeof(*rules));
        TRY_ALLOC(rules);
        const enum shoal_err rc = limit_rules_parse(in->limits, rules, &call->why);
        if (rc != SHOAL_OK) {
            return rc == SHOAL_EPARSE ? SHOAL_EVALIDATION : rc;
        }
    }
    if (limit_rules_count(rules, LIMIT_STORED_BYTES)) {
        return err_set(&call->why, SHOAL_EVALIDATION, "limits: only a tenant has stored_bytes");
    }
    *out = (struct limit_who){ .len = 1 };
    out->levels[0].kind = LIMIT_GUEST;
    out->levels[0].rules = rules != NULL ? rules : rules_of_tenant(&call->caller->who);
    struct buf name;
    buf_init(&name, LIMIT_TENANT_MAX);
    (void)buf_append_slice(&name, call->caller->account);
    (void)buf_append_str(&name, "/");
    (void)buf_append_slice(&name, in->key);
    return buf_keep(&name, call->arena, &out->levels[0].name);
}

static enum shoal_err check_limits(struct call *call, const void *request, void *reply)
{
    const struct check_request *in = request;
    struct check_reply *out = reply;
    struct limit_decision *d = &out->decision;
    struct limit_who who = call->caller->who;
    TRY(validate(in, &call->why));
    if (in->key.len > 0) {
        TRY(budget_of_key(call, in, &who));
    }
    enum shoal_err rc = budget_ask(gateway_limiter(call->gateway), &who, &in->cost, call->ctx.clock,
                                   d);
    if (rc == SHOAL_ELIMITED) {
        (void)err_set(&call->why, rc,
                      "key: this tenant has as many keys counted as its share of the server "
                      "allows; a key leaves when its budget is full again");
        return err_retry_after(&call->why, SHARE_RETRY_S, rc);
    }
    if (rc != SHOAL_OK) {
        return err_set(&call->why, rc, "the limits cannot be asked: %s", err_text(rc));
    }
    call->told = d;
    out->wait_ms = (d->wait_ns + 999999) / 1000000;
    if (!d->allowed) {
        rc = limit_refuse(d, in->refuse ? &call->why : &out->denial);
        return in->refuse ? rc : SHOAL_OK;
    }
    if (in->reserve) {
        rc = loans_add(call->service->loans, call->caller->account, &who, &d->reservation,
                       clock_mono_ns(call->ctx.clock), out->reservation);
    }
    return rc == SHOAL_OK ? rc
                          : err_set(&call->why, rc, "too many reservations are open; settle them");
}

const struct handler check_limits_handler = {
    .summary = "Charges a cost to the caller's rate limits, or to those of a key that it names.",
    .request = &check_type,
    .body_is_optional = true,
    .reply = &decision_type,
    .precondition = has_limiter,
    .run = check_limits,
    .example = "{\"key\": \"someone\", \"limits\": \"search=requests:5/s\"}",
};

/* --- settle ----------------------------------------------------------------------------------- */

struct settle_request {
    struct slice reservation;
    struct limit_cost used;
};

static const struct json_key settle_keys[] = {
    { JSON_FIELD("reservation", struct settle_request, reservation), .required = true,
      .description = "The id that a check at this server returned." },
    { JSON_FIELD_AS("used", struct settle_request, used, cost_type), .take = take_cost,
      .required = true, .description = "The amounts that were actually used, by unit." },
};
static const struct json_type settle_type = { JSON_OBJECT_TYPE(struct settle_request, settle_keys),
                                              .manner = JSON_OF_SETTINGS };

static enum shoal_err settle_limits(struct call *call, const void *request, void *reply)
{
    const struct settle_request *in = request;
    const enum shoal_err rc = loans_settle(call->service->loans, call->caller->account,
                                           in->reservation, &in->used,
                                           clock_mono_ns(call->ctx.clock));
    if (rc != SHOAL_OK) {
        return err_set(&call->why, rc,
                       "no such reservation; it is settled already, or %u s are over", LOANS_S);
    }
    *(bool *)reply = true;
    return SHOAL_OK;
}

const struct handler settle_limits_handler = {
    .summary = "Replaces the estimate of a reservation with the actual usage.",
    .request = &settle_type,
    .reply = &json_bool_type,
    .precondition = has_limiter,
    .run = settle_limits,
};

/* --- usage ------------------------------------------------------------------------------------ */

static const struct json_key use_keys[] = {
    { JSON_FIELD_AS("of", struct limit_use, kind, kind_type) },
    { JSON_FIELD("who", struct limit_use, who),
      .description = "The name of the budget's owner. A tenant's name has `%`, `/`, `:` and spaces "
                     "percent-encoded." },
    { JSON_FIELD_AS("limit", struct limit_use, rule, rule_type), .description = "The rule." },
    { JSON_FIELD("remaining", struct limit_use, remaining), .description = "How much is left." },
    { JSON_FIELD_AS("reset_after_ms", struct limit_use, reset_after_ms, delay_type),
      .description = "When the budget is full again, if nothing more is charged." },
};
static const struct json_type use_type = { .name = "LimitUse",
                                           JSON_OBJECT_TYPE(struct limit_use, use_keys) };

static const struct json_key usage_key = { JSON_FIELD_LIST(NULL, struct limit_uses, list, len,
                                                           use_type) };
static const struct json_type usage_type = { JSON_BARE_TYPE(struct limit_uses, usage_key) };

static enum shoal_err begin_list(struct call *call, uint32_t max, struct limit_uses *out)
{
    if (call->service->config.usage == NULL) {
        return refuse_without_limiter(call);
    }
    out->max = max;
    out->list = arena_array(call->arena, max, sizeof(*out->list));
    TRY_ALLOC(out->list);
    return SHOAL_OK;
}

/* A path that names no tenant lists all. The catalog need not know a tenant: a JWT may name any. */
static enum shoal_err list_limits(struct call *call, const void *request, void *reply)
{
    const struct slice tenant = call->names[0];
    uint32_t limit = 0;
    (void)request;
    if (tenant.len > 0) {
        TRY(tenant_name_check(tenant, &call->why));
    }
    TRY(call_limit(call, USAGE_DEFAULT, USAGE_USES_MAX, &limit));
    struct limit_uses *out = reply;
    TRY(begin_list(call, limit, out));
    const struct tenant_text account = tenant_account(tenant);
    const char *kept = arena_strndup(call->arena, account.text, strlen(account.text));
    TRY_ALLOC(kept);
    out->tenant = slice_from_str(kept);
    TRY(usage_gather(call->service->config.usage, out));
    return storage_quotas_list(call->service->storage, tenant, call->ctx.deadline_ns, out,
                               &call->why);
}

const struct handler list_limits_handler = {
    .summary = "Lists the usage of rate limits. The most depleted budget comes first.",
    .reply = &usage_type,
    .run = list_limits,
};

static enum shoal_err list_own_limits(struct call *call, const void *request, void *reply)
{
    struct limit_uses *out = reply;
    (void)request;
    TRY(begin_list(call, LIMIT_ASKED_MAX, out));
    const struct caller *c = call->caller;
    TRY(usage_gather_own(call->service->config.usage, c->account, &c->who, out));
    return c->owners_len == 0
               ? SHOAL_OK
               : storage_quotas_list(call->service->storage, c->owners[c->owners_len - 1],
                                     call->ctx.deadline_ns, out, &call->why);
}

const struct handler list_own_limits_handler = {
    .summary = "Lists the usage of the rate limits of the caller's key, tenant and parent.",
    .reply = &usage_type,
    .run = list_own_limits,
};
