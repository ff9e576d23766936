#include "text/admonition.h"

#include "base/scan.h"

/* The title is `before`, the argument and `behind`. */
static const struct admonition {
    const char *name, *before, *behind;
} admonitions[] = {
    { "admonition", "", ":" },
    { "attention", "Attention: ", "" },
    { "caution", "Caution: ", "" },
    { "danger", "Danger: ", "" },
    { "deprecated", "Deprecated since version ", "." },
    { "details", "", ":" },
    { "dropdown", "", ":" },
    { "example", "Example: ", "" },
    { "hint", "Hint: ", "" },
    { "important", "Important: ", "" },
    { "info", "Note: ", "" },
    { "note", "Note: ", "" },
    { "seealso", "See also: ", "" },
    { "sidebar", "", ":" },
    { "success", "Note: ", "" },
    { "tab", "", ":" },
    { "tab-item", "", ":" },
    { "tab-set", "", "" },
    { "tip", "Tip: ", "" },
    { "topic", "", ":" },
    { "versionadded", "Added in version ", "." },
    { "versionchanged", "Changed in version ", "." },
    { "versionremoved", "Removed in version ", "." },
    { "warning", "Warning: ", "" },
};

bool admonition_put_title(struct slice name, struct slice argument, struct buf *out)
{
    for (size_t i = 0; i < sizeof(admonitions) / sizeof(admonitions[0]); i++) {
        const struct admonition *a = &admonitions[i];
        if (word_is_among(name, &a->name, 1)) {
            const bool is_open = argument.len > 0 && !line_ends_with_any(argument, ".!?:");
            (void)buf_append_str(out, a->before);
            (void)buf_append_slice(out, argument);
            (void)buf_append_str(out, is_open ? a->behind : "");
            return true;
        }
    }
    return false;
}
