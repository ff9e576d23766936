/* What processes tell each other without the catalog's help. In the call "catalog.gossip" both
 * sides send the same object:
 *
 *     {"epoch": of the sender's map, "is_blank": it has never been of a cluster, "addresses": [..],
 *      "notices": [..] as directory_notices.h explains them,
 *      "release": of the sender, "earlier": [..] processes of earlier releases that were heard}
 *
 * So the copies of the catalog find each other after their addresses have changed (address_book.h),
 * a process whose own way to the catalog is cut gets the map from another one, nodes that a
 * recovery has expelled learn of it, and the first of several seeds learns whether it may begin a
 * cluster. */
#include "base/json/json_members.h"
#include "base/mem.h"
#include "server/catalog/catalog_group.h"
#include "server/directory/directory_private.h"

#include <string.h>

#define GOSSIP_MS 500u
#define FETCH_MS 5000u
#define GOSSIP_BYTES_MAX (1u << 20)
#define PARTNERS_MAX (CATALOG_NODES_MAX + 1 + CATALOG_SEEDS_MAX)

struct partner {
    struct address address;
    bool is_seed;
    struct directory_line *line; /* NULL: the call has not begun */
    struct transport_pending call;
    uint64_t epoch;
    bool is_blank;
    bool has_answered;
    uint32_t release; /* 0: it has told none */
};

static enum shoal_err print_gossip(struct directory *d, struct buf *out)
{
    struct json_writer w;
    json_writer_init(&w, out);
    json_begin_object(&w);
    SCOPED_LOCK(&d->mutex);
    const uint64_t now_ns = clock_mono_ns(d->config.clock);
    if (d->announces) {
        address_book_note(&d->book, d->config.url, d->config.identity, now_ns);
    }
    json_member_u64(&w, "epoch", d->map->epoch);
    directory__print_releases(d, now_ns, &w);
    json_member_bool(&w, "is_blank", directory__is_blank(d));
    address_book_print(&d->book, now_ns, &w);
    directory__print_notices(d, now_ns, &w);
    json_end_object(&w);
    return out->failed;
}

static enum shoal_err read_gossip(struct directory *d, struct slice json, struct partner *from)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    if (json_parse(json, &doc, NULL) != SHOAL_OK) {
        return SHOAL_EPROTO;
    }
    (void)json_get_u64(json_root(doc), "epoch", &from->epoch);
    (void)json_get_bool(json_root(doc), "is_blank", &from->is_blank);
    from->release = json_u32_or(json_root(doc), "release", 0);
    from->has_answered = true;
    if (from->release < CLUSTER_VERSION_FLOOR) {
        return SHOAL_OK;
    }
    SCOPED_LOCK(&d->mutex);
    directory__merge_releases(d, json_root(doc));
    address_book_merge(&d->book, json_root(doc), clock_mono_ns(d->config.clock));
    directory__merge_notices(d, json_root(doc), clock_mono_ns(d->config.clock));
    return SHOAL_OK;
}

static enum shoal_err answer_gossip(void *d, struct rpc_call *call, struct errbuf *why)
{
    SCOPED(buf_release) struct buf text = buf_make(WIRE_MESSAGE_MAX);
    struct partner from = { .epoch = 0 };
    directory__note_asked(d);
    TRY(read_gossip(d, *(const struct slice *)call->request, &from));
    TRY(directory__admit_caller(d, call, from.release, why));
    TRY(print_gossip(d, &text));
    return rpc_keep_text(call, &text);
}

const struct rpc directory_gossip_rpc = { .name = "catalog.gossip",
                                          .request = &rpc_verbatim_type,
                                          .reply = &rpc_verbatim_type,
                                          .handler = answer_gossip };

/* --- asking ----------------------------------------------------------------------------------- */

/* Lists the other nodes, the process that began the catalog, and the seeds. */
static size_t list_partners(struct directory *d, struct partner *out)
{
    size_t len = 0;
    mutex_lock(&d->mutex);
    const struct catalog_map *m = d->map;
    const uint64_t now_ns = clock_mono_ns(d->config.clock);
    for (size_t i = 0; i < m->nodes_len; i++) {
        const struct catalog_node *n = &m->nodes[i];
        if (!directory_is_self(d, n)) {
            out[len++].address = address_book_find(&d->book, n->url, n->identity, now_ns);
        }
    }
    const struct catalog_node home = { .identity = m->group.home_identity };
    if (home.identity != NULL && !directory_is_self(d, &home)) {
        out[len++].address = address_book_find(&d->book, m->group.home_url, home.identity, now_ns);
    }
    for (size_t i = 0; i < d->seeds.len; i++) {
        out[len].address = d->seeds.list[i];
        out[len++].is_seed = true;
    }
    mutex_unlock(&d->mutex);
    return len;
}

static void begin_call(struct directory *d, struct partner *p, const struct rpc_call *call)
{
    p->line = directory__line(d, p->address.text);
    if (p->line != NULL && rpc_begin(call, p->line->peer, GOSSIP_MS, &p->call, NULL) != SHOAL_OK) {
        directory__hang_up(d, p->line, false);
        p->line = NULL;
    }
}

