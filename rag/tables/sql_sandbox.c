#include "rag/tables/sql_sandbox.h"

#include "base/scan.h"
#include "base/utf8.h"
#include "rag/tables/sql_decimal.h"

#include <stdatomic.h>

#define WAIT_NS UINT64_C(5000000)
#define MEMORY_BYTES_MAX ((int64_t)SQL_MEMORY_MIB_MAX << 20)
#define STEPS_BETWEEN_CHECKS 200
#define LARGE_BYTES 4096
#define PATTERN_BYTES_MAX 1024
#define FORMAT_ARGS_MAX 16
#define COMPARISONS_MAX (1 << 26) /* in one call of a function */

static sqlite3_mem_methods system_memory; /* zeroed: nothing is counted */
static _Thread_local struct sql_sandbox *current;
static _Atomic uint64_t stop_ns = UINT64_MAX;

void sql_sandbox_stop_all(uint64_t at_ns)
{
    atomic_store(&stop_ns, at_ns);
}

static int must_stop(void *arg)
{
    struct sql_sandbox *s = arg;
    const uint64_t now_ns = clock_mono_ns(s->clock);
    s->is_late = now_ns >= s->deadline_ns ||
                 (now_ns - s->start_ns) / 1000000000U >= SQL_SECONDS_MAX;
    s->is_full |= s->cased.failed != SHOAL_OK;
    s->is_full |= system_memory.xMalloc == NULL &&
                  sqlite3_memory_used() - s->process_bytes > MEMORY_BYTES_MAX;
    s->is_stopped = now_ns >= atomic_load(&stop_ns);
    return s->is_late || s->is_full || s->is_stopped;
}

bool sql_sandbox_must_stop(struct sql_sandbox *s)
{
    return must_stop(s) != 0;
}

/* --- memory ----------------------------------------------------------------------------------- */

bool sql_sandbox_await_memory(struct sql_sandbox *s, int64_t bytes)
{
    while (!sql_memory_take(&s->memory, s->bytes + s->table_bytes + bytes)) {
        if (must_stop(s)) {
            s->is_starved = true;
            return false;
        }
        const uint64_t now_ns = clock_mono_ns(s->clock);
        clock_pause_until(s->clock, now_ns + WAIT_NS);
        s->start_ns += clock_mono_ns(s->clock) - now_ns;
    }
    return true;
}

/* SQLite asks must_stop() only between rows, but slow work within a row needs large blocks. */
static void *resize(void *block, int size)
{
    struct sql_sandbox *s = current;
    const int before = block == NULL ? 0 : system_memory.xSize(block);
    if (s != NULL) {
        s->is_full |= s->bytes + size - before > MEMORY_BYTES_MAX;
        if (s->is_full || (size >= LARGE_BYTES && must_stop(s)) ||
            !sql_sandbox_await_memory(s, size - before)) {
            return NULL;
        }
    }
    void *out = block == NULL ? system_memory.xMalloc(size) : system_memory.xRealloc(block, size);
    if (s != NULL && out != NULL) {
        s->bytes += system_memory.xSize(out) - before;
    }
    return out;
}

static void *allocate(int size)
{
    return resize(NULL, size);
}

static void release(void *block)
{
    if (current != NULL) {
        current->bytes -= system_memory.xSize(block);
    }
    system_memory.xFree(block);
}

void sql_sandbox_count_memory(void)
{
    if (sqlite3_config(SQLITE_CONFIG_GETMALLOC, &system_memory) == SQLITE_OK) {
        sqlite3_mem_methods counted = system_memory;
        counted.xMalloc = allocate;
        counted.xRealloc = resize;
        counted.xFree = release;
        (void)sqlite3_config(SQLITE_CONFIG_MALLOC, &counted);
        (void)sqlite3_config(SQLITE_CONFIG_MEMSTATUS, 0); /* It takes a lock for each block. */
    }
}

/* --- what a query may do ---------------------------------------------------------------------- */

/* SQLite's own functions and collation know only the case of ASCII. */
static void change_case(sqlite3_context *ctx, int len, sqlite3_value **args)
{
    const void *text = sqlite3_value_text(args[0]);
    struct buf *out = &current->cased;
    (void)len;
    out->len = 0;
    utf8_put_case(slice_make(text, (size_t)sqlite3_value_bytes(args[0])),
                  *(const enum letter_case *)sqlite3_user_data(ctx), out);
    sqlite3_result_text(ctx, text == NULL ? NULL : buf_cstr(out), (int)out->len, SQLITE_TRANSIENT);
    if (out->failed != SHOAL_OK) {
        sqlite3_result_error_nomem(ctx);
    }
}

