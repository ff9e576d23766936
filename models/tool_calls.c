#include "models/tool_calls.h"

#include "base/json/json.h"

#include <stdio.h>

static struct slice copy(struct slice text, struct arena *arena)
{
    return slice_make(arena_strndup(arena, text.len > 0 ? text.data : "", text.len), text.len);
}

enum shoal_err tool_calls_add(struct tool_calls *c, const struct tool_call_delta *delta,
                              struct arena *arena)
{
    if (delta->index >= CHAT_TOOL_CALLS_MAX || delta->index > c->len || delta->index + 1 < c->len) {
        return SHOAL_EPROTO;
    }
    c->list = c->len > 0 ? c->list : arena_array(arena, CHAT_TOOL_CALLS_MAX, sizeof(*c->list));
    if (c->list == NULL) {
        return SHOAL_ENOMEM;
    }
    struct tool_call *call = &c->list[delta->index];
    if (delta->index == c->len) {
        *call = (struct tool_call){ .id = copy(delta->id, arena),
                                    .name = copy(delta->name, arena) };
        c->capacity = 0;
        c->len++;
    }
    const size_t len = call->arguments.len + delta->arguments.len;
    if (len >= c->capacity) {
        char *larger = arena_alloc(arena, (2 * len) + 1);
        if (larger == NULL || call->id.data == NULL || call->name.data == NULL) {
            return SHOAL_ENOMEM;
        }
        c->arguments = larger;
        c->capacity = (2 * len) + 1;
        (void)slice_put(larger, c->capacity, 0, call->arguments);
    }
    (void)slice_put(c->arguments, c->capacity, call->arguments.len, delta->arguments);
    call->arguments = slice_make(c->arguments, len);
    return SHOAL_OK;
}

static bool is_offered(const struct chat_tools *tools, struct slice name)
{
    size_t i = 0;
    while (i < tools->len && !slice_equal(tools->list[i].name, name)) {
        i++;
    }
    return i < tools->len;
}

size_t tool_calls_find_bare(struct slice text)
{
    if (text.len == 0 || text.data[0] == '{') {
        return 0;
    }
    const char *found = memmem(text.data, text.len, "\n{", 2);
    return found == NULL ? text.len : (size_t)(found + 1 - text.data);
}

enum shoal_err tool_calls_take_bare(struct tool_calls *c, struct buf *text,
                                    const struct chat_tools *tools, size_t number,
                                    struct arena *arena)
{
    const size_t at = tool_calls_find_bare(buf_slice(text));
    if (c->len > 0 || at == text->len) {
        return SHOAL_OK;
    }
    SCOPED(json_free) struct json_doc *doc = NULL;
    const struct slice rest = buf_part(text, at, text->len - at);
    const char *line_end = memchr(rest.data, '\n', rest.len);
    enum shoal_err rc = json_parse(rest, &doc, NULL);
    if (rc != SHOAL_OK && line_end != NULL) {
        rc = json_parse(slice_make(rest.data, (size_t)(line_end - rest.data)), &doc, NULL);
    }
    if (rc != SHOAL_OK) {
        return rc == SHOAL_ENOMEM ? rc : SHOAL_OK;
    }
    char id[32];
    (void)snprintf(id, sizeof(id), "call%05zu", number);
    struct tool_call_delta call = { .id = slice_from_str(id) };
    struct json_value arguments;
    if (json_get_string(json_root(doc), "name", &call.name) && is_offered(tools, call.name) &&
        json_get(json_root(doc), "arguments", &arguments)) {
        text->len = at;
        rc = json_print(arguments, text);
        call.arguments = buf_part(text, at, text->len - at);
        text->len = at; /* The bytes stay until the next append. */
        TRY(rc);
        return tool_calls_add(c, &call, arena);
    }
    return SHOAL_OK;
}
