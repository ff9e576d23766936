/* S3 config: the address of a bucket and the source of its credentials, from s3://BUCKET/PREFIX and
 * from the variables that Amazon's own programs read. An empty variable counts as not set.
 *
 * The place may be followed by ",region=", ",endpoint=" and ",profile=", which count before the
 * variables. No source of credentials is tried unless a variable or the profile names it.
 *
 * Threads: pure functions. */
#ifndef SHOAL_SERVER_S3_CONFIG_H
#define SHOAL_SERVER_S3_CONFIG_H

#include "base/err.h"

#define S3_URL_MAX 2048
#define S3_TARGET_MAX 8192
#define S3_REGION_MAX 64
#define S3_PROFILE_MAX 128

enum s3_source {
    S3_FROM_VARIABLES,
    S3_FROM_WEB_IDENTITY, /* STS gives keys for the token in a file */
    S3_FROM_FILE,         /* a profile of the shared credentials file */
    S3_FROM_CONTAINER,    /* the endpoint of ECS or of EKS Pod Identity */
    S3_FROM_INSTANCE      /* EC2's metadata service, version 2 */
};

struct s3_config {
    char url[S3_URL_MAX]; /* of the bucket with the prefix, without a slash at its end */
    char region[S3_REGION_MAX + 1];
    enum s3_source source;
    char origin[S3_URL_MAX]; /* the source's URL, or the path of the credentials file */
    char profile[S3_PROFILE_MAX + 1];
    /* These are borrowed from the environment. Each may be NULL unless the source needs it. */
    const char *key;
    const char *secret;
    const char *token;      /* of the session, or for the container's endpoint */
    const char *token_file; /* of the web identity, or for the container's endpoint */
    const char *role;
    const char *session;
    const char *ca_bundle; /* NULL: the system's certificates */
};

/* `place` is what follows "s3://". `variable` works as getenv does. SHOAL_EINVAL names what is
 * missing or wrong, and never quotes a credential. */
SHOAL_MUST_CHECK enum shoal_err s3_config_read(const char *place, char *(*variable)(const char *),
                                               struct s3_config *out, struct errbuf *why);

#endif
