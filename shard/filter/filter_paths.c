/* The condition "path_rules" (path_rules.h), by which gateways hold a caller to a source's rules.
 *
 * A lookup walks the ids in the keyword index of "document". They come in order, so one evaluation
 * serves a whole folder. The closed rows are cached until the shard's next write, and callers for
 * whom the rules come out alike share them. */
#include "base/work.h"
#include "shard/filter/filter_parser.h"
#include "shard/filter/filter_verdict.h"
#include "shard/filter/path_rules.h"
#include "shard/filter/range_cache.h"
#include "shard/segment/generation.h"

#include <stdlib.h>

#define MEMBER "document"

struct opened_paths {
    const struct path_rules *rules;
    struct slice opens;
};

static enum shoal_err make(const struct path_rules *r, struct slice opens, struct arena *arena,
                           struct filter_condition *c)
{
    struct opened_paths *of = arena_alloc(arena, sizeof(*of));
    if (of == NULL) {
        return SHOAL_ENOMEM;
    }
    *of = (struct opened_paths){ r, opens };
    *c = (struct filter_condition){ .kind = &filter_condition_path_rules,
                                    .name = SLICE_LIT(MEMBER),
                                    .of = of };
    return json_path_parse(c->name, arena, &c->path, NULL);
}

enum shoal_err filter_path_rules(const struct path_rules *r, struct slice opens,
                                 struct arena *arena, const struct filter **out)
{
    struct filter_condition c;
    const enum shoal_err rc = make(r, opens, arena, &c);
    return rc == SHOAL_OK ? filter__make(&c, arena, out) : rc;
}

static enum shoal_err parse(struct filter_parser *p, struct json_value v,
                            struct filter_condition *out)
{
    struct slice opens = { 0 };
    struct path_rules *r = arena_alloc(p->arena, sizeof(*r));
    enum shoal_err rc = r == NULL ? SHOAL_ENOMEM : path_rules_parse(v, p->arena, r);
    if (rc == SHOAL_OK && (!json_get_string(v, "opens", &opens) || opens.len != r->len)) {
        rc = SHOAL_EPARSE;
    }
    if (rc == SHOAL_OK) {
        opens.data = arena_strndup(p->arena, opens.data, opens.len);
        rc = opens.data == NULL ? SHOAL_ENOMEM : make(r, opens, p->arena, out);
    }
    return rc == SHOAL_OK ? rc : filter__refuse(p, rc, "the rules cannot be read");
}

static void print_texts(struct json_writer *w, const char *key, const struct path_pattern *list,
                        size_t len)
{
    json_key(w, key);
    json_begin_array(w);
    for (size_t i = 0; i < len; i++) {
        json_put_string(w, list[i].text);
    }
    json_end_array(w);
}

static void print(struct json_writer *w, const struct filter_condition *c)
{
    const struct opened_paths *of = c->of;
    json_begin_object(w);
    print_texts(w, "roots", of->rules->roots, of->rules->roots_len);
    print_texts(w, "patterns", of->rules->patterns, of->rules->len);
    json_member_string(w, "opens", of->opens);
    json_end_object(w);
}

/* --- payloads --------------------------------------------------------------------------------- */

static bool closes_id(const struct opened_paths *of, struct slice id, struct path_scope *scope)
{
    const int rule = path_rules_find(of->rules, id, scope);
    return rule == PATH_NO_RULE || (rule >= 0 && of->opens.data[rule] != '1');
}

static bool closes_value(const struct opened_paths *of, struct json_value v)
{
    struct path_scope scope;
    struct slice id;
    return json_string(v, &id) && closes_id(of, id, &scope);
}

struct id_asking {
    const struct opened_paths *of;
    bool is_closed;
};

/* The index has each element of an array, too. */
static bool found_id(void *arg, struct json_value v)
{
    struct id_asking *c = arg;
    c->is_closed = closes_value(c->of, v);
    if (json_kind(v) == JSON_ARRAY) {
        for (struct json_iter it = json_iter(v); !c->is_closed && json_next(&it, NULL, &v);) {
            c->is_closed = closes_value(c->of, v);
        }
    }
    return !c->is_closed;
}

static bool holds(const struct filter_bound *b, const struct filter_condition *c,
                  const struct filter_point *point, const struct json_value *payload)
{
    struct id_asking closing = { .of = c->of };
    (void)b;
    (void)point;
    if (payload != NULL) {
        (void)json_path_walk(&c->path, *payload, found_id, &closing);
    }
    return !closing.is_closed;
}

/* --- the index -------------------------------------------------------------------------------- */

struct closed_rows {
    const struct lookup *lookup;
    const struct filter_condition *condition;
    struct rows_union closed, unknown;
    char last_id[FIELD_TEXT_MAX]; /* that was evaluated, with its scope and its result */
    struct path_scope scope;
    bool is_closed;
    enum shoal_err rc; /* of ask_row */
};

