shoal_room(wire HOT
    DEPENDS base
    LINKS Shoal::nng)

# See nng_resolver.c.
target_link_options(shoal_wire INTERFACE "LINKER:--wrap=getaddrinfo,-u,__wrap_getaddrinfo")
