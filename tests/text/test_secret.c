/* Which files count as secrets. All keys and passwords here are made up. */
#include "text/secret.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

/* The armour is split, so that this file is no secret itself. */
#define BEGIN(kind)           \
    "-----BEGIN " kind " KEY" \
    "-----"
#define BASE64 "bWFkZSB1cCBmb3IgYSB0ZXN0IGFuZCBvcGVucyBub3RoaW5nIGF0IGFsbCAxMjM0"
#define TOKEN "q7Zk2mX9vB4nR8tY1wLp"

static void test_settings_keys_and_exports_with_a_credential_are_secrets(void **state)
{
    (void)state;
    static const char *const texts[] = {
        BEGIN("OPENSSH PRIVATE") "\n" BASE64 "\n",
        BEGIN("RSA PRIVATE") "\r\nProc-Type: 4,ENCRYPTED\r\n\r\n" BASE64 "\r\n",
        "{\"private_key\": \"" BEGIN("PRIVATE") "\\n" BASE64 "\\n\"}",
        "PuTTY-User-Key-File-3: ssh-ed25519\nPrivate-Lines: 1\n" BASE64 "\n",
        TOKEN "\n",
        "# production\nexport DB_HOST=db\nexport DB_PASSWORD='madeup1'\n",
        "\xEF\xBB\xBFSTRIPE_KEY=" TOKEN "\r\n",
        "[default]\naws_secret_access_key = " TOKEN "\n",
        "{\"db\":{\"user\":\"ann\",\"clientSecret\":\"madeup1\"}}",
        "users:\n- name: ann\n  user:\n    token: " TOKEN "\n",
        "database:\n  url: postgres://ann:madeup1@db/shop\n",
        "<settings>\n<server>\n<id>a</id>\n<password>madeup1</password>\n</server>\n</settings>\n",
        "name,url,username,password\nshop,shop.example,ann,madeup1\n",
        "Our accounts\r\rname;password;note\rann;madeup1;\r",
        "user,pass\nann,madeup1\nbob,madeup2\n",
        "site,pass\nshop,made7up!\n",
        "site,password\nshop,\"made,up1\"\n",
        "login,password\nann,sunshine\nbob,moonshine\ncy,madeup1\n",
        "DB_USER=ann\nDB_PASSWORD=zq/2024ab\n",
        "DB_USER=ann\nDB_PASSWORD=zq(2024)\n",
        "DB_USER=ann\nDB_PASSWORD=zq;2024ab\n",
        "DB_USER=ann\nDB_PASSWORD=zq<2024ab\n",
        "DB_USER=ann\nDB_PASSWORD=zq{2024ab\n",
        "DB_USER=ann\nDB_PASSWORD=\"made up 7\"\n",
        "password: zq(2024)ab\n",
        "password: 'zq pass 2024'\n",
        "pass: made7up! # the shop\n",
        "JWT_SECRET=made-up-2024\n",
        "smtp:\n  user: ann\n  pass: madeup1\n",
        "{\"Default\": \"Server=db;Password=madeup1;Port=5\"}",
        "<!--\nWho may\nsign in\n-->\n<user username=\"ann\" password=\"madeup1\"/>\n",
        "<appSettings>\n<add key=\"DbPassword\" value=\"madeup1\"/>\n</appSettings>\n",
        "<property>\n<name>db.password</name>\n<value>madeup1</value>\n</property>\n",
        "env:\n- name: DB_PASSWORD\n  value: madeup1\n",
    };
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        if (secret_in_bytes(slice_from_str(texts[i])) == NULL) {
            fail_msg("%s", texts[i]);
        }
    }
    assert_non_null(secret_in_bytes(SLICE_LIT("\xFF\xFEp\0w\0d\0=\0m\0a\0d\0e\0u\0p\0"
                                              "1\0\n\0")));
}

static void test_manuals_templates_and_programs_are_none(void **state)
{
    (void)state;
    static const char *const texts[] = {
        "",
        BEGIN("PUBLIC") "\n" BASE64 "\n",
        BEGIN("PRIVATE") "\n...\n-----END PRIVATE KEY-----\n" BASE64 "\n",
        "Sign in with your name.\nIn the demo, type\npassword: madeup1\nand press Enter.\n",
        "DB_PASSWORD=\nAPI_KEY=your-api-key-here\nTOKEN=${TOKEN_2}\nSECRET=<secret1>\n",
        /* NOLINTNEXTLINE(bugprone-suspicious-missing-comma): the token is joined on purpose. */
        "{\"password\": \"Passwort\", \"token\": \"Jeton\", \"key\": \"" TOKEN "\"}",
        "password_file: /run/secrets/db1\npassword: /run/secrets/db1\npublic_key: " TOKEN "\n",
        "url: postgres://user:password@db/shop\nmax_tokens: 4096\ntoken: word2\n",
        "user = load(name)\npassword = password1\ncheck(user, password)\n",
        "9f86d081884c7d659a2feaa0c55ad015a3bf4f1b\n",
        "name,pass\nAnn,yes\n",
        "Player,Pass,Rush\nAnn,250,50\nBob,310yds,90\n",
        "Guest,Ski Pass\nAnn,3-day-weekend\nBob,7-day-family\n",
        "student,pass,grade\nAnn,Term2024,A\nBob,Term2025,B\n",
        "System,Password\nVPN,required\nWiki,none\nMail,every90days\n",
        "{\"student\": \"Ann\", \"pass\": \"Term2024\"}",
        "user: app\nsecretName: web-tls-2024-prod-cert\nexistingSecret: pg14-k8s-credentials\n",
        "{\"user\": \"Name\", \"password\": \"At least 8 characters\"}",
        "password: secrets/db1.txt\npwd: C:\\keys\\db1\npasswd: db1-${SUFFIX}\n",
        "{\"Output\": \"--- PASS: TestBase64Text/ipv6+zone (0.00s)\"}",
        "password: Option<Sha256>,\npwd: argv[1]\n",
        "{\"Default\": \"Server=db;Password=none;Port=5432\"}",
        "<add key=\"Password\" value=\"\"/>\n<add key=\"Theme\" value=\"winter2024\"/>\n",
        "<p class=\"a\">Sign in.</p>\n<p class=\"a\">Type password=madeup1 there.</p>\n",
        "from keys import (\n    AppKey,\n    Ed25519Ph2Key3Of4Size,\n)\n",
        "PK\3\4 password=madeup1",
    };
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        if (secret_in_bytes(slice_from_str(texts[i])) != NULL) {
            fail_msg("%s", texts[i]);
        }
    }
}

static void test_names_count_in_any_case_but_not_as_examples(void **state)
{
    (void)state;
    assert_true(secret_has_name(SLICE_LIT("a/Prod.ENV"), false));
    assert_true(secret_has_name(SLICE_LIT("terraform.tfstate.backup"), false));
    assert_true(secret_has_name(SLICE_LIT("_netrc"), false));
    assert_true(secret_has_name(SLICE_LIT("prod.env.gz"), false));
    assert_true(secret_is_on_path(SLICE_LIT("a/id_rsa.GZ")));
    assert_false(secret_has_name(SLICE_LIT(".env.example.gz"), false));
    assert_false(secret_has_name(SLICE_LIT(".env.example"), false));
    assert_false(secret_has_name(SLICE_LIT(".aws/config"), false));
    assert_true(secret_is_on_path(SLICE_LIT(".aws/config")));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_settings_keys_and_exports_with_a_credential_are_secrets),
        cmocka_unit_test(test_manuals_templates_and_programs_are_none),
        cmocka_unit_test(test_names_count_in_any_case_but_not_as_examples),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
