#include "client/eval/stored.h"

#include "base/array.h"
#include "base/hash_map.h"
#include "base/json/json_members.h"
#include "base/scan.h"

#define PAGE 1000

struct stored_name {
    struct slice name;
    struct slice id; /* of the last document that it may mean */
    size_t endings;  /* how many paths end with it */
    bool is_id;
    bool is_relevant; /* to some query */
};

struct stored_names {
    struct eval_run *run;
    size_t side;
    struct arena *arena; /* of the list and the map */
    struct stored_name *list;
    size_t len, cap;
    struct hash_map map;
    size_t ids_len; /* how many names are ids */
};

static struct stored_name *find(const struct stored_names *s, struct slice name)
{
    for (struct hash_cursor c = hash_map_find(&s->map, hash_slice(name)); hash_map_next(&c);) {
        if (slice_equal(s->list[c.position].name, name)) {
            return &s->list[c.position];
        }
    }
    return NULL;
}

static enum shoal_err gather(struct stored_names *s, const struct eval_judgments *judged)
{
    for (const struct eval_judgment *j = judged->list; j < judged->list + judged->len; j++) {
        if (find(s, j->document) == NULL) {
            TRY(hash_map_reserve(&s->map, 1));
            TRY(ARRAY_PUSH(s->arena, s->list, s->len, &s->cap, { .name = j->document }));
            hash_map_add(&s->map, hash_slice(j->document), s->len - 1);
        }
        find(s, j->document)->is_relevant |= j->grade > 0;
    }
    return SHOAL_OK;
}

static enum shoal_err meet(struct stored_names *s, struct slice id, bool tries_endings)
{
    struct stored_name *n = find(s, id);
    if (n != NULL) {
        s->ids_len += !n->is_id;
        n->is_id = true;
    }
    for (size_t at = 0; tries_endings && at < id.len; at++) {
        n = id.data[at] == '/' ? find(s, line_from(id, at + 1)) : NULL;
        if (n != NULL && n->endings++ == 0) {
            n->id = slice_make(arena_strndup(&s->run->arena, id.data, id.len), id.len);
            TRY_ALLOC(n->id.data);
        }
    }
    return SHOAL_OK;
}

/* `which` may borrow from the reply, which is replaced. */
static enum shoal_err list_page(struct stored_names *s, struct json_kv which, bool tries_endings,
                                struct eval_reply *reply, struct errbuf *why)
{
    const struct json_value settings = json_root(s->run->sides[s->side].settings);
    struct json_value v;
    struct json_value document;
    const struct json_kv key = KV_IF(json_get(settings, "shard_key", &v), KV("shard_key", v));
    TRY(eval_send(s->run, s->side, "documents/list", JSON_KVS(which, key, KV_INT("limit", PAGE)),
                  reply, why));
    if (!json_get(reply->result, "documents", &v)) {
        return err_set(why, SHOAL_EPROTO, "the reply has no documents");
    }
    for (struct json_iter it = json_iter(v); json_next(&it, NULL, &document);) {
        TRY(meet(s, json_string_or(document, "id", ""), tries_endings));
    }
    return SHOAL_OK;
}

/* All documents are listed only if some name is no id. */
static enum shoal_err look_up(struct stored_names *s, struct errbuf *why)
{
    SCOPED(eval_reply_release) struct eval_reply reply = { 0 };
    struct slice *names = arena_array(s->arena, PAGE, sizeof(*names));
    TRY_ALLOC(names);
    for (size_t at = 0; at < s->len && at == s->ids_len;) {
        size_t len = 0;
        while (len < PAGE && at < s->len) {
            names[len++] = s->list[at++].name;
        }
        TRY(list_page(s, KV_LIST("documents", names, len, json_slice_type), false, &reply, why));
    }
    struct json_kv offset = KV_NONE;
    for (bool has_more = true; has_more && s->ids_len < s->len;) {
        struct json_value next;
        TRY(list_page(s, offset, true, &reply, why));
        has_more = json_get(reply.result, "next_offset", &next) && json_kind(next) != JSON_NULL;
        offset = KV_IF(has_more, KV("offset", next));
    }
    return SHOAL_OK;
}

static enum shoal_err resolve(const struct stored_names *s, const struct eval_judgments *named,
                              struct eval_judgments *out, struct eval_tally *repeated)
{
    TRY(ARRAY_SPLICE(&s->run->arena, out->list, out->len, NULL, 0, named->list, named->len));
    for (struct eval_judgment *j = out->list; j < out->list + out->len; j++) {
        const struct stored_name *n = find(s, j->document);
        j->is_exact = n->is_id || n->endings == 1;
        j->document = !n->is_id && n->endings == 1 ? n->id : j->document;
    }
    eval_judgments_settle(out, repeated);
    return SHOAL_OK;
}

static void note_names(const struct stored_names *s, struct eval_notes *notes, const char *name)
{
    struct eval_tally missing = { 0 };
    struct eval_tally ambiguous = { 0 };
    for (const struct stored_name *n = s->list; n < s->list + s->len; n++) {
        if (n->is_relevant && !n->is_id && n->endings != 1) {
            eval_tally_add(n->endings == 0 ? &missing : &ambiguous, n->name);
        }
    }
    eval_note_tally(notes, &missing, "relevant documents that %s lacks, which count as missed",
                    name);
    eval_note_tally(notes, &ambiguous,
                    "names that fit several documents of %s, of which the first hit counts", name);
}

enum shoal_err eval_find_stored(struct eval_run *run, size_t side, struct errbuf *why)
{
    SCOPED(arena_release) struct arena arena = arena_make(EVAL_BYTES_MAX);
    struct stored_names s = { .run = run, .side = side, .arena = &arena };
    const struct eval_questions *qs = run->questions;
    const char *name = run->sides[side].name;
    TRY(hash_map_init(&s.map, &arena, PAGE));
    for (size_t i = 0; i < qs->len; i++) {
        TRY(eval_is_judged(&qs->list[i]) ? gather(&s, &qs->list[i].judged) : SHOAL_OK);
    }
    const enum shoal_err listed = look_up(&s, why);
    if (listed == SHOAL_ECANCELED || listed == SHOAL_ENOMEM) {
        return listed;
    }
    if (listed != SHOAL_OK) {
        eval_note(&run->notes, "it is not known whether %s has the judged documents: %s", name,
                  err_why(why, listed));
        err_clear(why);
    } else {
        note_names(&s, &run->notes, name);
    }
    struct eval_tally repeated = { 0 };
    for (size_t i = 0; i < qs->len; i++) {
        if (eval_is_judged(&qs->list[i])) {
            TRY(resolve(&s, &qs->list[i].judged, &run->sides[side].outcomes[i].judged, &repeated));
        }
    }
    eval_note_tally(&run->notes, &repeated,
                    "documents of %s that a query names in two ways, which count once", name);
    return SHOAL_OK;
}
