#include "slm/schema/schema.h"

#include "base/json/json_body.h"
#include "base/json/json_members.h"
#include "base/mem.h"
#include "slm/schema/schema_node.h"

#include <stdio.h>
#include <string.h>

#define WORK_MAX 40000000
#define ARENA_BYTES_MAX (256u << 20) /* The bound on work is reached long before. */
#define RULES_BYTES_MAX (2u << 20)
#define NARROWED_BYTES_MAX (1u << 20)
#define NODE_WORK 2000 /* what llama.cpp needs for the rules of a node */
#define PROPERTY_SHOWN_MAX 64

/* A placeholder is a constant of these digits and five more, which number its leaf. It is a string
 * or a number as its values are, because some formats of tool calls write those differently. */
#define PLACEHOLDER "7700770077"
#define PLACEHOLDER_DIGITS 5

/* These take the place of llama.cpp's rules. Its strings may have half a surrogate pair, and its
 * numbers may be too large for any parser. */
#define HEX "[0-9a-fA-F]"
static const char own_rules[] = "leaf-char ::= [^\"\\\\\\x7F\\x00-\\x1F] | \"\\\\\" "
                                "([\"\\\\/bfnrt] | \"u\" ([0-9a-cA-CefEF] " HEX
                                " | [dD] [0-7] | [dD] [89abAB] " HEX
                                "{2} \"\\\\u\" [dD] [c-fC-F]) " HEX "{2})\n"
                                "leaf-number ::= \"-\"? (\"0\" | [1-9] [0-9]{0,15}) (\".\" "
                                "[0-9]{1,16})? ([eE] [-+]? [0-9]{1,2})?\n";

/* --- what the files share --------------------------------------------------------------------- */

void schema__fail(struct schema_compiler *c, const char *keyword, const char *problem)
{
    if (c->rc != SHOAL_OK) {
        return;
    }
    c->rc = keyword == NULL
                ? err_set(&c->why, SHOAL_EINVAL, "%s", problem)
                : err_set(&c->why, SHOAL_EINVAL, "\"%s\" cannot be enforced%s%s", keyword,
                          problem == NULL ? "" : ": ", problem == NULL ? "" : problem);
    if (c->property.len > 0 && c->property.len <= PROPERTY_SHOWN_MAX) {
        (void)err_prefix(&c->why, c->rc, "property \"%.*s\"", (int)c->property.len,
                         c->property.data);
    }
}

void schema__cannot_keep(struct schema_compiler *c, const char *keyword, const char *problem)
{
    if (c->is_strict) {
        schema__fail(c, keyword, problem);
    }
}

bool schema__spend(struct schema_compiler *c, size_t work)
{
    c->work_left -= (int64_t)work;
    if (c->work_left < 0) {
        schema__fail(c, NULL,
                     "it is too large for a grammar; have fewer alternatives, optional "
                     "properties or patterns");
    }
    return c->rc == SHOAL_OK;
}

void *schema__array(struct schema_compiler *c, size_t len, size_t bytes)
{
    void *all = schema__spend(c, len * bytes / 2) ? arena_array(&c->arena, len, bytes) : NULL;
    if (all == NULL && c->rc == SHOAL_OK) {
        c->rc = SHOAL_ENOMEM;
    }
    return all;
}

struct schema_node *schema__node(struct schema_compiler *c, enum schema_kind kind, unsigned types,
                                 size_t members_max)
{
    struct schema_node *node = schema__array(c, 1, sizeof(*node));
    struct schema_member *members = schema__array(c, members_max, sizeof(*members));
    if (node == NULL || members == NULL || !schema__spend(c, NODE_WORK / 2)) {
        return NULL;
    }
    *node = (struct schema_node){
        .kind = kind, .id = ++c->nodes_len, .types = types, .members = members
    };
    return node;
}

/* --- the nodes as a schema -------------------------------------------------------------------- */