static int compare_folded(void *arg, int a_len, const void *a, int b_len, const void *b)
{
    struct buf *both = arg;
    both->len = 0;
    utf8_put_case(slice_make(a, (size_t)a_len), CASE_FOLDED, both);
    const struct slice first = buf_slice(both);
    utf8_put_case(slice_make(b, (size_t)b_len), CASE_FOLDED, both);
    return slice_compare(buf_part(both, 0, first.len), line_from(buf_slice(both), first.len));
}

static int authorize(void *arg, int action, const char *first, const char *second,
                     const char *database, const char *view)
{
    struct sql_sandbox *s = arg;
    const struct slice name = slice_from_str(action == SQLITE_FUNCTION ? second : first);
    const bool is_internal = line_begins(name, "fts") || line_begins(name, "rtree") ||
                             line_is_one_of(name, "load_extension sqlite_log");
    (void)database;
    (void)view;
    if (s->is_trusted || action == SQLITE_SELECT || action == SQLITE_RECURSIVE ||
        action == SQLITE_READ || (action == SQLITE_FUNCTION && !is_internal)) {
        return SQLITE_OK;
    }
    s->is_denied = true;
    return SQLITE_DENY;
}

/* The time of these grows with the product of two lengths, or with a number in a format, and a call
 * cannot be interrupted. */
static const struct guarded_function {
    const char *name;
    int args;
    const char *call;
} guarded[SQL_GUARDED_LEN] = {
    { "instr", 2, "SELECT instr(?, ?)" },
    { "replace", 3, "SELECT replace(?, ?, ?)" },
    { "trim", 2, "SELECT trim(?, ?)" },
    { "ltrim", 2, "SELECT ltrim(?, ?)" },
    { "rtrim", 2, "SELECT rtrim(?, ?)" },
    { "glob", 2, "SELECT glob(?, ?)" },
    { "like", 2, "SELECT like(fold(?), fold(?))" },
    { "like", 3, "SELECT like(fold(?), fold(?), fold(?))" },
    { "json_patch", 2, "SELECT json_patch(?, ?)" },
    { "printf", -1, "SELECT printf(?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)" },
    { "format", -1, "SELECT printf(?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)" },
};

/* Returns why a call is refused, or NULL. "%.9c" repeats a character, even when the text is full.
 */
static const char *check_call(const struct guarded_function *f, int len, sqlite3_value **args)
{
    if (f->args > 0) {
        const int64_t steps = (int64_t)sqlite3_value_bytes(args[0]) * sqlite3_value_bytes(args[1]);
        return steps > COMPARISONS_MAX ? "two texts are too long to search one for the other"
                                       : NULL;
    }
    const char *at = len == 0 ? NULL : (const char *)sqlite3_value_text(args[0]);
    while (at != NULL && (at = strchr(at, '%')) != NULL) {
        const size_t end = 1 + strspn(at + 1, "-+ #!,*.l0123456789");
        if (at[end] == 'c' && memchr(at, '.', end) != NULL) {
            return "printf() takes no precision for %c";
        }
        at += end + (at[end] != '\0');
    }
    return len > FORMAT_ARGS_MAX ? "printf() takes at most 15 values" : NULL;
}

static void call_guarded(sqlite3_context *ctx, int len, sqlite3_value **args)
{
    const struct guarded_function *f = sqlite3_user_data(ctx);
    sqlite3_stmt **call = &current->calls[f - guarded];
    int rc = *call != NULL ? SQLITE_OK
                           : sqlite3_prepare_v2(current->plain, f->call, -1, call, NULL);
    for (int i = 0; i < len && rc == SQLITE_OK; i++) {
        rc = sqlite3_bind_value(*call, i + 1, args[i]);
    }
    const char *refusal = check_call(f, len, args);
    if (refusal != NULL) {
        sqlite3_result_error(ctx, refusal, -1);
    } else if (rc == SQLITE_OK && !must_stop(current) && sqlite3_step(*call) == SQLITE_ROW) {
        sqlite3_result_value(ctx, sqlite3_column_value(*call, 0));
    } else {
        sqlite3_result_error(ctx, sqlite3_errmsg(current->plain), -1);
    }
    if (*call != NULL) {
        (void)sqlite3_reset(*call);
        (void)sqlite3_clear_bindings(*call);
    }
}

