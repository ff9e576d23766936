/* SQL sandbox: a connection of SQLite for one query of a client. It has no file, allows only
 * SELECT, and stops at a deadline and at a bound on memory.
 *
 * Threads: it belongs to the thread that has opened it, which has one at a time. */
#ifndef SHOAL_RAG_TABLES_SQL_SANDBOX_H
#define SHOAL_RAG_TABLES_SQL_SANDBOX_H

#include "base/buf.h"
#include "base/clock.h"
#include "base/err.h"
#include "rag/tables/sql_memory.h"

#include <sqlite3.h>

#define SQL_SECONDS_MAX 10
#define SQL_GUARDED_LEN 11
#define SQL_MEMORY_MIB_MAX 256
#define SQL_QUERY_BYTES_MAX (64 << 10)
#define SQL_VALUE_BYTES_MAX (256 << 10)

/* The owner sets the first two members and zeroes the others. */
struct sql_sandbox {
    const struct clock *clock;
    uint64_t deadline_ns;
    uint64_t start_ns; /* The owner moves it on by time that is not to count. */
    sqlite3 *db;
    sqlite3 *plain; /* has the functions that `db` has only behind a guard */
    sqlite3_stmt *calls[SQL_GUARDED_LEN];
    bool is_trusted; /* The owner's own statement is being prepared. */
    bool is_late, is_full, is_denied, is_stopped, is_starved;
    int64_t bytes, process_bytes;
    int64_t table_bytes; /* The owner counts the tables that it has loaded. */
    struct sql_memory memory;
    struct buf cased; /* the texts whose case was changed last */
};

/* Gives SQLite an allocator that counts for each sandbox. A program calls it before any other use
 * of SQLite. A library must not, and its queries are bounded by the growth of all SQLite's memory.
 */
void sql_sandbox_count_memory(void);

/* Ends all queries of a process that is stopping, at this time. Any thread. */
void sql_sandbox_stop_all(uint64_t at_ns);

/* Returns whether the query is over a bound, which sql_sandbox_error() then explains. */
bool sql_sandbox_must_stop(struct sql_sandbox *s);
/* Waits until the query may take so many more bytes (sql_memory.h). False: it has to stop. */
bool sql_sandbox_await_memory(struct sql_sandbox *s, int64_t bytes);
/* Returns SQLite's code. The sandbox must be closed, also after an error. */
int sql_sandbox_open(struct sql_sandbox *s);
void sql_sandbox_close(struct sql_sandbox *s);
/* Explains a code of SQLite: SHOAL_ETIMEOUT, SHOAL_ETOOBIG, SHOAL_EINVAL, SHOAL_ECANCELED or
 * SHOAL_ENOMEM. */
enum shoal_err sql_sandbox_error(const struct sql_sandbox *s, int code, struct errbuf *why);

#endif
