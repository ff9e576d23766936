#include "server/backup/s3_config.h"

#include "base/slice.h"

#include <stdio.h>
#include <string.h>

#define HOST_CHARACTERS "abcdefghijklmnopqrstuvwxyz0123456789-"
#define NAME_CHARACTERS HOST_CHARACTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZ._"
#define DIRECTORY_BUCKET_ENDING "--x-s3"
/* ECS gives only a path, which belongs to this address. */
#define ECS_ENDPOINT "http://169.254.170.2"

/* Amazon's partitions have domains of their own, and a region's name tells its partition. */
static const struct {
    const char *region_prefix;
    const char *domain;
} partitions[] = {
    { "cn-", "amazonaws.com.cn" },    { "eusc-", "amazonaws.eu" },
    { "us-iso-", "c2s.ic.gov" },      { "us-isob-", "sc2s.sgov.gov" },
    { "us-isof-", "csp.hci.ic.gov" }, { "eu-isoe-", "cloud.adc-e.uk" },
};

static const char *domain_of(const char *region)
{
    for (size_t i = 0; i < sizeof(partitions) / sizeof(partitions[0]); i++) {
        if (slice_begins(slice_from_str(region), partitions[i].region_prefix)) {
            return partitions[i].domain;
        }
    }
    return "amazonaws.com";
}

/* Returns the first of two variables that has a value, or NULL. `other` may be NULL. */
static const char *first_set(char *(*variable)(const char *), const char *name, const char *other)
{
    const char *value = variable(name);
    if ((value == NULL || value[0] == '\0') && other != NULL) {
        value = variable(other);
    }
    return value == NULL || value[0] == '\0' ? NULL : value;
}

static int len_without_slashes(const char *text)
{
    size_t len = strnlen(text, S3_URL_MAX);
    while (len > 0 && text[len - 1] == '/') {
        len--;
    }
    return (int)len;
}

/* Amazon wants the bucket in the host's name, unless its certificate cannot cover that name: a
 * bucket with a dot goes into the path. All other servers take it in the path. */
static enum shoal_err make_url(const char *place, const char *endpoint, struct s3_config *out,
                               struct errbuf *why)
{
    const int place_len = len_without_slashes(place);
    const int bucket_len = (int)strcspn(place, "/");
    int len = 0;
    if (endpoint != NULL) {
        len = snprintf(out->url, sizeof(out->url), "%.*s/%.*s", len_without_slashes(endpoint),
                       endpoint, place_len, place);
    } else if ((int)strspn(place, HOST_CHARACTERS) == bucket_len) {
        len = snprintf(out->url, sizeof(out->url), "https://%.*s.s3.%s.%s%.*s", bucket_len, place,
                       out->region, domain_of(out->region), place_len - bucket_len,
                       place + bucket_len);
    } else {
        len = snprintf(out->url, sizeof(out->url), "https://s3.%s.%s/%.*s", out->region,
                       domain_of(out->region), place_len, place);
    }
    return len > 0 && len < S3_URL_MAX ? SHOAL_OK
                                       : err_set(why, SHOAL_EINVAL, "the address is too long");
}

/* What follows s3://, taken apart. An option that is not given is NULL. */
struct s3_place {
    char text[S3_URL_MAX]; /* BUCKET/PREFIX, and behind its terminator the options */
    const char *region;
    const char *endpoint;
    const char *profile;
};

static enum shoal_err read_place(const char *place, struct s3_place *out, struct errbuf *why)
{
    *out = (struct s3_place){ .region = NULL };
    if (slice_put(out->text, sizeof(out->text), 0, slice_from_str(place)) < strlen(place)) {
        return err_set(why, SHOAL_EINVAL, "the address is too long");
    }
    char *rest = out->text;
    const char *path = strsep(&rest, ",");
    if (path[0] == '\0' || path[0] == '/' || path[strspn(path, NAME_CHARACTERS "/")] != '\0') {
        return err_set(why, SHOAL_EINVAL,
                       "give s3://BUCKET/PREFIX, of letters, digits, '.', '_' and '-'");
    }
    while (rest != NULL) {
        char *value = strsep(&rest, ",");
        const char *key = strsep(&value, "=");
        const char **option = strcmp(key, "region") == 0     ? &out->region
                              : strcmp(key, "endpoint") == 0 ? &out->endpoint
                              : strcmp(key, "profile") == 0  ? &out->profile
                                                             : NULL;
        if (option == NULL || value == NULL || value[0] == '\0') {
            return err_set(why, SHOAL_EINVAL,
                           "\"%.64s\" is none of zone=, region=, endpoint= and profile=", key);
        }
        *option = value;
    }
    return SHOAL_OK;
}

static enum shoal_err read_address(const struct s3_place *given, char *(*variable)(const char *),
                                   struct s3_config *out, struct errbuf *why)
{
    const char *place = given->text;
    const char *region = given->region != NULL
                             ? given->region
                             : first_set(variable, "AWS_REGION", "AWS_DEFAULT_REGION");
    const char *endpoint = given->endpoint != NULL
                               ? given->endpoint
                               : first_set(variable, "AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL");
    const size_t bucket_len = strcspn(place, "/");
    const size_t ending_len = strlen(DIRECTORY_BUCKET_ENDING);
    region = region == NULL ? "us-east-1" : region;
    if (strlen(region) > S3_REGION_MAX || region[strspn(region, NAME_CHARACTERS)] != '\0') {
        return err_set(why, SHOAL_EINVAL, "AWS_REGION: \"%.64s\" is no region", region);
    }
    if (endpoint != NULL && !slice_begins(slice_from_str(endpoint), "http://") &&
        !slice_begins(slice_from_str(endpoint), "https://")) {
        return err_set(why, SHOAL_EINVAL, "AWS_ENDPOINT_URL must begin with https:// or http://");
    }
    if (endpoint == NULL && bucket_len > ending_len &&
        slice_begins(slice_from_str(place + bucket_len - ending_len), DIRECTORY_BUCKET_ENDING)) {
        return err_set(why, SHOAL_EINVAL,
                       "directory buckets are not supported; take a general purpose bucket");
    }
    memcpy(out->region, region, strlen(region) + 1);
    return make_url(place, endpoint, out, why);
}

