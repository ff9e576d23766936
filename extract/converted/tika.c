/* Tika's recursive metadata: an array with an object for the file, and one for each file within it.
 * Each has metadata, and its text as XHTML.
 *
 * That XHTML is not always well-formed, but "<" and ">" stand only around its tags. It is cut into
 * pages, slides and sheets at those, and each piece is parsed as HTML. */
#include "base/array.h"
#include "base/json/json_members.h"
#include "base/scan.h"
#include "base/scope.h"
#include "extract/about.h"
#include "extract/converted/reply.h"
#include "extract/converted/slide_numbers.h"
#include "extract/office/sheet.h"
#include "text/secret.h"

#include <stdlib.h>

/* Tika 4 has renamed many keys. */
struct tika_key {
    const char *of_3, *of_4;
};

#define KEY(of_3, of_4) ((struct tika_key){ of_3, of_4 })
#define SAME(name) KEY(name, name)
#define CONTENT KEY("X-TIKA:content", "tk:content")
#define EXCEPTION(of_3, of_4) KEY("X-TIKA:EXCEPTION:" of_3, "tk:exception:" of_4)

/* --- metadata --------------------------------------------------------------------------------- */

static bool find(struct json_value file, struct tika_key key, struct json_value *out)
{
    return json_get(file, key.of_3, out) || json_get(file, key.of_4, out);
}

/* A key has a string, or an array of them. The result has commas between those. */
static enum shoal_err join(struct json_value file, struct tika_key key, struct arena *arena,
                           struct slice *out)
{
    SCOPED(buf_release) struct buf all = buf_make(REPLY_SCRATCH_BYTES_MAX);
    struct json_value value;
    struct json_value each;
    *out = SLICE_LIT("");
    if (!find(file, key, &value) || json_string(value, out)) {
        return SHOAL_OK;
    }
    for (struct json_iter it = json_iter(value); json_next(&it, NULL, &each);) {
        struct slice text = SLICE_LIT("");
        (void)json_string(each, &text);
        (void)buf_append_str(&all, all.len > 0 ? ", " : "");
        (void)buf_append_slice(&all, text);
    }
    return buf_keep(&all, arena, out);
}

static struct slice text_of(const struct converter_reply *r, struct json_value file,
                            struct tika_key key)
{
    struct slice text;
    const enum shoal_err rc = join(file, key, r->arena, &text);
    markup_fail(r->out, rc);
    return rc == SHOAL_OK ? text : SLICE_LIT("");
}

static uint64_t number_of(struct json_value file, const char *key)
{
    char digits[16];
    return json_copy_string(file, key, digits, sizeof(digits)) ? strtoull(digits, NULL, 10)
                                                               : json_u64_or(file, key, 0);
}

/* Tika knows kinds of files that Shoal does not. */
static void put_about(const struct converter_reply *r, struct json_value file)
{
    static const struct {
        const char *own, *key;
        void (*put)(struct markup *, struct slice);
    } members[] = { { "author", "dc:creator", about__author },
                    { "date", "dcterms:created", about__date },
                    { "tags", "meta:keyword", about__keywords },
                    { "description", "dc:description", about__description } };
    struct json_value known;
    about__title(r->out, text_of(r, file, SAME("dc:title")));
    for (size_t i = 0; i < sizeof(members) / sizeof(members[0]); i++) {
        if (!json_get(r->own_metadata, members[i].own, &known)) {
            members[i].put(r->out, text_of(r, file, SAME(members[i].key)));
        }
    }
}

/* The headers of a mail are in its metadata alone. */
static void put_mail_headers(const struct converter_reply *r, struct json_value file)
{
    const struct slice from = text_of(r, file, KEY("Message-From", "message:from"));
    if (from.len == 0) {
        return;
    }
    markup_subject(r->out, text_of(r, file, SAME("dc:title")));
    const struct {
        const char *name;
        struct slice value;
    } headers[] = { { "From", from },
                    { "To", text_of(r, file, KEY("Message-To", "message:to")) },
                    { "Cc", text_of(r, file, KEY("Message-Cc", "message:cc")) },
                    { "Date", text_of(r, file, SAME("dcterms:created")) } };
    for (size_t i = 0; i < sizeof(headers) / sizeof(headers[0]); i++) {
        if (headers[i].value.len > 0) {
            markup_labelled(r->out, slice_from_str(headers[i].name), headers[i].value);
        }
    }
}

