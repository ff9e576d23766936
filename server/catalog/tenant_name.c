#include "server/catalog/tenant_name.h"

#include "base/json/json.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

#define PLAIN_BYTES_MAX 64

struct name_escapes {
    char escape;
    bool (*keeps)(unsigned char c);
};

static bool is_control(unsigned char c)
{
    return c < ' ' || c == 0x7f;
}

static bool is_plain(unsigned char c)
{
    return ((c | 0x20) >= 'a' && (c | 0x20) <= 'z') || (c >= '0' && c <= '9') || c == '.' ||
           c == '_' || c == '-';
}

static bool stays_in_account(unsigned char c)
{
    return !is_control(c) && c != '%' && c != '/' && c != ':' && c != ' ';
}

static const struct name_escapes account_spelling = { '%', stays_in_account };
static const struct name_escapes label_spelling = { '=', is_plain };

enum shoal_err tenant_name_check(struct slice name, struct errbuf *why)
{
    bool fits = name.len > 0 && name.len <= TENANT_NAME_MAX && json_is_utf8(name);
    for (size_t i = 0; fits && i < name.len; i++) {
        fits = !is_control((unsigned char)name.data[i]);
    }
    return fits ? SHOAL_OK
                : err_set(why, SHOAL_EVALIDATION,
                          "tenant name: must be 1 to %d bytes of UTF-8 without control characters",
                          TENANT_NAME_MAX);
}

bool tenant_name_is_plain(struct slice name)
{
    bool fits = name.len <= PLAIN_BYTES_MAX;
    for (size_t i = 0; fits && i < name.len; i++) {
        fits = is_plain((unsigned char)name.data[i]);
    }
    return fits;
}

static struct tenant_text spell(const struct name_escapes *how, struct slice name)
{
    struct tenant_text out;
    char *at = out.text;
    assert(name.len <= TENANT_NAME_MAX);
    for (size_t i = 0; i < name.len; i++) {
        const unsigned char c = (unsigned char)name.data[i];
        if (how->keeps(c)) {
            *at++ = (char)c;
        } else {
            at += snprintf(at, sizeof("%FF"), "%c%02X", how->escape, c);
        }
    }
    *at = '\0';
    return out;
}

/* A name has one spelling, so any other text is nobody's. */
static struct tenant_text read_spelling(const struct name_escapes *how, struct slice text)
{
    struct tenant_text out = { "" };
    size_t len = 0;
    for (size_t i = 0; i < text.len && len < TENANT_NAME_MAX; i++) {
        out.text[len] = text.data[i];
        if (text.data[i] == how->escape && i + 2 < text.len) {
            const char digits[] = { text.data[i + 1], text.data[i + 2], '\0' };
            out.text[len] = (char)strtoul(digits, NULL, 16);
            i += 2;
        }
        len++;
    }
    if (!slice_is(text, spell(how, slice_from_str(out.text)).text)) {
        out.text[0] = '\0';
    }
    return out;
}

struct tenant_text tenant_account(struct slice name)
{
    return spell(&account_spelling, name);
}

struct tenant_text tenant_key_account(const char *name, const char *key_id)
{
    struct tenant_text out = tenant_account(slice_from_str(name));
    const size_t len = strlen(out.text);
    (void)snprintf(out.text + len, sizeof(out.text) - len, "/%s", key_id);
    return out;
}

struct tenant_text tenant_label(struct slice name)
{
    return spell(&label_spelling, name);
}

struct tenant_text tenant_of_account(struct slice account)
{
    return read_spelling(&account_spelling, account);
}

struct tenant_text tenant_of_label(struct slice label)
{
    return read_spelling(&label_spelling, label);
}
