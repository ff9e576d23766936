/* What clients and servers both know of the address of a publication (docs/publish.md). */
#ifndef SHOAL_BASE_PUBLICATION_ADDRESS_H
#define SHOAL_BASE_PUBLICATION_ADDRESS_H

/* The object below the address by which a publication is known. */
#define PUBLICATION_HEAD "shoal.head"
/* Before an address, this tells shoal_open that it is a publication's. */
#define PUBLICATION_SCHEME "publication:"
/* The name of the collection in a handle that was opened so. */
#define PUBLICATION_COLLECTION "documents"
/* As a root of publications, it allows every address. */
#define PUBLICATION_ANYWHERE "any"

#endif
