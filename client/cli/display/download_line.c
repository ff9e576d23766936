#include "client/cli/display/download_line.h"

#include "client/cli/core/progress.h"

#include <stddef.h>

static _Thread_local struct progress line; /* It has no clock while nothing is shown. */
static _Thread_local bool (*cancels)(void *arg);

bool download_line_show(void *arg, const char *state)
{
    (void)arg;
    if (state == NULL) {
        if (line.clock != NULL) {
            progress_erase();
        }
        line.clock = NULL;
        return true;
    }
    if (line.clock == NULL) {
        progress_begin(&line, clock_real());
    }
    progress_show(&line, 0, 0, false, "%s", state);
    return cancels == NULL || !cancels(NULL);
}

void download_line_cancel_by(bool (*is_canceled)(void *arg))
{
    cancels = is_canceled;
}
