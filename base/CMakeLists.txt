shoal_room(base FIRST TESTED_HOT
    LINKS Shoal::simdjson Shoal::xxhash Shoal::hogweed Shoal::nettle Threads::Threads m
        ${CMAKE_DL_LIBS})
