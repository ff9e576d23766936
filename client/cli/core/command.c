#include "client/cli/core/command.h"

#include <stdio.h>
#include <string.h>

#define OPTION_BYTES_MAX 32

/* --- forms ------------------------------------------------------------------------------------ */

const struct cli_form *cli_form_at(const struct cli_command *command, size_t i)
{
    for (size_t k = 0; k < CLI_FORM_LISTS_MAX && command->forms[k] != NULL; k++) {
        for (const struct cli_form *form = command->forms[k]; form->words != NULL; form++) {
            if (i-- == 0) {
                return form;
            }
        }
    }
    return NULL;
}

struct slice cli_form_next_word(const char **at)
{
    const struct slice word = slice_make(*at, strcspn(*at, " "));
    *at += word.len + strspn(*at + word.len, " ");
    return word;
}

bool cli_form_is_literal(struct slice word)
{
    return word.len > 0 && ((word.data[0] >= 'a' && word.data[0] <= 'z') || word.data[0] == '-');
}

/* Sets *literals to the number of words that are the form's subcommands. */
static bool fits(const struct cli *cli, const struct cli_form *form, size_t *literals)
{
    const char *at = form->words;
    size_t n = 0;
    *literals = 0;
    (void)cli_form_next_word(&at);
    for (struct slice word; (word = cli_form_next_word(&at)).len > 0;) {
        if (word.data[0] == '-') {
            char option[OPTION_BYTES_MAX];
            (void)slice_put(option, sizeof(option), 0, slice_make(word.data + 2, word.len - 2));
            if (!config_is_set(cli->options, option)) {
                return false;
            }
            (void)cli_form_next_word(&at);
            continue;
        }
        if (n == cli->words_len) {
            return word.data[0] == '[';
        }
        if (cli_form_is_literal(word) && !slice_is(word, cli->words[n])) {
            return false;
        }
        *literals += cli_form_is_literal(word) && *literals == n;
        n = memchr(word.data, '.', word.len) != NULL ? cli->words_len : n + 1;
    }
    return n == cli->words_len;
}

const struct cli_form *cli_form_find(const struct cli *cli)
{
    const struct cli_form *form = cli_form_at(cli->command, 0);
    size_t literals;
    for (size_t i = 1; form != NULL && !fits(cli, form, &literals); i++) {
        form = cli_form_at(cli->command, i);
    }
    return form;
}

int cli_dispatch(struct cli *cli)
{
    const char *usage = cli->command->usage;
    size_t literals;
    for (size_t i = 0; (cli->form = cli_form_at(cli->command, i)) != NULL; i++) {
        if (fits(cli, cli->form, &literals)) {
            cli->subject = literals < cli->words_len ? cli->words[literals] : NULL;
            return cli->form->run != NULL ? cli->form->run(cli) : cli_perform(cli, cli->form);
        }
        usage = literals > 0 && cli->form->usage != NULL ? cli->form->usage : usage;
    }
    return cli_usage(usage != NULL ? usage : cli->command->name);
}

int cli_run(struct cli *cli)
{
    cli->subject = cli->words_len > 0 ? cli->words[0] : NULL;
    return cli->command->run != NULL ? cli->command->run(cli) : cli_dispatch(cli);
}

/* --- operations ------------------------------------------------------------------------------- */

static struct json_kv member_of(const struct cli *cli, const struct cli_member *m)
{
    if (m->json != NULL) {
        return KV_RAW(m->key, slice_from_str(m->json));
    }
    if (m->option != NULL && m->put == NULL) {
        return (m->sends_default ? cli_option_or_default : cli_option)(cli, m->key, m->option);
    }
    if (m->option == NULL && m->word == 0) {
        return KV_BY(m->key, m->put, cli);
    }
    const char *text = m->option != NULL           ? config_string(cli->options, m->option)
                       : m->word <= cli->words_len ? cli->words[m->word - 1]
                                                   : NULL;
    return KV_IF(text != NULL, m->put != NULL ? KV_BY(m->key, m->put, text) : KV(m->key, text));
}

struct form_body {
    const struct cli *cli;
    const struct cli_member *members;
};

static void put_body(struct json_writer *w, const void *arg)
{
    const struct form_body *body = arg;
    for (const struct cli_member *m = body->members; m->key != NULL; m++) {
        JSON_ADD(w, member_of(body->cli, m));
    }
}

static int print_result(const struct cli *cli, const struct cli_form *form,
                        struct json_value result)
{
    if (cli_wants_json(cli) && !form->ignores_json) {
        return cli_print_json(result);
    }
    if (form->done != NULL) {
        const char *mark = strstr(form->done, "%s");
        printf("%.*s%s%s\n", (int)(mark - form->done), form->done, cli->subject, mark + 2);
    }
    if (form->listing != NULL) {
        return table_print_listing(form->listing, result);
    }
    return form->print != NULL ? form->print(result) : CLI_OK;
}

static int send_form(const struct cli *cli, const struct cli_form *form, struct cli_reply *reply)
{
    const struct form_body body = { cli, form->body };
    return cli_call(cli, form->route,
                    form->body != NULL ? JSON_KVS(KV_BY(NULL, put_body, &body)) : NULL, reply);
}

int cli_send(const struct cli *cli, struct cli_reply *reply)
{
    return send_form(cli, cli->form, reply);
}

int cli_perform(struct cli *cli, const struct cli_form *form)
{
    SCOPED(cli_reply_release) struct cli_reply reply = { 0 };
    CLI_TRY(send_form(cli, form, &reply));
    CLI_TRY(print_result(cli, form, reply.result));
    return form->then != NULL ? form->then(cli) : CLI_OK;
}
