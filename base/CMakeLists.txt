shoal_room(base HOT
    LINKS Shoal::simdjson Shoal::mpack Shoal::xxhash Shoal::hogweed Shoal::nettle Threads::Threads m)
