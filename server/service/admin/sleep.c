/* The operations that move a collection to the store, and back. */
#include "server/backup/backups.h"
#include "server/service/service.h"

static enum shoal_err sleep_collection(struct call *call, const void *request, void *reply)
{
    struct backups *backups = call->service->config.backups;
    (void)request;
    if (backups == NULL) {
        return err_set(&call->why, SHOAL_EINVAL,
                       "collections sleep only in a store that --backup-to names");
    }
    *(bool *)reply = true;
    return backups_put_to_sleep(backups, call->names[0], call_patient_deadline(call), &call->why);
}

const struct handler sleep_collection_handler = {
    .summary = "Moves a collection to the backup store until it is written to. Reads are answered "
               "from there.",
    .reply = &json_bool_type,
    .run = sleep_collection,
};

/* The service has woken the collection, as for any write. */
static enum shoal_err wake_collection(struct call *call, const void *request, void *reply)
{
    (void)request;
    *(bool *)reply = true;
    return gateway_await_collection(call->gateway, call->names[0], call->ctx.deadline_ns,
                                    &call->why);
}

const struct handler wake_collection_handler = {
    .summary = "Restores a sleeping collection ahead of its next write.",
    .reply = &json_bool_type,
    .in_collection = true,
    .run = wake_collection,
};
