/* shoal documents: what is stored in a collection of documents: the list, one of them, and
 * changing or deleting some.
 *
 * On the command line a document may be called by its id or, where its file is still there, by any
 * path that leads to the file. A tenant's document is named together with --tenant. */
#include "client/cli/documents/documents.h"

#include "base/mem.h"
#include "client/cli/core/command.h"
#include "client/cli/core/readers.h"
#include "client/cli/folders/refresh.h"
#include "sync/address.h"
#include "text/text_type.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define BODY_MAX (1u << 20)
#define ANSWER_BYTES_MAX (512u << 20)
#define PAGE 1000
#define TEXTS_PAGE 100

/* --- the list ------------------------------------------------------------------------------- */

struct document_list {
    struct buf pages;     /* struct cli_reply */
    struct buf documents; /* struct json_value, of all pages */
    struct slice next;    /* the offset behind --limit; empty: there are no more */
};

static void list_release(struct document_list *l)
{
    for (size_t at = 0; at < l->pages.len; at += sizeof(struct cli_reply)) {
        cli_reply_release((void *)(l->pages.data + at));
    }
    buf_release(&l->pages);
    buf_release(&l->documents);
}
SCOPE_VALUE(struct document_list, list_release);

/* A whole list is sorted here. A part of one needs the server's order. */
static const char *order_of(const struct cli *cli)
{
    const bool needs_order = config_is_set(cli->options, "limit") ||
                             config_is_set(cli->options, "offset") ||
                             config_bool(cli->options, "descending");
    const char *order = config_string(cli->options, "order-by");
    return order == NULL && needs_order ? "id" : order;
}

static int fetch_all(struct cli *cli, struct document_list *out)
{
    const struct slice filter = slice_from_str(config_string(cli->options, "filter"));
    const uint64_t page_len = config_bool(cli->options, "with-text") ? TEXTS_PAGE : PAGE;
    uint64_t left = config_is_set(cli->options, "limit") ? config_u64(cli->options, "limit")
                                                         : UINT64_MAX;
    out->next = slice_from_str(config_string(cli->options, "offset"));
    do {
        SCOPED(cli_reply_release) struct cli_reply page = { 0 };
        CLI_TRY(cli_call(cli, CLI_POST("/documents/list{owner}"),
                         JSON_KVS(KV("limit", left < page_len ? left : page_len),
                                  KV_IF(out->next.len > 0, KV("offset", out->next)),
                                  KV_IF(filter.len > 0, KV_RAW("filter", filter)),
                                  KV_IF(order_of(cli) != NULL, KV("order_by", order_of(cli))),
                                  cli_option(cli, "descending", "descending"),
                                  cli_option(cli, "with_text", "with-text"), cli_shard_key(cli)),
                         &page));
        CLI_TRY(cli_report(buf_append(&out->pages, &page, sizeof(page)), NULL));
        page.doc = NULL; /* The list owns it now. */
        out->next = cli_text(page.result, "next_offset", "");
        CLI_EACH (document, page.result, "documents") {
            CLI_TRY(cli_report(buf_append(&out->documents, &document, sizeof(document)), NULL));
            left--;
        }
    } while (out->next.len > 0 && left > 0);
    return CLI_OK;
}

static int compare_ids(const void *a, const void *b)
{
    const struct json_value x = *(const struct json_value *)a;
    const struct json_value y = *(const struct json_value *)b;
    const int tenants = slice_compare(cli_text(x, "tenant", ""), cli_text(y, "tenant", ""));
    return tenants != 0 ? tenants : slice_compare(cli_text(x, "id", ""), cli_text(y, "id", ""));
}

static void put_size(struct cli_table *t, struct json_value document)
{
    const char *const units[] = { "B", "KB", "MB", "GB" };
    double n = cli_number(document, "size");
    size_t unit = 0;
    for (; n >= 1000 && unit < 3; unit++) {
        n /= 1000;
    }
    if (n <= 0) {
        table_put(t, SLICE_LIT(""));
    } else {
        table_printf(t, "%.*f %s", unit == 0 || n >= 100 ? 0 : 1, n, units[unit]);
    }
}

static bool is_whole(struct json_value document)
{
    bool whole = true;
    return !json_get_bool(document, "whole", &whole) || whole;
}

