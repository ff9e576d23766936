/* Tenant name: any text without control characters, and its spellings within other names.
 *
 *     account   stands for the tenant in limits, costs and logs, as in "ACCOUNT/KEY". It has '%',
 *               '/', ':' and spaces percent-encoded. So it never equals the budget of the
 *               operator ("api key") or of a person ("user:NAME"), and it ends at the first '/'.
 *     label     stands for it in the text of a key and in the id of a vector store, which travel
 *               in headers and paths. It has "=XX" for each byte that is not plain.
 *
 * A plain name has up to 64 letters, digits, '.', '_' and '-'. It is its own account and label.
 *
 * Threads: pure functions. */
#ifndef SHOAL_SERVER_CATALOG_TENANT_NAME_H
#define SHOAL_SERVER_CATALOG_TENANT_NAME_H

#include "base/err.h"
#include "base/slice.h"

/* Bytes of a name. Every mail address fits. */
#define TENANT_NAME_MAX 255
#define TENANT_SPELLING_MAX (3 * TENANT_NAME_MAX)

/* It has room for a key's id behind the name. */
struct tenant_text {
    char text[TENANT_SPELLING_MAX + 16];
};

/* SHOAL_EVALIDATION. */
SHOAL_MUST_CHECK enum shoal_err tenant_name_check(struct slice name, struct errbuf *why);
/* The catalog takes other names from CLUSTER_0_7 on. */
bool tenant_name_is_plain(struct slice name);

/* These take a name of at most TENANT_NAME_MAX bytes. */
struct tenant_text tenant_account(struct slice name);
struct tenant_text tenant_key_account(const char *name, const char *key_id);
struct tenant_text tenant_label(struct slice name);
/* These return the name that is spelt so. It is empty if there is none. */
struct tenant_text tenant_of_account(struct slice account);
struct tenant_text tenant_of_label(struct slice label);

#endif
