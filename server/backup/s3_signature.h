/* S3 signature: the header fields of a request with AWS Signature Version 4. libcurl can sign
 * requests for S3 only from version 7.87 on, which Ubuntu 22.04 lacks.
 *
 * Threads: any. */
#ifndef SHOAL_SERVER_BACKUP_S3_SIGNATURE_H
#define SHOAL_SERVER_BACKUP_S3_SIGNATURE_H

#include "server/backup/s3_credentials.h"

struct s3_signed {
    const char *method;
    const char *url;   /* in canonical form: escaped, and with a query that is sorted by name */
    struct slice body; /* There is none if `data` is NULL. */
    const char *field; /* a further one as "name:value" with a lower-case name; may be NULL */
    const char *region;
    const struct s3_keys *keys;
    uint64_t wall_ns;
};

/* A session's token may have a megabyte. */
#define S3_FIELDS_BYTES_MAX (1u << 22)

/* Fills the empty `out` with all fields, one on each line. They have the body's checksum, so that
 * the store refuses what was changed on the way. SHOAL_ENOMEM, SHOAL_ETOOBIG. */
SHOAL_MUST_CHECK enum shoal_err s3_sign(const struct s3_signed *request, struct buf *out);

#endif
