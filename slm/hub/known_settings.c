#include "slm/hub/known_settings.h"

#include <fnmatch.h>
#include <stdio.h>
#include <string.h>

#define WORD_MAX 256
#define VALUE_BYTES_MAX (16u << 20)
#define QUOTED_MAX 60

static bool is_listed(const char *list, struct slice text, bool as_pattern)
{
    char wanted[WORD_MAX];
    if (text.len >= sizeof(wanted)) {
        return false;
    }
    (void)slice_put(wanted, sizeof(wanted), 0, text);
    while (*list != '\0') {
        char word[WORD_MAX];
        const size_t len = strcspn(list, " ");
        (void)slice_put(word, sizeof(word), 0, slice_make(list, len));
        if (as_pattern ? fnmatch(word, wanted, 0) == 0 : strcmp(word, wanted) == 0) {
            return true;
        }
        list += len + (list[len] == ' ');
    }
    return false;
}

static const struct known_setting *find_row(const struct known_setting *table, struct slice name)
{
    for (; table != NULL && table->names != NULL; table++) {
        if (is_listed(table->names, name, true)) {
            return table;
        }
    }
    return NULL;
}

static bool is_allowed(const char *values, struct json_value v, struct slice printed)
{
    double number = 0;
    if (strcmp(values, SETTING_NUMBER) == 0) {
        return json_f64(v, &number);
    }
    if (strcmp(values, SETTING_STRING) == 0) {
        return json_kind(v) == JSON_STRING;
    }
    if (strcmp(values, SETTING_FLAG) == 0) {
        return json_kind(v) == JSON_BOOL;
    }
    return is_listed(values, printed, false);
}

static enum shoal_err check_member(const char *file, struct slice name, struct json_value v,
                                   const struct known_setting *row, struct errbuf *why)
{
    if (json_kind(v) == JSON_NULL || (row != NULL && row->values == SETTING_ANY)) {
        return SHOAL_OK;
    }
    SCOPED(buf_release) struct buf text = buf_make(VALUE_BYTES_MAX);
    TRY(json_print(v, &text));
    if (row == NULL || !is_allowed(row->values, v, buf_slice(&text))) {
        return err_set(why, SHOAL_EUNSUPPORTED,
                       "%s has \"%.*s\": %.*s, which the converter does not understand: look for a "
                       "GGUF file of the model",
                       file, (int)(name.len < QUOTED_MAX ? name.len : QUOTED_MAX), name.data,
                       (int)(text.len < QUOTED_MAX ? text.len : QUOTED_MAX), text.data);
    }
    return SHOAL_OK;
}

enum shoal_err known_settings_check(const char *file, struct json_value settings,
                                    const struct known_setting *table,
                                    const struct known_setting *more, struct errbuf *why)
{
    struct slice name;
    struct json_value v;
    if (json_kind(settings) != JSON_OBJECT) {
        return err_set(why, SHOAL_ECORRUPT, "%s is no JSON object", file);
    }
    for (struct json_iter it = json_iter(settings); json_next(&it, &name, &v);) {
        const struct known_setting *row = find_row(table, name);
        TRY(check_member(file, name, v, row != NULL ? row : find_row(more, name), why));
    }
    return SHOAL_OK;
}