static bool has_exception(struct json_value file)
{
    const struct tika_key prefix = EXCEPTION("", "");
    struct slice key;
    struct json_value value;
    for (struct json_iter it = json_iter(file); json_next(&it, &key, &value);) {
        if (line_begins(key, prefix.of_3) || line_begins(key, prefix.of_4)) {
            return true;
        }
    }
    return false;
}

/* --- XHTML ------------------------------------------------------------------------------------ */

/* Takes a tag, or the text up to the next one. */
static struct slice take_token(struct slice *rest)
{
    const bool is_tag = line_begins(*rest, "<");
    const char *end = memchr(rest->data, is_tag ? '>' : '<', rest->len);
    const struct slice token = { rest->data,
                                 end == NULL ? rest->len : (size_t)(end - rest->data) + is_tag };
    *rest = slice_make(rest->data + token.len, rest->len - token.len);
    return token;
}

static bool is_empty_tag(struct slice token)
{
    return line_begins(token, "<") && token.len > 2 && token.data[token.len - 2] == '/';
}

static struct slice name_of(struct slice tag)
{
    struct slice rest = line_strip(tag, "</>");
    return line_take(&rest, ' ');
}

static bool opens_div(struct slice token, const char *class)
{
    static const char begin[] = "<div class=\"";
    struct slice rest = line_begins(token, begin) ? line_from(token, strlen(begin)) : SLICE_LIT("");
    return slice_is(line_take(&rest, '"'), class);
}

/* Takes the rest of the <div> whose first tag was just taken, and returns the whole of it. */
static struct slice take_div(struct slice tag, struct slice *rest)
{
    for (size_t depth = !is_empty_tag(tag); depth > 0 && rest->len > 0;) {
        const struct slice token = take_token(rest);
        depth += line_begins(token, "<div") && !is_empty_tag(token);
        depth -= line_begins(token, "</div>");
    }
    return lines_between(tag, slice_make(rest->data, 0));
}

static bool has_text(struct slice xhtml)
{
    while (xhtml.len > 0) {
        const struct slice token = take_token(&xhtml);
        if (token.data[0] != '<' && line_strip(token, " \t\r\n").len > 0) {
            return true;
        }
    }
    return false;
}

/* Tika writes no entities in a text but these. */
static void unescape(struct slice text, struct buf *out)
{
    for (; text.len > 0; text = line_from(text, 1)) {
        const char *c = line_begins(text, "&lt;")   ? "<"
                        : line_begins(text, "&gt;") ? ">"
                                                    : text.data;
        (void)buf_append_char(out, *c);
        if (text.data[0] == '&') {
            text = line_from(text, *c != '&' ? strlen("lt;") : strlen("amp;"));
        }
    }
}

/* Makes a plain text of it, which is looked at and not stored. */
static enum shoal_err strip_tags(struct slice xhtml, struct arena *arena, struct slice *out)
{
    SCOPED(buf_release) struct buf text = buf_make(REPLY_SCRATCH_BYTES_MAX);
    while (xhtml.len > 0) {
        const struct slice token = take_token(&xhtml);
        unescape(token.data[0] != '<' ? token
                 : text.len > 0       ? SLICE_LIT(" ")
                                      : SLICE_LIT(""),
                 &text);
    }
    return buf_keep(&text, arena, out);
}

/* Returns the body of a file as HTML, which does not take <b/> for closed. Comments are left out,
 * as by Shoal's own readers. So are the names of the files within it, which follow by themselves.
 */
static enum shoal_err html_of(const struct converter_reply *r, struct json_value file,
                              struct slice *out)
{
    SCOPED(buf_release) struct buf html = buf_make(REPLY_SCRATCH_BYTES_MAX);
    struct slice xhtml = text_of(r, file, CONTENT);
    while (xhtml.len > 0 && !line_begins(xhtml, "<body")) {
        (void)take_token(&xhtml);
    }
    while (xhtml.len > 0) {
        const struct slice token = take_token(&xhtml);
        if (opens_div(token, "comment") || opens_div(token, "package-entry")) {
            (void)take_div(token, &xhtml);
        } else if (slice_is(token, "<p class=\"slide-comment\">")) {
            while (xhtml.len > 0 && !slice_is(take_token(&xhtml), "</p>")) {
            }
        } else if (is_empty_tag(token) && !slice_is(name_of(token), "br")) {
            (void)buf_printf(&html, "%.*s></%.*s>", (int)token.len - 2, token.data,
                             (int)name_of(token).len, name_of(token).data);
        } else {
            (void)buf_append_slice(&html, token);
        }
    }
    return buf_keep(&html, r->arena, out);
}

/* --- slides ----------------------------------------------------------------------------------- */

