shoal_room(base FIRST TESTED_HOT
    LINKS Shoal::simdjson Shoal::xxhash Shoal::gnutls Shoal::utf8proc Shoal::uchardet
        Shoal::encoding_face Threads::Threads m ${CMAKE_DL_LIBS}
    EXCLUDE "${CMAKE_CURRENT_SOURCE_DIR}/http_transfer.c" "${CMAKE_CURRENT_SOURCE_DIR}/range_http.c")
shoal_hot_files(encoding.c)

# The HTTP client is a library of its own, because libshoal and the sandbox must not load libcurl.
add_library(shoal_http STATIC http_transfer.c range_http.c)
target_link_libraries(shoal_http PRIVATE shoal_flags Shoal::curl PUBLIC shoal_base)
