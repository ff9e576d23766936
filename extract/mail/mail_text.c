#include "extract/mail/mail_text.h"

#include "base/hash.h"
#include "base/scan.h"
#include "extract/encoding.h"
#include "extract/prose.h"
#include "text/encoded.h"

static size_t quote_len(struct slice line)
{
    size_t len = 0;
    while (len < line.len && (line.data[len] == '>' || (len > 0 && line.data[len] == ' '))) {
        len++;
    }
    return len;
}

/* The signature ends with the mail, or where a quotation begins below it. */
static struct slice signature_at(struct slice text)
{
    for (struct text_lines l = lines_of(text); lines_next(&l);) {
        if (quote_len(l.line) > 0 || line_begins(l.line, "-----") || line_begins(l.line, "_____") ||
            slice_is(l.line, "-- ")) {
            return slice_make(text.data, (size_t)(l.line.data - text.data));
        }
    }
    return text;
}

static bool is_repeated(struct slice signature, struct buf *signatures)
{
    signature = line_trim(signature);
    const uint64_t hash = hash64_seeded(signature.data, signature.len, 0);
    for (size_t at = 0; at < signatures->len; at += sizeof(hash)) {
        if (memcmp(signatures->data + at, &hash, sizeof(hash)) == 0) {
            return true;
        }
    }
    buf_append(signatures, &hash, sizeof(hash)); /* one that does not fit is written each time */
    return false;
}

/* Puts the lines that are quoted, or those that are not, up to the next change. */
static void put_passage(struct markup *out, struct buf *passage, bool is_quoted)
{
    struct buf room;
    buf_init(&room, passage->len);
    prose__put(out, encoded_omit(buf_slice(passage), &room), is_quoted ? "> " : "");
    markup_fail(out, room.failed);
    buf_release(&room);
    passage->len = 0;
}

static bool strikes(struct slice tag)
{
    return line_begins(tag, "<s>") || line_begins(tag, "<s ") || line_begins(tag, "<strike") ||
           line_begins(tag, "<del>") || line_begins(tag, "<del ");
}

bool mail_text__needs_html(struct slice html)
{
    if (slice_contains(html, "line-through")) {
        return true;
    }
    size_t rows = 0;
    size_t cells = 0;
    for (; html.len > 0 && rows < 2; html = line_from(html, 1)) {
        if (html.data[0] != '<') {
            continue;
        }
        if (strikes(html)) {
            return true;
        }
        if (line_begins(html, "<table") || line_begins(html, "</table")) {
            rows = 0;
        } else if (line_begins(html, "<tr")) {
            cells = 0;
        } else if (line_begins(html, "<td") || line_begins(html, "<th")) {
            rows += ++cells == 2;
        }
    }
    return rows == 2;
}

void mail_text__write(struct markup *out, struct slice text, enum mail_wrapping wrapping,
                      struct buf *signatures)
{
    struct text_lines lines = lines_of(text);
    struct buf passage;
    bool was_quoted = false;
    buf_init(&passage, ENCODING_TEXT_BYTES_MAX);
    while (lines_next(&lines)) {
        /* ">From " is written so that no mail of a mailbox begins here. */
        const struct slice line = line_from(lines.line, line_begins(lines.line, ">From "));
        const size_t quote = quote_len(line);
        const bool begins_signature = slice_is(line, "-- ");
        if ((quote > 0) != was_quoted || begins_signature) {
            put_passage(out, &passage, was_quoted);
            was_quoted = quote > 0;
        }
        if (begins_signature) {
            const struct slice signature = signature_at(lines.rest);
            if (signatures != NULL && is_repeated(signature, signatures)) {
                lines.rest = line_from(lines.rest, signature.len);
            }
            continue;
        }
        struct slice words = line_from(line, quote);
        const bool goes_on = wrapping != MAIL_FIXED && words.len > 0 &&
                             words.data[words.len - 1] == ' ' &&
                             (quote_len(lines_peek(&lines)) > 0) == was_quoted;
        words.len -= goes_on && wrapping == MAIL_FLOWED_DELSP;
        buf_append_slice(&passage, words);
        buf_append_str(&passage, goes_on ? "" : "\n");
    }
    put_passage(out, &passage, was_quoted);
    buf_release(&passage);
}