struct tika_slides {
    struct converted_slide *list;
    size_t len, cap;
};

/* A slide's notes follow its <div>, so it lasts until the next slide. */
static enum shoal_err list_slides(struct slice rest, struct arena *arena, struct tika_slides *out)
{
    struct slice first = take_token(&rest);
    const char *class = opens_div(first, "slide") ? "slide" : "slide-content";
    for (bool is_last = false; !is_last;) {
        const struct slice token = take_token(&rest);
        is_last = token.len == 0;
        if (is_last || opens_div(token, class)) {
            struct converted_slide slide = { .markup = { first.data,
                                                         (size_t)(token.data - first.data) } };
            TRY(strip_tags(slide.markup, arena, &slide.text));
            TRY(has_text(slide.markup) ? ARRAY_PUSH(arena, out->list, out->len, &out->cap, slide)
                                       : SHOAL_OK);
            first = token;
        }
    }
    return SHOAL_OK;
}

/* Those without a number come last, in Tika's order. */
static int compare_slides(const void *a, const void *b)
{
    const struct converted_slide *p = a;
    const struct converted_slide *q = b;
    if (p->number != q->number) {
        return p->number - 1 > q->number - 1 ? 1 : -1;
    }
    return (p->markup.data > q->markup.data) - (p->markup.data < q->markup.data);
}

/* Tika does not mark a slide's title, so that is the own reader's, and is not said twice. */
static void put_slide(struct markup *out, const struct converted_slide *slide)
{
    SCOPED(buf_release) struct buf title = buf_make(REPLY_SCRATCH_BYTES_MAX);
    SCOPED(buf_release) struct buf rest = buf_make(REPLY_SCRATCH_BYTES_MAX);
    const struct slice all = slide->markup;
    markup_page(out, slide->number);
    markup_heading(out, 1, slide->title.len > 0 ? slide->title : SLICE_LIT("Slide"));
    (void)buf_append_str(&title, "<p>");
    reply__escape(slide->title, &title);
    markup_fail(out, buf_append_str(&title, "</p>"));
    const char *said = title.len == 0 ? NULL : memmem(all.data, all.len, title.data, title.len);
    const size_t before = said == NULL ? all.len : (size_t)(said - all.data);
    (void)buf_append(&rest, all.data, before);
    markup_fail(out, buf_append_slice(&rest, line_from(all, before + title.len)));
    markup_html(out, buf_slice(&rest));
}

/* Tika says only how many slides are hidden. They are those that the own reader has not read. */
static enum shoal_err put_slides(const struct converter_reply *r, struct json_value file,
                                 const struct document *own, struct slice xhtml)
{
    struct tika_slides slides = { .len = 0 };
    TRY(list_slides(xhtml, r->arena, &slides));
    if (slides.list == NULL) {
        return SHOAL_OK;
    }
    TRY(slide_numbers__find(slides.list, slides.len, own, r->arena));
    qsort(slides.list, slides.len, sizeof(*slides.list), compare_slides);
    size_t numbered = 0;
    while (numbered < slides.len && slides.list[numbered].number > 0) {
        numbered++;
    }
    const uint64_t hidden = number_of(file, "msoffice:ppt:num-hidden-slides");
    if (numbered < slides.len && slides.len - numbered <= hidden) {
        markup_warn(r->out, "hidden slides are left out: unhide them to have them read");
        slides.len = numbered;
    } else if (numbered < slides.len) {
        markup_warn(r->out, "the numbers of some slides are not known%s",
                    hidden > 0 ? ", and hidden slides are among these" : "");
    }
    for (size_t i = 0; i < slides.len; i++) {
        put_slide(r->out, &slides.list[i]);
    }
    return SHOAL_OK;
}

/* --- a file ----------------------------------------------------------------------------------- */

static bool is_named(struct slice sheet, struct json_value name, struct buf *scratch)
{
    struct slice text = SLICE_LIT("");
    (void)json_string(name, &text);
    (void)take_token(&sheet);
    scratch->len = 0;
    (void)buf_append_str(scratch, "<h1>");
    reply__escape(text, scratch);
    (void)buf_append_str(scratch, "</h1>");
    return sheet.len >= scratch->len &&
           slice_equal(slice_make(sheet.data, scratch->len), buf_slice(scratch));
}

