#include "server/front/http/http_origin.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <string.h>
#include <unistd.h>

#define LOCAL_NAMES "localhost,*.localhost,localhost.localdomain,ip6-localhost,0.0.0.0,[::]"
/* Programs in a container reach the machine around it by these names. No page has them. */
#define CONTAINER_NAMES "host.docker.internal,host.containers.internal"

/* --- hosts ---------------------------------------------------------------------------------- */

static bool is_host_char(char c, bool in_brackets)
{
    return in_brackets ? isxdigit((unsigned char)c) || c == ':' || c == '.'
                       : isalnum((unsigned char)c) || c == '.' || c == '-' || c == '_';
}

/* Returns the length of the name or bracketed address that the text begins with; 0: there is none.
 */
static size_t host_len(struct slice text)
{
    const bool in_brackets = text.len > 0 && text.data[0] == '[';
    size_t len = in_brackets ? 1 : 0;
    while (len < text.len && is_host_char(text.data[len], in_brackets)) {
        len++;
    }
    if (!in_brackets) {
        return len;
    }
    return len < text.len && text.data[len] == ']' ? len + 1 : 0;
}

/* Takes the host of HOST[:PORT], in small letters and without a dot at its end. `out` is empty when
 * the text has another form. */
static void read_host(struct slice text, char out[HTTP_HOST_MAX])
{
    size_t len = host_len(text);
    out[0] = '\0';
    for (size_t i = len; i < text.len; i++) {
        if (i == len ? text.data[i] != ':' : !isdigit((unsigned char)text.data[i])) {
            return;
        }
    }
    if (len == 0 || len >= HTTP_HOST_MAX) {
        return;
    }
    len -= text.data[len - 1] == '.';
    for (size_t i = 0; i < len; i++) {
        out[i] = (char)tolower((unsigned char)text.data[i]);
    }
    out[len] = '\0';
}

static bool is_loopback(const char *host)
{
    struct in_addr v4;
    struct in6_addr v6;
    char inner[HTTP_HOST_MAX];
    if (host[0] != '[') {
        return inet_aton(host, &v4) != 0 && ntohl(v4.s_addr) >> 24 == 127;
    }
    const size_t len = strlen(host) - 2;
    memcpy(inner, host + 1, len);
    inner[len] = '\0';
    return inet_pton(AF_INET6, inner, &v6) == 1 &&
           (IN6_IS_ADDR_LOOPBACK(&v6) || (IN6_IS_ADDR_V4MAPPED(&v6) && v6.s6_addr[12] == 127));
}

/* --- lists ---------------------------------------------------------------------------------- */

/* Takes the next entry of a list and moves *at behind it. False at the end. */
static bool next_entry(const char **at, struct slice *out)
{
    *at += strspn(*at, ", ");
    *out = slice_make(*at, strcspn(*at, ", "));
    *at += out->len;
    return out->len > 0;
}

/* Takes a "*." off the beginning. False when there is none. */
static bool take_wildcard(struct slice *entry)
{
    if (entry->len < 2 || memcmp(entry->data, "*.", 2) != 0) {
        return false;
    }
    *entry = slice_make(entry->data + 2, entry->len - 2);
    return true;
}

static bool is_below(const char *host, const char *name)
{
    const size_t len = strlen(host);
    const size_t name_len = strlen(name);
    return len > name_len + 1 && host[len - name_len - 1] == '.' &&
           strcmp(host + len - name_len, name) == 0;
}

static bool is_listed(const char *list, const char *host)
{
    struct slice entry;
    char name[HTTP_HOST_MAX];
    while (list != NULL && next_entry(&list, &entry)) {
        const bool is_wildcard = take_wildcard(&entry);
        read_host(entry, name);
        if (name[0] != '\0' && (is_wildcard ? is_below(host, name) : strcmp(host, name) == 0)) {
            return true;
        }
    }
    return false;
}

static bool allows_all(const char *list)
{
    struct slice entry;
    while (list != NULL && next_entry(&list, &entry)) {
        if (slice_is(entry, "*")) {
            return true;
        }
    }
    return false;
}

