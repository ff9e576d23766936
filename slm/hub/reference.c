#include "slm/hub/reference.h"

#include "slm/hub/gguf_parts.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

#define GGUF ".gguf"

/* A word has letters, digits, '.', '_' and '-', as the hub allows them. It does not begin with a
 * dot, so no path leads out of its directory. */
static size_t word_len(const char *at)
{
    size_t n = 0;
    while (isalnum((unsigned char)at[n]) != 0 || (at[n] != '\0' && strchr("._-", at[n]) != NULL)) {
        n++;
    }
    return at[0] == '.' || at[0] == '-' ? 0 : n;
}

static size_t path_len(const char *at)
{
    size_t n = word_len(at);
    while (n > 0 && at[n] == '/' && word_len(at + n + 1) > 0) {
        n += 1 + word_len(at + n + 1);
    }
    return n;
}

static bool ends_in_gguf(const char *text, size_t len)
{
    return len > strlen(GGUF) && strncasecmp(text + len - strlen(GGUF), GGUF, strlen(GGUF)) == 0;
}

/* Copies the path at *rest and moves past it. */
static bool take_path(const char **rest, char *out, size_t room)
{
    const size_t len = path_len(*rest);
    (void)slice_put(out, room, 0, slice_make(*rest, len));
    *rest += len;
    return len > 0 && len < room;
}

bool reference_parse(const char *text, struct reference *out)
{
    *out = (struct reference){ .file = "" };
    const size_t org = word_len(text);
    if (org == 0 || org >= REFERENCE_WORD_MAX || text[org] != '/') {
        return false;
    }
    const char *name = text + org + 1;
    const size_t len = word_len(name);
    if (len == 0 || len >= REFERENCE_WORD_MAX || ends_in_gguf(name, len)) {
        return false;
    }
    (void)slice_put(out->repository, sizeof(out->repository), 0, slice_make(text, org + 1 + len));
    const char *rest = name + len;
    if (*rest == '/') {
        rest++;
        if (!take_path(&rest, out->file, sizeof(out->file)) || !reference_is_gguf(out->file)) {
            return false;
        }
    }
    if (*rest == '@') {
        rest++;
        if (!take_path(&rest, out->revision, sizeof(out->revision))) {
            return false;
        }
    }
    return *rest == '\0';
}

bool reference_is_gguf(const char *file)
{
    const size_t len = strlen(file);
    return len < REFERENCE_PATH_MAX && path_len(file) == len && ends_in_gguf(file, len);
}

bool reference_name(const char *path, char out[MODEL_NAME_MAX + 1])
{
    size_t end = strlen(path);
    while (end > 0 && path[end - 1] == '/') {
        end--;
    }
    size_t begin = end;
    while (begin > 0 && path[begin - 1] != '/') {
        begin--;
    }
    if (gguf_parts_count(path) > 0) {
        end -= GGUF_PART_SUFFIX_LEN;
    } else if (ends_in_gguf(path + begin, end - begin)) {
        end -= strlen(GGUF);
    }
    if (begin == end || end - begin > MODEL_NAME_MAX || path[begin] == '.') {
        return false;
    }
    for (size_t i = begin; i < end; i++) {
        out[i - begin] = (char)tolower((unsigned char)path[i]);
    }
    out[end - begin] = '\0';
    return true;
}
