# hogweed, nettle's public-key half, for Ed25519 in base/: apt nettle-dev.
include(ShoalFindLibrary)
shoal_find_library(ShoalHogweed TARGET Shoal::hogweed HEADER nettle/eddsa.h LIBRARIES hogweed)
