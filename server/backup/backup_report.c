#include "server/backup/backup_report.h"

#include "base/log.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#define NAMES_SHOWN_MAX 10

void name_list_add(struct name_list *list, const char *name)
{
    const size_t len = strlen(list->text);
    if (list->shown < NAMES_SHOWN_MAX && len + strlen(name) + 3 <= sizeof(list->text)) {
        (void)snprintf(list->text + len, sizeof(list->text) - len, "%s%s", len > 0 ? ", " : "",
                       name);
        list->shown++;
    }
    list->count++;
}

void backup_report_note(struct backup_report *report, const char *format, ...)
{
    char note[BACKUP_NOTE_MAX];
    va_list args;
    va_start(args, format);
    (void)vsnprintf(note, sizeof(note), format, args);
    va_end(args);
    log_info("a note of the restore", LOG_STR("note", note));
    if (report->notes_len < BACKUP_NOTES_MAX) {
        const bool is_last = report->notes_len == BACKUP_NOTES_MAX - 1;
        (void)snprintf(report->notes[report->notes_len++], BACKUP_NOTE_MAX, "%s",
                       is_last ? "the server's log has further notes" : note);
    }
}

void backup_report_names(struct backup_report *report, const char *what,
                         const struct name_list *list)
{
    if (list->count > list->shown) {
        backup_report_note(report, "%s: %s and %zu more", what, list->text,
                           list->count - list->shown);
    } else if (list->count > 0) {
        backup_report_note(report, "%s: %s", what, list->text);
    }
}