static enum shoal_err set_source(struct s3_config *out, enum s3_source source, const char *base,
                                 const char *rest, struct errbuf *why)
{
    out->source = source;
    const int len = snprintf(out->origin, sizeof(out->origin), "%s%s", base, rest);
    return len > 0 && len < S3_URL_MAX
               ? SHOAL_OK
               : err_set(why, SHOAL_EINVAL, "the source of the credentials has too long a name");
}

static enum shoal_err use_file(const char *profile, char *(*variable)(const char *),
                               struct s3_config *out, struct errbuf *why)
{
    const char *file = first_set(variable, "AWS_SHARED_CREDENTIALS_FILE", NULL);
    const char *home = first_set(variable, "HOME", NULL);
    if (strlen(profile) > S3_PROFILE_MAX || (file == NULL && home == NULL)) {
        return err_set(why, SHOAL_EINVAL,
                       "a profile needs a name of up to %d bytes, and AWS_SHARED_CREDENTIALS_FILE",
                       S3_PROFILE_MAX);
    }
    memcpy(out->profile, profile, strlen(profile) + 1);
    return file != NULL ? set_source(out, S3_FROM_FILE, file, "", why)
                        : set_source(out, S3_FROM_FILE, home, "/.aws/credentials", why);
}

static enum shoal_err use_web_identity(char *(*variable)(const char *), struct s3_config *out,
                                       struct errbuf *why)
{
    char regional[2 * S3_REGION_MAX];
    const char *endpoint = first_set(variable, "AWS_ENDPOINT_URL_STS", "AWS_ENDPOINT_URL");
    out->session = first_set(variable, "AWS_ROLE_SESSION_NAME", NULL);
    out->session = out->session == NULL ? "shoal" : out->session;
    (void)snprintf(regional, sizeof(regional), "https://sts.%s.%s", out->region,
                   domain_of(out->region));
    return set_source(out, S3_FROM_WEB_IDENTITY, endpoint != NULL ? endpoint : regional, "", why);
}

static enum shoal_err use_endpoint(char *(*variable)(const char *), struct s3_config *out,
                                   struct errbuf *why)
{
    const char *relative = first_set(variable, "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", NULL);
    const char *full = first_set(variable, "AWS_CONTAINER_CREDENTIALS_FULL_URI", NULL);
    const char *instance = first_set(variable, "AWS_EC2_METADATA_SERVICE_ENDPOINT", NULL);
    out->token = first_set(variable, "AWS_CONTAINER_AUTHORIZATION_TOKEN", NULL);
    out->token_file = first_set(variable, "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", NULL);
    if (relative != NULL && relative[0] == '/') {
        return set_source(out, S3_FROM_CONTAINER, ECS_ENDPOINT, relative, why);
    }
    if (full != NULL) {
        return set_source(out, S3_FROM_CONTAINER, full, "", why);
    }
    if (instance != NULL) {
        const bool has_slash = instance[strlen(instance) - 1] == '/';
        return set_source(out, S3_FROM_INSTANCE, instance, has_slash ? "latest" : "/latest", why);
    }
    return err_set(why, SHOAL_EINVAL,
                   "set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or name another source of "
                   "credentials, such as AWS_PROFILE");
}

static enum shoal_err read_source(const struct s3_place *given, char *(*variable)(const char *),
                                  struct s3_config *out, struct errbuf *why)
{
    if (given->profile != NULL) {
        return use_file(given->profile, variable, out, why);
    }
    out->key = first_set(variable, "AWS_ACCESS_KEY_ID", NULL);
    out->secret = first_set(variable, "AWS_SECRET_ACCESS_KEY", NULL);
    if (out->key != NULL && out->secret != NULL) {
        out->token = first_set(variable, "AWS_SESSION_TOKEN", NULL);
        return out->token != NULL && strpbrk(out->token, "\r\n") != NULL
                   ? err_set(why, SHOAL_EINVAL, "AWS_SESSION_TOKEN has a line break in it")
                   : SHOAL_OK;
    }
    out->role = first_set(variable, "AWS_ROLE_ARN", NULL);
    out->token_file = first_set(variable, "AWS_WEB_IDENTITY_TOKEN_FILE", NULL);
    if (out->role != NULL && out->token_file != NULL) {
        return use_web_identity(variable, out, why);
    }
    const char *profile = first_set(variable, "AWS_PROFILE", NULL);
    if (profile != NULL || first_set(variable, "AWS_SHARED_CREDENTIALS_FILE", NULL) != NULL) {
        return use_file(profile == NULL ? "default" : profile, variable, out, why);
    }
    return use_endpoint(variable, out, why);
}

enum shoal_err s3_config_read(const char *place, char *(*variable)(const char *),
                              struct s3_config *out, struct errbuf *why)
{
    struct s3_place given;
    *out = (struct s3_config){ .ca_bundle = first_set(variable, "AWS_CA_BUNDLE", NULL) };
    enum shoal_err rc = read_place(place, &given, why);
    rc = rc != SHOAL_OK ? rc : read_address(&given, variable, out, why);
    rc = rc != SHOAL_OK ? rc : read_source(&given, variable, out, why);
    return rc == SHOAL_OK ? rc : err_prefix(why, rc, "s3://%.200s", given.text);
}
