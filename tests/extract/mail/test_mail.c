/* Mails as programs write them: encodings, forms, attachments, quotations, mailboxes. */
#include "tests/extract/convert.h"

#define FROM "From: Anna <anna@example.org>\r\nTo: ben@example.org\r\n"
#define HEAD(subject)                                                    \
    "<title>" subject "</title>\n"                                       \
    "<meta name=\"author\" content=\"Anna &lt;anna@example.org&gt;\">\n" \
    "<p>Subject: " subject "</p>\n"                                      \
    "<p>From: Anna &lt;anna@example.org&gt;<br>To: ben@example.org</p>\n"

static void test_headers(void **state)
{
    (void)state;
    check_converted(
        "a.eml",
        SLICE_LIT("Received: from x\r\n by y\r\n"
                  "From: =?iso-8859-1?Q?J=F6rg_M=FCller?= <jm@example.org>\r\n"
                  "To: =?utf-8?B?0JDQvdC90LA=?= <a@example.org>\r\n"
                  "Subject: =?UTF-8?B?R3LDvMOf?=\r\n =?UTF-8?Q?e_aus_K=C3?=\r\n"
                  "\t=?utf-8?q?=B6ln?= (neu)\r\n"
                  "Date: Tue, 1 Jul 2003 10:52:37 +0200 (CEST)\r\n\r\nHallo\r\n"),
        "<title>Grüße aus Köln (neu)</title>\n"
        "<meta name=\"author\" content=\"Jörg Müller &lt;jm@example.org&gt;\">\n"
        "<meta name=\"date\" content=\"2003-07-01T10:52:37+02:00\">\n"
        "<p>Subject: Grüße aus Köln (neu)</p>\n"
        "<p>From: Jörg Müller &lt;jm@example.org&gt;<br>To: Анна &lt;a@example.org&gt;<br>"
        "Date: Tue, 1 Jul 2003 10:52:37 +0200 (CEST)</p>\n<p>Hallo</p>\n");
}

static void test_bodies(void **state)
{
    (void)state;
    static const struct {
        const char *mail;
        const char *expected;
    } rows[] = {
        { "Content-Type: text/plain; charset=\"iso-8859-1\"\r\n"
          "Content-Transfer-Encoding: quoted-printable\r\n\r\nGr=F6=DFe =3D 5 und w=\r\neiter\r\n",
          "<p>Größe = 5 und weiter</p>\n" },
        { "Content-Type: text/plain; charset=koi8-r\r\nContent-Transfer-Encoding: base64\r\n\r\n"
          "8NLJ18XU\r\n",
          "<p>Привет</p>\n" },
        { "Content-Type: text/plain; charset=us-ascii\r\n\r\nGr\xF6\xDF"
          "e\r\n",
          "<p>Größe</p>\n" },
        /* Lines that a program wrapped are joined, those that Anna ended stand. */
        { "\r\nThis is a sentence that was longer than the line of the program, so it was\r\n"
          "wrapped.\r\n\r\n12 Main Street\r\nSpringfield\r\n",
          "<p>This is a sentence that was longer than the line of the program, so it was "
          "wrapped.</p>\n<p>12 Main Street<br>Springfield</p>\n" },
        { "Content-Type: text/plain; format=flowed\r\n\r\nshort \r\nlines \r\ngo on\r\nbut not "
          "here\r\n",
          "<p>short lines go on<br>but not here</p>\n" },
        /* Quotations and signatures stay. */
        { "\r\nYes.\r\n\r\nBen wrote:\r\n> Do you come?\r\n> > When?\r\n\r\n-- \r\nAnna\r\nTel. "
          "123\r\n",
          "<p>Yes.</p>\n<p>Ben wrote:</p>\n<p>&gt; Do you come?<br>When?</p>\n"
          "<p>Anna<br>Tel. 123</p>\n" },
        { "\r\nAgenda\r\n--\r\nBudget\r\n", "<p>Agenda<br>--<br>Budget</p>\n" },
        { "Content-Type: text/plain; format=flowed; delsp=yes\r\n\r\nBud \r\nget\r\n",
          "<p>Budget</p>\n" },
        { "\r\nYes.\r\n-- \r\nAnna\r\n\r\n-----Original Message-----\r\nDo you come?\r\n",
          "<p>Yes.</p>\n<p>Anna</p>\n<p>-----Original Message-----<br>Do you come?</p>\n" },
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        char mail[4096];
        char expected[4096];
        snprintf(mail, sizeof(mail), FROM "Subject: S\r\n%s", rows[i].mail);
        snprintf(expected, sizeof(expected), HEAD("S") "%s", rows[i].expected);
        check_converted("a.eml", slice_from_str(mail), expected);
    }
}

