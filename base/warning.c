#include "base/warning.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

/* It stands for the warnings that have no room. */
#define MORE "and further warnings"

void warning_join(char *all, size_t size, const char *text)
{
    const size_t len = strlen(all);
    const bool fits = len == 0 || len + strlen(text) + sizeof("; ; " MORE) <= size;
    if (strstr(all, text) == NULL && strstr(all, MORE) == NULL) {
        (void)snprintf(all + len, size - len, "%s%s", len > 0 ? "; " : "", fits ? text : MORE);
    }
}

void warning_set(struct warning *w, const char *fmt, ...)
{
    if (w == NULL) {
        return;
    }
    char text[sizeof(w->text)];
    va_list args;
    va_start(args, fmt);
    (void)vsnprintf(text, sizeof(text), fmt, args);
    va_end(args);
    warning_join(w->text, sizeof(w->text), text);
}