static void hear_partner(struct directory *d, struct partner *p)
{
    if (p->line == NULL) {
        return;
    }
    SCOPED(arena_release) struct arena arena = arena_make(WIRE_MESSAGE_MAX);
    struct slice json;
    struct rpc_call call = { &directory_gossip_rpc, .reply = &json, .arena = &arena };
    const enum shoal_err rc = rpc_end(&call, &p->call, NULL);
    directory__hang_up(d, p->line, call.was_answered);
    if (rc == SHOAL_OK) {
        (void)read_gossip(d, json, p); /* An unreadable reply counts as silence. */
    } else if (rc == SHOAL_EPROTO) {   /* It does not know the call. */
        p->has_answered = true;
    }
}

/* A watch of another epoch than the partner's is answered at once. */
static void fetch_map(struct directory *d, const struct partner *p)
{
    SCOPED(arena_release) struct arena arena = arena_make(WIRE_MESSAGE_MAX);
    SCOPED(catalog_map_unref) struct catalog_map *m = NULL;
    struct slice json;
    struct rpc_call call = { &directory_watch_rpc, &WATCH_REQUEST(0, 0), &json, &arena,
                             .deadline_ns = directory__after_ms(d, FETCH_MS) };
    if (directory_rpc(d, p->address.text, &call, NULL) != SHOAL_OK ||
        directory__read_map(d, json, NULL, &m, NULL) != SHOAL_OK) {
        return;
    }
    SCOPED_LOCK(&d->mutex);
    if (catalog_is_worth_fetching(d->map, m->epoch)) {
        (void)directory__offer(d, TAKE(m));
    }
}

static void draw_conclusions(struct directory *d, struct partner *partners, size_t len, bool is_all)
{
    struct partner *newest = &partners[0];
    bool seeds_are_blank = is_all;
    for (size_t i = 0; i < len; i++) {
        newest = partners[i].epoch > newest->epoch ? &partners[i] : newest;
        seeds_are_blank = seeds_are_blank && (!partners[i].is_seed || partners[i].is_blank);
    }
    mutex_lock(&d->mutex);
    d->seeds_are_blank = seeds_are_blank;
    const bool is_behind = catalog_is_worth_fetching(d->map, newest->epoch);
    mutex_unlock(&d->mutex);
    if (is_behind) {
        fetch_map(d, newest);
    }
}

static bool is_older(const struct partner *p)
{
    return p->has_answered && p->release < CLUSTER_VERSION_FLOOR;
}

/* `all` has every partner. `next_node` is from before they were listed. */
static void note_releases(struct directory *d, const struct partner *all, size_t len,
                          uint64_t next_node)
{
    uint32_t least = CLUSTER_VERSION_OWN;
    const char *older = NULL;
    for (size_t i = len; i-- > 0;) { /* Nodes come first, and have names. */
        const struct partner *p = &all[i];
        least = !p->is_seed && p->release < least ? p->release : least;
        older = is_older(p) ? p->address.text : older;
    }
    SCOPED_LOCK(&d->mutex);
    d->members_release = least;
    d->asked_below = next_node;
    directory__note_older(d, older);
}

void directory__gossip(struct directory *d, size_t turn)
{
    mutex_lock(&d->mutex);
    const uint64_t next_node = d->map->next_node;
    /* All processes should learn at the same time that an upgrade is over. */
    turn = d->map->cluster_version < CLUSTER_VERSION_OWN ? GOSSIP_WITH_ALL : turn;
    mutex_unlock(&d->mutex);
    SCOPED(mem_free) struct partner *all = mem_calloc(PARTNERS_MAX, sizeof(*all));
    if (all == NULL) {
        return;
    }
    const size_t all_len = list_partners(d, all);
    if (all_len == 0) {
        note_releases(d, all, 0, next_node);
        return;
    }
    struct partner *partners = turn == GOSSIP_WITH_ALL ? all : &all[turn % all_len];
    const size_t len = turn == GOSSIP_WITH_ALL ? all_len : 1;
    SCOPED(buf_release) struct buf text = buf_make(GOSSIP_BYTES_MAX);
    if (print_gossip(d, &text) != SHOAL_OK) {
        return;
    }
    const struct slice json = buf_slice(&text);
    const struct rpc_call call = { &directory_gossip_rpc, .request = &json };
    for (size_t i = 0; i < len; i++) {
        begin_call(d, &partners[i], &call);
    }
    for (size_t i = 0; i < len; i++) {
        hear_partner(d, &partners[i]);
    }
    if (turn == GOSSIP_WITH_ALL) {
        note_releases(d, all, all_len, next_node);
    } else if (is_older(partners)) {
        SCOPED_LOCK(&d->mutex);
        directory__note_older(d, partners->address.text);
    }
    draw_conclusions(d, partners, len, turn == GOSSIP_WITH_ALL);
}

void directory_gossip(struct directory *d)
{
    directory__gossip(d, GOSSIP_WITH_ALL);
}

bool directory_is_alone(struct directory *d)
{
    SCOPED_LOCK(&d->mutex);
    return d->catalog != NULL && d->map->nodes_len < 2 && !d->was_asked;
}