/* Returns the nodes that the root reaches, the root last. */
static struct schema_node *list_nodes(struct schema_compiler *c, struct schema_node *root)
{
    struct schema_node **queue = schema__array(c, c->nodes_len, sizeof(*queue));
    size_t len = 0;
    if (queue == NULL) {
        return NULL;
    }
    queue[len++] = root;
    root->is_listed = true;
    for (size_t at = 0; at < len; at++) {
        for (size_t i = 0; i < queue[at]->len && queue[at]->kind != SCHEMA_VALUES; i++) {
            struct schema_node *node = queue[at]->members[i].node;
            (void)schema__spend(c, NODE_WORK);
            if (!node->is_listed) {
                node->is_listed = true;
                node->next = queue[len - 1];
                queue[len++] = node;
            }
        }
    }
    return queue[len - 1];
}

static void put_node(struct json_writer *w, const struct schema_node *node);

/* Every part is a definition with a name of its own, so no rules of llama.cpp can collide. */
static void put_reference(struct json_writer *w, const struct schema_node *node)
{
    char ref[32];
    if (node->kind == SCHEMA_SCALAR || node->kind == SCHEMA_ANY) {
        put_node(w, node);
        return;
    }
    (void)snprintf(ref, sizeof(ref), "#/$defs/%u", node->id);
    json_begin_object(w);
    json_member_str(w, "$ref", ref);
    json_end_object(w);
}

static void put_scalar(struct json_writer *w, const struct schema_node *node)
{
    char placeholder[32];
    if (node->leaf == 0) {
        json_member_str(w, "type",
                        node->types == TYPE_STRING    ? "string"
                        : node->types == TYPE_INTEGER ? "integer"
                                                      : "number");
        return;
    }
    const char *quote = node->types == TYPE_STRING ? "\"" : "";
    (void)snprintf(placeholder, sizeof(placeholder), "%s" PLACEHOLDER "%0*u%s", quote,
                   PLACEHOLDER_DIGITS, node->leaf, quote);
    json_member_raw(w, "const", slice_from_str(placeholder));
}

static void put_object(struct json_writer *w, const struct schema_node *node)
{
    json_member_str(w, "type", "object");
    json_open_object(w, "properties");
    for (size_t i = 0; i < node->len; i++) {
        json_key_slice(w, node->members[i].name);
        put_reference(w, node->members[i].node);
    }
    json_end_object(w);
    json_open_array(w, "required");
    for (size_t i = 0; i < node->len; i++) {
        if (node->members[i].is_required) {
            json_put_string(w, node->members[i].name);
        }
    }
    json_end_array(w);
}

static void put_list(struct json_writer *w, const char *keyword, const struct schema_node *node)
{
    json_open_array(w, keyword);
    for (size_t i = 0; i < node->len; i++) {
        if (node->kind == SCHEMA_VALUES) {
            json_put_value(w, node->members[i].value);
        } else {
            put_reference(w, node->members[i].node);
        }
    }
    json_end_array(w);
}

static void put_keywords(struct json_writer *w, const struct schema_node *node)
{
    switch (node->kind) {
    case SCHEMA_PENDING:
    case SCHEMA_ANY: break;
    case SCHEMA_VALUES: put_list(w, "enum", node); break;
    case SCHEMA_SCALAR: put_scalar(w, node); break;
    case SCHEMA_TUPLE: put_list(w, "prefixItems", node); break;
    case SCHEMA_UNION: put_list(w, "anyOf", node); break;
    case SCHEMA_OBJECT: put_object(w, node); break;
    case SCHEMA_MAP:
        json_member_str(w, "type", "object");
        json_key(w, "additionalProperties");
        put_reference(w, node->members[0].node);
        break;
    case SCHEMA_ARRAY:
        json_key(w, "items");
        put_reference(w, node->members[0].node);
        json_member_u64(w, "minItems", node->min_items);
        if (node->max_items != SCHEMA_NO_MAX) {
            json_member_u64(w, "maxItems", node->max_items);
        }
        break;
    }
}

