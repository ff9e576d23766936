#include "base/page_faults.h"

#include <sys/resource.h>

/* A single fault gains nothing from being announced. */
#define FAULTS_MIN 2

/* Minor faults count too: that is what a page causes which was asked for in time. */
bool page_faults_are_recent(size_t rows)
{
    static _Thread_local long faults_before;
    static _Thread_local unsigned calm_batches;
    static _Thread_local size_t unwatched_rows;
    unwatched_rows += rows;
    if (calm_batches == PAGE_FAULTS_CALM_BATCHES && unwatched_rows < PAGE_FAULTS_UNWATCHED_ROWS) {
        return false;
    }
    unwatched_rows = 0;
    struct rusage usage;
    const long faults = getrusage(RUSAGE_THREAD, &usage) == 0 ? usage.ru_minflt + usage.ru_majflt
                                                              : 0;
    if (faults == 0 || faults - faults_before >= FAULTS_MIN) { /* 0: the system does not count. */
        calm_batches = 0;
    } else if (calm_batches < PAGE_FAULTS_CALM_BATCHES) {
        calm_batches++;
    }
    faults_before = faults;
    return calm_batches < PAGE_FAULTS_CALM_BATCHES;
}
