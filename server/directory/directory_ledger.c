/* Quotas of days and months, from which the copy that leads lends (catalog_ledger.h). */
#include "base/json/json.h"
#include "server/catalog/catalog_command.h"
#include "server/catalog/catalog_ledger.h"
#include "server/directory/directory_private.h"

#include <assert.h>
#include <string.h>

/* Numbers of one ask, in the order of the struct. */
#define ASK_LEN 8
/* A command says what it is this early, also with a number (catalog_done.h). */
#define HEAD_BYTES 64

/* --- the asker -------------------------------------------------------------------------------- */

static void put_ask(struct json_writer *w, const struct ledger_ask *ask)
{
    const uint64_t numbers[ASK_LEN] = { ask->budget, ask->ends_s, ask->quota, ask->back,
                                        ask->owed,   ask->need,   ask->want,  ask->some };
    for (size_t i = 0; i < ASK_LEN; i++) {
        json_put_u64(w, numbers[i]);
    }
}

enum shoal_err directory_lend(struct directory *d, const struct ledger_ask *asks, size_t len,
                              uint64_t deadline_ns, struct ledger_grant *grants, struct errbuf *why)
{
    struct buf command;
    struct json_writer w;
    struct directory_answer answer = { .value = 0 };
    assert(len <= LEDGER_ASKS_MAX);
    buf_init(&command, CATALOG_COMMAND_MAX);
    json_writer_init(&w, &command);
    json_begin_object(&w);
    json_member_str(&w, "do", "lend");
    json_key(&w, "asks");
    json_begin_array(&w);
    for (size_t i = 0; i < len; i++) {
        put_ask(&w, &asks[i]);
    }
    json_end_array(&w);
    json_key(&w, "shares"); /* a list of its own, which earlier versions neither send nor read */
    json_begin_array(&w);
    for (size_t i = 0; i < len; i++) {
        json_put_u64(&w, asks[i].share);
    }
    json_end_array(&w);
    json_end_object(&w);
    enum shoal_err rc = command.failed;
    if (rc == SHOAL_OK) {
        rc = directory__change(d, buf_slice(&command), deadline_ns, &answer, why);
    }
    buf_release(&command);
    if (rc == SHOAL_OK && answer.grants_len != len) {
        return err_set(why, SHOAL_EPROTO, "the catalog has not answered to each ask for a quota");
    }
    if (rc == SHOAL_OK) {
        memcpy(grants, answer.grants, len * sizeof(grants[0]));
    }
    return rc;
}

/* It borrows nothing of an endless quota. */
enum shoal_err directory_read_ledger(struct directory *d, struct catalog_ledger_entry *entries,
                                     size_t len, uint64_t deadline_ns, struct errbuf *why)
{
    struct ledger_ask asks[LEDGER_ASKS_MAX] = { 0 };
    struct ledger_grant grants[LEDGER_ASKS_MAX];
    enum shoal_err rc = SHOAL_OK;
    for (size_t at = 0; at < len && rc == SHOAL_OK; at += LEDGER_ASKS_MAX) {
        const size_t n = len - at < LEDGER_ASKS_MAX ? len - at : LEDGER_ASKS_MAX;
        for (size_t i = 0; i < n; i++) {
            asks[i] = (struct ledger_ask){ .budget = entries[at + i].budget,
                                           .ends_s = entries[at + i].ends_s,
                                           .quota = UINT64_MAX };
        }
        rc = directory_lend(d, asks, n, deadline_ns, grants, why);
        for (size_t i = 0; i < n && rc == SHOAL_OK; i++) {
            entries[at + i].taken = UINT64_MAX - grants[i].left;
        }
    }
    return rc;
}

/* --- the copy that leads ---------------------------------------------------------------------- */

bool directory__is_lend(struct slice command)
{
    static const char mark[] = "\"do\":\"lend\"";
    const size_t head = command.len < HEAD_BYTES ? command.len : HEAD_BYTES;
    return memmem(command.data, head, mark, strlen(mark)) != NULL;
}