static int open_limited(sqlite3 **db)
{
    const int rc = sqlite3_open_v2(":memory:", db, SQLITE_OPEN_READWRITE | SQLITE_OPEN_NOMUTEX,
                                   NULL);
    if (rc != SQLITE_OK) {
        return rc;
    }
    (void)sqlite3_limit(*db, SQLITE_LIMIT_LENGTH, SQL_VALUE_BYTES_MAX);
    (void)sqlite3_limit(*db, SQLITE_LIMIT_LIKE_PATTERN_LENGTH, PATTERN_BYTES_MAX);
    (void)sqlite3_limit(*db, SQLITE_LIMIT_ATTACHED, 0);
    (void)sqlite3_db_config(*db, SQLITE_DBCONFIG_DEFENSIVE, 1, NULL);
    (void)sqlite3_db_config(*db, SQLITE_DBCONFIG_DQS_DML, 0,
                            NULL); /* A "mistyped" name is no text. */
    (void)sqlite3_drop_modules(*db, NULL);
    return sqlite3_exec(*db, "PRAGMA temp_store = MEMORY", NULL, NULL, NULL);
}

int sql_sandbox_open(struct sql_sandbox *s)
{
    static const enum letter_case cases[] = { CASE_LOWER, CASE_UPPER, CASE_FOLDED };
    static const char *const names[] = { "lower", "upper", "fold" };
    buf_init(&s->cased, INT32_MAX);
    s->start_ns = clock_mono_ns(s->clock);
    s->process_bytes = sqlite3_memory_used();
    if (open_limited(&s->db) != SQLITE_OK || open_limited(&s->plain) != SQLITE_OK) {
        return SQLITE_NOMEM;
    }
    current = s;
    sqlite3_progress_handler(s->db, STEPS_BETWEEN_CHECKS, must_stop, s);
    int rc = sqlite3_create_collation(s->db, "NOCASE", SQLITE_UTF8, &s->cased, compare_folded);
    rc = rc == SQLITE_OK ? sql_decimal_register(s->db) : rc;
    for (size_t i = 0; i <= CASE_FOLDED && rc == SQLITE_OK; i++) {
        rc = sqlite3_create_function(i == CASE_FOLDED ? s->plain : s->db, names[i], 1,
                                     SQLITE_UTF8 | SQLITE_DETERMINISTIC, (void *)&cases[i],
                                     change_case, NULL, NULL);
    }
    for (size_t i = 0; i < SQL_GUARDED_LEN && rc == SQLITE_OK; i++) {
        rc = sqlite3_create_function(s->db, guarded[i].name, guarded[i].args,
                                     SQLITE_UTF8 | SQLITE_DETERMINISTIC, (void *)&guarded[i],
                                     call_guarded, NULL, NULL);
    }
    return rc != SQLITE_OK ? rc : sqlite3_set_authorizer(s->db, authorize, s);
}

void sql_sandbox_close(struct sql_sandbox *s)
{
    current = NULL;
    for (size_t i = 0; i < SQL_GUARDED_LEN; i++) {
        (void)sqlite3_finalize(s->calls[i]);
    }
    (void)sqlite3_close(s->db);
    (void)sqlite3_close(s->plain);
    sql_memory_release(&s->memory);
    buf_release(&s->cased);
}

enum shoal_err sql_sandbox_error(const struct sql_sandbox *s, int code, struct errbuf *why)
{
    if (s->is_full) {
        return err_set(why, SHOAL_ETOOBIG, "the query needs more than %d MiB of memory",
                       SQL_MEMORY_MIB_MAX);
    }
    if (s->is_stopped) {
        return err_set(why, SHOAL_ECANCELED, "the server is stopping");
    }
    if (s->is_starved) {
        return err_set(why, SHOAL_ETIMEOUT,
                       "other queries held the memory until the request's timeout; repeat it");
    }
    if (s->is_late) {
        return err_set(why, SHOAL_ETIMEOUT,
                       "the query was stopped after %d seconds, or at the request's timeout",
                       SQL_SECONDS_MAX);
    }
    if (code == SQLITE_TOOBIG) {
        return err_set(why, SHOAL_ETOOBIG, "a value of the query has more than %d bytes",
                       SQL_VALUE_BYTES_MAX);
    }
    if (s->is_denied) {
        return err_set(why, SHOAL_EINVAL, "query: must be one SELECT on the collection's tables");
    }
    return code == SQLITE_NOMEM ? SHOAL_ENOMEM
                                : err_set(why, SHOAL_EINVAL, "query: %s", sqlite3_errmsg(s->db));
}
