#include "rag/service/tools/tools.h"

#include "base/json/json_body.h"
#include "base/json/json_literal.h"
#include "base/scope.h"

#define SCHEMA_BYTES_MAX (1U << 20)
/* So many passages are about 10,000 tokens, and clients cut results of 25,000. */
#define PASSAGES_AT_ONCE 40

/* The tool `search` explains these two for all. */
#define GLOB .name = "glob", .own = TOOL_OWN_STRING
#define FILTER .name = "filter"

static const struct tool_field collection_field = { .name = "collection",
                                                    .description = "See list_collections.",
                                                    .is_required = true };
static const struct tool_field warning_field = { .name = TOOL_WARNING };
static const struct tool_field no_fields[] = { { 0 } };

/* A tool with an output schema owes structured content for its short form too. */
#define SHORT_FORM .name = "text", .own = TOOL_OWN_STRING, .stands_alone = true

/* --- search ----------------------------------------------------------------------------------- */

#define SEARCH_TEXT .name = "text", .description = "A question or some words.", .is_required = true
#define SEARCH_GLOB \
    GLOB, .description = "Only these paths, in any folder: *.{c,h}, docs/api, !tests"
#define SEARCH_FILTER                                                                              \
    FILTER, .description =                                                                         \
                "By metadata: {\"author\":\"Ann\",\"year\":{\"$gte\":2020}}; also $in, $ne, $or, " \
                "or Qdrant's form"

static const struct tool_field recency_fields[] = {
    { .name = "half_life", .description = "In seconds; 0: off.", .takes_zero = true }, { 0 }
};
#define RECENCY                                                                             \
    .name = "recency", .description = "Prefers newer passages.", .members = recency_fields, \
    .takes_zero = true

static const struct tool_field search_arguments[] = {
    { SEARCH_TEXT },
    { .name = "max_tokens",
      .own = TOOL_OWN_INTEGER,
      .description = "Always give it, such as 2000: the best passages fill it. Without it, five "
                     "come as JSON." },
    { .name = "limit" },
    { SEARCH_GLOB },
    { SEARCH_FILTER },
    { RECENCY },
    { 0 },
};
static const struct tool_field brief_search_arguments[] = {
    { SEARCH_TEXT },     { .name = "max_tokens", .own = TOOL_OWN_INTEGER, .fallback = 1000 },
    { .name = "limit" }, { SEARCH_GLOB },
    { SEARCH_FILTER },   { 0 },
};
static const struct tool_field passage_fields[] = {
    { .name = "document" },
    { .name = "title" },
    { .name = "section" },
    { .name = "page" },
    { .name = "line" },
    { .name = "begin" },
    { .name = "end" },
    { .name = "source" },
    { .name = "relevance" },
    { .name = "boost" },
    { .name = "unconfirmed" },
    { .name = "text" },
    { 0 },
};
static const struct tool_field search_results[] = {
    { SHORT_FORM },
    { .name = "passages", .members = passage_fields },
    { .name = "truncated" },
    { 0 },
};

static const struct tool_field grep_arguments[] = {
    { .name = "pattern", .is_required = true },
    { .name = "regex" },
    { .name = "ignore_case" },
    { .name = "first_only" },
    { .name = "context", .description = "Lines around each match." },
    { .name = "width", .description = "Longer lines are cut with …", .fallback = 200 },
    { .name = "limit", .fallback = 30 },
    { .name = "offset" },
    { GLOB },
    { FILTER },
    { 0 },
};

static const struct tool_field tables_arguments[] = {
    { .name = "limit", .fallback = 8 }, { .name = "offset" }, { GLOB }, { FILTER }, { 0 },
};
static const struct tool_field tables_results[] = {
    { .name = "tables" },
    { .name = "warnings" },
    { .name = "next_offset" },
    { 0 },
};
static const struct tool_field sql_arguments[] = {
    { .name = "query", .is_required = true },
    { .name = "limit", .fallback = 30 },
    { GLOB },
    { FILTER },
    { 0 },
};
static const struct tool_field sql_results[] = {
    { .name = "columns" },
    { .name = "rows" },
    { .name = "truncated" },
    { .name = "warnings" },
    { 0 },
};

/* --- ask -------------------------------------------------------------------------------------- */