static void test_attachments(void **state)
{
    (void)state;
    check_converted(
        "1700000000.M1P2.host:2,S", /* as Maildir names it */
        SLICE_LIT(
            FROM
            "Subject: S\r\nContent-Type: multipart/mixed;\r\n boundary=\"a b\"\r\n\r\nNo MIME?\r\n"
            "--a b\r\nContent-Type: multipart/alternative; boundary=c\r\n\r\n"
            "--c\r\n\r\nplain text\r\n--c\r\nContent-Type: "
            "text/html\r\n\r\n<p>HTML</p>\r\n--c--\r\n"
            "--a b\r\nContent-Type: application/octet-stream\r\nContent-Disposition: "
            "attachment;\r\n"
            " filename*0*=utf-8''Pr%C3%A4;\r\n filename*1=mie.csv\r\n"
            "Content-Transfer-Encoding: base64\r\n\r\nYTtiDQoxOzINCg==\r\n"
            "--a b\r\nContent-Type: audio/wav; name=\"=?utf-8?Q?K=C3=B6ln?=.wav\"\r\n"
            "Content-Transfer-Encoding: base64\r\n\r\niVBORw0KGgoAAAANSUhEUg==\r\n"
            "--a b\r\n\r\nA footer\r\n"
            "--a b--\r\nnothing\r\n"),
        HEAD("S") "<p>plain text</p>\n<p>Attached: Köln.wav</p>\n<p>A footer</p>\n"
                  "<h1>Prämie.csv</h1>\n"
                  "<table data-line=\"1\"><thead><tr><th>a<th>b</thead>\n"
                  "<tr data-line=\"2\"><td>1<td>2\n</table>\n"
                  "");
}

static void test_html_alone(void **state)
{
    (void)state;
    check_converted(
        "a.eml",
        SLICE_LIT(FROM "Subject: S\r\nContent-Type: multipart/alternative; boundary=c\r\n\r\n"
                       "--c\r\n\r\n\r\n--c\r\nContent-Type: text/html; charset=iso-8859-1\r\n"
                       "\r\n<p>Gr\xF6\xDF"
                       "e</p>\r\n--c--\r\n"),
        HEAD("S") "<p>Größe</p>\n");
}

static void test_mailbox(void **state)
{
    (void)state;
    check_converted(
        "Inbox",
        SLICE_LIT("From a@example.org Sat Jan  3 01:05:34 1996\nFrom: a@example.org\n"
                  "Subject: One\nDate: x\n\nFrom here on: nothing.\nOr so.\n\n>From now on\n\n"
                  "From b@example.org Sat Jan  3 01:06:34 1996\nFrom: b@example.org\n"
                  "To: a@example.org\n\nTwo\n"),
        "<h1>One</h1>\n<p>From: a@example.org<br>Date: x</p>\n"
        "<p>From here on: nothing.<br>Or so.</p>\n<p>From now on</p>\n"
        "<h1>(no subject)</h1>\n<p>From: b@example.org<br>To: a@example.org</p>\n"
        "<p>Two</p>\n");
}

