#include "client/cli/transfer/number_claim.h"

#include "base/point/hidden_members.h"
#include "base/rand.h"
#include "client/cli/core/request.h"

#include <inttypes.h>
#include <stdio.h>

#define TOKEN_MEMBER "import_claim"
/* This outlasts the retries of a block, and a clock that is somewhat behind. */
#define FLAG_S 3600u

static struct json_kv shard_key_of(const struct number_claim *c)
{
    return KV_IF(c->shard_key != NULL, KV_RAW("shard_key", slice_from_str(c->shard_key)));
}

static enum shoal_err insert_flag(const struct number_claim *c, struct errbuf *why)
{
    char expiry[JSON_TIME_MAX];
    json_print_time((clock_wall_ns(c->cli->clock) / NS_PER_S) + FLAG_S, expiry);
    return cli_fetch(
        c->cli, "PUT /collections/{collection}/points?wait=true",
        JSON_KVS(
            KV("update_mode", "insert_only"), shard_key_of(c),
            KV_ARRAY("points", KV_OBJECT(NULL, KV("id", c->last), KV_RAW("vector", SLICE_LIT("{}")),
                                         KV_OBJECT("payload", KV(TOKEN_MEMBER, c->token),
                                                   KV(EXPIRES_MEMBER, expiry))))),
        NULL, why);
}

static void remove_flag(const struct number_claim *c, struct json_kv selector)
{
    struct errbuf why = { 0 };
    const enum shoal_err removed = cli_fetch(
        c->cli, "POST /collections/{collection}/points/delete?wait=true",
        JSON_KVS(shard_key_of(c), selector), NULL, &why);
    if (removed != SHOAL_OK) {
        cli_notef("warning: point %" PRIu64 " may stay without a vector for an hour: %s", c->last,
                  err_why(&why, removed));
    }
}

/* An overlapping block may end behind this one. */
static bool is_alone(const struct number_claim *c, const struct shoal_block *next)
{
    const bool has_flag = next->len > 0 && !next->ids[0].is_uuid &&
                          next->ids[0].number == c->last && next->payloads != NULL &&
                          next->payloads[0] != NULL && strstr(next->payloads[0], c->token) != NULL;
    return has_flag && (next->len == 1 || next->ids[1].is_uuid ||
                        next->ids[1].number - c->last >= NUMBER_CLAIM_MAX);
}

static enum shoal_err try_claim(const struct number_claim *c, bool *is_taken, struct errbuf *why)
{
    const struct shoal_id first = shoal_id_number(c->first);
    struct shoal_result *page = NULL;
    char text[SHOAL_WHY_MAX];
    TRY(insert_flag(c, why));
    const int status = shoal_scroll_block(
        c->cli->db, c->cli->subject, &(struct shoal_page){ .offset = &first, .limit = 2 },
        &(struct shoal_select){ .with_payload = true }, &page, text);
    if (status != SHOAL_E_OK) {
        return err_set(why, err_from_number((unsigned)status), "%s", text);
    }
    *is_taken = is_alone(c, &page->points);
    shoal_result_free(page);
    return SHOAL_OK;
}

enum shoal_err number_claim_take(struct number_claim *c, struct errbuf *why)
{
    struct patience patience = { .clock = c->cli->clock };
    enum shoal_err tried = SHOAL_OK;
    bool is_taken = false;
    (void)snprintf(c->token, sizeof(c->token), "%016" PRIx64, rand_u64(rand_system()));
    do {
        err_clear(why);
        tried = try_claim(c, &is_taken, why);
    } while (transfer_again(&patience, (int)tried, err_why(why, tried)));
    if (is_taken) {
        return SHOAL_OK;
    }
    remove_flag(
        c,
        KV_OBJECT("filter", KV_ARRAY("must", KV_OBJECT(NULL, KV_ARRAY("has_id", KV(NULL, c->last))),
                                     CLI_MATCH(TOKEN_MEMBER, "value", c->token))));
    TRY(tried);
    return err_set(why, SHOAL_EEXISTS,
                   "another writer has taken numbers from %" PRIu64 " on; import one matrix at a "
                   "time, or give each its own --first-id",
                   c->first);
}

/* A deletion by id is safe while the claim holds, and strict mode allows it. */
void number_claim_drop(const struct number_claim *c)
{
    remove_flag(c, KV_ARRAY("points", KV(NULL, c->last)));
}
