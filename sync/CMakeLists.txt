shoal_room(sync
    DEPENDS extract base)