/* Prints each warning of the document behind the name, which is a template. */
static void print_warnings(const char *name, struct json_value document)
{
    CLI_EACH (warning, document, "warnings") {
        cli_print(document, name);
        cli_print(warning, "warning: {}\n");
    }
}

static int print_table(const struct json_value *documents, size_t len)
{
    static const struct table_column columns[] = {
        { .heading = "DOCUMENT" }, { "TITLE", .cut = TABLE_CUT_END }, { .heading = "SIZE" },
        { .heading = "PAGES" },    { .heading = "CHUNKS" },           { .heading = "STORED" },
        { .heading = "TENANT" }
    };
    if (len == 0) {
        printf("No documents.\n");
        return CLI_OK;
    }
    bool has_tenants = false;
    for (size_t i = 0; i < len; i++) {
        has_tenants = has_tenants || cli_text(documents[i], "tenant", "").len > 0;
    }
    struct cli_table t = table_make(columns, has_tenants ? 7 : 6);
    for (const struct json_value *d = documents; d < documents + len; d++) {
        TABLE_PUT(&t, *d, "{id}", "{title}");
        put_size(&t, *d);
        TABLE_PUT(&t, *d, "[{pages:n}]", "[{chunks:n}]",
                  is_whole(*d) ? "{stored}" : "not whole; ingest it again",
                  has_tenants ? "{tenant|-}" : NULL);
    }
    CLI_TRY(table_print(&t));
    for (size_t i = 0; i < len; i++) {
        print_warnings("[{id}: ]", documents[i]);
    }
    return CLI_OK;
}

static void print_text(struct json_value document)
{
    const struct slice text = cli_text(document, "text", "");
    cli_put(text);
    printf("%s", text.len > 0 && text.data[text.len - 1] == '\n' ? "" : "\n");
}

static int list_documents(struct cli *cli)
{
    SCOPED(list_release)
    struct document_list l = { .pages = buf_make(ANSWER_BYTES_MAX),
                               .documents = buf_make(ANSWER_BYTES_MAX) };
    CLI_TRY(cli_refresh(cli, NULL));
    CLI_TRY(fetch_all(cli, &l));
    struct json_value *documents = (void *)l.documents.data;
    const size_t len = l.documents.len / sizeof(*documents);
    if (len > 0 && order_of(cli) == NULL) {
        qsort(documents, len, sizeof(*documents), compare_ids);
    }
    if (cli_wants_json(cli)) {
        return cli_print_object(JSON_KVS(KV_LIST("documents", documents, len, json_value_type),
                                         KV_IF(l.next.len > 0, KV("next_offset", l.next))));
    }
    CLI_TRY(print_table(documents, len));
    for (size_t i = 0; i < len && config_bool(cli->options, "with-text"); i++) {
        cli_print(documents[i], "\n--- {id}\n");
        print_text(documents[i]);
    }
    if (l.next.len > 0) {
        printf("More follow with this --offset: ");
        cli_put_line(l.next);
        printf("\n");
    }
    return CLI_OK;
}

static int count_documents(struct cli *cli)
{
    SCOPED(cli_reply_release) struct cli_reply reply = { 0 };
    const struct slice filter = slice_from_str(config_string(cli->options, "filter"));
    CLI_TRY(cli_refresh(cli, NULL));
    CLI_TRY(cli_call(cli, CLI_POST("/documents/count{owner}"),
                     JSON_KVS(KV_IF(filter.len > 0, KV_RAW("filter", filter)), cli_shard_key(cli)),
                     &reply));
    if (cli_wants_json(cli)) {
        return cli_print_json(reply.result);
    }
    printf("%.0f\n", cli_number(reply.result, "count"));
    return CLI_OK;
}

/* --- which one ------------------------------------------------------------------------------ */

/* Says that only the documents of tenants have the name. */
static int refuse_for_tenants(const char *word, struct json_value result)
{
    SCOPED(buf_release) struct buf text = buf_make(BODY_MAX);
    const char *template = " {tenant}";
    (void)buf_printf(&text, "only tenants have a document \"%s\"; name one with --tenant:", word);
    CLI_EACH (document, result, "documents") {
        cli_format(&text, document, template);
        template = ", {tenant}";
    }
    return cli_fail(buf_cstr(&text) != NULL ? text.data : err_text(text.failed));
}

