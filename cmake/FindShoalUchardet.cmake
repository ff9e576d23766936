# uchardet, the detector of encodings: apt libuchardet-dev.
include(ShoalFindLibrary)
shoal_find_library(ShoalUchardet TARGET Shoal::uchardet HEADER uchardet/uchardet.h
    LIBRARIES uchardet)
