/* Acting: the credential of a backend that acts for a user.
 *
 *     shoal_for:tenant=acme&user=ada&group=hr&group=sales:KEY
 *
 * The names are encoded as in a form, and each may be missing. KEY is the backend's own credential,
 * or empty. Every front carries a credential, so none has to know of this. The prefix is that of a
 * tenant's key: an earlier gateway finds no such key and refuses it, even if it needs no key. */
#ifndef SHOAL_WIRE_ACTING_H
#define SHOAL_WIRE_ACTING_H

#define ACTING_PREFIX "shoal_for:"

#endif
