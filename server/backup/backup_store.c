#include "server/backup/backup_store.h"

#include "base/scope.h"

#include <string.h>

enum shoal_err backup_store_open(const char *url, const struct backup_store_config *config,
                                 struct backup_store **out, struct errbuf *why)
{
    *out = NULL;
    if (url[0] == '/' || strncmp(url, "file://", 7) == 0) {
        return backup_store_dir(url[0] == '/' ? url : url + 7, config->disk, out, why);
    }
    return strncmp(url, "s3://", 5) == 0
               ? backup_store_s3(url + 5, config, out, why)
               : err_set(why, SHOAL_EINVAL,
                         "\"%s\" is no place for backups; give /DIR or s3://BUCKET/PREFIX", url);
}

enum shoal_err backup_store_refuse_damaged(const char *name, struct errbuf *why)
{
    return err_set(why, SHOAL_ECORRUPT, "%s in the store of the backups is damaged", name);
}

enum shoal_err backup_store_blame(struct backup_store *s, const char *name, enum shoal_err rc,
                                  struct errbuf *why)
{
    if (rc == SHOAL_ENOTFOUND) {
        return err_set(why, SHOAL_ECORRUPT, "the store of the backups has lost %s", name);
    }
    if (rc == SHOAL_ETOOBIG) {
        return backup_store_refuse_damaged(name, why);
    }
    if (rc == SHOAL_EIO && s->ops->look(s, name, NULL, NULL) == SHOAL_OK) {
        return err_prefix(why, SHOAL_ECORRUPT, "an object is there, but cannot be read");
    }
    return rc;
}

enum shoal_err backup_store_expect(struct backup_store *s, const char *name, uint64_t bytes,
                                   struct errbuf *why)
{
    struct stored_object found;
    TRY(s->ops->look(s, name, &found, why));
    if (found.is_archived) {
        return err_set(why, SHOAL_ECORRUPT, "the store of the backups has archived %s", name);
    }
    return found.bytes == bytes || found.bytes == STORED_BYTES_UNKNOWN
               ? SHOAL_OK
               : err_set(why, SHOAL_ECORRUPT, "%s in the store of the backups is damaged", name);
}
