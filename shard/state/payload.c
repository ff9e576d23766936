#include "shard/state/payload.h"

#include "base/json/json.h"
#include "base/work.h"

#include <assert.h>
#include <stdlib.h>

static enum shoal_err parse_object(struct slice text, enum shoal_err code, struct json_doc **out,
                                   struct errbuf *why)
{
    *out = NULL;
    enum shoal_err rc = json_parse(text.len == 0 ? SLICE_LIT("{}") : text, out, why);
    if (rc == SHOAL_ENOMEM) {
        return rc;
    }
    if (rc != SHOAL_OK) {
        return err_prefix(why, code, "payload");
    }
    if (json_kind(json_root(*out)) != JSON_OBJECT) {
        json_free(*out);
        *out = NULL;
        return err_set(why, code, "a payload is no JSON object");
    }
    return SHOAL_OK;
}

static enum shoal_err written(const struct buf *out, struct errbuf *why)
{
    return out->failed == SHOAL_OK
               ? SHOAL_OK
               : err_set(why, out->failed, "a payload may have at most %zu bytes", out->max);
}

bool payload_is_none(struct slice text)
{
    size_t i = 0;
    size_t braces = 0;
    for (; i < text.len && braces <= 2; i++) {
        char c = text.data[i];
        if (c == ' ' || c == '\n' || c == '\t' || c == '\r') {
            continue;
        }
        if (c != (braces == 0 ? '{' : '}')) {
            return false;
        }
        braces++;
    }
    return text.len == 0 || braces == 2;
}

/* --- merge ------------------------------------------------------------------------------------ */

struct change {
    struct slice key;
    struct json_value value;
    size_t order; /* place in the patch */
    bool done;    /* written in the place of a member that was there */
};

static int by_key(const void *a, const void *b)
{
    const struct change *x = a;
    const struct change *y = b;
    return slice_compare(x->key, y->key);
}

static int by_key_and_order(const void *a, const void *b)
{
    const struct change *x = a;
    const struct change *y = b;
    int order = by_key(a, b);
    return order != 0 ? order : (x->order > y->order) - (x->order < y->order);
}

static int by_order(const void *a, const void *b)
{
    const struct change *const *x = a;
    const struct change *const *y = b;
    return ((*x)->order > (*y)->order) - ((*x)->order < (*y)->order);
}

struct changes {
    struct change *items;     /* sorted by key, each key once */
    struct change **in_order; /* as the patch has them */
    size_t len;
};

/* Sorted, so that a patch of many keys on a payload of many keys stays far from quadratic. */
static enum shoal_err sort_patch(struct json_value patch, struct arena *arena, struct changes *out)
{
    size_t n = json_len(patch);
    struct change *items = arena_array(arena, n, sizeof(*items));
    struct change **in_order = arena_array(arena, n, sizeof(*in_order));
    if (items == NULL || in_order == NULL) {
        return SHOAL_ENOMEM;
    }
    struct json_iter it = json_iter(patch);
    for (size_t i = 0; i < n && json_next(&it, &items[i].key, &items[i].value); i++) {
        items[i].order = i;
    }
    qsort(items, n, sizeof(*items), by_key_and_order);
    *out = (struct changes){ .items = items, .in_order = in_order };
    for (size_t i = 0; i < n; i++) { /* of a key given twice the first counts, as in json_get */
        if (out->len == 0 || by_key(&items[i], &items[out->len - 1]) != 0) {
            in_order[out->len] = &items[out->len];
            items[out->len++] = items[i];
        }
    }
    qsort(in_order, out->len, sizeof(struct change *), by_order);
    return SHOAL_OK;
}

static void put_change(struct json_writer *w, struct change *c)
{
    if (!c->done && json_kind(c->value) != JSON_NULL) {
        json_key_slice(w, c->key);
        json_put_value(w, c->value);
    }
    c->done = true;
}

