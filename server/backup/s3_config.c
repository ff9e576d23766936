#include "server/backup/s3_config.h"

#include "base/slice.h"

#include <stdio.h>
#include <string.h>

#define HOST_CHARACTERS "abcdefghijklmnopqrstuvwxyz0123456789-"
#define NAME_CHARACTERS HOST_CHARACTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZ._"
#define DIRECTORY_BUCKET_ENDING "--x-s3"

/* Amazon's partitions have domains of their own, and a region's name tells its partition. */
static const struct {
    const char *region_prefix;
    const char *domain;
} partitions[] = {
    { "cn-", "amazonaws.com.cn" },    { "eusc-", "amazonaws.eu" },
    { "us-iso-", "c2s.ic.gov" },      { "us-isob-", "sc2s.sgov.gov" },
    { "us-isof-", "csp.hci.ic.gov" }, { "eu-isoe-", "cloud.adc-e.uk" },
};

static bool starts_with(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

static const char *domain_of(const char *region)
{
    for (size_t i = 0; i < sizeof(partitions) / sizeof(partitions[0]); i++) {
        if (starts_with(region, partitions[i].region_prefix)) {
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

static enum shoal_err read_address(const char *place, char *(*variable)(const char *),
                                   struct s3_config *out, struct errbuf *why)
{
    const char *region = first_set(variable, "AWS_REGION", "AWS_DEFAULT_REGION");
    const char *endpoint = first_set(variable, "AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL");
    const size_t bucket_len = strcspn(place, "/");
    const size_t ending_len = strlen(DIRECTORY_BUCKET_ENDING);
    region = region == NULL ? "us-east-1" : region;
    if (strlen(region) > S3_REGION_MAX || region[strspn(region, NAME_CHARACTERS)] != '\0') {
        return err_set(why, SHOAL_EINVAL, "AWS_REGION: \"%.64s\" is no region", region);
    }
    if (endpoint != NULL && !starts_with(endpoint, "http://") &&
        !starts_with(endpoint, "https://")) {
        return err_set(why, SHOAL_EINVAL, "AWS_ENDPOINT_URL must begin with https:// or http://");
    }
    if (endpoint == NULL && bucket_len > ending_len &&
        starts_with(place + bucket_len - ending_len, DIRECTORY_BUCKET_ENDING)) {
        return err_set(why, SHOAL_EINVAL,
                       "directory buckets are not supported; take a general purpose bucket");
    }
    memcpy(out->region, region, strlen(region) + 1);
    return make_url(place, endpoint, out, why);
}

enum shoal_err s3_config_read(const char *place, char *(*variable)(const char *),
                              struct s3_config *out, struct errbuf *why)
{
    *out = (struct s3_config){ .key = first_set(variable, "AWS_ACCESS_KEY_ID", NULL),
                               .secret = first_set(variable, "AWS_SECRET_ACCESS_KEY", NULL),
                               .token = first_set(variable, "AWS_SESSION_TOKEN", NULL),
                               .ca_bundle = first_set(variable, "AWS_CA_BUNDLE", NULL) };
    if (place[0] == '\0' || place[0] == '/' || place[strspn(place, NAME_CHARACTERS "/")] != '\0') {
        return err_set(why, SHOAL_EINVAL,
                       "s3://%s: give s3://BUCKET/PREFIX, of letters, digits, '.', '_' and '-'",
                       place);
    }
    if (out->key == NULL || out->secret == NULL) {
        return err_set(why, SHOAL_EINVAL,
                       "s3://%s needs AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY in the "
                       "environment",
                       place);
    }
    if (out->token != NULL && strpbrk(out->token, "\r\n") != NULL) {
        return err_set(why, SHOAL_EINVAL, "AWS_SESSION_TOKEN has a line break in it");
    }
    const enum shoal_err rc = read_address(place, variable, out, why);
    return rc == SHOAL_OK ? rc : err_prefix(why, rc, "s3://%.200s", place);
}
