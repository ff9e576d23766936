/* The file of trusted certificates is found where each distribution keeps it. */
#include "base/certificates.h"
#include "base/disk.h"
#include "tests/support/dir.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

static void test_each_distribution_has_its_place(void **state)
{
    (void)state;
    static const char *const places[] = { "/etc/ssl/certs/ca-certificates.crt",
                                          "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",
                                          "/etc/pki/tls/certs/ca-bundle.crt",
                                          "/etc/ssl/ca-bundle.pem", "/etc/ssl/cert.pem" };
    for (size_t i = 0; i < sizeof(places) / sizeof(places[0]); i++) {
        char root[512];
        char path[DISK_PATH_MAX];
        assert_int_equal(test_dir_make(root, sizeof(root)), 0);
        (void)snprintf(path, sizeof(path), "%s%s", root, places[i]);
        char *slash = strrchr(path, '/');
        *slash = '\0';
        assert_int_equal(disk_real()->make_dir(NULL, path, NULL), SHOAL_OK);
        assert_null(certificates_of_system(root));
        *slash = '/';
        assert_int_equal(disk_real()->write_whole(NULL, path, "x", 1, NULL), SHOAL_OK);
        assert_string_equal(certificates_of_system(root), places[i]);
        test_dir_remove(root);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_distribution_has_its_place),
    };
    return cmocka_run_group_tests_name("certificates", tests, NULL, NULL);
}
