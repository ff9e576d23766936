# What lets other projects find an installed libshoal: a CMake package and pkg-config files.
# The core includes this file too, and sets SHOAL_COMPONENT and the SHOAL_PREFIX of its targets.
include(CMakePackageConfigHelpers)

set(_package_dir "${CMAKE_INSTALL_LIBDIR}/cmake/shoal")
install(EXPORT ${SHOAL_PREFIX}shoal-targets FILE shoal-targets.cmake NAMESPACE shoal::
    DESTINATION "${_package_dir}" ${SHOAL_COMPONENT})
configure_package_config_file(
    "${PROJECT_SOURCE_DIR}/cmake/shoal-config.cmake.in"
    "${CMAKE_CURRENT_BINARY_DIR}/shoal-config.cmake"
    INSTALL_DESTINATION "${_package_dir}")
write_basic_package_version_file(
    "${CMAKE_CURRENT_BINARY_DIR}/shoal-config-version.cmake" COMPATIBILITY SameMajorVersion)
install(FILES "${CMAKE_CURRENT_BINARY_DIR}/shoal-config.cmake"
    "${CMAKE_CURRENT_BINARY_DIR}/shoal-config-version.cmake"
    DESTINATION "${_package_dir}" ${SHOAL_COMPONENT})

# Relative to the file itself, so that an installed tree may be moved and DESTDIR works.
file(RELATIVE_PATH SHOAL_PC_TO_PREFIX "/${CMAKE_INSTALL_LIBDIR}/pkgconfig" "/")
foreach(SHOAL_PC_NAME shoal shoal-embedded)
    configure_file("${PROJECT_SOURCE_DIR}/cmake/shoal.pc.in"
        "${CMAKE_CURRENT_BINARY_DIR}/${SHOAL_PC_NAME}.pc" @ONLY)
    install(FILES "${CMAKE_CURRENT_BINARY_DIR}/${SHOAL_PC_NAME}.pc"
        DESTINATION "${CMAKE_INSTALL_LIBDIR}/pkgconfig" ${SHOAL_COMPONENT})
endforeach()

# Manual pages, made from what the programs print with --help, and completion for shells.
find_package(Python3 REQUIRED COMPONENTS Interpreter)
set(SHOAL_MANUALS)
foreach(SHOAL_MANUAL shoal.1 shoald.8)
    get_filename_component(_program ${SHOAL_PREFIX}${SHOAL_MANUAL} NAME_WE)
    string(REGEX REPLACE ".*\\." "" _section ${SHOAL_MANUAL})
    set(_page "${CMAKE_CURRENT_BINARY_DIR}/${SHOAL_MANUAL}.gz")
    add_custom_command(OUTPUT "${_page}"
        COMMAND Python3::Interpreter "${PROJECT_SOURCE_DIR}/packaging/man.py"
            $<TARGET_FILE:${_program}> ${_section} "${_page}" ${CMAKE_CROSSCOMPILING_EMULATOR}
        DEPENDS ${_program} "${PROJECT_SOURCE_DIR}/packaging/man.py"
        VERBATIM)
    install(FILES "${_page}" DESTINATION "${CMAKE_INSTALL_MANDIR}/man${_section}"
        ${SHOAL_COMPONENT})
    list(APPEND SHOAL_MANUALS "${_page}")
endforeach()
add_custom_target(${SHOAL_PREFIX}manuals ALL DEPENDS ${SHOAL_MANUALS})
install(FILES "${PROJECT_SOURCE_DIR}/packaging/completion/shoal.bash"
    DESTINATION "${CMAKE_INSTALL_DATADIR}/bash-completion/completions" RENAME shoal
    ${SHOAL_COMPONENT})
install(FILES "${PROJECT_SOURCE_DIR}/packaging/completion/_shoal"
    DESTINATION "${CMAKE_INSTALL_DATADIR}/zsh/site-functions" ${SHOAL_COMPONENT})
install(FILES "${PROJECT_SOURCE_DIR}/packaging/completion/shoal.fish"
    DESTINATION "${CMAKE_INSTALL_DATADIR}/fish/vendor_completions.d" ${SHOAL_COMPONENT})