/* The members of an object. What is none, or is not there (NULL), has none. */
static struct json_iter members(const struct json_value *v)
{
    static const struct json_iter none;
    return v != NULL && json_kind(*v) == JSON_OBJECT ? json_iter(*v) : none;
}

static struct json_iter elements(const struct json_value *v)
{
    static const struct json_iter none;
    return v != NULL && json_kind(*v) == JSON_ARRAY ? json_iter(*v) : none;
}

static void put_merged(struct json_writer *w, const struct json_value *old, struct changes *changes)
{
    struct json_iter it = members(old);
    struct change key;
    struct json_value value;
    for (size_t i = 0; i < changes->len; i++) {
        changes->items[i].done = false;
    }
    json_begin_object(w);
    while (json_next(&it, &key.key, &value)) {
        struct change *c = changes->len == 0 ? NULL
                                             : bsearch(&key, changes->items, changes->len,
                                                       sizeof(*changes->items), by_key);
        if (c != NULL) {
            put_change(w, c);
        } else {
            json_key_slice(w, key.key);
            json_put_value(w, value);
        }
    }
    for (size_t i = 0; i < changes->len; i++) {
        put_change(w, changes->in_order[i]);
    }
    json_end_object(w);
}

/* What is merged, and the steps that still lead there. */
struct descent {
    const struct json_step *steps;
    size_t len;
    struct changes *changes;
    size_t patch_len; /* bytes */
};

static void put_below(struct json_writer *w, struct descent at, const struct json_value *old);

static void put_member(struct json_writer *w, struct descent at, const struct json_value *old)
{
    const struct descent below = { at.steps + 1, at.len - 1, at.changes, at.patch_len };
    struct json_iter it = members(old);
    bool found = false;
    struct slice key;
    struct json_value value;
    json_begin_object(w);
    while (json_next(&it, &key, &value)) {
        json_key_slice(w, key);
        if (!found && slice_equal(key, at.steps->key)) {
            found = true;
            put_below(w, below, &value);
        } else {
            json_put_value(w, value);
        }
    }
    if (!found) {
        json_key_slice(w, at.steps->key);
        put_below(w, below, NULL);
    }
    json_end_object(w);
}

static void put_elements(struct json_writer *w, struct descent at, const struct json_value *old)
{
    const struct descent below = { at.steps + 1, at.len - 1, at.changes, at.patch_len };
    struct json_iter it = elements(old);
    struct json_value value;
    json_begin_array(w);
    for (size_t i = 0; json_next(&it, NULL, &value); i++) {
        if (at.steps->kind == JSON_STEP_EACH || at.steps->index == i) {
            put_below(w, below, &value);
        } else {
            json_put_value(w, value);
        }
    }
    json_end_array(w);
}

static void put_below(struct json_writer *w, struct descent at, const struct json_value *old)
{
    if (!work_spend(at.len == 0 ? 2 * at.patch_len : 1)) {
        json_put_null(w);
    } else if (at.len == 0) {
        put_merged(w, old, at.changes);
    } else if (at.steps->kind == JSON_STEP_KEY) {
        put_member(w, at, old);
    } else {
        put_elements(w, at, old);
    }
}

enum shoal_err payload_merge(struct slice text, const struct payload_patch *patch,
                             struct arena *arena, struct buf *out, struct errbuf *why)
{
    struct json_doc *old = NULL;
    struct json_doc *new = NULL;
    struct changes changes;
    struct json_writer w;
    enum shoal_err rc = parse_object(text, SHOAL_ECORRUPT, &old, why);
    if (rc != SHOAL_OK) {
        goto out;
    }
    rc = parse_object(patch->payload, SHOAL_EPARSE, &new, why);
    if (rc != SHOAL_OK) {
        goto out;
    }
    rc = sort_patch(json_root(new), arena, &changes);
    if (rc != SHOAL_OK) {
        err_set(why, rc, "out of memory for a payload");
        goto out;
    }
    const struct json_value root = json_root(old);
    json_writer_init(&w, out);
    put_below(&w,
              (struct descent){ patch->path.steps, patch->path.len, &changes, patch->payload.len },
              &root);
    rc = written(out, why);
out:
    json_free(new);
    json_free(old);
    return rc;
}

