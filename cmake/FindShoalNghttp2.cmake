# nghttp2, the HTTP/2 under gRPC: apt libnghttp2-dev.
include(ShoalFindLibrary)
shoal_find_library(ShoalNghttp2 TARGET Shoal::nghttp2 HEADER nghttp2/nghttp2.h LIBRARIES nghttp2)
