shoal_room(server
    DEPENDS query limit slm text extract_pool sync shard wire index base
    LINKS Shoal::microhttpd Shoal::gnutls Shoal::curl Shoal::deflate Shoal::zstd Shoal::sqlite)

if(EXISTS "${CMAKE_CURRENT_SOURCE_DIR}/process/main_shoald.c")
    shoal_program(shoald
        SOURCES process/main_shoald.c
        ROOMS server)
    add_dependencies(shoald shoal-extract) # it stores no document without it
    shoal_install(shoald "${CMAKE_INSTALL_BINDIR}")
endif()

# Where an installed shoald looks for models: ../share/shoal/models beside its bin/.
if(SHOAL_INSTALL_MODELS)
    install(DIRECTORY "${SHOAL_MODELS_DIR}/" DESTINATION "${CMAKE_INSTALL_DATADIR}/shoal/models"
        COMPONENT models OPTIONAL)
endif()
