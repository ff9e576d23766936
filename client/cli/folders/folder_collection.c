#include "client/cli/folders/folder_collection.h"

#include "base/thread.h"
#include "client/cli/core/request.h"
#include "client/cli/folders/folder_size.h"
#include "client/cli/folders/settings_file.h"
#include "client/embedded_check.h"

#include <stdlib.h>

#define PATIENCE_MINUTES 30
/* The default embedder reads 760 tokens in a CPU second (docs/BENCHMARK.md), of four bytes each. */
#define BYTES_PER_CORE_MINUTE (UINT64_C(760) * 4 * 60)
/* Office files and archives may hold so many times their size in text. */
#define COMPRESSION 4

/* The server has refused to make a collection. The user may have named its embedder long ago. */
static enum shoal_err name_embedder(enum shoal_err rc, struct errbuf *why)
{
    SCOPED(arena_release) struct arena arena = arena_make(SETTINGS_BYTES_MAX);
    char **environment = NULL;
    const char *name = settings_file_environment(&arena, &environment, NULL) == SHOAL_OK
                           ? settings_find(environment, SLICE_LIT(SETTING_EMBEDDER_VARIABLE))
                           : NULL;
    if (name == NULL) {
        return rc;
    }
    return err_prefix(why, rc, "no index can be made with the embedder %s, which %s", name,
                      getenv(SETTING_EMBEDDER_VARIABLE) != NULL
                          ? SETTING_EMBEDDER_VARIABLE " names"
                          : "`shoal config set embedder` has set");
}

/* The size has decided nothing if the user has chosen another embedder, or a provider. */
static enum shoal_err tell_of_size(const struct cli *server, uint64_t text_bytes, uint64_t minutes,
                                   struct errbuf *why)
{
    SCOPED(cli_reply_release) struct cli_reply reply = { 0 };
    TRY(cli_fetch(server, "GET /v1/collections/{collection}/embedder", NULL, &reply, why));
    const struct slice name = cli_text(reply.result, "embedder", "");
    if (embedded_is_fast_embedder(name)) {
        cli_notef("about %.0f MB of text would take the default embedder %.0f min, so this index "
                  "gets the faster %.*s; `shoal config set embedder best-multilingual` gives new "
                  "indexes the default at any size",
                  (double)text_bytes / 1e6, (double)minutes, (int)name.len, name.data);
    }
    return SHOAL_OK;
}

enum shoal_err folder_collection_create(struct shoal *admin, const struct folder_index *index,
                                        const struct clock *clock, struct errbuf *why)
{
    const struct cli *server = CLI_ON(admin, index->name);
    const uint64_t bytes_per_minute = BYTES_PER_CORE_MINUTE * thread_cores();
    const uint64_t bytes_max = bytes_per_minute * PATIENCE_MINUTES;
    SCOPED(cli_reply_release) struct cli_reply reply = { 0 };
    char warning[ERRBUF_TEXT_MAX];
    uint64_t text_bytes = 0;
    TRY(folder_size_estimate(&index->files, bytes_max / COMPRESSION, clock, &text_bytes, why));
    const bool is_large = text_bytes > bytes_max;
    const enum shoal_err rc = cli_fetch(
        server, "PUT /v1/collections/{collection}",
        JSON_KVS(KV_INT("shard_number", 1), KV_IF(is_large, KV("embedder", "fast"))), &reply, why);
    if (rc == SHOAL_EEXISTS) {
        err_clear(why);
        return SHOAL_OK;
    }
    if (rc != SHOAL_OK) {
        return name_embedder(rc, why);
    }
    if (json_copy_string(json_root(reply.doc), "warning", warning, sizeof(warning))) {
        cli_warn(warning);
    }
    return is_large ? tell_of_size(server, text_bytes, text_bytes / bytes_per_minute, why)
                    : SHOAL_OK;
}
