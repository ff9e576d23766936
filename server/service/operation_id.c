#include "server/service/operation_id.h"

#include "base/digest.h"
#include "query/own.h"

#include <string.h>

static void mix(struct slice name, uint8_t id[OP_ID_LEN])
{
    uint8_t digest[DIGEST_LEN];
    digest_keyed(slice_make(id, OP_ID_LEN), name.len > 0 ? name : SLICE_LIT(""), digest);
    memcpy(id, digest, OP_ID_LEN);
}

void operation_id_bind(const struct caller *caller, const struct collection *c,
                       uint8_t id[OP_ID_LEN])
{
    static const uint8_t none[OP_ID_LEN];
    /* A JWT with all rights has a flow if it names a tenant. */
    const bool is_tenant = caller->kind == CALLER_TENANT || caller->flow != 0;
    if ((is_tenant || collection_owner(c).len > 0) && memcmp(id, none, OP_ID_LEN) != 0) {
        mix(caller->account, id);
        mix(collection_owner(c), id);
        if (caller->subject.len > 0) {
            mix(caller->subject, id);
        }
        if (caller->acts_for.len > 0) {
            mix(caller->acts_for, id);
        }
    }
}
