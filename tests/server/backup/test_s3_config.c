/* The address and the credentials of a bucket. Addresses are compared as texts; none is called. */
#include "server/backup/s3_config.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#define KEYS "AWS_ACCESS_KEY_ID=k", "AWS_SECRET_ACCESS_KEY=s"
#define READ(place, ...) read_with(place, (char *[]){ __VA_ARGS__, NULL })

static char **environment;
static struct s3_config config;
static struct errbuf why;

static char *variable(const char *name)
{
    const size_t len = strlen(name);
    for (char **line = environment; *line != NULL; line++) {
        if (strncmp(*line, name, len) == 0 && (*line)[len] == '=') {
            return *line + len + 1;
        }
    }
    return NULL;
}

static enum shoal_err read_with(const char *place, char **lines)
{
    environment = lines;
    const enum shoal_err rc = s3_config_read(place, variable, &config, &why);
    environment = NULL;
    return rc;
}

static void test_amazon_has_a_host_for_each_bucket_region_and_partition(void **state)
{
    (void)state;
    assert_int_equal(READ("b-1/some/prefix/", KEYS), SHOAL_OK);
    assert_string_equal(config.url, "https://b-1.s3.us-east-1.amazonaws.com/some/prefix");
    assert_int_equal(READ("b/", KEYS, "AWS_REGION=cn-north-1"), SHOAL_OK);
    assert_string_equal(config.url, "https://b.s3.cn-north-1.amazonaws.com.cn");
    assert_int_equal(READ("b", KEYS, "AWS_REGION=eusc-de-east-1"), SHOAL_OK);
    assert_string_equal(config.url, "https://b.s3.eusc-de-east-1.amazonaws.eu");
    assert_int_equal(READ("with.dot/p", KEYS, "AWS_REGION=eu-west-1"), SHOAL_OK);
    assert_string_equal(config.url, "https://s3.eu-west-1.amazonaws.com/with.dot/p");
}

static void test_an_empty_variable_is_not_set(void **state)
{
    (void)state;
    assert_int_equal(READ("b", KEYS, "AWS_REGION=", "AWS_DEFAULT_REGION=eu-west-1",
                          "AWS_SESSION_TOKEN=", "AWS_ENDPOINT_URL=", "AWS_CA_BUNDLE="),
                     SHOAL_OK);
    assert_string_equal(config.url, "https://b.s3.eu-west-1.amazonaws.com");
    assert_null(config.token);
    assert_null(config.ca_bundle);
    assert_int_equal(READ("b", "AWS_ACCESS_KEY_ID=k", "AWS_SECRET_ACCESS_KEY="), SHOAL_EINVAL);
}

static void test_the_more_special_variable_counts(void **state)
{
    (void)state;
    assert_int_equal(READ("b/p", KEYS, "AWS_REGION=auto", "AWS_DEFAULT_REGION=eu-west-1",
                          "AWS_ENDPOINT_URL=http://all.test",
                          "AWS_ENDPOINT_URL_S3=https://store.test:9000/"),
                     SHOAL_OK);
    assert_string_equal(config.url, "https://store.test:9000/b/p");
    assert_string_equal(config.region, "auto");
}

static void test_a_store_may_have_its_own_region_endpoint_and_profile(void **state)
{
    (void)state;
    assert_int_equal(READ("b/p,region=eu-west-1,endpoint=http://eu.test,profile=eu", KEYS,
                          "AWS_REGION=auto", "AWS_ENDPOINT_URL=http://all.test", "HOME=/h"),
                     SHOAL_OK);
    assert_string_equal(config.url, "http://eu.test/b/p");
    assert_string_equal(config.region, "eu-west-1");
    assert_int_equal(config.source, S3_FROM_FILE);
    assert_string_equal(config.origin, "/h/.aws/credentials");
    assert_string_equal(config.profile, "eu");
    assert_int_equal(READ("b,regoin=eu", KEYS), SHOAL_EINVAL);
    assert_int_equal(READ("b,region", KEYS), SHOAL_EINVAL);
}

static void test_a_source_of_credentials_counts_only_if_it_is_named(void **state)
{
    (void)state;
    assert_int_equal(READ("b", "HOME=/h"), SHOAL_EINVAL);
    assert_int_equal(READ("b", "AWS_ROLE_ARN=r", "AWS_WEB_IDENTITY_TOKEN_FILE=/t", "AWS_PROFILE=p",
                          "AWS_REGION=cn-north-1"),
                     SHOAL_OK);
    assert_string_equal(config.origin, "https://sts.cn-north-1.amazonaws.com.cn");
    assert_int_equal(READ("b", "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI=.other.test/"),
                     SHOAL_EINVAL);
    assert_int_equal(READ("b", KEYS, "AWS_PROFILE=p"), SHOAL_OK);
    assert_int_equal(config.source, S3_FROM_VARIABLES);
}

static void test_what_cannot_work_is_refused_by_its_name(void **state)
{
    (void)state;
    assert_int_equal(READ("b", KEYS, "AWS_ENDPOINT_URL=store.test:9000"), SHOAL_EINVAL);
    assert_non_null(strstr(why.text, "AWS_ENDPOINT_URL"));
    assert_int_equal(READ("b", KEYS, "AWS_REGION=eu-west-1:s3"), SHOAL_EINVAL);
    assert_non_null(strstr(why.text, "AWS_REGION"));
    assert_int_equal(READ("b", KEYS, "AWS_SESSION_TOKEN=t\n"), SHOAL_EINVAL);
    assert_non_null(strstr(why.text, "AWS_SESSION_TOKEN"));
    assert_int_equal(READ("b--use1-az4--x-s3/p", KEYS), SHOAL_EINVAL);
    assert_non_null(strstr(why.text, "directory buckets"));
    assert_int_equal(READ("/p", KEYS), SHOAL_EINVAL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_amazon_has_a_host_for_each_bucket_region_and_partition),
        cmocka_unit_test(test_an_empty_variable_is_not_set),
        cmocka_unit_test(test_the_more_special_variable_counts),
        cmocka_unit_test(test_a_store_may_have_its_own_region_endpoint_and_profile),
        cmocka_unit_test(test_a_source_of_credentials_counts_only_if_it_is_named),
        cmocka_unit_test(test_what_cannot_work_is_refused_by_its_name),
    };
    return cmocka_run_group_tests_name("s3_config", tests, NULL, NULL);
}
