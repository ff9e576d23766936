/* shoal model alias, price and costs: which models answer to a name, and what they cost. */
#include "client/cli/admin/limits.h"
#include "client/cli/models/model.h"

#include <stdio.h>
#include <string.h>

#define CELL_BYTES_MAX (64U << 10)

/* What is no number goes as a text, so that the server says what it wants there. */
static void put_number(struct json_writer *w, struct slice text)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    double number = 0;
    if (json_parse(text, &doc, NULL) == SHOAL_OK && json_f64(json_root(doc), &number)) {
        json_put_raw(w, text);
    } else {
        json_put_string(w, text);
    }
}

/* --- aliases ---------------------------------------------------------------------------------- */

/* A target is MODEL[,CONDITION=NUMBER].. */
static void put_target(struct json_writer *w, const char *word)
{
    size_t len = strcspn(word, ",");
    json_begin_object(w);
    json_member_string(w, "model", slice_make(word, len));
    while (word[len] == ',') {
        word += len + 1;
        len = strcspn(word, ",");
        const size_t key = strcspn(word, ",=");
        const size_t value = key < len ? key + 1 : len;
        json_key_slice(w, slice_make(word, key));
        put_number(w, slice_make(word + value, len - value));
    }
    json_end_object(w);
}

static void put_targets(struct json_writer *w, const void *arg)
{
    const struct cli *cli = arg;
    json_begin_array(w);
    for (size_t i = 3; i < cli->words_len; i++) {
        put_target(w, cli->words[i]);
    }
    json_end_array(w);
}

static void put_conditions(struct cli_table *t, struct json_value target)
{
    SCOPED(buf_release) struct buf text = buf_make(CELL_BYTES_MAX);
    struct slice key;
    struct json_value v;
    double number = 0;
    for (struct json_iter it = json_iter(target); json_next(&it, &key, &v);) {
        if (json_f64(v, &number)) {
            (void)buf_printf(&text, "%s%.*s=%.13g", text.len > 0 ? "," : "", (int)key.len, key.data,
                             number);
        }
    }
    table_put(t, text.len > 0 ? buf_slice(&text) : SLICE_LIT("-"));
}

static void put_alias(struct cli_table *t, struct json_value alias)
{
    CLI_EACH (target, alias, "targets") {
        TABLE_PUT(t, alias, "{name|?}");
        TABLE_PUT(t, target, "{model|?}", "[{available}yes|no]");
        put_conditions(t, target);
    }
}

const struct cli_listing model_aliases = {
    .columns = { { .heading = "alias" },
                 { .heading = "model" },
                 { .heading = "served" },
                 { .heading = "conditions" } },
    .put = put_alias,
    .empty = "There are no aliases of models.",
};

static int print_alias(struct json_value alias)
{
    struct cli_table t = table_of_listing(&model_aliases);
    put_alias(&t, alias);
    return table_print(&t);
}

/* --- prices and costs ------------------------------------------------------------------------- */

static void put_price(struct json_writer *w, const void *word)
{
    put_number(w, slice_from_str(word));
}

static const struct cli_member price_body[] = {
    { "input", .word = 4, .put = put_price },
    { "output", .word = 5, .put = put_price },
    { "cached_input", .word = 6, .put = put_price },
    { 0 },
};

static const struct cli_listing prices = {
    .columns = { { "for a million tokens", .cell = "{model|?}" },
                 { "input", .cell = "{input:.13g}" },
                 { "output", .cell = "{output:.13g}" },
                 { "cached input", .cell = "{cached_input:.13g}" } },
    .empty = "No model has a price.",
};

const struct cli_form model_alias_forms[] = {
    { "model alias", .route = "GET /v1/model-aliases", .listing = &model_aliases,
      .usage = "model alias list | set NAME MODEL[,CONDITION=N]... | remove NAME" },
    { "model alias list", "lists the model aliases", .route = "GET /v1/model-aliases",
      .listing = &model_aliases },
    { "model alias set NAME MODEL...",
      "routes requests to the first of these models whose conditions hold",
      .route = "PUT /v1/model-aliases/{model}", .body = CLI_BODY({ "targets", .put = put_targets }),
      .print = print_alias },
    { "model alias remove NAME", "deletes an alias", .route = "DELETE /v1/model-aliases/{model}" },
    { "model price", .route = "GET /v1/prices", .listing = &prices,
      .usage = "model price list | set MODEL INPUT [OUTPUT [CACHED]] | remove MODEL" },
    { "model price list", "lists the prices per million tokens", .route = "GET /v1/prices",
      .listing = &prices },
    { "model price set MODEL IN [OUT]", "sets the prices of input and output tokens",
      .route = "PUT /v1/prices/{model}", .body = price_body },
    { "model price set MODEL IN OUT CACHED", .route = "PUT /v1/prices/{model}",
      .body = price_body },
    { "model price remove MODEL", "makes a model free again",
      .route = "DELETE /v1/prices/{model}" },
    { "model costs [TENANT]", "shows what requests have cost, by month", .run = limits_show_costs,
      .usage = "model costs [TENANT]" },
    { 0 },
};
