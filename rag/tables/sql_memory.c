#include "rag/tables/sql_memory.h"

#include "base/mem.h"
#include "base/memory_budget.h"

#include <stdatomic.h>

static _Atomic int64_t taken_mib;
static atomic_bool has_large;

bool sql_memory_take(struct sql_memory *m, int64_t bytes)
{
    const int64_t more = (bytes / (1 << 20)) - m->mib;
    if (more <= 0 || m->is_large) {
        return true;
    }
    if (atomic_fetch_add(&taken_mib, more) + more <= SQL_POOL_MIB) {
        m->mib += more;
        return true;
    }
    atomic_fetch_sub(&taken_mib, more);
    if (atomic_exchange(&has_large, true)) {
        return false;
    }
    sql_memory_release(m);
    m->is_large = true;
    memory_thread.locks++;
    return true;
}

void sql_memory_release(struct sql_memory *m)
{
    atomic_fetch_sub(&taken_mib, m->mib);
    if (m->is_large) {
        mem_return_free(); /* The next one runs in another thread, with another heap. */
        atomic_store(&has_large, false);
        memory_thread.locks--;
    }
    *m = (struct sql_memory){ 0 };
}
