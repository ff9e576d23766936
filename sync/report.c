#include "sync/report.h"

#include "base/scan.h"
#include "extract/extract.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

void report_init(struct ingest_report *r,
                 void (*event)(void *arg, const struct ingest_event *event), void *arg)
{
    *r = (struct ingest_report){ .event = event, .arg = arg };
    mutex_init(&r->mutex);
}

void report_release(struct ingest_report *r)
{
    mutex_release(&r->mutex);
}

struct ingest_sums report_sums(struct ingest_report *r)
{
    mutex_lock(&r->mutex);
    const struct ingest_sums sums = r->sums;
    mutex_unlock(&r->mutex);
    return sums;
}

void report_restart(struct ingest_report *r)
{
    mutex_lock(&r->mutex);
    r->sums = (struct ingest_sums){ .stored = 0 };
    mutex_unlock(&r->mutex);
}

void report_cancel(struct ingest_report *r)
{
    mutex_lock(&r->mutex);
    r->is_canceled = true;
    mutex_unlock(&r->mutex);
}

bool report_is_canceled(struct ingest_report *r)
{
    mutex_lock(&r->mutex);
    const bool is_canceled = r->is_canceled;
    mutex_unlock(&r->mutex);
    return is_canceled;
}

/* --- telling -------------------------------------------------------------------------------- */

static void tell(struct ingest_report *r, struct ingest_event *event)
{
    if (r->event != NULL) {
        r->event(r->arg, event);
    }
}

static void tell_of(struct ingest_report *r, enum ingest_event_kind kind, const char *path,
                    const char *text)
{
    tell(r, &(struct ingest_event){ .kind = kind, .path = path, .text = text });
}

/* Adds to one of the sums. */
static void count(struct ingest_report *r, uint64_t *sum, size_t n)
{
    mutex_lock(&r->mutex);
    *sum += n;
    mutex_unlock(&r->mutex);
}

/* --- what there is to tell ------------------------------------------------------------------ */

void report_failed(struct ingest_report *r, const char *path, const char *why)
{
    count(r, &r->sums.failed, 1);
    tell_of(r, INGEST_FAILED, path, why);
}

void report_errno(struct ingest_report *r, const char *path, int problem)
{
    struct errbuf why = { 0 };
    enum shoal_err rc = err_errno(&why, problem, "cannot read it");
    report_failed(r, path, problem == ENOENT ? "cannot find it" : err_why(&why, rc));
}

void report_left_out(struct ingest_report *r, const char *path, const char *why)
{
    count(r, &r->sums.left_out, 1);
    tell_of(r, INGEST_LEFT_OUT, path, why);
}

void report_note(struct ingest_report *r, const char *path, const char *text)
{
    report_note_of(r, NOTE_OTHER, path, text);
}

void report_note_of(struct ingest_report *r, enum ingest_note note, const char *path,
                    const char *text)
{
    tell(r,
         &(struct ingest_event){ .kind = INGEST_NOTE, .path = path, .text = text, .note = note });
}

void report_warnings(struct ingest_report *r, const char *path, struct slice warnings,
                     bool *is_counted)
{
    count(r, &r->sums.warned, warnings.len > 0 && !*is_counted);
    *is_counted |= warnings.len > 0;
    for (struct text_lines l = lines_of(warnings); lines_next(&l);) {
        char text[sizeof("warning: ") + EXTRACT_WARNING_BYTES_MAX];
        (void)snprintf(text, sizeof(text), "warning: %.*s", (int)l.line.len, l.line.data);
        report_note_of(r, NOTE_WARNING, path, text);
    }
}

void report_progress(struct ingest_report *r, struct ingest_event *event)
{
    event->kind = INGEST_PROGRESS;
    tell(r, event);
}

void report_stored(struct ingest_report *r, size_t chunks, struct slice status)
{
    count(r, &r->sums.added, slice_is(status, "added"));
    count(r, &r->sums.replaced, slice_is(status, "replaced"));
    count(r, &r->sums.same, slice_is(status, "unchanged"));
    count(r, chunks > 0 ? &r->sums.stored : &r->sums.empty, 1);
    count(r, &r->sums.chunks, chunks);
}

void report_unchanged(struct ingest_report *r)
{
    count(r, &r->sums.unchanged, 1);
}
