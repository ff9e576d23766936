# Every build compiles the stand-in, so that it keeps to its header.
set(stand_in "${CMAKE_CURRENT_SOURCE_DIR}/compute/no_regex.c")
add_library(shoal_no_regex STATIC ${stand_in})
target_link_libraries(shoal_no_regex PRIVATE shoal_flags)

shoal_room(rag
    DEPENDS models server sync extract_pool slm text
    LINKS Shoal::curl Shoal::gnutls Shoal::deflate Shoal::zstd Shoal::sqlite
        $<IF:$<BOOL:${SHOAL_QUICK}>,shoal_no_regex,Shoal::regex_face>
    EXCLUDE ${stand_in})
target_link_options(shoal_rag INTERFACE -Wl,-u,server_module) # as shoal_no_module has

set(make_calibration
    "${CMAKE_CURRENT_SOURCE_DIR}/make_calibration.py"
    "${PROJECT_SOURCE_DIR}/deps/calibration.json")
add_custom_command(OUTPUT calibration.c
    COMMAND python3 -B ${make_calibration} calibration.c
    DEPENDS ${make_calibration}
    VERBATIM)
target_sources(shoal_rag PRIVATE "${CMAKE_CURRENT_BINARY_DIR}/calibration.c")

shoal_program(shoald
    SOURCES "${PROJECT_SOURCE_DIR}/server/process/main_shoald.c"
    ROOMS rag)
add_dependencies(shoald shoal-extract) # it stores no document without it
if(SHOAL_SANITIZE)
    # A sanitizer makes the models' kernels so slow that end-to-end tests take hours. The server
    # gets plain copies, which come before those of the room; the unit tests keep the others.
    file(GLOB kernels "${PROJECT_SOURCE_DIR}/slm/kernel/*.c")
    target_sources(shoald PRIVATE ${kernels})
    target_link_libraries(shoald PRIVATE Shoal::llama)
    set_source_files_properties(${kernels} PROPERTIES COMPILE_OPTIONS "-O2;-fno-sanitize=all")
endif()
shoal_install(shoald "${CMAKE_INSTALL_BINDIR}")

# Where an installed shoald looks for models: ../share/shoal/models beside its bin/.
install(DIRECTORY "${SHOAL_MODELS_DIR}/" DESTINATION "${CMAKE_INSTALL_DATADIR}/shoal/models"
    COMPONENT models OPTIONAL)