static enum shoal_err read_asks(struct slice command, struct ledger_ask *asks, size_t *len,
                                struct errbuf *why)
{
    struct json_doc *doc = NULL;
    struct json_value list;
    struct json_value v;
    uint64_t n[ASK_LEN];
    size_t at = 0;
    *len = 0;
    const enum shoal_err rc = json_parse(command, &doc, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    bool fits = json_get(json_root(doc), "asks", &list) && json_kind(list) == JSON_ARRAY &&
                json_len(list) <= ASK_LEN * LEDGER_ASKS_MAX && json_len(list) % ASK_LEN == 0;
    for (struct json_iter it = json_iter(list); fits && json_next(&it, NULL, &v);) {
        fits = json_u64(v, &n[at++]);
        if (at == ASK_LEN) {
            at = 0;
            asks[(*len)++] = (struct ledger_ask){
                n[0], n[1], n[2], n[3], n[4], n[5], n[6], n[7] != 0, 0,
            };
        }
    }
    if (fits && *len <= LEDGER_BATCH && json_get(json_root(doc), "shares", &list)) {
        at = 0;
        for (struct json_iter it = json_iter(list); fits && json_next(&it, NULL, &v); at++) {
            fits = at < *len && json_u64(v, &asks[at].share);
        }
    }
    json_free(doc);
    return fits ? SHOAL_OK
                : err_set(why, SHOAL_EPROTO, "the command that asks for quotas is malformed");
}

static bool only_reads(const struct ledger_ask *asks, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        if (asks[i].quota != UINT64_MAX ||
            (asks[i].back | asks[i].owed | asks[i].need | asks[i].want) != 0) {
            return false;
        }
    }
    return true;
}

/* Nothing is written for a read, which would make an entry of each budget that it names. */
static enum shoal_err read_left(struct catalog *c, const struct ledger_ask *asks, size_t len,
                                uint64_t deadline_ns, struct directory_answer *out,
                                struct errbuf *why)
{
    const enum shoal_err rc = catalog_read(c, deadline_ns, why);
    struct catalog_map *m = catalog_map_get(c);
    for (size_t i = 0; i < len; i++) {
        const uint64_t taken = catalog_ledger_taken(m, asks[i].budget, asks[i].ends_s);
        out->grants[i] = (struct ledger_grant){ .left = UINT64_MAX - taken };
    }
    catalog_map_unref(m);
    out->grants_len = rc == SHOAL_OK ? len : 0;
    return rc;
}

enum shoal_err directory__lend(struct directory *d, struct catalog *c, struct slice command,
                               uint64_t deadline_ns, struct directory_answer *out,
                               struct errbuf *why)
{
    struct ledger_ask asks[LEDGER_ASKS_MAX];
    size_t len = 0;
    enum shoal_err rc = read_asks(command, asks, &len, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (catalog_leads(c) == 0) {
        return err_set(why, SHOAL_ENOTLEADER, "another copy of the catalog leads");
    }
    if (only_reads(asks, len)) {
        return read_left(c, asks, len, deadline_ns, out, why);
    }
    do { /* others may take what was left meanwhile */
        struct buf taking;
        err_clear(why);
        buf_init(&taking, CATALOG_COMMAND_MAX);
        struct catalog_map *m = catalog_map_get(c);
        rc = catalog_ledger_lend(m, asks, len, clock_wall_ns(d->config.clock) / 1000000000u,
                                 out->grants, &taking, why);
        catalog_map_unref(m);
        if (rc == SHOAL_OK) {
            rc = catalog_propose(c, buf_slice(&taking), deadline_ns, &out->value, why);
        }
        buf_release(&taking);
    } while (rc == SHOAL_ECONFLICT && clock_mono_ns(d->config.clock) < deadline_ns);
    out->grants_len = rc == SHOAL_OK ? len : 0;
    return rc;
}
