# GnuTLS, for digests and signatures in base/, and for HTTPS: apt libgnutls28-dev.
include(ShoalFindLibrary)
shoal_find_library(ShoalGnutls TARGET Shoal::gnutls HEADER gnutls/gnutls.h LIBRARIES gnutls)
