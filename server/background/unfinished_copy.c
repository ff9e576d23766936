#include "server/background/unfinished_copy.h"

#include "base/json/json_members.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/scope.h"
#include "server/directory/directory_notices.h"
#include "server/directory/problems.h"
#include "server/directory/vitals.h"
#include "server/gateway/gateway_config.h"

#define CHANGE_NS (20 * NS_PER_S)
#define GIVEN_UP 1 /* in the place of a process's number */

struct marked_copy {
    struct service *service;
    struct slice name;
    uint64_t first_shard;
};

static struct directory *directory_of(struct service *s)
{
    return gateway_parts(s->config.gateway)->directory;
}

static uint64_t deadline_ns(struct service *s)
{
    return clock_mono_ns(gateway_clock(s->config.gateway)) + CHANGE_NS;
}

static bool is_replaced(const struct marked_copy *copy)
{
    SCOPED(catalog_map_unref) struct catalog_map *m = directory_map(directory_of(copy->service));
    const struct catalog_collection *c = catalog_map_find(m, copy->name);
    return c == NULL || c->shards[0].id != copy->first_shard;
}

void unfinished_copy_begin(struct service *s, struct collection_settings *settings)
{
    struct directory *d = directory_of(s);
    atomic_fetch_add(&s->copies, 1);
    settings->copier = directory_own_number(d);
}

void unfinished_copy_end(struct service *s)
{
    atomic_fetch_sub(&s->copies, 1);
}

static enum shoal_err unmark(void *arg, struct collection_settings *s, struct arena *arena,
                             struct errbuf *why)
{
    (void)arena;
    if (s->copier == GIVEN_UP || is_replaced(arg)) {
        return err_set(why, SHOAL_ENOTFOUND, "the copy was given up meanwhile");
    }
    s->copier = 0;
    return SHOAL_OK;
}

enum shoal_err unfinished_copy_finish(struct call *call, uint64_t first_shard)
{
    struct marked_copy copy = { call->service, call->names[0], first_shard };
    return gateway_change_collection(call->gateway, copy.name, unmark, &copy,
                                     deadline_ns(call->service), &call->why);
}

bool unfinished_copy_check(struct service *s, const struct catalog_collection *c)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    const bool is_marked = strstr(c->settings, "\"copier\"") != NULL &&
                           (json_parse(slice_from_str(c->settings), &doc, NULL) != SHOAL_OK ||
                            json_u64_or(json_root(doc), "copier", 0) != 0);
    if (is_marked) {
        problem_report(directory_of(s), PROBLEM_UNFINISHED_COPY, c->name, "", "%s",
                       c->shards[0].restored ? "it was saved before init_from had copied all points"
                                             : "its first write or init_from has not finished yet");
    } else {
        problem_clear(directory_of(s), PROBLEM_UNFINISHED_COPY, c->name, "");
    }
    return is_marked;
}

/* The notice of a process that has just started may not have arrived yet. */
static bool is_interrupted(struct service *s, const struct collection_settings *settings)
{
    struct directory *d = directory_of(s);
    struct notice *notices = NULL;
    size_t len = 0;
    if (settings->copier == directory_own_number(d)) {
        return atomic_load(&s->copies) == 0;
    }
    const uint64_t since_s = s->started_s > settings->created_s ? s->started_s
                                                                : settings->created_s;
    const uint64_t now_s = directory_time_s(d, TIME_TO_DELETE);
    if (now_s == 0 ||
        (now_s > since_s ? now_s - since_s : since_s - now_s) < NOTICE_LIFE_MS / 1000) {
        return false;
    }
    directory_gossip(d);
    bool is_silent = directory_read_notices(d, &notices, &len) == SHOAL_OK;
    for (size_t i = 0; i < len; i++) {
        is_silent = is_silent && notices[i].from != settings->copier;
    }
    mem_free(notices);
    return is_silent;
}

static enum shoal_err give_up(void *arg, struct collection_settings *s, struct arena *arena,
                              struct errbuf *why)
{
    const struct marked_copy *copy = arg;
    (void)arena;
    if (s->copier == 0 || is_replaced(copy) ||
        (s->copier != GIVEN_UP && !is_interrupted(copy->service, s))) {
        return err_set(why, SHOAL_ENOTFOUND, "there is no interrupted copy");
    }
    s->copier = GIVEN_UP;
    return SHOAL_OK;
}

void unfinished_copy_collect(struct service *s, const struct catalog_collection *c)
{
    struct gateway *g = s->config.gateway;
    struct marked_copy copy = { s, slice_from_str(c->name), c->shards[0].id };
    struct errbuf why = { 0 };
    /* What somebody has restored may be all that is left of the data. */
    if (c->shards[0].restored || catalog_is_asleep(c) || !directory_is_current(directory_of(s))) {
        return;
    }
    enum shoal_err rc = gateway_change_collection(g, copy.name, give_up, &copy, deadline_ns(s),
                                                  &why);
    if (rc == SHOAL_OK) {
        log_warn("deleting a collection whose first write or init_from was interrupted",
                 LOG_STR("collection", c->name));
        rc = gateway_delete_collection_if(g, copy.name, copy.first_shard, deadline_ns(s), &why);
    }
    if (rc != SHOAL_OK && rc != SHOAL_ENOTFOUND) {
        log_warn("an interrupted copy is not deleted yet", LOG_STR("collection", c->name),
                 LOG_ERR(rc, &why));
    }
}
