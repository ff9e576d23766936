#include "server/directory/record_change.h"

#include "server/catalog/catalog_command.h"

#include <assert.h>

static enum shoal_err change(struct directory *d, const char *kind, struct slice name,
                             struct slice json, uint64_t revision, uint64_t deadline_ns,
                             struct errbuf *why)
{
    if (!json_is_utf8(name)) {
        return err_set(why, SHOAL_EVALIDATION, "name: must be UTF-8");
    }
    struct buf command = buf_make(CATALOG_COMMAND_MAX);
    uint64_t value = 0;
    (void)catalog_command_record(&command, kind, name, json, revision);
    return directory_propose_printed(d, &command, deadline_ns, &value, why);
}

enum shoal_err record_put(struct directory *d, const char *kind, struct slice name,
                          struct slice json, uint64_t revision, uint64_t deadline_ns,
                          struct errbuf *why)
{
    assert(json.len > 0);
    return change(d, kind, name, json, revision, deadline_ns, why);
}

enum shoal_err record_delete(struct directory *d, const char *kind, struct slice name,
                             uint64_t revision, uint64_t deadline_ns, struct errbuf *why)
{
    return change(d, kind, name, SLICE_LIT(""), revision, deadline_ns, why);
}