static void put_node(struct json_writer *w, const struct schema_node *node)
{
    json_begin_object(w);
    put_keywords(w, node);
    json_end_object(w);
}

static void print_nodes(struct schema_compiler *c, const struct schema_node *root,
                        const struct schema_node *list, struct slice *out)
{
    char room[SLICE_DECIMAL_MAX];
    struct buf json;
    struct json_writer w;
    buf_init(&json, NARROWED_BYTES_MAX);
    json_writer_init(&w, &json);
    json_begin_object(&w);
    put_keywords(&w, root);
    json_open_object(&w, "$defs");
    for (const struct schema_node *node = list; node != NULL; node = node->next) {
        if (node->kind != SCHEMA_SCALAR && node->kind != SCHEMA_ANY) {
            json_key_slice(&w, slice_decimal(node->id, room));
            put_node(&w, node);
        }
    }
    json_end_object(&w);
    json_end_object(&w);
    (void)schema__spend(c, json.failed == SHOAL_ETOOBIG ? WORK_MAX : 8 * json.len);
    const enum shoal_err rc = buf_keep(&json, &c->arena, out);
    c->rc = c->rc == SHOAL_OK ? rc : c->rc;
}

/* --- the calls -------------------------------------------------------------------------------- */

/* Looks through the whole document for what would be misread. Below a schema with an id of its own,
 * a pointer does not begin at the root. */
static void check_document(struct schema_compiler *c, struct json_value v, bool is_root,
                           bool has_own_id)
{
    struct slice text = json_string_or(v, c->ignores_const ? "id" : "$id", "#");
    struct json_value member;
    char room[SLICE_DECIMAL_MAX];
    int64_t number = 0;
    has_own_id = has_own_id || (!is_root && text.len > 0 && text.data[0] != '#');
    if (has_own_id && json_get_string(v, "$ref", &text)) {
        schema__cannot_keep(c, "$ref", "it stands below a schema with an id of its own");
    }
    if ((json_string(v, &text) && slice_contains(text, PLACEHOLDER)) ||
        (json_i64(v, &number) &&
         slice_contains(slice_decimal((uint64_t)number, room), PLACEHOLDER))) {
        schema__fail(c, NULL, "the digits " PLACEHOLDER " are reserved");
    }
    for (struct json_iter it = json_iter(v); json_next(&it, &text, &member);) {
        if (slice_contains(text, PLACEHOLDER)) {
            schema__fail(c, NULL, "the digits " PLACEHOLDER " are reserved");
        }
        check_document(c, member, false, has_own_id);
    }
}

static void narrow_document(struct schema_compiler *c, struct json_value document,
                            enum schema_use use, struct narrowed_schema *out)
{
    const struct slice draft = json_string_or(document, "$schema", "");
    c->root = document;
    c->is_strict = use != SCHEMA_OF_TOOL;
    c->ignores_const = slice_contains(draft, "draft-04") || slice_contains(draft, "draft-03");
    c->ignores_beside = slice_contains(draft, "draft-0");
    c->memos = NULL;
    c->property = (struct slice){ NULL, 0 };
    c->rc = SHOAL_OK;
    check_document(c, document, true, false);
    struct schema_node *root = schema__make(c, use == SCHEMA_OF_ANSWER ? TYPE_ALL : TYPE_OBJECT);
    if (root == NULL) {
        schema__fail(c, NULL, use == SCHEMA_OF_ANSWER ? "no value fits it" : "no object fits it");
        return;
    }
    struct schema_node *list = list_nodes(c, root);
    schema__check_ambiguity(c, list);
    print_nodes(c, root, list, &out->json);
    out->has_names = root->kind == SCHEMA_OBJECT;
}