enum shoal_err http_origin_check_list(const char *list, struct errbuf *why)
{
    struct slice entry;
    while (next_entry(&list, &entry)) {
        struct slice name = entry;
        (void)take_wildcard(&name);
        const bool is_host = name.len > 0 && name.len < HTTP_HOST_MAX && host_len(name) == name.len;
        if (!is_host && !slice_is(entry, "*")) {
            return err_set(why, SHOAL_EINVAL,
                           "\"%.*s\" is no host; give it without scheme and port, as in "
                           "app.example.com or *.example.com",
                           (int)entry.len, entry.data);
        }
    }
    return SHOAL_OK;
}

/* --- the guard ------------------------------------------------------------------------------ */

void http_origin_init(struct http_origin_guard *g, const char *given, const char *bound,
                      const char *allowed)
{
    char host[HTTP_HOST_MAX];
    read_host(slice_from_str(bound), host);
    *g = (struct http_origin_guard){ .is_on = !allows_all(allowed),
                                     .is_loopback = is_loopback(host),
                                     .allowed = allowed };
    read_host(slice_from_str(given), g->listening);
    if (gethostname(host, sizeof(host)) == 0) {
        read_host(slice_from_str(host), g->machine);
    }
}

static bool is_allowed(const struct http_origin_guard *g, const char *host)
{
    return host[0] != '\0' &&
           (is_loopback(host) || is_listed(LOCAL_NAMES, host) || strcmp(host, g->listening) == 0 ||
            strcmp(host, g->machine) == 0 || is_listed(g->allowed, host));
}

/* Returns what follows SCHEME://, or nothing. So "null" has no host: any page can send it from a
 * sandboxed frame. */
static struct slice without_scheme(struct slice origin)
{
    const char *colon = origin.len == 0 ? NULL : memchr(origin.data, ':', origin.len);
    const size_t skip = colon == NULL ? 0 : (size_t)(colon - origin.data) + 3;
    return colon == NULL || skip > origin.len || memcmp(colon, "://", 3) != 0
               ? (struct slice){ 0 }
               : slice_make(origin.data + skip, origin.len - skip);
}

static enum shoal_err refuse(const char *field, const char *host, struct errbuf *why)
{
    if (host[0] == '\0') {
        return err_set(why, SHOAL_EDENIED,
                       "the request's %s names no host, and this server has no key; start shoald "
                       "with --api-key, or with --cors to let every web page in",
                       field);
    }
    return err_set(why, SHOAL_EDENIED,
                   "the request's %s is not this machine, and this server has no key; start shoald "
                   "with --allow-hosts %.100s, with --api-key, or with --cors to let every web "
                   "page in",
                   field, host);
}

/* Returns whether the owner of a web page could make this host resolve to the server. */
static bool is_public_name(const char *host)
{
    struct in_addr v4;
    return host[0] != '[' && strchr(host, '.') != NULL && inet_pton(AF_INET, host, &v4) != 1;
}

/* Returns whether the page is on the host that it calls, which no stranger can have named. */
static bool is_own_page(const struct http_origin_guard *g, const struct http_request *req,
                        const char *origin)
{
    char host[HTTP_HOST_MAX];
    struct slice value;
    if (g->is_loopback || !http_request_field(req, "Host", &value)) {
        return false;
    }
    read_host(value, host);
    return host[0] != '\0' && strcmp(host, origin) == 0 && !is_public_name(host);
}

static bool may_be_rebound(const struct http_origin_guard *g, const struct http_request *req,
                           const char *host)
{
    struct slice agent;
    return g->is_loopback || (http_request_field(req, "User-Agent", &agent) &&
                              slice_begins(agent, "Mozilla/") && is_public_name(host));
}

enum shoal_err http_origin_check(const struct http_origin_guard *g, const struct http_request *req,
                                 struct errbuf *why)
{
    char host[HTTP_HOST_MAX];
    for (size_t i = 0; g->is_on && i < req->fields_len; i++) {
        const struct http_field *f = &req->fields[i];
        if (http_field_is(f, "Origin")) {
            read_host(without_scheme(f->value), host);
            if (!is_allowed(g, host) && !is_own_page(g, req, host)) {
                return refuse("Origin", host, why);
            }
        } else if (http_field_is(f, "Host") && f->value.len > 0) {
            read_host(f->value, host);
            if (may_be_rebound(g, req, host) && !is_allowed(g, host) &&
                !is_listed(CONTAINER_NAMES, host)) {
                return refuse("Host", host, why);
            }
        }
    }
    return SHOAL_OK;
}
