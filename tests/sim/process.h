/* A process of a simulated cluster. It decides nothing: shoald's own rules say which maps it
 * believes (catalog_group.h), whom it asks (catalog_route.h, address_book.h), what it tells the
 * catalog (membership.h), and what becomes of its copy of the catalog (seat_rule.h) and of its
 * replicas (replica_rule.h). This file carries that out, in one thread and without sockets. */
#ifndef SHOAL_TESTS_SIM_PROCESS_H
#define SHOAL_TESTS_SIM_PROCESS_H

#include "tests/sim/vitals.h"

#include "server/catalog/catalog_plan.h"
#include "server/catalog/catalog_replicas.h"
#include "server/catalog/cluster_version.h"
#include "server/catalog/control/catalog_watch.h"
#include "server/catalog/replica_placement.h"
#include "server/directory/seat_rule.h"
#include "server/node/replica_rule.h"

#define LOOK_NS (100 * MS)
/* A node that is away for longer is replaced. */
#define REPLACE_AFTER_MS 2000u

static bool bring_members(void *arg, const uint64_t *voters, size_t len)
{
    struct replica *r = arg;
    struct raft_members members = { .voters = { .len = len } };
    memcpy(members.voters.ids, voters, len * sizeof(*voters));
    const enum shoal_err rc = rlog_core_set_members(&r->core, &members);
    replica_run(r);
    return rc == SHOAL_OK;
}

/* --- the map ---------------------------------------------------------------------------------- */

static enum catalog_news offer(struct process *p, struct catalog_map *m)
{
    const enum catalog_news news = catalog_news(p->cluster, p->map, m);
    if (news == CATALOG_NEWER) {
        catalog_map_ref(m);
        catalog_map_unref(p->map);
        p->map = m;
        p->cluster = m->cluster != 0 ? m->cluster : p->cluster;
    }
    return news;
}

static void tell_addresses(struct process *from, struct process *to)
{
    const uint64_t at_ns = now_ns(from->world);
    struct json_writer w;
    struct json_doc *doc = NULL;
    struct buf text;
    address_book_note(&from->book, from->url, from->identity, at_ns);
    buf_init(&text, STATE_BYTES_MAX);
    json_writer_init(&w, &text);
    json_begin_object(&w);
    address_book_print(&from->book, at_ns, &w);
    json_end_object(&w);
    assert_int_equal(json_parse(buf_slice(&text), &doc, NULL), SHOAL_OK);
    address_book_merge(&to->book, json_root(doc), at_ns);
    json_free(doc);
    buf_release(&text);
}

/* Gossips with one of the nodes and the seeds. */
static void gossip(struct process *p)
{
    const size_t at = below(p->world, p->map->nodes_len + p->seeds.len);
    const struct catalog_node *n = at < p->map->nodes_len ? &p->map->nodes[at] : NULL;
    const struct address address = n == NULL ? p->seeds.list[at - p->map->nodes_len]
                                             : address_book_find(&p->book, n->url, n->identity,
                                                                 now_ns(p->world));
    struct process *other = reach(p, address.text);
    if (other == NULL || other == p) {
        return;
    }
    tell_addresses(p, other);
    tell_addresses(other, p);
    tell_vitals(p, other);
    tell_vitals(other, p);
    if (catalog_is_worth_fetching(p->map, other->map->epoch)) {
        (void)offer(p, other->map);
    }
}

static void follow_catalog(struct process *p)
{
    const uint64_t at_ns = now_ns(p->world);
    const enum catalog_news own = p->catalog.is_open ? offer(p, p->catalog.state.map)
                                                     : CATALOG_OLDER;
    const bool is_fed = leader_of(&p->catalog) != 0 &&
                        (own == CATALOG_NEWER || own == CATALOG_KNOWN);
    (void)catalog_route_follow(&p->route, p->map, p->identity, &p->seeds, &p->book, at_ns);
    const char *next = is_fed ? NULL : catalog_route_now(&p->route, at_ns);
    const struct process *other = next == NULL ? NULL : reach(p, next);
    const enum catalog_news news = other == NULL || other->map->epoch == 0 ? CATALOG_OLDER
                                                                           : offer(p, other->map);
    if (news == CATALOG_NEWER || news == CATALOG_KNOWN) {
        catalog_route_answered(&p->route);
    } else if (next != NULL) {
        catalog_route_failed(&p->route, at_ns);
    }
    if (!is_fed || draw(p->world, 100)) {
        gossip(p);
    }
}

static void on_confirmed(struct ask *a, struct replica *by)
{
    if (a->p.rc == SHOAL_OK) {
        (void)offer(by->process, by->state.map);
        by->process->lease_ns = a->number + (CATALOG_LEASE_MS * MS);
    }
}

