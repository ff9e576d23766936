#include "slm/embedder_prefixes.h"

#include "slm/gguf_head.h"
#include "slm/model_keys.h"

#include <fnmatch.h>
#include <gguf.h>
#include <stdio.h>
#include <string.h>

#define REPRESENT "Represent this sentence for searching relevant passages: "
#define INSTRUCT \
    "Instruct: Given a web search query, retrieve relevant passages that answer the query\nQuery:"

/* The first pattern that fits the name counts. The prefixes are those of the models' cards. */
static const struct {
    const char *pattern;
    const char *query;
    const char *passage;
} families[] = {
    { "*e5-*-instruct*", INSTRUCT " ", "" },
    { "*e5-small*", "query: ", "passage: " },
    { "*e5-base*", "query: ", "passage: " },
    { "*e5-large*", "query: ", "passage: " },
    { "*nomic-embed-text*", "search_query: ", "search_document: " },
    { "*bge-small-en*", REPRESENT, "" },
    { "*bge-base-en*", REPRESENT, "" },
    { "*bge-large-en*", REPRESENT, "" },
    { "*mxbai-embed-large*", REPRESENT, "" },
    { "*snowflake-arctic-embed*v2*", "query: ", "" },
    { "*snowflake-arctic-embed2*", "query: ", "" },
    { "*snowflake-arctic-embed*", REPRESENT, "" },
    { "*embeddinggemma*", "task: search result | query: ", "title: none | text: " },
    { "*qwen3-embedding*", INSTRUCT, "" },
};

void embedder_prefixes_default(const char *name, struct embedder_prefixes *prefixes)
{
    if (prefixes->query[0] != '\0' || prefixes->passage[0] != '\0') {
        return;
    }
    for (size_t i = 0; i < sizeof(families) / sizeof(families[0]); i++) {
        if (fnmatch(families[i].pattern, name, FNM_CASEFOLD) == 0) {
            (void)snprintf(prefixes->query, sizeof(prefixes->query), "%s", families[i].query);
            (void)snprintf(prefixes->passage, sizeof(prefixes->passage), "%s", families[i].passage);
            return;
        }
    }
}

void embedder_prefixes_read(const char *path, const char *name, struct embedder_prefixes *out)
{
    *out = (struct embedder_prefixes){ .query = "" };
    struct gguf_context *head = gguf_head__read(path, NULL);
    if (head != NULL && gguf_find_tensor(head, MODEL_TENSOR_STATIC) >= 0) {
        gguf_free(head); /* A table was trained without its teacher's prefixes. */
        return;
    }
    if (head != NULL) {
        (void)snprintf(out->query, sizeof(out->query), "%s",
                       gguf_head__string(head, MODEL_KEY_QUERY_PREFIX));
        (void)snprintf(out->passage, sizeof(out->passage), "%s",
                       gguf_head__string(head, MODEL_KEY_PASSAGE_PREFIX));
        gguf_free(head);
    }
    embedder_prefixes_default(name, out);
}
