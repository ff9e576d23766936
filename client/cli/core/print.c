/* What the commands print: texts, JSON, notes and errors. */
#include "client/cli/core/cli.h"
#include "client/cli/core/progress.h"
#include "client/cli/core/terminal.h"
#include "client/handle.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#define JSON_BYTES_MAX (1U << 30)

/* Bytes of the character that begins here; a byte that begins none counts as one. */
static size_t char_len(struct slice s)
{
    const unsigned char c = (unsigned char)s.data[0];
    const size_t most = c >= 0xf0 ? 4 : c >= 0xe0 ? 3 : c >= 0xc0 ? 2 : 1;
    size_t len = 1;
    while (len < most && len < s.len && ((unsigned char)s.data[len] & 0xc0) == 0x80) {
        len++;
    }
    return len;
}

struct slice cli_take_char(struct slice *text)
{
    const struct slice c = slice_make(text->data, char_len(*text));
    *text = slice_make(text->data + c.len, text->len - c.len);
    return c;
}

/* Those of ASCII, and U+0080 to U+009F, also where they stand as single bytes. */
static bool is_control(struct slice c)
{
    const unsigned char first = (unsigned char)c.data[0];
    return (c.len == 1 && (first < 0x20 || (first >= 0x7f && first < 0xa0))) ||
           (c.len == 2 && first == 0xc2 && (unsigned char)c.data[1] < 0xa0);
}

static void put_char_to(FILE *to, struct slice c)
{
    if (is_control(c)) {
        fputc(' ', to);
    } else {
        fwrite(c.data, 1, c.len, to);
    }
}

void cli_put(struct slice text)
{
    while (text.len > 0) {
        const struct slice c = cli_take_char(&text);
        if (c.data[0] == '\n') {
            putchar('\n');
        } else {
            put_char_to(stdout, c);
        }
    }
}

void cli_put_error(struct slice text)
{
    while (text.len > 0) {
        put_char_to(stderr, cli_take_char(&text));
    }
}

/* The next word of a text, without the blanks and control characters around it. */
static struct slice take_word(struct slice *text)
{
    struct slice word = { NULL, 0 };
    while (text->len > 0) {
        const struct slice c = cli_take_char(text);
        const bool is_blank = c.data[0] == ' ' || is_control(c);
        if (is_blank && word.len > 0) {
            break;
        }
        if (!is_blank) {
            word = slice_make(word.len == 0 ? c.data : word.data, word.len + c.len);
        }
    }
    return word;
}

void cli_put_line(struct slice text)
{
    const char *before = "";
    for (struct slice word = take_word(&text); word.len > 0; word = take_word(&text)) {
        printf("%s", before);
        fwrite(word.data, 1, word.len, stdout);
        before = " ";
    }
}

enum shoal_err cli_append_line(struct buf *out, struct slice text)
{
    const char *before = "";
    for (struct slice word = take_word(&text); word.len > 0; word = take_word(&text)) {
        (void)buf_append_str(out, before);
        (void)buf_append_slice(out, word);
        before = " ";
    }
    return out->failed;
}

int cli_print_json(struct json_value v)
{
    SCOPED(buf_release) struct buf text = buf_make(JSON_BYTES_MAX);
    CLI_TRY(cli_report(json_print(v, &text), NULL));
    /* JSON escapes only the first 32 control characters, and a terminal obeys the others too. */
    struct slice rest = buf_slice(&text);
    for (const bool is_terminal = terminal_is(stdout); is_terminal && rest.len > 0;) {
        const struct slice c = cli_take_char(&rest);
        if (is_control(c)) {
            printf("\\u%04x", (unsigned char)c.data[c.len - 1]);
        } else {
            fwrite(c.data, 1, c.len, stdout);
        }
    }
    printf("%.*s\n", (int)rest.len, rest.data);
    return CLI_OK;
}

int cli_print_object(const struct json_kv *members)
{
    SCOPED(buf_release) struct buf text = buf_make(JSON_BYTES_MAX);
    CLI_TRY(cli_report(json_build(&text, members), NULL));
    printf("%.*s\n", (int)text.len, text.data);
    return CLI_OK;
}

/* On a terminal a line of progress may stand there, which has not ended. */
static void tell(enum terminal_style style, const char *text)
{
    flockfile(stderr);
    progress_erase();
    fprintf(stderr, "%sshoal:%s ", terminal_style(stderr, style),
            terminal_style(stderr, STYLE_PLAIN));
    cli_put_error(slice_from_str(text));
    fputc('\n', stderr);
    funlockfile(stderr);
}

void cli_note(const char *text)
{
    tell(STYLE_DIM, text);
}

void cli_notef(const char *format, ...)
{
    char text[4 * CLI_PATH_MAX];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    cli_note(text);
}

int cli_fail(const char *why)
{
    tell(STYLE_ERROR, why);
    return CLI_FAILED;
}

int cli_report(enum shoal_err rc, const struct errbuf *why)
{
    return rc == SHOAL_OK ? CLI_OK : cli_fail(err_why(why, rc));
}

void cli_warn(const char *text)
{
    tell(STYLE_WARNING, text);
}

int cli_lack(const char *feature)
{
    cli_notef(CORE_LACKS, feature);
    return CLI_FAILED;
}

int cli_usage(const char *usage)
{
    fprintf(stderr, "usage: shoal %s\n(`shoal help %.*s` tells more)\n", usage,
            (int)strcspn(usage, " "), usage);
    return CLI_USAGE;
}

bool cli_read_line(struct buf *line)
{
    int c = getchar();
    const bool is_there = c != EOF;
    buf_reset(line);
    for (; c != EOF && c != '\n'; c = getchar()) {
        (void)buf_append_char(line, (char)c);
    }
    if (line->len > 0 && line->data[line->len - 1] == '\r') {
        line->len--;
    }
    return is_there;
}