static enum shoal_err keep_patch(struct json_value json, struct arena *arena,
                                 struct payload_patch *out, struct errbuf *why)
{
    struct json_value key;
    struct json_value payload;
    struct slice text;
    if (!json_get(json, "key", &key) || !json_string(key, &text) ||
        !json_get(json, "payload", &payload)) {
        return err_set(why, SHOAL_EPARSE, "a key, which is a string, and a payload are expected");
    }
    enum shoal_err rc = json_path_parse(text, arena, &out->path, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (out->path.len + json_depth(payload) >= JSON_DEPTH_MAX) {
        return err_set(why, SHOAL_EVALIDATION, "the payload would be nested %d deep or more",
                       JSON_DEPTH_MAX);
    }
    struct buf printed;
    buf_init(&printed, arena->max);
    (void)json_print(payload, &printed);
    rc = buf_keep(&printed, arena, &out->payload);
    return rc == SHOAL_OK ? rc : err_set(why, rc, "out of memory for a payload");
}

enum shoal_err payload_patch_parse(struct slice json, struct arena *arena,
                                   struct payload_patch *out, struct errbuf *why)
{
    struct json_doc *doc = NULL;
    *out = (struct payload_patch){ 0 };
    enum shoal_err rc = json_parse(json, &doc, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = keep_patch(json_root(doc), arena, out, why);
    json_free(doc);
    return rc;
}

/* --- removal ---------------------------------------------------------------------------------- */

/* A path of which the first `step` steps have been taken. */
struct removal {
    const struct json_path *path;
    size_t step;
};

struct payload_keys {
    struct json_path *paths;
    size_t len;
    struct removal *lists; /* one of len for each step that a path can take */
};

static enum shoal_err parse_paths(struct json_value json, struct arena *arena,
                                  struct payload_keys *keys, struct errbuf *why)
{
    if (json_kind(json) != JSON_ARRAY) {
        return err_set(why, SHOAL_EPARSE, "an array of keys is expected");
    }
    keys->len = json_len(json);
    if (keys->len > PAYLOAD_KEYS_MAX) {
        return err_set(why, SHOAL_EVALIDATION, "%zu keys; at most %d at a time", keys->len,
                       PAYLOAD_KEYS_MAX);
    }
    keys->paths = arena_array(arena, keys->len, sizeof(*keys->paths));
    keys->lists = arena_array(arena, keys->len * (JSON_PATH_STEPS_MAX + 1), sizeof(*keys->lists));
    if (keys->paths == NULL || keys->lists == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for keys");
    }
    struct json_iter it = json_iter(json);
    struct json_value element;
    for (size_t i = 0; json_next(&it, NULL, &element); i++) {
        struct slice text;
        if (!json_string(element, &text)) {
            return err_set(why, SHOAL_EPARSE, "key %zu is no string", i);
        }
        enum shoal_err rc = json_path_parse(text, arena, &keys->paths[i], why);
        if (rc != SHOAL_OK) {
            return err_prefix(why, rc, "key %zu", i);
        }
    }
    return SHOAL_OK;
}

enum shoal_err payload_keys_parse(struct slice json, struct arena *arena, struct payload_keys **out,
                                  struct errbuf *why)
{
    *out = NULL;
    struct payload_keys *keys = arena_array(arena, 1, sizeof(*keys));
    if (keys == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for keys");
    }
    struct json_doc *doc = NULL;
    enum shoal_err rc = json_parse(json, &doc, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = parse_paths(json_root(doc), arena, keys, why);
    json_free(doc);
    if (rc != SHOAL_OK) {
        return rc;
    }
    *out = keys;
    return SHOAL_OK;
}

size_t payload_keys_len(const struct payload_keys *keys)
{
    return keys->len;
}

/* What is removed below one value: `list` holds the paths that lead to it. */
struct payload_walk {
    struct json_writer *w;
    const struct payload_keys *keys;
    size_t depth; /* steps taken */
    struct removal *list;
    size_t len;
};

static void put_without(const struct payload_walk *at, struct json_value value);

/* True when the child itself is to go; else `below` is what is to go below it. */
static bool step_down(const struct payload_walk *at, const struct json_step *taken,
                      struct payload_walk *below)
{
    *below = *at;
    below->depth = at->depth + 1;
    below->list = at->keys->lists + below->depth * at->keys->len;
    below->len = 0;
    if (!work_spend(at->len)) {
        return false;
    }
    for (size_t i = 0; i < at->len; i++) {
        const struct json_path *path = at->list[i].path;
        size_t step = at->list[i].step;
        const struct json_step *wanted = &path->steps[step];
        bool fits = taken->kind == JSON_STEP_KEY
                        ? wanted->kind == JSON_STEP_KEY && slice_equal(wanted->key, taken->key)
                        : wanted->kind == JSON_STEP_EACH ||
                              (wanted->kind == JSON_STEP_INDEX && wanted->index == taken->index);
        if (!fits) {
            continue;
        }
        if (step + 1 < path->len) {
            below->list[below->len++] = (struct removal){ .path = path, .step = step + 1 };
        } else if (wanted->kind != JSON_STEP_INDEX) {
            return true;
        }
    }
    return false;
}

static void put_child(const struct payload_walk *below, struct json_value value)
{
    if (below->len == 0) {
        json_put_value(below->w, value);
    } else {
        put_without(below, value);
    }
}

static void put_without(const struct payload_walk *at, struct json_value value)
{
    assert(at->depth <= JSON_PATH_STEPS_MAX);
    struct json_iter it = json_iter(value);
    struct json_step taken = { .kind = JSON_STEP_KEY };
    struct json_value child;
    struct payload_walk below;
    if (json_kind(value) == JSON_OBJECT) {
        json_begin_object(at->w);
        while (json_next(&it, &taken.key, &child)) {
            if (!step_down(at, &taken, &below)) {
                json_key_slice(at->w, taken.key);
                put_child(&below, child);
            }
        }
        json_end_object(at->w);
    } else if (json_kind(value) == JSON_ARRAY) {
        json_begin_array(at->w);
        taken.kind = JSON_STEP_INDEX;
        for (taken.index = 0; json_next(&it, NULL, &child); taken.index++) {
            if (!step_down(at, &taken, &below)) {
                put_child(&below, child);
            }
        }
        json_end_array(at->w);
    } else {
        json_put_value(at->w, value);
    }
}

enum shoal_err payload_without(struct slice text, const struct payload_keys *keys, struct buf *out,
                               struct errbuf *why)
{
    struct json_doc *doc = NULL;
    enum shoal_err rc = parse_object(text, SHOAL_ECORRUPT, &doc, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    struct json_writer w;
    json_writer_init(&w, out);
    struct payload_walk root = { .w = &w, .keys = keys, .list = keys->lists, .len = keys->len };
    for (size_t i = 0; i < keys->len; i++) {
        root.list[i] = (struct removal){ .path = &keys->paths[i] };
    }
    put_without(&root, json_root(doc));
    json_free(doc);
    return written(out, why);
}

/* --- values ----------------------------------------------------------------------------------- */

static bool put_value(void *arg, struct json_value v)
{
    json_put_value(arg, v);
    return true;
}

enum shoal_err payload_values(struct slice text, const struct json_path *path, struct buf *out,
                              struct errbuf *why)
{
    struct json_doc *doc = NULL;
    struct json_writer w;
    enum shoal_err rc = parse_object(text, SHOAL_ECORRUPT, &doc, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    json_writer_init(&w, out);
    json_begin_array(&w);
    (void)json_path_walk_values(path, json_root(doc), put_value, &w);
    json_end_array(&w);
    json_free(doc);
    return written(out, why);
}