static void test_mail_of_apple(void **state)
{
    (void)state;
    check_converted(
        "1.emlx",
        SLICE_LIT("53        \nFrom: a@example.org\nTo: b@example.org\nSubject: S\n\n"
                  "Hi\n<?xml version=\"1.0\"?>\n"),
        "<title>S</title>\n<meta name=\"author\" content=\"a@example.org\">\n"
        "<p>Subject: S</p>\n<p>From: a@example.org<br>To: b@example.org</p>\n<p>Hi</p>\n");
}

static void test_what_is_no_mail(void **state)
{
    (void)state;
    check_converted("a.txt", SLICE_LIT("From: A\nTo: B\nand so on\n"),
                    "From: A\nTo: B\nand so on\n");
    check_converted("a.txt", SLICE_LIT("Subject: maths\nDate: today\n\nx\n"),
                    "Subject: maths\nDate: today\n\nx\n");
    check_converted(
        "a.patch",
        SLICE_LIT("From 0123456789012345678901234567890123456789 Mon Sep 17 00:00:00 2001\n"
                  "From: A\nDate: B\nSubject: C\n\n+x\n"),
        "<title>a.patch</title>\n<pre data-line=\"1\">\n"
        "From 0123456789012345678901234567890123456789 Mon Sep 17 00:00:00 2001\n"
        "From: A\nDate: B\nSubject: C\n\n+x</pre>\n");
}

static void test_what_is_not_read_gets_a_warning(void **state)
{
    (void)state;
    struct converted c;
    assert_int_equal(
        convert(&c, "a.eml", NULL,
                SLICE_LIT(FROM "Subject: S\nContent-Type: multipart/digest; boundary=c\n\n"
                               "--c\n\n" FROM
                               "Subject: Inner\nContent-Transfer-Encoding: base64\n\nSGku\n"
                               "--c\nContent-Type: application/pdf; name=Muller.pdf;\n"
                               " name*=utf-8''M%C3%BCller.pdf\n"
                               "Content-Transfer-Encoding: base64\n\nJVBERi0xLjQK\n--c--\n")),
        SHOAL_OK);
    assert_int_equal(count_words(&c, "<p>Hi.</p>"), 1);
    assert_ptr_equal(strstr(c.warnings, "Müller.pdf is not read: damaged"), c.warnings);
    buf_release(&c.text);
}

static void test_a_mailbox_in_utf16_has_a_signature_once(void **state)
{
    (void)state;
#define SIGNED(text) \
    "From a Sat Jan  3 01:05:34 1996\nFrom: a\nTo: b\nSubject: S\n\n" text "\n-- \nTel. 1\n\n"
    static const uint16_t mailbox[] = u"\xFEFF" SIGNED("One") SIGNED("Two");
    struct converted c;
    assert_int_equal(convert(&c, "Inbox", NULL, slice_make(mailbox, sizeof(mailbox) - 2)),
                     SHOAL_OK);
    assert_int_equal(count_words(&c, "<h1"), 2);
    assert_int_equal(count_words(&c, "Tel. 1"), 1);
    buf_release(&c.text);
}

static void test_headers_and_names_in_any_encoding(void **state)
{
    (void)state;
    static const struct {
        const char *headers;
        const char *expected;
    } rows[] = {
        { "Subject: Gr\xF6\xDF"
          "e und Geb\xFChr",
          "<title>Größe und Gebühr</title>" },
        { "Subject: =?us-ascii?Q?Gr=F6=DFe?=", "<title>Größe</title>" },
        { "Subject: =?iso-2022-jp?B?GyRCRnxLXBsoQg==?=", "<title>日本</title>" },
        { "Subject: S\nTo: c@example.org", "To: ben@example.org, c@example.org" },
        { "Subject: S\nDate: 1 Jul 2003 10:52", "2003-07-01T10:52:00+00:00" },
        { "Content-Type: text/plain; name=\"Geb\xFChr.txt\"", "<h1>Gebühr.txt</h1>" },
        { "Content-Type: text/plain; name=\"=?gb2312?B?1tDOxA==?=.txt\"", "<h1>中文.txt</h1>" },
        { "Content-Type: text/plain; name*1=b.txt; name*0=a", "<h1>ab.txt</h1>" },
        { "Content-Type: text/plain; name=c.txt; name*0=a; name*1=b.txt", "<h1>ab.txt</h1>" },
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        char mail[1024];
        struct converted c;
        snprintf(mail, sizeof(mail), FROM "%s\n\nHi.\n", rows[i].headers);
        assert_int_equal(convert(&c, "a.eml", NULL, slice_from_str(mail)), SHOAL_OK);
        assert_int_equal(count_words(&c, rows[i].expected), 1);
        buf_release(&c.text);
    }
}

