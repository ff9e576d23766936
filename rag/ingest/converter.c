#include "rag/ingest/converter.h"

#include "base/disk.h"
#include "base/glob.h"
#include "base/hash.h"
#include "base/log.h"
#include "base/scan.h"
#include "base/scope.h"
#include "extract/reader.h"
#include "text/document.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define TIMEOUT_S 300
#define TIMEOUT_S_MAX 3600

/* --- the option ------------------------------------------------------------------------------- */

static enum shoal_err take_setting(struct converter *v, char *word, struct errbuf *why)
{
    const char *key = strsep(&word, "=");
    if (word != NULL && strcmp(key, "zone") == 0) {
        v->zone = word;
        return zone_check_name(slice_from_str(word), why);
    }
    if (word != NULL && strcmp(key, "key-env") == 0) {
        v->key = getenv(word);
        return v->key != NULL && strpbrk(v->key, "\r\n") == NULL
                   ? SHOAL_OK
                   : err_set(why, SHOAL_EINVAL, "key-env: the variable must hold one line");
    }
    const bool is_timeout = word != NULL && strcmp(key, "timeout") == 0 && strlen(word) < 5 &&
                            line_has_only(slice_from_str(word), "0123456789");
    v->timeout_s = is_timeout ? (uint32_t)strtoul(word, NULL, 10) : 0;
    return v->timeout_s >= 1 && v->timeout_s <= TIMEOUT_S_MAX
               ? SHOAL_OK
               : err_set(why, SHOAL_EINVAL,
                         "give a URL or a program's absolute path; zone=NAME, key-env=VARIABLE and "
                         "timeout=SECONDS (1 to %d) may stand before it",
                         TIMEOUT_S_MAX);
}

static enum shoal_err take_line(struct converter *v, char *line, struct errbuf *why)
{
    char *rest = NULL;
    char *patterns = strtok_r(line, " \t", &rest);
    uint64_t hash = 0;
    *v = (struct converter){ .patterns = patterns, .zone = "", .timeout_s = TIMEOUT_S };
    for (char *comma; patterns != NULL && (comma = strchr(patterns, ',')) != NULL;) {
        *comma = '\n';
    }
    for (char *word;
         v->words_len < CONVERTER_WORDS_MAX && (word = strtok_r(NULL, " \t", &rest)) != NULL;) {
        const struct slice text = slice_from_str(word);
        if (v->words_len > 0 || word[0] == '/' || line_begins(text, "http://") ||
            line_begins(text, "https://")) {
            v->words[v->words_len++] = word;
            hash = hash64_seeded(word, text.len, hash);
        } else {
            TRY(take_setting(v, word, why));
        }
    }
    (void)snprintf(v->mark, sizeof(v->mark), READER_CONVERTER "%016" PRIx64, hash);
    if (v->words_len == 0 || v->words_len == CONVERTER_WORDS_MAX ||
        (v->words[0][0] == '/' ? v->key != NULL : v->words_len > 1)) {
        return err_set(why, SHOAL_EINVAL,
                       "give patterns, and then one URL, or a command of under %d words and no key",
                       CONVERTER_WORDS_MAX);
    }
    return v->words[0][0] != '/' || access(v->words[0], X_OK) == 0
               ? SHOAL_OK
               : err_set(why, SHOAL_EINVAL, "%s is no program", v->words[0]);
}

enum shoal_err converters_init(struct converters *all, const char *option, const char *data,
                               struct errbuf *why)
{
    const struct disk *disk = disk_real();
    char *rest = NULL;
    (void)snprintf(all->dir, sizeof(all->dir), data == NULL ? "/tmp" : "%s/converting", data);
    TRY(data != NULL && access(all->dir, F_OK) == 0 ? disk->remove_tree(disk->arg, all->dir, why)
                                                    : SHOAL_OK);
    if (option == NULL || strcmp(option, "off") == 0) {
        return SHOAL_OK;
    }
    const bool fits = (size_t)snprintf(all->text, sizeof(all->text), "%s", option) <
                      sizeof(all->text);
    for (char *line = strtok_r(all->text, "\n", &rest); line != NULL;
         line = strtok_r(NULL, "\n", &rest)) {
        if (!fits || all->len == CONVERTERS_MAX) {
            return err_set(why, SHOAL_EINVAL, "at most %d converters, in 16 KiB", CONVERTERS_MAX);
        }
        TRY(take_line(&all->list[all->len++], line, why));
    }
    return SHOAL_OK;
}

