#include "server/service/write_charge.h"

#include "base/json/json_members.h"
#include "base/point/readers_member.h"
#include "query/own.h"
#include "server/auth/owners.h"
#include "server/limits/storage_quota.h"
#include "server/service/service.h"

#define FEW_READERS_BYTES 1024U

/* Gives the tenant whose points the collection's part or the vector store has, or no name. */
static enum shoal_err find_owner(const struct caller *caller, const struct collection *c,
                                 struct tenant_text *out)
{
    SCOPED(json_free) struct json_doc *members = NULL;
    struct slice name = SLICE_LIT("");
    if (collection_owner(c).len > 0) {
        TRY(json_parse(collection_owner(c), &members, NULL));
        name = json_string_or(json_root(members), TENANT_MEMBER, "");
    } else if (caller->owners_len > 0 && owner_has_store(caller->owners[0], c->name)) {
        name = caller->owners[0];
    }
    (void)slice_put(out->text, sizeof(out->text), 0, name);
    return SHOAL_OK;
}

/* No quota keeps a point open. The list replaces the former one, so the excess stays small. */
static bool sets_few_readers(const struct op *op)
{
    SCOPED(json_free) struct json_doc *patch = NULL;
    struct json_value readers;
    return op->kind == OP_SET_PAYLOAD && op->payloads[0].len <= FEW_READERS_BYTES &&
           json_parse(op->payloads[0], &patch, NULL) == SHOAL_OK &&
           json_len(json_root(patch)) == 1 && json_get(json_root(patch), READERS_MEMBER, &readers);
}

static enum shoal_err pay(struct write_charge *charge, struct budget *budget, uint64_t bytes,
                          struct errbuf *why)
{
    const uint64_t paid = atomic_exchange(&charge->paid, 0);
    const enum shoal_err rc = bytes > paid
                                  ? budget_spend(budget, LIMIT_BYTES_WRITTEN, bytes - paid, why)
                                  : SHOAL_OK;
    if (rc != SHOAL_OK || paid > bytes) {
        atomic_fetch_add(&charge->paid, rc != SHOAL_OK ? paid : paid - bytes);
    }
    return rc;
}

static enum shoal_err run(struct write_meter *meter, const struct collection *c,
                          const struct query_context *ctx, const struct op *op,
                          metered_write_fn *write, void *arg, struct errbuf *why)
{
    struct write_charge *charge = (struct write_charge *)meter;
    struct storage_quotas *quotas = charge->call->service->storage;
    SCOPED(storage_hold_release) struct storage_hold hold = { .len = 0 };
    struct tenant_text owner;
    uint64_t bytes = 0;
    TRY(find_owner(charge->call->caller, c, &owner));
    const struct slice tenant = slice_from_str(owner.text);
    if (!budget_counts(ctx->budget, LIMIT_BYTES_WRITTEN) &&
        (tenant.len == 0 || !storage_quotas_bind(quotas, tenant))) {
        return write(arg, why);
    }
    TRY(write_meter_op_bytes(c, ctx, op, &bytes, why));
    /* An original follows its document's commit, which a refusal could not take back. It came with
     * the request, so the excess is at most one body. */
    hold.may_exceed = (op->kind == OP_ATTACH && charge->has_written) || sets_few_readers(op);
    hold.excused = atomic_fetch_add(&charge->excused, hold.may_exceed ? bytes : 0);
    TRY(storage_quotas_admit(quotas, tenant, bytes, ctx->deadline_ns, &hold, why));
    const enum shoal_err paid = pay(charge, ctx->budget, bytes, why);
    if (paid == SHOAL_ELIMITED && hold.may_exceed) {
        budget_forget_refusal(ctx->budget);
        err_clear(why);
    } else {
        TRY(paid);
    }
    charge->has_written = true;
    const enum shoal_err rc = write(arg, why);
    /* After these two the request plans its write again. After others some part may be stored. */
    hold.is_written = rc != SHOAL_EEXISTS && rc != SHOAL_ESCHEMA;
    atomic_fetch_add(&charge->paid, hold.is_written ? 0 : bytes);
    return rc;
}

void write_charge_begin(struct write_charge *charge, struct call *call)
{
    charge->meter.run = run;
    charge->call = call;
    atomic_init(&charge->paid, call->request_bytes);
    atomic_init(&charge->excused, 0);
    atomic_init(&charge->has_written, false);
    call->ctx.meter = (call->operation->flags & OPERATION_READS) == 0 ? &charge->meter : NULL;
}
