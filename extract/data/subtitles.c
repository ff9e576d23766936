/* Subtitles (.srt, .vtt, .ass): what is said, as paragraphs of some sentences with the time at
 * which each begins. Subtitles made by machines roll: a line comes again with the next one, and is
 * taken once.
 */
#include "base/buf.h"
#include "base/scan.h"
#include "extract/kind.h"

#include <ctype.h>

#define PARAGRAPH_BYTES 300
#define PARAGRAPH_BYTES_MAX (1u << 20)
#define TIME_BYTES 8 /* "01:02:03" */

struct subtitles {
    struct markup *out;
    struct buf text;      /* of the paragraph under way */
    struct slice last;    /* the line before, as it stands in the file */
    struct slice speaker; /* of that line */
};

/* The time at which "00:01:02,500 --> 00:01:05,000" begins, without fractions; else empty. Hours
 * may be missing. */
static struct slice begin_time(struct slice line)
{
    line = line_trim(line);
    size_t len = 0;
    while (len < line.len && (isdigit((unsigned char)line.data[len]) || line.data[len] == ':')) {
        len++;
    }
    bool is_time = len >= 4 && memmem(line.data, line.len, "-->", 3) != NULL;
    return slice_make(line.data, is_time ? len : 0);
}

/* Tags go, but <v Anna> says who speaks. */
static void append_line(struct subtitles *s, struct slice line)
{
    buf_append_str(&s->text, " ");
    for (size_t at = 0; at < line.len; at++) {
        const char *end = line.data[at] == '<' || line.data[at] == '{'
                              ? memchr(line.data + at, line.data[at] == '<' ? '>' : '}',
                                       line.len - at)
                              : NULL;
        if (end == NULL) {
            const bool is_break = line.data[at] == '\\' && at + 1 < line.len &&
                                  line.data[at + 1] == 'N';
            buf_append(&s->text, is_break ? " " : line.data + at, 1);
            at += is_break;
            continue;
        }
        struct slice tag = slice_make(line.data + at + 1, (size_t)(end - line.data) - at - 1);
        if (line_begins(tag, "v ") || line_begins(tag, "v.")) {
            const char *blank = memchr(tag.data, ' ', tag.len);
            buf_append_slice(&s->text,
                             line_from(tag, blank == NULL ? 0 : (size_t)(blank - tag.data) + 1));
            buf_append_str(&s->text, ": ");
        }
        at = (size_t)(end - line.data);
    }
}

static void end_paragraph(struct subtitles *s)
{
    if (s->text.len > TIME_BYTES) {
        markup_paragraph(s->out, buf_slice(&s->text));
    }
    s->text.len = 0;
}

static void begin_cue(struct subtitles *s, const struct text_lines *lines, struct slice time)
{
    char last = s->text.len > 0 ? s->text.data[s->text.len - 1] : '.';
    if (s->text.len >= PARAGRAPH_BYTES && strchr(".?!", last) != NULL) {
        end_paragraph(s);
    }
    if (s->text.len == 0) {
        markup_line(s->out, lines->number);
        buf_append_char(&s->text, '[');
        buf_append_slice(&s->text, time);
        buf_append_char(&s->text, ']');
    }
}

/* ASS has "Dialogue: layer,begin,end,style,speaker,left,right,bottom,effect,text". */
static void put_dialogue(struct subtitles *s, const struct text_lines *lines)
{
    struct slice fields[9];
    struct slice text = lines->line;
    for (size_t i = 0; i < sizeof(fields) / sizeof(fields[0]); i++) {
        const char *comma = memchr(text.data, ',', text.len);
        fields[i] = slice_make(text.data, comma == NULL ? 0 : (size_t)(comma - text.data));
        text = line_from(text, fields[i].len + (comma != NULL));
    }
    const bool is_drawing = memmem(text.data, text.len, "\\p1", 3) != NULL;
    if (is_drawing || (slice_equal(text, s->last) && slice_equal(fields[4], s->speaker))) {
        return;
    }
    begin_cue(s, lines, fields[1]);
    if (fields[4].len > 0) {
        buf_printf(&s->text, " %.*s:", (int)fields[4].len, fields[4].data);
    }
    append_line(s, text);
    s->last = text;
    s->speaker = fields[4];
}

/* Reads the lines of one subtitle, up to an empty one. */
static void put_cue(struct subtitles *s, struct text_lines *lines, struct slice time)
{
    begin_cue(s, lines, time);
    while (!line_is_blank(lines_peek(lines))) {
        (void)lines_next(lines);
        struct slice line = line_trim(lines->line);
        if (!slice_equal(line, s->last)) {
            append_line(s, line);
        }
        s->last = line;
    }
}

enum shoal_err kind__subtitles(struct slice bytes, struct markup *out, struct errbuf *why)
{
    (void)why;
    struct subtitles s = { .out = out, .last = slice_make("", 0) };
    struct text_lines lines = lines_of(bytes);
    buf_init(&s.text, PARAGRAPH_BYTES_MAX);
    markup_title_file(out);
    while (lines_next(&lines)) { /* numbers, notes and styles are passed over */
        struct slice time = begin_time(lines.line);
        if (time.len > 0) {
            put_cue(&s, &lines, time);
        } else if (line_begins(lines.line, "Dialogue:")) {
            put_dialogue(&s, &lines);
        } else if (line_is_one_of(lines.line, "[Fonts] [Graphics]")) {
            markup_warn(out, "its embedded fonts and pictures are left out");
        }
        if (s.text.len > PARAGRAPH_BYTES_MAX / 2) {
            end_paragraph(&s);
        }
    }
    end_paragraph(&s);
    buf_release(&s.text);
    return SHOAL_OK;
}