#define QUESTION                                                                               \
    .name = "question", .description = "One question that is clear without the conversation.", \
    .is_required = true

static const struct tool_field brief_ask_arguments[] = {
    { QUESTION }, { .name = "effort" }, { GLOB }, { FILTER }, { 0 },
};
static const struct tool_field ask_arguments[] = {
    { QUESTION },
    { .name = "brief",
      .own = TOOL_OWN_BOOLEAN,
      .description = "Always give true; else you get longer JSON." },
    { .name = "effort" },
    { GLOB },
    { FILTER },
    { 0 },
};
static const struct tool_field citation_fields[] = {
    { .name = "number" },  { .name = "uncited" }, { .name = "document" }, { .name = "title" },
    { .name = "section" }, { .name = "page" },    { .name = "line" },     { .name = "begin" },
    { .name = "end" },     { .name = "source" },  { .name = "quote" },    { 0 },
};
static const struct tool_field source_fields[] = {
    { .name = "document" }, { .name = "section" }, { .name = "page" },
    { .name = "line" },     { .name = "quote" },   { 0 },
};
static const struct tool_field sentence_fields[] = {
    { .name = "text" },
    { .name = "passage" },
    { .name = "supported" },
    { 0 },
};
static const struct tool_field ask_results[] = {
    { SHORT_FORM },
    { .name = "answer" },
    { .name = "verdict" },
    { .name = "confidence" },
    { .name = "citations", .members = citation_fields },
    { .name = "sentences", .members = sentence_fields },
    { .name = "sources", .members = source_fields },
    { 0 },
};

/* --- documents -------------------------------------------------------------------------------- */

static const struct tool_field outline_arguments[] = {
    { .name = "document", .is_required = true },
    { .name = "depth", .own = TOOL_OWN_INTEGER },
    { .name = "offset" },
    { 0 },
};
static const struct tool_field outline_results[] = {
    { .name = "title" },
    { .name = "bytes" },
    { .name = "entries" },
    { .name = "next_offset" },
    { 0 },
};

static const struct tool_field read_arguments[] = {
    { .name = "document", .is_required = true },
    { .name = "section", .description = "A name, or a path as search gives it." },
    { .name = "begin", .takes_zero = true },
    { .name = "end", .takes_zero = true },
    { .name = "page", .takes_zero = true },
    { .name = "last_page", .takes_zero = true },
    { .name = "line", .takes_zero = true },
    { .name = "last_line", .takes_zero = true },
    { .name = "expand",
      .description = "block: the whole list or table. section: the whole section or function." },
    { .name = "max_bytes", .fallback = 6000 },
    { .name = "verbatim", .preset = "true" },
    { .name = "offset" },
    { 0 },
};

static const struct tool_field browse_arguments[] = {
    { .name = "order" },  { .name = "limit", .fallback = 30 },
    { .name = "offset" }, { GLOB },
    { FILTER },           { 0 },
};
static const struct tool_field browse_results[] = {
    { .name = "total" }, { .name = "documents" }, { .name = "next_offset" }, { 0 }
};
static const struct tool_field status_arguments[] = { { .name = "limit", .preset = "1" },
                                                      { .name = "sample", .preset = "5000" },
                                                      { 0 } };

static const struct tool_field get_arguments[] = {
    { .name = "document", .is_required = true },
    { .name = "offset" },
    { .name = "skip" },
    { .name = "limit", .fallback = PASSAGES_AT_ONCE },
    { 0 },
};
static const struct tool_field chunk_fields[] = {
    { .name = "section" }, { .name = "page" }, { .name = "line" }, { .name = "text" }, { 0 },
};
static const struct tool_field get_results[] = {
    { .name = "id" },
    { .name = "title" },
    { .name = "source" },
    { .name = "pages" },
    { .name = "metadata" },
    { .name = "warnings", .description = "What of the file was not read." },
    { .name = "passages", .members = chunk_fields },
    { .name = "passages_left" },
    { .name = "next_offset" },
    { 0 },
};

static const struct tool_field list_arguments[] = {
    { .name = "limit" }, { .name = "offset" }, { GLOB }, { FILTER }, { 0 },
};
static const struct tool_field listed_fields[] = {
    { .name = "id" }, { .name = "title" }, { .name = "pages" }, { .name = "metadata" }, { 0 },
};
static const struct tool_field list_results[] = {
    { .name = "documents", .members = listed_fields },
    { .name = "next_offset" },
    { 0 },
};
static const struct tool_field collections_results[] = { { .name = "collections" }, { 0 } };

