#include "server/service/request_log.h"

#include "base/disk.h"
#include "base/json/json.h"
#include "base/json/json_literal.h"
#include "base/json/json_type.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/scope.h"
#include "base/thread.h"
#include "limit/money.h"
#include "server/catalog/zones_json.h"
#include "server/service/model_trail.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <unistd.h>

/* Of a path so much is written down. */
#define PATH_BYTES_MAX 1000u
#define LINE_BYTES_MAX (256u << 10) /* It may name every node and every worker. */

/* The number of an open file stays the same, whatever file it stands for: writers need no lock. */
struct request_file {
    const char *path; /* NULL: none */
    int fd;
    atomic_bool is_broken;
};

struct request_log {
    struct request_log_config config;
    struct request_file audit, requests;
    struct mutex mutex; /* guards what follows */
    uint64_t second;    /* of the refusals that were written last */
    uint64_t refused;   /* in that second */
    uint64_t left_out;  /* since a line told of them */
};

static int open_file(const char *path)
{
    disk_restrict(path);
    return open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, DISK_FILE_MODE);
}

static enum shoal_err file_begin(struct request_file *f, const char *path, struct errbuf *why)
{
    *f = (struct request_file){ .path = path, .fd = -1 };
    if (path == NULL) {
        return SHOAL_OK;
    }
    f->fd = open_file(path);
    return f->fd >= 0 ? SHOAL_OK : err_errno(why, errno, "%s", path);
}

static void file_reopen(struct request_file *f)
{
    if (f->path == NULL) {
        return;
    }
    const int fd = open_file(f->path);
    if (fd < 0 || dup3(fd, f->fd, O_CLOEXEC) < 0) {
        struct errbuf why = { 0 };
        const enum shoal_err rc = err_errno(&why, errno, "%s", f->path);
        log_error("requests are logged to the same file as before", LOG_ERR(rc, &why));
    }
    if (fd >= 0) {
        (void)close(fd);
    }
}

static void file_end(struct request_file *f)
{
    if (f->fd >= 0) {
        (void)close(f->fd);
    }
}

static void file_add(struct request_file *f, struct slice line)
{
    const ssize_t written = write(f->fd, line.data, line.len);
    const bool failed = written != (ssize_t)line.len;
    if (failed && !atomic_exchange(&f->is_broken, true)) {
        struct errbuf why = { 0 };
        const enum shoal_err rc = err_errno(&why, written < 0 ? errno : ENOSPC, "%s", f->path);
        log_error("requests cannot be logged", LOG_ERR(rc, &why));
    } else if (!failed && atomic_load_explicit(&f->is_broken, memory_order_relaxed)) {
        atomic_store(&f->is_broken, false);
    }
}

/* --- lines ------------------------------------------------------------------------------------ */

/* A path over NNG has letters as they are, and a refused one has anything. */
static struct slice escape_path(struct slice target, char out[3 * PATH_BYTES_MAX])
{
    static const char digits[] = "0123456789ABCDEF";
    size_t len = 0;
    for (size_t i = 0; i < target.len && i < PATH_BYTES_MAX && target.data[i] != '?'; i++) {
        const unsigned char c = (unsigned char)target.data[i];
        if (c > ' ' && c < 0x7f) {
            out[len++] = (char)c;
        } else {
            out[len++] = '%';
            out[len++] = digits[c >> 4];
            out[len++] = digits[c & 15];
        }
    }
    return slice_make(out, len);
}

static bool has_places(const struct request_note *n)
{
    return n->zones != NULL || (n->trail != NULL && n->trail->has_converter);
}

static void put_places(struct json_writer *w, const void *note)
{
    const struct request_note *n = note;
    if (n->zones != NULL) {
        json_key(w, "zones");
        zones_json_print(w, slice_from_str(n->zones->list));
    }
    if (n->trail != NULL) {
        model_trail_print(n->trail, w);
    }
}

static struct json_kv unless_zero(const char *key, uint64_t count)
{
    return KV_IF(count > 0, KV(key, count));
}

