#include "server/auth/ticket.h"

#include "base/bytes.h"
#include "base/digest.h"
#include "base/json/json_body.h"
#include "base/point/backlog_member.h"
#include "server/auth/auth_method.h"
#include "shard/filter/filter_mask.h"

#include <inttypes.h>
#include <stdio.h>

#define SIGNATURE_LEN 16
#define TICKET_BYTES_MAX (256U << 10)

static void sign(struct slice key, struct slice claims, char out[SIGNATURE_LEN + 1])
{
    uint8_t digest[DIGEST_LEN];
    digest_keyed(key, claims, digest);
    (void)snprintf(out, SIGNATURE_LEN + 1, "%016" PRIx64, bytes_get_be64(digest));
}

enum shoal_err ticket_make(struct slice key, const struct caller *payer, struct slice owner,
                           struct arena *arena, struct slice *out)
{
    struct buf text;
    struct json_writer w;
    char signature[SIGNATURE_LEN + 1] = "";
    payer = caller_payer(payer);
    buf_init(&text, TICKET_BYTES_MAX);
    (void)buf_append(&text, signature, SIGNATURE_LEN);
    json_writer_init(&w, &text);
    json_begin_object(&w);
    json_member_string(&w, "budget", payer->account);
    if (payer->kind == CALLER_TENANT) {
        json_member_str(&w, "key", payer->has_tenant_key ? strrchr(payer->name, '/') + 1 : "");
    }
    if (owner.len > 0) {
        json_member_string(&w, "owner", owner);
    }
    json_end_object(&w);
    if (text.failed == SHOAL_OK) {
        sign(key, buf_part(&text, SIGNATURE_LEN, text.len - SIGNATURE_LEN), signature);
        memcpy(text.data, signature, SIGNATURE_LEN);
    }
    return buf_keep(&text, arena, out);
}

enum shoal_err ticket_hide_spent(const struct filter **f, struct arena *arena)
{
    /* A ticket's claims begin with the budget. A client's own member of that name has none. */
    static const char spent[] = "{\"must\":[{\"has_vector\":\"\"},{\"key\":\"" BACKLOG_MEMBER "\","
                                "\"match\":{\"substring\":\"{\\\"budget\\\":\"}}]}";
    return filter_mask(f, SLICE_LIT(BACKLOG_MEMBER), SLICE_LIT(spent), arena);
}

/* A key that was revoked has no limits of its own any more. Those of its tenant still hold. */
static void add_key_limits(const struct auth_request *request, struct slice id,
                           struct caller *payer, bool *ok)
{
    const struct catalog_tenant *t = catalog_tenants_find(request->map, payer->tenant);
    const struct access_key *k = t == NULL ? NULL : catalog_tenant_key(t, id);
    if (k != NULL && k->rules != NULL) {
        (void)snprintf(payer->name, sizeof(payer->name), "%s",
                       tenant_key_account(t->name, k->id).text);
        auth__add_limits(payer, request->arena, LIMIT_KEY, slice_from_str(payer->name), k->rules,
                         ok);
    }
}

enum shoal_err ticket_read(struct slice key, struct slice ticket, const struct catalog_map *m,
                           struct arena *arena, struct caller *payer, struct slice *owner,
                           struct errbuf *why)
{
    const struct auth_request request = { .map = m, .arena = arena };
    const size_t at = ticket.len < SIGNATURE_LEN ? ticket.len : SIGNATURE_LEN;
    const struct slice claims = slice_make(ticket.data + at, ticket.len - at);
    char signature[SIGNATURE_LEN + 1];
    struct json_doc *doc = NULL;
    struct slice id = SLICE_LIT("");
    sign(key, claims, signature);
    if (!slice_is(slice_make(ticket.data, at), signature)) {
        return err_set(why, SHOAL_EDENIED,
                       "some points have a ticket that this collection has not issued; store "
                       "their documents again");
    }
    TRY(json_parse(claims, &doc, why));
    bool ok = true;
    *owner = auth__copy(arena, json_string_or(json_root(doc), "owner", ""), &ok);
    const bool is_tenant = json_get_string(json_root(doc), "key", &id);
    *payer = (struct caller){ .kind = is_tenant ? CALLER_TENANT : CALLER_OPERATOR };
    const struct slice account = json_string_or(json_root(doc), "budget", "");
    const struct tenant_text tenant = tenant_of_account(account);
    if (tenant.text[0] != '\0') {
        caller_set_tenant(payer, &request, slice_from_str(tenant.text), &ok);
    } else {
        auth__set_budget(payer, &request, account, &ok);
    }
    add_key_limits(&request, id, payer, &ok);
    json_free(doc);
    return ok ? SHOAL_OK : SHOAL_ENOMEM;
}