int documents_find_id(struct cli *cli, const char *word, char **id)
{
    SCOPED(cli_reply_release) struct cli_reply reply = { 0 };
    char text[SHOAL_WHY_MAX];
    char path[DISK_PATH_MAX];
    char *address = address_of(cli->folder != NULL ? folder_file(cli->folder, word, path) : word);
    const struct json_kv source = CLI_MATCH("source", "value", address);
    const struct json_kv filter = KV_OBJECT(
        "filter",
        KV_ARRAY("should", CLI_MATCH("document", "value", word), KV_IF(address != NULL, source)));
    const int code = cli_call(cli, CLI_POST("/documents/list{owner}"),
                              JSON_KVS(filter, KV_INT("limit", PAGE), cli_shard_key(cli)), &reply);
    mem_free(address);
    CLI_TRY(code);
    struct slice found = { NULL, 0 };
    CLI_EACH (document, reply.result, "documents") {
        const struct slice its = cli_text(document, "id", "");
        if (cli_text(document, "tenant", "").len == 0) {
            found = found.len == 0 || slice_is(its, word) ? its : found;
        }
    }
    if (found.len > 0) {
        *id = mem_strndup(found.data, found.len);
        return cli_report(*id != NULL ? SHOAL_OK : SHOAL_ENOMEM, NULL);
    }
    if (cli_len(reply.result, "documents") > 0) {
        return refuse_for_tenants(word, reply.result);
    }
    (void)snprintf(text, sizeof(text), "no document \"%s\" is stored; `documents %s` lists them",
                   word, cli->folder != NULL ? "FOLDER" : cli->words[0]);
    return cli_fail(text);
}

/* --- one document --------------------------------------------------------------------------- */

struct shown {
    uint64_t end; /* of the text that was printed */
    uint64_t page;
    char section[1024];
};

/* A passage may begin with lines that introduce it, and then with the last sentence of the one
 * before: what was printed is left out. Its own text is that from `begin` to `end`. */
static void print_passage(struct shown *s, struct json_value v)
{
    const struct slice section = cli_text(v, "section", "");
    const uint64_t begin = (uint64_t)cli_number(v, "begin");
    const uint64_t end = (uint64_t)cli_number(v, "end");
    const uint64_t page = (uint64_t)cli_number(v, "page");
    const uint64_t from = begin < s->end ? s->end : begin;
    const uint64_t own = end > from ? end - from : 0;
    struct slice text = cli_text(v, "text", "");
    if (own < text.len) {
        text = slice_make(text.data + (text.len - own), own);
    }
    if (page != s->page) {
        printf("\n--- page %" PRIu64 "\n", page);
    }
    if (!slice_is(section, s->section)) {
        printf("\n[");
        cli_put_line(section);
        printf("]\n");
    }
    cli_put(text);
    printf("\n");
    s->page = page;
    s->end = end;
    (void)snprintf(s->section, sizeof(s->section), "%.*s", (int)section.len, section.data);
}

static void print_part(struct shown *s, struct json_value result, bool is_first)
{
    if (is_first) {
        cli_print(result,
                  "[id      {id}\n][title   {title}\n][source  {source}\n][stored  {stored}\n]"
                  "[version {version:n}\n][expires {expires_at}\n]");
        print_warnings("", result);
    }
    CLI_EACH (passage, result, "passages") {
        print_passage(s, passage);
    }
}

static int show_document(struct cli *cli, const char *id)
{
    SCOPED(cli_reply_release) struct cli_reply reply = { 0 };
    struct shown shown = { .end = 0 };
    uint64_t part = 0;
    do {
        CLI_TRY(cli_call(cli, CLI_POST("/documents/show{owner}"),
                         JSON_KVS(KV("document", id), KV("offset", part), cli_shard_key(cli)),
                         &reply));
        if (cli_wants_json(cli)) {
            CLI_TRY(cli_print_json(reply.result));
        } else {
            print_part(&shown, reply.result, part == 0);
        }
    } while (json_get_u64(reply.result, "next_offset", &part));
    return CLI_OK;
}