/* As directory_heartbeat.c. */
static void renew_lease(struct process *p)
{
    const uint64_t at_ns = now_ns(p->world);
    if (at_ns >= p->beat_ns && leader_of(&p->catalog) != 0) {
        struct ask *a = keep(p->world, sizeof(*a));
        *a = (struct ask){ .p = { .until = RLOG_COMMITTED },
                           .answer = on_confirmed,
                           .number = at_ns };
        if (rlog_core_read(&p->catalog.core, &a->p, at_ns) == SHOAL_OK) {
            p->beat_ns = at_ns + (1000 * MS);
        }
        replica_run(&p->catalog);
    }
}

/* As node_lease.c. */
static bool may_write(const struct replica *r)
{
    const struct catalog_collection *of = NULL;
    struct rlog_status s;
    rlog_core_status(&r->core, &s);
    return !s.is_sole_voter || (now_ns(r->world) < r->process->lease_ns &&
                                find_shard(r->process->map, r->group->id, &of) != NULL);
}

/* --- the catalog's copy ----------------------------------------------------------------------- */

static void lead_catalog(struct process *p)
{
    struct catalog_map *m = p->catalog.state.map;
    struct catalog_verdict verdict;
    struct buf command;
    catalog_map_ref(m);
    buf_init(&command, CATALOG_COMMAND_MAX);
    if (m->nodes_len > 1 && m->cluster_version < CLUSTER_VERSION_OWN) {
        (void)catalog_command_version(&command, CLUSTER_VERSION_OWN, m->epoch);
        propose(p, &command);
        buf_init(&command, CATALOG_COMMAND_MAX);
    }
    if (seat_rule_lead(&p->keeper, m, bring_members, &p->catalog, &command) == SEAT_PROPOSE) {
        propose(p, &command);
    }
    if (!p->world->reverts_a_disk && !p->world->keeps_nodes &&
        catalog_watch_next(&p->keeper, m, REPLACE_AFTER_MS, &verdict)) {
        buf_init(&command, CATALOG_COMMAND_MAX);
        (void)catalog_command_mark(&command, verdict.node, CATALOG_MARK_LOST, verdict.is_lost);
        propose(p, &command);
    }
    catalog_map_unref(m);
}

static void take_seat(struct process *p)
{
    const uint64_t member = catalog_group_seat(p->map, p->identity)->member;
    struct raft_members first = { .index = 0 };
    first.voters.len = catalog_group_voters(p->map, first.voters.ids);
    (void)raft_ids_add(&first.learners, member);
    replica_open(&p->catalog, member, &first);
}

static void look_at_catalog(struct process *p)
{
    struct replica *r = &p->catalog;
    struct buf command;
    buf_init(&command, CATALOG_COMMAND_MAX);
    struct rlog_status s = { .has_forgotten = false };
    if (r->is_open) {
        rlog_core_status(&r->core, &s);
    }
    switch (seat_rule_own(p->map, &p->self, r->is_there ? r->id : 0, s.has_forgotten, &command)) {
    case SEAT_DROP: replica_remove(r); break;
    case SEAT_TAKE: take_seat(p); break;
    case SEAT_PROPOSE: propose(p, &command); break;
    default: break;
    }
    if (leads(r)) {
        lead_catalog(p);
    }
}

/* --- shards ----------------------------------------------------------------------------------- */

static void open_shard(struct replica *r, const struct catalog_shard *shard,
                       const struct catalog_replica *own)
{
    struct raft_members first = { .index = 0 };
    first.voters.len = catalog_shard_founders(shard, own->member, first.voters.ids);
    if (!raft_ids_have(&first.voters, own->member)) {
        (void)raft_ids_add(&first.learners, own->member);
    }
    replica_open(r, own->member, &first);
}

static void on_forced(struct ask *a, struct replica *by)
{
    (void)a;
    by->is_forced = false;
}

static void go_alone(struct replica *r, const struct catalog_shard *shard)
{
    if (r->is_forced) {
        return;
    }
    struct ask *a = keep(r->world, sizeof(*a));
    *a = (struct ask){ .p = { .until = RLOG_COMMITTED }, .answer = on_forced };
    r->is_forced = rlog_core_force_alone(&r->core, shard->members, &a->p, now_ns(r->world)) ==
                   SHOAL_OK;
    replica_run(r);
}

