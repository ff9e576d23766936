# GnuTLS, for the certificate of HTTPS under server/front/http: apt libgnutls28-dev.
include(ShoalFindLibrary)
shoal_find_library(ShoalGnutls TARGET Shoal::gnutls HEADER gnutls/gnutls.h LIBRARIES gnutls)
