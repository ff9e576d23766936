#include "sync/estimate.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

static struct estimate_ending *find(struct estimate *e, const char *path)
{
    const char *slash = strrchr(path, '/');
    const char *dot = strrchr(slash == NULL ? path : slash, '.');
    char name[sizeof(e->endings[0].name)];
    (void)snprintf(name, sizeof(name), "%s", dot == NULL ? "" : dot);
    size_t i = 0;
    while (i < e->len && strcasecmp(e->endings[i].name, name) != 0) {
        i++;
    }
    if (i == ESTIMATE_ENDINGS_MAX) {
        return &e->endings[ESTIMATE_ENDINGS_MAX - 1];
    }
    if (i == e->len) {
        memcpy(e->endings[i].name, name, sizeof(name));
        e->len++;
    }
    return &e->endings[i];
}

void estimate_add(struct estimate *e, const char *path, uint64_t bytes)
{
    find(e, path)->left += bytes;
}

void estimate_take(struct estimate *e, const char *path, uint64_t bytes, uint64_t text)
{
    struct estimate_ending *ending = find(e, path);
    ending->left -= bytes < ending->left ? bytes : ending->left;
    ending->read += bytes;
    ending->text += text;
    ending->takes++;
    e->read += bytes;
    e->text += text;
}

uint64_t estimate_takes(struct estimate *e, const char *path)
{
    return find(e, path)->takes;
}

uint64_t estimate_left(const struct estimate *e)
{
    double left = 0;
    const double usual = e->read == 0 ? 1 : (double)e->text / (double)e->read;
    for (size_t i = 0; i < e->len; i++) {
        const struct estimate_ending *ending = &e->endings[i];
        left += (double)ending->left *
                (ending->read == 0 ? usual : (double)ending->text / (double)ending->read);
    }
    return (uint64_t)left;
}
