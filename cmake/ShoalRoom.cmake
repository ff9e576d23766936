# shoal_optimise(<target> COLD | WARM | HOT)
#
# Hot code, in which searches and models spend their time, has -O3. The other code has -O1, which
# halves the compiler's time. The quick build leaves hot and cold code unoptimised, unless
# `make core` has compiled it already. Warm code reads documents. The first answer waits for that,
# so the same objects serve both builds.
function(shoal_optimise target temperature)
    if(CMAKE_BUILD_TYPE STREQUAL "Debug")
        return()
    elseif(SHOAL_QUICK AND NOT temperature STREQUAL "WARM" AND
            (target STREQUAL "shoal_slm" OR NOT EXISTS "${SHOAL_OUTPUT_DIR}/core/bin/shoald"))
        target_compile_options(${target} PRIVATE -O0 -g0 -w)
    elseif(NOT temperature STREQUAL "HOT")
        target_compile_options(${target} PRIVATE -O1)
    endif()
    # A precompiled header differs in each checkout, so ccache would serve none of its users.
    if(CMAKE_C_COMPILER_LAUNCHER)
        return()
    endif()
    # A fifth of the time goes into reading these.
    set(headers assert.h errno.h inttypes.h math.h pthread.h stdatomic.h stdio.h stdlib.h string.h)
    list(TRANSFORM headers REPLACE ".+" "$<$<COMPILE_LANGUAGE:C>:<\\0$<ANGLE-R>>")
    target_precompile_headers(${target} PRIVATE ${headers})
endfunction()

# shoal_hot_files(<file>...)
#
# These files of cold code look at every byte of a document, so they have -O3.
function(shoal_hot_files)
    if(NOT CMAKE_BUILD_TYPE STREQUAL "Debug")
        set_source_files_properties(${ARGN} PROPERTIES COMPILE_OPTIONS -O3
            SKIP_PRECOMPILE_HEADERS ON) # GCC crashes on one that was compiled with -O1.
    endif()
endfunction()

# shoal_room(<name> [HOT | WARM | FIRST] [TESTED_HOT] [DEPENDS <room>...] [LINKS <target>...]
#            [EXCLUDE <file>...])
#
# One room, one static library: shoal_<name> from the *.c and *.cpp of the current directory, seeing
# only the rooms and libraries named here. main_<program>.c is a program's entry, never a part of
# the library. A room without sources is skipped, and whoever depends on it gets nothing from it.
#
# A room is cold unless it is HOT, WARM, or FIRST: hot code that the first answer needs optimised.
# TESTED_HOT: optimised in debug builds, too, since tests spend most of their time in it.
function(shoal_room name)
    cmake_parse_arguments(ARG "HOT;WARM;FIRST;TESTED_HOT" "" "DEPENDS;LINKS;EXCLUDE" ${ARGN})
    file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.c *.cpp)
    list(FILTER sources EXCLUDE REGEX "/main_[a-z0-9_]+\\.c$")
    if(ARG_EXCLUDE)
        list(REMOVE_ITEM sources ${ARG_EXCLUDE})
    endif()
    if(NOT sources)
        message(STATUS "room ${name}: no sources yet")
        return()
    endif()
    add_library(shoal_${name} STATIC ${sources})
    target_link_libraries(shoal_${name} PRIVATE shoal_flags)
    if(ARG_HOT)
        shoal_optimise(shoal_${name} HOT)
    elseif(ARG_WARM)
        shoal_optimise(shoal_${name} WARM)
    elseif(NOT ARG_FIRST)
        shoal_optimise(shoal_${name} COLD)
    endif()
    if(ARG_TESTED_HOT AND CMAKE_BUILD_TYPE STREQUAL "Debug")
        target_compile_options(shoal_${name} PRIVATE -O2)
    endif()
    if(SHOAL_SANITIZE AND CMAKE_C_COMPILER_ID STREQUAL "GNU")
        # Every other build has the warnings of a room, and they take a tenth of the time.
        target_compile_options(shoal_${name} PRIVATE -w -ftrack-macro-expansion=0)
    endif()
    foreach(room IN LISTS ARG_DEPENDS)
        if(TARGET shoal_${room})
            target_link_libraries(shoal_${name} PUBLIC shoal_${room})
        endif()
    endforeach()
    target_link_libraries(shoal_${name} PRIVATE ${ARG_LINKS})
endfunction()

# shoal_install(<target> <directory> [<argument of install(TARGETS)>...])
#
# Installs a program or library. In an optimised build its debug information lies in a file of its
# own beside it, where debuggers look for it; that is installed by `--component debug` alone.
# The core's targets set SHOAL_COMPONENT, and install no debug information.
function(shoal_install target directory)
    install(TARGETS ${target} ${ARGN}
        RUNTIME DESTINATION "${directory}" ${SHOAL_COMPONENT}
        LIBRARY DESTINATION "${directory}" ${SHOAL_COMPONENT})
    if(CMAKE_BUILD_TYPE STREQUAL "RelWithDebInfo" AND NOT SHOAL_SANITIZE AND NOT SHOAL_QUICK)
        set(launcher "${PROJECT_SOURCE_DIR}/cmake/link_and_strip.sh" "${CMAKE_OBJCOPY}")
        set_target_properties(${target} PROPERTIES
            C_LINKER_LAUNCHER "${launcher}" CXX_LINKER_LAUNCHER "${launcher}")
        if(NOT SHOAL_COMPONENT)
            install(FILES "$<TARGET_FILE:${target}>.debug" DESTINATION "${directory}/.debug"
                COMPONENT debug EXCLUDE_FROM_ALL)
        endif()
    endif()
endfunction()

# shoal_program(<target> SOURCES <file>... [ROOMS <room>...] [LINKS <target>...])
#
# An executable over the named rooms; rooms that have no sources yet are left out.
function(shoal_program target)
    cmake_parse_arguments(ARG "" "" "SOURCES;ROOMS;LINKS" ${ARGN})
    add_executable(${target} ${ARG_SOURCES})
    target_link_libraries(${target} PRIVATE shoal_flags)
    foreach(room IN LISTS ARG_ROOMS)
        if(TARGET shoal_${room})
            target_link_libraries(${target} PRIVATE shoal_${room})
        endif()
    endforeach()
    target_link_libraries(${target} PRIVATE ${ARG_LINKS})
endfunction()
