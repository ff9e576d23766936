#include "server/catalog/erased_tenants.h"

#include "base/json/json_members.h"

#include <inttypes.h>

uint64_t erased_tenant_time_ms(const struct catalog_record *record)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    if (record == NULL) {
        return 0;
    }
    return json_parse(record->value, &doc, NULL) == SHOAL_OK
               ? json_u64_or(json_root(doc), "at_ms", UINT64_MAX)
               : UINT64_MAX;
}

void erased_tenant_print(struct buf *out, uint64_t at_ms)
{
    (void)buf_printf(out, "{\"at_ms\":%" PRIu64 "}", at_ms);
}
