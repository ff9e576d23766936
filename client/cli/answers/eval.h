/* shoal eval: what its files share with each other and with `shoal examples`. client/eval/ judges
 * and compares; here are the options, the requests and the terminal. Threads: one. */
#ifndef SHOAL_CLIENT_CLI_EVAL_H
#define SHOAL_CLIENT_CLI_EVAL_H

#include "client/cli/core/cli.h"
#include "client/eval/run.h"

/* Reads files, or standard input for "-". `judgments` may be NULL. Names each bad line on standard
 * error, and returns the exit code. */
int eval_read_files(struct eval_questions *qs, const char *questions, const char *judgments);
void eval_print_notes(const struct eval_notes *notes);

/* Returns the members that the options add to a question. */
struct json_kv eval_ask_settings(const struct cli *cli);
/* Gives the run the settings of the options, and those of --versus as a second side. It refuses a
 * flag that the run's measures do not use, and returns the exit code. */
int eval_take_sides(const struct cli *cli, struct eval_run *run);

/* Sends a question, and puts the events of its answer together in a zeroed reply. */
SHOAL_MUST_CHECK enum shoal_err eval_ask(const struct cli *cli, const char *collection,
                                         const struct json_kv *body, struct eval_reply *out,
                                         struct errbuf *why);
/* Prints the figures and failures of the first side's answers. Returns the exit code. */
int eval_print_answers(const struct eval_run *run);

#endif