static void move_replicas(struct process *p, struct replica *r, const struct catalog_collection *of,
                          const struct catalog_shard *shard, uint64_t node)
{
    uint64_t members[CATALOG_REPLICAS_MAX];
    struct replica_view view = { .now_ns = now_ns(p->world) };
    struct buf command;
    view.is_in_place = bring_members(r, members, catalog_shard_members(shard, members));
    view.is_led = leader_of(r) != 0;
    buf_init(&command, CATALOG_COMMAND_MAX);
    switch (replica_rule_move(of, shard, node, &view, &r->unled_ns, &command)) {
    case REPLICA_SETTLES:
    case REPLICA_GIVES_UP: propose(p, &command); break;
    case REPLICA_GOES_ALONE: go_alone(r, shard); break;
    default: break;
    }
}

static void give_up(struct process *p, const struct catalog_collection *of,
                    const struct catalog_shard *shard, uint64_t member)
{
    struct buf command;
    buf_init(&command, CATALOG_COMMAND_MAX);
    (void)catalog_command_lose(&command, slice_from_str(of->name), shard->id, member);
    propose(p, &command);
}

/* As node_health.c. Returns whether the replica is to be replaced. */
static bool is_unfit(struct replica *r)
{
    struct rlog_status s;
    rlog_core_status(&r->core, &s);
    if (!s.has_diverged && !s.has_forgotten) {
        return false;
    }
    assert_true(r->group->may_fork);
    if (r->given_up.member != r->id) {
        tell(r->world, "group %" PRIu64 ": member %" PRIu64 " has %s", r->group->id, r->id,
             s.has_diverged ? "diverged" : "forgotten");
    }
    r->given_up = (struct given_up){ r->id, s.has_diverged || r->given_up.has_diverged };
    (void)rlog_core_resign(&r->core, NULL, 0);
    replica_run(r);
    return true;
}

static void look_at_shard(struct process *p, const struct catalog_collection *of,
                          const struct catalog_shard *shard, uint64_t node)
{
    struct replica *r = replica_of(p, shard->id);
    const struct catalog_replica *own = catalog_shard_on(shard, node);
    if (r->is_open && r->id != own->member) {
        replica_kill(r);
    }
    if (r->given_up.member != 0 && own->member > r->given_up.member) {
        replica_remove(r);
    }
    const struct replica_files files = { .has_log = r->is_there,
                                         .has_dir = r->is_there,
                                         .is_map_current = p->membership.has_joined };
    const enum replica_opening opening = r->is_open ? REPLICA_OPENS
                                                    : replica_rule_open(shard, node, &files);
    if (opening == REPLICA_IS_LOST || (r->is_open && is_unfit(r) && !own->is_gone)) {
        give_up(p, of, shard, own->member);
    }
    if (opening != REPLICA_OPENS) {
        return;
    }
    if (!r->is_open) {
        open_shard(r, shard, own);
    }
    move_replicas(p, r, of, shard, node);
}

static bool is_placed(const struct catalog_map *m, uint64_t id, uint64_t node)
{
    const struct catalog_collection *of = NULL;
    const struct catalog_shard *shard = m == NULL ? NULL : find_shard(m, id, &of);
    return shard != NULL && !catalog_is_pending(of) && catalog_shard_on(shard, node) != NULL;
}

/* A fence_holds_fn. A node that has joined removes what was dropped while it was down. */
static bool remove_leftover(void *arg, uint64_t shard)
{
    replica_remove(replica_of(arg, shard));
    return false;
}

/* A replica goes when the node sees the map take it away. */
static void look_at_shards(struct process *p)
{
    struct catalog_map *m = p->map;
    const struct catalog_node *self = catalog_map_identity(m, p->identity);
    if (self == NULL) {
        return;
    }
    catalog_map_ref(m);
    for (size_t i = 1; i < p->world->groups_len; i++) {
        const uint64_t id = p->world->groups[i].id;
        if (is_placed(p->followed, id, self->id) && !is_placed(m, id, self->id)) {
            replica_remove(replica_of(p, id));
        }
    }
    catalog_map_unref(p->followed);
    p->followed = m;
    struct buf command;
    buf_init(&command, CATALOG_COMMAND_MAX);
    if (p->membership.has_joined &&
        catalog_fence_confirm(m, self->id, remove_leftover, p, &command)) {
        propose(p, &command);
    }
    for (size_t i = 0; i < m->collections_len; i++) {
        const struct catalog_collection *c = m->collections[i];
        for (size_t s = 0; s < c->shards_len && !catalog_is_pending(c); s++) {
            if (catalog_shard_on(&c->shards[s], self->id) != NULL) {
                look_at_shard(p, c, &c->shards[s], self->id);
            }
        }
    }
}

/* --- life ------------------------------------------------------------------------------------- */

