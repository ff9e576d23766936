/* Secrets: files that exist to hold passwords, tokens or private keys. Folders, remotes, archives
 * and mails leave out the same ones.
 *
 * Scanners of repositories, such as gitleaks and detect-secrets, look for the armour of a key, a
 * password in an address, and a name such as "token" with a value that looks random. They report
 * every hit, and a person sorts out the examples. Here a hit costs the whole file, so the last two
 * signs count only in a file that consists of settings, and not in prose or programs.
 *
 * A gzip file is judged as the file that it holds, by name and by content.
 *
 * Pure. Threads: any. */
#ifndef SHOAL_TEXT_SECRET_H
#define SHOAL_TEXT_SECRET_H

#include "base/slice.h"

/* A larger file is a document or data, and only its name counts. */
#define SECRET_BYTES_MAX (64U << 10)

/* Returns whether the last part of a path is a conventional name of secrets. */
bool secret_has_name(struct slice path, bool is_folder);
/* Returns whether a file or any folder above it has such a name. */
bool secret_is_on_path(struct slice path);
/* Returns what the bytes of a whole file hold, such as "a private key", or NULL. */
const char *secret_in_bytes(struct slice bytes);

#endif
