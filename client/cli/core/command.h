/* Command: the rows that describe a command. Help, completion and dispatch all come from them.
 *
 *     { "tenant create NAME", "begins a tenant", .route = "PUT /v1/tenants/{tenant}",
 *       .body = CLI_BODY({ "limits", .option = "limits" }), .done = "created %s" },
 *
 * Threads: one. */
#ifndef SHOAL_CLIENT_CLI_COMMAND_H
#define SHOAL_CLIENT_CLI_COMMAND_H

#include "client/cli/core/request.h"
#include "client/cli/core/table.h"

#define CLI_FORM_LISTS_MAX 8

/* A member of a request's body. Its value comes from `option`, `word`, `json` or `put`. */
struct cli_member {
    const char *key;
    const char *option; /* as for cli_option */
    bool sends_default; /* of that option */
    size_t word;        /* behind the command's name, from 1 on; it is left out if missing */
    const char *json;
    /* Writes the value. It gets the text of the option or the word, or else the struct cli. */
    void (*put)(struct json_writer *w, const void *arg);
};
#define CLI_BODY(...) ((const struct cli_member[]){ __VA_ARGS__, { 0 } })

/* One way to call a command. The first form that fits the words is run. */
struct cli_form {
    /* A word in small letters stands for itself, one in brackets may be missing, and one with "..."
     * may be repeated. "--option VALUE" stands for an option that must be given. A form refuses the
     * options whose help does not name it (client/cli/option_use.h). */
    const char *words;
    const char *help;  /* NULL: help and completion leave the form out */
    const char *usage; /* is printed if the subcommand is this form's first, and no form fits */
    int (*run)(struct cli *cli); /* NULL: cli_perform */

    const char *route; /* see request.h */
    const struct cli_member *body;
    /* With --json the result is printed. Otherwise one of these is, if there is any. */
    const char *done; /* a line, in which %s is the subject */
    const struct cli_listing *listing;
    int (*print)(struct json_value result);
    bool ignores_json;
    int (*then)(struct cli *cli); /* runs after a success */
};

/* Each command is described in its own file, beside its code. */
struct cli_command {
    const char *name;
    const char *synonym; /* Whoever types it is told the name; may be NULL. */
    const char *lacks;   /* the feature without which this build cannot run it; NULL: it can */
    const struct cli_form *forms[CLI_FORM_LISTS_MAX]; /* Each list ends with a zeroed form. */
    const char *usage;                                /* is printed if no form fits */
    int (*run)(struct cli *cli);                      /* NULL: cli_dispatch */
    uint32_t timeout_ms; /* unless another is given; 0: the option's own default */
    size_t name_at;      /* which word is a collection's name; 0: none */
    bool takes_text;     /* behind the name; it needs no quotation marks */
    bool takes_folder;   /* in the place of the name, which is its first word */
};

/* Returns the command's form with this number, or NULL behind the last. */
const struct cli_form *cli_form_at(const struct cli_command *command, size_t i);
/* Returns the first form of cli->command that fits the words and options, or NULL. */
const struct cli_form *cli_form_find(const struct cli *cli);
/* Takes the next word off the words of a form. It is empty at their end. */
struct slice cli_form_next_word(const char **at);
bool cli_form_is_literal(struct slice word);

/* The following give the exit code. This one runs cli->command. */
int cli_run(struct cli *cli);
/* Runs the form that fits the words, or prints the usage. */
int cli_dispatch(struct cli *cli);
/* Sends the request of cli->form. */
int cli_send(const struct cli *cli, struct cli_reply *reply);
/* Sends the form's request, and prints its result. */
int cli_perform(struct cli *cli, const struct cli_form *form);

#endif