/* The answer to a command comes with the map that shows it. */
static void on_joined(struct ask *a, struct replica *by)
{
    struct process *p = a->arg;
    if (a->p.rc == SHOAL_OK && a->p.result.rc == SHOAL_OK && a->number == p->life) {
        p->membership.has_joined = true;
        (void)offer(p, by->state.map);
    }
}

static void tell_catalog(struct process *p)
{
    struct buf command;
    buf_init(&command, CATALOG_COMMAND_MAX);
    switch (membership_next(&p->membership, p->map, now_ns(p->world), &command, NULL)) {
    case MEMBERSHIP_JOIN: propose_for(p, &command, on_joined, p); break;
    case MEMBERSHIP_REPLACE: propose(p, &command); break;
    case MEMBERSHIP_EXPELLED: fail_msg("only disks that are gone are expelled"); break;
    default: break;
    }
}

static void look(void *arg, uint64_t life)
{
    struct process *p = arg;
    if (life != p->life || process_holds(p, look, p, life)) {
        return;
    }
    follow_catalog(p);
    renew_lease(p);
    probe_links(p);
    look_at_vitals(p);
    tell_catalog(p);
    look_at_catalog(p);
    look_at_shards(p);
    after(p->world, LOOK_NS / 2 + below(p->world, LOOK_NS), look, p, p->life);
}

/* A copy that was to come and never got a state begins anew, and one that left is not used. */
static void open_catalog(struct process *p)
{
    struct replica *r = &p->catalog;
    const struct catalog_map *m = r->state.map;
    if (!r->is_there) {
        return;
    }
    const bool is_alone = m->group.cluster == 0 && r->id == CATALOG_FIRST_MEMBER;
    if (is_alone || catalog_group_seat(m, p->identity) != NULL) {
        replica_open(r, r->id, NULL);
    } else {
        replica_remove(r);
    }
}

/* The seeds come first, and then the addresses that were kept, without their ids. */
static void load_route(struct process *p)
{
    struct address kept[CATALOG_REPLICAS_MAX];
    const char *urls[CATALOG_ROUTE_MAX] = { p->seeds.list[0].text };
    const size_t len = p->route.copies_len;
    for (size_t i = 0; i < len; i++) {
        kept[i] = address_url(p->route.urls[i]);
        urls[1 + i] = kept[i].text;
    }
    catalog_route_release(&p->route);
    assert_int_equal(catalog_route_set(&p->route, urls, 1 + len, 0), SHOAL_OK);
}

/* A foreign process has begun a cluster of its own, which is further than the old one. */
static void process_start(struct process *p)
{
    const struct catalog_keeper_config keeper = {
        .clock = &p->world->clock.clock, .self = &p->self, .is_there = is_there, .arg = p
    };
    assert_false(p->is_up);
    p->is_up = true;
    p->disk = DISK_SOUND;
    p->book.len = 0;
    start_vitals(p);
    memset(p->links, 0, sizeof(p->links));
    p->links[p->number] = (p->life + 1) << 32;
    p->membership = (struct membership){ .name = p->name,
                                         .identity = p->identity,
                                         .url = p->url,
                                         .is_there = is_there,
                                         .arg = p,
                                         .is_new = p->is_blank };
    p->is_blank = false;
    catalog_keeper_init(&p->keeper, &keeper);
    assert_int_equal(catalog_map_new(&p->map), SHOAL_OK);
    tell(p->world, "process %zu starts as %s at %s%s", p->number, p->name, p->url,
         p->is_foreign ? ", in a cluster of its own" : "");
    if (p->is_foreign) {
        p->cluster = catalog_cluster_id(p->identity);
        p->map->cluster = p->cluster;
        p->map->epoch = ENTRIES_MAX;
        return;
    }
    load_route(p);
    open_catalog(p);
    look(p, p->life);
}

static void start_again(void *arg, uint64_t life)
{
    struct process *p = arg;
    if (p->life == life && !p->is_up && !p->is_kept_down) {
        process_start(p);
    }
}

/* It is started again after a while. */
static void process_kill(struct process *p)
{
    tell(p->world, "process %zu dies", p->number);
    p->is_up = false;
    p->held_ns = 0;
    p->lease_ns = 0;
    p->life++;
    replica_kill(&p->catalog);
    for (size_t i = 0; i < SHARDS_MAX; i++) {
        replica_kill(&p->shards[i]);
    }
    catalog_map_unref(p->map);
    catalog_map_unref(p->followed);
    p->map = NULL;
    p->followed = NULL;
    after(p->world, 100 * MS + below(p->world, draw(p->world, 200) ? 20000 * MS : 2000 * MS),
          start_again, p, p->life);
}

#endif
