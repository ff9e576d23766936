/* shoal chat: questions one after the other, each with the conversation before it. On a terminal
 * libedit edits the lines and keeps their history; otherwise each line of the input is a question.
 */
#include "base/mem.h"
#include "base/scan.h"
#include "client/cli/answers/ask.h"
#include "client/cli/core/command.h"
#include "client/cli/core/hints.h"
#include "client/cli/core/terminal.h"
#include "client/cli/display/download_line.h"
#include "client/cli/folders/refresh.h"

#include <histedit.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>

#define LINE_BYTES_MAX (64U << 10)
#define HISTORY_LINES_MAX 1000
/* So many earlier questions are sent with their answers. */
#define TURNS_MAX 8

struct chat_turn {
    char *question;
    char *answer;
};

struct chat_session {
    struct cli *cli;
    struct chat_turn turns[TURNS_MAX]; /* the oldest first */
    size_t turns_len;
    EditLine *editor; /* NULL: the input is no terminal */
    History *history;
    char history_path[DISK_PATH_MAX]; /* empty: the history is not kept */
};

/* --- Ctrl-C ----------------------------------------------------------------------------------- */

static volatile sig_atomic_t interrupted;

static void on_interrupt(int number)
{
    (void)number;
    interrupted = 1;
}

static bool is_interrupted(void *arg)
{
    (void)arg;
    return interrupted != 0;
}

/* The next Ctrl-C ends only what is under way. If that does not notice, a second ends the program.
 */
static void catch_interrupt(void)
{
    const struct sigaction action = { .sa_handler = on_interrupt, .sa_flags = (int)SA_RESETHAND };
    interrupted = 0;
    (void)sigaction(SIGINT, &action, NULL);
}

/* --- lines ------------------------------------------------------------------------------------ */

static char *prompt(EditLine *editor)
{
    static char text[] = "> ";
    (void)editor;
    return text;
}

/* At the prompt Ctrl-C is a key, because a signal is missed if it comes just before the read. */
static unsigned char drop_line(EditLine *editor, int key)
{
    (void)editor;
    (void)key;
    interrupted = 1;
    return CC_EOF;
}

/* A folder's history lies with its index, and goes with it. */
static void find_history(struct chat_session *s)
{
    const struct disk *disk = disk_real();
    char dir[DISK_PATH_MAX];
    struct errbuf why = { 0 };
    enum shoal_err rc = SHOAL_OK;
    if (s->cli->folder != NULL) {
        (void)snprintf(dir, sizeof(dir), "%s", s->cli->session->dir);
    } else {
        rc = disk_data_path("chat", dir, &why);
        rc = rc == SHOAL_OK ? disk->make_dir(disk->arg, dir, &why) : rc;
    }
    rc = rc == SHOAL_OK ? disk_join(s->history_path, DISK_PATH_MAX, dir, "history") : rc;
    if (rc != SHOAL_OK) {
        s->history_path[0] = '\0';
        cli_note(err_why(&why, err_prefix(&why, rc, "the history is not kept")));
    }
}

static bool open_editor(struct chat_session *s)
{
    HistEvent event;
    s->editor = el_init("shoal", stdin, stdout, stderr);
    s->history = history_init();
    if (s->editor == NULL || s->history == NULL) {
        return false;
    }
    find_history(s);
    (void)history(s->history, &event, H_SETSIZE, HISTORY_LINES_MAX);
    (void)history(s->history, &event, H_SETUNIQUE, 1);
    (void)history(s->history, &event, H_LOAD, s->history_path); /* There may be none yet. */
    (void)el_set(s->editor, EL_EDITOR, "emacs");
    (void)el_set(s->editor, EL_PROMPT, prompt);
    (void)el_set(s->editor, EL_SIGNAL, 1);
    (void)el_set(s->editor, EL_HIST, history, s->history);
    (void)el_set(s->editor, EL_ADDFN, "drop-line", "Drop the line", drop_line);
    (void)el_set(s->editor, EL_SETTY, "-d", "-intr", NULL);
    (void)el_set(s->editor, EL_BIND, "^C", "drop-line", NULL);
    (void)el_set(s->editor, EL_BIND, "^R", "em-inc-search-prev", NULL);
    (void)el_set(s->editor, EL_BIND, "^W", "ed-delete-prev-word", NULL);
    (void)el_set(s->editor, EL_BIND, "\\e[3~", "ed-delete-next-char", NULL);
    (void)el_source(s->editor, NULL);
    return true;
}

/* The file is read again, since another chat may have added to it. */
static void remember(struct chat_session *s, const char *line)
{
    HistEvent event;
    const bool is_kept = s->history_path[0] != '\0';
    if (is_kept) {
        (void)history(s->history, &event, H_CLEAR);
        (void)history(s->history, &event, H_LOAD, s->history_path);
    }
    (void)history(s->history, &event, H_ENTER, line);
    if (is_kept && history(s->history, &event, H_SAVE, s->history_path) < 0) {
        s->history_path[0] = '\0';
        cli_note("the history cannot be written, and is not kept");
    }
}

