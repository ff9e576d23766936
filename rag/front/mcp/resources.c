#include "rag/front/mcp/resources.h"

#include "base/json/json_literal.h"
#include "base/json/json_members.h"
#include "base/scan.h"
#include "base/scope.h"
#include "rag/ingest/documents.h"
#include "rag/ingest/documents_read.h"
#include "rag/service/tools/tool_run.h"

#include <ctype.h>

#define PREFIX "shoal:///"
#define MORE "?offset="
#define MEDIA_TYPE "text/markdown"

/* Slashes stay, unless a client would resolve the path, as it would "a/../b". */
static void put_escaped(struct slice s, struct buf *out)
{
    for (size_t i = 0; i < s.len; i++) {
        const unsigned char c = (unsigned char)s.data[i];
        const bool is_plain = c == '/'
                                  ? memmem(s.data, s.len, "./", 2) == NULL
                                  : c < 0x80 && (isalnum(c) || c == '-' || c == '_' || c == '.');
        buf_printf(out, is_plain ? "%c" : "%%%02X", c);
    }
}

/* Takes the text before `end` off *rest, and decodes it. Its data is NULL without memory. */
static struct slice take_part(struct slice *rest, const char *end, struct arena *arena)
{
    char *text = arena_array(arena, rest->len + 1, 1);
    size_t len = 0;
    while (text != NULL && rest->len > 0 && !line_begins(*rest, end)) {
        const char *c = rest->data;
        const bool is_escape = rest->len > 2 && *c == '%' && hex_value(c[1]) >= 0 &&
                               hex_value(c[2]) >= 0;
        text[len++] = (char)(is_escape ? (hex_value(c[1]) * 16) + hex_value(c[2]) : *c);
        *rest = line_from(*rest, is_escape ? 3 : 1);
    }
    *rest = line_from(*rest, strlen(end));
    return slice_make(text, len);
}

static void put_uri(struct slice collection, struct slice id, struct buf *out)
{
    buf_append_str(out, collection.len > 0 ? PREFIX : PREFIX "{collection}");
    put_escaped(collection, out);
    buf_append_char(out, '/');
    put_escaped(id, out);
}

/* The reply lies in the request's arena. */
static enum shoal_err run(struct tool_run *c, const char *tool, struct slice collection,
                          const struct json_kv *arguments)
{
    const struct tool_scope scope = { .collection = collection };
    SCOPED(buf_release) struct buf text = buf_make(c->request->arena->max);
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct errbuf *why = &c->request->why;
    TRY(json_build(&text, arguments));
    TRY(tool_find(slice_from_str(tool), &scope, &c->tool, why));
    TRY(json_parse(buf_slice(&text), &doc, why));
    const struct json_value root = json_root(doc);
    c->arguments = &root;
    const enum shoal_err rc = tool_run(c, &scope);
    c->arguments = NULL;
    *why = c->base.why;
    buf_release(&c->result);
    return rc;
}

/* Clients list when they connect. That must not wake and read every collection of a server. */
enum shoal_err mcp_list_resources(struct call *request, const struct tool_scope *scope,
                                  struct json_value params, struct json_writer *w)
{
    struct tool_run c = { .request = request };
    struct json_value cursor;
    char next[POINT_ID_TEXT_MAX];
    if (scope->collection.len == 0) {
        JSON_ADD(w, KV_ARRAY("resources", KV_NONE));
        return SHOAL_OK;
    }
    const bool has_cursor = json_given(params, "cursor", &cursor);
    TRY(run(&c, "list_documents", scope->collection,
            JSON_KVS(KV_IF(has_cursor, KV("offset", cursor)))));
    const struct documents_page *page = c.reply;
    json_key(w, "resources");
    json_begin_array(w);
    for (size_t i = 0; i < page->len; i++) {
        SCOPED(buf_release) struct buf uri = buf_make(request->arena->max);
        put_uri(scope->collection, page->list[i].id, &uri);
        TRY(uri.failed);
        JSON_PUT(w, KV("uri", buf_slice(&uri)), KV("name", page->list[i].id),
                 KV("mimeType", MEDIA_TYPE));
    }
    json_end_array(w);
    if (page->has_next) {
        JSON_ADD(w, KV("nextCursor", slice_make(next, point_id_print(&page->next, next))));
    }
    return SHOAL_OK;
}

enum shoal_err mcp_list_templates(struct call *request, const struct tool_scope *scope,
                                  struct json_value params, struct json_writer *w)
{
    SCOPED(buf_release) struct buf uri = buf_make(request->arena->max);
    (void)params;
    put_uri(scope->collection, SLICE_LIT(""), &uri);
    buf_append_str(&uri, "{+document}");
    JSON_ADD(w, KV_ARRAY("resourceTemplates",
                         KV_OBJECT(NULL, KV("uriTemplate", buf_slice(&uri)), KV("name", "document"),
                                   KV("mimeType", MEDIA_TYPE))));
    return uri.failed;
}

enum shoal_err mcp_read_resource(struct call *request, const struct tool_scope *scope,
                                 struct json_value params, struct json_writer *w)
{
    const struct slice uri = json_string_or(params, "uri", "");
    struct slice rest = line_from(uri, strlen(PREFIX));
    const struct slice collection = take_part(&rest, "/", request->arena);
    const struct slice id = take_part(&rest, MORE, request->arena);
    struct tool_run c = { .request = request };
    if (collection.data == NULL || id.data == NULL) {
        return SHOAL_ENOMEM;
    }
    if (!line_begins(uri, PREFIX) || collection.len == 0 ||
        (scope->collection.len > 0 && !slice_equal(collection, scope->collection))) {
        return err_set(&request->why, SHOAL_ENOTFOUND, "the URI does not fit the template");
    }
    TRY(run(
        &c, "read", collection,
        JSON_KVS(KV("document", id), KV("offset", rest), KV_INT("max_bytes", READING_BYTES_MAX))));
    const struct document_reading *reading = c.reply;
    SCOPED(buf_release) struct buf text = buf_make(request->arena->max);
    buf_append_slice(&text, reading->text);
    if (c.base.warning != NULL) {
        buf_printf(&text, "\n[%s]\n", c.base.warning);
    }
    if (reading->next.len > 0) {
        buf_append_str(&text, "\n[more: ");
        put_uri(collection, id, &text);
        buf_printf(&text, MORE "%s]\n", reading->next.data);
    }
    JSON_ADD(w, KV_ARRAY("contents", KV_OBJECT(NULL, KV("uri", uri), KV("mimeType", MEDIA_TYPE),
                                               KV("text", buf_slice(&text)))));
    return text.failed;
}
