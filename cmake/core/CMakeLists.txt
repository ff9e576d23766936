# The core: the database alone, linked from the same objects as the whole product, with stand-ins
# for documents and models. The target `core` fills core/bin and core/lib, and
# `cmake --install --component core` installs them under the names of the whole product.

set(CMAKE_RUNTIME_OUTPUT_DIRECTORY "${SHOAL_OUTPUT_DIR}/core/bin")
set(CMAKE_LIBRARY_OUTPUT_DIRECTORY "${SHOAL_OUTPUT_DIR}/core/lib")
set(SHOAL_PREFIX core_)
set(SHOAL_COMPONENT COMPONENT core)
if(NOT SHOAL_CORE)
    list(APPEND SHOAL_COMPONENT EXCLUDE_FROM_ALL)
endif()
set(client "${PROJECT_SOURCE_DIR}/client")
set(server "${PROJECT_SOURCE_DIR}/server")

set(engine $<TARGET_OBJECTS:client_embedded> "${client}/embedded_no_models.c"
    "${client}/no_ingest.c")
shoal_client_library(core_libshoal shoal $<TARGET_OBJECTS:client_network> "${client}/no_ingest.c")
shoal_client_library(core_libshoal_embedded shoal-embedded ${engine} LINKS shoal_no_module shoal_http)

shoal_program(core_shoald
    SOURCES "${server}/process/main_shoald.c"
    ROOMS no_module)
shoal_program(core_shoal
    SOURCES $<TARGET_OBJECTS:client_cli> $<TARGET_OBJECTS:client_common> ${engine}
        "${client}/cli/no_module.c" "${client}/cli/transfer/no_parquet.c"
    ROOMS no_module http
    LINKS Shoal::zlib)
foreach(program shoald shoal)
    set_target_properties(core_${program} PROPERTIES OUTPUT_NAME ${program})
    shoal_install(core_${program} "${CMAKE_INSTALL_BINDIR}")
endforeach()
include(ShoalPackage)

add_custom_target(core DEPENDS core_shoald core_shoal core_libshoal core_libshoal_embedded core_manuals)