const struct converter *converters_find(const struct converters *all, struct slice id,
                                        struct slice name)
{
    for (size_t i = 0; all != NULL && i < 2 * all->len; i++) {
        const struct converter *v = &all->list[i < all->len ? i : i - all->len];
        const struct slice path = i < all->len ? id : name;
        if (path.len > 0 && glob_selects(slice_from_str(v->patterns), path)) {
            return v;
        }
    }
    return NULL;
}

/* A command without a zone stays on this gateway, which has passed the checks of the request. */
bool converter_is_allowed(const struct converter *v, const struct collection *c,
                          const struct query_context *ctx)
{
    return (v->words[0][0] == '/' && v->zone[0] == '\0') ||
           (zone_set_allows(ctx->zones, v->zone) &&
            (c == NULL || (!c->local_only && zone_set_allows(&c->zones, v->zone))));
}

/* --- a file ----------------------------------------------------------------------------------- */

struct converted_parts {
    extract_take_fn *take;
    void *arg;
    const char *mark; /* NULL: the converter has failed */
    struct errbuf failure;
    bool has_begun;
};

static enum shoal_err on_part(void *arg, const struct extract_part *part, struct errbuf *why)
{
    struct converted_parts *p = arg;
    struct extract_part own = *part;
    SCOPED(buf_release) struct buf text = buf_make(DOCUMENT_BYTES_MAX);
    if (part->is_last && p->mark != NULL) {
        (void)buf_printf(&text, "%.*s%s", (int)part->reader.len, part->reader.data, p->mark);
        own.reader = buf_slice(&text);
    } else if (part->is_last) {
        (void)buf_printf(&text, CONVERTER_UNUSED "%s\n", p->failure.text);
        (void)buf_append_slice(&text, part->warnings);
        own.warnings = buf_slice(&text);
    }
    TRY(text.failed);
    p->has_begun = true;
    return p->take(p->arg, &own, why);
}

static enum shoal_err convert(const struct converter_job *job, const char *name,
                              struct converted_parts *p, struct errbuf *why)
{
    SCOPED(buf_release) struct buf text = buf_make(DOCUMENT_BYTES_MAX);
    struct extract_source source = { .name = name };
    if (!converter_is_allowed(job->converter, job->collection, job->ctx)) {
        return err_set(why, SHOAL_EDENIED, CONVERTER_FORBIDDEN);
    }
    TRY(converter__call(job, name, &text, &source.type, why));
    if (text.len == 0 || !json_is_utf8(buf_slice(&text))) {
        return err_set(why, SHOAL_EPARSE, "it returned no text in UTF-8");
    }
    TRY(extract_open_bytes(buf_slice(&text), &source.fd, why));
    const enum shoal_err rc = extract_file(&source, job->ctx->clock, job->ctx->deadline_ns, on_part,
                                           p, why);
    (void)close(source.fd);
    return rc;
}

enum shoal_err converter_extract(const struct converter_job *job,
                                 const struct extract_source *source, extract_take_fn *take,
                                 void *arg, struct errbuf *why)
{
    const struct query_context *ctx = job->ctx;
    if (job->converter == NULL) {
        return extract_file(source, ctx->clock, ctx->deadline_ns, take, arg, why);
    }
    struct converted_parts p = { .take = take, .arg = arg, .mark = job->converter->mark };
    enum shoal_err rc = convert(job, source->name, &p, why);
    if (rc == SHOAL_OK || p.has_begun) {
        return rc;
    }
    if (job->all->is_stopping) {
        return err_set(why, SHOAL_EUNAVAILABLE, "the server is stopping");
    }
    (void)err_set(&p.failure, rc, "%s", err_why(why, rc));
    log_warn("a converter was not used", LOG_STR("patterns", job->converter->patterns),
             LOG_ERR(rc, why));
    err_clear(why);
    p.mark = NULL;
    rc = extract_file(source, ctx->clock, ctx->deadline_ns, on_part, &p, why);
    return rc == SHOAL_OK || p.has_begun
               ? rc
               : err_prefix(why, rc, "without its converter (%s)", p.failure.text);
}
