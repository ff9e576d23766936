/* Quotas of days and months, from which the copy that leads lends (catalog_ledger.h). */
#include "base/json/json_codec.h"
#include "base/json/json_literal.h"
#include "server/catalog/catalog_command.h"
#include "server/catalog/catalog_ledger.h"
#include "server/directory/directory_private.h"

#include <assert.h>
#include <string.h>

/* Numbers of one ask, in the order of the struct. */
#define ASK_LEN 8
/* A command says what it is this early, also with a number (catalog_done.h). */
#define HEAD_BYTES 64

/* The numbers of all asks are one list. The shares and the formers are lists of their own, which
 * a process of 0.6.0 does not send or read. */
struct lend_command {
    uint64_t numbers[ASK_LEN * LEDGER_ASKS_MAX];
    size_t numbers_len;
    uint64_t shares[LEDGER_ASKS_MAX];
    size_t shares_len;
    uint64_t formers[LEDGER_FORMERS * LEDGER_ASKS_MAX];
    size_t formers_len;
};

static const struct json_key lend_keys[] = {
    { JSON_FIELD_ARRAY("asks", struct lend_command, numbers, numbers_len, json_u64_type),
      .required = true },
    { JSON_FIELD_ARRAY("shares", struct lend_command, shares, shares_len, json_u64_type),
      .is_checked = true },
    { JSON_FIELD_ARRAY("formers", struct lend_command, formers, formers_len, json_u64_type),
      .is_checked = true },
};
static const struct json_type lend_type = { JSON_OBJECT_TYPE(struct lend_command, lend_keys) };

/* --- the asker -------------------------------------------------------------------------------- */

enum shoal_err directory_lend(struct directory *d, const struct ledger_ask *asks, size_t len,
                              uint64_t deadline_ns, struct ledger_grant *grants, struct errbuf *why)
{
    SCOPED(buf_release) struct buf command = buf_make(CATALOG_COMMAND_MAX);
    struct directory_answer answer = { .value = 0 };
    struct lend_command lend;
    assert(len <= LEDGER_ASKS_MAX);
    for (size_t i = 0; i < len; i++) {
        const struct ledger_ask *a = &asks[i];
        const uint64_t numbers[ASK_LEN] = { a->budget, a->ends_s, a->quota, a->back,
                                            a->owed,   a->need,   a->want,  a->some };
        memcpy(&lend.numbers[i * ASK_LEN], numbers, sizeof(numbers));
        lend.shares[i] = a->share;
        memcpy(&lend.formers[i * LEDGER_FORMERS], a->formers, sizeof(a->formers));
    }
    TRY(JSON_BUILD(&command, KV("do", "lend"),
                   KV_LIST("asks", lend.numbers, len * ASK_LEN, json_u64_type),
                   KV_LIST("shares", lend.shares, len, json_u64_type),
                   KV_LIST("formers", lend.formers, len * LEDGER_FORMERS, json_u64_type)));
    TRY(directory__change(d, buf_slice(&command), deadline_ns, &answer, why));
    if (answer.grants_len != len) {
        return err_set(why, SHOAL_EPROTO, "the catalog has not answered to each ask for a quota");
    }
    memcpy(grants, answer.grants, len * sizeof(grants[0]));
    return SHOAL_OK;
}

/* It borrows nothing of an endless quota. */
enum shoal_err directory_read_ledger(struct directory *d, struct catalog_ledger_entry *entries,
                                     size_t len, uint64_t deadline_ns, struct errbuf *why)
{
    struct ledger_ask asks[LEDGER_ASKS_MAX] = { 0 };
    struct ledger_grant grants[LEDGER_ASKS_MAX];
    for (size_t at = 0; at < len; at += LEDGER_ASKS_MAX) {
        const size_t n = len - at < LEDGER_ASKS_MAX ? len - at : LEDGER_ASKS_MAX;
        for (size_t i = 0; i < n; i++) {
            asks[i] = (struct ledger_ask){ .budget = entries[at + i].budget,
                                           .ends_s = entries[at + i].ends_s,
                                           .quota = UINT64_MAX };
        }
        TRY(directory_lend(d, asks, n, deadline_ns, grants, why));
        for (size_t i = 0; i < n; i++) {
            entries[at + i].taken = UINT64_MAX - grants[i].left;
        }
    }
    return SHOAL_OK;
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
    struct lend_command lend = { .numbers_len = 0 };
    TRY_PREFIX(json_decode_text(&lend_type, command, NULL, &lend, why), why, "asking for quotas");
    *len = lend.numbers_len / ASK_LEN;
    const bool has_shares = *len <= LEDGER_BATCH;
    if (lend.numbers_len % ASK_LEN != 0 || (has_shares && lend.shares_len > *len)) {
        return err_set(why, SHOAL_EPROTO, "the command that asks for quotas is malformed");
    }
    for (size_t i = 0; i < *len; i++) {
        const uint64_t *n = &lend.numbers[i * ASK_LEN];
        asks[i] =
            (struct ledger_ask){ n[0], n[1], n[2], n[3], n[4], n[5], n[6], .some = n[7] != 0 };
        if (has_shares) {
            asks[i].share = lend.shares[i];
            memcpy(asks[i].formers, &lend.formers[i * LEDGER_FORMERS], sizeof(asks[i].formers));
        }
    }
    return SHOAL_OK;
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

static enum shoal_err lend_once(struct directory *d, struct catalog *c, struct ledger_ask *asks,
                                size_t len, uint64_t deadline_ns, struct directory_answer *out,
                                struct errbuf *why)
{
    SCOPED(buf_release) struct buf taking = buf_make(CATALOG_COMMAND_MAX);
    struct catalog_map *m = catalog_map_get(c);
    const enum shoal_err rc = catalog_ledger_lend(m, asks, len, directory_time_s(d, TIME_TO_DELETE),
                                                  out->grants, &taking, why);
    catalog_map_unref(m);
    TRY(rc);
    return catalog_propose(c, buf_slice(&taking), deadline_ns, &out->value, why);
}

enum shoal_err directory__lend(struct directory *d, struct catalog *c, struct slice command,
                               uint64_t deadline_ns, struct directory_answer *out,
                               struct errbuf *why)
{
    struct ledger_ask asks[LEDGER_ASKS_MAX];
    size_t len = 0;
    TRY(read_asks(command, asks, &len, why));
    if (catalog_leads(c) == 0) {
        return err_set(why, SHOAL_ENOTLEADER, "another copy of the catalog leads");
    }
    if (only_reads(asks, len)) {
        return read_left(c, asks, len, deadline_ns, out, why);
    }
    enum shoal_err rc;
    do { /* others may take what was left meanwhile */
        err_clear(why);
        rc = lend_once(d, c, asks, len, deadline_ns, out, why);
    } while (rc == SHOAL_ECONFLICT && clock_mono_ns(d->config.clock) < deadline_ns);
    out->grants_len = rc == SHOAL_OK ? len : 0;
    return rc;
}
