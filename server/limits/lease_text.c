#include "server/limits/lease_text.h"

#include "base/json/json_members.h"

#include <string.h>

#define RULE_TEXT_MAX 512

/* Members of the object that is open. */
static void put_budget(struct json_writer *w, enum limit_kind kind, struct slice name,
                       const struct limit_rule *rule)
{
    struct buf text;
    buf_init(&text, RULE_TEXT_MAX);
    (void)limit_print_rule(rule, &text);
    json_member_u64(w, "kind", kind);
    json_member_string(w, "name", name);
    json_member_string(w, "rule", buf_slice(&text));
    buf_release(&text);
}

static enum shoal_err read_budget(struct json_value v, enum limit_kind *kind, struct slice *name,
                                  struct limit_rule *rule, struct errbuf *why)
{
    struct limit_rules rules;
    const uint64_t number = json_u64_or(v, "kind", 0);
    *name = json_string_or(v, "name", "");
    if (name->len > LIMIT_TENANT_MAX || number >= LIMIT_KINDS_LEN) {
        return err_set(why, SHOAL_EPARSE, "an ask about no budget");
    }
    if (limit_rules_parse(json_string_or(v, "rule", ""), &rules, why) != SHOAL_OK ||
        rules.len != 1) {
        return err_set(why, SHOAL_EPARSE, "an ask about no rule");
    }
    *kind = (enum limit_kind)number;
    *rule = rules.rules[0];
    return SHOAL_OK;
}

void lease_text_put_ask(struct json_writer *w, const struct lease_ask *ask)
{
    json_begin_object(w);
    put_budget(w, ask->kind, slice_make(ask->name, ask->name_len), &ask->rule);
    json_key(w, "returns");
    json_begin_array(w);
    for (size_t i = 0; i < ask->returns_len; i++) {
        json_begin_array(w);
        json_put_u64(w, ask->returns[i].id);
        json_put_u64(w, ask->returns[i].used);
        json_end_array(w);
    }
    json_end_array(w);
    json_member_u64(w, "owed", ask->owed);
    json_member_u64(w, "back", ask->back);
    json_member_u64(w, "back_ms", ask->back_ms);
    json_member_u64(w, "need", ask->need);
    json_member_u64(w, "want", ask->want);
    json_member_bool(w, "some", ask->some);
    json_end_object(w);
}

static void read_returns(struct json_value list, struct lease_ask *out)
{
    struct json_value pair;
    for (struct json_iter it = json_iter(list); json_next(&it, NULL, &pair);) {
        struct json_value v;
        uint64_t numbers[2] = { 0 };
        size_t n = 0;
        for (struct json_iter in = json_iter(pair); n < 2 && json_next(&in, NULL, &v);) {
            (void)json_u64(v, &numbers[n++]);
        }
        if (out->returns_len < LEASES_HELD_MAX) {
            out->returns[out->returns_len++] = (struct lease_return){ .id = numbers[0],
                                                                      .used = numbers[1] };
        }
    }
}

enum shoal_err lease_text_read_ask(struct json_value v, struct lease_ask *out, struct errbuf *why)
{
    struct json_value member;
    struct slice name;
    *out = (struct lease_ask){ .name_len = 0 };
    const enum shoal_err rc = read_budget(v, &out->kind, &name, &out->rule, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    memcpy(out->name, name.data, name.len);
    out->name_len = name.len;
    if (json_get(v, "returns", &member) && json_kind(member) == JSON_ARRAY) {
        read_returns(member, out);
    }
    out->owed = json_u64_or(v, "owed", 0);
    out->back = json_u64_or(v, "back", 0);
    out->back_ms = json_u64_or(v, "back_ms", 0);
    out->need = json_u64_or(v, "need", 0);
    out->want = json_u64_or(v, "want", 0);
    out->some = json_is_true(v, "some");
    return SHOAL_OK;
}

void lease_text_put_reply(struct json_writer *w, const struct lease_reply *reply)
{
    json_begin_object(w);
    json_member_u64(w, "id", reply->id);
    json_member_u64(w, "amount", reply->amount);
    json_member_u64(w, "left", reply->left);
    json_member_u64(w, "retry_after_ms", reply->retry_after_ms);
    json_member_u64(w, "wait_us", reply->wait_us);
    json_end_object(w);
}

bool lease_text_read_reply(struct json_value v, struct lease_reply *out)
{
    *out = (struct lease_reply){ .id = json_u64_or(v, "id", 0),
                                 .amount = json_u64_or(v, "amount", 0),
                                 .left = json_u64_or(v, "left", 0),
                                 .retry_after_ms = json_u64_or(v, "retry_after_ms", 0),
                                 .wait_us = json_u64_or(v, "wait_us", 0) };
    return json_kind(v) == JSON_OBJECT;
}

void lease_text_put_use(struct json_writer *w, const struct limit_use *use)
{
    json_begin_object(w);
    put_budget(w, use->kind, slice_from_str(use->who), &use->rule);
    json_member_u64(w, "source", use->source);
    json_member_u64(w, "remaining", use->remaining);
    json_member_u64(w, "reset_after_ms", use->reset_after_ms);
    json_end_object(w);
}

bool lease_text_read_use(struct json_value v, struct slice *who, struct limit_use *out)
{
    const uint64_t source = json_u64_or(v, "source", 0);
    if (source >= LIMIT_SOURCES_LEN) {
        return false;
    }
    *out = (struct limit_use){ .source = (enum limit_source)source,
                               .remaining = json_u64_or(v, "remaining", 0),
                               .reset_after_ms = json_u64_or(v, "reset_after_ms", 0) };
    return read_budget(v, &out->kind, who, &out->rule, NULL) == SHOAL_OK;
}