static int get_document(struct cli *cli, const char *id)
{
    SCOPED(cli_reply_release) struct cli_reply reply = { 0 };
    CLI_TRY(cli_call(cli, CLI_POST("/documents/list{owner}"),
                     JSON_KVS(KV_ARRAY("documents", KV(NULL, id)), KV_INT("limit", 1),
                              KV_BOOL("with_text", true), cli_shard_key(cli)),
                     &reply));
    CLI_EACH (document, reply.result, "documents") {
        if (cli_wants_json(cli)) {
            return cli_print_json(document);
        }
        print_text(document);
        return CLI_OK;
    }
    return cli_fail("the document has just been deleted");
}

static int delete_document(struct cli *cli, const char *id)
{
    SCOPED(cli_reply_release) struct cli_reply reply = { 0 };
    const struct json_kv versioned = KV_OBJECT(NULL, KV("id", id),
                                               cli_option(cli, "if_version", "if-version"));
    CLI_TRY(cli_call(
        cli, CLI_POST("/documents/delete{owner}"),
        JSON_KVS(KV_ARRAY("documents",
                          config_is_set(cli->options, "if-version") ? versioned : KV(NULL, id)),
                 cli_shard_key(cli)),
        &reply));
    if (cli_number(reply.result, "deleted") == 0) {
        char text[SHOAL_WHY_MAX];
        (void)snprintf(text, sizeof(text),
                       "nothing was removed: \"%s\" is gone already, or has another owner or "
                       "shard key",
                       id);
        return cli_fail(text);
    }
    printf("deleted ");
    cli_put_line(slice_from_str(id));
    printf("\n");
    return CLI_OK;
}

int documents_check_metadata(const struct cli *cli)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    const char *json = config_string(cli->options, "metadata");
    return json == NULL || (json_parse(slice_from_str(json), &doc, NULL) == SHOAL_OK &&
                            json_kind(json_root(doc)) == JSON_OBJECT)
               ? CLI_OK
               : cli_fail("--metadata: give a JSON object, as in '{\"author\": \"Ann\"}'");
}

static int set_metadata(struct cli *cli, const char *id)
{
    SCOPED(cli_reply_release) struct cli_reply reply = { 0 };
    CLI_TRY(cli_call(
        cli, CLI_POST("/documents/metadata{owner}"),
        JSON_KVS(KV_ARRAY("documents", KV(NULL, id)),
                 KV_RAW("metadata", slice_from_str(config_string(cli->options, "metadata"))),
                 cli_shard_key(cli)),
        &reply));
    return cli_number(reply.result, "changed") > 0
               ? CLI_OK
               : cli_fail("nothing was changed: the document is gone, or has another owner or "
                          "shard key");
}

/* Each of the words by itself; one that is wrong costs no other. */
static int for_each(struct cli *cli, int (*what)(struct cli *cli, const char *id))
{
    int worst = CLI_OK;
    for (size_t i = 2; i < cli->words_len; i++) {
        char *id = NULL;
        int code = documents_find_id(cli, cli->words[i], &id);
        code = code == CLI_OK ? what(cli, id) : code;
        worst = code > worst ? code : worst;
        mem_free(id);
    }
    return worst;
}

static int show_documents(struct cli *cli)
{
    CLI_TRY(cli_refresh(cli, NULL));
    return for_each(cli, show_document);
}

static int get_documents(struct cli *cli)
{
    CLI_TRY(cli_refresh(cli, NULL));
    return for_each(cli, get_document);
}

