#include "models/chat_merge.h"

#include "base/json/json_members.h"

#define GROUPS_MAX 256

/* The values that one member or one element has had, in the order of the chunks. */
struct merged_value {
    struct json_value value;
    struct merged_value *next;
};

struct merged_group {
    struct slice key; /* of a member, or the id of an element */
    uint64_t index;   /* of an element */
    struct merged_value *first, *last;
    struct merged_group *next;
};

struct merged_groups {
    struct merged_group *first, *last;
    size_t len;
};

struct merger {
    struct arena *arena;
    struct json_writer w;
    enum shoal_err rc; /* The first failure stays. */
};

static void put_merged(struct merger *m, const struct merged_group *g, bool joins);

/* Adds the value to the group, or to a new one if that is NULL. Returns NULL after a failure. */
static struct merged_group *add(struct merger *m, struct merged_groups *groups,
                                struct merged_group *g, struct json_value value)
{
    struct merged_value *v = arena_array(m->arena, 1, sizeof(*v));
    const bool is_new = g == NULL;
    g = is_new ? arena_array(m->arena, 1, sizeof(*g)) : g;
    if (v == NULL || g == NULL || (is_new && groups->len == GROUPS_MAX)) {
        m->rc = v == NULL || g == NULL ? SHOAL_ENOMEM : SHOAL_ETOOBIG;
        return NULL;
    }
    if (is_new) {
        *(groups->len++ == 0 ? &groups->first : &groups->last->next) = g;
        groups->last = g;
    }
    v->value = value;
    *(is_new ? &g->first : &g->last->next) = v;
    g->last = v;
    return g;
}

static void put_object(struct merger *m, const struct merged_group *of, bool joins)
{
    struct merged_groups members = { .len = 0 };
    struct json_value value;
    struct slice key;
    for (const struct merged_value *v = of->first; v != NULL; v = v->next) {
        for (struct json_iter it = json_iter(v->value);
             m->rc == SHOAL_OK && json_next(&it, &key, &value);) {
            struct merged_group *g = members.first;
            while (g != NULL && !slice_equal(g->key, key)) {
                g = g->next;
            }
            g = add(m, &members, g, value);
            if (g != NULL) {
                g->key = key;
            }
        }
    }
    json_begin_object(&m->w);
    for (const struct merged_group *g = members.first; g != NULL; g = g->next) {
        const bool is_delta = !joins && slice_is(g->key, "delta");
        json_key_slice(&m->w, is_delta ? SLICE_LIT("message") : g->key);
        put_merged(m, g,
                   joins || is_delta || slice_is(g->key, "text") || slice_is(g->key, "logprobs"));
    }
    json_end_object(&m->w);
}

static bool differs(struct slice a, struct slice b)
{
    return a.len > 0 && b.len > 0 && !slice_equal(a, b);
}

/* Returns the element that this part continues, or NULL. Some servers give every tool call the
 * index 0, or none. Then a new id begins the next call. So does another type of reasoning. */
static struct merged_group *find_element(const struct merged_groups *elements,
                                         struct json_value part)
{
    struct merged_group *found = NULL;
    const struct slice id = json_string_or(part, "id", "");
    for (struct merged_group *g = elements->first; g != NULL; g = g->next) {
        found = g->index == json_u64_or(part, "index", 0) ? g : found;
    }
    if (found == NULL || differs(id, found->key) ||
        differs(json_string_or(part, "type", ""),
                json_string_or(found->first->value, "type", ""))) {
        return NULL;
    }
    return found;
}

static void put_elements(struct merger *m, const struct merged_group *of, bool joins)
{
    struct merged_groups elements = { .len = 0 };
    struct json_value part;
    for (const struct merged_value *v = of->first; v != NULL; v = v->next) {
        for (struct json_iter it = json_iter(v->value);
             m->rc == SHOAL_OK && json_next(&it, NULL, &part);) {
            struct merged_group *g = add(m, &elements, find_element(&elements, part), part);
            if (g != NULL) {
                g->index = json_u64_or(part, "index", 0);
                g->key = g->key.len > 0 ? g->key : json_string_or(part, "id", "");
            }
        }
    }
    json_begin_array(&m->w);
    for (const struct merged_group *g = elements.first; g != NULL; g = g->next) {
        put_merged(m, g, joins);
    }
    json_end_array(&m->w);
}

static void put_joined_lists(struct merger *m, const struct merged_group *of)
{
    struct json_value element;
    json_begin_array(&m->w);
    for (const struct merged_value *v = of->first; v != NULL; v = v->next) {
        for (struct json_iter it = json_iter(v->value); json_next(&it, NULL, &element);) {
            json_put_value(&m->w, element);
        }
    }
    json_end_array(&m->w);
}

/* Servers repeat these members in each piece, and only a name may come in parts. */
static void put_joined_texts(struct merger *m, const struct merged_group *of)
{
    const bool is_repeated = slice_is(of->key, "role") || slice_is(of->key, "id") ||
                             slice_is(of->key, "type") || slice_is(of->key, "name") ||
                             slice_is(of->key, "format");
    struct buf text;
    struct slice piece;
    buf_init(&text, m->w.out->max);
    for (const struct merged_value *v = of->first; v != NULL; v = v->next) {
        if (json_string(v->value, &piece) &&
            !(is_repeated && slice_equal(piece, buf_slice(&text)))) {
            (void)buf_append_slice(&text, piece);
        }
    }
    m->rc = m->rc == SHOAL_OK ? text.failed : m->rc;
    json_put_string(&m->w, buf_slice(&text));
    buf_release(&text);
}

static void put_merged(struct merger *m, const struct merged_group *g, bool joins)
{
    struct json_value last = g->first->value;
    for (const struct merged_value *v = g->first; v != NULL; v = v->next) {
        struct slice text = SLICE_LIT("?");
        (void)json_string(v->value, &text); /* Azure's chunks of its filter have an empty id. */
        const bool says_less = text.len == 0 && json_kind(last) == JSON_STRING;
        last = json_kind(v->value) == JSON_NULL || says_less ? last : v->value;
    }
    const enum json_kind kind = json_kind(last);
    if (kind == JSON_OBJECT) {
        put_object(m, g, joins);
    } else if (kind == JSON_ARRAY &&
               (slice_is(g->key, "choices") || slice_is(g->key, "tool_calls") ||
                slice_is(g->key, "reasoning_details"))) {
        put_elements(m, g, joins);
    } else if (kind == JSON_ARRAY && joins) {
        put_joined_lists(m, g);
    } else if (kind == JSON_STRING && joins) {
        put_joined_texts(m, g);
    } else {
        json_put_value(&m->w, last);
    }
}

enum shoal_err chat_merge(struct json_value chunks, struct arena *arena, struct buf *out)
{
    struct merger m = { .arena = arena };
    struct merged_groups all = { .len = 0 };
    struct json_value chunk;
    for (struct json_iter it = json_iter(chunks);
         m.rc == SHOAL_OK && json_next(&it, NULL, &chunk);) {
        (void)add(&m, &all, all.first, chunk);
    }
    json_writer_init(&m.w, out);
    if (m.rc == SHOAL_OK && all.first != NULL) {
        put_object(&m, all.first, false);
    }
    return m.rc != SHOAL_OK ? m.rc : out->failed;
}
