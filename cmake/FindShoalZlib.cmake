# zlib, which unpacks gzip as a stream for `shoal import`: apt zlib1g-dev.
include(ShoalFindLibrary)
shoal_find_library(ShoalZlib TARGET Shoal::zlib HEADER zlib.h LIBRARIES z)
