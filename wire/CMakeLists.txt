shoal_room(wire HOT
    DEPENDS base
    LINKS Shoal::nng)
