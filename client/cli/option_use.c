#include "client/cli/option_use.h"

#include "base/scan.h"
#include "client/cli/commands.h"

#define NAME_BYTES_MAX 32

/* Returns the end of the list of entries that a sentence begins with, or NULL. */
static const char *find_list_end(const char *sentence)
{
    char name[NAME_BYTES_MAX];
    const char *colon = strchr(sentence, ':');
    const char *stop = strstr(sentence, ". ");
    (void)slice_put(name, sizeof(name), 0, slice_make(sentence, strcspn(sentence, " ,:")));
    const bool names_command = cli_find_command(name) != NULL || strcmp(name, "FOLDER") == 0;
    return names_command && colon != NULL && (stop == NULL || colon < stop) ? colon : NULL;
}

bool option_use_next_part(const char **help, struct option_part *out)
{
    const char *colon = find_list_end(*help);
    if (colon == NULL) {
        return false;
    }
    const char *stop = strstr(colon, ". ");
    while (stop != NULL && find_list_end(stop + 2) == NULL) {
        stop = strstr(stop + 2, ". ");
    }
    const char *next = stop != NULL ? stop + 2 : colon + strlen(colon);
    out->entries = slice_make(*help, (size_t)(colon - *help));
    out->text = line_trim(slice_make(colon + 1, (size_t)(next - colon - 1)));
    *help = next;
    return true;
}

bool option_use_is_general(const struct config_option *option)
{
    return find_list_end(option->help) == NULL;
}

static bool names_form(struct slice entry, const struct cli_form *form)
{
    const char *rest = form->words;
    struct slice wanted = { 0 };
    while (entry.len > 0) {
        wanted = line_take(&entry, ' ');
        struct slice word = cli_form_next_word(&rest);
        while (word.len > 0 && !cli_form_is_literal(word) && !slice_equal(word, wanted)) {
            word = cli_form_next_word(&rest);
        }
        if (!slice_equal(word, wanted)) {
            return false;
        }
    }
    return cli_form_is_literal(wanted) || *rest == '\0';
}

struct slice option_use_entry(struct slice entries, const struct cli_form *form, bool is_on_folder)
{
    while (entries.len > 0) {
        const struct slice entry = line_trim(line_take(&entries, ','));
        if (slice_is(entry, "FOLDER") ? is_on_folder : names_form(entry, form)) {
            return entry;
        }
    }
    return (struct slice){ 0 };
}

bool option_use_by_form(const struct config_option *option, const struct cli_form *form,
                        bool is_on_folder)
{
    struct option_part part;
    for (const char *help = option->help; option_use_next_part(&help, &part);) {
        if (option_use_entry(part.entries, form, is_on_folder).len > 0) {
            return true;
        }
    }
    return option_use_is_general(option);
}