enum shoal_err schema__narrow(struct schema_compiler *c, struct slice text, enum schema_use use,
                              struct narrowed_schema *out, struct errbuf *why)
{
    struct json_doc *doc = NULL;
    if (text.len > SCHEMA_BYTES_MAX) {
        return err_set(why, SHOAL_EINVAL, "it has over %u bytes", SCHEMA_BYTES_MAX);
    }
    const enum shoal_err rc = json_parse(text, &doc, why);
    if (rc != SHOAL_OK) {
        return rc == SHOAL_ENOMEM ? rc : err_prefix(why, SHOAL_EINVAL, "it is no JSON");
    }
    if (json_depth(json_root(doc)) > SCHEMA_DEPTH_MAX) {
        json_free(doc);
        return err_set(why, SHOAL_EINVAL, "it is nested over %d levels deep", SCHEMA_DEPTH_MAX);
    }
    narrow_document(c, json_root(doc), use, out);
    json_free(doc);
    if (c->rc == SHOAL_EINVAL && use == SCHEMA_OF_TOOL) {
        *out = (struct narrowed_schema){ .json = SLICE_LIT("{\"type\":\"object\"}") };
        return SHOAL_OK;
    }
    return c->rc == SHOAL_EINVAL ? err_pass(why, &c->why) : c->rc;
}

/* Appends a line of a grammar, with the names of leaves in the place of their placeholders. */
static void put_line(struct slice line, struct buf *out)
{
    const char *end = line.data + line.len;
    const char *at = line.data;
    const char *found = NULL;
    while ((found = memmem(at, (size_t)(end - at), PLACEHOLDER, strlen(PLACEHOLDER))) != NULL) {
        /* The literal is "digits" or "\"digits\"". */
        const char *digits = found + strlen(PLACEHOLDER);
        const ptrdiff_t quotes = found - at >= 3 && found[-2] == '\\' ? 3 : 1;
        if (found == at || found[-1] != '"' || end - digits < PLACEHOLDER_DIGITS + quotes) {
            (void)buf_append(out, at, (size_t)(digits - at));
            at = digits;
            continue;
        }
        unsigned leaf = 0;
        for (int i = 0; i < PLACEHOLDER_DIGITS; i++) {
            leaf = leaf * 10 + (unsigned)(digits[i] - '0');
        }
        (void)buf_append(out, at, (size_t)(found - quotes - at));
        (void)buf_printf(out, "leaf-%u", leaf);
        at = digits + PLACEHOLDER_DIGITS + quotes;
    }
    (void)buf_append(out, at, (size_t)(end - at));
}

void schema__complete(const struct schema_compiler *c, struct slice grammar, struct buf *out)
{
    for (size_t at = 0; at < grammar.len;) {
        const char *newline = memchr(grammar.data + at, '\n', grammar.len - at);
        const size_t end = newline == NULL ? grammar.len : (size_t)(newline + 1 - grammar.data);
        const struct slice line = slice_make(grammar.data + at, end - at);
        if (slice_begins(line, "char ::= ")) {
            (void)buf_append_str(out, "char ::= leaf-char\n");
        } else if (slice_begins(line, "number ::= ")) {
            (void)buf_append_str(out, "number ::= leaf-number\n");
        } else {
            put_line(line, out);
        }
        at = end;
    }
    (void)buf_printf(out, "\n%sleaf-block ::= leaf-char{%d}\n", own_rules, SCHEMA_BLOCK);
    (void)buf_append(out, c->rules.data, c->rules_len);
}

enum shoal_err schema__new(struct schema_compiler **out)
{
    struct schema_compiler *c = *out = mem_calloc(1, sizeof(*c));
    if (c == NULL) {
        return SHOAL_ENOMEM;
    }
    arena_init(&c->arena, ARENA_BYTES_MAX);
    buf_init(&c->rules, RULES_BYTES_MAX);
    c->work_left = WORK_MAX;
    const enum shoal_err rc = json_parse(SLICE_LIT("[null, true, false]"), &c->constants, NULL);
    if (rc != SHOAL_OK) {
        schema__free(c);
        *out = NULL;
    }
    return rc;
}

void schema__free(struct schema_compiler *c)
{
    if (c != NULL) {
        json_free(c->constants);
        buf_release(&c->rules);
        arena_release(&c->arena);
        mem_free(c);
    }
}