static void add_line(struct request_file *f, const struct request_note *n, uint64_t now_s,
                     uint64_t left_out)
{
    static const struct limit_cost nothing;
    const struct limit_cost *used = n->used != NULL ? n->used : &nothing;
    char path[3 * PATH_BYTES_MAX];
    SCOPED(buf_release) struct buf line = buf_make(LINE_BYTES_MAX);
    (void)JSON_BUILD(
        &line, KV_AS("time", &now_s, json_time_type),
        KV("who", n->who[0] == '\0' ? "unknown" : n->who), KV("from", n->from),
        KV("method", slice_from_str(n->method)), KV("path", escape_path(n->target, path)),
        KV("status", n->status), KV("ms", (double)(n->took_ns / 1000) / 1000),
        unless_zero("embedded_tokens", used->amount[LIMIT_EMBEDDED_TOKENS]),
        unless_zero("prompt_tokens", used->amount[LIMIT_PROMPT_TOKENS]),
        unless_zero("generated_tokens", used->amount[LIMIT_GENERATED_TOKENS]),
        KV_IF(used->money > 0, KV_AS("cost", &used->money, money_type)),
        KV_IF(has_places(n), KV_BY(NULL, put_places, n)), unless_zero("left_out", left_out));
    (void)buf_append_char(&line, '\n');
    file_add(f, buf_slice(&line));
}

/* --- what is written -------------------------------------------------------------------------- */

/* Whether there is room for a refusal, and how many had none before. */
static bool take_room(struct request_log *l, uint64_t now_s, uint64_t *left_out)
{
    mutex_lock(&l->mutex);
    if (l->second != now_s) {
        l->second = now_s;
        l->refused = 0;
    }
    const bool has_room = l->refused < REQUEST_LOG_REFUSED_MAX;
    if (has_room) {
        l->refused++;
        *left_out = l->left_out;
        l->left_out = 0;
    } else {
        l->left_out++;
    }
    mutex_unlock(&l->mutex);
    return has_room;
}

bool request_log_audits(const struct request_log *l)
{
    return l != NULL && l->audit.path != NULL;
}

void request_log_add(struct request_log *l, const struct request_note *note)
{
    if (l == NULL) {
        return;
    }
    const uint64_t now_s = clock_wall_ns(l->config.clock) / 1000000000u;
    const bool refused = note->status == 401 || note->status == 403 || note->status == 429;
    uint64_t left_out = 0;
    const bool audited = l->audit.path != NULL && (note->rules || refused || has_places(note)) &&
                         (!refused || take_room(l, now_s, &left_out));
    const bool sampled = l->requests.path != NULL && !note->is_probe &&
                         (l->config.every == 1 || rand_u64(l->config.rand) % l->config.every == 0);
    if (audited) {
        add_line(&l->audit, note, now_s, left_out);
    }
    if (sampled) {
        add_line(&l->requests, note, now_s, 0);
    }
}

/* --- life ------------------------------------------------------------------------------------- */

enum shoal_err request_log_new(const struct request_log_config *config, struct request_log **out,
                               struct errbuf *why)
{
    *out = NULL;
    assert(config->every > 0);
    struct request_log *l = mem_calloc(1, sizeof(*l));
    if (l == NULL) {
        return SHOAL_ENOMEM;
    }
    l->config = *config;
    l->requests.fd = -1;
    mutex_init(&l->mutex);
    enum shoal_err rc = file_begin(&l->audit, config->audit, why);
    if (rc == SHOAL_OK) {
        rc = file_begin(&l->requests, config->requests, why);
    }
    if (rc != SHOAL_OK) {
        request_log_free(l);
        return rc;
    }
    *out = l;
    return SHOAL_OK;
}

void request_log_reopen(struct request_log *l)
{
    file_reopen(&l->audit);
    file_reopen(&l->requests);
}

void request_log_free(struct request_log *l)
{
    if (l != NULL) {
        file_end(&l->audit);
        file_end(&l->requests);
        mutex_release(&l->mutex);
        mem_free(l);
    }
}
