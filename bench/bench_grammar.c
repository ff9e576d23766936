/* What Shoal and llama.cpp make of schemas and tools, for constraints.py.
 *
 *     bench_grammar                  reads a schema a line, and prints "accepted" or "refused"
 *     bench_grammar TEMPLATE TOOLS   prints llama.cpp's grammar for calls of the tools */
#include "base/scope.h"
#include "slm/chat/llama_common.h"
#include "slm/schema/schema.h"

#include <stdio.h>
#include <stdlib.h>

#define RULES_BYTES_MAX (64u << 20)

SCOPE_POINTER(struct schema_compiler, schema__free);
SCOPE_POINTER(struct llama_sampler, llama_sampler_free);
SCOPE_POINTER(struct jinja_template, llama_common__close);
SCOPE_POINTER(struct chat_layout, llama_common__free);

/* These are the steps of slm/chat.c for the schema of an answer. */
static enum shoal_err compile(struct slice schema)
{
    SCOPED(schema__free) struct schema_compiler *compiler = NULL;
    SCOPED(llama_sampler_free) struct llama_sampler *sampler = NULL;
    SCOPED(buf_release) struct buf rules = buf_make(RULES_BYTES_MAX);
    SCOPED(buf_release) struct buf completed = buf_make(RULES_BYTES_MAX);
    struct narrowed_schema narrowed;
    TRY(schema__new(&compiler));
    TRY(schema__narrow(compiler, schema, SCHEMA_OF_ANSWER, &narrowed, NULL));
    TRY(buf_append_str(&rules, "root ::= " FORMAT_RULE "\n"));
    TRY(llama_common__schema_rules(narrowed.json, &rules, NULL));
    schema__complete(compiler, buf_slice(&rules), &completed);
    const char *text = buf_cstr(&completed);
    return text == NULL ? SHOAL_ENOMEM : llama_common__grammar(NULL, text, NULL, &sampler, NULL);
}

static void judge_schemas(void)
{
    char *line = NULL;
    size_t room = 0;
    for (ssize_t len = 0; (len = getline(&line, &room, stdin)) > 0;) {
        (void)puts(compile(slice_make(line, (size_t)len)) == SHOAL_OK ? "accepted" : "refused");
    }
    free(line);
}

static enum shoal_err print_grammar(struct slice source, struct slice tools, struct errbuf *why)
{
    SCOPED(llama_common__close) struct jinja_template *jinja = NULL;
    SCOPED(llama_common__free) struct chat_layout *layout = NULL;
    const struct layout_request request = {
        .messages = SLICE_LIT("[{\"role\": \"user\", \"content\": \"Write.\"}]"),
        .shown_tools = tools,
        .narrowed_tools = tools,
    };
    TRY(llama_common__open(NULL, source, &jinja, why));
    TRY(llama_common__apply(jinja, &request, &layout, why));
    const struct slice grammar = llama_common__facts(layout)->grammar;
    (void)printf("%.*s", (int)grammar.len, grammar.data);
    return SHOAL_OK;
}

int main(int argc, char **argv)
{
    struct errbuf why = { .code = SHOAL_OK };
    if (argc != 3) {
        judge_schemas();
        return 0;
    }
    const enum shoal_err rc = print_grammar(slice_from_str(argv[1]), slice_from_str(argv[2]), &why);
    if (rc != SHOAL_OK) {
        (void)fprintf(stderr, "%s\n", err_why(&why, rc));
    }
    return rc != SHOAL_OK;
}
