/* Lanes: how searches of a batch take turns (base/interleave.h). Their hits do not depend on it.
 *
 * Each step of a walk needs a few rows that the step before has named, so a walk yields while they
 * come from memory. A search of lists does not: it asks for its rows as fast as a core can fetch
 * them, and a second search beside it only displaces it from the caches. */
#ifndef SHOAL_INDEX_LANES_H
#define SHOAL_INDEX_LANES_H

/* Three are no faster, and four are slower. */
#define INDEX_LANES 2U

#endif
