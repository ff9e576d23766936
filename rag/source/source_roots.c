#include "rag/source/source_roots.h"

#include "base/scan.h"

#include <stdio.h>
#include <stdlib.h>

#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"
/* rclone turns these two into ".." and "/". */
#define FULLWIDTH_DOTS "\xef\xbc\x8e\xef\xbc\x8e"
#define FULLWIDTH_SLASH "\xef\xbc\x8f"

static bool leads_only_down(const char *path)
{
    for (const char *at = path + (path[0] == '/'); *at != '\0'; at += *at == '/') {
        const size_t len = strcspn(at, "/");
        if (len <= 2 && strspn(at, ".") == len) {
            return false;
        }
        at += len;
    }
    return true;
}

/* A remote of rclone has only a name, since options and back ends may stand in its place. */
static bool is_remote(const char *address, struct source_place *out)
{
    const bool is_bucket = strncmp(address, SOURCE_S3, strlen(SOURCE_S3)) == 0;
    if (!is_bucket && strncmp(address, SOURCE_RCLONE, strlen(SOURCE_RCLONE)) != 0) {
        return false;
    }
    const char *name = address + strlen(is_bucket ? SOURCE_S3 : SOURCE_RCLONE);
    const char *rest = name + strspn(name, NAME_CHARACTERS);
    out->kind = is_bucket ? PLACE_S3 : PLACE_RCLONE;
    if (rest == name || strspn(name, "-.") > 0) {
        return false;
    }
    if (is_bucket) {
        return (*rest == '/' || *rest == '\0') && strpbrk(rest, ",?") == NULL &&
               leads_only_down(rest);
    }
    return *rest == ':' && leads_only_down(rest + 1) && strchr(rest, '\\') == NULL &&
           strstr(rest, FULLWIDTH_DOTS) == NULL && strstr(rest, FULLWIDTH_SLASH) == NULL;
}

static enum shoal_err read_place(struct slice text, struct source_place *out, struct errbuf *why)
{
    char given[PATH_MAX];
    while (text.len > 1 && text.data[text.len - 1] == '/' && text.data[text.len - 2] != ':') {
        text.len--;
    }
    *out = (struct source_place){ .kind = PLACE_FOLDER };
    if (slice_put(given, sizeof(given), 0, text) < text.len) {
        return err_set(why, SHOAL_EINVAL, "the address is too long");
    }
    if (given[0] == '/' && realpath(given, out->address) != NULL) {
        return SHOAL_OK;
    }
    (void)slice_put(out->address, sizeof(out->address), 0, text);
    out->is_missing = given[0] == '/';
    return (out->is_missing ? leads_only_down(given) : is_remote(given, out))
               ? SHOAL_OK
               : err_set(why, SHOAL_EINVAL,
                         "give /FOLDER, s3://BUCKET/PREFIX or rclone:REMOTE:PATH, without \"..\", "
                         "options or credentials");
}

static enum shoal_err read_root(struct slice line, struct source_place *out, struct errbuf *why)
{
    const char *comma = line_begins(line, SOURCE_S3) ? memchr(line.data, ',', line.len) : NULL;
    const size_t len = comma == NULL ? line.len : (size_t)(comma - line.data);
    const enum shoal_err rc = read_place(slice_make(line.data, len), out, why);
    out->options = line_from(line, len);
    return rc;
}

/* "remote:" is a home directory on some back ends, and "remote:/" lies above it. */
static bool contains(const struct source_place *root, const char *address)
{
    const size_t len = strlen(root->address);
    if (strncmp(address, root->address, len) != 0) {
        return false;
    }
    if (root->kind == PLACE_RCLONE &&
        strchr(address + strlen(SOURCE_RCLONE), ':') == address + len - 1) {
        return address[len] != '/';
    }
    return address[len] == '\0' || address[len] == '/' || address[len - 1] == '/';
}

enum shoal_err source_roots_check(const char *roots, struct errbuf *why)
{
    struct source_place root;
    for (struct text_lines l = lines_of(slice_from_str(roots)); lines_next(&l);) {
        if (l.line.len > 0 && read_root(l.line, &root, why) != SHOAL_OK) {
            return err_prefix(why, SHOAL_EINVAL, "--source-roots");
        }
    }
    return SHOAL_OK;
}

enum shoal_err source_roots_resolve(const char *roots, const char *address, const char *path,
                                    struct source_place *out, struct errbuf *why)
{
    char joined[2 * PATH_MAX];
    struct source_place root;
    size_t nearest_len = 0;
    const bool needs_slash = path != NULL && !line_ends_with_any(slice_from_str(address), "/");
    (void)snprintf(joined, sizeof(joined), "%s%s%s", address, needs_slash ? "/" : "",
                   path == NULL ? "" : path + (path[0] == '/'));
    if (read_place(slice_from_str(joined), out, why) != SHOAL_OK) {
        return err_prefix(why, SHOAL_EINVAL, "address");
    }
    for (struct text_lines l = lines_of(slice_from_str(roots)); lines_next(&l);) {
        if (read_root(l.line, &root, NULL) == SHOAL_OK && contains(&root, out->address) &&
            strlen(root.address) > nearest_len) {
            nearest_len = strlen(root.address);
            out->options = root.options;
        }
    }
    return nearest_len > 0
               ? SHOAL_OK
               : err_set(why, SHOAL_EDENIED, "the address is outside this server's --source-roots");
}
