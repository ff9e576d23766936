/* Asking the server's limiter for others: two routes, with structs around them. */
#include "base/json/json.h"
#include "client/handle.h"

#include <stdio.h>

#define BODY_MAX (16u << 10)

static void put_cost(struct json_writer *w, const char *key, const struct shoal_cost *cost)
{
    const struct {
        const char *unit;
        uint64_t amount;
    } amounts[] = {
        { "requests", cost->requests },
        { "concurrent_requests", cost->concurrent_requests },
        { "points_written", cost->points_written },
        { "bytes_written", cost->bytes_written },
        { "bytes_read", cost->bytes_read },
        { "embedded_tokens", cost->embedded_tokens },
        { "prompt_tokens", cost->prompt_tokens },
        { "generated_tokens", cost->generated_tokens },
    };
    json_open_object(w, key);
    for (size_t i = 0; i < sizeof(amounts) / sizeof(amounts[0]); i++) {
        if (amounts[i].amount > 0) {
            json_member_u64(w, amounts[i].unit, amounts[i].amount);
        }
    }
    json_end_object(w);
}

static enum shoal_err read_decision(struct json_value result, struct shoal_limits *out,
                                    struct errbuf *why)
{
    struct json_value v;
    struct slice reservation = { "", 0 };
    if (!json_get(result, "allowed", &v) || !json_bool(v, &out->allowed)) {
        return err_set(why, SHOAL_EPROTO, "the server did not say whether it is allowed");
    }
    out->wait_ms = json_u64_or(result, "wait_ms", 0);
    out->retry_after_ms = json_u64_or(result, "retry_after_ms", SHOAL_LIMIT_NEVER);
    if (json_get(result, "reservation", &v) && json_string(v, &reservation)) {
        (void)snprintf(out->reservation, sizeof(out->reservation), "%.*s", (int)reservation.len,
                       reservation.data);
    }
    return SHOAL_OK;
}

int shoal_limits_check(struct shoal *db, const struct shoal_limits_ask *ask,
                       struct shoal_limits *out, char *why)
{
    struct errbuf err = { 0 };
    struct json_writer w;
    struct buf body;
    struct json_doc *doc = NULL;
    struct json_value result;
    *out = (struct shoal_limits){ .allowed = false };
    json_begin_body(&w, &body, BODY_MAX);
    if (ask->key != NULL) {
        json_member_str(&w, "key", ask->key);
    }
    if (ask->limits != NULL) {
        json_member_str(&w, "limits", ask->limits);
    }
    put_cost(&w, "cost", &ask->cost);
    json_member_bool(&w, "reserve", ask->reserve);
    json_end_object(&w);
    enum shoal_err rc = handle__call_path(db, "POST", "/v1/limits/check", &body, &doc, &result,
                                          &err);
    if (rc == SHOAL_OK) {
        rc = read_decision(result, out, &err);
    }
    json_free(doc);
    buf_release(&body);
    return handle__finish(rc, &err, why);
}

int shoal_limits_settle(struct shoal *db, const char *reservation, const struct shoal_cost *used,
                        char *why)
{
    struct errbuf err = { 0 };
    struct json_writer w;
    struct buf body;
    struct json_doc *doc = NULL;
    struct json_value result;
    json_begin_body(&w, &body, BODY_MAX);
    json_member_str(&w, "reservation", reservation);
    put_cost(&w, "used", used);
    json_end_object(&w);
    const enum shoal_err rc = handle__call_path(db, "POST", "/v1/limits/settle", &body, &doc,
                                                &result, &err);
    json_free(doc);
    buf_release(&body);
    return handle__finish(rc, &err, why);
}