/* Returns false at the end of the input. Ctrl-C gives an empty line. */
static bool edit_line(struct chat_session *s, struct buf *line)
{
    int len = 0;
    catch_interrupt();
    const char *text = el_gets(s->editor, &len);
    const bool was_interrupted = text == NULL && is_interrupted(NULL);
    catch_interrupt();
    buf_reset(line);
    if (text == NULL) {
        putchar('\n');
        el_reset(s->editor);
        return was_interrupted;
    }
    (void)buf_append(line, text, strcspn(text, "\n"));
    return true;
}

/* --- the conversation ------------------------------------------------------------------------- */

static void forget(struct chat_session *s, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        mem_free(s->turns[i].question);
        mem_free(s->turns[i].answer);
    }
    s->turns_len -= len;
    memmove(s->turns, s->turns + len, s->turns_len * sizeof(s->turns[0]));
}

#define MESSAGE(role, content) KV_OBJECT(NULL, KV("role", role), KV("content", content))

static void put_turns(struct json_writer *w, const void *arg)
{
    const struct chat_session *s = arg;
    for (size_t i = 0; i < s->turns_len; i++) {
        JSON_ADD(w, MESSAGE("user", s->turns[i].question),
                 MESSAGE("assistant", s->turns[i].answer));
    }
}

/* Takes the question over. */
static int take_turn(struct chat_session *s, char *question)
{
    struct ask_outcome outcome = { .is_canceled = is_interrupted };
    const struct json_kv messages = KV_ARRAY("messages", KV_BY(NULL, put_turns, s),
                                             MESSAGE("user", question));
    const struct folder_wait wait = { .is_canceled = is_interrupted, .wants_vectors = true };
    download_line_cancel_by(is_interrupted);
    int code = cli_refresh(s->cli, &wait);
    code = code == CLI_OK ? ask_print(s->cli, messages, &outcome) : code;
    if (outcome.answer == NULL) {
        mem_free(question);
        return code;
    }
    forget(s, s->turns_len == TURNS_MAX ? 1 : 0);
    s->turns[s->turns_len++] = (struct chat_turn){ question, outcome.answer };
    return code;
}

static void print_help(void)
{
    printf("%sAsk a question. /new begins another conversation; /exit or Ctrl-D ends.%s\n",
           terminal_style(stdout, STYLE_DIM), terminal_style(stdout, STYLE_PLAIN));
}

static int take_line(struct chat_session *s, struct slice line)
{
    if (slice_is(line, "/new")) {
        forget(s, s->turns_len);
        return CLI_OK;
    }
    if (slice_is(line, "/help")) {
        print_help();
        return CLI_OK;
    }
    char *question = mem_strndup(line.data, line.len);
    if (question == NULL) {
        return cli_fail(err_text(SHOAL_ENOMEM));
    }
    if (s->editor != NULL) {
        remember(s, question);
    }
    const int code = take_turn(s, question);
    if (!config_bool(s->cli->options, "json")) {
        putchar('\n');
    }
    (void)fflush(stdout);
    return code;
}

/* Somebody at a terminal has seen what failed, and a script learns of it from the exit code. */
static int converse(struct chat_session *s)
{
    SCOPED(buf_release) struct buf line = buf_make(LINE_BYTES_MAX);
    int code = CLI_OK;
    while (s->editor != NULL ? edit_line(s, &line) : cli_read_line(&line)) {
        const struct slice text = line_trim(buf_slice(&line));
        if (slice_is(text, "/exit") || slice_is(text, "/quit")) {
            break;
        }
        if (line.failed != SHOAL_OK) {
            code = cli_fail("the question is too long");
        } else if (text.len > 0 && take_line(s, text) != CLI_OK) {
            code = CLI_FAILED;
        }
    }
    return s->editor != NULL ? CLI_OK : code;
}

static int run_chat(struct cli *cli)
{
    struct chat_session s = { .cli = cli };
    int code = CLI_OK;
    CLI_TRY(cli_refresh(cli, NULL));
    CLI_TRY(cli_check_collection(cli));
    if (terminal_is(stdin) && terminal_is(stdout)) {
        code = open_editor(&s) ? CLI_OK : cli_fail(err_text(SHOAL_ENOMEM));
        print_help();
    }
    code = code == CLI_OK ? converse(&s) : code;
    forget(&s, s.turns_len);
    if (s.editor != NULL) {
        el_end(s.editor);
    }
    if (s.history != NULL) {
        history_end(s.history);
    }
    return code;
}

static const struct cli_form forms[] = {
    { "chat FOLDER", "holds a conversation about a folder, such as ./notes", .run = run_chat },
    { "chat NAME", "holds a conversation about a collection", .run = run_chat },
    { 0 },
};

const struct cli_command cli_chat_command = {
    .name = "chat",
    .forms = { forms },
    .usage = "chat NAME, or shoal chat FOLDER",
    .name_at = 1,
    .takes_folder = true,
};