static const struct tool_field stored_fields[] = {
    { .name = "id", .description = "Any name, such as a path.", .is_required = true },
    { .name = "text", .is_required = true },
    { .name = "title" },
    { .name = "type", .description = "text/plain, text/markdown or text/html." },
    { .name = "metadata", .description = "Any members, by which searches can filter." },
    { 0 },
};
static const struct tool_field put_arguments[] = {
    { .name = "documents", .members = stored_fields, .is_required = true },
    { 0 },
};
static const struct tool_field put_results[] = { { .name = "documents" }, { 0 } };

static const struct tool_field delete_arguments[] = {
    { .name = "documents", .description = "Their ids.", .is_required = true },
    { 0 },
};
static const struct tool_field delete_results[] = { { .name = "deleted" }, { 0 } };

/* --- the table -------------------------------------------------------------------------------- */

#define SEARCH_TOOL                                                                             \
    "search", "Search the documents",                                                           \
        "Finds the passages of the user's documents that fit a text, by meaning and by words, " \
        "best "                                                                                 \
        "first.",                                                                               \
        "search_passages"
#define ASK_TOOL                                                                                \
    "ask", "Ask the documents",                                                                 \
        "Answers a factual question with citations. If the verdict is not \"verified\", check " \
        "them "                                                                                 \
        "or search.",                                                                           \
        "ask"

/* In a brief scope these take the places of their namesakes. */
static const struct tool brief_tools[] = {
    { SEARCH_TOOL, brief_search_arguments, no_fields, tool_text_hits,
      .fallback = tool_fallback_search },
    { ASK_TOOL, brief_ask_arguments, no_fields, tool_text_answer, .fallback = tool_fallback_ask },
};

static const struct tool tools[] = {
    { SEARCH_TOOL, search_arguments, search_results, tool_text_hits, "max_tokens",
      tool_fallback_search, .evidence = EVIDENCE_PASSAGES, .size = { "limit", 0 } },
    { "grep", "Find lines",
      "Finds every line that has a text, or with regex a regular expression. Use it for names and "
      "codes. With first_only it lists the files that have one.",
      "grep", grep_arguments, no_fields, tool_text_lines, .evidence = EVIDENCE_GREP_PAGE,
      .size = { "limit", 3 } },
    { ASK_TOOL, ask_arguments, ask_results, tool_text_answer, "brief", tool_fallback_ask,
      .evidence = EVIDENCE_NONE },
    { "outline", "Outline a document",
      "Lists a document's headings, functions, classes and tables, with their places for read.",
      "outline", outline_arguments, outline_results, tool_text_outline, .evidence = EVIDENCE_JSON,
      .size = { "limit", 15 } },
    { "read", "Read a document",
      "Returns a document, or its section, function, pages or lines. The end of its path is "
      "enough. For what surrounds a hit, give its line, or begin and end, with expand. 0 means "
      "none.",
      "read", read_arguments, no_fields, tool_text_reading, .fallback = tool_fallback_read,
      .evidence = EVIDENCE_READING, .size = { "max_bytes", 2000 } },
    { "list", "List the files",
      "Lists files with size and date: by name, the newest or the largest first.", "browse",
      browse_arguments, browse_results, tool_text_list, .evidence = EVIDENCE_JSON,
      .size = { "limit", 15 } },
    { "tables", "List the tables",
      "Lists the tables of the documents, with the names, types and examples of their columns.",
      "list_tables", tables_arguments, tables_results, tool_text_tables, .evidence = EVIDENCE_JSON,
      .size = { "limit", 2 } },
    { "sql", "Query the tables",
      "Runs one SELECT of SQLite over those tables; select the same files. Dates are ISO text. The "
      "hidden columns _document, _sheet, _page and _line tell a row's source. Rows of totals are "
      "left out unless the query uses _total.",
      "sql", sql_arguments, sql_results, tool_text_rows, .evidence = EVIDENCE_SQL_RESULT,
      .size = { "limit", 30 } },
    { "status", "Show the status", "Tells what the index holds, and whether it is up to date.",
      "browse", status_arguments, no_fields, tool_text_status, .tells_left_out = true },
    { "get_document", "Get a document's passages", "For programs: passages as JSON. Prefer read.",
      "show_document", get_arguments, get_results, .is_for_programs = true },
    { "list_documents", "List the documents",
      "For programs: titles and metadata as JSON. Prefer list.", "list_documents", list_arguments,
      list_results, .is_for_programs = true },
    { "list_collections", "List the collections",
      "Lists the names of the collections, which the other tools need.", "list_collections",
      no_fields, collections_results, .evidence = EVIDENCE_NONE },
    { "put_documents", "Store documents",
      "Stores texts as documents. Each replaces the document that has its id.", "put_documents",
      put_arguments, put_results, .fallback = tool_fallback_put },
    { "delete_documents", "Delete documents", "Deletes documents by their ids.", "delete_documents",
      delete_arguments, delete_results, .evidence = EVIDENCE_NONE },
};
#define TOOLS_LEN (sizeof(tools) / sizeof(tools[0]))