static bool is_hidden_sheet(struct markup *out, struct json_value file, struct slice sheet)
{
    static const char *const keys[] = { "msoffice:excel:hidden-sheet-names",
                                        "msoffice:excel:very-hidden-sheet-names" };
    SCOPED(buf_release) struct buf scratch = buf_make(REPLY_SCRATCH_BYTES_MAX);
    bool is_hidden = false;
    for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++) {
        struct json_value names;
        struct json_value name;
        if (json_get(file, keys[i], &names)) {
            is_hidden |= is_named(sheet, names, &scratch);
            for (struct json_iter it = json_iter(names); json_next(&it, NULL, &name);) {
                is_hidden |= is_named(sheet, name, &scratch);
            }
        }
    }
    markup_fail(out, scratch.failed);
    return is_hidden;
}

static enum shoal_err put_content(const struct converter_reply *r, struct json_value file,
                                  const struct document *own, struct slice rest)
{
    const char *unwritten = rest.data;
    uint32_t pages = 0;
    put_mail_headers(r, file);
    while (rest.len > 0 && markup_is_wanted(r->out)) {
        const struct slice token = take_token(&rest);
        const bool is_slide = opens_div(token, "slide") || opens_div(token, "slide-content");
        const bool is_page = opens_div(token, "page");
        if (!is_slide && !is_page && !opens_div(token, "sheet")) {
            continue;
        }
        markup_html(r->out, slice_make(unwritten, (size_t)(token.data - unwritten)));
        if (is_slide) {
            return put_slides(r, file, own, slice_make(token.data, token.len + rest.len));
        }
        const struct slice div = take_div(token, &rest);
        unwritten = rest.data;
        if (is_hidden_sheet(r->out, file, div)) {
            sheet__warn_hidden(r->out);
            continue;
        }
        if (!is_page) {
            markup_untitled(r->out);
        }
        markup_page(r->out, is_page ? ++pages : 0);
        markup_html(r->out, div);
        markup_page(r->out, 0); /* Bookmarks and forms follow the last page. */
    }
    markup_html(r->out, slice_make(unwritten, (size_t)(rest.data - unwritten)));
    return SHOAL_OK;
}

static enum shoal_err put_inner(const struct converter_reply *r, struct json_value file)
{
    static const struct document none;
    const struct slice role = text_of(r, file,
                                      KEY("embeddedResourceType", "tk:embedded-resource-type"));
    const struct slice name = text_of(r, file, KEY("resourceName", "tk:resource-name"));
    if (slice_is(role, "THUMBNAIL")) {
        return SHOAL_OK;
    }
    if (has_exception(file)) {
        markup_warn(r->out, "its converter has not read all of the attachment \"%.*s\"",
                    (int)name.len, name.data);
    }
    struct slice body;
    TRY(html_of(r, file, &body));
    const struct slice path = text_of(
        r, file, KEY("X-TIKA:embedded_resource_path", "tk:embedded-resource-path"));
    struct slice text;
    if (!has_text(body)) {
        return SHOAL_OK;
    }
    TRY(strip_tags(body, r->arena, &text));
    if (secret_is_on_path(name) || secret_is_on_path(path) || secret_in_bytes(text) != NULL) {
        markup_warn(r->out, "%.*s is not read: it holds secrets", (int)name.len, name.data);
        return SHOAL_OK;
    }
    const char *heading = arena_strndup(r->arena, name.data, name.len);
    TRY_ALLOC(heading);
    markup_page(r->out, 0);
    TRY(markup_inner_begin(r->out, heading) ? SHOAL_OK : SHOAL_ETOOBIG);
    markup_fail(r->out, put_content(r, file, &none, body));
    markup_inner_end(r->out);
    return SHOAL_OK;
}

enum shoal_err tika__read(const struct converter_reply *reply, struct errbuf *why)
{
    struct json_iter it = json_iter(reply->root);
    struct json_value file;
    struct json_value found;
    if (json_kind(reply->root) != JSON_ARRAY || !json_next(&it, NULL, &file)) {
        return err_set(why, SHOAL_EPROTO, "its reply is not that of Tika");
    }
    if (find(file, EXCEPTION("container_exception", "container-exception"), &found)) {
        return err_set(why, SHOAL_EPARSE, "it could not read the file");
    }
    if (find(file, EXCEPTION("write_limit_reached", "write-limit-reached"), &found)) {
        return err_set(why, SHOAL_EPARSE, "it has read only a part of the file");
    }
    if (has_exception(file)) {
        markup_warn(reply->out, "its converter has met errors, and may have left something out");
    }
    put_about(reply, file);
    struct slice body;
    TRY(html_of(reply, file, &body));
    TRY(put_content(reply, file, &reply->own, body));
    while (json_next(&it, NULL, &file) && markup_is_wanted(reply->out)) {
        TRY(put_inner(reply, file));
    }
    return SHOAL_OK;
}
