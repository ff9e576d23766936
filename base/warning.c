#include "base/warning.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

/* It stands for the warnings that have no room. */
#define MORE "and further warnings"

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
    const size_t len = strlen(w->text);
    const bool fits = len == 0 || len + strlen(text) + sizeof("; ; " MORE) <= sizeof(w->text);
    if (strstr(w->text, text) == NULL && strstr(w->text, MORE) == NULL) {
        (void)snprintf(w->text + len, sizeof(w->text) - len, "%s%s", len > 0 ? "; " : "",
                       fits ? text : MORE);
    }
}