static bool only_reads(const struct tool *tool)
{
    return (operation_named(tool->operation)->flags & OPERATION_READS) != 0;
}

static bool is_in_collection(const struct tool *tool)
{
    return operation_named(tool->operation)->handler->in_collection;
}

static bool is_offered(const struct tool *tool, const struct tool_scope *scope)
{
    return (scope->may_write || only_reads(tool)) && !(scope->is_brief && tool->is_for_programs) &&
           (scope->collection.len == 0 || is_in_collection(tool));
}

static const struct tool *in_form(const struct tool *tool, const struct tool_scope *scope)
{
    for (size_t i = 0; scope->is_brief && i < sizeof(brief_tools) / sizeof(brief_tools[0]); i++) {
        if (strcmp(brief_tools[i].name, tool->name) == 0) {
            return &brief_tools[i];
        }
    }
    return tool;
}

enum shoal_err tool_find(struct slice name, const struct tool_scope *scope, const struct tool **out,
                         struct errbuf *why)
{
    *out = NULL;
    for (const struct tool *tool = tools; tool < tools + TOOLS_LEN; tool++) {
        if (slice_is(name, tool->name) && is_offered(tool, scope)) {
            *out = in_form(tool, scope);
            return SHOAL_OK;
        }
        if (slice_is(name, tool->name) && !only_reads(tool)) {
            return err_set(why, SHOAL_ENOTFOUND,
                           "the tool %s writes, which is off; connect to /mcp?write=true, or give "
                           "`shoal mcp` the option --write",
                           tool->name);
        }
    }
    return err_set(why, SHOAL_ENOTFOUND, "unknown tool \"%.*s\"",
                   (int)(name.len < JSON_QUOTE_MAX ? name.len : JSON_QUOTE_MAX), name.data);
}

const struct tool_field *tool_collection(const struct tool *tool, const struct tool_scope *scope)
{
    return scope->collection.len == 0 && is_in_collection(tool) ? &collection_field : NULL;
}

/* --- listing ---------------------------------------------------------------------------------- */

/* `type` is NULL for an operation without a body. */
static enum shoal_err parse_schema(const struct json_type *type, struct json_doc **out)
{
    if (type == NULL) {
        return json_parse(SLICE_LIT("{}"), out, NULL);
    }
    SCOPED(buf_release) struct buf text = buf_make(SCHEMA_BYTES_MAX);
    struct json_writer w;
    json_writer_init(&w, &text);
    json_type_describe(&w, type);
    TRY(text.failed);
    return json_parse(buf_slice(&text), out, NULL);
}

static enum shoal_err write_schema(struct json_writer *w, const char *key,
                                   const struct json_type *type, const struct tool_field *fields,
                                   const struct tool_field *also)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    TRY(parse_schema(type, &doc));
    json_open_object(w, key);
    tool_fields_describe(w, fields, json_root(doc), also);
    json_end_object(w);
    return SHOAL_OK;
}

