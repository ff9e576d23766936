shoal_room(sync
    DEPENDS extract text base)
