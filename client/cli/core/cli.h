/* The `shoal` command line: what its commands share. Private to the program.
 *
 * A command returns the program's exit code: 0 success, 1 the request failed, 2 the words on the
 * command line are wrong. What people asked for goes to standard output, progress and errors to
 * standard error. */
#ifndef SHOAL_CLIENT_CLI_CLI_H
#define SHOAL_CLIENT_CLI_CLI_H

#include "base/clock.h"
#include "base/config.h"
#include "base/json/json_body.h"
#include "base/json/json_literal.h"
#include "client/shoal.h"

#include <string.h>

struct cli_command;
struct cli_form;
struct folder;
struct folder_session;

struct cli {
    struct shoal *db;               /* of a folder: NULL until cli_refresh */
    struct folder *folder;          /* NULL: the command was given none */
    struct folder_session *session; /* of the folder; cli_refresh opens it */
    uint32_t timeout_ms;
    const struct clock *clock;
    const struct config *options;
    const struct config *flags; /* those of the options that are on the command line */
    const struct cli_command *command;
    const struct cli_form *form; /* that the words fit */
    const char *const *words;    /* after the command's name */
    size_t words_len;
    const char *subject; /* the first word that is no subcommand; NULL: there is none */
    bool latest;         /* --consistency */
};

/* Room for a route's path. */
#define CLI_PATH_MAX 1024

#define CLI_OK 0
#define CLI_FAILED 1
#define CLI_USAGE 2

/* Returns the exit code of `call` from the calling function, unless it is CLI_OK. */
#define CLI_TRY(call)                \
    do {                             \
        const int cli_code = (call); \
        if (cli_code != CLI_OK) {    \
            return cli_code;         \
        }                            \
    } while (0)

/* Returns whether the word is a path. A collection's name never is one. */
static inline bool folder_is_path(const char *word)
{
    return strchr(word, '/') != NULL || strcmp(word, ".") == 0 || strcmp(word, "..") == 0;
}

static inline bool cli_wants_json(const struct cli *cli)
{
    return config_bool(cli->options, "json");
}

/* Prints "shoal: <text>" to standard error. */
void cli_note(const char *text);
void cli_notef(const char *format, ...) SHOAL_PRINTF(1, 2);
/* Prints "shoal: <why>" and gives CLI_FAILED. */
int cli_fail(const char *why);
/* Gives CLI_OK for SHOAL_OK, and otherwise fails with the error. `why` may be NULL. */
int cli_report(enum shoal_err rc, const struct errbuf *why);
void cli_warn(const char *text);
/* Prints how the command is used and gives CLI_USAGE. */
int cli_usage(const char *usage);
/* Says that the core build lacks this feature, and gives CLI_FAILED. */
int cli_lack(const char *feature);
/* Reads a line of standard input, without its end. False: there is none. A line that is too long
 * for `line` is read to its end, and sets line->failed. */
bool cli_read_line(struct buf *line);

/* Texts may be anybody's, and control characters would move the cursor, or worse: they show as
 * blanks. As it stands, with its lines; or on one line, with one blank between words. */
void cli_put(struct slice text);
void cli_put_line(struct slice text);
/* Appends what cli_put_line() prints. Returns out->failed. */
enum shoal_err cli_append_line(struct buf *out, struct slice text);
/* Takes the first character off a text that is not empty. A byte that begins none is one. */
struct slice cli_take_char(struct slice *text);
/* To standard error, each character as it stands, but in one line. */
void cli_put_error(struct slice text);

/* These print one line of JSON, and give the exit code. */
int cli_print_json(struct json_value v);
int cli_print_object(const struct json_kv *members);

#endif
