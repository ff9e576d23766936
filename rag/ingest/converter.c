#include "rag/ingest/converter.h"

#include "base/disk.h"
#include "base/glob.h"
#include "base/hash.h"
#include "base/log.h"
#include "base/scan.h"
#include "base/scope.h"
#include "extract/conversion.h"
#include "extract/reader.h"
#include "rag/ingest/extractor.h"
#include "text/document.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define TIMEOUT_S 300
#define TIMEOUT_S_MAX 3600
/* Each run of a command may load a layout model, outside the memory budget. */
#define COMMAND_CALLS 2
#define SERVER_CALLS 8
#define CALLS_MAX 128
/* A shorter wait is not held against a converter, unless its own `timeout` has ended it. */
#define SILENCE_S 20U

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
    const bool is_number = word != NULL && strlen(word) < 5 &&
                           line_has_only(slice_from_str(word), "0123456789");
    const uint32_t number = is_number ? (uint32_t)strtoul(word, NULL, 10) : 0;
    if (strcmp(key, "timeout") == 0 && number >= 1 && number <= TIMEOUT_S_MAX) {
        v->timeout_s = number;
        return SHOAL_OK;
    }
    if (strcmp(key, "parallel") == 0 && number >= 1 && number <= CALLS_MAX) {
        v->calls_max = number;
        return SHOAL_OK;
    }
    return err_set(why, SHOAL_EINVAL,
                   "give a URL or a program's absolute path; zone=NAME, key-env=VARIABLE, "
                   "timeout=SECONDS (1 to %d) and parallel=FILES (1 to %d) may stand before it",
                   TIMEOUT_S_MAX, CALLS_MAX);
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
    if (v->calls_max == 0) {
        v->calls_max = v->words[0][0] == '/' ? COMMAND_CALLS : SERVER_CALLS;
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
    bool has_answered; /* The converter has worked, so it would say the same again. */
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

/* The wait for a turn leaves half of the request's time for the converter and the own reader. */
static enum shoal_err call_guarded(const struct converter_job *job, const char *name,
                                   struct buf *out, const char **type, struct errbuf *why)
{
    const struct query_context *ctx = job->ctx;
    char patterns[DEPENDENCY_NAME_MAX + 1];
    (void)slice_put(patterns, sizeof(patterns), 0, slice_from_str(job->converter->patterns));
    for (char *end = strchr(patterns, '\n'); end != NULL; end = strchr(end, '\n')) {
        *end = ',';
    }
    const struct dependency converter = extractor__dependency(job->gateway, DEPENDENCY_CONVERTER,
                                                              patterns, job->converter->calls_max);
    SCOPED(dependency_leave) struct dependency_guard guard = { .dependency = &converter };
    const uint64_t now_ns = clock_mono_ns(ctx->clock);
    const uint64_t left_ns = ctx->deadline_ns > now_ns ? ctx->deadline_ns - now_ns : 0;
    TRY(dependency_enter(&guard, ctx->flow, ctx->clock, now_ns + (left_ns / 2), why));
    const uint64_t silence_s = job->converter->timeout_s < SILENCE_S ? job->converter->timeout_s
                                                                     : SILENCE_S;
    const uint64_t silent_ns = clock_mono_ns(ctx->clock) + (silence_s * NS_PER_S);
    const enum shoal_err rc = job->all->is_stopping ? SHOAL_ECANCELED
                                                    : converter__call(job, name, out, type, why);
    if (rc == SHOAL_OK) {
        dependency_report(&guard, DEPENDENCY_WORKED, NULL);
    } else if (job->all->is_stopping || rc == SHOAL_ENOMEM ||
               (rc == SHOAL_ETIMEOUT && clock_mono_ns(ctx->clock) < silent_ns)) {
        dependency_report(&guard, DEPENDENCY_INCONCLUSIVE, NULL);
    } else {
        dependency_report(&guard, DEPENDENCY_FAILED, err_why(why, rc));
    }
    return rc;
}

static enum shoal_err keep_first_part(void *arg, const struct extract_part *part,
                                      struct errbuf *why)
{
    (void)why;
    (void)buf_printf(arg, "%s\n%zu\n", part->type, part->text.len);
    TRY(buf_append_slice(arg, part->text));
    return SHOAL_ECANCELED;
}

/* Writes the input of extract/conversion.h. The own reader has its own process and half of the time
 * that is left, so a file that breaks it is still converted. The reader of the input warns then. */
static enum shoal_err add_own_reading(const struct converter_job *job,
                                      const struct extract_source *file, struct slice reply,
                                      struct buf *out)
{
    const struct extract_source source = {
        .fd = file->fd, .name = file->name, .type = CONVERSION_OWN, .ocr = EXTRACT_OCR_OFF
    };
    struct query_context ctx = *job->ctx;
    struct errbuf unused = { 0 };
    const uint64_t now_ns = clock_mono_ns(ctx.clock);
    ctx.deadline_ns -= ctx.deadline_ns > now_ns ? (ctx.deadline_ns - now_ns) / 2 : 0;
    if (extractor_read(job->gateway, &ctx, &source, keep_first_part, out, &unused) !=
        SHOAL_ECANCELED) {
        (void)buf_append_str(out, "\n\n");
    }
    return buf_append_slice(out, reply);
}

static enum shoal_err convert(const struct converter_job *job, const struct extract_source *file,
                              struct converted_parts *p, struct errbuf *why)
{
    SCOPED(buf_release) struct buf text = buf_make(DOCUMENT_BYTES_MAX);
    SCOPED(buf_release) struct buf input = buf_make(2 * (size_t)DOCUMENT_BYTES_MAX);
    struct extract_source source = { .name = file->name };
    if (!converter_is_allowed(job->converter, job->collection, job->ctx)) {
        return err_set(why, SHOAL_EDENIED, CONVERTER_FORBIDDEN);
    }
    TRY(call_guarded(job, file->name, &text, &source.type, why));
    p->has_answered = true;
    if (text.len == 0 || !json_is_utf8(buf_slice(&text))) {
        return err_set(why, SHOAL_EPARSE, "it returned no text in UTF-8");
    }
    TRY(add_own_reading(job, file, buf_slice(&text), &input));
    TRY(extract_open_bytes(buf_slice(&input), &source.fd, why));
    const enum shoal_err rc = extractor_read(job->gateway, job->ctx, &source, on_part, p, why);
    (void)close(source.fd);
    return rc;
}

enum shoal_err converter_extract(const struct converter_job *job,
                                 const struct extract_source *source, extract_take_fn *take,
                                 void *arg, struct errbuf *why)
{
    const struct query_context *ctx = job->ctx;
    if (job->converter == NULL) {
        return extractor_read(job->gateway, ctx, source, take, arg, why);
    }
    struct converted_parts p = { .take = take, .arg = arg, .mark = job->converter->mark };
    enum shoal_err rc = convert(job, source, &p, why);
    if (rc == SHOAL_OK || p.has_begun || job->has_missed == NULL) {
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
    *job->has_missed = !p.has_answered &&
                       converter_is_allowed(job->converter, job->collection, ctx);
    rc = extractor_read(job->gateway, ctx, source, on_part, &p, why);
    return rc == SHOAL_OK || p.has_begun
               ? rc
               : err_prefix(why, rc, "without its converter (%s)", p.failure.text);
}