static enum shoal_err write_tool(struct json_writer *w, const struct tool *tool,
                                 const struct tool_scope *scope)
{
    const struct handler *h = operation_named(tool->operation)->handler;
    const bool writes = !only_reads(tool);
    json_begin_object(w);
    JSON_ADD(w, KV("name", tool->name), KV("title", tool->title),
             KV("description", tool->description));
    enum shoal_err rc = write_schema(w, "inputSchema", h->request, tool->arguments,
                                     tool_collection(tool, scope));
    if (rc == SHOAL_OK && (tool->text == NULL || tool->text_argument != NULL)) {
        rc = write_schema(w, "outputSchema", h->reply, tool->results, &warning_field);
    }
    JSON_ADD(w, KV_OBJECT("annotations", KV_BOOL("readOnlyHint", !writes),
                          KV_IF(writes, KV_BOOL("destructiveHint", true)),
                          KV_IF(writes, KV_BOOL("idempotentHint", true)),
                          KV_BOOL("openWorldHint", false)));
    json_end_object(w); /* The caller closes its own levels after a failure too. */
    return rc;
}

enum shoal_err tools_write(struct json_writer *w, const struct tool_scope *scope)
{
    enum shoal_err rc = SHOAL_OK;
    json_begin_array(w);
    for (size_t i = 0; i < TOOLS_LEN && rc == SHOAL_OK; i++) {
        rc = is_offered(&tools[i], scope) ? write_tool(w, in_form(&tools[i], scope), scope)
                                          : SHOAL_OK;
    }
    json_end_array(w);
    return rc;
}

/* --- the tools of answers --------------------------------------------------------------------- */

const struct tool_field *tool_document(const struct tool *tool)
{
    static const struct tool_field document = {
        .name = "document",
        .description = "A path or a glob. Leave it out to look in all documents."
    };
    for (const struct tool_field *f = tool->arguments; f->name != NULL; f++) {
        if (strcmp(f->name, "filter") == 0) {
            return &document;
        }
    }
    return NULL;
}

/* A model on a CPU reads slowly, so the schema has no bounds, no filter and no size. */
static enum shoal_err print_parameters(const struct tool *tool, struct arena *arena,
                                       struct slice *out)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    TRY(parse_schema(operation_named(tool->operation)->handler->request, &doc));
    struct json_value schema = json_root(doc);
    struct json_writer w;
    struct buf text;
    (void)json_get(schema, "properties", &schema);
    json_begin_body(&w, &text, SCHEMA_BYTES_MAX);
    JSON_ADD(&w, KV("type", "object"));
    json_open_object(&w, "properties");
    for (const struct tool_field *f = tool->arguments; f->name != NULL; f++) {
        const struct tool_field *shown = strcmp(f->name, "filter") == 0 ? tool_document(tool) : f;
        struct json_value v;
        if (strcmp(f->name, tool->size.name) == 0 || f->fallback > 0 || f->preset != NULL ||
            f->members != NULL || !json_get(schema, f->name, &v)) {
            continue;
        }
        const struct slice type = shown == f ? json_string_or(v, "type", "string")
                                             : SLICE_LIT("string");
        const bool has_enum = json_get(v, "enum", &v);
        JSON_ADD(&w, KV_OBJECT(
                         shown->name, KV("type", type), KV_IF(has_enum, KV("enum", v)),
                         KV_IF(shown->description != NULL, KV("description", shown->description))));
    }
    json_end_object(&w);
    json_open_array(&w, "required");
    for (const struct tool_field *f = tool->arguments; f->name != NULL; f++) {
        JSON_ADD(&w, KV_IF(f->is_required, KV(NULL, f->name)));
    }
    json_end_array(&w);
    json_end_object(&w);
    return buf_keep(&text, arena, out);
}

enum shoal_err tools_for_answers(struct arena *arena, struct chat_tools *out)
{
    struct chat_tool *list = arena_array(arena, TOOLS_LEN, sizeof(*list));
    *out = (struct chat_tools){ .list = list, .allows_parallel = true };
    TRY_ALLOC(list);
    for (const struct tool *tool = tools; tool < tools + TOOLS_LEN; tool++) {
        if (tool->evidence != EVIDENCE_NONE) {
            list[out->len] = (struct chat_tool){ .name = slice_from_str(tool->name),
                                                 .description = slice_from_str(tool->description) };
            TRY(print_parameters(tool, arena, &list[out->len++].parameters));
        }
    }
    return SHOAL_OK;
}