static enum shoal_err close_row(struct closed_rows *c, uint64_t row)
{
    const uint16_t low = (uint16_t)row;
    const struct rows_block block = { .number = row >> ROWS_BLOCK_BITS, .len = 1, .data = &low };
    return rows_union_add(&c->closed, &block);
}

static void ask_row(void *arg, uint64_t row)
{
    struct closed_rows *c = arg;
    const struct lookup *l = c->lookup;
    struct row_place place;
    struct slice payload;
    struct json_doc *doc = NULL;
    if (c->rc != SHOAL_OK || !generation_find(l->g, row, &place)) {
        return;
    }
    c->rc = state_payload_at(l->postings.state, l->postings.txn, l->g, row, &payload, NULL);
    c->rc = c->rc == SHOAL_OK ? json_parse(payload, &doc, NULL) : c->rc;
    if (c->rc != SHOAL_OK) {
        return;
    }
    const struct json_value root = json_root(doc);
    c->rc = holds(NULL, c->condition, NULL, &root) ? SHOAL_OK : close_row(c, row);
    json_free(doc);
}

static bool is_in_scope(const struct closed_rows *c, struct slice id)
{
    const size_t len = c->scope.len;
    return len > 0 && id.len >= len && memcmp(id.data, c->last_id, len) == 0 &&
           (c->scope.is_deep || memchr(id.data + len, '/', id.len - len) == NULL);
}

static enum shoal_err see_id(void *arg, struct slice value, const struct rows_block *block,
                             bool *enough, struct errbuf *why)
{
    struct closed_rows *c = arg;
    struct scalar id;
    char room[FIELD_TEXT_MAX];
    const enum shoal_err rc = field_value_read(value, room, &id);
    *enough = false;
    if (rc != SHOAL_OK && rc != SHOAL_ETOOBIG) {
        return err_set(why, rc, "a value of a payload index is damaged");
    }
    if (!is_in_scope(c, id.text)) {
        c->is_closed = closes_id(c->condition->of, id.text, &c->scope);
        memcpy(c->last_id, room, c->scope.len);
    }
    if (rc == SHOAL_ETOOBIG && !c->scope.is_deep) { /* The part that was cut off may count. */
        return verdict__checked(rows_union_add(&c->unknown, block), why);
    }
    return c->is_closed ? verdict__checked(rows_union_add(&c->closed, block), why) : SHOAL_OK;
}

/* With `asks`, the payloads of long ids are read, so that the verdict is exact. */
static enum shoal_err find_closed(struct lookup *l, const struct filter_condition *condition,
                                  const struct field *field, bool asks, struct verdict *out,
                                  struct errbuf *why)
{
    struct arena *arena = l->postings.arena;
    struct closed_rows c = {
        .lookup = l, .condition = condition, .closed.arena = arena, .unknown.arena = arena
    };
    struct rows unknown;
    TRY(postings_values(&l->postings, field->number, slice_make(NULL, 0), see_id, &c, why));
    TRY(verdict__checked(rows_union_finish(&c.unknown, &unknown), why));
    if (asks) {
        c.rc = close_row(&c, l->rows); /* No point has this row, but an empty set is not cached. */
        rows_each_between(&unknown, 0, l->rows, ask_row, &c);
        unknown = rows_none();
    }
    if (c.rc != SHOAL_OK) {
        return err_set(why, c.rc == SHOAL_ENOMEM ? c.rc : SHOAL_ECORRUPT,
                       "the payload of a document cannot be read");
    }
    out->exact = unknown.len == 0;
    return rows_union_finish(&c.closed, &out->sure) == SHOAL_OK &&
                   rows_or(arena, &out->sure, &unknown, &out->maybe) == SHOAL_OK
               ? work_status(why)
               : verdict__no_memory(why);
}

static enum shoal_err look_up(struct lookup *l, const struct filter_condition *c,
                              const struct field *field, struct verdict *out, struct errbuf *why)
{
    const struct opened_paths *of = c->of;
    const struct postings *p = &l->postings;
    const bool caches = p->ranges != NULL && l->g != NULL;
    struct state_meta meta;
    struct digest d;
    struct rows rows;
    if (field->type != FIELD_KEYWORD || l->nested.len > 0) {
        return SHOAL_OK;
    }
    TRY(state_meta_get(p->state, p->txn, &meta, why));
    digest_init(&d);
    digest_update(&d, of->rules->digest, DIGEST_HEX_LEN);
    digest_update(&d, of->opens.data, of->opens.len);
    const struct range_key key = filter__key_of_digest(&d, field, &meta);
    if (caches && range_cache_get(p->ranges, &key, p->arena, &rows)) {
        *out = verdict_exact(rows);
    } else {
        TRY(find_closed(l, c, field, caches, out, why));
        if (caches) {
            range_cache_put(p->ranges, &key, &out->sure);
        }
    }
    return verdict__checked(verdict__not(p->arena, out, out), why);
}

const struct filter_condition_kind filter_condition_path_rules = {
    .key = "path_rules",
    .parse = parse,
    .print = print,
    .holds = holds,
    .look_up = look_up,
};
