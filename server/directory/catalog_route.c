#include "server/directory/catalog_route.h"

#include "base/mem.h"
#include "server/catalog/catalog_group.h"

#include <string.h>

/* Over TLS a listener calls itself tls+tcp://, whatever it was given. */
static bool is_same_place(const char *a, const char *b)
{
    const char *place_a = strstr(a, "://");
    const char *place_b = strstr(b, "://");
    return place_a != NULL && place_b != NULL && strcmp(place_a, place_b) == 0;
}

enum shoal_err catalog_seeds_parse(const char *text, const char *own_url, struct catalog_seeds *out,
                                   struct errbuf *why)
{
    *out = (struct catalog_seeds){ .len = 0 };
    for (size_t given = 0; text != NULL; given++) {
        const size_t len = strcspn(text, ",");
        if (given == CATALOG_SEEDS_MAX || len == 0 || len >= ADDRESS_MAX) {
            return err_set(why, SHOAL_EINVAL, "--join: give 1 to %d URLs, with commas between them",
                           CATALOG_SEEDS_MAX);
        }
        struct address *seed = &out->list[out->len];
        memcpy(seed->text, text, len);
        seed->text[len] = '\0';
        const bool is_own = own_url != NULL && is_same_place(seed->text, own_url);
        out->is_first = out->is_first || (is_own && given == 0);
        out->len += !is_own;
        text = text[len] == ',' ? text + len + 1 + strspn(text + len + 1, " ") : NULL;
    }
    return SHOAL_OK;
}

static void release_urls(char **urls, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        mem_free(urls[i]);
    }
}

void catalog_route_release(struct catalog_route *r)
{
    release_urls(r->urls, r->len);
    *r = (struct catalog_route){ .len = 0 };
}

static size_t find(char *const *urls, size_t len, const char *url)
{
    size_t at = 0;
    while (at < len && strcmp(urls[at], url) != 0) {
        at++;
    }
    return at;
}

enum shoal_err catalog_route_set(struct catalog_route *r, const char *const *urls, size_t len,
                                 size_t copies_len)
{
    struct catalog_route next = { .len = 0 };
    for (size_t i = 0; i < len && next.len < CATALOG_ROUTE_MAX; i++) {
        if (find(next.urls, next.len, urls[i]) < next.len) {
            continue;
        }
        next.urls[next.len] = mem_strdup(urls[i]);
        if (next.urls[next.len] == NULL) {
            release_urls(next.urls, next.len);
            return SHOAL_ENOMEM;
        }
        next.len++;
        next.copies_len += i < copies_len;
    }
    const size_t at = r->len == 0 ? next.len : find(next.urls, next.len, r->urls[r->at]);
    if (at < (copies_len == 0 ? next.len : next.copies_len)) {
        next.at = at;
        next.failed = r->failed;
        next.due_ns = r->due_ns;
    }
    release_urls(r->urls, r->len);
    *r = next;
    return SHOAL_OK;
}

/* The only copy lies in the process that began the cluster. It is known if that is a node. */
static size_t list_copies(const struct catalog_map *m,
                          struct catalog_node out[CATALOG_REPLICAS_MAX])
{
    size_t len = 0;
    for (size_t i = 0; i < m->nodes_len && m->group.cluster == 0 && len == 0; i++) {
        const struct catalog_node *n = &m->nodes[i];
        if (catalog_cluster_id(n->identity) == m->cluster && catalog_url_is_open(n->url)) {
            out[len++] = *n;
        }
    }
    for (size_t i = 0; i < m->group.seats.replicas_len; i++) {
        const struct catalog_replica *seat = &m->group.seats.replicas[i];
        out[len] = (struct catalog_node){ .identity = (char *)catalog_group_identity(m, seat),
                                          .url = (char *)catalog_group_url(m, seat) };
        len += out[len].url != NULL;
    }
    return len;
}

bool catalog_route_follow(struct catalog_route *r, const struct catalog_map *m,
                          const char *identity, const struct catalog_seeds *seeds,
                          const struct address_book *book, uint64_t now_ns)
{
    struct catalog_node copies[CATALOG_REPLICAS_MAX];
    struct address addresses[CATALOG_REPLICAS_MAX];
    const char *urls[CATALOG_ROUTE_MAX];
    const size_t copies_len = list_copies(m, copies);
    size_t len = 0;
    bool is_same = true;
    for (size_t i = 0; i < copies_len; i++) {
        if (identity != NULL && strcmp(copies[i].identity, identity) == 0) {
            continue;
        }
        addresses[len] = address_book_find(book, copies[i].url, copies[i].identity, now_ns);
        urls[len] = addresses[len].text;
        is_same = is_same && find(r->urls, r->copies_len, urls[len]) < r->copies_len;
        len++;
    }
    for (size_t i = 0; i < seeds->len; i++) {
        urls[len + i] = seeds->list[i].text;
    }
    return len > 0 && !(is_same && len >= r->copies_len) &&
           catalog_route_set(r, urls, len + seeds->len, len) == SHOAL_OK;
}

const char *catalog_route_now(const struct catalog_route *r, uint64_t now_ns)
{
    return r->len > 0 && now_ns >= r->due_ns ? r->urls[r->at] : NULL;
}

void catalog_route_answered(struct catalog_route *r)
{
    r->failed = 0;
    r->due_ns = 0;
    r->at = r->copies_len > 0 && r->at >= r->copies_len ? 0 : r->at;
}

void catalog_route_failed(struct catalog_route *r, uint64_t now_ns)
{
    if (r->len == 0) {
        return;
    }
    r->at = (r->at + 1) % r->len;
    if (++r->failed % r->len == 0) {
        r->due_ns = now_ns + CATALOG_ROUTE_PAUSE_MS * UINT64_C(1000000);
    }
}
