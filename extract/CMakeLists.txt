# shoal_extract         the caller's side, for every program that reads files: it starts shoal-extract
# shoal_extract_pool    the same for texts that are parsed and chunked, which only a server needs
# shoal_extract_worker  the sandbox and the parser of texts, which is all of shoal-extract-text
# shoal_extract_kinds   converters with their libraries, for shoal-extract and tests alone
#
# So no bug of a converter or its libraries is ever in the process that asks.

set(caller child.c extract.c pipe.c reader.c)
file(GLOB pool parser/batch.c parser/pool.c)
file(GLOB worker parser/worker.c sandbox.c)
file(GLOB_RECURSE converters CONFIGURE_DEPENDS *.c)
list(TRANSFORM caller PREPEND "${CMAKE_CURRENT_SOURCE_DIR}/")
list(REMOVE_ITEM converters ${caller} ${pool} ${worker}
    "${CMAKE_CURRENT_SOURCE_DIR}/main_extract.c" "${CMAKE_CURRENT_SOURCE_DIR}/main_extract_text.c")

shoal_room(extract
    DEPENDS base
    EXCLUDE ${converters} ${pool} ${worker})

add_library(shoal_extract_pool STATIC ${pool})
target_link_libraries(shoal_extract_pool PRIVATE shoal_flags PUBLIC shoal_extract shoal_text)

add_library(shoal_extract_worker STATIC ${worker})
shoal_optimise(shoal_extract_worker WARM)
target_link_libraries(shoal_extract_worker
    PRIVATE shoal_flags PUBLIC shoal_extract_pool shoal_text_parse)

add_library(shoal_extract_kinds STATIC ${converters})
shoal_optimise(shoal_extract_kinds WARM)
shoal_hot_files(code/definitions.c code/syntax.c)
target_link_libraries(shoal_extract_kinds
    PRIVATE shoal_flags Shoal::deflate Shoal::expat Shoal::minizip Shoal::pdfium
        Shoal::compound_face Shoal::mime_face Shoal::utf8proc ${CMAKE_DL_LIBS}
    PUBLIC shoal_extract_worker)

shoal_program(shoal-extract
    SOURCES main_extract.c
    ROOMS extract_kinds)
# People call extract_file() or `shoal ingest`, not this. PDFium is not of this system: it comes along.
set(destination "${CMAKE_INSTALL_LIBEXECDIR}/shoal")
# CMake's path for the build tree would end in an empty entry, which means the user's current folder.
set_target_properties(shoal-extract PROPERTIES INSTALL_RPATH "$ORIGIN" BUILD_WITH_INSTALL_RPATH ON)
add_custom_command(TARGET shoal-extract POST_BUILD COMMAND "${CMAKE_COMMAND}" -E create_symlink
    "$<TARGET_FILE:Shoal::pdfium>" "$<TARGET_FILE_DIR:shoal-extract>/$<TARGET_FILE_NAME:Shoal::pdfium>")
shoal_install(shoal-extract "${destination}")
shoal_program(shoal-extract-text
    SOURCES main_extract_text.c
    ROOMS extract_worker)
target_link_options(shoal-extract-text PRIVATE LINKER:--as-needed)
set_target_properties(shoal-extract-text PROPERTIES SKIP_BUILD_RPATH ON) # It has no PDFium to find.
add_dependencies(shoal-extract shoal-extract-text)
shoal_install(shoal-extract-text "${destination}")
install(IMPORTED_RUNTIME_ARTIFACTS Shoal::pdfium LIBRARY DESTINATION "${destination}")
if(IS_DIRECTORY "${SHOAL_PDFIUM_DIR}/licenses")
    install(DIRECTORY "${SHOAL_PDFIUM_DIR}/licenses/"
        DESTINATION "${CMAKE_INSTALL_DATADIR}/doc/shoal/pdfium")
endif()
