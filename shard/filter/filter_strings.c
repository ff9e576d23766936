/* Tests of the characters of a text: match.prefix, match.substring, match.glob. */
#include "base/glob.h"
#include "base/scan.h"
#include "base/work.h"
#include "shard/filter/filter_parser.h"
#include "shard/filter/filter_verdict.h"

static enum shoal_err parse_string(struct filter_parser *p, struct json_value v, void *test)
{
    return filter__text(p, v, test);
}

static void print_string(struct json_writer *w, const void *test)
{
    json_put_string(w, *(const struct slice *)test);
}

static size_t count_one(const void *test)
{
    (void)test;
    return 1;
}

/* --- prefix ----------------------------------------------------------------------------------- */

static bool begins_with(const void *test, const void *bound, struct json_value v)
{
    const struct slice *prefix = test;
    struct slice text;
    (void)bound;
    return json_string(v, &text) && text.len >= prefix->len && work_spend(prefix->len / 8) &&
           (prefix->len == 0 || memcmp(text.data, prefix->data, prefix->len) == 0);
}

static enum shoal_err look_up_prefix(const struct test_lookup *l, const void *test,
                                     struct verdict *out, struct errbuf *why)
{
    struct field_value value;
    struct rows_union all = { .arena = l->postings->arena };
    struct rows rows;
    if (l->field->type != FIELD_KEYWORD ||
        !field_value_prefix(*(const struct slice *)test, &value)) {
        return SHOAL_OK;
    }
    enum shoal_err rc = postings_prefix(l->postings, l->field->number, field_value_slice(&value),
                                        &all, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (rows_union_finish(&all, &rows) != SHOAL_OK) {
        return verdict__no_memory(why);
    }
    *out = verdict_exact(rows);
    return SHOAL_OK;
}

static unsigned prefix_needs(const void *test)
{
    (void)test;
    return NEEDS_PREFIXES;
}

const struct filter_test_kind filter_test_prefix = {
    .key = "prefix",
    .size = sizeof(struct slice),
    .parse = parse_string,
    .print = print_string,
    .holds = begins_with,
    .look_up = look_up_prefix,
    .needs = prefix_needs,
    .values_len = count_one,
};

/* --- substring -------------------------------------------------------------------------------- */

bool filter__text_has(struct slice text, struct slice part)
{
    return part.len == 0 || (text.len >= part.len && work_spend(text.len) &&
                             memmem(text.data, text.len, part.data, part.len) != NULL);
}

static bool contains(const void *test, const void *bound, struct json_value v)
{
    struct slice text;
    (void)bound;
    return json_string(v, &text) && filter__text_has(text, *(const struct slice *)test);
}

struct containing {
    bool (*has)(struct slice text, struct slice part);
    struct slice part;
    struct rows_union sure, maybe; /* the payloads of cut values are asked */
};

static enum shoal_err see_value(void *arg, struct slice value, const struct rows_block *block,
                                bool *enough, struct errbuf *why)
{
    struct containing *c = arg;
    struct scalar scalar;
    char room[FIELD_TEXT_MAX];
    (void)enough;
    enum shoal_err rc = field_value_read(value, room, &scalar);
    if (rc == SHOAL_ETOOBIG) {
        return verdict__checked(rows_union_add(&c->maybe, block), why);
    }
    if (rc != SHOAL_OK) {
        return err_set(why, rc, "a value of a payload index is damaged");
    }
    return c->has(scalar.text, c->part) ? verdict__checked(rows_union_add(&c->sure, block), why)
                                        : SHOAL_OK;
}

/* Goes through all values there are. */
static enum shoal_err look_up_each(const struct test_lookup *l, const void *test,
                                   bool (*has)(struct slice text, struct slice part),
                                   struct verdict *out, struct errbuf *why)
{
    struct arena *arena = l->postings->arena;
    struct containing c = { .has = has,
                            .part = *(const struct slice *)test,
                            .sure = { .arena = arena },
                            .maybe = { .arena = arena } };
    struct rows sure;
    struct rows maybe;
    if (l->field->type != FIELD_KEYWORD) {
        return SHOAL_OK;
    }
    enum shoal_err rc = postings_values(l->postings, l->field->number, slice_make(NULL, 0),
                                        see_value, &c, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (rows_union_finish(&c.sure, &sure) != SHOAL_OK ||
        rows_union_finish(&c.maybe, &maybe) != SHOAL_OK) {
        return verdict__no_memory(why);
    }
    *out = (struct verdict){ .sure = sure, .exact = maybe.len == 0 };
    return verdict__checked(rows_or(arena, &sure, &maybe, &out->maybe), why);
}

static enum shoal_err look_up_substring(const struct test_lookup *l, const void *test,
                                        struct verdict *out, struct errbuf *why)
{
    return look_up_each(l, test, filter__text_has, out, why);
}

static unsigned substring_needs(const void *test)
{
    (void)test;
    return NEEDS_KEYWORDS;
}

const struct filter_test_kind filter_test_substring = {
    .key = "substring",
    .size = sizeof(struct slice),
    .parse = parse_string,
    .print = print_string,
    .holds = contains,
    .look_up = look_up_substring,
    .needs = substring_needs,
    .values_len = count_one,
};

/* --- glob ------------------------------------------------------------------------------------- */

static enum shoal_err parse_glob(struct filter_parser *p, struct json_value v, void *test)
{
    const enum shoal_err rc = filter__text(p, v, test);
    if (rc != SHOAL_OK) {
        return rc;
    }
    for (struct text_lines l = lines_of(*(const struct slice *)test); lines_next(&l);) {
        if (l.line.len > GLOB_BYTES_MAX) {
            return filter__refuse(p, SHOAL_EPARSE, "a pattern has at most %d bytes",
                                  GLOB_BYTES_MAX);
        }
    }
    return SHOAL_OK;
}

static bool is_selected(struct slice text, struct slice patterns)
{
    return glob_selects(patterns, text);
}

static bool matches_glob(const void *test, const void *bound, struct json_value v)
{
    struct slice text;
    (void)bound;
    return json_string(v, &text) && is_selected(text, *(const struct slice *)test);
}

static enum shoal_err look_up_glob(const struct test_lookup *l, const void *test,
                                   struct verdict *out, struct errbuf *why)
{
    return look_up_each(l, test, is_selected, out, why);
}

const struct filter_test_kind filter_test_glob = {
    .key = "glob",
    .size = sizeof(struct slice),
    .parse = parse_glob,
    .print = print_string,
    .holds = matches_glob,
    .look_up = look_up_glob,
    .needs = substring_needs,
    .values_len = count_one,
};
