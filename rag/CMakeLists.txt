shoal_room(rag
    DEPENDS models server sync extract_pool slm text
    LINKS Shoal::curl Shoal::gnutls Shoal::deflate Shoal::zstd Shoal::sqlite Shoal::regex_face)
target_link_libraries(shoal_server INTERFACE shoal_rag)
set_property(TARGET shoal_rag PROPERTY LINK_INTERFACE_MULTIPLICITY 6)

set(make_calibration
    "${CMAKE_CURRENT_SOURCE_DIR}/make_calibration.py"
    "${PROJECT_SOURCE_DIR}/deps/calibration.json")
add_custom_command(OUTPUT calibration.c
    COMMAND python3 -B ${make_calibration} calibration.c
    DEPENDS ${make_calibration}
    VERBATIM)
target_sources(shoal_rag PRIVATE "${CMAKE_CURRENT_BINARY_DIR}/calibration.c")
