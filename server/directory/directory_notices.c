#include "server/directory/directory_notices.h"

#include "base/json/json_literal.h"
#include "base/json/json_members.h"
#include "base/mem.h"
#include "server/directory/directory_private.h"

#include <assert.h>

uint64_t directory_own_number(const struct directory *d)
{
    return d->config.identity == NULL ? 0 : identity_number(d->config.identity);
}

void directory__expire_notices(struct directory *d, uint64_t now_ns)
{
    for (size_t i = d->notices_len; i-- > 0;) {
        if (now_ns - d->notices[i].heard_ns > NOTICE_LIFE_MS * NS_PER_MS) {
            d->notices[i] = d->notices[--d->notices_len];
        }
    }
}

struct notice *directory__find_notice(struct directory *d, uint64_t from)
{
    for (size_t i = 0; i < d->notices_len; i++) {
        if (d->notices[i].from == from) {
            return &d->notices[i];
        }
    }
    return NULL;
}

/* --- gossip ----------------------------------------------------------------------------------- */

/* `n` is NULL for this process's own. */
static void print_notice(const struct directory *d, const struct notice *n, const char *problems,
                         uint64_t now_ns, struct json_writer *w)
{
    json_begin_object(w);
    JSON_ADD(w, KV("from", n == NULL ? directory_own_number(d) : n->from),
             KV("age_ms", n == NULL ? 0 : (now_ns - n->heard_ns) / NS_PER_MS),
             KV("text", n == NULL ? d->own_notice : n->text),
             KV_IF(problems != NULL && problems[0] != '\0', KV("problems", problems)));
    directory__print_vitals(d, n, now_ns, w);
    json_end_object(w);
}

void directory__print_notices(struct directory *d, uint64_t now_ns, struct json_writer *w)
{
    assert(mutex_is_held(&d->mutex));
    directory__expire_notices(d, now_ns);
    json_key(w, "notices");
    json_begin_array(w);
    struct buf problems;
    directory__print_problems(d, &problems);
    print_notice(d, NULL, buf_cstr(&problems), now_ns, w);
    buf_release(&problems);
    for (size_t i = 0; i < d->notices_len; i++) {
        print_notice(d, &d->notices[i], d->notices[i].problems, now_ns, w);
    }
    json_end_array(w);
}

void directory__merge_notices(struct directory *d, struct json_value gossip, uint64_t now_ns)
{
    struct json_value list;
    struct json_value v;
    assert(mutex_is_held(&d->mutex));
    if (!json_get(gossip, "notices", &list)) {
        return;
    }
    directory__expire_notices(d, now_ns);
    for (struct json_iter it = json_iter(list); json_next(&it, NULL, &v);) {
        const uint64_t from = json_u64_or(v, "from", 0);
        const uint64_t age_ms = json_u64_or(v, "age_ms", UINT64_MAX);
        if (from == 0 || from == directory_own_number(d) || age_ms > NOTICE_LIFE_MS ||
            age_ms * NS_PER_MS > now_ns) {
            continue;
        }
        const uint64_t heard_ns = now_ns - (age_ms * NS_PER_MS);
        struct notice *n = directory__find_notice(d, from);
        if (n == NULL && d->notices_len < NOTICES_MAX) {
            n = &d->notices[d->notices_len++];
            n->from = from;
            n->heard_ns = 0;
            n->problems[0] = '\0';
            n->vitals = (struct vitals){ .clock = 0 };
        }
        if (n != NULL && n->heard_ns <= heard_ns) {
            n->heard_ns = heard_ns;
            directory__merge_vitals(d, v, now_ns, &n->vitals);
            (void)slice_put(n->text, sizeof(n->text), 0, json_string_or(v, "text", ""));
            struct slice problems;
            if (json_get_string(v, "problems", &problems)) {
                (void)slice_put(n->problems, sizeof(n->problems), 0, problems);
            }
        }
    }
}

/* --- this process ----------------------------------------------------------------------------- */

void directory_post_notice(struct directory *d, struct slice text)
{
    assert(text.len < NOTICE_TEXT_MAX);
    mutex_lock(&d->mutex);
    (void)slice_put(d->own_notice, sizeof(d->own_notice), 0, text);
    mutex_unlock(&d->mutex);
}

enum shoal_err directory_read_notices(struct directory *d, struct notice **out, size_t *len)
{
    mutex_lock(&d->mutex);
    directory__expire_notices(d, clock_mono_ns(d->config.clock));
    *out = mem_array(d->notices_len + 1, sizeof(**out));
    *len = *out == NULL ? 0 : d->notices_len;
    for (size_t i = 0; i < *len; i++) {
        (*out)[i] = d->notices[i];
    }
    mutex_unlock(&d->mutex);
    return *out == NULL ? SHOAL_ENOMEM : SHOAL_OK;
}
