/* S3 config: the address and the credentials of a bucket, from s3://BUCKET/PREFIX and from the
 * variables that Amazon's own programs read. An empty variable counts as one that is not set.
 *
 * Threads: pure functions. */
#ifndef SHOAL_SERVER_S3_CONFIG_H
#define SHOAL_SERVER_S3_CONFIG_H

#include "base/err.h"

#define S3_URL_MAX 2048
#define S3_REGION_MAX 64

struct s3_config {
    char url[S3_URL_MAX]; /* of the bucket with the prefix, without a slash at its end */
    char region[S3_REGION_MAX + 1];
    /* These are borrowed from the environment. */
    const char *key;
    const char *secret;
    const char *token;     /* NULL: none */
    const char *ca_bundle; /* NULL: the system's certificates */
};

/* `place` is what follows "s3://". `variable` works as getenv does. SHOAL_EINVAL names what is
 * missing or wrong, and never quotes a credential. */
SHOAL_MUST_CHECK enum shoal_err s3_config_read(const char *place, char *(*variable)(const char *),
                                               struct s3_config *out, struct errbuf *why);

#endif
