#include "client/cli/cite.h"

#include "client/cli/terminal.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define ADDRESS_MAX 16500

struct cited_place {
    char text[40];             /* ", page 3"; empty: not known */
    char address[ADDRESS_MAX]; /* empty: none, or none that may stand in a terminal's command */
    bool is_link;
};

/* Viewers of PDF know "#page=3", terminals and editors "#12" for a line. */
static void find_place(struct json_value passage, struct cited_place *out)
{
    const uint64_t page = (uint64_t)cli_number(passage, "page");
    const uint64_t line = (uint64_t)cli_number(passage, "line");
    const struct slice source = cli_text(passage, "source", "");
    char behind[40] = "";
    bool is_plain = source.len > 0 && source.len < ADDRESS_MAX - sizeof(behind);
    out->text[0] = '\0';
    if (page > 0) {
        (void)snprintf(out->text, sizeof(out->text), ", page %" PRIu64 "%s", page,
                       json_is_true(passage, "ocr") ? " (OCR)" : "");
        (void)snprintf(behind, sizeof(behind), "#page=%" PRIu64, page);
    } else if (line > 0) {
        (void)snprintf(out->text, sizeof(out->text), ", line %" PRIu64, line);
        (void)snprintf(behind, sizeof(behind), "#%" PRIu64, line);
    }
    for (size_t i = 0; i < source.len && is_plain; i++) {
        is_plain = source.data[i] > ' ' && source.data[i] <= '~';
    }
    (void)snprintf(out->address, ADDRESS_MAX, "%.*s%s", is_plain ? (int)source.len : 0, source.data,
                   is_plain ? behind : "");
    out->is_link = is_plain && terminal_has_escapes(stdout);
}

static void begin_link(const struct cited_place *p)
{
    if (p->is_link) {
        printf("%s\033]8;;%s\033\\", terminal_style(stdout, STYLE_LINK), p->address);
    }
}

static void end_link(const struct cited_place *p)
{
    if (p->is_link) {
        printf("\033]8;;\033\\%s", terminal_style(stdout, STYLE_PLAIN));
    }
}

void cite_put(struct json_value passage)
{
    struct cited_place p;
    find_place(passage, &p);
    begin_link(&p);
    cli_put_line(cli_text(passage, "document", ""));
    printf("%s", p.text);
    end_link(&p);
    if (!p.is_link && p.address[0] != '\0') {
        printf("  %s", p.address);
    }
}

void cite_cell(struct json_value passage, struct cli_table *t)
{
    struct cited_place p;
    struct buf text;
    const struct slice document = cli_text(passage, "document", "");
    find_place(passage, &p);
    buf_init(&text, document.len + sizeof(p.text));
    (void)buf_append_slice(&text, document);
    (void)buf_append_str(&text, p.text);
    table_put_link(t, buf_slice(&text), slice_from_str(p.address));
    buf_release(&text);
}

void cite_append_address(struct json_value passage, struct buf *out)
{
    struct cited_place p;
    find_place(passage, &p);
    if (!p.is_link && p.address[0] != '\0') {
        (void)buf_printf(out, "  %s", p.address);
    }
}