/* The mail has the word "first", and "last" so often. It is released. */
static void check_damaged(struct buf *mail, size_t lasts, const char *warning)
{
    struct converted c;
    assert_int_equal(convert(&c, "a.eml", NULL, buf_slice(mail)), SHOAL_OK);
    assert_int_equal(count_words(&c, "first"), 1);
    assert_int_equal(count_words(&c, "last"), lasts);
    assert_true(warning == NULL ? c.warnings[0] == '\0' : strstr(c.warnings, warning) != NULL);
    buf_release(&c.text);
    buf_release(mail);
}

static struct buf begin_multipart(const char *body)
{
    struct buf mail = buf_make(4u << 20);
    buf_printf(&mail, FROM "Subject: S\nContent-Type: multipart/mixed; boundary=c\n\n%s", body);
    return mail;
}

static void test_damaged_parts_keep_their_text(void **state)
{
    (void)state;
    struct buf mail = begin_multipart("first\n--other\n\nlast\n");
    check_damaged(&mail, 1, "cannot be told apart");
    mail = begin_multipart("--c\nfirst, without an empty line\n--c\n\nlast, without an end");
    check_damaged(&mail, 1, NULL);
}

static void test_what_lies_behind_a_limit_gets_a_warning(void **state)
{
    (void)state;
    for (int depth = 20; depth <= 21; depth++) {
        struct buf mail = begin_multipart("--c\n\nfirst\n--c\n");
        for (int i = 1; i < depth; i++) {
            buf_printf(&mail, "Content-Type: multipart/mixed; boundary=%d.\n\n--%d.\n", i, i);
        }
        buf_append_str(&mail, "\nlast\n");
        check_damaged(&mail, depth == 20, depth == 20 ? NULL : "is not read");
    }
    struct buf mail = begin_multipart("--c\n\nfirst\n");
    for (int i = 0; i < 100000; i++) {
        buf_append_str(&mail, "--c\nContent-Type: text/css\n\n\n");
    }
    buf_append_str(&mail, "--c\n\nlast\n--c--\n");
    check_damaged(&mail, 0, "too many parts");
    mail = buf_make(4u << 20);
    buf_append_str(&mail, FROM "Date: x\n");
    while (mail.len <= 1u << 20) {
        buf_printf(&mail, "Received: %0900d\n", 0);
    }
    buf_append_str(&mail, "Subject: last\n\nfirst\n");
    check_damaged(&mail, 0, "too many parts or headers");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_headers),
        cmocka_unit_test(test_bodies),
        cmocka_unit_test(test_attachments),
        cmocka_unit_test(test_html_alone),
        cmocka_unit_test(test_mailbox),
        cmocka_unit_test(test_mail_of_apple),
        cmocka_unit_test(test_what_is_no_mail),
        cmocka_unit_test(test_what_is_not_read_gets_a_warning),
        cmocka_unit_test(test_a_mailbox_in_utf16_has_a_signature_once),
        cmocka_unit_test(test_headers_and_names_in_any_encoding),
        cmocka_unit_test(test_damaged_parts_keep_their_text),
        cmocka_unit_test(test_what_lies_behind_a_limit_gets_a_warning),
    };
    return cmocka_run_group_tests_name("kind_mail", tests, NULL, NULL);
}