/* The words are NAME, the verb, ID and perhaps TEXT. */
static int write_document(struct cli *cli, const char *route, const char *id)
{
    SCOPED(cli_reply_release) struct cli_reply reply = { 0 };
    const struct slice metadata = slice_from_str(config_string(cli->options, "metadata"));
    const struct slice readers = slice_from_str(config_string(cli->options, "readers"));
    const bool has_text = cli->words_len > 3;
    if (cli->folder != NULL) {
        return cli_fail("a folder's index has what the folder has: edit the file");
    }
    if (readers.data != NULL && strchr(readers.data, '\n') != NULL) {
        return cli_fail("give --readers once, with commas between the names");
    }
    CLI_TRY(documents_check_metadata(cli));
    const struct json_kv document = KV_OBJECT(
        NULL, KV("id", id), KV_IF(has_text, KV("text", cli->words[3])),
        KV_IF(has_text, KV("type", document_type_of_id(slice_from_str(id)))),
        KV_IF(metadata.len > 0, KV_RAW("metadata", metadata)),
        KV_IF(readers.data != NULL, KV_BY("readers", readers_put, &readers)),
        cli_option(cli, "title", "title"), cli_option(cli, "source", "source"),
        cli_option(cli, "expires_at", "expires-at"), cli_option(cli, "ttl", "ttl"),
        cli_option(cli, "if_version", "if-version"), cli_option(cli, "allow_empty", "allow-empty"));
    CLI_TRY(cli_call(cli, route,
                     JSON_KVS(KV_ARRAY("documents", document), cli_option(cli, "defer", "defer"),
                              cli_shard_key(cli)),
                     &reply));
    CLI_EACH (outcome, reply.result, "documents") {
        if (cli_wants_json(cli)) {
            return cli_print_json(outcome);
        }
        cli_print(outcome, "{status} {id}, version {version:n}\n");
    }
    return CLI_OK;
}

static int add_document(struct cli *cli)
{
    return config_is_set(cli->options, "tenant")
               ? cli_fail("--tenant: a document is added with the key of its tenant")
               : write_document(cli, "PUT /v1/collections/{collection}/documents", cli->words[2]);
}

static int update_document(struct cli *cli)
{
    SCOPED(mem_free) char *id = NULL;
    CLI_TRY(documents_find_id(cli, cli->words[2], &id));
    return write_document(cli, CLI_POST("/documents/update{owner}"), id);
}

static int set_documents(struct cli *cli)
{
    CLI_TRY(documents_check_metadata(cli));
    return config_is_set(cli->options, "metadata") && cli->folder == NULL
               ? for_each(cli, set_metadata)
               : cli_usage("documents NAME set ID... --metadata JSON");
}

static int delete_documents(struct cli *cli)
{
    SCOPED(cli_reply_release) struct cli_reply reply = { 0 };
    const struct slice filter = slice_from_str(config_string(cli->options, "filter"));
    if (cli->folder != NULL) {
        return cli_fail("a folder's index has what the folder has: delete "
                        "the file, or name it in a .shoalignore");
    }
    const bool is_all = config_bool(cli->options, "all");
    if ((cli->words_len > 2) + (filter.len > 0) + is_all != 1) {
        return cli_usage("documents NAME delete ID..., or with --filter JSON or --all");
    }
    if (config_is_set(cli->options, "if-version") && cli->words_len != 3) {
        return cli_usage("documents NAME delete ID --if-version N");
    }
    if (cli->words_len > 2) {
        return for_each(cli, delete_document);
    }
    CLI_TRY(cli_call(
        cli, CLI_POST("/documents/delete{owner}"),
        JSON_KVS(is_all ? KV_BOOL("all", true) : KV_RAW("filter", filter), cli_shard_key(cli)),
        &reply));
    cli_print(reply.result, "deleted {deleted:n} document{deleted:s}\n");
    return CLI_OK;
}

static const struct cli_form forms[] = {
    { "documents NAME", "lists the documents of a collection", .run = list_documents },
    { "documents FOLDER", "lists the documents of a folder", .run = list_documents },
    { "documents NAME show ID...", "shows the stored details of documents", .run = show_documents },
    { "documents NAME get ID...", "prints their texts, or with --json their records",
      .run = get_documents },
    { "documents NAME count", "counts them, or those that match --filter", .run = count_documents },
    { "documents NAME add ID TEXT", "stores a text", .run = add_document },
    { "documents NAME update ID [TEXT]", "changes what is named, and keeps the rest",
      .run = update_document },
    { "documents NAME set ID...", "sets the fields that --metadata has", .run = set_documents },
    { "documents NAME delete ID...", "deletes documents", .run = delete_documents },
    { "documents NAME delete", "deletes those that match --filter, or --all",
      .run = delete_documents },
    { 0 },
};

const struct cli_command cli_documents_command = {
    .name = "documents",
    .forms = { forms },
    .usage = "documents NAME [show ID... | get ID... | count | add ID TEXT | update ID [TEXT] | "
             "set ID... | delete ID...], or shoal documents FOLDER "
             "[show ID... | get ID... | count]",
    .name_at = 1,
    .takes_folder = true,
};
