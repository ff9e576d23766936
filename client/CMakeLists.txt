# libshoal.so            client/ over the network: no engine, no FAISS; files are read by shoal-extract
# libshoal-embedded.so   the same header with the engine in the caller's process
# shoal                  the command line, over both
#
# Which file goes where is said by its name: network_*.c only into the first, embedded.c and
# embedded_*.c only into what carries the engine (network_*.c answers for them in the first), cli/
# only into the command line, everything else into all three.
#
# The core (cmake/core) shares the object libraries below. It takes the files with "no_" in their
# names in the place of `rag_ingest`, `rag_embedded` and `rag_cli`.

file(GLOB rag_ingest CONFIGURE_DEPENDS ingest/*.c eval/*.c)
file(GLOB rag_embedded embedded_answers.c embedded_check.c embedded_models.c)
file(GLOB_RECURSE rag_cli CONFIGURE_DEPENDS
    cli/answers/*.c cli/display/*.c cli/documents/*.c cli/folders/*.c cli/models/*.c cli/module.c)

file(GLOB common CONFIGURE_DEPENDS *.c)
file(GLOB network CONFIGURE_DEPENDS network_*.c)
file(GLOB embedded CONFIGURE_DEPENDS embedded.c embedded_*.c)
file(GLOB_RECURSE cli CONFIGURE_DEPENDS cli/*.c)
list(REMOVE_ITEM common ${network} ${embedded})
list(REMOVE_ITEM embedded ${rag_embedded})
list(REMOVE_ITEM cli ${rag_cli})
foreach(part common network embedded cli)
    list(FILTER ${part} EXCLUDE REGEX "[/_]no_[a-z_]+\\.c$")
    add_library(client_${part} OBJECT ${${part}})
    target_link_libraries(client_${part} PRIVATE shoal_flags)
endforeach()
shoal_optimise(client_common COLD)
shoal_optimise(client_cli COLD)
shoal_hot_files(cli/transfer/numbers.c)
target_link_libraries(client_cli PRIVATE Shoal::zlib)

# shoal_client_library(<target> <output name> <source or object>... LINKS <target>...)
function(shoal_client_library target output)
    cmake_parse_arguments(ARG "" "" LINKS ${ARGN})
    set(map "${PROJECT_SOURCE_DIR}/cmake/libshoal.map")
    add_library(${target} SHARED ${ARG_UNPARSED_ARGUMENTS} $<TARGET_OBJECTS:client_common>)
    set_target_properties(${target} PROPERTIES
        OUTPUT_NAME ${output}
        VERSION ${SHOAL_ABI}.${PROJECT_VERSION}
        SOVERSION ${SHOAL_ABI}
        LINK_DEPENDS "${map}"
        LINKER_LANGUAGE CXX
        EXPORT_NAME ${output}
        PUBLIC_HEADER "${PROJECT_SOURCE_DIR}/client/shoal.h")
    target_link_libraries(${target} PRIVATE shoal_flags ${ARG_LINKS} shoal_wire shoal_base)
    # Only shoal_* is seen from outside: the static libraries inside keep their names to themselves.
    target_link_options(${target} PRIVATE "-Wl,--version-script=${map}" -Wl,--no-undefined
        -Wl,--exclude-libs,ALL)
    target_include_directories(${target} INTERFACE
        $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/client> $<INSTALL_INTERFACE:include>)
    shoal_install(${target} "${CMAKE_INSTALL_LIBDIR}" EXPORT ${SHOAL_PREFIX}shoal-targets
        PUBLIC_HEADER DESTINATION "${CMAKE_INSTALL_INCLUDEDIR}" ${SHOAL_COMPONENT})
    if(NOT TARGET shoal::${output})
        add_library(shoal::${output} ALIAS ${target}) # as an installed Shoal names it
    endif()
endfunction()

if(SHOAL_CORE)
    return()
endif()

foreach(part ingest embedded)
    add_library(client_rag_${part} OBJECT ${rag_${part}})
    target_link_libraries(client_rag_${part} PRIVATE shoal_flags)
    shoal_optimise(client_rag_${part} COLD)
endforeach()
set(ingest $<TARGET_OBJECTS:client_rag_ingest>)
set(engine $<TARGET_OBJECTS:client_embedded> $<TARGET_OBJECTS:client_rag_embedded>)
set(engine_rooms shoal_rag shoal_server shoal_sync shoal_extract shoal_http)

# Programs and tests that link the room get the engine with it.
add_library(shoal_client STATIC $<TARGET_OBJECTS:client_common> ${ingest} ${engine})
target_link_libraries(shoal_client PUBLIC ${engine_rooms})

shoal_client_library(libshoal shoal $<TARGET_OBJECTS:client_network> ${ingest}
    LINKS shoal_sync shoal_extract)
shoal_client_library(libshoal_embedded shoal-embedded ${engine} ${ingest} LINKS ${engine_rooms})
add_dependencies(libshoal_embedded shoal-extract) # it stores no document without it
include(ShoalPackage)

set(parquet Shoal::parquet_face)
if(NOT SHOAL_PARQUET)
    list(APPEND rag_cli cli/transfer/no_parquet.c)
    set(parquet)
endif()
shoal_program(shoal
    SOURCES $<TARGET_OBJECTS:client_cli> ${rag_cli}
    ROOMS client extract
    LINKS ${parquet} Shoal::edit Shoal::zlib)
shoal_optimise(shoal COLD)
shoal_install(shoal "${CMAKE_INSTALL_BINDIR}")
