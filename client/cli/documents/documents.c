/* shoal documents: what is stored in a collection of documents: the list, one of them, and taking
 * some away.
 *
 * On the command line a document may be called by its id or, where its file is still there, by any
 * path that leads to the file. A tenant's document is named together with --tenant. */
#include "client/cli/documents/documents.h"

#include "base/mem.h"
#include "client/cli/core/command.h"
#include "client/cli/folders/refresh.h"
#include "sync/address.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define BODY_MAX (1u << 20)
#define ANSWER_BYTES_MAX (512u << 20)
#define PAGE 1000

/* --- the list ------------------------------------------------------------------------------- */

struct document_list {
    struct buf pages;     /* struct cli_reply */
    struct buf documents; /* struct json_value, of all pages */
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

static int fetch_all(struct cli *cli, struct document_list *out)
{
    struct slice offset = { NULL, 0 };
    do {
        SCOPED(cli_reply_release) struct cli_reply page = { 0 };
        CLI_TRY(cli_call(cli, CLI_POST("/documents/list{owner}"),
                         JSON_KVS(KV_INT("limit", PAGE),
                                  KV_IF(offset.len > 0, KV("offset", offset)), cli_shard_key(cli)),
                         &page));
        CLI_TRY(cli_report(buf_append(&out->pages, &page, sizeof(page)), NULL));
        page.doc = NULL; /* The list owns it now. */
        offset = cli_text(page.result, "next_offset", "");
        CLI_EACH (document, page.result, "documents") {
            CLI_TRY(cli_report(buf_append(&out->documents, &document, sizeof(document)), NULL));
        }
    } while (offset.len > 0);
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
    /* The documents of tenants are sorted behind the others. */
    const bool has_tenants = cli_text(documents[len - 1], "tenant", "").len > 0;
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

static int list_documents(struct cli *cli)
{
    SCOPED(list_release)
    struct document_list l = { buf_make(ANSWER_BYTES_MAX), buf_make(ANSWER_BYTES_MAX) };
    CLI_TRY(cli_refresh(cli, NULL));
    CLI_TRY(fetch_all(cli, &l));
    struct json_value *documents = (void *)l.documents.data;
    const size_t len = l.documents.len / sizeof(*documents);
    if (len > 0) {
        qsort(documents, len, sizeof(*documents), compare_ids);
    }
    return cli_wants_json(cli)
               ? cli_print_object(JSON_KVS(KV_LIST("documents", documents, len, json_value_type)))
               : print_table(documents, len);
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
                  "[id      {id}\n][title   {title}\n][source  {source}\n][stored  {stored}\n]");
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

static int delete_document(struct cli *cli, const char *id)
{
    SCOPED(cli_reply_release) struct cli_reply reply = { 0 };
    CLI_TRY(cli_call(cli, CLI_POST("/documents/delete{owner}"),
                     JSON_KVS(KV_ARRAY("documents", KV(NULL, id)), cli_shard_key(cli)), &reply));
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
    if (cli->words_len > 2 || filter.len == 0) {
        return cli->words_len > 2 && filter.len == 0 ? for_each(cli, delete_document)
                                                     : cli_usage(cli->command->usage);
    }
    CLI_TRY(cli_call(cli, CLI_POST("/documents/delete{owner}"),
                     JSON_KVS(KV_RAW("filter", filter), cli_shard_key(cli)), &reply));
    cli_print(reply.result, "deleted {deleted:n} document{deleted:s}\n");
    return CLI_OK;
}

static const struct cli_form forms[] = {
    { "documents NAME", "lists the documents of a collection", .run = list_documents },
    { "documents FOLDER", "lists the documents of a folder", .run = list_documents },
    { "documents NAME show ID...", "shows the stored details of documents", .run = show_documents },
    { "documents NAME set ID...", "sets the fields that --metadata has", .run = set_documents },
    { "documents NAME delete ID...", "deletes documents", .run = delete_documents },
    { "documents NAME delete", "deletes those that match --filter", .run = delete_documents },
    { 0 },
};

const struct cli_command cli_documents_command = {
    .name = "documents",
    .forms = { forms },
    .usage = "documents NAME [show ID... | set ID... | delete ID...], or shoal documents FOLDER "
             "[show ID...]",
    .name_at = 1,
    .takes_folder = true,
};
