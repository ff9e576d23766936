#include "server/auth/access.h"

#include "base/secret.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

static void draw_hex(const struct rand_source *rand, char *out, size_t digits)
{
    static const char hex[] = "0123456789abcdef";
    uint8_t bytes[ACCESS_SECRET_LEN / 2];
    assert(digits <= 2 * sizeof(bytes) && digits % 2 == 0);
    rand->fill(rand->arg, bytes, digits / 2);
    for (size_t i = 0; i < digits; i++) {
        out[i] = hex[bytes[i / 2] >> (i % 2 == 0 ? 4 : 0) & 15];
    }
    out[digits] = '\0';
}

bool access_is_key(struct slice text)
{
    const size_t prefix = sizeof(ACCESS_PREFIX) - 1;
    return text.len > prefix && memcmp(text.data, ACCESS_PREFIX, prefix) == 0;
}

void access_draw(const struct rand_source *rand, const char *tenant, struct access_key *key,
                 char text[ACCESS_TEXT_MAX])
{
    char secret[ACCESS_SECRET_LEN + 1];
    if (key->id[0] == '\0') {
        draw_hex(rand, key->id, ACCESS_ID_LEN);
    }
    draw_hex(rand, secret, ACCESS_SECRET_LEN);
    const int len = snprintf(text, ACCESS_TEXT_MAX, "%s%s_%s_%s", ACCESS_PREFIX,
                             tenant_label(slice_from_str(tenant)).text, key->id, secret);
    assert(len > 0 && (size_t)len < ACCESS_TEXT_MAX);
    digest_of(text, (size_t)len, key->sum);
}

/* Takes a text apart from its end, since a tenant's name may have a '_', too. */
static bool split(struct slice text, struct slice *tenant, struct slice *id)
{
    const size_t prefix = sizeof(ACCESS_PREFIX) - 1;
    const size_t tail = 1 + ACCESS_ID_LEN + 1 + ACCESS_SECRET_LEN;
    if (!access_is_key(text) || text.len <= prefix + tail || text.len >= ACCESS_TEXT_MAX) {
        return false;
    }
    *tenant = slice_make(text.data + prefix, text.len - prefix - tail);
    *id = slice_make(tenant->data + tenant->len + 1, ACCESS_ID_LEN);
    return tenant->data[tenant->len] == '_' && id->data[ACCESS_ID_LEN] == '_';
}

/* An empty sum takes as long, and matches none. */
static bool is_sum(const char sum[DIGEST_HEX_LEN + 1], const char given[DIGEST_HEX_LEN + 1])
{
    return secret_matches(slice_make(sum, DIGEST_HEX_LEN), slice_make(given, DIGEST_HEX_LEN));
}

enum shoal_err access_find(const struct catalog_map *m, struct slice text, uint64_t now_s,
                           struct access_found *out, struct errbuf *why)
{
    static const struct access_key nobody = { .sum = "" };
    char sum[DIGEST_HEX_LEN + 1];
    struct slice label = { 0 };
    struct slice id = { 0 };
    *out = (struct access_found){ .tenant = NULL };
    const struct catalog_tenant *t = split(text, &label, &id)
                                         ? catalog_tenants_find(
                                               m, slice_from_str(tenant_of_label(label).text))
                                         : NULL;
    const struct access_key *k = t == NULL ? NULL : catalog_tenant_key(t, id);
    const struct access_key *compared = k == NULL ? &nobody : k; /* so that it takes as long */
    digest_of(text.data, text.len, sum);
    const bool is_present = is_sum(compared->sum, sum);
    bool is_former = is_sum(compared->former, sum) && now_s < compared->former_until_s;
    for (size_t i = 0; i < compared->earlier_len; i++) {
        is_former |= is_sum(compared->earlier[i].sum, sum) && now_s < compared->earlier[i].until_s;
    }
    if (!is_present && !is_former) {
        return err_set(why, SHOAL_ENOKEY, "Invalid API key or JWT");
    }
    if (k->expires_s != 0 && now_s >= k->expires_s && !is_former) {
        return err_set(why, SHOAL_ENOKEY, "this API key has expired");
    }
    *out = (struct access_found){ .tenant = t, .key = k };
    return SHOAL_OK;
}

/* --- collections ------------------------------------------------------------------------------ */

bool access_fits(const char *pattern, struct slice name)
{
    const char *star = NULL; /* the last one, and how far it has gone in the name */
    size_t star_at = 0;
    size_t at = 0;
    while (at < name.len) {
        if (*pattern == '*') {
            star = pattern++;
            star_at = at;
        } else if (*pattern != '\0' && *pattern == name.data[at]) {
            pattern++;
            at++;
        } else if (star != NULL) { /* it stands for one byte more */
            pattern = star + 1;
            at = ++star_at;
        } else {
            return false;
        }
    }
    return pattern[strspn(pattern, "*")] == '\0';
}
